/*
 * Which upload makes room for another, and a group without a free slot.
 */
#include <criterion/criterion.h>

#include "base/mem.h"
#include "cluster/directory/directory.h"
#include "raft/replica/requests/proposer.h"
#include "../rig.h"
#include "server/core/conn/upload_shares.h"

#define JOHN 1
#define JANE 2

static struct upload_shares *shares;
static struct upload_ticket tickets[16];
static size_t count;
static struct upload_ticket *victim;
static uint64_t now_ms;

static void evicted(struct upload_ticket *ticket)
{
	victim = ticket;
}

static bool begin(uint64_t owner)
{
	victim = NULL;
	tickets[count].evict = evicted;
	return upload_shares_enter(shares, &tickets[count++], owner, ++now_ms);
}

static void done(void)
{
	while (count > 0)
		upload_shares_leave(shares, &tickets[--count]);
	upload_shares_free(&shares);
}

Test(upload_shares, a_user_at_the_limit_replaces_only_a_stalled_upload)
{
	shares = upload_shares_new(10, 2);
	cr_assert(begin(JANE) && begin(JOHN) && begin(JOHN));
	cr_assert_not(begin(JOHN));
	now_ms += UPLOAD_STALLED_MS;
	tickets[1].active_ms = now_ms;
	cr_assert(begin(JOHN));
	cr_assert_eq(victim, &tickets[2]);
	done();
}

Test(upload_shares, a_full_node_takes_from_the_user_who_has_most)
{
	shares = upload_shares_new(4, 4);
	cr_assert(begin(JANE) && begin(JOHN) && begin(JOHN) && begin(JOHN));
	cr_assert_not(begin(JOHN));
	cr_assert(begin(JANE));
	cr_assert_eq(victim, &tickets[1]);
	cr_assert_not(begin(JANE));
	now_ms += UPLOAD_STALLED_MS;
	cr_assert(begin(JOHN));
	cr_assert_eq(victim, &tickets[0]);
	done();
}

Test(upload_shares, a_delivery_replaces_the_quietest_one)
{
	shares = upload_shares_new(3, 1);
	for (unsigned i = 0; i < 3; i++)
		cr_assert(begin(UPLOAD_OWNER_LMTP));
	tickets[0].active_ms = ++now_ms;
	cr_assert(begin(UPLOAD_OWNER_LMTP));
	cr_assert_eq(victim, &tickets[1]);
	done();
}

/* ---- a whole node ---- */

static sem_t reserved;

static void slot_reserved(struct proposal *proposal)
{
	cr_assert_eq(proposal->err, ERR_NONE);
	sem_post(&reserved);
}

static bool jane_has_mail(struct rig *rig)
{
	struct talk talk = talk_imap(rig, RIG_JANE);
	bool has;

	talk_say(&talk, "s STATUS INBOX (MESSAGES)\r\n");
	has = talk_until(&talk, "s OK ", "(MESSAGES 1)");
	talk_logout(&talk);
	return has;
}

static uint32_t group_of(struct rig *rig, const char *name)
{
	struct store_txn *txn = rig_read(rig, 0);
	struct directory_user user;

	cr_assert(directory_user_find(txn, slice_str(name), &user));
	store_end(&txn);
	return user.group;
}

Test(upload_shares, a_group_without_slots_holds_up_only_its_own_recipients)
{
	struct rig *rig = rig_new();
	struct proposer *johns =
		node_proposer(rig->node, group_of(rig, RIG_JOHN));
	struct proposal *slots = mem_zalloc(COMMAND_SLOTS, sizeof(*slots));
	struct talk talk = talk_lmtp(rig);

	sem_init(&reserved, 0, 0);
	for (unsigned i = 0; i < COMMAND_SLOTS; i++) {
		proposal_init(&slots[i], io_loop_executor(rig->main), NULL);
		proposer_reserve(johns, &slots[i], slot_reserved);
		sem_wait(&reserved);
	}
	talk_say(&talk, "MAIL FROM:<>\r\nRCPT TO:<john>\r\nRCPT TO:<jane>\r\n"
			"DATA\r\nSubject: for both\r\n\r\n.\r\n");
	rig_await(rig, jane_has_mail);
	for (unsigned i = 0; i < COMMAND_SLOTS; i++) {
		proposer_release(johns, &slots[i]);
		proposal_fini(&slots[i]);
	}
	(void)talk_until(&talk, "354 ", "");
	talk_expect(&talk, "250 ");
	talk_expect(&talk, "250 ");
	talk_end(&talk);
	rig_free(&rig);
	mem_free(slots);
}
