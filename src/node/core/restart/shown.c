/*
 * The indexes that were shown (shown.h). The file lists the group (u32) and the
 * index (u64) of each. An empty file says nothing.
 */
#include "node/core/restart/shown.h"

#include "base/fault.h"
#include "base/pack.h"
#include "cluster/directory/migration/migration.h"
#include "cluster/mailgroup/move/mailgroup_move.h"
#include "node/core/node.h"
#include "node/core/node_read.h"
#include "node/core/remotes.h"
#include "raft/replica/divergence/copied.h"

void shown_note(const struct node *node, uint32_t group, uint64_t index)
{
	struct proposer *proposer = node_proposer(node, group);

	if (proposer)
		proposer_note_shown(proposer, index);
}

/* A read index of this process covers all that earlier ones have shown. */
uint64_t shown_index(const struct node *node, uint32_t group)
{
	const struct proposer *proposer = node_proposer(node, group);
	struct replica *replica = node_replica(node, group);
	uint64_t index = PROPOSER_SHOWN_UNKNOWN;
	uint64_t other;

	if (!proposer)
		return index;
	index = atomic_load(&proposer->shown_before);
	if (replica && replica_is_fresh(replica, UINT32_MAX))
		index = 0;
	other = atomic_load(&proposer->shown);
	index = other > index ? other : index;
	other = replica ? replica_applied(replica) : 0;
	return other > index ? other : index;
}

/* A replica that is being rebuilt passes through the group's whole past. */
static bool has_caught_up(const struct node *node, uint32_t number)
{
	const struct node_group *group = node_group_find(node, number);

	return number == 0 || (group && (atomic_load(&group->presence.here) ||
					 atomic_load(&group->bypassed)));
}

bool shown_allows_local(const struct node *node, uint32_t group)
{
	struct replica *replica = node_replica(node, group);
	uint64_t index = shown_index(node, group);

	return replica && replica_applied(replica) >= index &&
	       has_caught_up(node, group) &&
	       (group == 0 || !copied_is_marked(replica));
}

/*
 * The directory does not record moves. But a move changes the mailbox's record,
 * and an undelete, a migration, an import and a restore each leave a trace.
 */
static bool began_empty(const struct node *node, uint64_t id)
{
	struct directory_mailbox mailbox;
	struct store_txn *txn;
	bool empty;

	if (!node_read_begin(node, 0, &txn))
		return false;
	empty = directory_mailbox_find_id(txn, id, &mailbox) &&
		mailbox.changed_index == mailbox.created_index &&
		mailbox.named_ms == 0 &&
		directory_uidvalidity_holder(txn, mailbox.name,
					     mailbox.uidvalidity) != id;
	return node_read_end(&txn) && empty;
}

bool shown_allows_mailbox(const struct node *node, struct store_txn *txn,
			  uint64_t mailbox)
{
	enum mailgroup_marker_state marker =
		mailgroup_marker_get(txn, mailbox).state;
	struct mailgroup_mailbox row;

	if (marker != MAILGROUP_MARKER_NONE)
		return marker <= MAILGROUP_MARKER_LEFT;
	if (mailgroup_mailbox_get(txn, mailbox, &row))
		return !row.adoption.partial;
	return MUTANT("unknown_is_empty") || began_empty(node, mailbox);
}

void shown_encode(const struct node *node, struct buf *out)
{
	const struct proposer *proposer = node_proposer(node, 0);

	for (unsigned i = 0; proposer; i++) {
		pack_u32(out, proposer->options.group);
		pack_u64(out, shown_index(node, proposer->options.group));
		proposer = remotes_proposer_at(node->remotes, i);
	}
}

uint64_t shown_find(struct slice file, uint32_t group)
{
	struct unpack in = unpack_of(file);

	while (in.rest.len > 0 && unpack_ok(&in)) {
		uint32_t listed = unpack_u32(&in);
		uint64_t index = unpack_u64(&in);

		if (listed == group)
			return index;
	}
	return 0;
}
