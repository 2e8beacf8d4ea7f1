/*
 * No limit changes the result of a test: it is right, or the message is kept.
 */
#include "trial.h"

#define MIB ((size_t)1024 * 1024)
#define MIXED "Content-Type: multipart/mixed; boundary=b\r\n\r\n"

static struct buf text;

static void fini(void)
{
	trial_fini();
	buf_fini(&text);
}

TestSuite(limits, .init = trial_init, .fini = fini);

static void given(const char *head, const char *each, size_t count,
		  const char *tail)
{
	buf_clear(&text);
	buf_add_str(&text, head);
	for (size_t i = 0; i < count; i++)
		buf_add_str(&text, each);
	buf_add_str(&text, tail);
	trial.text = buf_cstr(&text);
}

static void is_kept(const char *script, const char *reason)
{
	const char *got = RUN(script);

	cr_expect(strstr(got, reason) && strstr(got, "|keep"), "got: %s", got);
}

Test(limits, text_after_a_large_part)
{
	given(MIXED "--b\r\nContent-Type: image/jpeg\r\n\r\n",
	      "QUJDQUJDQUJDQUJDQUJDQUJDQUJDQU\r\n", 17 * MIB / 32,
	      "--b\r\n\r\nticket\r\n--b--\r\n");
	HOLDS("allof (body :is 'ticket', body :raw :contains 'ticket')");
	is_kept("if not body :raw :matches '*ticket*' { discard; }", "16 MiB");
}

Test(limits, a_match_across_two_pieces)
{
	/* The 3rd MiB ends inside the encoded character. */
	given("Content-Transfer-Encoding: quoted-printable\r\n\r\n0123456789",
	      "12345678", 3 * MIB / 8 - 8, "caf=C3=A9s");
	HOLDS("body :contains 'caf\xc3\xa9s'");
	FAILS("body :contains 'cafes'");
}

Test(limits, of_mime)
{
	const char *script = "if not body :contains 'ticket' { discard; }";

	given(MIXED, "--b\r\nContent-Type: a/b\r\n\r\n", 10000,
	      "--b\r\n\r\nticket");
	is_kept(script, "MIME parts");
	given("", "Content-Type: message/rfc822\r\n\r\n", 101, "\r\nticket");
	is_kept(script, "MIME parts");
	given("Content-Type: multipart/mixed", "; a=b", 200,
	      "; boundary=b\r\n\r\n");
	is_kept(script, "MIME parts");
}

Test(limits, of_the_header)
{
	given("", "X-Padding: 123\r\n", MIB / 16, "Subject: a\r\n\r\n");
	is_kept("if not exists 'subject' { discard; }",
		"header of the message");
	given("To: ", "a@b,", 10000, "me@b\r\n\r\n");
	is_kept("if not address 'to' 'me@b' { discard; }", "10000 addresses");
	given("Subject: =?utf-8?B?", "QUJD", 600, "?=\r\n\r\n");
	is_kept("if not header :contains 'subject' 'abc' { discard; }",
		"encoded words");
}

Test(limits, what_only_looks_like_one_is_tested)
{
	given("Content-Type: text/plain", ";", 500, "\r\n\r\nticket");
	HOLDS("body :contains 'ticket'");
	given("List-Help: <http://a/?b=?", "x", 3000, ">\r\n\r\n");
	HOLDS("header :contains 'list-help' 'http'");
}

Test(limits, of_variables)
{
	given("Subject: ", "12345678", MIB / 12, "end\r\n\r\n");
	HOLDS("allof (header :matches 'subject' '*', string :contains '${1}' "
	      "'end')");
	is_kept("if header :matches 'subject' '*' { set 'a' '${1}${1}'; } "
		"discard;",
		"a variable is larger");
}
