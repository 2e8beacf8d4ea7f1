/*
 * connect -> up -> caller ... -> (STARTTLS -> up) ... -> close -> ended
 *
 * Failures: of the connection, which the caller is told of; it gives everything
 * back that was asked before `ended`.
 */
#include "server/core/outbound/caller_link.h"

#include "base/digest.h"
#include "base/panic.h"
#include "server/core/outbound/cutoff.h"

uint64_t caller_link_now_ms(const struct caller_link *link)
{
	return clock_mono_ms(io_loop_clock(io_stream_loop(link->stream)));
}

/* ---- time ---- */

static struct timers *timers_of(const struct caller_link *link)
{
	return io_loop_timers(io_stream_loop(link->stream));
}

static void set_tick(struct caller_link *link)
{
	uint64_t now = caller_link_now_ms(link);
	uint64_t at = caller_tick(link->caller, now);

	if (at == UINT64_MAX)
		timer_stop(timers_of(link), &link->tick);
	else
		timer_set(timers_of(link), &link->tick,
			  at > now ? at - now : 0);
}

static void tick_fired(struct timer *timer)
{
	caller_link_settle(container_of(timer, struct caller_link, tick));
}

static bool is_open(const struct caller_link *link)
{
	return link->state == CALLER_LINK_OPEN ||
	       link->state == CALLER_LINK_PAUSED;
}

void caller_link_settle(struct caller_link *link)
{
	if (link->state ==
	    CALLER_LINK_OPEN) /* if paused, the silence is ours */
		set_tick(link);
	if (!is_open(link)) /* also by who was told of a silence */
		return;
	io_stream_write_buf(link->stream, &link->caller->out);
	if (link->caller->phase != CALLER_CLOSED)
		return;
	link->state = CALLER_LINK_CLOSING;
	io_stream_close(link->stream);
}

/* ---- the stream ---- */

static void stream_up(struct io_stream *stream)
{
	struct caller_link *link = io_stream_owner(stream);
	struct io_tls_info info = { 0 };

	if (link->state == CALLER_LINK_CONNECTING) {
		link->state = CALLER_LINK_OPEN;
		link->caller =
			caller_new(link->protocol, &link->config, &link->port,
				   caller_link_now_ms(link));
	} else {
		MUST(io_stream_tls(stream, &info));
		caller_tls_up(link->caller, caller_link_now_ms(link),
			      slice_of(info.exporter,
				       info.has_exporter ? sizeof(info.exporter)
							 : 0));
	}
	caller_link_settle(link);
}

static size_t stream_input(struct io_stream *stream, struct slice in)
{
	struct caller_link *link = io_stream_owner(stream);
	size_t taken = caller_feed(link->caller, caller_link_now_ms(link), in);

	caller_link_settle(link);
	return taken;
}

static void stream_above(struct io_stream *stream)
{
	struct caller_link *link = io_stream_owner(stream);

	link->above = true;
}

static void stream_below(struct io_stream *stream)
{
	struct caller_link *link = io_stream_owner(stream);

	link->above = false;
	if (link->below)
		link->below(link);
}

static void stream_closed(struct io_stream *stream, enum err err)
{
	struct caller_link *link = io_stream_owner(stream);
	struct slice text =
		slice_str(link->barred ? CUTOFF_TEXT : io_stream_why(stream));

	timer_stop(timers_of(link), &link->tick);
	link->stream = NULL;
	if (link->state == CALLER_LINK_CLOSING) {
		err = link->caller->err;
		text = buf_slice(&link->caller->why);
	} else if (!err) {
		err = ERR_CLOSED; /* by the server, in good order */
		text = slice_str(err_text(err));
	}
	link->state = CALLER_LINK_CLOSED;
	buf_add_slice(&link->why, text);
	if (link->caller)
		caller_lost(link->caller, err ? err : ERR_CLOSED);
	link->ended(link, err); /* may free it */
}

static const struct io_stream_ops stream_ops = {
	.up = stream_up,
	.input = stream_input,
	.above = stream_above,
	.below = stream_below,
	.closed = stream_closed,
};

static void starttls(struct caller_port *port)
{
	struct caller_link *link = container_of(port, struct caller_link, port);
	const struct io_tls_peer peer = { .name = link->place.host };

	if (!link->tls)
		MUST(io_tls_client_new(NULL, &link->why, &link->tls) ==
		     ERR_NONE);
	io_stream_starttls_client(link->stream, link->tls, &peer);
}

static void compress(struct caller_port *port)
{
	struct caller_link *link = container_of(port, struct caller_link, port);

	io_stream_write_buf(link->stream, &link->caller->out);
	io_stream_compress(link->stream);
}

/* ---- life ---- */

void caller_link_open(struct caller_link *link,
		      const struct caller_protocol *protocol,
		      struct io_loop *loop, const struct io_place *place,
		      struct slice user, struct slice password, bool tls)
{
	MUST(link->state == CALLER_LINK_CLOSED && !link->caller);
	link->state = CALLER_LINK_CONNECTING;
	link->protocol = protocol;
	link->place = *place;
	link->above = false;
	link->port.starttls = starttls;
	link->port.compress = compress;
	buf_add_slice(&link->user, user);
	buf_add_slice(&link->password, password);
	link->config = (struct caller_config){
		.user = buf_cstr(&link->user),
		.password = buf_cstr(&link->password),
		.starttls = tls,
		.plain_without_tls = !tls,
		.compress = true,
		.answer_timeout_ms = CALLER_ANSWER_MS,
		.heartbeat_ms = CALLER_HEARTBEAT_MS,
	};
	timer_init(&link->tick, tick_fired);
	link->stream = cutoff_connect(loop, place, NULL, NULL, &stream_ops,
				      link, &link->barred);
}

void caller_link_pause(struct caller_link *link)
{
	if (link->state != CALLER_LINK_OPEN)
		return;
	link->state = CALLER_LINK_PAUSED;
	io_stream_pause(link->stream);
	timer_stop(timers_of(link), &link->tick);
}

void caller_link_resume(struct caller_link *link)
{
	if (link->state != CALLER_LINK_PAUSED)
		return;
	link->state = CALLER_LINK_OPEN;
	io_stream_resume(link->stream);
	/* The silence was ours. */
	(void)caller_feed(link->caller, caller_link_now_ms(link), SLICE_NONE);
	set_tick(link);
}

void caller_link_close(struct caller_link *link)
{
	if (link->state == CALLER_LINK_CONNECTING) {
		io_stream_abort(link->stream, ERR_CANCELLED);
	} else if (is_open(link)) {
		caller_logout(link->caller);
		caller_link_settle(link);
	}
}

void caller_link_fini(struct caller_link *link)
{
	MUST(link->state == CALLER_LINK_CLOSED);
	if (link->caller)
		caller_free(&link->caller);
	io_tls_unref(&link->tls);
	secret_fini(&link->password);
	buf_fini(&link->user);
	buf_fini(&link->why);
}
