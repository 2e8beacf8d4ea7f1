/*
 * STORE by two clients at once: neither undoes what the other has done, nor
 * finds what it does not ask for.
 */
#include <criterion/criterion.h>

#include "base/fault.h"
#include "cluster/directory/directory.h"
#include "cluster/mailgroup/mailgroup.h"
#include "../rig.h"
#include "server/core/conn/server.h"
#include "server/protocols/imap/imap_link.h"
#include "server/mail/mailbox/imap_copy.h"

static uint32_t johns_group;

static void done(struct talk *talk, const char *command, const char *end)
{
	talk_say(talk, command);
	talk_until(talk, end, NULL);
}

static struct talk select_inbox(struct rig *rig)
{
	struct talk talk = talk_imap(rig, RIG_JOHN);

	done(&talk, "s SELECT INBOX\r\n", "s OK ");
	return talk;
}

static uint32_t group_of_john(struct rig *rig)
{
	struct store_txn *txn = rig_read(rig, 0);
	struct directory_mailbox mailbox = { 0 };

	directory_mailbox_find(txn, SLICE_LIT("user.john"), &mailbox);
	store_end(&txn); /* what is borrowed from it is not used */
	return mailbox.group;
}

static bool both_have_slots(struct rig *rig)
{
	struct replica_status status;

	replica_get_status(node_replica(rig->node, johns_group), &status);
	return status.slots_taken >= 2; /* the node proposes too */
}

/* Two add a flag each before either has an effect; are both there? */
static bool two_add_flags(void)
{
	struct rig *rig = rig_new();
	struct talk a, b;
	struct stall applier;
	bool both;

	rig_fill(rig, "user.john", 1);
	a = select_inbox(rig);
	b = select_inbox(rig);
	johns_group = group_of_john(rig);
	rig_stall_applier(rig, johns_group, &applier);
	talk_say(&a, "f STORE 1 +FLAGS.SILENT (\\Flagged)\r\n");
	talk_say(&b, "f STORE 1 +FLAGS.SILENT (\\Answered)\r\n");
	rig_await(rig, both_have_slots);
	stall_end(&applier);
	talk_until(&a, "f OK ", NULL);
	talk_until(&b, "f OK ", NULL);
	talk_say(&a, "f FETCH 1 FLAGS\r\n");
	both = talk_until(&a, "f OK ", "\\Answered \\Flagged");
	talk_logout(&a);
	talk_logout(&b);
	rig_free(&rig);
	return both;
}

Test(store, adds_flags_to_what_others_have_added_meanwhile)
{
	cr_assert(two_add_flags());
}

/* ---- a write that this node's copy has not seen ---- */

/*
 * While a replica is being brought up, and once it is parked, the leader
 * answers what this node writes.
 */
struct ahead {
	struct task task;
	struct server_loop *loop;
	sem_t done;
};

static void ahead_run(struct task *task)
{
	struct ahead *ahead = container_of(task, struct ahead, task);
	struct replica *replica = node_replica(ahead->loop->node, johns_group);

	LIST_FOREACH (&ahead->loop->links, it) {
		struct server_link *head =
			LIST_ENTRY(it, struct server_link, link);

		mail_access_wrote(
			&container_of(head, struct imap_link, dialog.head)
				 ->access,
			johns_group, replica_applied(replica) + 1);
	}
	sem_post(&ahead->done);
}

/* All who have john's INBOX open have written what is not here yet. */
static void write_ahead(struct rig *rig)
{
	for (unsigned i = 0; i < rig->node->server->loop_count; i++) {
		struct ahead ahead = { .loop = rig->node->server->loops[i] };

		sem_init(&ahead.done, 0, 0);
		task_post(ahead.loop->executor, &ahead.task, ahead_run);
		sem_wait(&ahead.done);
		sem_destroy(&ahead.done);
	}
}

Test(store, shows_no_flags_of_before_it)
{
	struct rig *rig = rig_new();
	struct talk a, b;

	fault_set_tune("recent=0"); /* its command would be that write */
	rig_fill(rig, "user.john", 1);
	a = select_inbox(rig);
	johns_group = group_of_john(rig);
	write_ahead(rig);
	/* Nobody else has a copy: better none than the one of before. */
	done(&a, "f FETCH 1 FLAGS\r\n", "f NO [UNAVAILABLE]");
	b = select_inbox(rig);
	done(&b, "f STORE 1 +FLAGS.SILENT (\\Flagged)\r\n", "f OK ");
	talk_say(&a, "f FETCH 1 FLAGS\r\n");
	cr_assert(talk_until(&a, "f OK ", "* 1 FETCH (FLAGS (\\Flagged))"));
	talk_logout(&a);
	talk_logout(&b);
	rig_free(&rig);
}

/* ---- keywords ---- */

/* All numbers of keywords are taken; the last one's is given to another. */
static void take_all_keywords(struct talk *talk)
{
	struct buf store = { 0 };

	buf_add_str(&store, "f STORE 1 +FLAGS.SILENT (");
	for (unsigned i = 1; i < MAILGROUP_KEYWORDS_MAX; i++)
		buf_printf(&store, "$k%u ", i);
	buf_add_str(&store, "$old)\r\n");
	done(talk, buf_cstr(&store), "f OK ");
	buf_fini(&store);
}

Test(store, gives_a_keyword_no_messages_of_the_one_before_it)
{
	struct rig *rig = rig_new();
	struct talk a, b;

	rig_fill(rig, "user.john", 2);
	a = select_inbox(rig);
	take_all_keywords(&a);
	b = select_inbox(rig);
	done(&a, "f STORE 1 -FLAGS.SILENT ($old)\r\n", "f OK ");
	done(&a, "f STORE 2 +FLAGS.SILENT ($new)\r\n", "f OK ");
	talk_say(&b, "f SEARCH RETURN (COUNT) KEYWORD $old\r\n");
	cr_assert(talk_until(&b, "f OK ", "COUNT 0"));
	talk_say(&b, "f SEARCH RETURN (COUNT) KEYWORD $new\r\n");
	cr_assert(talk_until(&b, "f OK ", "COUNT 1"));
	talk_logout(&a);
	talk_logout(&b);
	rig_free(&rig);
}
