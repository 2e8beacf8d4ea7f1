/*
 * The copy of a mail group leaves the node, to live elsewhere, just when a
 * client's command is about to read it: the command goes on with another copy,
 * and the client hears nothing of it.
 *
 * There is one node here, whose copy is back when it is looked for again.
 */
#include <criterion/criterion.h>
#include <stdatomic.h>

#include "base/fault.h"
#include "../rig.h"

#ifdef ENABLE_FAULTS

static atomic_bool leaves; /* the next time that it is read */
static const char *site = "copy_leaves";

static bool buggify(const char *name)
{
	return strcmp(name, site) == 0 && atomic_exchange(&leaves, false);
}

static void crash_point(const char *name unused_arg)
{
}

static const struct fault_driver driver = { crash_point, buggify };

/* John's INBOX is open and has 100 messages; he may put some into Jane's. */
static struct talk john_reads(struct rig *rig)
{
	struct talk jane = talk_imap(rig, RIG_JANE);
	struct talk john;

	talk_say(&jane, "a SETACL INBOX john lrsi\r\n");
	talk_expect(&jane, "a OK ");
	talk_logout(&jane);
	rig_fill(rig, "user.john", 100);
	john = talk_imap(rig, RIG_JOHN);
	talk_say(&john, "s SELECT INBOX\r\n");
	cr_assert(talk_until(&john, "s OK ", "* 100 EXISTS"));
	return john;
}

/* Answered as if the copy had stayed; `text` is part of the answer. */
static void expect(const char *command, const char *text)
{
	struct rig *rig = rig_new();
	struct talk john = john_reads(rig);

	fault_set_driver(&driver);
	atomic_store(&leaves, true);
	talk_say(&john, command);
	cr_assert(talk_until(&john, "c OK ", text), "%s", command);
	cr_assert_not(atomic_load(&leaves), "nobody has read it");
	fault_set_driver(NULL);
	talk_logout(&john);
	rig_await(rig, rig_is_idle);
	rig_free(&rig);
}

Test(leaving, amid_a_select)
{
	expect("c SELECT INBOX\r\n", "* 100 EXISTS");
}

Test(leaving, amid_a_status)
{
	expect("c STATUS INBOX (MESSAGES)\r\n", "(MESSAGES 100)");
}

Test(leaving, amid_a_fetch_of_one_message)
{
	expect("c FETCH 7 (UID)\r\n", "* 7 FETCH (UID 7)");
}

Test(leaving, amid_a_fetch_on_the_workers)
{
	expect("c FETCH 1:* (FLAGS)\r\n", "* 100 FETCH ");
}

Test(leaving, amid_a_search)
{
	expect("c SEARCH UID 98:*\r\n", "* SEARCH 98 99 100");
}

Test(leaving, amid_a_copy_to_another_group)
{
	expect("c COPY 1:3 \"Other Users/jane\"\r\n", " 1:3 1:3] ");
}

/* Whoever leads the group carries it out; that is this node, which waits. */
Test(leaving, amid_a_move_to_another_group)
{
	fault_set_tune("claims_old_ms=0,claims_again_ms=10");
	expect("c MOVE 1:3 \"Other Users/jane\"\r\n", " 1:3 1:3] ");
	fault_set_tune(NULL);
}

/* LIST also starts again, while the index of foreign mailboxes is built. */
Test(leaving, a_repeated_list_keeps_its_exact_name)
{
	site = "shares_building";
	expect("c LIST \"\" \"Other Users/jane\" RETURN (MYRIGHTS)\r\n",
	       "lrsi");
}

#else

Test(leaving, needs_a_build_with_faults)
{
}

#endif
