/*
 * The dial is freed when both its owner and its stream have let go. Every
 * failure aborts the stream and is reported from `closed`.
 */
#include "server/core/outbound/lmtp_dial.h"

#include "base/fault.h"
#include "base/mem.h"
#include "server/core/outbound/backend_stream.h"

struct lmtp_dial {
	struct backend_stream link;
	struct lmtp_client client;
	struct timers *timers;
	struct timer deadline;
	struct timer flushed;     /* the stream has tried to send its queue */
	lmtp_dial_notify *notify; /* NULL: the owner has closed it */
	void *owner;
	bool patient;
	bool failing;
	bool shaking_hands;
	bool above; /* the stream will call `below` */
	bool ended; /* the message is complete */
};

static void free_if_unused(struct lmtp_dial *dial)
{
	if (dial->notify || dial->link.stream)
		return;
	lmtp_client_fini(&dial->client);
	backend_stream_fini(&dial->link);
	mem_free(dial);
}

static void stop_timers(struct lmtp_dial *dial)
{
	timer_stop(dial->timers, &dial->deadline);
	timer_stop(dial->timers, &dial->flushed);
}

static void abort_stream(struct lmtp_dial *dial, enum err err)
{
	dial->failing = true;
	stop_timers(dial);
	io_stream_abort(dial->link.stream, err);
}

static void deadline_passed(struct timer *timer)
{
	abort_stream(container_of(timer, struct lmtp_dial, deadline),
		     ERR_TIMEOUT);
}

static void expect_reply(struct lmtp_dial *dial)
{
	uint64_t ms;

	if (dial->patient)
		ms = dial->ended ? SMTP_DELIVERY_MS : SMTP_COMMAND_MS;
	else
		ms = dial->ended
			     ? TUNED(lmtp_delivery_ms, LMTP_DIAL_DELIVERY_MS)
			     : TUNED(lmtp_command_ms, LMTP_DIAL_COMMAND_MS);
	timer_set(dial->timers, &dial->deadline, ms);
}

/* ---- back-pressure ---- */

bool lmtp_dial_is_full(const struct lmtp_dial *dial)
{
	return dial->failing || dial->above || timer_is_set(&dial->flushed);
}

/* A stream sends, and calls `above`, only at the end of the turn. */
static void flushed(struct timer *timer)
{
	struct lmtp_dial *dial = container_of(timer, struct lmtp_dial, flushed);

	if (dial->above)
		return;
	if (io_stream_queued(dial->link.stream) >= IO_STREAM_HIGH)
		timer_set(dial->timers, timer, 1);
	else
		dial->notify(dial->owner, LMTP_DIAL_ROOM, "");
}

static void stream_above(struct io_stream *stream)
{
	struct lmtp_dial *dial = io_stream_owner(stream);

	dial->above = true;
}

static void stream_below(struct io_stream *stream)
{
	struct lmtp_dial *dial = io_stream_owner(stream);

	dial->above = false;
	if (!dial->failing)
		timer_set(dial->timers, &dial->flushed, 0);
}

/* ---- the stream ---- */

static void stream_up(struct io_stream *stream)
{
	struct lmtp_dial *dial = io_stream_owner(stream);

	if (!dial->shaking_hands)
		return;
	dial->shaking_hands = false;
	lmtp_client_tls_up(&dial->client);
	backend_stream_send(&dial->link, &dial->client.out);
}

static void tell(struct lmtp_dial *dial, enum lmtp_dial_event event)
{
	if (lmtp_client_is_waiting(&dial->client))
		expect_reply(dial);
	else
		timer_stop(dial->timers, &dial->deadline);
	dial->notify(dial->owner, event, buf_cstr(&dial->client.reply));
}

static size_t stream_input(struct io_stream *stream, struct slice in)
{
	struct lmtp_dial *dial = io_stream_owner(stream);
	size_t all = in.len;

	dial->link.heard = true;
	while (in.len > 0 && !dial->failing && !dial->shaking_hands) {
		enum lmtp_client_event event =
			lmtp_client_feed(&dial->client, &in);

		if (dial->patient && dial->client.out.len > 0)
			expect_reply(dial);
		backend_stream_send(&dial->link, &dial->client.out);
		switch (event) {
		case LMTP_CLIENT_MORE:
			break;
		case LMTP_CLIENT_STARTTLS:
			dial->shaking_hands = true;
			backend_stream_starttls(&dial->link);
			break;
		case LMTP_CLIENT_READY:
			tell(dial, LMTP_DIAL_READY);
			break;
		case LMTP_CLIENT_REPLY:
			tell(dial, LMTP_DIAL_REPLY);
			break;
		case LMTP_CLIENT_FAILED:
			abort_stream(dial, ERR_CANCELLED);
			break;
		}
	}
	return all;
}

/* What is still queued must not go out: it may be the end of the message. */
static void stream_input_end(struct io_stream *stream)
{
	abort_stream(io_stream_owner(stream), ERR_NONE);
}

static void stream_closed(struct io_stream *stream, enum err err)
{
	struct lmtp_dial *dial = io_stream_owner(stream);
	struct buf *why = &dial->client.why;

	dial->failing = true;
	stop_timers(dial);
	if (dial->notify) {
		if (why->len == 0)
			backend_stream_explain(&dial->link, err, why);
		dial->notify(dial->owner, LMTP_DIAL_FAILED, buf_cstr(why));
	}
	dial->link.stream = NULL;
	free_if_unused(dial);
}

static const struct io_stream_ops stream_ops = {
	.up = stream_up,
	.input = stream_input,
	.input_end = stream_input_end,
	.above = stream_above,
	.below = stream_below,
	.closed = stream_closed,
};

/* ---- the owner ---- */

struct lmtp_dial *lmtp_dial_open(struct io_loop *loop,
				 const struct lmtp_dial_options *options)
{
	const struct directory_backend *backend = options->backend;
	const struct io_addr *client = options->client;
	struct lmtp_dial *dial = mem_zalloc(1, sizeof(*dial));
	struct buf password = { 0 };
	bool opens = sealer_open(options->sealer, backend->password, &password);
	char address[IO_ADDR_TEXT_MAX];
	struct lmtp_client_config config = {
		.hostname = options->hostname,
		.smtp = options->smtp,
		.starttls = backend->lmtp_tls == DIRECTORY_BACKEND_TLS_STARTTLS,
		.user = backend->user,
		.password = buf_slice(&password),
		.ttl = options->ttl,
		.cluster = options->cluster,
		.author = options->author,
	};

	if (client &&
	    (client->kind == IO_ADDR_IPV4 || client->kind == IO_ADDR_IPV6)) {
		io_addr_host(client, address);
		config.address = address;
		config.port = client->port;
	}
	lmtp_client_init(&dial->client, &config);
	secret_fini(&password);
	dial->timers = io_loop_timers(loop);
	dial->notify = options->notify;
	dial->owner = options->owner;
	dial->patient = options->patient;
	timer_init(&dial->deadline, deadline_passed);
	timer_init(&dial->flushed, flushed);
	expect_reply(dial);
	backend_stream_open(&dial->link, loop, backend,
			    options->smtp ? BACKEND_SMTP : BACKEND_LMTP,
			    &stream_ops, dial);
	io_stream_set_stall(
		dial->link.stream,
		dial->patient
			? SMTP_STALL_MS
			: (uint32_t)TUNED(lmtp_stall_ms, LMTP_DIAL_STALL_MS));
	if (!opens) {
		buf_add_str(&dial->client.why, BACKEND_PASSWORD_SEALED);
		abort_stream(dial, ERR_CANCELLED);
	}
	return dial;
}

void lmtp_dial_close(struct lmtp_dial **dialp)
{
	struct lmtp_dial *dial = *dialp;

	*dialp = NULL;
	if (!dial)
		return;
	dial->notify = NULL;
	if (!dial->link.stream) {
		free_if_unused(dial);
	} else if (!dial->failing && lmtp_client_quit(&dial->client)) {
		dial->failing = true;
		stop_timers(dial);
		backend_stream_send(&dial->link, &dial->client.out);
		io_stream_close(dial->link.stream);
	} else {
		abort_stream(dial, ERR_CANCELLED);
	}
}

struct lmtp_offers lmtp_dial_offers(const struct lmtp_dial *dial)
{
	return lmtp_client_offers(&dial->client);
}

static void send_command(struct lmtp_dial *dial)
{
	backend_stream_send(&dial->link, &dial->client.out);
	expect_reply(dial);
}

void lmtp_dial_mail(struct lmtp_dial *dial,
		    const struct lmtp_envelope *envelope)
{
	if (dial->failing)
		return;
	lmtp_client_mail(&dial->client, envelope);
	send_command(dial);
}

void lmtp_dial_rcpt(struct lmtp_dial *dial, struct slice path)
{
	if (dial->failing)
		return;
	lmtp_client_rcpt(&dial->client, path);
	send_command(dial);
}

void lmtp_dial_data(struct lmtp_dial *dial)
{
	if (dial->failing)
		return;
	lmtp_client_data(&dial->client);
	send_command(dial);
}

void lmtp_dial_add(struct lmtp_dial *dial, struct slice bytes)
{
	if (dial->failing)
		return;
	lmtp_client_add(&dial->client, bytes);
	io_stream_write(dial->link.stream, buf_slice(&dial->client.out));
	buf_clear(&dial->client.out);
	if (io_stream_queued(dial->link.stream) >= IO_STREAM_HIGH)
		timer_set(dial->timers, &dial->flushed, 0);
}

bool lmtp_dial_end(struct lmtp_dial *dial)
{
	if (dial->failing ||
	    io_stream_peer_state(dial->link.stream) != IO_PEER_OPEN)
		return false;
	dial->ended = true;
	lmtp_client_end(&dial->client);
	send_command(dial);
	return true;
}
