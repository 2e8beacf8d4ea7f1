/*
 * io/net/stream.h on simulated connections (net.h).
 *
 * The contract is that of src/io/net/stream.c: callbacks come from turns of the
 * loop only, output goes at the end of a turn, `closed` is the last call. A
 * packet that arrives is left with the stream and wakes its loop.
 *
 * TLS is three messages: the client greets, the server shows its key, the
 * client, if it is the right one, shows its own.
 */
#include "io_stream.h"

#include <string.h>

#include "base/attr.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/panic.h"
#include "io/net/outq.h"
#include "io_loop.h"
#include "io_tls.h"

#define WINDOW (128 * 1024)    /* octets on the way and unread */
#define PACKET_MAX (16 * 1024) /* octets of one write */
#define CONNECT_AGAIN_MS 1000  /* a SYN that was lost */
#define SHORT_READ_PERCENT 5   /* of the reads that give part of it */

enum state {
	CONNECTING,
	HANDSHAKE,
	OPEN,
	FLUSHING, /* close asked: sends what is queued */
	DRAINING, /* sent the end: waits for the peer's */
	CLOSED,
	MOVING,
};

struct io_stream {
	enum state state;
	struct wire_end *end; /* NULL: not connected */
	struct io_loop *loop;
	const struct io_stream_ops *ops;
	void *owner;
	struct io_addr peer;
	struct io_listener *listener; /* counts it; or NULL */

	struct io_place place; /* to connect to */
	struct sim_event connect;

	struct io_tls *tls; /* NULL: plain */
	bool serves;        /* the server's side of TLS */
	bool greeted;       /* the server has sent its key */
	bool has_pin;
	struct sha256 pins[2];
	bool has_peer_key;
	struct sha256 peer_key;

	struct outq out;
	struct buf in; /* arrived, not taken */
	struct io_hook flush;
	struct io_hook more;
	struct timer idle_timer;
	struct timer work_timer; /* connect, handshake, stall or linger */
	struct timer dead_timer;
	uint64_t input_at_ms;
	uint64_t alive_at_ms;
	uint32_t idle_ms;
	uint32_t stall_ms;
	uint32_t dead_ms;

	bool is_up;
	bool paused;
	bool ended; /* the peer sends no more */
	bool reset;
	bool unresolved;
	bool refused; /* nobody listens there */
	bool input_ended;
	bool blocked;
	bool is_above;

	struct io_loop *to; /* MOVING */
	struct task move;

	enum err err;
	const char *why;
};

static struct timers *timers_of(const struct io_stream *stream)
{
	return &stream->loop->timers;
}

/* ---- the end ---- */

static void finish(struct io_stream *stream, enum err err, const char *why)
{
	if (stream->state == CLOSED)
		return;
	stream->state = CLOSED;
	stream->err = err;
	stream->why = why;
	timer_stop(timers_of(stream), &stream->idle_timer);
	timer_stop(timers_of(stream), &stream->work_timer);
	timer_stop(timers_of(stream), &stream->dead_timer);
	sim_cancel(&stream->connect);
	io_hook_cancel(&stream->flush);
	outq_fini(&stream->out);
	if (stream->end)
		net_wire_close(stream->end, stream->in.len > 0);
	stream->end = NULL;
	loop_at_next_turn(stream->loop, &stream->more);
}

static void gone(struct io_stream *stream)
{
	stream->ops->closed(stream, stream->err);
	if (stream->listener)
		listener_done(stream->listener);
	io_tls_unref(&stream->tls);
	stream->loop->load--;
	buf_fini(&stream->in);
	mem_free(stream);
}

static void work_timeout(struct timer *timer)
{
	struct io_stream *stream =
		container_of(timer, struct io_stream, work_timer);

	if (stream->state == FLUSHING || stream->state == DRAINING)
		finish(stream, stream->err, stream->why);
	else if (stream->state == CONNECTING)
		finish(stream, ERR_UNAVAILABLE, "connection timed out");
	else
		finish(stream, ERR_TIMEOUT, "peer does not answer");
}

/* ---- up ---- */

static void set_open(struct io_stream *stream)
{
	timer_stop(timers_of(stream), &stream->work_timer);
	stream->state = OPEN;
	stream->is_up = false;
	loop_at_next_turn(stream->loop, &stream->more);
	if (stream->out.queued > 0)
		io_loop_at_turn_end(stream->loop, &stream->flush);
}

static void set_handshake(struct io_stream *stream)
{
	stream->state = HANDSHAKE;
	timer_set(timers_of(stream), &stream->work_timer,
		  IO_STREAM_HANDSHAKE_MS);
}

static void say_hello(struct io_stream *stream, bool with_key)
{
	wire_hello(wire_other(stream->end),
		   with_key && stream->tls->has_key ? &stream->tls->key : NULL);
}

static bool is_pinned(const struct io_stream *stream)
{
	return !stream->has_pin ||
	       (stream->has_peer_key &&
		(sha256_eq(&stream->peer_key, &stream->pins[0]) ||
		 sha256_eq(&stream->peer_key, &stream->pins[1])));
}

static void take_hello(struct io_stream *stream, const struct packet *packet)
{
	stream->has_peer_key = packet->has_key;
	stream->peer_key = packet->key;
	if (stream->state != HANDSHAKE)
		return;
	if (stream->serves && !stream->greeted) {
		stream->greeted = true;
		say_hello(stream, true);
		return;
	}
	if (!stream->serves) {
		if (!is_pinned(stream)) {
			stream->reset = true; /* told in the next turn */
			stream->why =
				"the server's key is not the expected one";
			loop_at_next_turn(stream->loop, &stream->more);
			return;
		}
		say_hello(stream, true);
	}
	set_open(stream);
}

static void take_open(struct io_stream *stream)
{
	if (stream->state != CONNECTING)
		return;
	if (!stream->tls) {
		set_open(stream);
		return;
	}
	set_handshake(stream);
	say_hello(stream, false);
}

/* ---- input ---- */

void stream_packet(struct io_stream *stream, struct packet *packet)
{
	switch (packet->kind) {
	case PACKET_OPEN:
		take_open(stream);
		return;
	case PACKET_HELLO:
		take_hello(stream, packet);
		return;
	case PACKET_DATA:
		buf_add(&stream->in, packet->data, packet->len);
		break;
	case PACKET_END:
		stream->ended = true;
		break;
	case PACKET_RESET:
		stream->reset = true;
		buf_clear(&stream->in);
		break;
	}
	if (stream->state != MOVING)
		loop_at_next_turn(stream->loop, &stream->more);
}

static bool wants_input(const struct io_stream *stream)
{
	return stream->state == OPEN && stream->is_up && !stream->paused &&
	       !stream->input_ended;
}

/* Octets that were taken make room for others. */
static void took(struct io_stream *stream, size_t len)
{
	struct wire_end *end = stream->end;

	buf_drop(&stream->in, len);
	if (!end)
		return;
	end->unread -= len;
	if (len > 0 && wire_other(end)->stream)
		stream_writable(wire_other(end)->stream);
}

static void deliver(struct io_stream *stream)
{
	size_t len = stream->in.len < IO_STREAM_READ_MAX ? stream->in.len
							 : IO_STREAM_READ_MAX;
	struct buf in = stream->in;
	size_t taken;

	if (len > 1 && sim_percent(SIM_NET, SHORT_READ_PERCENT))
		len = sim_draw(SIM_NET, 1, len);
	stream->input_at_ms = clock_mono_ms(&stream->loop->clock);
	taken = stream->ops->input(stream, slice_of(in.data, len));
	MUST(taken <= len);
	stream->paused = stream->paused || taken < len;
	took(stream, taken);
}

static void read_more(struct io_stream *stream)
{
	if (!wants_input(stream))
		return;
	if (stream->in.len > 0)
		deliver(stream);
	if (!wants_input(stream))
		return;
	if (stream->in.len > 0) {
		loop_at_next_turn(stream->loop, &stream->more);
	} else if (stream->ended) {
		stream->input_ended = true;
		if (stream->ops->input_end)
			stream->ops->input_end(stream);
		else
			io_stream_close(stream);
	}
}

static void more(struct io_hook *hook)
{
	struct io_stream *stream = container_of(hook, struct io_stream, more);

	if (stream->state == CLOSED) {
		gone(stream);
		return;
	}
	if (stream->reset || (stream->ended && stream->state < OPEN)) {
		bool over = stream->state == DRAINING;

		finish(stream, over ? stream->err : ERR_CLOSED,
		       stream->state == HANDSHAKE ? stream->why
						  : "connection reset by peer");
		return;
	}
	if (stream->state == DRAINING) {
		took(stream, stream->in.len);
		if (stream->ended)
			finish(stream, stream->err, stream->why);
		return;
	}
	if (stream->state != OPEN)
		return;
	if (!stream->is_up) {
		stream->is_up = true;
		stream->ops->up(stream);
	}
	read_more(stream);
}

enum io_peer_state io_stream_peer_state(const struct io_stream *stream)
{
	if (stream->state != OPEN)
		return IO_PEER_OPEN;
	if (stream->reset)
		return IO_PEER_GONE;
	return stream->ended ? IO_PEER_SHUT : IO_PEER_OPEN;
}

void io_stream_pause(struct io_stream *stream)
{
	stream->paused = true;
}

void io_stream_resume(struct io_stream *stream)
{
	stream->paused = false;
	if (stream->state == OPEN)
		loop_at_next_turn(stream->loop, &stream->more);
}

/* ---- output ---- */

static uint64_t room(const struct io_stream *stream)
{
	uint64_t unread = wire_other(stream->end)->unread;

	return unread < WINDOW ? WINDOW - unread : 0;
}

static void send_some(struct io_stream *stream)
{
	uint64_t before = stream->out.queued;

	while (stream->out.queued > 0 && room(stream) > 0) {
		size_t max =
			room(stream) < PACKET_MAX ? room(stream) : PACKET_MAX;
		uint8_t scratch[PACKET_MAX];
		struct slice run = outq_run(&stream->out, scratch, max);

		net_wire_send(wire_other(stream->end), PACKET_DATA, run);
		outq_sent(&stream->out, run.len);
	}
	stream->blocked = stream->out.queued > 0;
	if (stream->state != OPEN)
		return;
	if (!stream->blocked)
		timer_stop(timers_of(stream), &stream->work_timer);
	else if (before != stream->out.queued ||
		 !timer_is_set(&stream->work_timer))
		timer_set(timers_of(stream), &stream->work_timer,
			  stream->stall_ms);
}

static void check_marks(struct io_stream *stream, bool full)
{
	if (!stream->is_above && full) {
		stream->is_above = true;
		if (stream->ops->above)
			stream->ops->above(stream);
	}
	if (stream->state == OPEN && stream->is_above &&
	    stream->out.queued <= IO_STREAM_LOW) {
		stream->is_above = false;
		if (stream->ops->below)
			stream->ops->below(stream);
	}
}

static void flush(struct io_hook *hook)
{
	struct io_stream *stream = container_of(hook, struct io_stream, flush);
	bool full = stream->out.queued >= IO_STREAM_HIGH;

	if (stream->state != OPEN && stream->state != FLUSHING)
		return;
	send_some(stream);
	if (stream->state == OPEN && stream->is_up)
		check_marks(stream, full);
	if (stream->state != FLUSHING || stream->out.queued > 0)
		return;
	stream->state = DRAINING;
	net_wire_send(wire_other(stream->end), PACKET_END, SLICE_NONE);
	loop_at_next_turn(stream->loop, &stream->more);
}

void stream_writable(struct io_stream *stream)
{
	if (stream->blocked &&
	    (stream->state == OPEN || stream->state == FLUSHING))
		loop_at_next_turn(stream->loop, &stream->flush);
}

static bool takes_output(const struct io_stream *stream)
{
	return stream->state <= OPEN;
}

static void queued(struct io_stream *stream)
{
	if (stream->state == OPEN)
		io_loop_at_turn_end(stream->loop, &stream->flush);
}

void io_stream_write(struct io_stream *stream, struct slice data)
{
	if (!takes_output(stream))
		return;
	outq_copy(&stream->out, data);
	queued(stream);
}

void io_stream_write_buf(struct io_stream *stream, struct buf *buf)
{
	struct buf taken = *buf;

	*buf = (struct buf){ 0 };
	io_stream_write_held(stream, buf_slice(&taken), mem_free, taken.data);
}

void io_stream_write_held(struct io_stream *stream, struct slice data,
			  io_release *release, void *arg)
{
	if (!takes_output(stream)) {
		release(arg);
		return;
	}
	outq_hold(&stream->out, data, release, arg);
	queued(stream);
}

uint64_t io_stream_queued(const struct io_stream *stream)
{
	return stream->out.queued;
}

/* ---- time ---- */

static void idle_timeout(struct timer *timer)
{
	struct io_stream *stream =
		container_of(timer, struct io_stream, idle_timer);
	uint64_t now_ms = clock_mono_ms(&stream->loop->clock);
	uint64_t quiet_ms = now_ms - stream->input_at_ms;

	if (quiet_ms < stream->idle_ms) {
		timer_set(timers_of(stream), timer, stream->idle_ms - quiet_ms);
		return;
	}
	stream->input_at_ms = now_ms;
	timer_set(timers_of(stream), timer, stream->idle_ms);
	stream->ops->idle(stream);
}

void io_stream_set_idle(struct io_stream *stream, uint32_t ms)
{
	stream->idle_ms = ms;
	stream->input_at_ms = clock_mono_ms(&stream->loop->clock);
	if (ms == 0 || stream->state == CLOSED)
		timer_stop(timers_of(stream), &stream->idle_timer);
	else
		timer_set(timers_of(stream), &stream->idle_timer, ms);
}

/* As TCP_USER_TIMEOUT and keepalive: three looks within the time. */
static void dead_timeout(struct timer *timer)
{
	struct io_stream *stream =
		container_of(timer, struct io_stream, dead_timer);
	uint64_t now_ms = clock_mono_ms(&stream->loop->clock);

	if (!stream->end)
		return;
	if (wire_is_alive(stream->end))
		stream->alive_at_ms = now_ms;
	if (now_ms - stream->alive_at_ms >= stream->dead_ms)
		finish(stream, ERR_IO, "Connection timed out");
	else
		timer_set(timers_of(stream), timer, stream->dead_ms / 3);
}

void io_stream_limit_unsent(struct io_stream *stream unused_arg,
			    int bytes unused_arg)
{
}

/* The simulated network loses no single packets. */
struct io_segments io_stream_segments(const struct io_stream *stream unused_arg)
{
	return (struct io_segments){ 0, 0 };
}

void io_stream_set_dead(struct io_stream *stream, uint32_t ms)
{
	stream->dead_ms = ms;
	stream->alive_at_ms = clock_mono_ms(&stream->loop->clock);
	timer_set(timers_of(stream), &stream->dead_timer, ms / 3);
}

/* The simulated network decides how much input a turn brings. */
void io_stream_set_reads(struct io_stream *stream unused_arg,
			 uint8_t reads unused_arg)
{
}

/* Input takes no simulated time. */
void io_stream_set_party(struct io_stream *stream unused_arg,
			 uint64_t user unused_arg,
			 const struct io_addr *addr unused_arg)
{
}

void io_stream_keep_buffers(struct io_stream *stream unused_arg)
{
}

void io_stream_set_stall(struct io_stream *stream, uint32_t ms)
{
	stream->stall_ms = ms;
	if (stream->state == OPEN && stream->blocked)
		timer_set(timers_of(stream), &stream->work_timer, ms);
}

/* ---- life ---- */

static struct io_stream *stream_new(struct io_loop *loop, struct io_tls *tls,
				    const struct io_stream_ops *ops,
				    void *owner)
{
	struct io_stream *stream = mem_zalloc(1, sizeof(*stream));

	stream->loop = loop;
	stream->ops = ops;
	stream->owner = owner;
	stream->tls = tls ? io_tls_ref(tls) : NULL;
	stream->why = "closed";
	stream->stall_ms = IO_STREAM_STALL_MS;
	outq_init(&stream->out);
	io_hook_init(&stream->flush, flush);
	io_hook_init(&stream->more, more);
	timer_init(&stream->idle_timer, idle_timeout);
	timer_init(&stream->work_timer, work_timeout);
	timer_init(&stream->dead_timer, dead_timeout);
	loop->load++;
	return stream;
}

struct io_stream *io_stream_accept(struct io_loop *loop,
				   struct io_accepted *accepted,
				   struct io_tls *tls,
				   const struct io_stream_ops *ops, void *owner)
{
	struct io_stream *stream = stream_new(loop, tls, ops, owner);

	stream->peer = *io_accepted_peer(accepted);
	stream->end = accepted_take(accepted, &stream->listener);
	stream->end->stream = stream;
	stream->serves = true;
	net_wire_send(wire_other(stream->end), PACKET_OPEN, SLICE_NONE);
	if (tls)
		set_handshake(stream);
	else
		set_open(stream);
	return stream;
}

/* One try: what it finds is there, refused, or silent. */
static void try_connect(struct sim_event *event)
{
	struct io_stream *stream =
		container_of(event, struct io_stream, connect);
	unsigned from = stream->loop->process->host;
	struct io_listener *listener;
	struct wire *wire;
	unsigned to;

	if (!place_host(&stream->place, from, &to)) {
		stream->unresolved = true;
		finish(stream, ERR_UNAVAILABLE, "no such host");
		return;
	}
	if (!stream->place.local &&
	    (net_is_cut(from, to) || net_is_cut(to, from) || net_is_dark(to))) {
		sim_set(event, CONNECT_AGAIN_MS * SIM_MS, try_connect);
		return;
	}
	listener = listener_find(&stream->place, from);
	if (!listener) {
		stream->refused = true;
		finish(stream, ERR_UNAVAILABLE, "connection refused");
		return;
	}
	wire = wire_new(stream->loop->process, listener_process(listener),
			stream->place.local);
	wire->ends[0].stream = stream;
	stream->end = &wire->ends[0];
	listener_take(listener, wire);
}

struct io_stream *
io_stream_connect(struct io_loop *loop, const struct io_place *place,
		  struct io_tls *tls, const struct io_tls_peer *peer,
		  const struct io_stream_ops *ops, void *owner)
{
	struct io_stream *stream = stream_new(loop, tls, ops, owner);

	stream->place = *place;
	stream->has_pin = tls && peer && peer->pin;
	if (stream->has_pin) {
		stream->pins[0] = *peer->pin;
		stream->pins[1] = peer->pin2 ? *peer->pin2 : *peer->pin;
	}
	timer_set(timers_of(stream), &stream->work_timer, IO_STREAM_CONNECT_MS);
	sim_set_in(loop->process, &stream->connect,
		   sim_draw(SIM_NET, 10, 2 * SIM_MS), try_connect);
	return stream;
}

void io_stream_close(struct io_stream *stream)
{
	if (stream->state == CONNECTING || stream->state == HANDSHAKE)
		finish(stream, ERR_NONE, "closed");
	if (stream->state != OPEN)
		return;
	stream->state = FLUSHING;
	timer_stop(timers_of(stream), &stream->idle_timer);
	timer_set(timers_of(stream), &stream->work_timer, IO_STREAM_LINGER_MS);
	io_loop_at_turn_end(stream->loop, &stream->flush);
}

void io_stream_abort(struct io_stream *stream, enum err err)
{
	finish(stream, err, err_text(err));
}

static void move_arrive(struct task *task)
{
	struct io_stream *stream = container_of(task, struct io_stream, move);

	stream->loop->load--;
	stream->loop = stream->to;
	stream->loop->load++;
	stream->paused = false;
	set_open(stream);
}

void io_stream_move(struct io_stream *stream, struct io_loop *loop,
		    const struct io_stream_ops *ops, void *owner)
{
	MUST(stream->state == OPEN && stream->is_up && stream->out.queued == 0);
	stream->state = MOVING;
	stream->to = loop;
	stream->ops = ops;
	stream->owner = owner;
	stream->idle_ms = 0;
	timer_stop(timers_of(stream), &stream->idle_timer);
	timer_stop(timers_of(stream), &stream->work_timer);
	timer_stop(timers_of(stream), &stream->dead_timer);
	io_hook_cancel(&stream->flush);
	io_hook_cancel(&stream->more);
	task_post(io_loop_executor(loop), &stream->move, move_arrive);
}

/* ---- what it is ---- */

void io_stream_set_owner(struct io_stream *stream,
			 const struct io_stream_ops *ops, void *owner)
{
	stream->ops = ops;
	stream->owner = owner;
}

void *io_stream_owner(const struct io_stream *stream)
{
	return stream->owner;
}

struct io_loop *io_stream_loop(const struct io_stream *stream)
{
	return stream->loop;
}

const struct io_addr *io_stream_peer(const struct io_stream *stream)
{
	return &stream->peer;
}

const char *io_stream_why(const struct io_stream *stream)
{
	return stream->why;
}

bool io_stream_was_refused(const struct io_stream *stream)
{
	return stream->refused;
}

bool io_stream_was_unresolved(const struct io_stream *stream)
{
	return stream->unresolved;
}

bool io_stream_tls(const struct io_stream *stream, struct io_tls_info *info_r)
{
	if (!stream->tls || stream->state < OPEN)
		return false;
	*info_r = (struct io_tls_info){
		.version = "TLSv1.3",
		.cipher = "none",
		.has_peer_key = stream->has_peer_key,
		.peer_key = stream->peer_key,
	};
	return true;
}

/* Clients of the simulator do not ask for it. */
void io_stream_starttls(struct io_stream *stream unused_arg,
			struct io_tls *tls unused_arg)
{
	PANIC("STARTTLS is not simulated");
}

void io_stream_starttls_client(struct io_stream *stream unused_arg,
			       struct io_tls *tls unused_arg,
			       const struct io_tls_peer *peer unused_arg)
{
	PANIC("a foreign master is not simulated");
}

void io_stream_uncompress(struct io_stream *stream unused_arg)
{
}

void io_stream_compress(struct io_stream *stream unused_arg)
{
	PANIC("compression is not simulated");
}
