/*
 * The driver of an HTTP session (monitor_link.h).
 *
 * It takes one request in a turn of the loop, so a client that pipelines cannot
 * hold up the others. When the listener is full, the address with the most
 * connections loses its oldest one.
 */
#include "server/web/monitor/monitor_link.h"

#include "base/mem.h"
#include "node/core/node.h"
#include "server/core/conn/server.h"

void *monitor_link_of(struct http_host *host)
{
	return container_of(host, struct monitor_link, host);
}

static struct io_loop *loop_of(const struct monitor_link *link)
{
	return link->monitor->node->main;
}

static uint64_t now_ms(const struct monitor_link *link)
{
	return clock_mono_ms(io_loop_clock(loop_of(link)));
}

/* After each call of the session: sends, pauses or resumes, closes. */
static void settle(struct monitor_link *link)
{
	struct timers *timers = io_loop_timers(loop_of(link));
	uint64_t deadline_ms = http_exchange_tick(link->host.exchange);
	struct buf *out = http_exchange_output(link->host.exchange);

	if (deadline_ms == UINT64_MAX)
		timer_stop(timers, &link->tick);
	else
		timer_set(timers, &link->tick, deadline_ms - now_ms(link));
	if (out->len > 0)
		io_stream_write_buf(link->stream, out);
	if (http_exchange_closing(link->host.exchange))
		io_stream_close(link->stream);
	else if (http_exchange_wants_input(link->host.exchange) && !link->above)
		io_stream_resume(link->stream);
}

static void on_tick(struct timer *timer)
{
	settle(container_of(timer, struct monitor_link, tick));
}

/* The stream pauses itself after `input`, so it is resumed from a timer. */
static void settle_soon(struct monitor_link *link)
{
	timer_set(io_loop_timers(loop_of(link)), &link->tick, 0);
}

void monitor_link_respond(struct monitor_link *link,
			  const struct http_response *response)
{
	link->abandon = NULL;
	http_exchange_respond(link->host.exchange, response);
	admission_touch(link->monitor->connections, &link->ticket,
			now_ms(link));
	settle_soon(link);
}

void monitor_link_respond_text(struct monitor_link *link, unsigned status,
			       const char *text)
{
	monitor_link_respond(link, &(struct http_response){
					   .status = status,
					   .body = slice_str(text),
				   });
}

void monitor_link_read(struct monitor_link *link, uint64_t max)
{
	http_exchange_read(link->host.exchange, max);
	settle_soon(link);
}

static void on_up(struct io_stream *stream)
{
	settle(io_stream_owner(stream));
}

static size_t on_input(struct io_stream *stream, struct slice in)
{
	struct monitor_link *link = io_stream_owner(stream);
	size_t taken =
		link->above ? 0 : http_exchange_feed(link->host.exchange, in);

	settle_soon(link);
	return taken;
}

/*
 * A client that closes while it waits has given up. One that has only stopped
 * sending still gets the response that is ready.
 */
static void on_input_end(struct io_stream *stream)
{
	settle(io_stream_owner(stream));
	io_stream_close(stream);
}

static void on_above(struct io_stream *stream)
{
	struct monitor_link *link = io_stream_owner(stream);

	link->above = true;
}

static void on_below(struct io_stream *stream)
{
	struct monitor_link *link = io_stream_owner(stream);

	link->above = false;
	settle(link);
}

static void free_link(struct http_host *host)
{
	mem_free(monitor_link_of(host));
}

static void on_closed(struct io_stream *stream, enum err err unused_arg)
{
	struct monitor_link *link = io_stream_owner(stream);

	if (link->abandon)
		link->abandon(link->abandon_arg);
	timer_stop(io_loop_timers(loop_of(link)), &link->tick);
	admission_leave(link->monitor->connections, &link->ticket);
	list_remove(&link->link);
	http_host_close(&link->host, free_link);
}

static const struct io_stream_ops stream_ops = {
	.up = on_up,
	.input = on_input,
	.input_end = on_input_end,
	.above = on_above,
	.below = on_below,
	.closed = on_closed,
};

/* Only the main loop uses this table, and an abort calls back later. */
static void evict(struct admission_ticket *ticket,
		  enum admission_verdict why unused_arg)
{
	io_stream_abort(
		container_of(ticket, struct monitor_link, ticket)->stream,
		ERR_LIMIT);
}

void monitor_link_accept(void *arg, struct io_loop *loop,
			 struct io_accepted *accepted)
{
	const struct monitor_address *address = arg;
	struct monitor *monitor = address->monitor;
	struct io_tls *tls = address->options & SETTINGS_TLS
				     ? monitor->node->server->tls
				     : NULL;
	struct monitor_link *link = mem_zalloc(1, sizeof(*link));

	link->monitor = monitor;
	link->options = address->options;
	link->proxied = io_accepted_proxied(accepted);
	link->ticket.evict = evict;
	if (monitor->closed ||
	    admission_enter(monitor->connections, &link->ticket,
			    io_accepted_peer(accepted),
			    now_ms(link)) != ADMISSION_OK) {
		io_accepted_drop(accepted);
		mem_free(link);
		return;
	}
	list_append(&monitor->links, &link->link);
	timer_init(&link->tick, on_tick);
	http_host_open(&link->host, monitor->services, io_loop_clock(loop));
	link->stream = io_stream_accept(loop, accepted, tls, &stream_ops, link);
	io_stream_set_party(link->stream, 0, io_stream_peer(link->stream));
	io_stream_set_stall(link->stream, HTTP_HEAD_MS);
}
