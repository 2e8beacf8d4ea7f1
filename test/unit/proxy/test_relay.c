/*
 * The relay between a scripted client and a scripted backend. Bytes arrive one
 * at a time, so every boundary is tested in every place.
 */
#include <criterion/criterion.h>

#include "proxy/relay.h"

#define CAPABILITIES "IMAP4rev1 CONDSTORE COMPRESS=DEFLATE AUTH=PLAIN IDLE"
#define NAMESPACE                                \
	"* NAMESPACE ((\"\" \"/\")) NIL NIL\r\n" \
	"murder.namespace OK\r\n"
#define MOVED "[UNAVAILABLE] the mailbox has moved, connect again\r\n"
#define LOST "[UNAVAILABLE] lost the connection to the mail server\r\n"

static const struct imap_config imap = {
	.separator = '/',
	.prefix_personal = "",
	.idle_timeout_ms = 10000,
	.idle_notify_ms = 4000,
};
static const struct relay_config config = { &imap, 1000, 2000 };

static struct relay *relay;
static struct buf unread; /* what the relay has not taken from the client */
static bool held;
static uint64_t now;

static bool admit(struct relay_port *port unused_arg)
{
	return !held;
}

static void finished(struct relay_port *port unused_arg,
		     const struct command_report *report unused_arg)
{
}

static void bye(struct relay_port *port unused_arg, const char *why unused_arg)
{
}

static bool reserve_compression(struct relay_port *port unused_arg)
{
	return true;
}

static unsigned compressions;

static void compress(struct relay_port *port unused_arg)
{
	compressions++;
}

static struct relay_port port = { admit,    finished, bye, reserve_compression,
				  compress, NULL,     NULL };

static void offer(void)
{
	while (unread.len > 0 &&
	       relay_from_client(relay, now, slice_of(unread.data, 1)))
		buf_drop(&unread, 1);
}

static void client(const char *text)
{
	buf_add_str(&unread, text);
	offer();
}

static void backend(const char *text)
{
	for (; *text; text++)
		relay_from_backend(relay, now, slice_of(text, 1));
	offer();
}

#define EXPECT(out, text)                                     \
	do {                                                  \
		cr_assert_str_eq(buf_cstr(out(relay)), text); \
		buf_clear(out(relay));                        \
	} while (0)
#define CLIENT_GETS(text) EXPECT(relay_to_client, text)
#define BACKEND_GETS(text) EXPECT(relay_to_backend, text)

static void exchange(const char *command, const char *response)
{
	client(command);
	BACKEND_GETS(command);
	backend(response);
	CLIENT_GETS(response);
}

static void start(void)
{
	relay = relay_new(&config, &port, SLICE_LIT("l"),
			  SLICE_LIT(CAPABILITIES), now);
	CLIENT_GETS(
		"l OK [CAPABILITY IMAP4rev1 CONDSTORE IDLE COMPRESS=DEFLATE] "
		"logged in\r\n");
}

static void stop(void)
{
	relay_free(&relay);
	buf_fini(&unread);
}

static void select_three(void)
{
	exchange("s SELECT Work\r\n",
		 "* 3 EXISTS\r\n* OK [UIDVALIDITY 7] x\r\ns OK\r\n");
}

TestSuite(relay, .init = start, .fini = stop);

Test(relay, capabilities_are_filtered_everywhere_but_in_literals)
{
	client("a CAPABILITY\r\n");
	backend("* CAPABILITY " CAPABILITIES " UNAUTHENTICATE\r\n"
		"* 1 FETCH (BODY[] {23}\r\n* CAPABILITY STARTTLS\r\n)\r\n"
		"a OK [CAPABILITY STARTTLS X] done\r\n");
	CLIENT_GETS("* CAPABILITY IMAP4rev1 CONDSTORE IDLE COMPRESS=DEFLATE\r\n"
		    "* 1 FETCH (BODY[] {23}\r\n* CAPABILITY STARTTLS\r\n)\r\n"
		    "a OK [CAPABILITY X COMPRESS=DEFLATE] done\r\n");
	cr_assert_not(relay_is_working(relay));
}

Test(relay, compression_begins_behind_all_earlier_responses)
{
	client("a NOOP\r\nb COMPRESS DEFLATE\r\n");
	BACKEND_GETS("a NOOP\r\n");
	cr_assert_not(relay_wants_input(relay));
	backend("a OK\r\n* 1 EXI");
	cr_assert_eq(compressions, 0);
	backend("STS\r\n");
	CLIENT_GETS("a OK\r\n* 1 EXISTS\r\nb OK DEFLATE active\r\n");
	cr_assert_eq(compressions, 1);
	client("c COMPRESS DEFLATE\r\n");
	CLIENT_GETS("c NO [COMPRESSIONACTIVE] DEFLATE is active already\r\n");
	BACKEND_GETS("");
}

Test(relay, a_refused_literal_is_not_expected)
{
	client("a APPEND x {12}\r\nb UNAUTHENTICATE\r\n");
	BACKEND_GETS("a APPEND x {12}\r\n");
	backend("a NO full {3}\r\n");
	BACKEND_GETS("");
	CLIENT_GETS("a NO full {3}\r\nb BAD unknown command\r\n");
}

Test(relay, a_literal_passes_after_an_early_reply)
{
	exchange("a APPEND x {12+}\r\nb COM", "a NO full\r\n");
	exchange("PRESS x\r\nc NOOP\r\n", "c OK\r\n");
}

Test(relay, its_own_reply_waits_for_the_end_of_a_response)
{
	exchange("a FETCH 1 BODY[]\r\n", "* 1 FETCH (BODY[] {4}\r\nab");
	client("b LOGIN {2+}\r\nxy z\r\n");
	CLIENT_GETS("");
	backend("cd)\r\n");
	CLIENT_GETS("cd)\r\nb BAD already logged in\r\n");
	BACKEND_GETS("");
}

Test(relay, only_commands_that_changed_nothing_get_a_no)
{
	exchange("a UID FETCH 1 FLAGS\r\nb EXPUNGE\r\nc XNEW\r\n"
		 "d APPEND x {5+}\r\nab",
		 "");
	backend("* 1 FETC");
	relay_backend_lost(relay);
	CLIENT_GETS("a NO " LOST "d NO " LOST "* BYE " LOST);
	cr_assert(relay_closing(relay));
}

Test(relay, nothing_is_added_inside_a_literal)
{
	exchange("a FETCH 1 BODY[]\r\n", "* 1 FETCH (BODY[] {9}\r\nab\r\n");
	relay_backend_lost(relay);
	CLIENT_GETS("");
	cr_assert(relay_closing(relay));
}

Test(relay, a_reply_to_a_command_that_it_has_not_seen_ends_it)
{
	backend("x OK\r\n");
	cr_assert(relay_closing(relay));
}

Test(relay, a_held_command_waits_and_may_be_refused)
{
	held = true;
	client("a CREATE x\r\nb APPEND x {1+}\r\ny\r\nc LOGOUT\r\n");
	BACKEND_GETS("");
	cr_assert(relay_is_blocked(relay));
	cr_assert_eq(relay_tick(relay, 99999, false), UINT64_MAX);
	relay_unblock(relay, true);
	offer();
	relay_unblock(relay, true);
	offer();
	cr_assert_not_null(strstr(buf_cstr(relay_to_client(relay)),
				  "later\r\nb NO [UNAVAILABLE]"));
	BACKEND_GETS("c LOGOUT\r\n");
}

Test(relay, idle_is_no_work_and_is_kept_alive)
{
	exchange("i IDLE\r\n", "+ idling\r\n");
	cr_assert_not(relay_is_working(relay));
	cr_assert_eq(relay_tick(relay, 4000, false), 8000);
	CLIENT_GETS("* OK still here\r\n");
	(void)relay_tick(relay, 10000, false);
	CLIENT_GETS("* BYE idle for too long\r\n");
}

Test(relay, silence_counts_only_while_the_backend_is_read)
{
	exchange("a NOOP\r\n", "");
	(void)relay_tick(relay, 50000, true);
	cr_assert_eq(relay_tick(relay, 51000, false), 52000);
	now = 51900;
	client("b NOOP\r\n");
	(void)relay_tick(relay, 52000, false);
	cr_assert(relay_closing(relay));
}

Test(relay, a_move_takes_the_clients_view)
{
	struct imap_resume resume;

	exchange("e ENABLE QRESYNC\r\n", "* ENABLED QRESYNC\r\ne OK\r\n");
	exchange("s EXAMINE {4+}\r\nWork\r\n",
		 "* 5 EXISTS\r\n* OK [UIDVALIDITY 7] x\r\n"
		 "* VANISHED (EARLIER) 1:9\r\ns OK\r\n");
	exchange("n NOOP\r\n", "* VANISHED 11:12\r\n");
	relay_move(relay);
	client("f FETCH 1 FLAGS\r\n");
	BACKEND_GETS("");
	backend("n OK\r\n");
	BACKEND_GETS("murder.view FETCH 1:3 (UID MODSEQ)\r\n");
	backend("* 1 FETCH (UID 10 MODSEQ (4))\r\n"
		"* 2 FETCH (UID 13 MODSEQ (9))\r\n"
		"* 3 FETCH (UID 14 MODSEQ (5))\r\n* 4 EXISTS\r\n"
		"* 2 FETCH (FLAGS () MODSEQ (9))\r\nmurder.view "
		"OK\r\n" NAMESPACE);
	CLIENT_GETS("n OK\r\n");
	cr_assert(relay_has_moved(relay, &resume));
	cr_assert(resume.enabled.qresync && resume.examined);
	cr_assert(slice_eq(resume.mailbox, SLICE_LIT("{4+}\r\nWork")));
	cr_assert_eq(resume.uidvalidity, 7);
	cr_assert_eq(resume.modseq, 8);
	cr_assert_eq(uidset_size(resume.uids), 3);
	cr_assert(slice_eq(resume.input, SLICE_LIT("f FETCH 1 FLAGS\r")));
	cr_assert(slice_eq(buf_slice(&unread), SLICE_LIT("\n")));
}

Test(relay, a_move_ends_only_the_backends_idle)
{
	struct imap_resume resume;

	select_three();
	exchange("i IDLE\r\n", "+ idling\r\n");
	relay_move(relay);
	BACKEND_GETS("DONE\r\n");
	backend("* 1 EXPUNGE\r\n* 1 EXPUNGE\r\n* 1 EXPUNGE\r\ni OK\r\n");
	BACKEND_GETS("murder.namespace NAMESPACE\r\n");
	backend(NAMESPACE);
	CLIENT_GETS("* 1 EXPUNGE\r\n* 1 EXPUNGE\r\n* 1 EXPUNGE\r\n");
	cr_assert(relay_has_moved(relay, &resume));
	cr_assert(slice_eq(resume.idle_tag, SLICE_LIT("i")));
}

Test(relay, an_incomplete_view_ends_in_bye)
{
	select_three();
	relay_move(relay);
	client("f NOOP\r\n");
	backend("* 1 FETCH (UID 1)\r\n* 3 FETCH (UID 3)\r\nmurder.view NO\r\n");
	CLIENT_GETS("* BYE " MOVED);
}

Test(relay, other_mailbox_names_end_in_bye)
{
	relay_move(relay);
	backend("* NAMESPACE ((\"INBOX.\" \".\")) NIL NIL\r\n"
		"murder.namespace OK\r\n");
	CLIENT_GETS("* BYE " MOVED);
}

/* A local session would not know what the client waits for. */
Test(relay, notify_in_use_ends_in_bye)
{
	select_three();
	exchange("a NOTIFY SET (personal (MailboxName))\r\n", "a OK\r\n");
	held = true;
	client("b NOOP\r\n");
	relay_move(relay);
	CLIENT_GETS("b NO " MOVED "* BYE " MOVED);
}

Test(relay, an_extension_in_use_ends_in_bye)
{
	select_three();
	exchange("a UID THREAD REFS UTF-8 ALL\r\n", "a OK\r\n");
	held = true;
	client("b NOOP\r\n");
	relay_move(relay);
	CLIENT_GETS("b NO " MOVED "* BYE " MOVED);
}
