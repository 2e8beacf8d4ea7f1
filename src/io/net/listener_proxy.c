/*
 * Reads the PROXY protocol header of a connection before its owner sees it.
 *
 * The socket is peeked at, and only the header is consumed: what follows may be
 * a TLS handshake, which OpenSSL reads from the socket itself. A header has
 * usually arrived with the connection; only otherwise is the socket polled.
 */
#include <errno.h>
#include <sys/socket.h>

#include "base/log_event.h"
#include "base/mem.h"
#include "base/panic.h"
#include "io/net/listener_uv.h"
#include "io/loop_uv.h"
#include "io/net/network.h"
#include "io/net/proxy_header.h"

#define LOG_LINES_PER_S 10 /* about refusals, of one listener on one loop */

/* The part of a listener that belongs to one loop. */
struct lane {
	struct listener_proxy *proxy;
	struct io_loop *loop;
	struct list readers;
	struct task close;
	uint64_t logged_since_ms;
	unsigned logged;
	uint64_t left_out;
};

struct listener_proxy {
	struct io_proxy_config config;
	atomic_uint waiting;
	atomic_uint closing; /* lanes whose task has not run */
	size_t count;
	struct lane lanes[];
};

enum read_result {
	READ_WAIT,
	READ_DELIVER,
	READ_DROP
};

struct reader {
	uv_poll_t poll;
	struct list link; /* in lane->readers */
	struct lane *lane;
	struct io_accepted *accepted;
	struct buf consumed;
	struct timer timeout;
	enum read_result outcome; /* once the poll is closing */
};

static void log_refusal(struct lane *lane, const struct io_addr *peer,
			const char *reason, const char *detail)
{
	uint64_t now_ms = clock_mono_ms(&lane->loop->clock);
	char host[IO_ADDR_TEXT_MAX];
	struct log_event event;

	if (now_ms - lane->logged_since_ms >= 1000) {
		lane->logged_since_ms = now_ms;
		lane->logged = 0;
	}
	if (lane->logged == LOG_LINES_PER_S) {
		lane->left_out++;
		return;
	}
	lane->logged++;
	io_addr_host(peer, host);
	log_event_begin(&event, "proxy_refused");
	log_event_str(&event, "listener", lane->proxy->config.name);
	log_event_str(&event, "ip", peer->kind == IO_ADDR_UNIX ? "unix" : host);
	log_event_number(&event, "port", peer->port);
	log_event_str(&event, "reason", reason);
	log_event_str(&event, "detail", detail);
	if (lane->left_out)
		log_event_number(&event, "left_out", lane->left_out);
	lane->left_out = 0;
	log_event_write(&event, LOG_LEVEL_WARN);
}

/* ---- reading ---- */

/*
 * A header without a client's address may be a health check, but a proxy also
 * relays clients that way. They must not get the privileges of its address.
 */
static void use_header(const struct io_proxy_config *config,
		       const struct proxy_header *header,
		       struct io_accepted *accepted)
{
	accepted->proxied.via = accepted->peer;
	accepted->proxied.tls = header->tls || config->tls_offloaded;
	accepted->peer = header->client;
}

static enum read_result read_header(struct reader *reader)
{
	struct io_accepted *accepted = reader->accepted;
	struct buf *consumed = &reader->consumed;
	size_t room = PROXY_HEADER_MAX - consumed->len;
	uint8_t *fresh = buf_reserve(consumed, room);
	ssize_t got = recv(accepted->fd, fresh, room, MSG_PEEK);
	enum proxy_header_result result;
	struct proxy_header header;
	size_t take;

	if (got < 0 && (errno == EAGAIN || errno == EINTR))
		return READ_WAIT;
	/* To connect and close without a byte is a plain TCP health check. */
	if (got <= 0 && consumed->len > 0)
		log_refusal(reader->lane, &accepted->peer, "bad_header",
			    "the connection ended inside the header");
	if (got <= 0)
		return READ_DROP;
	result = proxy_header_parse(
		slice_of(consumed->data, consumed->len + (size_t)got), &header);
	if (result == PROXY_HEADER_BAD) {
		log_refusal(reader->lane, &accepted->peer, "bad_header",
			    header.fault);
		return READ_DROP;
	}
	take = result == PROXY_HEADER_DONE ? header.len - consumed->len
					   : (size_t)got;
	if (recv(accepted->fd, fresh, take, 0) != (ssize_t)take)
		return READ_DROP;
	consumed->len += take;
	if (result == PROXY_HEADER_MORE)
		return READ_WAIT;
	use_header(&reader->lane->proxy->config, &header, accepted);
	return READ_DELIVER;
}

static void drop(struct io_accepted *accepted)
{
	io_accepted_drop(accepted);
	mem_free(accepted);
}

static void reader_end(struct reader *reader)
{
	if (reader->outcome == READ_DELIVER)
		accepted_deliver(reader->accepted);
	else
		drop(reader->accepted);
	buf_fini(&reader->consumed);
	mem_free(reader);
}

/* ---- waiting ---- */

static void poll_closed(uv_handle_t *handle)
{
	reader_end(container_of((uv_poll_t *)handle, struct reader, poll));
}

/* libuv must let go of the socket before a stream can poll it. */
static void stop_waiting(struct reader *reader, enum read_result outcome)
{
	reader->outcome = outcome;
	list_remove(&reader->link);
	atomic_fetch_sub(&reader->lane->proxy->waiting, 1);
	timer_stop(&reader->lane->loop->timers, &reader->timeout);
	uv_close((uv_handle_t *)&reader->poll, poll_closed);
}

static void on_readable(uv_poll_t *poll, int status, int events unused_arg)
{
	struct reader *reader = container_of(poll, struct reader, poll);
	enum read_result outcome = status < 0 ? READ_DROP : read_header(reader);

	if (outcome != READ_WAIT)
		stop_waiting(reader, outcome);
}

/* The header may have arrived while the loop was held up. */
static void on_timeout(struct timer *timer)
{
	struct reader *reader = container_of(timer, struct reader, timeout);
	enum read_result outcome = read_header(reader);

	if (outcome == READ_WAIT)
		log_refusal(reader->lane, &reader->accepted->peer, "timeout",
			    reader->consumed.len > 0
				    ? "the header was incomplete after "
				      "proxy.timeout"
				    : "no header within proxy.timeout; is the "
				      "proxy set to send one?");
	stop_waiting(reader, outcome == READ_WAIT ? READ_DROP : outcome);
}

static void start_waiting(struct reader *reader)
{
	struct lane *lane = reader->lane;

	list_append(&lane->readers, &reader->link);
	atomic_fetch_add(&lane->proxy->waiting, 1);
	timer_init(&reader->timeout, on_timeout);
	timer_set(&lane->loop->timers, &reader->timeout,
		  lane->proxy->config.timeout_ms);
	MUST(uv_poll_init(&lane->loop->uv, &reader->poll,
			  reader->accepted->fd) == 0);
	MUST(uv_poll_start(&reader->poll, UV_READABLE, on_readable) == 0);
}

/* The mode of a Unix socket decides who may connect to it. */
static bool is_trusted(const struct io_proxy_config *config,
		       const struct io_addr *peer)
{
	return peer->kind == IO_ADDR_UNIX ||
	       io_networks_contain(config->trusted, config->trusted_count,
				   peer);
}

void listener_proxy_read(struct listener_proxy *proxy,
			 struct io_accepted *accepted)
{
	struct lane *lane = proxy->lanes;
	struct reader *reader;

	while (lane->loop != accepted->loop)
		lane++;
	if (!is_trusted(&proxy->config, &accepted->peer)) {
		/* A health check that resets at once has no address left. */
		if (accepted->peer.kind != IO_ADDR_NONE)
			log_refusal(lane, &accepted->peer, "untrusted",
				    "the address is not in "
				    "proxy.trusted_networks");
		drop(accepted);
		return;
	}
	reader = mem_zalloc(1, sizeof(*reader));
	reader->lane = lane;
	reader->accepted = accepted;
	reader->outcome = read_header(reader);
	if (reader->outcome == READ_WAIT)
		start_waiting(reader);
	else
		reader_end(reader);
}

bool listener_proxy_is_full(const struct listener_proxy *proxy)
{
	return atomic_load(&proxy->waiting) >= IO_PROXY_WAITING_MAX;
}

/* ---- life ---- */

struct listener_proxy *listener_proxy_new(const struct io_proxy_config *config,
					  struct io_loop *const *loops,
					  size_t count)
{
	struct listener_proxy *proxy =
		mem_zalloc(1, sizeof(*proxy) + count * sizeof(struct lane));

	proxy->config = *config;
	proxy->count = count;
	for (size_t i = 0; i < count; i++) {
		proxy->lanes[i].proxy = proxy;
		proxy->lanes[i].loop = loops[i];
		list_init(&proxy->lanes[i].readers);
	}
	return proxy;
}

/* Runs after the arrival of every connection that was accepted. */
static void lane_close(struct task *task)
{
	struct lane *lane = container_of(task, struct lane, close);

	LIST_FOREACH_SAFE (&lane->readers, it)
		stop_waiting(LIST_ENTRY(it, struct reader, link), READ_DROP);
	atomic_fetch_sub(&lane->proxy->closing, 1);
}

void listener_proxy_close(struct listener_proxy *proxy)
{
	atomic_store(&proxy->closing, (unsigned)proxy->count);
	for (size_t i = 0; i < proxy->count; i++)
		task_post(&proxy->lanes[i].loop->executor,
			  &proxy->lanes[i].close, lane_close);
}

void listener_proxy_free(struct listener_proxy *proxy)
{
	MUST(!proxy || atomic_load(&proxy->closing) == 0);
	mem_free(proxy);
}
