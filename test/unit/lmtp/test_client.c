/* What the LMTP and SMTP client sends for an author, and after DATA. */
#include <criterion/criterion.h>

#include "lmtp/client.h"

static void reply(struct lmtp_client *client, const char *text)
{
	struct slice in = slice_str(text);

	cr_assert_neq(lmtp_client_feed(client, &in), LMTP_CLIENT_FAILED);
}

/* Splits the message at every position. */
static void check(bool smtp, const char *message, const char *sent)
{
	const struct lmtp_client_config config = { .hostname = "n1",
						   .smtp = smtp };
	const struct lmtp_envelope envelope = { 0 };
	struct slice all = slice_str(message);

	for (size_t cut = 0; cut <= all.len; cut++) {
		struct lmtp_client client;

		lmtp_client_init(&client, &config);
		reply(&client, "220 relay\r\n");
		reply(&client, "250 relay\r\n");
		lmtp_client_mail(&client, &envelope);
		reply(&client, "250 ok\r\n");
		lmtp_client_rcpt(&client, SLICE_LIT("jane@example.org"));
		reply(&client, "250 ok\r\n");
		lmtp_client_data(&client);
		reply(&client, "354 go on\r\n");
		buf_clear(&client.out);
		lmtp_client_add(&client, slice_first(all, cut));
		lmtp_client_add(&client, slice_from(all, cut));
		lmtp_client_end(&client);
		cr_assert(slice_eq(buf_slice(&client.out), slice_str(sent)),
			  "cut at %zu", cut);
		lmtp_client_fini(&client);
	}
}

Test(client, lmtp_passes_the_bytes_on)
{
	check(false, "a\r.\r\n.\r\n", "a\r.\r\n..\r\n.\r\n");
}

Test(client, smtp_sends_no_bare_line_ends)
{
	check(true, "a\r.\rRSET\r\r\n.\nb\r", "a . RSET \r\n..\r\nb\r\n.\r\n");
}

/* The relay takes XCLIENT, and answers it with `answer`. */
static void check_author(const char *author, const char *answer,
			 const char *sent)
{
	const char *offers = "250-relay\r\n250-AUTH PLAIN\r\n"
			     "250 XCLIENT ADDR LOGIN\r\n";
	struct lmtp_client client;

	lmtp_client_init(&client, &(struct lmtp_client_config){
					  .hostname = "n1",
					  .smtp = true,
					  .user = SLICE_LIT("u"),
					  .password = SLICE_LIT("p"),
					  .author = slice_str(author) });
	reply(&client, "220 relay\r\n");
	buf_clear(&client.out);
	reply(&client, offers);
	reply(&client, answer);
	if (strncmp(answer, "220", 3) == 0)
		reply(&client, offers);
	cr_assert_str_eq(buf_cstr(&client.out), sent);
	lmtp_client_fini(&client);
}

Test(client, an_author_takes_the_place_of_the_login)
{
	check_author("a +=b", "220 relay\r\n",
		     "XCLIENT LOGIN=a+20+2B+3Db\r\nEHLO n1\r\n");
	check_author("a", "550 no\r\n",
		     "XCLIENT LOGIN=a\r\nAUTH PLAIN AHUAcA==\r\n");
	check_author("", "235 ok\r\n", "AUTH PLAIN AHUAcA==\r\n");
}
