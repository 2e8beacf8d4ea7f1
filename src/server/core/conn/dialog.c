/*
 * The driver of a session: reads, calls, sends.
 *
 * Happy path: `up` makes the session, `input` feeds it, what it says is moved
 * to the stream; when the stream's queue is long the session waits for `below`.
 *
 * The end: a connection may go while an ask is under way. The session is then
 * told, the link stays until the answer and is freed after it. A write whose
 * outcome nobody hears of any more still runs to its end (architecture.md 4).
 */
#include "server/core/conn/dialog.h"

#include "base/fault.h"
#include "server/core/conn/dialog_limits.h"
#include "server/core/conn/meters.h"
#include "server/core/conn/trace.h"
#include "node/core/node.h"

static struct timers *timers_of(const struct dialog *dialog)
{
	return io_loop_timers(dialog->head.loop->io);
}

uint64_t dialog_now_ms(const struct dialog *dialog)
{
	return clock_mono_ms(io_loop_clock(dialog->head.loop->io));
}

static void dialog_free(struct dialog *dialog)
{
	timer_stop(timers_of(dialog), &dialog->tick);
	timer_stop(timers_of(dialog), &dialog->refill);
	timer_stop(timers_of(dialog), &dialog->patience);
	if (dialog->session)
		dialog->core->free(dialog->session);
	dialog->session = NULL;
	trace_replies_free(&dialog->replies);
	dialog_limits_freed(dialog);
	dialog->core->ended(dialog);
}

/* ---- after every call of the session ---- */

static void tell_sent(struct dialog *dialog)
{
	if (dialog->core->sent)
		dialog->core->sent(dialog->session, dialog_now_ms(dialog));
}

/* All of the output is about to be queued. */
static void note_output(struct dialog *dialog, const struct buf *out)
{
	dialog->head.client.bytes_out += out->len;
	if (!dialog->core->is_in_response || out->len == 0)
		return;
	trace_replies(&dialog->replies, &dialog->head, !dialog->is_in_response,
		      buf_slice(out));
	dialog->is_in_response = out->data[out->len - 1] != '\n' ||
				 dialog->core->is_in_response(dialog->session);
}

/*
 * The queue frees a buffer only when all of it is sent. A large one is queued
 * in pieces, so that the length of the queue tells how much memory it holds.
 */
static void queue_output(struct io_stream *stream, struct buf *out)
{
	if (out->len <= MEMORY_ALLOWANCE) {
		io_stream_write_buf(stream, out);
		return;
	}
	for (size_t at = 0; at < out->len; at += IO_STREAM_HIGH) {
		struct buf piece = { 0 };

		buf_add_slice(&piece,
			      slice_first(slice_from(buf_slice(out), at),
					  IO_STREAM_HIGH));
		io_stream_write_buf(stream, &piece);
	}
	buf_fini(out);
}

/*
 * Moves what the session says to the stream. The stream sends at the end of the
 * turn, and tells only then whether its queue is above the mark: so a turn
 * queues up to the mark, and the next one goes on if the kernel took it.
 */
static void send_output(struct dialog *dialog)
{
	struct buf *out = dialog->core->output(dialog->session);
	size_t written = 0; /* compression takes time, and may queue little */

	if (dialog->core->gathers &&
	    dialog->core->gathers(dialog->session, dialog_now_ms(dialog)))
		return;
	while (out->len && !dialog->above && !dialog->full) {
		note_output(dialog, out);
		written += out->len;
		queue_output(dialog->head.stream, out);
		if (written < IO_STREAM_HIGH &&
		    io_stream_queued(dialog->head.stream) < IO_STREAM_HIGH) {
			tell_sent(dialog);
			continue;
		}
		dialog->full = true;
		timer_set(timers_of(dialog), &dialog->refill, 0);
	}
}

static void set_tick(struct dialog *dialog)
{
	uint64_t now = dialog_now_ms(dialog);
	uint64_t at = dialog->core->tick(dialog->session, now);

	if (at == UINT64_MAX)
		timer_stop(timers_of(dialog), &dialog->tick);
	else if (!timer_is_set(&dialog->tick) || dialog->tick.at_ms > at)
		timer_set(timers_of(dialog), &dialog->tick,
			  at > now ? at - now : 0);
}

/* Who does not read his answers gets no further. */
static bool may_read(const struct dialog *dialog)
{
	return !dialog->closing && !dialog->above &&
	       dialog->core->wants_input(dialog->session);
}

/*
 * Postfix reconnects only if a write fails. A stream that lingers would take
 * the login of its next client, and drop it.
 */
static void close_stream(struct dialog *dialog)
{
	struct io_stream *stream = dialog->head.stream;

	dialog->closing = true;
	if (dialog->core->is_lookup && io_stream_queued(stream) == 0)
		io_stream_abort(stream, ERR_CLOSED);
	else
		io_stream_close(stream);
}

/* DAV queues megabytes at once, and a closing stream sends for 5 s only. */
static bool has_much_to_send(const struct dialog *dialog)
{
	return (dialog->above || dialog->full) && dialog->core->is_http;
}

void dialog_settle(struct dialog *dialog)
{
	const struct dialog_core *core = dialog->core;

	if (!dialog->head.stream) {
		if (!core->busy(dialog->session))
			dialog_free(dialog);
		return;
	}
	set_tick(dialog); /* may say something */
	send_output(dialog);
	set_tick(dialog); /* a command may have ended with its output */
	if (core->memory && !core->busy(dialog->session))
		dialog_limits_memory(dialog);
	else
		dialog_limits_output(dialog);
	if (core->closing(dialog->session) && !dialog->closing &&
	    !core->output(dialog->session)->len && !has_much_to_send(dialog))
		close_stream(dialog);
	if (dialog->paused && may_read(dialog)) {
		dialog->paused = false;
		io_stream_resume(dialog->head.stream);
	}
}

void dialog_answer(struct dialog *dialog, void *ask)
{
	timer_stop(timers_of(dialog), &dialog->patience);
	dialog_limits_answered(dialog);
	dialog->core->answer(dialog->session, dialog_now_ms(dialog), ask);
	dialog_settle(dialog);
}

void dialog_end(struct dialog *dialog, const char *why)
{
	if (!dialog->session || !dialog->head.stream)
		return;
	dialog->core->end(dialog->session, dialog_now_ms(dialog), why);
	/* A client that is behind with its reading does not get the rest. */
	if (dialog->above || dialog->full)
		io_stream_abort(dialog->head.stream, ERR_DENIED);
	dialog_settle(dialog);
}

/* All that was said until now, whatever the mark says. */
static void send_rest(struct dialog *dialog)
{
	struct buf *out = dialog->core->output(dialog->session);

	note_output(dialog, out);
	io_stream_write_buf(dialog->head.stream, out);
}

void dialog_flush(struct dialog *dialog)
{
	if (dialog->head.stream)
		send_rest(dialog);
}

void dialog_starttls(struct dialog *dialog, struct io_tls *tls)
{
	send_rest(dialog);
	io_stream_starttls(dialog->head.stream, tls);
}

void dialog_compress(struct dialog *dialog)
{
	send_rest(dialog);
	io_stream_compress(dialog->head.stream);
}

void dialog_uncompress(struct dialog *dialog)
{
	send_rest(dialog);
	io_stream_uncompress(dialog->head.stream);
}

/* ---- time ---- */

static void tick_fired(struct timer *timer)
{
	dialog_settle(container_of(timer, struct dialog, tick));
}

static void more_run(struct pacer_step *step)
{
	struct dialog *dialog = container_of(step, struct dialog, more);

	if (dialog->above || dialog->full)
		return; /* stream_below or refill_fired asks again */
	tell_sent(dialog);
	dialog_settle(dialog);
}

/* The stream has room. */
static void want_more(struct dialog *dialog)
{
	uint64_t user_id = dialog->head.client.user_id;

	if (user_id)
		pacer_run(&dialog->head.loop->pacer, &dialog->more, user_id);
	else
		more_run(&dialog->more);
}

static void refill_fired(struct timer *timer)
{
	struct dialog *dialog = container_of(timer, struct dialog, refill);

	dialog->full = false;
	if (dialog->above)
		return; /* stream_below goes on */
	want_more(dialog);
}

/* What was proposed runs to its end all the same. */
static void patience_is_over(struct timer *timer)
{
	struct dialog *dialog = container_of(timer, struct dialog, patience);

	PROBE("dialog: a client was left without an answer");
	if (dialog->head.stream)
		io_stream_abort(dialog->head.stream, ERR_TIMEOUT);
}

void dialog_expects(struct dialog *dialog)
{
	timer_set(timers_of(dialog), &dialog->patience,
		  TUNED(patience_ms, DIALOG_PATIENCE_MS));
}

void dialog_is_answered(struct dialog *dialog)
{
	timer_stop(timers_of(dialog), &dialog->patience);
}

/* ---- the stream's events ---- */

/* `change` is 1 when it is accepted, and -1 when it closes. */
static void count_connection(const struct dialog *dialog, int change)
{
	struct meters *meters = dialog->head.loop->meters;
	enum meters_protocol protocol =
		meters_protocol_of(dialog->core->protocol);

	meter_add(&meters->accepted[protocol], change > 0);
	meter_add(&meters->open[protocol], change);
}

static void stream_up(struct io_stream *stream)
{
	struct dialog *dialog = io_stream_owner(stream);

	if (dialog_limits_refuse(dialog))
		return;
	dialog->core->up(dialog, dialog_now_ms(dialog));
	dialog_settle(dialog);
}

static size_t stream_input(struct io_stream *stream, struct slice in)
{
	struct dialog *dialog = io_stream_owner(stream);
	size_t taken =
		dialog->core->feed(dialog->session, dialog_now_ms(dialog), in);

	dialog->head.client.bytes_in += taken;
	dialog_limits_active(dialog);
	dialog_settle(dialog);
	if (dialog->closing || (taken == in.len && may_read(dialog)))
		return taken;
	dialog->paused = true;
	io_stream_pause(stream);
	/* What is left comes after a resume, and only a later one counts. */
	if (may_read(dialog))
		timer_set(timers_of(dialog), &dialog->refill, 0);
	return taken;
}

static void stream_above(struct io_stream *stream)
{
	struct dialog *dialog = io_stream_owner(stream);

	dialog->above = true;
}

static void stream_below(struct io_stream *stream)
{
	struct dialog *dialog = io_stream_owner(stream);

	dialog->above = false;
	if (dialog->full)
		return; /* refill_fired goes on */
	want_more(dialog);
}

static void stream_closed(struct io_stream *stream, enum err err)
{
	struct dialog *dialog = io_stream_owner(stream);

	dialog_limits_close(dialog);
	count_connection(dialog, -1);
	pacer_cancel(&dialog->more);
	dialog->head.stream = NULL;
	dialog->head.client.closed = err;
	if (!dialog->session) {
		dialog_free(dialog);
		return;
	}
	timer_stop(timers_of(dialog), &dialog->tick);
	timer_stop(timers_of(dialog), &dialog->refill);
	dialog->core->shutdown(dialog->session, dialog_now_ms(dialog),
			       "connection lost");
	dialog_settle(dialog);
}

static const struct io_stream_ops stream_ops = {
	.up = stream_up,
	.input = stream_input,
	.above = stream_above,
	.below = stream_below,
	.closed = stream_closed,
};

/* ---- the loop's ---- */

static void link_shutdown(struct server_link *head)
{
	struct dialog *dialog = container_of(head, struct dialog, head);

	if (dialog->session) {
		dialog->core->shutdown(dialog->session, dialog_now_ms(dialog),
				       "server is stopping");
		dialog_settle(dialog);
	} else if (head->stream) {
		io_stream_abort(head->stream, ERR_UNAVAILABLE);
	}
}

static bool link_is_busy(struct server_link *head)
{
	const struct dialog *dialog = container_of(head, struct dialog, head);

	return dialog->session && dialog->core->busy(dialog->session);
}

void dialog_accept(struct dialog *dialog, const struct dialog_core *core,
		   struct server_loop *loop, struct io_accepted *accepted,
		   struct io_tls *tls)
{
	dialog->core = core;
	dialog->more.run = more_run;
	timer_init(&dialog->tick, tick_fired);
	timer_init(&dialog->refill, refill_fired);
	timer_init(&dialog->patience, patience_is_over);
	dialog->head.shutdown = link_shutdown;
	dialog->head.is_busy = link_is_busy;
	server_link_enter(&dialog->head, loop);
	client_init(&dialog->head.client, loop, core->protocol,
		    io_accepted_peer(accepted));
	dialog->head.client.proxied = io_accepted_proxied(accepted);
	count_connection(dialog, 1);
	dialog->head.stream =
		io_stream_accept(loop->io, accepted, tls, &stream_ops, dialog);
	io_stream_set_stall(dialog->head.stream,
			    (uint32_t)TUNED(stall_ms, IO_STREAM_STALL_MS));
	dialog_limits_open(dialog, tls != NULL);
}
