/*
 * What a worker says about calendar data. The first byte chooses the request.
 */
#include "base/panic.h"
#include "server/protocols/dav/sandbox/calendar_fields.h"

#define OWNER 1

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* Addresses that begin with a or b are those of the users 1 and 2. */
static struct itip_party look_up(void *arg unused_arg, struct slice address)
{
	if (slice_has_prefix(address, SLICE_LIT("a")))
		return (struct itip_party){ .user = OWNER,
					    .status = ITIP_PENDING };
	if (slice_has_prefix(address, SLICE_LIT("b")))
		return (struct itip_party){ .user = OWNER + 1,
					    .status = ITIP_PENDING };
	return (struct itip_party){ .status = ITIP_SENT };
}

static void check(enum calendar_op op, const struct calendar_result *result)
{
	size_t count = 0;

	MUST(!result->err || !strpbrk(result->problem.precondition, "<>& "));
	for (const struct itip_message *m = result->messages; m; m = m->next) {
		MUST(look_up(NULL, m->from).user == OWNER);
		MUST(look_up(NULL, m->to).user == m->user);
		MUST(m->user != 0 || (op == CALENDAR_PLAN &&
				      slice_find(m->to, '\n') == m->to.len));
		count++;
	}
	MUST(count == result->count);
}

static void write_busy_time(struct slice state)
{
	struct vobject_query *busy = vobject_query_new(SLICE_NONE);
	struct buf out = { 0 };

	if (!vobject_freebusy_unpack(busy, state))
		vobject_freebusy_write(busy, VOBJECT_ALWAYS, 0, &out);
	vobject_query_free(&busy);
	buf_fini(&out);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct itip_context context = { .owner = OWNER,
					      .look_up = look_up };
	struct calendar_item items[2] = { { .text = SLICE_LIT("text") } };
	struct calendar_results results = { .items = items,
					    .count = ARRAY_LEN(items) };
	struct arena arena = { 0 };
	struct codec codec = codec_decoder(slice_of(data, size), &arena);
	const struct calendar_request request = {
		.op = unpack_u8(&codec.in) % (CALENDAR_OP_LAST + 1)
	};

	if (calendar_results_take(&codec, &request, &context, &results)) {
		for (size_t i = 0; i < results.count; i++)
			check(request.op, &items[i].result);
		write_busy_time(results.progress.state);
	}
	arena_fini(&arena);
	return 0;
}
