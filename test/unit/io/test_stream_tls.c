#include <criterion/criterion.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "io/net/stream_uv.h"
#include "io/tls/tls_ssl.h"
#include "tls_talk.h"

/* ---- implicit TLS ---- */

Test(stream_tls, octets_go_both_ways_and_the_end_is_told)
{
	struct tls_talk tt;
	struct talk *t = &tt.talk;

	tt_init(&tt);
	talk_open(t);
	cr_assert(t->server.ups == 1 && t->client.ups == 1);
	peer_say(&t->server, "* OK ready\r\n");
	expect_text(t, &t->client, "* OK ready\r\n");
	peer_say(&t->client, "a LOGOUT\r\n");
	expect_text(t, &t->server, "a LOGOUT\r\n");
	peer_say(&t->server, "* BYE\r\n");
	io_stream_close(t->server.stream);
	expect_text(t, &t->client, "* BYE\r\n");
	TURN_UNTIL(t->loop, t->client.ended);
	io_stream_close(t->client.stream);
	TURN_UNTIL(t->loop, t->client.closed && t->server.closed);
	cr_assert(t->client.err == ERR_NONE && t->server.err == ERR_NONE);
	tt_fini(&tt);
}

Test(stream_tls, both_ends_agree_on_what_was_agreed)
{
	struct tls_talk tt;
	struct talk *t = &tt.talk;
	struct io_tls_info server, client;
	static const uint8_t none[IO_TLS_EXPORTER_SIZE];

	tt_init(&tt);
	talk_open(t);
	cr_assert(io_stream_tls(t->server.stream, &server));
	cr_assert(io_stream_tls(t->client.stream, &client));
	cr_assert_str_eq(server.version, "TLSv1.3");
	cr_assert_str_eq(server.cipher, client.cipher);
	cr_assert_str_eq(server.sni, "mail.example.org");
	cr_assert_str_eq(server.group, client.group);
	cr_assert(server.has_exporter && client.has_exporter);
	cr_assert(memcmp(server.exporter, client.exporter, 32) == 0);
	cr_assert(memcmp(server.exporter, none, 32) != 0);
	cr_assert(!server.has_peer_key && client.has_peer_key);
	cr_assert(sha256_eq(&client.peer_key, &t->pin));
	cr_assert(!server.resumed);
	tt_fini(&tt);
}

Test(stream_tls, a_plain_stream_has_nothing_to_tell)
{
	struct talk t;
	struct io_tls_info info;

	talk_init(&t);
	talk_open_pair(&t);
	cr_assert(!io_stream_tls(t.server.stream, &info));
	talk_fini(&t);
}

Test(stream_tls, much_goes_both_ways_at_once)
{
	enum {
		TOTAL = 2000000
	};
	struct tls_talk tt;
	struct talk *t = &tt.talk;
	struct buf up = { 0 }, down = { 0 };

	tt_init(&tt);
	talk_open(t);
	pattern_fill(&up, 5, TOTAL);
	pattern_fill(&down, 77, TOTAL);
	io_stream_write_buf(t->client.stream, &up);
	io_stream_write_buf(t->server.stream, &down);
	TURN_UNTIL(t->loop,
		   t->client.in.len == TOTAL && t->server.in.len == TOTAL);
	cr_assert(pattern_is(buf_slice(&t->server.in), 5));
	cr_assert(pattern_is(buf_slice(&t->client.in), 77));
	tt_fini(&tt);
}

Test(stream_tls, a_slow_reader_gets_everything_in_the_end)
{
	enum {
		TOTAL = 3000000
	};
	struct tls_talk tt;
	struct talk *t = &tt.talk;
	struct buf data = { 0 };

	tt_init(&tt);
	talk_open(t);
	io_stream_pause(t->client.stream);
	pattern_fill(&data, 0, TOTAL);
	io_stream_write(t->server.stream, slice_of(data.data, 1000));
	io_stream_write(t->server.stream,
			slice_of(data.data + 1000, TOTAL - 1001));
	TURN_UNTIL(t->loop, t->server.above == 1);
	/* changes what would be one record while another is stuck */
	io_stream_write(t->server.stream, slice_of(data.data + TOTAL - 1, 1));
	io_stream_resume(t->client.stream);
	TURN_UNTIL(t->loop, t->client.in.len == TOTAL);
	cr_assert(pattern_is(buf_slice(&t->client.in), 0));
	cr_assert(t->server.below == 1);
	buf_fini(&data);
	tt_fini(&tt);
}

Test(stream_tls, what_is_not_taken_comes_again_without_the_socket)
{
	enum {
		TOTAL = 300000
	};
	struct tls_talk tt;
	struct talk *t = &tt.talk;
	struct buf data = { 0 };

	tt_init(&tt);
	talk_open(t);
	t->server.take = 5000;
	pattern_fill(&data, 0, TOTAL);
	io_stream_write_buf(t->client.stream, &data);
	TURN_UNTIL(t->loop, t->server.inputs == 1);
	while (t->server.in.len < TOTAL) {
		unsigned before = t->server.inputs;

		io_stream_resume(t->server.stream);
		TURN_UNTIL(t->loop, t->server.inputs > before ||
					    t->server.in.len == TOTAL);
	}
	cr_assert(pattern_is(buf_slice(&t->server.in), 0));
	tt_fini(&tt);
}

Test(stream_tls, a_client_that_just_closes_ends_its_input)
{
	struct tls_talk tt;
	struct talk *t = &tt.talk;

	tt_init(&tt);
	talk_open(t);
	peer_say(&t->client, "x");
	TURN_UNTIL(t->loop, t->server.inputs == 1);
	io_stream_abort(t->client.stream, ERR_CANCELLED); /* no close_notify */
	TURN_UNTIL(t->loop, t->server.ended || t->server.closed);
	cr_assert(t->server.ended);
	tt_fini(&tt);
}

/* ---- who is who ---- */

static void expect_denied(struct talk *t, const char *why)
{
	talk_open(t);
	TURN_UNTIL(t->loop, t->client.closed && t->server.closed);
	cr_assert(t->client.err == ERR_DENIED);
	cr_assert_str_eq(t->client.why, why);
	cr_assert(t->client.ups == 0 && t->server.ups == 0);
	cr_assert(t->server.err != ERR_NONE);
}

Test(stream_tls, a_server_with_another_key_is_refused)
{
	struct tls_talk tt;

	tt_init(&tt);
	tt.talk.pin.octets[31] ^= 1;
	expect_denied(&tt.talk, "the server's key is not the expected one");
	tt_fini(&tt);
}

Test(stream_tls, while_keys_change_either_of_two_will_do)
{
	struct tls_talk tt;
	struct sha256 wrong;

	tt_init(&tt);
	wrong = tt.talk.pin;
	wrong.octets[0] ^= 1;
	tt.talk.want.pin = &wrong;
	tt.talk.want.pin2 = &tt.talk.pin;
	talk_open(&tt.talk);
	cr_assert(tt.talk.client.ups == 1 && !tt.talk.client.closed);
	talk_hang_up(&tt.talk);
	tt.talk.want.pin2 = &wrong;
	expect_denied(&tt.talk, "the server's key is not the expected one");
	tt_fini(&tt);
}

Test(stream_tls, without_a_pin_a_server_needs_a_ca)
{
	struct tls_talk tt;

	tt_init(&tt);
	tt.talk.want.pin = NULL;
	expect_denied(&tt.talk, "self-signed certificate");
	tt_fini(&tt);
}

Test(stream_tls, a_client_shows_its_key_when_asked)
{
	struct tls_talk tt;
	struct talk *t = &tt.talk;
	struct place mine;
	struct io_tls_info info;
	struct sha256 key;
	struct buf why = { 0 };
	struct io_tls_pair pair;

	tt_init(&tt);
	place_init(&mine);
	tt_serve(&tt, (struct io_tls_server_config){ .ask = IO_TLS_ASK_CERT });
	pair = (struct io_tls_pair){ mine.cert, mine.key };
	io_tls_unref(&t->client_tls);
	cr_assert(io_tls_client_new(&pair, &why, &t->client_tls) == ERR_NONE);
	cr_assert(io_tls_key_hash(mine.cert, &why, &key) == ERR_NONE);
	talk_open(t);
	TURN_UNTIL(t->loop, t->server.ups == 1);
	cr_assert(io_stream_tls(t->server.stream, &info));
	cr_assert(info.has_peer_key && sha256_eq(&info.peer_key, &key));
	tt_fini(&tt);
	place_fini(&mine);
}

Test(stream_tls, a_client_without_a_certificate_may_be_let_in)
{
	struct tls_talk tt;
	struct io_tls_info info;

	tt_init(&tt);
	tt_serve(&tt, (struct io_tls_server_config){ .ask = IO_TLS_ASK_CERT });
	talk_open(&tt.talk);
	TURN_UNTIL(tt.talk.loop, tt.talk.server.ups == 1);
	cr_assert(io_stream_tls(tt.talk.server.stream, &info));
	cr_assert(!info.has_peer_key);
	tt_fini(&tt);
}

Test(stream_tls, or_not)
{
	struct tls_talk tt;

	tt_init(&tt);
	tt_serve(&tt, (struct io_tls_server_config){ .ask = IO_TLS_NEED_CERT });
	talk_open(&tt.talk);
	TURN_UNTIL(tt.talk.loop, tt.talk.server.closed);
	cr_assert(tt.talk.server.err == ERR_DENIED);
	cr_assert(tt.talk.server.ups == 0);
	tt_fini(&tt);
}

/* ---- which certificate ---- */

/* A pair for one name, of a kind of key: "EC" or "RSA". */
static void make_pair(const char *kind, const char *name,
		      const struct place *place)
{
	EVP_PKEY *key =
		kind[0] == 'E'
			? EVP_PKEY_Q_keygen(NULL, NULL, "EC", "P-256")
			: EVP_PKEY_Q_keygen(NULL, NULL, "RSA", (size_t)2048);
	X509 *cert = X509_new();
	X509_EXTENSION *ext;
	char san[80];
	FILE *file;

	(void)snprintf(san, sizeof(san), "DNS:%s", name);
	ext = X509V3_EXT_conf_nid(NULL, NULL, NID_subject_alt_name, san);
	cr_assert(key && cert && ext);
	cr_assert(X509_set_version(cert, X509_VERSION_3) == 1);
	cr_assert(X509_gmtime_adj(X509_getm_notBefore(cert), -3600));
	cr_assert(X509_gmtime_adj(X509_getm_notAfter(cert), 3600));
	cr_assert(X509_set_pubkey(cert, key) == 1);
	cr_assert(X509_add_ext(cert, ext, -1) == 1);
	cr_assert(X509_sign(cert, key, EVP_sha256()) > 0);
	file = fopen(place->cert, "w");
	cr_assert(file && PEM_write_X509(file, cert) == 1);
	cr_assert(fclose(file) == 0);
	file = fopen(place->key, "w");
	cr_assert(file && PEM_write_PrivateKey(file, key, NULL, NULL, 0, NULL,
					       NULL) == 1);
	cr_assert(fclose(file) == 0);
	X509_EXTENSION_free(ext);
	X509_free(cert);
	EVP_PKEY_free(key);
}

struct pairs {
	struct place places[3];
	struct io_tls_pair pairs[3];
	struct sha256 hashes[3];
	size_t count;
};

static void pairs_add(struct pairs *p, const char *kind, const char *name)
{
	struct place *place = &p->places[p->count];
	struct buf why = { 0 };

	place_init(place);
	make_pair(kind, name, place);
	p->pairs[p->count] = (struct io_tls_pair){ place->cert, place->key };
	cr_assert(io_tls_key_hash(place->cert, &why, &p->hashes[p->count]) ==
		  ERR_NONE);
	p->count++;
}

static void pairs_serve(struct pairs *p, struct tls_talk *tt)
{
	tt_serve(tt, (struct io_tls_server_config){ .pairs = p->pairs,
						    .count = p->count });
}

static void pairs_fini(struct pairs *p)
{
	for (size_t i = 0; i < p->count; i++)
		place_fini(&p->places[i]);
}

/* Opens a connection that names `sni`: it must be shown pair `want`. */
static void expect_pair(struct tls_talk *tt, const struct pairs *p,
			const char *sni, size_t want)
{
	tt->talk.want.name = sni;
	tt->talk.pin = p->hashes[want];
	talk_open(&tt->talk);
	cr_assert(tt->talk.client.ups == 1, "%s: %s", sni ? sni : "no name",
		  tt->talk.client.why);
	talk_hang_up(&tt->talk);
}

Test(stream_tls, the_name_of_the_client_chooses_the_certificate)
{
	struct pairs p = { 0 };
	struct tls_talk tt;

	tt_init(&tt);
	pairs_add(&p, "EC", "imap.example.org");
	pairs_add(&p, "EC", "imap.example.net");
	pairs_add(&p, "EC", "*.example.com");
	pairs_serve(&p, &tt);
	expect_pair(&tt, &p, "imap.example.org", 0);
	expect_pair(&tt, &p, "IMAP.example.NET", 1);
	expect_pair(&tt, &p, "any.example.com", 2);
	expect_pair(&tt, &p, "unknown.example.edu", 0);
	expect_pair(&tt, &p, NULL, 0);
	tt_fini(&tt);
	pairs_fini(&p);
}

/* The client of the talk knows RSA only. */
static void only_rsa(struct tls_talk *tt)
{
	char rsa[] = "rsa_pss_rsae_sha256"; /* not const for the macro */
	struct tls_set *set;
	SSL *ssl = tls_ssl_new(tt->talk.client_tls, &set);
	SSL_CTX *ctx = SSL_get_SSL_CTX(ssl); /* that of all its connections */

	cr_assert(SSL_CTX_set1_sigalgs_list(ctx, rsa) == 1);
	SSL_free(ssl);
	tls_set_unref(&set);
}

Test(stream_tls, rsa_beside_ecdsa_under_one_name)
{
	struct pairs p = { 0 };
	struct tls_talk tt;

	tt_init(&tt);
	pairs_add(&p, "RSA", "imap.example.org");
	pairs_add(&p, "EC", "imap.example.org");
	pairs_serve(&p, &tt);
	/* OpenSSL's client prefers ECDSA, whichever stands first. */
	expect_pair(&tt, &p, "imap.example.org", 1);
	only_rsa(&tt);
	expect_pair(&tt, &p, "imap.example.org", 0);
	tt_fini(&tt);
	pairs_fini(&p);
}

Test(stream_tls, a_reload_is_for_new_connections)
{
	static const char *const names[] = { "mail.example.org" };
	struct tls_talk tt;
	struct talk *t = &tt.talk;
	struct buf why = { 0 };
	struct peer second = { 0 };
	struct io_place place = { .host = "127.0.0.1" };
	struct sha256 pin;
	struct io_tls_peer want = { .pin = &pin };

	tt_init(&tt);
	talk_open(t);
	cr_assert(io_tls_selfsigned(tt.place.cert, tt.place.key, names, 1) ==
		  ERR_NONE);
	cr_assert(io_tls_reload(t->server_tls, &why) == ERR_NONE);
	cr_assert(io_tls_key_hash(tt.place.cert, &why, &pin) == ERR_NONE);
	peer_say(&t->server, "still here");
	expect_text(t, &t->client, "still here");
	io_stream_abort(t->server.stream, ERR_CANCELLED);
	TURN_UNTIL(t->loop, t->server.closed);
	t->server.closed = false;
	place.port = io_listener_port(t->listener);
	second.stream = io_stream_connect(t->loop, &place, t->client_tls, &want,
					  &peer_ops, &second);
	TURN_UNTIL(t->loop, second.ups == 1 || second.closed);
	cr_assert(second.ups == 1, "%s", second.why);
	io_stream_abort(second.stream, ERR_CANCELLED);
	TURN_UNTIL(t->loop, second.closed);
	tt_fini(&tt);
}

/* ---- STARTTLS ---- */

struct upgrade {
	struct tls_talk tt;
	size_t keep; /* octets of the command that the server takes */
};

static void start_on_input(struct peer *peer)
{
	struct io_tls *tls = peer->arg;

	if (peer->in.len < 12)
		return;
	peer->on_input = NULL;
	peer_say(peer, "a OK\r\n");
	io_stream_starttls(peer->stream, tls);
	peer_say(peer, "under TLS"); /* waits until it is */
}

static void upgrade_open(struct tls_talk *tt)
{
	struct talk *t = &tt->talk;
	struct io_tls *client_tls = t->client_tls;

	tt_init_plain(tt);
	client_tls = t->client_tls;
	t->client_tls = NULL;
	talk_open(t);
	t->client_tls = client_tls;
	t->server.on_input = start_on_input;
	t->server.arg = tt->later;
	t->server.take = 12; /* "a STARTTLS\r\n" */
}

Test(stream_tls, starttls_turns_a_plain_connection)
{
	struct tls_talk tt = { 0 };
	struct talk *t = &tt.talk;
	struct io_tls_info info;

	upgrade_open(&tt);
	peer_say(&t->client, "a STARTTLS\r\n");
	expect_text(t, &t->server, "a STARTTLS\r\n");
	expect_text(t, &t->client, "a OK\r\n");
	t->server.take = 0;
	io_stream_starttls_client(t->client.stream, t->client_tls, &t->want);
	TURN_UNTIL(t->loop, t->client.ups == 2 && t->server.ups == 2);
	cr_assert(io_stream_tls(t->server.stream, &info));
	expect_text(t, &t->client, "under TLS");
	peer_say(&t->client, "b CAPABILITY\r\n");
	expect_text(t, &t->server, "b CAPABILITY\r\n");
	tt_fini(&tt);
}

Test(stream_tls, a_command_behind_starttls_closes_the_connection)
{
	struct tls_talk tt = { 0 };
	struct talk *t = &tt.talk;

	upgrade_open(&tt);
	peer_say(&t->client, "a STARTTLS\r\nb LOGIN eve secret\r\n");
	TURN_UNTIL(t->loop, t->server.closed);
	cr_assert(t->server.err == ERR_CLIENTBUG);
	cr_assert_str_eq(t->server.why, "plaintext received after STARTTLS");
	cr_assert(t->server.ups == 1);
	expect_text(t, &t->server, "a STARTTLS\r\n"); /* no more was seen */
	tt_fini(&tt);
}

Test(stream_tls, a_plain_command_after_starttls_is_no_handshake)
{
	struct tls_talk tt = { 0 };
	struct talk *t = &tt.talk;

	upgrade_open(&tt);
	peer_say(&t->client, "a STARTTLS\r\n");
	TURN_UNTIL(t->loop, t->server.inputs == 1);
	peer_say(&t->client, "b LOGIN eve secret\r\n");
	io_stream_close(t->client.stream);
	TURN_UNTIL(t->loop, t->server.closed);
	cr_assert(t->server.ups == 1 && t->server.inputs == 1);
	cr_assert(t->server.err == ERR_DENIED);
	tt_fini(&tt);
}

Test(stream_tls, input_kept_from_before_is_refused_too)
{
	struct tls_talk tt = { 0 };
	struct talk *t = &tt.talk;

	upgrade_open(&tt);
	t->server.on_input = NULL;
	peer_say(&t->client, "a STARTTLS\r\nb NOOP\r\n");
	expect_text(t, &t->server, "a STARTTLS\r\n"); /* the rest is kept */
	io_stream_starttls(t->server.stream, tt.later);
	TURN_UNTIL(t->loop, t->server.closed);
	cr_assert(t->server.err == ERR_CLIENTBUG);
	tt_fini(&tt);
}

Test(stream_tls, plain_output_is_sent_before_the_handshake)
{
	enum {
		TOTAL = 2000000
	};
	struct tls_talk tt = { 0 };
	struct talk *t = &tt.talk;
	struct buf data = { 0 };

	upgrade_open(&tt);
	io_stream_pause(t->client.stream);
	pattern_fill(&data, 0, TOTAL);
	io_stream_write_buf(t->server.stream, &data);
	peer_say(&t->client, "a STARTTLS\r\n");
	TURN_UNTIL(t->loop, t->server.inputs == 1);
	cr_assert(io_stream_queued(t->server.stream) > 0);
	io_stream_resume(t->client.stream);
	TURN_UNTIL(t->loop, t->client.in.len == TOTAL + 6);
	cr_assert(pattern_is(slice_of(t->client.in.data, TOTAL), 0));
	buf_clear(&t->client.in);
	t->server.take = 0;
	io_stream_starttls_client(t->client.stream, t->client_tls, &t->want);
	TURN_UNTIL(t->loop, t->client.ups == 2);
	expect_text(t, &t->client, "under TLS");
	tt_fini(&tt);
}

/* ---- from one loop to another ---- */

static void nothing(struct task *task unused_arg)
{
}

/* One turn that does not wait. */
static void turn_once(struct io_loop *loop)
{
	struct task task = { 0 };

	task_post(io_loop_executor(loop), &task, nothing);
	io_loop_turn(loop);
}

Test(stream_tls, a_stream_goes_to_another_loop_with_what_was_not_taken)
{
	struct io_loop *second = io_loop_new("second");
	struct peer moved = { 0 };
	struct tls_talk tt;
	struct talk *t = &tt.talk;
	struct io_tls_info info;

	tt_init(&tt);
	t->server.take = 3;
	talk_open(t);
	peer_say(&t->client, "abcdef");
	TURN_UNTIL(t->loop, t->server.in.len == 3);
	moved.stream = t->server.stream;
	t->server.stream = NULL;
	io_stream_move(moved.stream, second, &peer_ops, &moved);
	peer_say(&t->client, "ghi"); /* on the way while it moves */
	turn_once(t->loop);
	turn_once(t->loop);
	TURN_UNTIL(second, moved.in.len == 6);
	cr_assert(moved.ups == 1);
	cr_assert(slice_eq(buf_slice(&moved.in), SLICE_LIT("defghi")));
	cr_assert(io_stream_loop(moved.stream) == second);
	cr_assert(io_stream_tls(moved.stream, &info));
	peer_say(&moved, "answer");
	turn_once(second);
	expect_text(t, &t->client, "answer");
	io_stream_abort(moved.stream, ERR_CANCELLED);
	TURN_UNTIL(second, moved.closed);
	buf_fini(&moved.in);
	tt_fini(&tt);
	io_loop_free(&second);
}

Test(stream_tls, the_keys_of_the_key_exchange_are_not_kept)
{
	struct place place;
	struct talk talk;
	struct talk *t = &talk;
	EVP_PKEY *key = NULL;

	place_init(&place);
	talk_init(t);
	talk_use_tls(t, &place);
	talk_open(t);
	(void)SSL_get_tmp_key(t->server.stream->ssl, &key);
	cr_expect(key == NULL || EVP_PKEY_get0_provider(key) == NULL);
	EVP_PKEY_free(key);
	talk_fini(t);
	place_fini(&place);
}
