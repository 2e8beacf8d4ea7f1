/*
 * One inquiry (inquiry.h). Every way to end it leads through `closed`.
 */
#include "node/clones/inquiry.h"

#include "node/core/node.h"

/* A few round trips between continents, and a TLS handshake on a busy node. */
#define INQUIRY_MS 2000

static uint64_t now_ms(const struct inquiry *inquiry)
{
	return clock_mono_ms(io_loop_clock(inquiry->inquirer->loop));
}

static void flush(struct inquiry *inquiry)
{
	io_stream_write_buf(inquiry->stream, &inquiry->link.out);
}

/* TLS begins only now, so that an open port is known as such. */
static void begin_tls(struct inquiry *inquiry)
{
	const struct welcome_member *member = inquiry->member;
	const struct io_tls_peer want = {
		.pin = &member->keys[0],
		.pin2 = &member->keys[member->key_count - 1],
	};

	inquiry->connected = true;
	io_stream_starttls_client(inquiry->stream, inquiry->inquirer->tls,
				  &want);
}

static void greet(struct inquiry *inquiry)
{
	const struct inquirer *inquirer = inquiry->inquirer;
	const struct peer_link_config config = {
		.dials = true,
		.kind = PEER_JOIN,
		.peer = inquiry->member->node,
		.feature_level = own_feature_level(),
		.cluster = slice_str(inquirer->cluster),
		.software = SLICE_LIT("Murder " PACKAGE_VERSION),
	};

	peer_link_init(&inquiry->link, &config, now_ms(inquiry));
	inquiry->has_link = true;
	flush(inquiry);
}

static void on_up(struct io_stream *stream)
{
	struct inquiry *inquiry = io_stream_owner(stream);

	if (inquiry->connected)
		greet(inquiry);
	else
		begin_tls(inquiry);
}

/*
 * Also if the link has refused that release. A detached copy may still have the
 * key.
 */
static void note_greeting(struct inquiry *inquiry)
{
	if (inquiry->reach >= INQUIRY_GREETED ||
	    strcmp(inquiry->link.peer_cluster, inquiry->inquirer->cluster) != 0)
		return;
	inquiry->reach = INQUIRY_GREETED;
	inquiry->level = inquiry->link.peer_feature_level;
}

/* False: there is nothing to ask. */
static bool ask(struct inquiry *inquiry)
{
	struct peer_frame frame = { .type = PEER_ASK };
	struct buf question = { 0 };

	if (inquiry->reach != INQUIRY_GREETED ||
	    inquiry->inquirer->question.node == 0)
		return false;
	inquiry_question_encode(&inquiry->inquirer->question, &question);
	frame.payload = buf_slice(&question);
	peer_link_send(&inquiry->link, now_ms(inquiry), &frame);
	buf_fini(&question);
	flush(inquiry);
	return true;
}

static size_t on_input(struct io_stream *stream, struct slice in)
{
	struct inquiry *inquiry = io_stream_owner(stream);
	size_t len = in.len;

	while (in.len > 0) {
		struct peer_frame frame;
		enum peer_link_event event = peer_link_feed(
			&inquiry->link, now_ms(inquiry), &in, &frame);

		note_greeting(inquiry);
		if (event == PEER_LINK_MORE ||
		    (event == PEER_LINK_UP && ask(inquiry)))
			continue;
		if (event == PEER_LINK_FRAME &&
		    inquiry_answer_decode(frame.payload, &inquiry->answer))
			inquiry->reach = INQUIRY_ANSWERED;
		io_stream_abort(stream, ERR_CANCELLED);
		break;
	}
	return len;
}

static void on_deadline(struct timer *timer)
{
	struct inquiry *inquiry = container_of(timer, struct inquiry, deadline);

	if (inquiry->connected && inquiry->reach == INQUIRY_NOBODY)
		inquiry->reach = INQUIRY_SILENT;
	io_stream_abort(inquiry->stream, ERR_TIMEOUT);
}

static void on_closed(struct io_stream *stream, enum err err unused_arg)
{
	struct inquiry *inquiry = io_stream_owner(stream);

	timer_stop(io_loop_timers(inquiry->inquirer->loop), &inquiry->deadline);
	if (inquiry->has_link)
		peer_link_fini(&inquiry->link);
	inquiry->inquirer->done(inquiry);
}

static const struct io_stream_ops stream_ops = {
	.up = on_up,
	.input = on_input,
	.closed = on_closed,
};

enum err inquirer_load_key(struct inquirer *inquirer, const char *data,
			   struct buf *why)
{
	struct arena arena = { 0 };
	const struct io_tls_pair pair = {
		.cert_path = arena_printf(&arena, "%s/cert.pem", data),
		.key_path = arena_printf(&arena, "%s/key.pem", data),
	};
	enum err err = io_tls_client_new(&pair, why, &inquirer->tls);

	arena_fini(&arena);
	return err;
}

bool inquiry_start(struct inquiry *inquiry)
{
	struct io_loop *loop = inquiry->inquirer->loop;
	struct io_place place;

	inquiry->reach = INQUIRY_NOBODY;
	inquiry->connected = false;
	inquiry->has_link = false;
	if (io_place_parse(inquiry->address, &place) || place.local)
		return false;
	timer_init(&inquiry->deadline, on_deadline);
	timer_set(io_loop_timers(loop), &inquiry->deadline, INQUIRY_MS);
	inquiry->stream = io_stream_connect(loop, &place, NULL, NULL,
					    &stream_ops, inquiry);
	return true;
}
