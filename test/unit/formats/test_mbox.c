/*
 * Cutting an mbox; its dates and flags.
 */
#include <criterion/criterion.h>

#include "formats/mbox.h"
#include "formats/mbox_date.h"

#define FROM_LINE "From ann@example.org Wed Mar  4 12:00:00 2020\n"
#define NOON_S 1583323200

/* `wanted` has the messages, each followed by '|'. */
static void expect_cut(const char *text, const char *wanted)
{
	struct format_flags flags = { 0 };
	struct mbox_message message;
	struct buf all = { 0 };
	struct mbox mbox;

	cr_assert(mbox_open(slice_str(text), &mbox));
	while (mbox_next(&mbox, &flags, &message)) {
		mbox_message_text(&message, &all);
		buf_add_octet(&all, '|');
	}
	cr_expect_str_eq(buf_cstr(&all), wanted);
	format_flags_fini(&flags);
	buf_fini(&all);
}

static struct mbox_message expect_flags(const char *text, unsigned system,
					const char *keywords)
{
	struct format_flags flags = { 0 };
	struct mbox_message message;
	struct mbox mbox;

	cr_assert(mbox_open(slice_str(text), &mbox));
	cr_assert(mbox_next(&mbox, &flags, &message));
	cr_expect_eq(flags.system, system, "%s", text);
	cr_expect_str_eq(buf_cstr(&flags.keywords), keywords);
	format_flags_fini(&flags);
	return message;
}

Test(mbox, prose_that_begins_with_from_is_kept)
{
	expect_cut(FROM_LINE
		   "A: 1\n\nFrom my side all is well.\n"
		   "\nFrom Wed Mar 4 12:00 2020 on\nwe are closed.\n"
		   "\nFrom the archive:\nFrom: x\nSubject: y\n\n" FROM_LINE
		   "A: 2\n\n",
		   "A: 1\n\nFrom my side all is well.\n"
		   "\nFrom Wed Mar 4 12:00 2020 on\nwe are closed.\n"
		   "\nFrom the archive:\nFrom: x\nSubject: y\n|A: 2\n|");
}

Test(mbox, content_length_protects_a_whole_from_line_and_quotes)
{
	expect_cut(FROM_LINE "Content-Length: 59\nA: 1\n\n" FROM_LINE
			     "B: 1\n>From x\n\n" FROM_LINE "A: 2\n\n>>From x\n",
		   "A: 1\n\n" FROM_LINE "B: 1\n>From x\n|A: 2\n\n>From x\n|");
}

Test(mbox, a_wrong_content_length_is_ignored)
{
	expect_cut(FROM_LINE "Content-Length: 2\n\nabcd\n\n" FROM_LINE
			     "Content-Length: 999\n\nefg\n",
		   "\nabcd\n|\nefg\n|");
}

Test(mbox, separators_may_lack_a_date_or_the_empty_line)
{
	expect_cut(
		"\xef\xbb\xbf\r\nFrom \r\nTo: a\r\n\r\nx\r\n\r\n"
		"From -\r\nTo: b\r\nSubject: s\r\n\r\ny\r\n" FROM_LINE "To: c",
		"To: a\r\n\r\nx\r\n|To: b\r\nSubject: s\r\n\r\ny\r\n|To: c|");
}

Test(mbox, a_separator_may_follow_nuls_or_a_byte_order_mark)
{
	struct format_flags flags = { 0 };
	struct mbox_message message;
	struct mbox mbox;

	expect_cut(FROM_LINE
		   "To: a\n\nx\n\n\xef\xbb\xbf" FROM_LINE
		   "Content-Length: 8\n\n>From y\n\n\xef\xbb\xbf" FROM_LINE
		   "To: c\n",
		   "To: a\n\nx\n|\n>From y\n|To: c\n|");
	cr_assert(mbox_open(
		SLICE_LIT(FROM_LINE "To: a\n\nx\n\0\0" FROM_LINE "To: b\n"),
		&mbox));
	cr_assert(mbox_next(&mbox, &flags, &message));
	cr_expect(slice_eq(message.raw, SLICE_LIT("To: a\n\nx\n")));
	cr_assert(mbox_next(&mbox, &flags, &message));
	cr_expect(slice_eq(message.raw, SLICE_LIT("To: b\n")));
}

Test(mbox, an_inline_patch_is_no_further_message)
{
	cr_expect(mbox_has_separator(
		SLICE_LIT("To: a\n\n" FROM_LINE "To: b\nSubject: c\n")));
	cr_expect(!mbox_has_separator(
		SLICE_LIT("To: a\n\nFrom 1f Mon Sep 17 00:00:00 2001\n"
			  "From: b\nSubject: c\n")));
}

Test(mbox, folder_data_and_private_fields_are_left_out)
{
	expect_cut(FROM_LINE "Subject: X -- FOLDER INTERNAL DATA\nX-IMAP: 1 2\n"
			     "\nx\n\n" FROM_LINE
			     "X-UID: 1\nX-Keywords: a\n b\nA: 1\nStatus: O\n\n"
			     "Status: RO\n",
		   "A: 1\n\nStatus: RO\n|");
	expect_cut(FROM_LINE "X-IMAP: 1 2\nStatus: Rejected\n\nx\n",
		   "Status: Rejected\n\nx\n|");
}

Test(mbox, flags_of_each_program_are_read)
{
	expect_flags(FROM_LINE "Status: RO\nX-Status: AFTD\n"
			       "X-Keywords: $label1\n\tWork work\n\n",
		     FORMAT_SEEN | FORMAT_ANSWERED | FORMAT_FLAGGED |
			     FORMAT_DRAFT | FORMAT_DELETED,
		     "$label1 Work ");
	expect_flags(FROM_LINE "X-Mozilla-Status: 1006\n"
			       "X-Mozilla-Keys: $label2     \n\n",
		     FORMAT_ANSWERED | FORMAT_FLAGGED, "$Forwarded $label2 ");
	expect_flags(FROM_LINE "X-Gmail-Labels: Inbox,Starred,\"a, b\",\n"
			       " =?UTF-8?Q?B=C3=BCro?=\n\n",
		     FORMAT_SEEN | FORMAT_FLAGGED, "a,_b B&APw-ro ");
	expect_flags(FROM_LINE "X-Gmail-Labels: Opened,Unread,Spam\n\n", 0,
		     "$Junk ");
	expect_flags(FROM_LINE "X-Evolution: 0000002a-0018\n\n",
		     FORMAT_SEEN | FORMAT_FLAGGED, "");
	expect_flags(FROM_LINE "X-Status: Approved\n\nStatus: RO\n", 0, "");
	cr_expect(expect_flags(FROM_LINE "X-Mozilla-Status: 0009\n\n",
			       FORMAT_SEEN, "")
			  .status.expunged);
}

Test(mbox, a_server_ignores_the_fields_of_other_programs)
{
	struct mbox_message message = expect_flags(
		FROM_LINE "X-IMAPbase: 1 2\nX-Mozilla-Status: 0009\n\n", 0, "");

	cr_expect(!message.status.expunged);
	cr_expect(message.local_time);
}

Test(mbox, dates_are_read_in_every_form)
{
	static const char *const lines[] = {
		"From a Wed Mar  4 12:00:00 2020",
		"From - Wed Mar 04 12:00:00 2020\r\n",
		"From ann at example.org  Wed Mar  4 12:00:00 2020",
		"From \"a 1:23\"@b Wed Mar  4 12:00 2020",
		"From  Mar 4 12:00:00 20",
		"From 1@xxx Wed Mar 04 13:00:00 +0100 2020",
		"From a Wed Mar  4 07:00:00 2020 -0500",
		"From a Wed Mar  4 04:00:00 PST 2020",
		"From a Wed Mar  4 13:00:00 2020 CET",
		"From a Wed Mar  4 13:00:00 GMT+0100 2020",
		"From a Wed Mar  4 12:00:00 2020 remote from b",
		"From a Wed, 4 Mar 2020 13:00:00 +0100",
		"From a Wed 4 Mar 12:00:00 2020",
		"From - Wed Mar 04 2020 13:00:00 GMT+0100",
		"From a Wednesday, 04-Mar-20 12:00:00 GMT",
		"From a 2020-03-04 12:00:00",
		"From a 2020-03-04T17:30:00.5+05:30",
	};
	struct mbox_date date;

	for (size_t i = 0; i < ARRAY_LEN(lines); i++) {
		cr_expect(mbox_date_parse(slice_str(lines[i]), &date), "%s",
			  lines[i]);
		cr_expect_eq(date.unix_s, NOON_S, "%s", lines[i]);
	}
	cr_expect(!mbox_date_parse(SLICE_LIT("From 9:00 to 17:00"), &date));
	cr_expect(
		!mbox_date_parse(SLICE_LIT("From a Feb 30 1:00 2020"), &date));
}

Test(mbox, without_a_date_the_header_has_one)
{
	cr_expect_eq(expect_flags("From - Mon Jan 1 00:00:00 1965\n"
				  "Received: by a; 4 Mar 2020 12:00 +0000\n"
				  "Date: 1 Mar 2020 12:00 +0000\n\n",
				  0, "")
			     .date_s,
		     NOON_S);
	cr_expect_eq(
		expect_flags("From a\nDate: 4 Mar 2020 12:00 +0000\n\n", 0, "")
			.date_s,
		NOON_S);
}
