/*
 * The targets of contacts (contacts.h).
 */
#include "server/protocols/lmtp/contacts.h"

#include "base/mem.h"
#include "cluster/directory/accounts/people.h"
#include "cluster/directory/members/closed_group.h"
#include "cluster/mailgroup/mailgroup_outbox.h"
#include "node/core/node.h"
#include "server/accounts/recipient/alias_expand.h"

#define DEFERRAL "451 4.3.5 cannot forward to the group's outside members: "
#define LIST_DEFERRAL "451 4.3.5 cannot send to the list's members: "

#define BUCKETS_MAX 512

/*
 * A delivery is recorded with a mailbox, by which a retry is recognised. Below
 * FEATURE_LISTS it is the oldest member's INBOX, which stays when others join.
 */
static bool find_anchor(struct store_txn *txn, struct slice users,
			struct deliver_target *target)
{
	struct buf name = { 0 };
	struct slice user;

	while (people_list_next(&users, &user)) {
		struct directory_mailbox inbox;

		buf_clear(&name);
		names_add_inbox(user, &name);
		if (directory_mailbox_find(txn, buf_slice(&name), &inbox) &&
		    directory_is_served(&inbox) &&
		    (target->group == 0 || inbox.root < target->to.root)) {
			target->to.mailbox = inbox.id;
			target->to.root = inbox.root;
			target->group = inbox.group;
		}
	}
	buf_fini(&name);
	return target->group != 0;
}

/* The name ranks the mail groups, so a retry finds the same one. */
static bool find_queue(struct store_txn *txn, struct deliver_target *target)
{
	struct directory_group group;
	struct directory_walk walk;
	uint64_t best = 0;

	directory_group_walk(&walk, txn);
	while (directory_group_next(&walk, &group)) {
		const struct slice texts[] = { target->user,
					       slice_of(&group.group,
							sizeof(group.group)) };
		uint64_t rank = xxh3_pieces(texts, ARRAY_LEN(texts));

		if (group.group != 0 && group.homes > 0 && rank >= best &&
		    !group_is_halted(txn, &group)) {
			best = rank;
			target->group = group.group;
		}
	}
	directory_walk_end(&walk);
	if (target->group == 0)
		target->group = directory_group_for_home(txn);
	target->to.mailbox = OUTBOX_MAILBOX;
	return target->group != 0;
}

void contacts_add_target(struct lmtp_ask_recipient *ask,
			 const struct deliver_target *target)
{
	struct deliver_target *copy =
		ARENA_NEW(ask->ask.arena, struct deliver_target);
	size_t count = ask->contact_count;

	if ((count & (count - 1)) == 0) { /* the array doubles */
		void **larger = arena_zalloc(ask->ask.arena, 2 * count + 1,
					     sizeof(*larger));

		for (size_t i = 0; i < count; i++)
			larger[i] = ask->contacts[i];
		ask->contacts = larger;
	}
	*copy = *target;
	ask->contacts[ask->contact_count++] = copy;
}

/* False: one of the `count` buckets would not fit an entry of the queue. */
static bool fill_buckets(struct slice addresses, struct buf *buckets,
			 uint32_t count)
{
	uint16_t members[BUCKETS_MAX] = { 0 };
	struct slice address;

	for (uint32_t i = 0; i < count; i++)
		buf_clear(&buckets[i]);
	while (people_list_next(&addresses, &address)) {
		size_t at = xxh3(address) % count;

		people_list_add(&buckets[at], address);
		if (++members[at] > OUTBOX_LIST_ADDRESSES_MAX ||
		    buckets[at].len > OUTBOX_LIST_BYTES_MAX)
			return false;
	}
	return true;
}

/* An address stays in its bucket while others join and leave. */
static void add_buckets(struct slice addresses, struct deliver_target target,
			struct lmtp_ask_recipient *ask)
{
	struct buf *buckets = mem_zalloc(BUCKETS_MAX, sizeof(*buckets));
	uint32_t count = 1;

	while (count <= BUCKETS_MAX && !fill_buckets(addresses, buckets, count))
		count *= 2;
	if (count > BUCKETS_MAX)
		ask->deferral = LIST_DEFERRAL "their addresses are too long";
	for (uint32_t i = 0; i < BUCKETS_MAX; i++) {
		target.bucket = count + i;
		target.forward_to = arena_take(ask->ask.arena, &buckets[i]);
		if (count <= BUCKETS_MAX && target.forward_to.len > 0)
			contacts_add_target(ask, &target);
	}
	mem_free(buckets);
}

void contacts_add(const struct node *node, struct store_txn *txn,
		  const struct contacts *contacts,
		  struct lmtp_ask_recipient *ask)
{
	struct arena *arena = ask->ask.arena;
	struct deliver_target target = {
		.user = arena_slice(
			arena, slice_first(contacts->name, NAMES_USER_MAX)),
		.is_member = true,
		.return_path = ask->envelope->sender,
	};
	struct slice rest = contacts->addresses;
	struct slice address;
	size_t count = 0;

	while (people_list_next(&rest, &address))
		count++;
	if (count == 0)
		return;
	if (!node->settings->smtp.relay) {
		ask->deferral = contacts->is_list
					? LIST_DEFERRAL "smtp.relay is not set"
					: DEFERRAL "smtp.relay is not set";
	} else if (node_has(node, FEATURE_LISTS)
			   ? !find_queue(txn, &target)
			   : !find_anchor(txn, contacts->users, &target)) {
		ask->deferral = DEFERRAL "no member has an INBOX here";
	} else if (contacts->is_list && count > LIST_DIRECT_MAX) {
		add_buckets(contacts->addresses, target, ask);
	} else {
		for (rest = contacts->addresses;
		     people_list_next(&rest, &address);) {
			target.forward_to = arena_slice(arena, address);
			contacts_add_target(ask, &target);
		}
	}
}
