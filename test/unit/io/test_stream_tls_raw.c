/* A TLS stream against a client that calls OpenSSL directly. */
#include <criterion/criterion.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "io/net/stream.h"
#include "tls_talk.h"

/*
 * A blocking client on a socketpair, on its own: it speaks when the test says,
 * the loop turns in between.
 */
struct raw {
	struct tls_talk tt;
	SSL_CTX *ctx;
	SSL *ssl;
	int fd;
	SSL_SESSION *ticket;
};

static int raw_new_session(SSL *ssl, SSL_SESSION *session)
{
	struct raw *raw = SSL_get_app_data(ssl);

	SSL_SESSION_free(raw->ticket);
	raw->ticket = session;
	return 1;
}

static void raw_init(struct raw *raw)
{
	*raw = (struct raw){ 0 };
	tt_init(&raw->tt);
	raw->ctx = SSL_CTX_new(TLS_client_method());
	SSL_CTX_set_session_cache_mode(
		raw->ctx, SSL_SESS_CACHE_CLIENT | SSL_SESS_CACHE_NO_INTERNAL);
	SSL_CTX_sess_set_new_cb(raw->ctx, raw_new_session);
}

static void raw_open(struct raw *raw)
{
	struct talk *t = &raw->tt.talk;
	int fds[2];

	cr_assert(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds) ==
		  0);
	raw->fd = fds[1];
	raw->ssl = SSL_new(raw->ctx);
	(void)SSL_set_app_data(raw->ssl, raw);
	cr_assert(SSL_set_fd(raw->ssl, raw->fd) == 1);
	if (raw->ticket)
		cr_assert(SSL_set_session(raw->ssl, raw->ticket) == 1);
	t->server = (struct peer){ 0 };
	t->server.stream = io_stream_adopt(t->loop, fds[0], t->server_tls,
					   &peer_ops, &t->server);
}

static bool raw_is_done(struct raw *raw)
{
	int rc = SSL_connect(raw->ssl);

	return rc == 1 || SSL_get_error(raw->ssl, rc) != SSL_ERROR_WANT_READ;
}

/* Whether the handshake comes to its end. */
static bool raw_handshake(struct raw *raw)
{
	struct talk *t = &raw->tt.talk;

	while (!raw_is_done(raw))
		io_loop_turn(t->loop);
	if (!SSL_is_init_finished(raw->ssl))
		return false;
	TURN_UNTIL(t->loop, t->server.ups == 1 || t->server.closed);
	return t->server.ups == 1;
}

/* The server says something: that brings the tickets before it as well. */
static void raw_expect(struct raw *raw, const char *text)
{
	char got[32] = "";

	peer_say(&raw->tt.talk.server, text);
	while (SSL_read(raw->ssl, got, sizeof(got) - 1) <= 0)
		io_loop_turn(raw->tt.talk.loop);
	cr_assert_str_eq(got, text);
}

static void raw_close(struct raw *raw)
{
	struct talk *t = &raw->tt.talk;

	SSL_set_quiet_shutdown(raw->ssl, 1); /* else its ticket is bad */
	(void)SSL_shutdown(raw->ssl);
	SSL_free(raw->ssl);
	(void)close(raw->fd);
	if (t->server.stream)
		io_stream_abort(t->server.stream, ERR_CANCELLED);
	TURN_UNTIL(t->loop, !t->server.stream);
	buf_fini(&t->server.in);
}

static void raw_fini(struct raw *raw)
{
	SSL_SESSION_free(raw->ticket);
	SSL_CTX_free(raw->ctx);
	tt_fini(&raw->tt);
}

static void resume_with(int version)
{
	struct raw raw;
	struct io_tls_info info;
	struct buf why = { 0 };

	raw_init(&raw);
	cr_assert(SSL_CTX_set_max_proto_version(raw.ctx, version) == 1);
	raw_open(&raw);
	cr_assert(raw_handshake(&raw));
	raw_expect(&raw, "first");
	cr_assert(raw.ticket != NULL);
	cr_assert(!SSL_session_reused(raw.ssl));
	raw_close(&raw);
	/* Reloading the certificates keeps the keys of the tickets. */
	cr_assert(io_tls_reload(raw.tt.talk.server_tls, &why) == ERR_NONE);
	raw_open(&raw);
	cr_assert(raw_handshake(&raw));
	raw_expect(&raw, "second");
	cr_assert(SSL_session_reused(raw.ssl));
	cr_assert(io_stream_tls(raw.tt.talk.server.stream, &info));
	cr_assert(info.resumed);
	cr_assert(info.has_exporter);
	raw_close(&raw);
	raw_fini(&raw);
}

Test(stream_tls, a_ticket_resumes_a_session_of_tls_1_3)
{
	resume_with(TLS1_3_VERSION);
}

Test(stream_tls, a_ticket_resumes_a_session_of_tls_1_2)
{
	resume_with(TLS1_2_VERSION);
}

Test(stream_tls, a_ticket_of_another_server_means_a_full_handshake)
{
	struct raw raw;
	struct io_tls_info info;

	raw_init(&raw);
	raw_open(&raw);
	cr_assert(raw_handshake(&raw));
	raw_expect(&raw, "first");
	raw_close(&raw);
	tt_serve(&raw.tt, (struct io_tls_server_config){ 0 }); /* new keys */
	raw_open(&raw);
	cr_assert(raw_handshake(&raw));
	raw_expect(&raw, "second");
	cr_assert(io_stream_tls(raw.tt.talk.server.stream, &info));
	cr_assert(!info.resumed);
	raw_close(&raw);
	raw_fini(&raw);
}

Test(stream_tls, tls_1_1_is_refused)
{
	struct raw raw;

	raw_init(&raw);
	SSL_CTX_set_security_level(raw.ctx, 0);
	cr_assert(SSL_CTX_set_min_proto_version(raw.ctx, TLS1_VERSION) == 1);
	cr_assert(SSL_CTX_set_max_proto_version(raw.ctx, TLS1_1_VERSION) == 1);
	raw_open(&raw);
	cr_assert(!raw_handshake(&raw));
	cr_assert(raw.tt.talk.server.ups == 0);
	raw_close(&raw);
	cr_assert(raw.tt.talk.server.err == ERR_DENIED ||
		  raw.tt.talk.server.err == ERR_CANCELLED);
	raw_fini(&raw);
}

static void set_alpn(struct raw *raw, const char *name)
{
	uint8_t wire[16];

	wire[0] = (uint8_t)strlen(name);
	memcpy(wire + 1, name, wire[0]);
	/* 0 is success here, unlike anywhere else */
	cr_assert(SSL_CTX_set_alpn_protos(raw->ctx, wire, 1U + wire[0]) == 0);
}

Test(stream_tls, alpn_is_agreed_on_or_refused)
{
	struct raw raw;
	const unsigned char *name;
	unsigned len;

	raw_init(&raw);
	tt_serve(&raw.tt, (struct io_tls_server_config){ .alpn = "imap" });
	raw_open(&raw);
	cr_assert(raw_handshake(&raw)); /* offers none */
	raw_close(&raw);
	set_alpn(&raw, "imap");
	raw_open(&raw);
	cr_assert(raw_handshake(&raw));
	SSL_get0_alpn_selected(raw.ssl, &name, &len);
	cr_assert(len == 4 && memcmp(name, "imap", 4) == 0);
	raw_close(&raw);
	set_alpn(&raw, "http/1.1");
	raw_open(&raw);
	cr_assert(!raw_handshake(&raw));
	raw_close(&raw);
	raw_fini(&raw);
}

Test(stream_tls, octets_that_are_no_tls_end_the_handshake)
{
	struct raw raw;
	char octet;

	raw_init(&raw);
	raw_open(&raw);
	cr_assert(write(raw.fd, "a LOGIN user password\r\n", 23) == 23);
	TURN_UNTIL(raw.tt.talk.loop, recv(raw.fd, &octet, 1, 0) == 0);
	(void)shutdown(raw.fd, SHUT_RDWR);
	TURN_UNTIL(raw.tt.talk.loop, raw.tt.talk.server.closed);
	cr_assert(raw.tt.talk.server.err == ERR_DENIED);
	cr_assert(raw.tt.talk.server.ups == 0);
	raw_close(&raw);
	raw_fini(&raw);
}

Test(stream_tls, a_peer_that_goes_during_the_handshake_is_closed)
{
	struct raw raw;

	raw_init(&raw);
	raw_open(&raw);
	cr_assert(write(raw.fd, "\x16\x03\x01", 3) == 3);
	(void)shutdown(raw.fd, SHUT_WR);
	TURN_UNTIL(raw.tt.talk.loop, raw.tt.talk.server.closed);
	cr_assert(raw.tt.talk.server.err == ERR_CLOSED);
	raw_close(&raw);
	raw_fini(&raw);
}

Test(stream_tls, a_handshake_in_single_octets_works)
{
	struct raw raw;
	BIO *in = BIO_new(BIO_s_mem()), *out = BIO_new(BIO_s_mem());
	char octet, many[4096];

	raw_init(&raw);
	raw_open(&raw);
	SSL_set_bio(raw.ssl, in, out);
	while (SSL_connect(raw.ssl) != 1 || BIO_pending(out) > 0) {
		ssize_t got;

		if (BIO_read(out, &octet, 1) == 1) {
			cr_assert(write(raw.fd, &octet, 1) == 1);
			io_loop_turn(raw.tt.talk.loop);
			continue;
		}
		got = read(raw.fd, many, sizeof(many));
		if (got > 0)
			cr_assert(BIO_write(in, many, (int)got) == got);
		else
			io_loop_turn(raw.tt.talk.loop);
	}
	TURN_UNTIL(raw.tt.talk.loop, raw.tt.talk.server.ups == 1);
	raw_close(&raw);
	raw_fini(&raw);
}

Test(stream_tls, input_that_comes_with_the_last_flight_is_not_lost)
{
	struct raw raw;
	BIO *in = BIO_new(BIO_s_mem()), *out = BIO_new(BIO_s_mem());
	char many[8192];
	int len;

	raw_init(&raw);
	raw_open(&raw);
	SSL_set_bio(raw.ssl, in, out);
	(void)SSL_connect(raw.ssl);
	len = BIO_read(out, many, sizeof(many));
	cr_assert(write(raw.fd, many, (size_t)len) == len);
	while (SSL_connect(raw.ssl) != 1) {
		ssize_t got;

		io_loop_turn(raw.tt.talk.loop);
		got = read(raw.fd, many, sizeof(many));
		if (got > 0)
			cr_assert(BIO_write(in, many, (int)got) == got);
	}
	cr_assert(SSL_write(raw.ssl, "a NOOP\r\n", 8) == 8);
	len = BIO_read(out, many, sizeof(many)); /* Finished and the command */
	cr_assert(write(raw.fd, many, (size_t)len) == len);
	expect_text(&raw.tt.talk, &raw.tt.talk.server, "a NOOP\r\n");
	cr_assert(raw.tt.talk.server.ups == 1);
	raw_close(&raw);
	raw_fini(&raw);
}

Test(stream_tls, a_record_that_is_half_read_is_not_forgotten)
{
	enum {
		TOTAL = 1000 + 4 * 16384
	}; /* more than one read takes */
	struct raw raw;
	struct talk *t = &raw.tt.talk;
	struct buf data = { 0 };
	size_t sent;

	raw_init(&raw);
	raw_open(&raw);
	cr_assert(raw_handshake(&raw));
	pattern_fill(&data, 0, TOTAL);
	cr_assert(SSL_write_ex(raw.ssl, data.data, 1000, &sent) == 1);
	cr_assert(SSL_write_ex(raw.ssl, data.data + 1000, TOTAL - 1000,
			       &sent) == 1);
	/* The end of it waits within OpenSSL, the socket is empty. */
	TURN_UNTIL(t->loop, t->server.in.len == TOTAL);
	cr_assert(pattern_is(buf_slice(&t->server.in), 0));
	buf_fini(&data);
	raw_close(&raw);
	raw_fini(&raw);
}

#define DOWNLOAD_SIZE 2000000

/* The socket is full, and the rest of a batch of records waits in the queue. */
static void raw_begin_download(struct raw *raw)
{
	struct talk *t = &raw->tt.talk;
	struct buf data = { 0 };

	raw_open(raw);
	cr_assert(raw_handshake(raw));
	pattern_fill(&data, 0, DOWNLOAD_SIZE);
	io_stream_write_buf(t->server.stream, &data);
	TURN_UNTIL(t->loop, t->server.above == 1);
}

/* Reads what the socket has. False: OpenSSL has reported an error. */
static bool raw_read(struct raw *raw, struct buf *in)
{
	enum {
		PIECE = 16384
	};
	int got;

	while ((got = SSL_read(raw->ssl, buf_reserve(in, PIECE), PIECE)) > 0)
		in->len += (size_t)got;
	return SSL_get_error(raw->ssl, got) == SSL_ERROR_WANT_READ;
}

Test(stream_tls, keys_may_be_updated_during_a_download)
{
	struct raw raw;
	struct talk *t = &raw.tt.talk;
	struct buf in = { 0 };

	raw_init(&raw);
	raw_begin_download(&raw);
	cr_assert(SSL_key_update(raw.ssl, SSL_KEY_UPDATE_REQUESTED) == 1);
	cr_assert(SSL_write(raw.ssl, "x", 1) == 1);
	expect_text(t, &t->server, "x");
	TURN_UNTIL(t->loop, !raw_read(&raw, &in) || in.len == DOWNLOAD_SIZE);
	cr_assert(in.len == DOWNLOAD_SIZE && pattern_is(buf_slice(&in), 0));
	raw_expect(&raw, "and on");
	buf_fini(&in);
	raw_close(&raw);
	raw_fini(&raw);
}

/* The server refuses a renegotiation with an alert, while it reads. */
Test(stream_tls, an_alert_does_not_overtake_queued_records)
{
	struct raw raw;
	struct buf in = { 0 };

	raw_init(&raw);
	cr_assert(SSL_CTX_set_max_proto_version(raw.ctx, TLS1_2_VERSION) == 1);
	raw_begin_download(&raw);
	cr_assert(SSL_renegotiate(raw.ssl) == 1);
	TURN_UNTIL(raw.tt.talk.loop, !raw_read(&raw, &in));
	cr_assert(ERR_GET_REASON(ERR_peek_error()) == SSL_R_NO_RENEGOTIATION,
		  "%s", ERR_reason_error_string(ERR_peek_error()));
	ERR_clear_error();
	cr_assert(in.len > 0 && pattern_is(buf_slice(&in), 0));
	buf_fini(&in);
	raw_close(&raw);
	raw_fini(&raw);
}
