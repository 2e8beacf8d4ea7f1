/*
 * A failure counts for one request about one item, so that a costly report
 * forbids no other.
 */
#include "server/protocols/dav/sandbox/calendar_call.h"

#include "base/log_event.h"
#include "base/panic.h"
#include "io/pool.h"
#include "io/sandbox/failures.h"
#include "io/sandbox/sandbox.h"
#include "server/protocols/dav/sandbox/calendar_fields.h"
#include "vobject/zone.h"

#define KIB 1024
#define ASKED_BYTES ((size_t)256 * KIB)

/* Addresses come from the input, but folding and a second attempt add bytes. */
#define ASKED_PER_INPUT_BYTE 8

struct batch {
	struct calendar_call *call;
	struct calendar_results results;
	size_t may_ask; /* bytes of addresses, which the node may keep */
	enum err busy_err;
};

static void add_party(const struct itip_context *context, struct slice address,
		      struct buf *out)
{
	struct itip_party party = context->look_up(context->arg, address);
	struct codec codec = codec_encoder(out, SIZE_MAX);

	calendar_party_fields(&codec, &party);
}

static enum err answer(void *arg, struct slice question, struct buf *out)
{
	struct batch *batch = arg;
	const struct calendar_call *call = batch->call;
	struct unpack in = unpack_of(question);
	uint8_t kind = unpack_u8(&in);

	if (!unpack_ok(&in) || in.rest.len > CALENDAR_ADDRESS_MAX)
		return ERR_SYNTAX;
	if (kind == CALENDAR_ASK_ZONE) {
		buf_add_slice(out, vzone_system_text(in.rest));
		return ERR_NONE;
	}
	if (kind != CALENDAR_ASK_PARTY || !call->context ||
	    question.len > batch->may_ask)
		return ERR_SYNTAX;
	batch->may_ask -= question.len;
	if (call->asked && call->asked->len < ASKED_BYTES)
		pack_bytes(call->asked, in.rest);
	add_party(call->context, in.rest, out);
	return ERR_NONE;
}

static bool take(void *arg, struct slice bytes)
{
	struct batch *batch = arg;
	struct calendar_call *call = batch->call;
	const struct calendar_progress *progress = &batch->results.progress;
	struct codec codec =
		codec_decoder(arena_slice(call->arena, bytes), call->arena);

	if (!calendar_results_take(&codec, &call->request, call->context,
				   &batch->results))
		return false;
	call->steps = progress->steps;
	if (call->joined) {
		buf_set(call->joined, progress->state);
	}
	if (call->busy && progress->state.len > 0)
		batch->busy_err =
			vobject_freebusy_unpack(call->busy, progress->state);
	return batch->busy_err != ERR_SYNTAX;
}

static void add_setting(const struct calendar_call *call, struct codec *codec)
{
	struct calendar_setting setting = { .progress.steps = call->steps };
	struct unpack asked =
		unpack_of(call->asked ? buf_slice(call->asked) : SLICE_NONE);
	struct buf parties = { 0 };

	if (call->joined)
		setting.progress.state = buf_slice(call->joined);
	if (call->context) {
		setting.has_owner = true;
		setting.owner = call->context->owner;
		setting.now_s = call->context->now_s;
	}
	while (call->context && asked.rest.len > 0) {
		struct slice address = unpack_bytes(&asked, SIZE_MAX);

		pack_bytes(&parties, address);
		add_party(call->context, address, &parties);
	}
	setting.parties = buf_slice(&parties);
	calendar_setting_fields(codec, &setting);
	buf_fini(&parties);
}

/* The recipients of one message share its failures. */
static uint64_t key_of(struct calendar_request request)
{
	struct buf bytes = { 0 };
	struct codec codec = codec_encoder(&bytes, SIZE_MAX);
	uint64_t key;

	request.message.to = SLICE_NONE;
	calendar_request_fields(&codec, &request);
	key = xxh3(buf_slice(&bytes));
	buf_fini(&bytes);
	return key;
}

static struct in_hand work_of(uint64_t request,
			      const struct calendar_item *item)
{
	const uint64_t keys[] = { request, xxh3(item->text),
				  xxh3(item->other) };

	return (struct in_hand){
		.task = calendar_job.name,
		.subject = { .key = xxh3(slice_of(keys, sizeof(keys))) | 1,
			     .mailbox = item->mailbox },
	};
}

static void log_failure(const struct calendar_item *item)
{
	struct log_event event;

	log_event_begin(&event, "entry_failed");
	log_event_number(&event, "mailbox_id", item->mailbox);
	log_event_text(&event, "entry", item->name);
	log_event_write(&event, LOG_LEVEL_ERROR);
}

/* `*count` becomes the number of results; after an error, of items tried. */
static enum err run_batch(struct calendar_call *call,
			  struct calendar_item *items, size_t *count)
{
	struct batch batch = { .call = call, .results.items = items };
	struct sandbox_call job = { .kind = &calendar_job,
				    .result_max = CALENDAR_RESULT_MAX,
				    .answer = answer,
				    .take = take,
				    .arg = &batch };
	uint64_t key = key_of(call->request);
	struct buf input = { 0 };
	struct codec codec = codec_encoder(&input, SIZE_MAX);
	size_t taken = 0;
	enum err err;

	io_pool_step_aside_for(items->text.len + items->other.len);
	calendar_request_fields(&codec, &call->request);
	add_setting(call, &codec);
	for (; taken < *count; taken++) {
		const struct in_hand work = work_of(key, &items[taken]);

		if (job_failures_forbid(&work))
			break;
		job.subject = work.subject;
		calendar_item_fields(&codec, &items[taken]);
	}
	MUST(!codec_end(&codec));
	job.input = buf_slice(&input);
	job.is_trial = taken > 1;
	job.more_cpu_ms = input.len / KIB * CALENDAR_MS_PER_KIB;
	if (call->request.op == CALENDAR_FITS)
		job.more_cpu_ms += CALENDAR_BOOKING_MS;
	batch.may_ask = input.len * ASKED_PER_INPUT_BYTE;
	batch.results.count = taken;
	err = taken > 0 ? sandbox_run(&job) : ERR_CANNOT;
	if (err == ERR_CANNOT && taken == 1 && items->name.len > 0)
		log_failure(items);
	buf_fini(&input);
	*count = err ? taken : batch.results.count;
	return err ? err : batch.busy_err;
}

size_t calendar_run_some(struct calendar_call *call,
			 struct calendar_item *items, size_t count)
{
	enum err err;

	if (call->suspects > 0) {
		call->suspects--;
		count = 1;
	}
	err = run_batch(call, items, &count);
	if (err == ERR_CANNOT && count > 1) {
		call->suspects = count - 1;
		count = 1;
		err = run_batch(call, items, &count);
	}
	if (!err)
		return count;
	items->result = (struct calendar_result){
		.err = err == ERR_CANNOT ? ERR_CORRUPT : err,
		.problem.text = CALENDAR_FAILED,
	};
	if (err != ERR_CANNOT)
		items->result.problem = (struct vobject_problem){
			.text = "the sandbox is not available"
		};
	return 1;
}

enum err calendar_run(struct calendar_call *call, struct calendar_item *item)
{
	MUST(calendar_run_some(call, item, 1) == 1);
	return item->result.err;
}
