/*
 * The requesting end of a BATCH stream, on the courier's loop.
 */
#include "node/bodies/batch_request.h"

#include "node/bodies/courier_impl.h"

/* A rotating disk may have to seek for each body of a batch. */
#define STALL_MS (3ull * COURIER_STALL_MS)

_Static_assert(BATCH_HASHES_MAX <= PEER_ROOM / SHA256_SIZE,
	       "a new stream takes a whole request");

static void report(struct task *task)
{
	struct batch_request *request =
		container_of(task, struct batch_request, task);
	struct courier *courier = request->courier;

	request->done(request);
	courier_end(courier);
}

static void finish(struct batch_request *request, enum err err)
{
	if (request->stream)
		peer_stream_close(request->stream, err, err_text(err));
	timer_stop(request->courier->config.timers, &request->taker.timer);
	list_remove(&request->link);
	request->err = err;
	task_post(request->home, &request->task, report);
}

/* A node answers its requests in turn, so any reply is progress for all. */
static void note_progress(struct courier *courier, uint32_t node)
{
	uint64_t now_ms = courier_now(courier);

	LIST_FOREACH (&courier->batch_requests, it) {
		struct batch_request *request =
			LIST_ENTRY(it, struct batch_request, link);

		if (request->node == node)
			request->moved_at_ms = now_ms;
	}
}

static void on_rate_allows(struct timer *timer)
{
	struct batch_request *request =
		container_of(timer, struct batch_request, taker.timer);

	note_progress(request->courier, request->node);
	peer_stream_resume(request->stream);
}

static size_t on_bytes(struct peer_stream *stream, struct slice in)
{
	struct batch_request *request = peer_stream_owner(stream);
	struct courier *courier = request->courier;

	if (request->reply.len + in.len > BATCH_REPLY_MAX) {
		finish(request, ERR_SYNTAX);
		return 0;
	}
	note_progress(courier, request->node);
	if (bucket_waits(courier->config.bucket, &request->taker, in.len))
		return 0;
	bucket_took(&request->taker, in.len);
	buf_add_slice(&request->reply, in);
	return in.len;
}

static void on_closed(struct peer_stream *stream, enum err err,
		      struct slice text unused_arg)
{
	struct batch_request *request = peer_stream_owner(stream);

	request->stream = NULL;
	finish(request, err);
}

static void open_stream(struct task *task)
{
	static const struct peer_stream_ops ops = {
		.octets = on_bytes,
		.closed = on_closed,
	};
	struct batch_request *request =
		container_of(task, struct batch_request, task);
	struct courier *courier = request->courier;
	const uint8_t head[] = { BATCH_VERSION, (uint8_t)request->operation };
	struct slice hashes = buf_slice(&request->hashes);

	list_append(&courier->batch_requests, &request->link);
	if (courier->config.bulk && !atomic_load(&courier->stopped) &&
	    !courier_avoids(courier, request->node))
		request->stream = peer_stream_open(
			courier->config.bulk, request->node, PEER_STREAM_BATCH,
			slice_of(head, sizeof(head)), &ops, request);
	if (!request->stream ||
	    peer_stream_write(request->stream, hashes) < hashes.len) {
		finish(request, ERR_UNAVAILABLE);
		return;
	}
	peer_stream_finish(request->stream);
	request->moved_at_ms = courier_now(courier);
	courier_wake_tick(courier);
}

void batch_request_send(struct courier *courier, struct batch_request *request,
			batch_request_done *done)
{
	courier_begin(courier);
	request->courier = courier;
	request->done = done;
	request->stream = NULL;
	request->taker = (struct bucket_taker){ 0 };
	timer_init(&request->taker.timer, on_rate_allows);
	list_init(&request->link);
	buf_clear(&request->reply);
	task_post(courier->config.loop, &request->task, open_stream);
}

void courier_batch_tick(struct courier *courier, uint64_t now_ms)
{
	LIST_FOREACH_SAFE (&courier->batch_requests, it) {
		struct batch_request *request =
			LIST_ENTRY(it, struct batch_request, link);

		if (atomic_load(&courier->stopped) ||
		    courier_avoids(courier, request->node))
			finish(request, ERR_UNAVAILABLE);
		else if (!timer_is_set(&request->taker.timer) &&
			 now_ms >= request->moved_at_ms + STALL_MS)
			finish(request, ERR_TIMEOUT);
	}
}
