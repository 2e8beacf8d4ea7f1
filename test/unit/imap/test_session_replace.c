/*
 * RFC 8508: REPLACE. RFC 4469: CATENATE. RFC 8514: SAVEDATE. RFC 8437:
 * UNAUTHENTICATE. RFC 4978: COMPRESS.
 */
#include <criterion/criterion.h>

#include "scene.h"

/* clang-format off */

Test(session_replace, by_number_and_by_uid)
{
	/* sections 3.2 and 3.3 */
	scene_play(scene_given_john,
	"# select INBOX\n"
	"C: A003 REPLACE 4 INBOX (\\Seen \\Draft) {14}\n"
	"S: + OK\n"
	"C: Subject: happy\n"
	"S: * OK [APPENDUID 1 5] replacement stored\n"
	"S: * 4 EXPUNGE\n"
	"S: * 4 EXISTS\n"
	"S: * 0 RECENT\n"
	"S: A003 OK REPLACE completed\n"
	"C: A004 UID REPLACE 5 Sent {13}\n"
	"S: + OK\n"
	"C: Subject: sent\n"
	"S: * OK [APPENDUID 3 1] replacement stored\n"
	"S: * 4 EXPUNGE\n"
	"S: A004 OK UID REPLACE completed\n"
	"C: A005 UID SEARCH ALL\n"
	"S: * SEARCH 1 2 3\n"
	"S: A005 OK UID SEARCH completed\n");
}

Test(session_replace, refusals_come_before_the_message)
{
	scene_play(scene_given_john,
	"C: a REPLACE 1 INBOX {1}\n"
	"S: a BAD no mailbox is selected\n"
	"# select INBOX\n"
	"C: b REPLACE 5 INBOX {1}\n"
	"S: b BAD no such message\n"
	"C: c UID REPLACE 5 INBOX {1}\n"
	"S: c NO no such message\n"
	"C: d REPLACE * Nothing {1}\n"
	"S: d NO [TRYCREATE] no such mailbox\n"
	"P: e REPLACE 1 INBOX {1+}\n"
	"P: x {1+}\n"
	"C: y\n"
	"S: e BAD REPLACE takes one message\n"
	"C: f UID SEARCH ALL\n"
	"S: * SEARCH 1 2 3 4\n"
	"S: f OK UID SEARCH completed\n");
}

Test(session_replace, with_catenate)
{
	/* section 4.2 */
	scene_play(scene_given_john,
	"# select INBOX\n"
	"C: A011 UID REPLACE 3 INBOX CATENATE (TEXT {11}\n"
	"S: + OK\n"
	"P: To: Mitzy\n"
	"C:  URL \"/INBOX/;UID=3\")\n"
	"S: * OK [APPENDUID 1 5] replacement stored\n"
	"S: * 3 EXPUNGE\n"
	"S: * 4 EXISTS\n"
	"S: * 0 RECENT\n"
	"S: A011 OK UID REPLACE completed\n"
	"C: A012 FETCH 4 BODY.PEEK[]\n"
	"S: * 4 FETCH (BODY[] {32}\n"
	"S: To: Mitzy\n"
	"S: Subject: three\n"
	"S: \n"
	"S: 3\n"
	"S: )\n"
	"S: A012 OK FETCH completed\n");
}

Test(session_catenate, parts_of_other_messages)
{
	/* appendix A, example 1 */
	scene_play(scene_given_john,
	"C: A003 APPEND INBOX (\\Seen \\Draft) CATENATE "
		"(URL \"/INBOX/;UID=2/;section=HEADER\" TEXT {5}\n"
	"S: + OK\n"
	"P: --b\n"
	"C:  URL \"/INBOX/;UID=2/;section=2.MIME\" "
		"URL \"/inbox/;uid=2/;section=2\" TEXT {9}\n"
	"S: + OK\n"
	"P: \n"
	"P: --b--\n"
	"C: )\n"
	"S: A003 OK [APPENDUID 1 5] APPEND completed\n"
	"# select INBOX\n"
	"C: A004 FETCH 5 BODY.PEEK[TEXT]\n"
	"S: * 5 FETCH (BODY[TEXT] {84}\n"
	"S: --b\n"
	"S: Content-Type: image/png\n"
	"S: Content-Transfer-Encoding: base64\n"
	"S: \n"
	"S: YQBiYw==\n"
	"S: --b--\n"
	"S: )\n"
	"S: A004 OK FETCH completed\n");
}

Test(session_catenate, several_messages_and_all_forms_of_urls)
{
	scene_play(scene_given_john,
	"# select INBOX\n"
	"C: a APPEND INBOX CATENATE (URL "
		"\";UID=1/;SECTION=HEADER.FIELDS%20(To)\" URL {30}\n"
	"S: + OK\n"
	"C: /INBOX/;UID=4/;PARTIAL=9.4/;X=) CATENATE (TEXT {0}\n"
	"S: a NO [BADURL /INBOX/;UID=4/;PARTIAL=9.4/;X=] "
		"the URL has an unknown parameter\n"
	"C: b APPEND INBOX CATENATE (URL "
		"\";UID=1/;SECTION=HEADER.FIELDS%20(To)\" URL {26}\n"
	"S: + OK\n"
	"C: /INBOX/;UID=4/;PARTIAL=9.4) {2}\n"
	"S: + OK\n"
	"P: hi CATENATE (TEXT {0+}\n"
	"C:  URL /INBOX/;UID=3/;SECTION=TEXT)\n"
	"S: * 7 EXISTS\n"
	"S: * 0 RECENT\n"
	"S: b OK [APPENDUID 1 5:7] APPEND completed\n"
	"C: c FETCH 5:7 BODY.PEEK[]\n"
	"S: * 5 FETCH (BODY[] {35}\n"
	"S: To: imap@cac.washington.edu\n"
	"S: \n"
	"S: four)\n"
	"S: * 6 FETCH (BODY[] {2}\n"
	"S: hi)\n"
	"S: * 7 FETCH (BODY[] {3}\n"
	"S: 3\n"
	"S: )\n"
	"S: c OK FETCH completed\n");
}

Test(session_catenate, bad_urls)
{
	/* appendix A, example 4 */
	scene_play(scene_given_john,
	"C: a APPEND Sent CATENATE (URL /INBOX/;UID=1 URL /INBOX/;UID=9 "
		"TEXT {42}\n"
	"S: a NO [BADURL /INBOX/;UID=9] no such message\n"
	"C: b APPEND Sent CATENATE (URL /INBOX/;UID=2/;section=1.5.9)\n"
	"S: b NO [BADURL /INBOX/;UID=2/;section=1.5.9] "
		"the message has no such section\n"
	"C: c APPEND Sent CATENATE (URL /INBOX;UIDVALIDITY=4000000000/;UID=1)\n"
	"S: c NO [BADURL /INBOX;UIDVALIDITY=4000000000/;UID=1] "
		"the mailbox has another UIDVALIDITY\n"
	"2# login jane\n"
	"2C: s SETACL Diary john l\n"
	"2S: s OK SETACL completed\n"
	"C: d APPEND Sent CATENATE (URL \"/Other%20Users/jane/Diary/;UID=1\")\n"
	"S: d NO [BADURL /Other%20Users/jane/Diary/;UID=1] permission denied\n"
	"C: e APPEND Sent CATENATE (URL \"/a] b/;UID=1\")\n"
	"S: e NO [BADURL /a%5D%20b/;UID=1] no such mailbox\n"
	"C: f APPEND Sent CATENATE (URL imap://example.org/INBOX/;UID=1)\n"
	"S: f NO [BADURL imap://example.org/INBOX/;UID=1] "
		"the URL must not name a server\n"
	"C: g APPEND Sent CATENATE (URL ;UID=1)\n"
	"S: g NO [BADURL ;UID=1] "
		"the URL names no mailbox, and none is selected\n"
	"C: h APPEND Sent CATENATE (URL /INBOX/;UID=1/;PARTIAL=9999)\n"
	"S: h NO empty message\n"
	"C: i APPEND Sent CATENATE (URL /INBOX/;UID=1 TEXT {999999}\n"
	"S: i NO [TOOBIG] message too large\n"
	"C: j APPEND Sent CATENATE ()\n"
	"S: j BAD TEXT or URL expected\n"
	"C: k STATUS Sent (MESSAGES)\n"
	"S: * STATUS Sent (MESSAGES 0)\n"
	"S: k OK STATUS completed\n");
}

Test(session_savedate, fetch_and_search)
{
	/* sections 4.2 and 4.3; all messages were saved on 1-Jan-2015 */
	scene_play(scene_given_john,
	"# select INBOX\n"
	"C: A101 FETCH 1 (SAVEDATE)\n"
	"S: * 1 FETCH (SAVEDATE \" 1-Jan-2015 00:05:00 +0000\")\n"
	"S: A101 OK FETCH completed\n"
	"C: A102 SEARCH SAVEDON 1-Jan-2015 SAVEDATESUPPORTED\n"
	"S: * SEARCH 1 2 3 4\n"
	"S: A102 OK SEARCH completed\n"
	"C: A103 SEARCH OR SAVEDBEFORE 1-Jan-2015 SAVEDSINCE 2-Jan-2015\n"
	"S: * SEARCH\n"
	"S: A103 OK SEARCH completed\n");
}

Test(session_unauthenticate, forgets_the_user_and_what_was_enabled)
{
	scene_play(scene_given_john,
	"# qresync INBOX\n"
	"P: a UNAUTHENTICATE\n"
	"P: b FETCH 1 FLAGS\n"
	"P: c UNAUTHENTICATE\n"
	"C: d LOGIN jane secret\n"
	"S: a OK UNAUTHENTICATE completed\n"
	"S: b BAD log in first\n"
	"S: c BAD log in first\n"
	"S: d OK [CAPABILITY ...] logged in\n"
	"C: e STATUS INBOX (MESSAGES)\n"
	"S: * STATUS INBOX (MESSAGES 0)\n"
	"S: e OK STATUS completed\n"
	"C: f SELECT INBOX (QRESYNC (1 1))\n"
	"S: f BAD ENABLE QRESYNC first\n");
}

Test(session_compress, begins_once_and_behind_its_line)
{
	struct fake_store *store = fake_store_new();
	struct scene_client client;

	scene_given_john(store);
	scene_client_login(&client, store, "john");
	scene_say(&client, SLICE_LIT("a COMPRESS ZSTD\r\n"));
	scene_expect(&client, "a BAD unknown compression algorithm\r\n");
	cr_expect_eq(imap_session_feed(client.session, 0,
			SLICE_LIT("b COMPRESS deflate\r\n\x4b\x56")), 20);
	scene_expect(&client, "b OK DEFLATE active\r\n");
	cr_expect(client.port.compressed);
	scene_say(&client, SLICE_LIT("c COMPRESS DEFLATE\r\n"));
	scene_expect(&client,
		"c NO [COMPRESSIONACTIVE] DEFLATE is active already\r\n");
	scene_client_fini(&client);
	fake_store_free(&store);
}
