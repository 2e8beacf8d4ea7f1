/*
 * What runs in the worker (calendar_job.h).
 */
#include "server/protocols/dav/sandbox/calendar_job.h"

#include "base/compare.h"
#include "base/sandbox/job.h"
#include "base/tree.h"
#include "mail/structure.h"
#include "server/protocols/dav/sandbox/calendar_fields.h"
#include "vobject/accept.h"
#include "vobject/keys.h"
#include "vobject/booking.h"
#include "vobject/file.h"
#include "vobject/imip.h"
#include "vobject/query_state.h"
#include "vobject/zone.h"

/* After so much output, or VOBJECT_STEPS_MAX, a job takes no further item. */
#define BATCH_OUTPUT_BYTES ((size_t)256 * 1024)

struct known_party {
	struct tree_node node;
	struct slice address;
	struct itip_party party;
};

struct work {
	struct sandbox_job *job;
	struct arena arena;
	struct calendar_request request;
	struct itip_context context;
	struct tree parties;
	struct vobject_query *query;
	struct vobject_join *join;

	/* The current item */
	struct slice text, other;
	bool is_filtered;
};

/* ---- questions ---- */

static void ask(struct work *w, enum calendar_question kind, struct slice about,
		struct buf *answer)
{
	struct buf question = { 0 };

	pack_u8(&question, (uint8_t)kind);
	buf_add_slice(&question, about);
	if (!w->job->ask(w->job, buf_slice(&question), answer))
		buf_clear(answer);
	buf_fini(&question);
}

static void ask_zone(void *arg, struct slice name, struct buf *out)
{
	ask(arg, CALENDAR_ASK_ZONE, name, out);
}

static struct itip_party learn(struct work *w, struct slice address,
			       struct codec *answer)
{
	struct known_party *known = ARENA_NEW(&w->arena, struct known_party);

	known->address = address;
	calendar_party_fields(answer, &known->party);
	if (!tree_find(&w->parties, &address))
		tree_insert(&w->parties, &known->node);
	return known->party;
}

static struct itip_party look_up(void *arg, struct slice address)
{
	struct work *w = arg;
	const struct tree_node *known = tree_find(&w->parties, &address);
	struct buf answer = { 0 };
	struct codec codec;

	if (known)
		return ((const struct known_party *)known)->party;
	if (address.len > CALENDAR_ADDRESS_MAX)
		return (struct itip_party){ .status = ITIP_NO_SUCH_USER };
	ask(w, CALENDAR_ASK_PARTY, address, &answer);
	codec = codec_decoder(arena_take(&w->arena, &answer), &w->arena);
	return learn(w, arena_slice(&w->arena, address), &codec);
}

/* ---- objects ---- */

static struct calendar_summary summary_of(struct work *w,
					  const struct vobject_summary *summary)
{
	return (struct calendar_summary){
		summary->kind, summary->span,
		arena_slice(&w->arena, slice_of(summary->uid, summary->uid_len))
	};
}

static void accept_text(struct work *w, struct calendar_result *r)
{
	struct vobject_summary summary;

	r->err = vobject_accept(&w->arena, w->request.is_card, &r->text,
				&summary, &r->problem);
	if (!r->err)
		r->summary = summary_of(w, &summary);
}

static void check_zone(struct work *w, struct calendar_result *r)
{
	r->err = vobject_check_timezone(w->text, &r->problem);
}

static void busy_of(struct work *w, struct calendar_result *r)
{
	r->busy = itip_busy_of(&w->context, w->text);
}

static void summarize(struct work *w, struct calendar_result *r)
{
	struct vobject_summary summary;

	r->err = vobject_check_calendar(w->text, &summary, &r->problem);
	if (r->err)
		return;
	r->summary = summary_of(w, &summary);
	busy_of(w, r);
}

static struct slice plain_value(struct work *w, const struct vcomp *comp,
				const char *name)
{
	struct buf text = { 0 };

	vtext_unescape(vcomp_value(comp, name), &text);
	return arena_take(&w->arena, &text);
}

static void describe(struct work *w, struct calendar_result *r)
{
	const struct vcomp *comp =
		vcomp_parse(&w->arena, w->text, VCAL_INVALID, &r->problem);
	bool is_card = comp && VNAME_IS(comp->name, "VCARD");

	if (comp && !is_card)
		comp = comp->comps;
	while (comp && VNAME_IS(comp->name, "VTIMEZONE"))
		comp = comp->next;
	if (!comp) {
		r->err = ERR_INVALID;
		return;
	}
	r->summary.kind = vobject_kind_of(comp->name);
	r->text = plain_value(w, comp, is_card ? "FN" : "SUMMARY");
	r->other = plain_value(w, comp, "DTSTART");
}

static void is_meeting(struct work *w, struct calendar_result *r)
{
	r->yes = vobject_has_organizer(w->text);
}

/* ---- reports and views ---- */

static void read_object(struct work *w, struct calendar_result *r)
{
	const struct calendar_request *request = &w->request;
	const struct vobject_shared shared = { w->text, w->other };
	struct buf out = { 0 };

	r->yes = true;
	if (request->has_view) {
		r->err = vobject_view(&shared, &out, &r->redacted);
		r->text = arena_take(&w->arena, &out);
	}
	if (!r->err && w->is_filtered)
		r->err = vobject_match(w->query, request->filter, r->text,
				       &r->yes);
	if (r->err || !r->yes)
		return;
	if (request->select)
		r->err = vobject_render(w->query, request->select, r->text,
					&out);
	else if (w->join)
		r->err = vobject_join_stream(w->join, r->text, &out);
	r->other = arena_take(&w->arena, &out);
}

static void read_keys(struct work *w, struct calendar_result *r)
{
	struct buf uids = { 0 };
	struct buf names = { 0 };

	r->err = vobject_keys(w->query, w->text, &uids, &names);
	r->text = arena_take(&w->arena, &uids);
	r->other = arena_take(&w->arena, &names);
}

static void edit_object(struct work *w, struct calendar_result *r)
{
	const struct vobject_shared shared = { w->text, w->other };
	struct vobject_edit edit = { 0 };

	r->err = vobject_edit(&shared, w->request.sent, &edit);
	r->text = arena_slice(&w->arena, buf_slice(&edit.stored));
	r->other = arena_slice(&w->arena, buf_slice(&edit.personal));
	r->change = edit.change;
	r->yes = edit.personal_changed;
	vobject_edit_fini(&edit);
}

static void add_busy_time(struct work *w, struct calendar_result *r)
{
	r->err = vobject_freebusy_add(w->query, w->request.range, w->text);
}

static void read_availability(struct work *w, struct calendar_result *r)
{
	struct availability_request *request =
		ARENA_NEW(&w->arena, struct availability_request);

	r->err = availability_read(&w->arena, w->text, request, &r->problem);
	r->availability = r->err ? NULL : request;
}

/* ---- scheduling ---- */

static void take_plan(const struct itip_plan *plan, struct calendar_result *r)
{
	r->text = plan->text;
	r->role = plan->role;
	r->messages = plan->messages;
	r->count = plan->count;
	r->other = plan->held;
	r->has_forgotten = plan->has_forgotten;
}

static void plan_change(struct work *w, struct calendar_result *r)
{
	const struct calendar_request *request = &w->request;
	const struct itip_change change = {
		.before = w->other,
		.after = w->text,
		.merge = request->merge,
		.no_reply = request->no_reply,
		.has_returned = request->has_returned,
		.attendees_max = request->attendees_max,
		.writer = request->writer,
		.owner_address = request->owner_address,
		.held = request->held,
	};
	struct itip_plan plan;

	r->err = itip_plan(&w->context, &change, &plan, &r->problem);
	take_plan(&plan, r);
}

static void mark_unsent(struct work *w, struct calendar_result *r)
{
	r->text = itip_mark_unsent(&w->context, w->text, w->request.writer,
				   w->request.is_duplicate);
}

static void mark_orphan(struct work *w, struct calendar_result *r)
{
	r->yes = !itip_has_role(&w->context, w->other);
	if (r->yes)
		r->text = itip_mark_orphan(&w->context, w->text);
}

static void apply_message(struct work *w, struct calendar_result *r)
{
	struct itip_applied applied;

	itip_apply(&w->context, &w->request.message, w->text, w->request.held,
		   &applied);
	r->outcome = applied.outcome;
	r->text = applied.text;
	r->messages = applied.messages;
	r->count = applied.count;
	r->has_forgotten = applied.has_forgotten;
}

static void fits(struct work *w, struct calendar_result *r)
{
	struct unpack others = unpack_of(w->other);
	struct booking *booking =
		booking_new(&w->context, w->text, w->request.timezone);
	struct buf collisions = { 0 };

	r->yes = true;
	while (r->yes && others.rest.len > 0)
		r->yes = booking_compare(booking,
					 unpack_bytes(&others, SIZE_MAX));
	if (r->yes)
		booking_collisions(booking, &collisions);
	r->other = arena_take(&w->arena, &collisions);
	booking_free(&booking);
}

static void answer_all(struct work *w, struct calendar_result *r)
{
	struct itip_plan plan;

	r->err = itip_answer(&w->context, w->text, w->request.accepts, w->other,
			     &plan, &r->problem);
	take_plan(&plan, r);
}

static void set_status(struct work *w, struct calendar_result *r)
{
	struct unpack in = unpack_of(w->other);
	struct buf list = { 0 };
	size_t count = 0;

	for (; in.rest.len > 0 && unpack_ok(&in); count++) {
		struct slice address = unpack_bytes(&in, SIZE_MAX);
		struct slice text = unpack_bytes(&in, SIZE_MAX);
		const struct itip_status status = {
			address, arena_dup(&w->arena, text.data, text.len)
		};

		buf_add(&list, &status, sizeof(status));
	}
	r->text = itip_set_status(&w->context, w->text, (const void *)list.data,
				  count);
	buf_fini(&list);
}

static void write_mail(struct work *w, struct calendar_result *r)
{
	struct buf mail = { 0 };

	r->err = imip_write(&w->request.message, w->request.made_s, &mail);
	r->text = arena_take(&w->arena, &mail);
}

/* The text is the header, and then the body of the part. */
static const char *open_mail(struct work *w, struct itip_message *message_r)
{
	const struct mime_part *root;

	if (mail_structure_decode(w->other, &w->arena, &root))
		return "its structure is damaged";
	if (imip_is_suspect(slice_first(w->text, root->body_begin)))
		return "it is marked as spam, or has failed DMARC";
	return imip_read(&w->arena, root, slice_from(w->text, root->body_begin),
			 message_r);
}

static void read_mail(struct work *w, struct calendar_result *r)
{
	struct itip_message message = { 0 };
	const char *fault = open_mail(w, &message);
	struct vobject_summary summary;

	if (fault) {
		vproblem(&r->problem, VCAL_INVALID, 0, "%s", fault);
		r->err = ERR_INVALID;
		return;
	}
	r->text = message.text;
	r->other = message.from;
	r->err = itip_check_message(r->text, &r->method, &summary, &r->problem);
	if (!r->err)
		r->summary = summary_of(w, &summary);
}

/* ---- the job ---- */

static void (*const functions[])(struct work *w, struct calendar_result *r) = {
	[CALENDAR_ACCEPT] = accept_text,
	[CALENDAR_CHECK_ZONE] = check_zone,
	[CALENDAR_SUMMARIZE] = summarize,
	[CALENDAR_BUSY_OF] = busy_of,
	[CALENDAR_DESCRIBE] = describe,
	[CALENDAR_IS_MEETING] = is_meeting,
	[CALENDAR_READ] = read_object,
	[CALENDAR_EDIT] = edit_object,
	[CALENDAR_BUSY_TIME] = add_busy_time,
	[CALENDAR_AVAILABILITY] = read_availability,
	[CALENDAR_PLAN] = plan_change,
	[CALENDAR_MARK_UNSENT] = mark_unsent,
	[CALENDAR_MARK_ORPHAN] = mark_orphan,
	[CALENDAR_APPLY] = apply_message,
	[CALENDAR_FITS] = fits,
	[CALENDAR_ANSWER] = answer_all,
	[CALENDAR_SET_STATUS] = set_status,
	[CALENDAR_WRITE_MAIL] = write_mail,
	[CALENDAR_READ_MAIL] = read_mail,
	[CALENDAR_KEYS] = read_keys,
};

static void begin(struct work *w, struct codec *in)
{
	struct calendar_setting setting = { 0 };
	struct codec parties;

	calendar_request_fields(in, &w->request);
	calendar_setting_fields(in, &setting);
	w->context = (struct itip_context){ &w->arena, setting.now_s,
					    setting.owner, look_up, w };
	tree_init(&w->parties, compare_slices,
		  TREE_KEY(struct known_party, node, address));
	parties = codec_decoder(setting.parties, &w->arena);
	while (parties.in.rest.len > 0 && unpack_ok(&parties.in))
		(void)learn(w, unpack_bytes(&parties.in, SIZE_MAX), &parties);
	w->query = vobject_query_new(w->request.timezone);
	w->query->work.left -= (int64_t)setting.progress.steps;
	if (setting.has_owner)
		vobject_freebusy_set_owner(w->query, &w->context);
	if (w->request.joins)
		w->join = vobject_join_unpack(setting.progress.state);
}

static void run_items(struct work *w, struct codec *in, struct buf *items)
{
	int64_t least_steps = w->query->work.left - VOBJECT_STEPS_MAX;
	size_t most_bytes = arena_used(&w->arena) + BATCH_OUTPUT_BYTES;

	do {
		struct calendar_item item = { 0 };
		struct calendar_result *r = &item.result;

		calendar_item_fields(in, &item);
		w->text = r->text = item.text;
		w->other = item.other;
		w->is_filtered = item.is_filtered;
		functions[w->request.op](w, r);
		if (r->err)
			vproblem(&r->problem, VCAL_INVALID, 0, "%s",
				 err_text(r->err));
		buf_add(items, &item, sizeof(item));
	} while (in->in.rest.len > 0 && w->query->work.left > least_steps &&
		 arena_used(&w->arena) + w->query->periods.len < most_bytes);
}

static struct calendar_progress end(struct work *w)
{
	int64_t left = max_i64(w->query->work.left, -1);
	struct buf state = { 0 };

	if (w->join)
		vobject_join_pack(w->join, &state);
	else
		vobject_freebusy_pack(w->query, &state);
	vobject_join_free(&w->join);
	vobject_query_free(&w->query);
	return (struct calendar_progress){ (uint64_t)(VOBJECT_QUERY_STEPS_MAX -
						      left),
					   arena_take(&w->arena, &state) };
}

static bool run(struct sandbox_job *job, struct buf *result)
{
	struct work w = { .job = job };
	struct codec in = codec_decoder(job->input, &w.arena);
	struct codec out = codec_encoder(result, CALENDAR_RESULT_MAX);
	struct calendar_results results;
	struct buf items = { 0 };

	vzone_set_source(ask_zone, &w);
	begin(&w, &in);
	run_items(&w, &in, &items);
	vzone_set_source(NULL, NULL);
	results = (struct calendar_results){
		end(&w), (void *)items.data,
		items.len / sizeof(struct calendar_item)
	};
	out.arena = &w.arena;
	calendar_results_fields(&out, &results);
	buf_fini(&items);
	arena_fini(&w.arena);
	return !codec_end(&out);
}

const struct job_kind calendar_job = { .name = "calendar", .run = run };
