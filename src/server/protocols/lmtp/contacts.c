/*
 * The targets of contacts (contacts.h).
 */
#include "server/protocols/lmtp/contacts.h"

#include "cluster/directory/accounts/people.h"
#include "node/core/node.h"

#define DEFERRAL "451 4.3.5 cannot forward to the group's outside members: "

/*
 * A delivery is recorded with a mailbox, by which a retry is recognised. The
 * INBOX of the oldest member stays the same when others join the group.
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

void contacts_add(const struct node *node, struct store_txn *txn,
		  struct slice users, struct slice contacts,
		  struct lmtp_ask_recipient *ask)
{
	struct arena *arena = ask->ask.arena;
	struct deliver_target common = {
		.user = slice_first(ask->address, NAMES_USER_MAX),
		.is_member = true,
		.return_path = ask->envelope->sender,
	};
	struct slice address;
	size_t count = 0;

	for (struct slice rest = contacts; people_list_next(&rest, &address);)
		count++;
	if (count == 0)
		return;
	if (!node->settings->smtp.relay)
		ask->deferral = DEFERRAL "smtp.relay is not set";
	else if (!find_anchor(txn, users, &common))
		ask->deferral = DEFERRAL "no member has an INBOX here";
	if (ask->deferral)
		return;
	ask->contacts = arena_zalloc(arena, count, sizeof(*ask->contacts));
	while (people_list_next(&contacts, &address)) {
		struct deliver_target *target =
			ARENA_NEW(arena, struct deliver_target);

		*target = common;
		target->forward_to = arena_slice(arena, address);
		ask->contacts[ask->contact_count++] = target;
	}
}
