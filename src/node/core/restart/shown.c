/*
 * The indexes that were shown (shown.h). The file lists the group (u32) and the
 * index (u64) of each. Older releases leave it empty, and do not read it.
 */
#include "node/core/restart/shown.h"

#include "base/pack.h"
#include "node/core/node.h"
#include "node/core/remotes.h"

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

bool shown_allows_local(const struct node *node, uint32_t group)
{
	struct replica *replica = node_replica(node, group);
	uint64_t index = shown_index(node, group);

	return replica && replica_applied(replica) >= index;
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
