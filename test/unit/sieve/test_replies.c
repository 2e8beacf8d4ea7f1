/*
 * When a vacation reply is due, and what replies and notices look like.
 */
#include "mail/mime.h"
#include "trial.h"

TestSuite(replies, .init = trial_init, .fini = trial_fini);

#define REPLY "send a vacation reply to <coyote@desert.example.org>"
#define WEEKLY REPLY ", at most once in 7 days|keep"

static const char *composed(const char *source)
{
	RUN(source);
	buf_clear(&trial.out);

	const struct sieve_action *action = trial.result.actions;
	const struct sieve_reply_env env = { trial.env.now,
					     SLICE_LIT("mx.example"),
					     SLICE_LIT("1"), SLICE_NONE,
					     action->subject };

	if (action->kind == SIEVE_VACATION) {
		sieve_compose_vacation(&action->vacation, &trial.message, &env,
				       &trial.out);
	} else {
		cr_assert_eq(action->kind, SIEVE_REJECT);
		if (!sieve_compose_reject(&action->reject, &trial.message, &env,
					  &trial.out))
			buf_add_str(&trial.out, "none");
	}
	return buf_cstr(&trial.out);
}

#define HAS(text, part) cr_expect_not_null(strstr(text, part), "%s", text)
#define LACKS(text, part) cr_expect_null(strstr(text, part), "%s", text)

Test(replies, periods)
{
	GIVES(WEEKLY, "vacation 'away';");
	GIVES(REPLY ", at most once in 1 day|keep", "vacation :days 0 'away';");
	GIVES(REPLY ", at most once in 90 days|keep",
	      "vacation :days 4G 'away';");
	GIVES(REPLY ", at most once in 1800 seconds|discard",
	      "vacation :seconds 1800 'away'; discard;");
	GIVES(REPLY "|keep", "vacation :seconds 0 'away';");
	GIVES("error: vacation can be run only once for a message|keep",
	      "vacation 'a'; vacation 'b';");
	GIVES(WEEKLY, "vacation 'a';", "vacation :days 1 'b';");
}

Test(replies, none_to_programs_and_lists)
{
	static const char *const senders[] = {
		"",          "MAILER-DAEMON@a", "x-request@a",
		"owner-x@a", "no-reply@a",      "x-bounces+y@a",
		"a b@c",     "a@b\r\nRCPT",     "RoadRunner@acme.example.com"
	};
	static const char *const texts[] = {
		"List-Id: <a>\r\n" MESSAGE_A,
		"Auto-Submitted: auto-replied\r\n" MESSAGE_A,
		"Precedence: Bulk\r\n" MESSAGE_A,
		"X-Auto-Response-Suppress: DR, OOF\r\n" MESSAGE_A,
		"To: other@acme.example.com\r\n\r\n",
	};

	for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
		trial.text = texts[i];
		HAS(RUN("vacation 'away';"), "keep|no vacation reply: ");
	}
	GIVES(WEEKLY,
	      "vacation :addresses ['x', 'Other@acme.example.com'] 'away';");
	trial.env.addresses = &SLICE_LIT("other@acme.example.com");
	trial.env.address_count = 1;
	GIVES(WEEKLY, "vacation 'away';");
	trial.text = "Auto-Submitted: (a) No; b=c\r\nResent-Cc: a@b, "
		     "roadrunner+x@acme.example.com\r\n\r\n";
	GIVES(WEEKLY, "vacation 'away';");
	for (size_t i = 0; i < ARRAY_LEN(senders); i++) {
		trial.message.sender = slice_str(senders[i]);
		HAS(RUN("vacation 'away';"), "keep|no vacation reply: ");
	}
}

static bool same_key(const char *a, const char *b)
{
	RUN(a);

	struct sha256 key = trial.result.actions[0].vacation.key;

	RUN(b);
	return sha256_eq(&key, &trial.result.actions[0].vacation.key);
}

Test(replies, keys_follow_rfc5230_section_4_2)
{
	cr_expect(!same_key("vacation 'a';", "vacation 'b';"));
	cr_expect(!same_key("vacation :subject 'a' '';", "vacation 'a';"));
	cr_expect(!same_key("vacation :mime 'a';", "vacation 'a';"));
	cr_expect(same_key("vacation :handle 'h' 'a';",
			   "vacation :handle 'h' :subject 'c' 'b';"));
	cr_expect(same_key("vacation :subject '${a}' 'a';",
			   "set 'a' 'b'; vacation :subject '${a}' 'a';"));

	struct sha256 key = trial.result.actions[0].vacation.key;

	trial.message.sender = SLICE_LIT("wile@desert.example.org");
	RUN("vacation :subject '${a}' 'a';");
	cr_expect(!sha256_eq(&key, &trial.result.actions[0].vacation.key));
}

Test(replies, a_whole_reply)
{
	trial.text = "Message-ID: <2@a>\r\nReferences: <0@a> x\r\n "
		     "<1@a>\r\n" MESSAGE_A;

	const char *text = composed("vacation 'Away\ntoday';");

	cr_expect_str_eq(text,
			 "From: <roadrunner@acme.example.com>\r\n"
			 "Subject: Auto: I have a present for you\r\n"
			 "To: <coyote@desert.example.org>\r\n"
			 "Date: Sun, 1 Jul 2007 14:00:00 +0200\r\n"
			 "Message-ID: <1@mx.example>\r\n"
			 "In-Reply-To: <2@a>\r\n"
			 "References: <0@a>\r\n <1@a>\r\n <2@a>\r\n"
			 "Auto-Submitted: auto-replied\r\n"
			 "X-Auto-Response-Suppress: All\r\n"
			 "Precedence: bulk\r\n"
			 "MIME-Version: 1.0\r\n"
			 "Content-Type: text/plain; charset=utf-8\r\n"
			 "Content-Transfer-Encoding: 7bit\r\n"
			 "\r\nAway\r\ntoday\r\n",
			 "%s", text);
	text = composed("vacation :from 'Ren\xc3\xa9 <r@a>' :subject "
			"'\xc3\xa9' '\xc3\xa9 ';");
	HAS(text, "From: =?utf-8?B?UmVuw6k=?=\r\n <r@a>\r\nSubject: "
		  "=?utf-8?B?w6k=?=\r\n");
	HAS(text, "quoted-printable\r\n\r\n=C3=A9=20\r\n");
	text = composed("vacation :mime text:\nBcc: a@b\nContent-Type: "
			"text/html\n\n<p>\n.\n;");
	HAS(text,
	    "MIME-Version: 1.0\r\nContent-Type: text/html\r\n\r\n<p>\r\n");
	LACKS(text, "Bcc");
}

Test(replies, text_of_the_message_stays_in_its_header)
{
	static const char *const sources[] = {
		"vacation 'a';",
		"reject 'a';",
		"if header :matches 'subject' '*' { vacation :subject '${1}' "
		":from '${1}' 'a'; }",
		"if header :matches 'subject' '*' { vacation :mime "
		"'Content-Type: text/plain; a=${1}\n\nb'; }",
		"vacation :subject 'a\nBcc: b@c' 'a';",
	};

	trial.text =
		"Subject: =?utf-8?q?a=0D=0ABcc:_b@c=0D=0A=0D=0A?=\rBcc: d@e\r\n"
		"Message-ID: <a\rBcc: b@c>\r\nTo: "
		"roadrunner@acme.example.com\r\n\r\n";
	for (size_t i = 0; i < ARRAY_LEN(sources); i++) {
		const char *text = composed(sources[i]);

		LACKS(text, "\nBcc");
		LACKS(text, "\rBcc");
		cr_expect_gt(strstr(text, "\r\n\r\n"),
			     strstr(text, "Content-Type"));
	}
}

Test(replies, a_reject_notice_is_an_mdn)
{
	struct arena arena = { 0 };
	const char *text = composed("reject 'No\n--=_reject--\n';");
	const struct mime_part *root = mime_parse(slice_str(text), &arena);

	cr_assert_eq(root->child_count, 3);
	cr_expect(slice_eq(root->child->next->subtype,
			   SLICE_LIT("disposition-notification")));
	HAS(text, "From: <postmaster@mx.example>\r\nSubject: Rejected: I have "
		  "a present for you\r\n");
	HAS(text, "Final-Recipient: rfc822; roadrunner@acme.example.com\r\n");
	LACKS(text, "anvil");
	arena_fini(&arena);
	trial.message.sender = SLICE_NONE;
	cr_expect_str_eq(composed("reject 'No';"), "none");
}

Test(replies, the_text_of_a_550)
{
	struct sieve_reject reject = { SLICE_LIT("Go\r\n  away.\r\n"), true };

	cr_expect(sieve_reject_text(&reject, &trial.out));
	reject.reason = SLICE_LIT("caf\xc3\xa9");
	cr_expect(!sieve_reject_text(&reject, &trial.out));
	cr_expect_str_eq(buf_cstr(&trial.out), "Go away.caf?");
}
