/*
 * RFC 5464: METADATA. RFC 9590: LIST-METADATA. RFC 8440: LIST-MYRIGHTS. XLIST.
 */
#include <criterion/criterion.h>

#include "scene.h"

/* clang-format off */

Test(session_metadata, set_and_get)
{
	/* sections 4.2 and 4.3 */
	scene_play(scene_given_john,
	"C: a SETMETADATA INBOX (/private/comment {33}\n"
	"S: + OK\n"
	"P: My new comment across\n"
	"C: two lines.)\n"
	"S: a OK SETMETADATA completed\n"
	"C: a GETMETADATA \"INBOX\" /private/comment\n"
	"S: * METADATA INBOX (/private/comment {33}\n"
	"S: My new comment across\n"
	"S: two lines.)\n"
	"S: a OK GETMETADATA completed\n"
	"C: a SETMETADATA INBOX (/private/comment NIL)\n"
	"S: a OK SETMETADATA completed\n"
	"C: a GETMETADATA inbox /private/comment\n"
	"S: * METADATA INBOX (/private/comment NIL)\n"
	"S: a OK GETMETADATA completed\n"
	"C: a SETMETADATA INBOX (/Private/Comment \"My new comment\" "
		"/shared/comment \"This one is for you!\" /shared/empty \"\")\n"
	"S: a OK SETMETADATA completed\n"
	"C: a GETMETADATA \"INBOX\" (/shared/comment /PRIVATE/comment)\n"
	"S: * METADATA INBOX (/shared/comment \"This one is for you!\" "
		"/private/comment \"My new comment\")\n"
	"S: a OK GETMETADATA completed\n"
	/* section 4.4.1 */
	"C: a GETMETADATA \"INBOX\" /shared/empty /shared/empty /shared/x\n"
	"S: * METADATA INBOX (/shared/empty \"\" /shared/x NIL)\n"
	"S: a OK GETMETADATA completed\n");
}

Test(session_metadata, of_the_server)
{
	scene_play(scene_given_john,
	"C: a SETMETADATA \"\" (/private/vendor/x/y \"1\")\n"
	"S: a OK SETMETADATA completed\n"
	"C: a GETMETADATA \"\" (/shared/comment /private/vendor/x/y)\n"
	"S: * METADATA \"\" (/shared/comment NIL /private/vendor/x/y \"1\")\n"
	"S: a OK GETMETADATA completed\n"
	"C: a SETMETADATA \"\" (/shared/admin \"mailto:john@example.org\")\n"
	"S: a NO [NOPERM] /shared/admin is set with murderctl\n"
	"2# login jane\n"
	"2C: b GETMETADATA \"\" /private/vendor/x/y\n"
	"2S: * METADATA \"\" (/private/vendor/x/y NIL)\n"
	"2S: b OK GETMETADATA completed\n");
}

Test(session_metadata, maxsize)
{
	/* section 4.2.1 */
	scene_play_once(scene_given_john,
	"C: a SETMETADATA INBOX (/private/comment \"My own comment\" "
		"/shared/comment \"<2199*x>\")\n"
	"S: a OK SETMETADATA completed\n"
	"C: a GETMETADATA \"INBOX\" (MAXSIZE 1024) "
		"(/shared/comment /private/comment)\n"
	"S: * METADATA INBOX (/private/comment \"My own comment\")\n"
	"S: a OK [METADATA LONGENTRIES 2199] GETMETADATA completed\n"
	"C: a GETMETADATA (MAXSIZE 0) INBOX /private/comment\n"
	"S: a OK [METADATA LONGENTRIES 14] GETMETADATA completed\n"
	"C: a SETMETADATA INBOX (/private/comment {32769}\n"
	"S: a NO [METADATA MAXSIZE 32768] the value is too long\n"
	"C: a SETMETADATA INBOX (/private/a \"1\" /private/b \"<32769*x>\")\n"
	"S: a NO [METADATA MAXSIZE 32768] the value is too long\n"
	"C: a SETMETADATA INBOX (/private/b \"<32768*x>\")\n"
	"S: a OK SETMETADATA completed\n"
	"C: a GETMETADATA INBOX /private/a\n"
	"S: * METADATA INBOX (/private/a NIL)\n"
	"S: a OK GETMETADATA completed\n");
}

Test(session_metadata, depth)
{
	/* section 4.2.2 */
	scene_play(scene_given_john,
	"C: a SETMETADATA INBOX (/private/filters/values/small "
		"\"SMALLER 5000\" /private/filters/values/boss "
		"\"FROM \\\"boss@example.com\\\"\" "
		"/private/filters/values/a/b \"1\" "
		"/private/filters/values2 \"2\")\n"
	"S: a OK SETMETADATA completed\n"
	"C: a GETMETADATA \"INBOX\" (DEPTH 1) (/private/filters/values)\n"
	"S: * METADATA INBOX (/private/filters/values/boss "
		"\"FROM \\\"boss@example.com\\\"\" "
		"/private/filters/values/small \"SMALLER 5000\")\n"
	"S: a OK GETMETADATA completed\n"
	"C: a GETMETADATA (DEPTH infinity MAXSIZE 1) INBOX (/private /shared)\n"
	"S: * METADATA INBOX (/private/filters/values/a/b \"1\" "
		"/private/filters/values2 \"2\")\n"
	"S: a OK [METADATA LONGENTRIES 23] GETMETADATA completed\n");
}

Test(session_metadata, too_many)
{
	/* section 4.3 */
	scene_play_once(scene_given_john,
	"# fail SET_METADATA LIMIT\n"
	"C: a SETMETADATA INBOX (/private/comment \"My new comment\")\n"
	"S: a NO [METADATA TOOMANY] above a limit\n");
}

Test(session_metadata, refusals)
{
	scene_play(scene_given_john,
	"C: a GETMETADATA INBOX /comment\n"
	"S: a BAD An entry name begins with /private or /shared\n"
	"C: a GETMETADATA INBOX \"/shared/*\"\n"
	"S: a BAD An entry name is printable ASCII without * and %\n"
	"C: a GETMETADATA INBOX /shared//a\n"
	"S: a BAD An entry name has no empty component\n"
	"C: a SETMETADATA INBOX (/shared \"1\")\n"
	"S: a BAD The entry name is incomplete\n"
	"C: a GETMETADATA (COLOUR 1) INBOX /shared/a\n"
	"S: a BAD Unknown option\n"
	"C: a GETMETADATA Nothing /shared/a\n"
	"S: a NO [NONEXISTENT] does not exist\n"
	"2# login jane\n"
	"2C: s SETACL Diary john l\n"
	"2S: s OK SETACL completed\n"
	"C: a GETMETADATA \"Other Users/jane/Diary\" /shared/a\n"
	"S: a NO [NOPERM] permission denied\n"
	"C: a SETMETADATA Sent (/private/specialuse \"\\\\Pink\")\n"
	"S: a NO [USEATTR] unknown special use\n");
}

Test(session_metadata, returned_by_list)
{
	/* RFC 9590 section 4 */
	scene_play(scene_given_john,
	"C: a SETMETADATA INBOX (/shared/vendor/cmu/cyrus-imapd/color "
		"\"#b71c1c\")\n"
	"S: a OK SETMETADATA completed\n"
	"C: A01 LIST \"\" (INBOX Sent Work) RETURN "
		"(METADATA (\"/shared/vendor/cmu/cyrus-imapd/color\"))\n"
	"S: * LIST () \"/\" INBOX\n"
	"S: * METADATA INBOX (/shared/vendor/cmu/cyrus-imapd/color "
		"\"#b71c1c\")\n"
	"S: * LIST () \"/\" Sent\n"
	"S: * METADATA Sent (/shared/vendor/cmu/cyrus-imapd/color NIL)\n"
	"S: * LIST (\\NonExistent \\HasChildren) \"/\" Work\n"
	"S: A01 OK LIST completed\n");
}

Test(session_metadata, rights_returned_by_list)
{
	/* RFC 8440 section 4 */
	scene_play(scene_given_john,
	"C: A01 LIST \"\" (INBOX Work) RETURN (MYRIGHTS)\n"
	"S: * LIST () \"/\" INBOX\n"
	"S: * MYRIGHTS INBOX lrswipkxteacd\n"
	"S: * LIST (\\NonExistent \\HasChildren) \"/\" Work\n"
	"S: A01 OK LIST completed\n"
	"C: a CREATE Sent/sub\n"
	"S: a OK [MAILBOXID (F10)] CREATE completed\n"
	"C: a SUBSCRIBE Sent/sub\n"
	"S: a OK SUBSCRIBE completed\n"
	"C: A02 LIST (SUBSCRIBED RECURSIVEMATCH) \"\" S% RETURN (MYRIGHTS)\n"
	"S: * LIST () \"/\" Sent (\"CHILDINFO\" (\"SUBSCRIBED\"))\n"
	"S: A02 OK LIST completed\n");
}

Test(session_metadata, xlist)
{
	scene_play(scene_given_john,
	"C: a CREATE INBOX2 (USE (\\Junk))\n"
	"S: a OK [MAILBOXID (F10)] CREATE completed\n"
	"C: a XLIST \"\" INBOX%\n"
	"S: * XLIST (\\HasNoChildren \\Inbox) \"/\" INBOX\n"
	"S: * XLIST (\\HasNoChildren \\Spam) \"/\" INBOX2\n"
	"S: a OK XLIST completed\n"
	"C: a XLIST \"\" \"\"\n"
	"S: * XLIST (\\Noselect) \"/\" \"\"\n"
	"S: a OK XLIST completed\n");
}
