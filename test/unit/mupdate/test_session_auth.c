/*
 * AUTHENTICATE, with the words of a Cyrus 3.6.1 master (recorded on 2026-11-24)
 * where it has any: "undefined error!" is all that it says of a failure.
 */
#include <criterion/criterion.h>

#include "../auth/scram_client.h"
#include "base/text/base64.h"
#include "fake_master.h"
#include "scene.h"

/* clang-format off */

Test(mupdate_auth, failures)
{
	scene_play(
SCENE_BANNER
"C: A01 AUTHENTICATE \"NOSUCH\"\n"
"S: A01 NO \"not a supported SASL mechanism\"\n"
"C: A02 AUTHENTICATE \"PLAIN\" \"AG11cmRlcgB3cm9uZw==\"\n"
"# wait 2999\n"
"# wait 1\n"
"S: A02 NO \"wrong user or password\"\n"
"C: A03 AUTHENTICATE \"PLAIN\" \"!!!!\"\n"
"S: A03 NO \"not base64\"\n"
"C: A04 AUTHENTICATE\n"
"S: A04 BAD \"Missing arguments\"\n"
"C: A05 AUTHENTICATE \"PLAIN\" \"AGpvaG4AcGFzcw==\"\n"
"S: A05 NO \"permission denied\"\n");
}

Test(mupdate_auth, for_another)
{
	scene_play(
SCENE_BANNER
"C: A01 AUTHENTICATE \"PLAIN\" \"Y3lydXMAbXVyZGVyAHBhc3M=\"\n"
"S: A01 OK \"Authenticated\"\n");
}

/* The challenge is an empty line; the answer is a line or a string. */
Test(mupdate_auth, without_an_initial_response)
{
	scene_play(
SCENE_BANNER
"C: A01 AUTHENTICATE \"PLAIN\"\n"
"S: \n"
"C: AG11cmRlcgBwYXNz\n"
"S: A01 OK \"Authenticated\"\n"
"C: N01 NOOP\n"
"S: N01 OK \"Noop done\"\n"
"2S: * AUTH \"SCRAM-SHA-256\" \"PLAIN\"\n"
"2S: * COMPRESS \"DEFLATE\"\n"
"2S: * PARTIAL-UPDATE\n"
"2S: * OK MUPDATE \"mu.murder.test\" \"Cyrus IMAP\" "
"\"3.6.1-Debian-3.6.1-4+deb12u5\" \"(master)\"\n"
"2C: A01 AUTHENTICATE \"PLAIN\"\n"
"2S: \n"
"2C: \"AG11cmRlcgBwYXNz\"\n"
"2S: A01 OK \"Authenticated\"\n");
}

Test(mupdate_auth, is_cancelled)
{
	scene_play(
SCENE_BANNER
"C: A01 AUTHENTICATE \"PLAIN\"\n"
"S: \n"
"C: *\n"
"S: A01 NO \"authentication cancelled\"\n"
"C: N01 NOOP\n"
"S: N01 BAD \"Please login first\"\n");
}

/* Cyrus wants strings, the standard an atom (RFC 3656 section 5). */
Test(mupdate_auth, names_of_mechanisms_are_atoms_or_strings)
{
	scene_play(
SCENE_BANNER
"C: a01 authenticate PLAIN AG11cmRlcgBwYXNz\n"
"S: a01 BAD \"Extra arguments\"\n"
"C: A01 AUTHENTICATE PLAIN \"AG11cmRlcgBwYXNz\"\n"
"S: A01 OK \"Authenticated\"\n"
"2C: A02 AUTHENTICATE \"PLAIN\" \"AG11cmRlcgBwYXNz\"\n"
"2S: A02 BAD \"already authenticated\"\n"
"2C: S01 STARTTLS\n"
"2S: S01 BAD \"Unrecognized command\"\n");
}

/* clang-format on */

/* ---- with more than text ---- */

struct login {
	struct fake_master master;
	struct fake_port port;
	struct mupdate_session *session;
	struct scram_client scram;
};

static void login_init(struct login *login,
		       const struct mupdate_transport *transport)
{
	static const struct mupdate_config strict = { .hostname = "a",
						      .software = "b",
						      .version = "c",
						      .login_timeout_ms = 1 };

	*login = (struct login){
		.scram = { .gs2 = "n,a=admin,",
			   .user = "murder",
			   .nonce = "fyko+d2lbbFgONRv9qkxdawL",
			   .password = "pass" },
	};
	fake_master_init(&login->master);
	fake_port_init(&login->port, &login->master);
	login->session =
		mupdate_session_new(&strict, &login->port.port, transport, 0);
}

static void login_fini(struct login *login)
{
	mupdate_session_free(&login->session);
	fake_master_fini(&login->master);
	scram_client_fini(&login->scram);
}

static void say(struct login *login, struct slice text)
{
	buf_clear(mupdate_session_output(login->session));
	cr_assert_eq(mupdate_session_feed(login->session, 0, text), text.len);
	while (login->port.asked)
		fake_port_answer(&login->port, login->session, 0);
}

static void expect_said(struct login *login, const char *want)
{
	cr_expect_str_eq(buf_cstr(mupdate_session_output(login->session)),
			 want);
}

static void say_base64(struct login *login, const char *before,
		       struct buf *octets)
{
	struct buf line = { 0 };

	buf_add_str(&line, before);
	base64_encode(buf_slice(octets), &line);
	buf_add_str(&line, before[0] ? "\"\r\n" : "\r\n");
	buf_clear(octets);
	say(login, buf_slice(&line));
	buf_fini(&line);
}

static void hear_base64(struct login *login, struct buf *octets)
{
	struct slice line = buf_slice(mupdate_session_output(login->session));

	buf_clear(octets);
	cr_assert_eq(base64_decode(slice_trim(line), octets), ERR_NONE);
}

Test(mupdate_auth, scram)
{
	static const struct mupdate_transport clear = { .tls = false };
	struct buf octets = { 0 };
	struct buf first = { 0 };
	struct login login;

	login_init(&login, &clear);
	scram_client_first(&login.scram, &octets);
	say_base64(&login, "A1 AUTHENTICATE \"SCRAM-SHA-256\" \"", &octets);
	hear_base64(&login, &first);
	cr_assert(scram_client_final(&login.scram, buf_slice(&first), &octets));
	say_base64(&login, "", &octets);
	hear_base64(&login, &octets);
	cr_expect(scram_client_check(&login.scram, buf_slice(&octets)));
	say(&login, SLICE_LIT("\r\n"));
	expect_said(&login, "A1 OK \"Authenticated\"\r\n");
	buf_fini(&octets);
	buf_fini(&first);
	login_fini(&login);
}

/* Also of a wrong proof, which the session has checked itself. */
Test(mupdate_auth, the_port_hears_who_is_refused)
{
	static const struct mupdate_transport tls = { .tls = true };
	struct buf octets = { 0 };
	struct buf first = { 0 };
	struct login login;

	login_init(&login, &tls);
	say(&login,
	    SLICE_LIT("A1 AUTHENTICATE \"PLAIN\" \"AGpvaG4AcGFzcw==\"\r\n"));
	cr_expect_str_eq(login.port.refused, "john DENIED");
	login.scram.password = "wrong";
	scram_client_first(&login.scram, &octets);
	say_base64(&login, "A2 AUTHENTICATE \"SCRAM-SHA-256\" \"", &octets);
	hear_base64(&login, &first);
	cr_assert(scram_client_final(&login.scram, buf_slice(&first), &octets));
	say_base64(&login, "", &octets);
	cr_expect_str_eq(login.port.refused, "murder AUTH");
	buf_fini(&octets);
	buf_fini(&first);
	login_fini(&login);
}

Test(mupdate_auth, no_passwords_in_the_clear)
{
	static const struct mupdate_transport clear = { .can_starttls = true };
	struct login login;

	login_init(&login, &clear);
	expect_said(&login, "* AUTH \"SCRAM-SHA-256\"\r\n"
			    "* STARTTLS\r\n"
			    "* PARTIAL-UPDATE\r\n"
			    "* OK MUPDATE \"a\" \"b\" \"c\" \"(master)\"\r\n");
	say(&login,
	    SLICE_LIT("A1 AUTHENTICATE \"PLAIN\" \"AG11cmRlcgBwYXNz\"\r\n"));
	expect_said(&login, "A1 NO \"not a supported SASL mechanism\"\r\n");
	login_fini(&login);
}

/* "={0+}": what Cyrus's clients say. */
Test(mupdate_auth, with_the_key_of_a_peer)
{
	static const struct mupdate_transport tls = {
		.tls = true,
		.tls_exporter = { (const uint8_t *)"exported", 8 },
		.external = { (const uint8_t *)"murder", 6 },
	};
	struct login login;

	login_init(&login, &tls);
	expect_said(&login, "* AUTH \"EXTERNAL\" \"SCRAM-SHA-256-PLUS\" "
			    "\"SCRAM-SHA-256\" \"PLAIN\"\r\n"
			    "* PARTIAL-UPDATE\r\n"
			    "* OK MUPDATE \"a\" \"b\" \"c\" \"(master)\"\r\n");
	say(&login, SLICE_LIT("A1 AUTHENTICATE \"EXTERNAL\" ={0+}\r\n\r\n"));
	expect_said(&login, "A1 OK \"Authenticated\"\r\n");
	login_fini(&login);
}
