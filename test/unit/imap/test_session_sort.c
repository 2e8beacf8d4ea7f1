/*
 * SORT and THREAD (RFC 5256, 5957), ESORT and CONTEXT (RFC 5267), PARTIAL (RFC
 * 9394), ESEARCH (RFC 7377) and PREVIEW (RFC 8970). Commands with the tags of
 * an RFC are its examples, on smaller mailboxes.
 */
#include <criterion/criterion.h>
#include <stdio.h>

#include "scene.h"

static struct fake_mailbox *given_box(struct fake_store *store,
				      const char *name)
{
	return fake_mailbox_add(store, fake_user_find(store, SLICE_LIT("john")),
				slice_str(name));
}

static struct fake_message *add(struct fake_mailbox *box, uint32_t uid,
				unsigned day, const char *fields)
{
	struct fake_message *message;
	struct buf text = { 0 };

	if (day > 0)
		buf_printf(&text, "Date: %u Mar 2000 12:00 +0000\r\n", day);
	buf_printf(&text, "Message-ID: <%u@x>\r\n%s\r\n\r\nText %u\r\n", uid,
		   fields, uid);
	box->uidnext = uid;
	message = fake_message_add(box, buf_slice(&text));
	buf_fini(&text);
	return message;
}

/* Five messages with the UIDs 11 to 15. */
static void given_sort(struct fake_store *store)
{
	struct fake_mailbox *box;

	scene_given_john(store);
	box = given_box(store, "Box");
	add(box, 11, 9,
	    "Subject: Re: [list] pear\r\nFrom: Amy <zoe@a.org>\r\n"
	    "To: b@z.org\r\nCc: c@x.org");
	add(box, 12, 2,
	    "Subject: PEAR\r\nFrom: =?utf-8?q?=C3=96z?= <bob@b.org>"
	    "\r\nTo: Zed <a@a.org>, aa@a.org");
	add(box, 13, 7, "Subject: =?iso-8859-1?q?=C4pfel?=\r\nFrom: Bob@c.org");
	add(box, 14, 3, "Subject: a\xcc\x88pfel (fwd)\r\nTo: b@a.org");
	add(box, 15, 0, "From: \"\" <pat@d.org>\r\nCc: B@x.org")->date_s += 60;
}

static void given_unparsed(struct fake_store *store)
{
	given_sort(store);
	store->no_structures = true;
}

/* The tree of RFC 5256 section 4. */
static void given_tree(struct fake_store *store)
{
	struct fake_mailbox *box;

	scene_given_john(store);
	box = given_box(store, "Box");
	add(box, 2, 1, "Subject: two");
	add(box, 3, 2, "Subject: three");
	add(box, 4, 4, "References: <3@x> <6@x>");
	add(box, 6, 3, "In-Reply-To: <\"3\"@x> <2@x>");
	add(box, 7, 7, "References: <44@x>\r\nIn-Reply-To: <2@x>");
	add(box, 23, 5, "References: none\r\nIn-Reply-To: <4@x>");
	add(box, 44, 6, "References: <6@x>\r\n <gone@x>");
	add(box, 96, 8, "References: <7@x>");
}

static void given_subjects(struct fake_store *store)
{
	struct fake_mailbox *box;

	scene_given_john(store);
	box = given_box(store, "Box");
	add(box, 1, 5, "Subject: a");
	add(box, 2, 4, "Subject: Re: a");
	add(box, 3, 6, "Subject: b\r\nReferences: <gone@x>");
	add(box, 4, 7, "Subject: B");
	add(box, 5, 8, "Subject: c\r\nReferences: <gone@x>");
	add(box, 6, 1, "Subject: d");
	add(box, 7, 9, "Subject: d");
	add(box, 8, 10, "References: <9@x>");
	add(box, 9, 11, "References: <8@x>");
	add(box, 10, 12, "References: <10@x>");
}

static void given_folders(struct fake_store *store)
{
	scene_given_john(store);
	add(given_box(store, "folder1"), 4001, 1, "Subject: chad");
	given_box(store, "folder2");
	add(given_box(store, "folder2/banana"), 3002, 1, "Subject: x");
	add(given_box(store, "folder2/banana/split"), 9, 1, "Subject: chad");
	add(given_box(store, "folder2/salmon"), 50003, 1, "Subject: chad");
	add(given_box(store, "folder22"), 1, 1, "Subject: chad");
	fake_subscribe(fake_user_find(store, SLICE_LIT("john")),
		       SLICE_LIT("folder22"), true);
}

/* clang-format off */

Test(session_sort, keys)
{
	scene_play(given_sort,
	"# select Box\n"
	"C: A282 SORT (SUBJECT) UTF-8 SINCE 1-Feb-1994\n"
	"S: * SORT 5 3 4 1 2\n"
	"S: A282 OK SORT completed\n"
	"C: A283 SORT (SUBJECT REVERSE DATE) UTF-8 ALL\n"
	"S: * SORT 5 3 4 1 2\n"
	"S: A283 OK SORT completed\n"
	"C: A284 SORT (SUBJECT) US-ASCII TEXT \"not in mailbox\"\n"
	"S: * SORT\n"
	"S: A284 OK SORT completed\n"
	"C: a SORT (REVERSE SUBJECT) UTF-8 ALL\n"
	"S: * SORT 1 2 3 4 5\n"
	"S: a OK SORT completed\n"
	"C: b UID SORT (subject date subject) UTF-8 ALL\n"
	"S: * SORT 15 14 13 12 11\n"
	"S: b OK UID SORT completed\n"
	"C: c SORT (DATE) UTF-8 ALL\n"
	"S: * SORT 5 2 4 3 1\n"
	"S: c OK SORT completed\n"
	"C: d SORT (REVERSE ARRIVAL) UTF-8 ALL\n"
	"S: * SORT 5 1 2 3 4\n"
	"S: d OK SORT completed\n"
	"C: e SORT (SIZE) UTF-8 ALL\n"
	"S: * SORT 5 4 3 1 2\n"
	"S: e OK SORT completed\n"
	"C: f SORT (FROM) UTF-8 ALL\n"
	"S: * SORT 4 2 3 5 1\n"
	"S: f OK SORT completed\n"
	"C: g SORT (TO) UTF-8 ALL\n"
	"S: * SORT 3 5 2 1 4\n"
	"S: g OK SORT completed\n"
	"C: h SORT (CC) UTF-8 ALL\n"
	"S: * SORT 2 3 4 5 1\n"
	"S: h OK SORT completed\n"
	"C: i SORT (DISPLAYFROM) UTF-8 ALL\n"
	"S: * SORT 4 1 3 2 5\n"
	"S: i OK SORT completed\n"
	"C: j SORT (DISPLAYTO) \"ISO-8859-1\" 1:4\n"
	"S: * SORT 3 4 1 2\n"
	"S: j OK SORT completed\n");
}

Test(session_sort, keys_without_a_stored_structure)
{
	scene_play(given_unparsed,
	"# select Box\n"
	"C: a SORT (SUBJECT DATE) UTF-8 ALL\n"
	"S: * SORT 5 4 3 2 1\n"
	"S: a OK SORT completed\n"
	"C: b THREAD REFERENCES UTF-8 ALL\n"
	"S: * THREAD (5)(2 1)(3 4)\n"
	"S: b OK THREAD completed\n");
}

Test(session_sort, refusals)
{
	scene_play(given_sort,
	"C: a SORT (DATE) UTF-8 ALL\n"
	"S: a BAD no mailbox is selected\n"
	"# select Box\n"
	"C: b SORT () UTF-8 ALL\n"
	"S: b BAD Unknown sort key\n"
	"C: c SORT (REVERSE) UTF-8 ALL\n"
	"S: c BAD Space expected\n"
	"C: d SORT (DATE) ALL\n"
	"S: d BAD Missing argument\n"
	"C: e SORT (DATE) KOI7 ALL\n"
	"S: e NO [BADCHARSET (UTF-8 US-ASCII)] unknown character set\n"
	"C: f THREAD REFER UTF-8 ALL\n"
	"S: f BAD Unknown threading algorithm\n"
	"C: g SEARCH RETURN (ALL PARTIAL 1:2) ALL\n"
	"S: g BAD PARTIAL excludes ALL\n"
	"C: h SEARCH RETURN (PARTIAL 1:2 PARTIAL 1:2) ALL\n"
	"S: h BAD PARTIAL is given twice\n"
	"C: i SEARCH RETURN (PARTIAL -1:2) ALL\n"
	"S: i BAD \"-\" expected\n"
	"C: j FETCH 1 UID (PARTIAL 1:2)\n"
	"S: j BAD Unknown modifier\n");
}

Test(session_sort, failures)
{
	scene_play(given_sort,
	"# select Box\n"
	"# fail SORT LIMIT\n"
	"C: a SORT (DATE) UTF-8 ALL\n"
	"S: a NO [LIMIT] too many messages to sort\n");
}

Test(session_sort, expunged_messages_are_left_out)
{
	scene_play(given_sort,
	"# select Box\n"
	"2# select Box\n"
	"2C: x STORE 2 +FLAGS.SILENT (\\Deleted)\n"
	"2S: x OK STORE completed\n"
	"2C: y EXPUNGE\n"
	"2S: * 2 EXPUNGE\n"
	"2S: y OK EXPUNGE completed\n"
	"C: a SORT (DATE) UTF-8 ALL\n"
	"S: * SORT 5 4 3 1\n"
	"S: a OK SORT completed\n"
	"C: b SORT RETURN (MIN COUNT) (DATE) UTF-8 2:4\n"
	"S: * ESEARCH (TAG \"b\") MIN 4 COUNT 2\n"
	"S: b OK SORT completed\n"
	"C: c NOOP\n"
	"S: * 2 EXPUNGE\n"
	"S: c OK NOOP completed\n");
}

Test(session_sort, references)
{
	scene_play(given_tree,
	"# select Box\n"
	"C: a UID THREAD REFERENCES UTF-8 ALL\n"
	"S: * THREAD (2)(3 6 (4 23)(44 7 96))\n"
	"S: a OK UID THREAD completed\n"
	"C: b THREAD REFERENCES UTF-8 UID 4,44\n"
	"S: * THREAD ((3)(7))\n"
	"S: b OK THREAD completed\n"
	"C: A284 THREAD ORDEREDSUBJECT US-ASCII TEXT \"gewp\"\n"
	"S: * THREAD\n"
	"S: A284 OK THREAD completed\n");
}

Test(session_sort, subjects_and_loops)
{
	scene_play(given_subjects,
	"# select Box\n"
	"C: A285 THREAD REFERENCES UTF-8 SINCE 5-MAR-1990\n"
	"S: * THREAD ((6)(7))(1 2)((3)(4)(5))(9 8)(10)\n"
	"S: A285 OK THREAD completed\n"
	"C: A283 THREAD ORDEREDSUBJECT UTF-8 SINCE 5-MAR-1990\n"
	"S: * THREAD (6 7)(2 1)(3 4)(5)(8 (9)(10))\n"
	"S: A283 OK THREAD completed\n");
}

Test(session_sort, esort)
{
	scene_play(given_sort,
	"# select Box\n"
	"C: E01 UID SORT RETURN () (REVERSE DATE) UTF-8 UNDELETED UNKEYWORD "
	"$Junk\n"
	"S: * ESEARCH (TAG \"E01\") UID ALL 11,13:14,12,15\n"
	"S: E01 OK UID SORT completed\n"
	"C: a SORT RETURN (MIN MAX COUNT) (DATE) UTF-8 ALL\n"
	"S: * ESEARCH (TAG \"a\") MIN 5 MAX 1 COUNT 5\n"
	"S: a OK SORT completed\n"
	"C: b SORT RETURN (MIN ALL COUNT) (DATE) UTF-8 DRAFT\n"
	"S: * ESEARCH (TAG \"b\") COUNT 0\n"
	"S: b OK SORT completed\n"
	"C: c SORT RETURN (SAVE PARTIAL 2:3 MAX) (DATE) UTF-8 ALL\n"
	"S: * ESEARCH (TAG \"c\") MAX 1 PARTIAL (2:3 2,4)\n"
	"S: c OK SORT completed\n"
	"C: d SEARCH $\n"
	"S: * SEARCH 1 2 4\n"
	"S: d OK SEARCH completed\n"
	"C: e SORT RETURN (PARTIAL -1:-2) (DATE) UTF-8 ALL\n"
	"S: * ESEARCH (TAG \"e\") PARTIAL (-1:-2 3,1)\n"
	"S: e OK SORT completed\n"
	"C: f SORT RETURN (PARTIAL 6:9) (DATE) UTF-8 ALL\n"
	"S: * ESEARCH (TAG \"f\") PARTIAL (6:9 NIL)\n"
	"S: f OK SORT completed\n");
}

Test(session_sort, modseq)
{
	scene_play(given_sort,
	"# qresync Box\n"
	"C: a SORT (DATE) UTF-8 MODSEQ 1\n"
	"S: * SORT 5 2 4 3 1 (MODSEQ 6)\n"
	"S: a OK SORT completed\n"
	"C: b SORT RETURN (MAX) (DATE) UTF-8 MODSEQ 1\n"
	"S: * ESEARCH (TAG \"b\") MAX 1 MODSEQ 2\n"
	"S: b OK SORT completed\n"
	"C: c SEARCH RETURN (PARTIAL 2:3) MODSEQ 1\n"
	"S: * ESEARCH (TAG \"c\") PARTIAL (2:3 2:3) MODSEQ 4\n"
	"S: c OK SEARCH completed\n");
}

Test(session_sort, partial)
{
	scene_play(given_sort,
	"# select Box\n"
	"C: A01 UID SEARCH RETURN (PARTIAL -1:-2) UNDELETED UNKEYWORD $Junk\n"
	"S: * ESEARCH (TAG \"A01\") UID PARTIAL (-1:-2 14:15)\n"
	"S: A01 OK UID SEARCH completed\n"
	"C: A02 UID SEARCH RETURN (PARTIAL 4:24000) UNDELETED\n"
	"S: * ESEARCH (TAG \"A02\") UID PARTIAL (4:24000 14:15)\n"
	"S: A02 OK UID SEARCH completed\n"
	"C: A03 SEARCH RETURN (PARTIAL 3:1 COUNT) NOT 2\n"
	"S: * ESEARCH (TAG \"A03\") PARTIAL (1:3 1,3:4) COUNT 4\n"
	"S: A03 OK SEARCH completed\n"
	"C: A04 UID SEARCH RETURN (PARTIAL 24000:24500) UNDELETED\n"
	"S: * ESEARCH (TAG \"A04\") UID PARTIAL (24000:24500 NIL)\n"
	"S: A04 OK UID SEARCH completed\n"
	"C: a SEARCH RETURN (SAVE PARTIAL 3:3 MIN) ALL\n"
	"S: * ESEARCH (TAG \"a\") MIN 1 PARTIAL (3:3 3)\n"
	"S: a OK SEARCH completed\n"
	"C: b SEARCH $\n"
	"S: * SEARCH 1 3\n"
	"S: b OK SEARCH completed\n"
	"C: c SEARCH RETURN (SAVE PARTIAL 3:3 COUNT) 2:*\n"
	"S: * ESEARCH (TAG \"c\") PARTIAL (3:3 4) COUNT 4\n"
	"S: c OK SEARCH completed\n"
	"C: d SEARCH $\n"
	"S: * SEARCH 2 3 4 5\n"
	"S: d OK SEARCH completed\n"
	"C: 10 UID FETCH 1:14 (UID FLAGS) (PARTIAL -1:-2)\n"
	"S: * 3 FETCH (UID 13 FLAGS ())\n"
	"S: * 4 FETCH (UID 14 FLAGS ())\n"
	"S: 10 OK UID FETCH completed\n"
	"C: 11 UID FETCH 12:600 (UID FLAGS) (PARTIAL 1:1)\n"
	"S: * 2 FETCH (UID 12 FLAGS ())\n"
	"S: 11 OK UID FETCH completed\n"
	"C: 12 UID FETCH 1:* UID (PARTIAL -7:-9)\n"
	"S: 12 OK UID FETCH completed\n"
	"C: 101 UID FETCH 1:* UID (PARTIAL 1:3 CHANGEDSINCE 3)\n"
	"S: * OK [HIGHESTMODSEQ 6] CONDSTORE is on\n"
	"S: * 3 FETCH (UID 13 MODSEQ (4))\n"
	"S: 101 OK UID FETCH completed\n");
}

Test(session_sort, search_is_updated)
{
	scene_play(given_sort,
	"# select Box\n"
	"2# select Box\n"
	"C: A01 SEARCH RETURN (CONTEXT COUNT) UNDELETED UNKEYWORD $Junk\n"
	"S: * ESEARCH (TAG \"A01\") COUNT 5\n"
	"S: A01 OK SEARCH completed\n"
	"C: B01 UID SEARCH RETURN (UPDATE COUNT) DELETED\n"
	"S: * ESEARCH (TAG \"B01\") UID COUNT 0\n"
	"S: B01 OK UID SEARCH completed\n"
	"C: B01 SORT RETURN (UPDATE) (DATE) UTF-8 FLAGGED\n"
	"S: B01 BAD a result with this tag is being updated\n"
	"C: n SEARCH RETURN (UPDATE) 2:3\n"
	"S: * ESEARCH (TAG \"n\")\n"
	"S: n OK SEARCH completed\n"
	"2C: x STORE 1:2 +FLAGS.SILENT (\\Deleted)\n"
	"2S: x OK STORE completed\n"
	"C: a NOOP\n"
	"S: * 1 FETCH (UID 11 FLAGS (\\Deleted))\n"
	"S: * 2 FETCH (UID 12 FLAGS (\\Deleted))\n"
	"S: * ESEARCH (TAG \"B01\") UID ADDTO (0 11:12)\n"
	"S: a OK NOOP completed\n"
	"C: b STORE 1 FLAGS.SILENT ()\n"
	"S: * ESEARCH (TAG \"B01\") UID REMOVEFROM (0 11)\n"
	"S: b OK STORE completed\n"
	"C: B03 EXPUNGE\n"
	"S: * ESEARCH (TAG \"B01\") UID REMOVEFROM (0 12)\n"
	"S: * ESEARCH (TAG \"n\") REMOVEFROM (0 2)\n"
	"S: * 2 EXPUNGE\n"
	"S: B03 OK EXPUNGE completed\n"
	"C: B04 CANCELUPDATE \"B01\"\n"
	"S: B04 OK CANCELUPDATE completed\n"
	"C: c STORE 1 FLAGS.SILENT (\\Deleted)\n"
	"S: c OK STORE completed\n"
	"C: d CANCELUPDATE \"n\" \"B01\"\n"
	"S: d NO no result with this tag is being updated\n"
	"# select Box\n"
	"C: e CANCELUPDATE \"n\"\n"
	"S: e NO no result with this tag is being updated\n");
}

Test(session_sort, sort_is_updated)
{
	scene_play(given_sort,
	"# select Box\n"
	"C: C01 UID SORT RETURN (UPDATE ALL) (DATE) UTF-8 UNFLAGGED\n"
	"S: * ESEARCH (TAG \"C01\") UID ALL 15,12,14,13,11\n"
	"S: C01 OK UID SORT completed\n"
	"C: a STORE 1:2,4 FLAGS.SILENT (\\Flagged)\n"
	"S: * ESEARCH (TAG \"C01\") UID REMOVEFROM (2 12,14 3 11)\n"
	"S: a OK STORE completed\n"
	"C: b STORE 1,4 FLAGS.SILENT ()\n"
	"S: * ESEARCH (TAG \"C01\") UID ADDTO (2 14 4 11)\n"
	"S: b OK STORE completed\n"
	"C: c STORE 3 FLAGS.SILENT (\\Deleted)\n"
	"S: c OK STORE completed\n"
	"C: d EXPUNGE\n"
	"S: * ESEARCH (TAG \"C01\") UID REMOVEFROM (3 13)\n"
	"S: * 3 EXPUNGE\n"
	"S: d OK EXPUNGE completed\n");
}

Test(session_sort, new_mail_is_added_in_idle)
{
	scene_play(given_sort,
	"# select Box\n"
	"C: s SORT RETURN (UPDATE) (SUBJECT) UTF-8 UID 12:*\n"
	"S: * ESEARCH (TAG \"s\")\n"
	"S: s OK SORT completed\n"
	"C: l UID SEARCH RETURN (UPDATE ALL) UID *\n"
	"S: * ESEARCH (TAG \"l\") UID ALL 15\n"
	"S: l OK UID SEARCH completed\n"
	"C: i IDLE\n"
	"S: + idling\n"
	"2C: x APPEND Box {14+}\n"
	"2C: Subject: m\n"
	"2C: \n"
	"2C: \n"
	"2S: x OK [APPENDUID 10 16] APPEND completed\n"
	"S: * 6 EXISTS\n"
	"S: * 0 RECENT\n"
	"S: * ESEARCH (TAG \"s\") ADDTO (4 6)\n"
	"S: * ESEARCH (TAG \"l\") UID REMOVEFROM (0 15)\n"
	"S: * ESEARCH (TAG \"l\") UID ADDTO (0 16)\n"
	"C: DONE\n"
	"S: i OK IDLE completed\n");
}

Test(session_sort, a_failed_update_is_made_up_for)
{
	scene_play(given_sort,
	"# select Box\n"
	"C: s SORT RETURN (UPDATE) (DATE) UTF-8 FLAGGED\n"
	"S: * ESEARCH (TAG \"s\")\n"
	"S: s OK SORT completed\n"
	"# fail SORT UNAVAILABLE\n"
	"C: a STORE 2 FLAGS.SILENT (\\Flagged)\n"
	"S: a OK STORE completed\n"
	"C: b NOOP\n"
	"S: * ESEARCH (TAG \"s\") ADDTO (1 2)\n"
	"S: b OK NOOP completed\n");
}

Test(session_sort, multisearch)
{
	scene_play(given_folders,
	"C: tag1 ESEARCH IN (mailboxes \"folder1\" subtree \"folder2\") "
	"unseen\n"
	"S: * ESEARCH (TAG \"tag1\" MAILBOX folder1 UIDVALIDITY 10) UID ALL "
	"4001\n"
	"S: * ESEARCH (TAG \"tag1\" MAILBOX folder2/banana UIDVALIDITY 12) "
	"UID ALL 3002\n"
	"S: * ESEARCH (TAG \"tag1\" MAILBOX folder2/banana/split UIDVALIDITY "
	"13) UID ALL 9\n"
	"S: * ESEARCH (TAG \"tag1\" MAILBOX folder2/salmon UIDVALIDITY 14) "
	"UID ALL 50003\n"
	"S: tag1 OK ESEARCH completed\n"
	"C: tag2 ESEARCH IN (mailboxes \"folder1\" subtree-one \"folder2\") "
	"subject \"chad\"\n"
	"S: * ESEARCH (TAG \"tag2\" MAILBOX folder1 UIDVALIDITY 10) UID ALL "
	"4001\n"
	"S: * ESEARCH (TAG \"tag2\" MAILBOX folder2/salmon UIDVALIDITY 14) "
	"UID ALL 50003\n"
	"S: tag2 OK ESEARCH completed\n"
	"C: a ESEARCH IN (subscribed mailboxes (none folder22 \"*\")) RETURN "
	"(COUNT) 1:100\n"
	"S: * ESEARCH (TAG \"a\" MAILBOX folder22 UIDVALIDITY 15) UID COUNT "
	"1\n"
	"S: a OK ESEARCH completed\n"
	"C: b ESEARCH IN (personal) RETURN (PARTIAL 1:1) SUBJECT four\n"
	"S: * ESEARCH (TAG \"b\" MAILBOX INBOX UIDVALIDITY 1) UID PARTIAL "
	"(1:1 4)\n"
	"S: b OK ESEARCH completed\n"
	"C: c ESEARCH IN (subtree \"Other Users\") SUBJECT four\n"
	"S: * ESEARCH (TAG \"c\" MAILBOX \"Other Users/jane/Diary\" "
	"UIDVALIDITY 8) UID ALL 1\n"
	"S: c OK ESEARCH completed\n"
	"C: d ESEARCH IN (mailboxes \"Other Users/jane\") ALL\n"
	"S: d OK ESEARCH completed\n"
	"C: e ESEARCH ALL\n"
	"S: e BAD no mailbox is selected\n"
	"C: f ESEARCH IN (personal) RETURN (UPDATE) ALL\n"
	"S: f BAD no mailbox is selected\n"
	"C: g ESEARCH IN (selected-delayed) ALL\n"
	"S: g BAD selected-delayed is for NOTIFY\n");
}

Test(session_sort, multisearch_in_the_selected_mailbox)
{
	scene_play(given_folders,
	"# select INBOX\n"
	"C: a ESEARCH RETURN (SAVE) 2:3\n"
	"S: a OK ESEARCH completed\n"
	"C: b ESEARCH IN (selected inboxes) $\n"
	"S: * ESEARCH (TAG \"b\" MAILBOX INBOX UIDVALIDITY 1) UID ALL 2:3\n"
	"S: b OK ESEARCH completed\n"
	"C: c ESEARCH IN (personal) RETURN (SAVE) ALL\n"
	"S: c BAD SAVE is only for the selected mailbox\n"
	"C: u ESEARCH IN (personal) RETURN (UPDATE COUNT) DRAFT\n"
	"S: u OK ESEARCH completed\n"
	"C: d STORE 4 FLAGS.SILENT (\\Draft)\n"
	"S: * ESEARCH (TAG \"u\" MAILBOX INBOX UIDVALIDITY 1) UID ADDTO (0 "
	"4)\n"
	"S: d OK STORE completed\n");
}

Test(session_sort, preview)
{
	scene_play(scene_given_john,
	"# select INBOX\n"
	"C: A1 FETCH 1 (PREVIEW)\n"
	"S: * 1 FETCH (PREVIEW \"Hello\")\n"
	"S: A1 OK FETCH completed\n"
	"C: A2 FETCH 2:3 (RFC822.SIZE PREVIEW FLAGS)\n"
	"S: * 2 FETCH (RFC822.SIZE 261 PREVIEW \"one\" FLAGS ())\n"
	"S: * 3 FETCH (RFC822.SIZE 21 PREVIEW \"3\" FLAGS ())\n"
	"S: A2 OK FETCH completed\n"
	"C: C2 SEARCH RETURN (SAVE) FROM \"jane\"\n"
	"S: C2 OK SEARCH completed\n"
	"C: C3 FETCH $ (UID PREVIEW (LAZY))\n"
	"S: * 2 FETCH (UID 2 PREVIEW \"one\")\n"
	"S: C3 OK FETCH completed\n"
	"C: C4 UID FETCH 1:* PREVIEW (PARTIAL -1:-1)\n"
	"S: * 4 FETCH (UID 4 PREVIEW \"4\")\n"
	"S: C4 OK UID FETCH completed\n"
	"C: a FETCH 1 (PREVIEW (FUZZY))\n"
	"S: a BAD Unknown fetch item\n");
}

/* clang-format on */

/* RFC 5267 section 4.3.1. */
Test(session_sort, too_many_contexts)
{
	struct fake_store *store = fake_store_new();
	struct scene_client client;
	char line[64];

	given_sort(store);
	scene_client_login(&client, store, "john");
	scene_say(&client, SLICE_LIT("s SELECT Box\r\n"));
	for (unsigned i = 0; i < 16; i++) {
		snprintf(line, sizeof(line), "%u SEARCH RETURN (UPDATE) 1\r\n",
			 i);
		scene_say(&client, slice_str(line));
	}
	buf_clear(imap_session_output(client.session));
	scene_say(&client, SLICE_LIT("B02 UID SORT RETURN (UPDATE COUNT) "
				     "(DATE) UTF-8 KEYWORD $Junk\r\n"));
	scene_expect(&client, "* ESEARCH (TAG \"B02\") UID COUNT 0\r\n"
			      "* NO [NOUPDATE \"B02\"] too many results are "
			      "being updated\r\n"
			      "B02 OK UID SORT completed\r\n");
	scene_client_fini(&client);
	fake_store_free(&store);
}
