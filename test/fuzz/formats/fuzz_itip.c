/*
 * Scheduling. The input is two texts with a form feed between them: an object
 * before and after a change, a copy and a message, mail, or a free-busy
 * request.
 */
#include "base/panic.h"
#include "vobject/availability.h"
#include "vobject/imip.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* Addresses that begin with a, b or c are the users 1 to 3; t is a team. */
static struct itip_party look_up(void *arg unused_arg, struct slice address)
{
	struct itip_party party = { .status = ITIP_PENDING };
	uint8_t first = address.len > 0 ? address.data[0] : 'x';

	if (first >= 'a' && first <= 'c')
		party.user = first - 'a' + 1u;
	else if (first == 't' || first == ITIP_BY_NUMBER)
		party.members = SLICE_LIT("\1\3a@x\2\3b@x");
	else
		party.status = ITIP_SENT;
	return party;
}

static bool is_valid(struct slice text)
{
	struct vobject_summary summary;
	struct vobject_problem problem;

	return text.len == 0 ||
	       !vobject_check_calendar(text, &summary, &problem);
}

static void apply(struct itip_context context,
		  const struct itip_message *message, struct slice copy)
{
	struct slice held = is_valid(copy) ? SLICE_NONE : copy;
	struct itip_applied applied;

	context.owner = message->user;
	itip_apply(&context, message, held.len > 0 ? SLICE_NONE : copy, held,
		   &applied);
	if (applied.outcome != ITIP_HELD)
		MUST(applied.outcome <= ITIP_ANSWERED ? is_valid(applied.text)
						      : applied.why != NULL);
}

static bool read_mail(struct arena *arena, struct slice mail)
{
	const struct mime_part *root = mime_parse(mail, arena);
	const struct mime_part *part = imip_find(root);
	struct itip_message message;

	if (part != NULL && !imip_is_suspect(mail))
		imip_read(arena, root,
			  slice_of(mail.data + part->body_begin,
				   mime_part_size(part)),
			  &message);
	return part != NULL;
}

static void read_free_busy(struct arena *arena, struct slice text,
			   struct slice periods)
{
	struct vobject_query *query = vobject_query_new(SLICE_NONE);
	struct availability_request request;
	struct vobject_problem problem;
	struct buf out = { 0 };

	if (availability_read(arena, text, &request, &problem))
		MUST(problem.precondition != NULL);
	else if (!vobject_freebusy_unpack(query, periods))
		availability_write(query, &request, 0, 0, &out);
	vobject_query_free(&query);
	buf_fini(&out);
}

static void change(const struct itip_context *context,
		   const struct itip_change *wanted)
{
	struct vobject_problem problem;
	struct itip_plan plan;
	struct buf mail = { 0 };

	if (itip_plan(context, wanted, &plan, &problem))
		return;
	MUST(is_valid(plan.text));
	for (const struct itip_message *m = plan.messages; m; m = m->next) {
		buf_clear(&mail);
		if (m->user != 0)
			apply(*context, m, wanted->before);
		else
			MUST(!imip_write(m, context->now_s, &mail) &&
			     read_mail(context->arena, buf_slice(&mail)));
	}
	buf_fini(&mail);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct slice second = slice_of(data, size);
	struct slice first = slice_cut(&second, '\f');
	struct arena arena = { 0 };
	struct itip_context context = { &arena, 1767225600, 1, look_up, NULL };
	struct itip_change wanted = { .before = first,
				      .after = second,
				      .merge = size % 2,
				      .writer = 2,
				      .owner_address = SLICE_LIT("a@x") };

	read_mail(&arena, second);
	read_free_busy(&arena, first, second);
	for (; context.owner <= 2; context.owner++) {
		struct itip_message message = { .from = SLICE_LIT("x@x"),
						.user = context.owner,
						.text = second };

		apply(context, &message, first);
		if (!is_valid(first))
			break; /* it was taken as a record */
		itip_busy_of(&context, first);
		if (is_valid(second))
			change(&context, &wanted);
	}
	arena_fini(&arena);
	return 0;
}
