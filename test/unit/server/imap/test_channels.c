/*
 * Sessions that read over channels: on a node that takes itself for another
 * one (node/mesh/loopback.h).
 */
#include <stdio.h>

#include <criterion/criterion.h>

#include "base/fault.h"
#include "base/mem.h"
#include "cluster/directory/directory.h"
#include "proxy/channel.h"
#include "../rig.h"
#include "node/mesh/loopback.h"
#include "node/mesh/streams.h"
#include "server/mail/mailbox/mail_service.h"

#ifdef ENABLE_FAULTS

#define INBOX "user.john"

static struct rig *far_rig(void)
{
	fault_set_tune("channels=1");
	return rig_new();
}

static void far_free(struct rig **rigp)
{
	rig_await(*rigp, rig_is_idle);
	rig_free(rigp);
	fault_set_tune(NULL);
}

static void find(struct rig *rig, const char *name,
		 struct directory_mailbox *found)
{
	struct store_txn *txn = rig_read(rig, 0);

	cr_assert(directory_mailbox_find(txn, slice_str(name), found));
	store_end(&txn);
}

/* ---- on the loop of the bulk links ---- */

struct cut {
	struct task task;
	struct node *node;
	sem_t done;
};

static void cut_run(struct task *task)
{
	struct cut *cut = container_of(task, struct cut, task);

	loopback_cut(cut->node->server->loopback);
	sem_post(&cut->done);
}

/* The link dies, and with it all channels. */
static void cut_link(struct rig *rig)
{
	struct cut cut = { .node = rig->node };

	sem_init(&cut.done, 0, 0);
	task_post(rig->node->bulk_loop, &cut.task, cut_run);
	sem_wait(&cut.done);
	sem_destroy(&cut.done);
}

static bool has_seats(struct rig *rig)
{
	return atomic_load(&rig->node->server->mail->seats) > 1;
}

/* ---- before there are links ---- */

static atomic_uint opened_in_vain;

static struct peer_stream *
open_nothing(struct peer_bulk *bulk unused_arg, uint32_t node unused_arg,
	     uint8_t kind unused_arg, struct slice head unused_arg,
	     const struct peer_stream_ops *ops unused_arg,
	     void *owner unused_arg)
{
	atomic_fetch_add(&opened_in_vain, 1);
	return NULL;
}

typedef struct peer_stream *bulk_open(struct peer_bulk *bulk, uint32_t node,
				      uint8_t kind, struct slice head,
				      const struct peer_stream_ops *ops,
				      void *owner);

struct opening {
	struct task task;
	struct node *node;
	bulk_open *open;
	sem_t done;
};

static void open_run(struct task *task)
{
	struct opening *opening = container_of(task, struct opening, task);
	bulk_open *before = opening->node->bulk->open;

	opening->node->bulk->open = opening->open;
	opening->open = before;
	sem_post(&opening->done);
}

/* From now on streams are opened by `open`; gives what did it before. */
static bulk_open *set_open(struct rig *rig, bulk_open *open)
{
	struct opening opening = { .node = rig->node, .open = open };

	sem_init(&opening.done, 0, 0);
	task_post(rig->node->bulk_loop, &opening.task, open_run);
	sem_wait(&opening.done);
	sem_destroy(&opening.done);
	return opening.open;
}

/* Two channels were tried, and not one has a seat. */
static bool has_tried_twice(struct rig *rig unused_arg)
{
	return atomic_load(&opened_in_vain) > 1;
}

Test(channels, a_node_that_has_just_started_waits_for_its_links)
{
	struct rig *rig = far_rig();
	struct talk talk = talk_imap(rig, RIG_JOHN);
	bulk_open *open = set_open(rig, open_nothing);

	fault_set_tune("channels=1,links_ms=3600000");
	talk_say(&talk, "s SELECT INBOX\r\n");
	rig_await(rig, has_tried_twice);
	(void)set_open(rig, open);
	cr_assert(talk_until(&talk, "s OK ", "* 0 EXISTS"));
	talk_logout(&talk);
	far_free(&rig);
}

Test(channels, a_node_without_links_does_not_wait_for_ever)
{
	struct rig *rig = far_rig();
	struct talk talk = talk_imap(rig, RIG_JOHN);
	bulk_open *open = set_open(rig, open_nothing);

	fault_set_tune("channels=1,links_ms=0");
	talk_say(&talk, "s SELECT INBOX\r\n");
	talk_expect(&talk, "s NO [UNAVAILABLE]");
	(void)set_open(rig, open);
	talk_logout(&talk);
	far_free(&rig);
}

/* ---- the death of a channel ---- */

Test(channels, commands_go_on_over_another_one)
{
	struct rig *rig = far_rig();
	struct talk talk = talk_imap(rig, RIG_JOHN);

	talk_append(&talk, "INBOX", "Subject: a\r\n\r\nb\r\n");
	talk_say(&talk, "s SELECT INBOX\r\n");
	cr_assert(talk_until(&talk, "s OK ", "* 1 EXISTS"));
	cut_link(rig);
	talk_say(&talk, "f FETCH 1 (BODY[TEXT])\r\n");
	cr_assert(talk_until(&talk, "f OK ", "* 1 FETCH (BODY[TEXT]"));
	cut_link(rig);
	talk_say(&talk, "t STORE 1 +FLAGS (\\Flagged)\r\n");
	cr_assert(talk_until(&talk, "t OK ", "\\Flagged"));
	cut_link(rig);
	talk_say(&talk, "r SEARCH FLAGGED\r\n");
	cr_assert(talk_until(&talk, "r OK ", "* SEARCH 1"));
	talk_logout(&talk);
	far_free(&rig);
}

/* A message that went while the session had no channel has its number. */
Test(channels, an_expunge_meanwhile_is_told_with_its_number)
{
	struct rig *rig = far_rig();
	struct talk talk = talk_imap(rig, RIG_JOHN);
	struct talk other = talk_imap(rig, RIG_JOHN);

	for (unsigned i = 0; i < 3; i++)
		talk_append(&talk, "INBOX", "Subject: a\r\n\r\nb\r\n");
	talk_say(&talk, "s SELECT INBOX\r\n");
	cr_assert(talk_until(&talk, "s OK ", "* 3 EXISTS"));
	cut_link(rig);
	talk_say(&other, "a SELECT INBOX\r\n"
			 "b STORE 2 +FLAGS.SILENT (\\Deleted)\r\n"
			 "c EXPUNGE\r\n");
	cr_assert(talk_until(&other, "c OK ", "* 2 EXPUNGE"));
	cut_link(rig);
	talk_say(&talk, "f FETCH 3 (UID)\r\n");
	cr_assert(talk_until(&talk, "f OK ", "* 3 FETCH (UID 3)"));
	talk_say(&talk, "n NOOP\r\n");
	cr_assert(talk_until(&talk, "n OK ", "* 2 EXPUNGE"));
	talk_say(&talk, "u FETCH 2 (UID)\r\n");
	cr_assert(talk_until(&talk, "u OK ", "* 2 FETCH (UID 3)"));
	talk_logout(&other);
	talk_logout(&talk);
	far_free(&rig);
}

Test(channels, who_idles_hears_of_changes_over_another_one)
{
	struct rig *rig = far_rig();
	struct talk talk = talk_imap(rig, RIG_JOHN);
	struct talk other = talk_imap(rig, RIG_JOHN);

	talk_say(&talk, "s SELECT INBOX\r\n");
	cr_assert(talk_until(&talk, "s OK ", "* 0 EXISTS"));
	talk_say(&talk, "i IDLE\r\n");
	talk_expect(&talk, "+ ");
	cut_link(rig);
	rig_await(rig, has_seats);
	talk_append(&other, "INBOX", "Subject: a\r\n\r\nb\r\n");
	talk_expect(&talk, "* 1 EXISTS");
	talk_say(&talk, "DONE\r\n");
	talk_until(&talk, "i OK ", NULL);
	talk_logout(&other);
	talk_logout(&talk);
	far_free(&rig);
}

/* Its answer would have come over a channel that is no more. */
Test(channels, a_search_under_way_is_begun_again)
{
	struct rig *rig = far_rig();
	struct talk talk = talk_imap(rig, RIG_JOHN);
	struct stall pool;

	talk_append(&talk, "INBOX", "Subject: a\r\n\r\nneedle\r\n");
	talk_say(&talk, "s SELECT INBOX\r\n");
	cr_assert(talk_until(&talk, "s OK ", "* 1 EXISTS"));
	rig_stall_pool(rig, &pool);
	talk_say(&talk, "r SEARCH BODY needle\r\n");
	rig_await(rig, rig_waits_for_workers);
	cut_link(rig);
	stall_end(&pool);
	cr_assert(talk_until(&talk, "r OK ", "* SEARCH 1"));
	talk_logout(&talk);
	far_free(&rig);
}

Test(channels, a_client_that_goes_takes_its_channels_with_it)
{
	struct rig *rig = far_rig();
	struct talk talk = talk_imap(rig, RIG_JOHN);
	struct stall pool;

	talk_append(&talk, "INBOX", "Subject: a\r\n\r\nneedle\r\n");
	talk_say(&talk, "s SELECT INBOX\r\n");
	cr_assert(talk_until(&talk, "s OK ", "* 1 EXISTS"));
	rig_stall_pool(rig, &pool);
	talk_say(&talk, "r SEARCH BODY needle\r\n");
	rig_await(rig, rig_waits_for_workers);
	talk_end(&talk);
	stall_end(&pool);
	far_free(&rig);
}

Test(channels, a_node_stops_with_channels_open)
{
	struct rig *rig = far_rig();
	struct talk talk = talk_imap(rig, RIG_JOHN);
	struct talk idle = talk_imap(rig, RIG_JANE);

	talk_say(&talk, "s SELECT INBOX\r\n");
	cr_assert(talk_until(&talk, "s OK ", "* 0 EXISTS"));
	talk_say(&idle, "s SELECT INBOX\r\n");
	cr_assert(talk_until(&idle, "s OK ", "* 0 EXISTS"));
	talk_say(&idle, "i IDLE\r\n");
	talk_expect(&idle, "+ ");
	rig_ask_to_stop(rig);
	talk_expect(&talk, "* BYE");
	talk_expect(&idle, "* BYE");
	talk_end(&talk);
	talk_end(&idle);
	rig_stopped(rig);
	rig_start(rig);
	far_free(&rig);
}

/* ---- no link between a write and the reading of what it did ---- */

static bool has_tried(struct rig *rig unused_arg)
{
	return atomic_load(&opened_in_vain) > 0;
}

/* A message with \Deleted is open; the link dies, and none comes up. */
static struct talk select_and_lose(struct rig *rig, bulk_open **open_r)
{
	struct talk talk = talk_imap(rig, RIG_JOHN);

	talk_append(&talk, "INBOX", "Subject: a\r\n\r\nb\r\n");
	talk_say(&talk, "s SELECT INBOX\r\n"
			"d STORE 1 +FLAGS (\\Deleted)\r\n");
	cr_assert(talk_until(&talk, "d OK ", "\\Deleted"));
	fault_set_tune("channels=1,links_ms=0");
	atomic_store(&opened_in_vain, 0);
	*open_r = set_open(rig, open_nothing);
	cut_link(rig);
	return talk;
}

/* Is `what` told before the OK, though it cannot be read at first? */
static void expect_told(const char *command, const char *what)
{
	struct rig *rig = far_rig();
	bulk_open *open;
	struct talk talk = select_and_lose(rig, &open);

	talk_say(&talk, command);
	rig_await(rig, has_tried);
	(void)set_open(rig, open);
	cr_expect(talk_until(&talk, "t OK ", what), "%s", command);
	talk_logout(&talk);
	far_free(&rig);
}

Test(channels, a_store_tells_its_flags_when_there_is_a_link_again)
{
	expect_told("t STORE 1 +FLAGS (\\Flagged)\r\n",
		    "* 1 FETCH (UID 1 FLAGS (\\Recent \\Flagged \\Deleted))");
	expect_told("t UID STORE 1 -FLAGS (\\Deleted)\r\n",
		    "* 1 FETCH (UID 1 FLAGS (\\Recent))");
	/* It has it already. */
	expect_told("t STORE 1 +FLAGS (\\Deleted)\r\n",
		    "* 1 FETCH (UID 1 FLAGS (\\Recent \\Deleted))");
}

Test(channels, an_expunge_tells_its_numbers_when_there_is_a_link_again)
{
	expect_told("t EXPUNGE\r\n", "* 1 EXPUNGE");
	expect_told("t UID EXPUNGE 1\r\n", "* 1 EXPUNGE");
	expect_told("t MOVE 1 INBOX\r\n", "* 1 EXPUNGE");
}

/* No OK without the flags: he is let go as if nobody knew what has become. */
Test(channels, who_cannot_be_told_his_flags_is_let_go)
{
	struct rig *rig = far_rig();
	bulk_open *open;
	struct talk talk = select_and_lose(rig, &open);

	fault_set_tune("channels=1,links_ms=0,patience_ms=200");
	talk_say(&talk, "t STORE 1 +FLAGS (\\Flagged)\r\n");
	talk_expect_end(&talk);
	(void)set_open(rig, open);
	far_free(&rig);
}

/* ---- an OPEN that is sent before the directory's read index ---- */

static struct {
	bulk_open *open;
	sem_t reached;
	sem_t released;
} gate;

/* Holds the bulk loop, and the first request with it. */
static struct peer_stream *open_late(struct peer_bulk *bulk, uint32_t node,
				     uint8_t kind, struct slice head,
				     const struct peer_stream_ops *ops,
				     void *owner)
{
	bulk->open = gate.open;
	sem_post(&gate.reached);
	sem_wait(&gate.released);
	return gate.open(bulk, node, kind, head, ops, owner);
}

Test(channels, an_early_open_is_dropped_if_the_directory_has_changed)
{
	struct rig *rig = far_rig();
	struct talk reader = talk_imap(rig, RIG_JOHN);
	struct talk writer = talk_imap(rig, RIG_JOHN);

	talk_say(&writer, "a CREATE box\r\n");
	talk_expect(&writer, "a OK ");
	rig_fill(rig, INBOX ".box", 3);
	sem_init(&gate.reached, 0, 0);
	sem_init(&gate.released, 0, 0);
	gate.open = set_open(rig, open_late);
	talk_say(&reader, "s SELECT box\r\n");
	sem_wait(&gate.reached);
	talk_say(&writer, "b RENAME box old\r\nc CREATE box\r\n");
	cr_assert(talk_until(&writer, "c OK ", "b OK "));
	sem_post(&gate.released);
	cr_assert(talk_until(&reader, "s OK ", "* 0 EXISTS"));
	talk_logout(&reader);
	talk_logout(&writer);
	far_free(&rig);
}

/* ---- LIST-STATUS ---- */

/* The last folder is the only one with mail. */
Test(channels, list_status_continues_after_a_full_batch)
{
	const unsigned folders = IMAP_STATUSES_MAX + 2;
	struct rig *rig = far_rig();
	struct talk talk = talk_imap(rig, RIG_JOHN);
	char line[64];

	for (unsigned i = 1; i <= folders; i++) {
		snprintf(line, sizeof(line), "c CREATE f%03u\r\n", i);
		talk_say(&talk, line);
		talk_expect(&talk, "c OK ");
	}
	snprintf(line, sizeof(line), INBOX ".f%03u", folders);
	rig_fill(rig, line, 2);
	talk_say(&talk, "l LIST \"\" f* RETURN (STATUS (MESSAGES))\r\n");
	for (unsigned i = 1; i <= folders; i++) {
		talk_expect(&talk, "* LIST ");
		snprintf(line, sizeof(line), "* STATUS f%03u (MESSAGES %u)", i,
			 i == folders ? 2u : 0u);
		talk_expect(&talk, line);
	}
	talk_expect(&talk, "l OK ");
	talk_logout(&talk);
	far_free(&rig);
}

/* ---- what the far end allows ---- */

/* A peer that says what it likes. */
struct peer {
	struct task task;
	struct node *node;
	struct peer_stream *stream;
	struct channel_hello hello;
	struct buf say;
	struct channel_reader reader;
	enum channel_read read;
	bool closed;
	sem_t done;
};

static size_t peer_octets(struct peer_stream *stream, struct slice in)
{
	struct peer *peer = peer_stream_owner(stream);
	struct slice rest = in;

	peer->read = channel_reader_feed(&peer->reader, &rest);
	if (peer->read == CHANNEL_READ_DONE)
		sem_post(&peer->done);
	return in.len - rest.len;
}

static void peer_closed(struct peer_stream *stream, enum err err unused_arg,
			struct slice text unused_arg)
{
	struct peer *peer = peer_stream_owner(stream);

	peer->closed = true;
	sem_post(&peer->done);
}

static const struct peer_stream_ops peer_ops = {
	.octets = peer_octets,
	.closed = peer_closed,
};

static void peer_run(struct task *task)
{
	struct peer *peer = container_of(task, struct peer, task);
	struct buf head = { 0 };

	channel_hello_encode(&peer->hello, &head);
	peer->stream = peer_stream_open(
		peer->node->bulk, peer->node->identity.node,
		PEER_STREAM_CHANNEL, buf_slice(&head), &peer_ops, peer);
	cr_assert_eq(peer_stream_write(peer->stream, buf_slice(&peer->say)),
		     peer->say.len);
	buf_fini(&head);
}

static void peer_stop(struct task *task)
{
	struct peer *peer = container_of(task, struct peer, task);

	if (!peer->closed)
		peer_stream_close(peer->stream, ERR_CLOSED, "done");
	sem_post(&peer->done);
}

/* Says it in the name of `user`; until a frame or the end comes. */
static void peer_say(struct peer *peer, struct rig *rig, const char *user,
		     uint32_t group)
{
	peer->node = rig->node;
	peer->hello = (struct channel_hello){ group, slice_str(user), false };
	sem_init(&peer->done, 0, 0);
	task_post(rig->node->bulk_loop, &peer->task, peer_run);
	sem_wait(&peer->done);
}

static void peer_end(struct peer *peer)
{
	task_post(peer->node->bulk_loop, &peer->task, peer_stop);
	sem_wait(&peer->done);
	sem_destroy(&peer->done);
	buf_fini(&peer->say);
	channel_reader_fini(&peer->reader);
}

/* What is answered when `user` looks at john's INBOX. */
static enum err status_of(struct rig *rig, const char *user)
{
	struct peer peer = { 0 };
	struct imap_ask_status status = { .ask.kind = IMAP_ASK_STATUS };
	struct directory_mailbox found;
	struct channel_ask ask = { 0 };
	struct channel_answer with;
	struct arena arena = { 0 };

	find(rig, INBOX, &found);
	ask.mailbox = found.id;
	status.ask.arena = &arena;
	channel_ask_encode(&status.ask, &ask, &peer.say);
	peer_say(&peer, rig, user, found.group);
	cr_assert_eq(peer.read, CHANNEL_READ_DONE);
	cr_assert_eq(channel_answer_decode(buf_slice(&peer.reader.body),
					   &status.ask, &with),
		     ERR_NONE);
	peer_end(&peer);
	arena_fini(&arena);
	return status.ask.err;
}

Test(channels, rights_are_looked_at_where_the_mail_is)
{
	struct rig *rig = far_rig();
	struct talk john = talk_imap(rig, RIG_JOHN);

	cr_assert_eq(status_of(rig, RIG_JOHN), ERR_NONE);
	cr_assert_eq(status_of(rig, RIG_JANE), ERR_DENIED);
	cr_assert_eq(status_of(rig, "nobody"), ERR_DENIED);
	talk_say(&john, "a SETACL INBOX jane lr\r\n");
	talk_expect(&john, "a OK ");
	cr_assert_eq(status_of(rig, RIG_JANE), ERR_NONE);
	talk_logout(&john);
	far_free(&rig);
}

/* One request for both INBOXes: only jane's own may be counted for her. */
Test(channels, rights_are_checked_for_each_mailbox_of_a_batch)
{
	struct rig *rig = far_rig();
	struct imap_ask_status entries[3] = { 0 };
	uint64_t mailboxes[3] = { [2] = UINT64_MAX };
	struct imap_ask_statuses statuses = { .ask.kind = IMAP_ASK_STATUSES,
					      .entries = entries,
					      .count = 3,
					      .mailboxes = mailboxes };
	struct talk john = talk_imap(rig, RIG_JOHN);
	struct directory_mailbox found;
	struct channel_ask ask = { 0 };
	struct channel_answer with;
	struct peer peer = { 0 };

	talk_say(&john, "a CREATE open\r\nb SETACL open jane lr\r\n");
	cr_assert(talk_until(&john, "b OK ", "a OK "));
	find(rig, INBOX ".open", &found);
	mailboxes[0] = ask.mailbox = found.id;
	find(rig, INBOX, &found);
	mailboxes[1] = found.id;
	channel_ask_encode(&statuses.ask, &ask, &peer.say);
	peer_say(&peer, rig, RIG_JANE, found.group);
	cr_assert_eq(channel_answer_decode(buf_slice(&peer.reader.body),
					   &statuses.ask, &with),
		     ERR_NONE);
	cr_expect_eq(entries[0].ask.err, ERR_NONE);
	cr_expect_eq(entries[0].uidnext, 1);
	cr_expect_eq(entries[1].ask.err, ERR_DENIED);
	cr_expect_eq(entries[2].ask.err, ERR_NOTFOUND);
	peer_end(&peer);
	talk_logout(&john);
	far_free(&rig);
}

Test(channels, what_is_in_quarantine_is_not_served_to_others)
{
	struct rig *rig = far_rig();

	rig_quarantine(rig, INBOX, true);
	cr_assert_eq(status_of(rig, RIG_JOHN), ERR_NOTFOUND);
	rig_quarantine(rig, INBOX, false);
	cr_assert_eq(status_of(rig, RIG_JOHN), ERR_NONE);
	far_free(&rig);
}

Test(channels, who_says_what_is_no_ask_is_cut_off)
{
	struct rig *rig = far_rig();
	struct directory_mailbox found;
	struct peer peer = { 0 };
	size_t at = channel_frame_begin(&peer.say, CHANNEL_ASK);

	buf_add_str(&peer.say, "no ask at all");
	channel_frame_end(&peer.say, at);
	find(rig, INBOX, &found);
	peer_say(&peer, rig, RIG_JOHN, found.group);
	cr_assert(peer.closed);
	peer_end(&peer);
	far_free(&rig);
}

Test(channels, a_group_that_is_not_there_has_no_channel)
{
	struct rig *rig = far_rig();
	struct peer peer = { 0 };

	peer_say(&peer, rig, RIG_JOHN, 77);
	cr_assert(peer.closed);
	peer_end(&peer);
	far_free(&rig);
}

/* ---- a SYNC with many changed rows ---- */

#define MANY_ROWS (IMAP_ROWS_CHUNK + 1)

Test(channels, many_changed_rows_are_sent_as_their_uids)
{
	struct rig *rig = far_rig();
	struct imap_ask_sync sync = { .ask.kind = IMAP_ASK_SYNC };
	struct directory_mailbox found;
	struct channel_ask ask = { 0 };
	struct channel_answer with;
	struct arena arena = { 0 };
	struct uidset all = { 0 };
	struct peer peer = { 0 };

	rig_fill(rig, INBOX, MANY_ROWS);
	find(rig, INBOX, &found);
	uidset_add(&all, 1, MANY_ROWS);
	ask.mailbox = found.id;
	sync.ask.arena = &arena;
	sync.view = imap_view_new(found.id, 1, MANY_ROWS + 1, &all);
	channel_ask_encode(&sync.ask, &ask, &peer.say);
	peer_say(&peer, rig, RIG_JOHN, found.group);
	cr_assert_eq(peer.read, CHANNEL_READ_DONE);
	cr_assert_eq(channel_answer_decode(buf_slice(&peer.reader.body),
					   &sync.ask, &with),
		     ERR_NONE);
	cr_assert_eq(sync.ask.err, ERR_NONE);
	cr_expect_eq(sync.changed_count, 0);
	cr_expect_eq(uidset_size(&sync.changed_uids), MANY_ROWS);
	peer_end(&peer);
	imap_view_unref(&sync.now);
	imap_view_unref(&sync.view);
	uidset_fini(&all);
	arena_fini(&arena);
	far_free(&rig);
}

#else

Test(channels, need_a_build_with_faults)
{
}

#endif
