/*
 * The reply to a witness (peer_frontiers.h).
 */
#include "node/control/peer_frontiers.h"

#include "base/mem.h"
#include "base/panic.h"
#include "node/control/reports.h"
#include "node/core/node.h"
#include "node/core/node_peers.h"
#include "node/jobs/upkeep/group_audit.h"

/* The last report of a former witness may be from before it released bodies. */
static void add_group(const struct node_group *group, struct report *reply)
{
	struct report_group own;

	if (group->audit && !group->audit->was_witness &&
	    reports_find(group->node->reports, group->number, group->raft_id,
			 &own))
		reply->groups[reply->group_count++] = (struct report_group){
			.group = own.group,
			.raft_id = own.raft_id,
			.frontier = own.frontier,
		};
}

void peer_frontiers_on_request(struct node *node, uint32_t from,
			       struct slice payload)
{
	struct report reply = { .node = node->identity.node,
				.feature_level = own_feature_level() };
	unsigned count = node->group_count;
	struct buf out = { 0 };
	size_t sent = 0;

	if (node->is_witness || payload.len != sizeof(uint64_t))
		return;
	reply.groups = mem_zalloc(count, sizeof(*reply.groups));
	for (unsigned i = 1; i < count; i++)
		add_group(node_group(node, i), &reply);
	while (sent < reply.group_count) {
		size_t encoded;

		buf_set(&out, payload);
		encoded = report_encode(&reply, sent, &out);
		MUST(encoded > 0);
		sent += encoded;
		node_peers_tell(node, from, TOLD_FRONTIERS, buf_slice(&out));
	}
	buf_fini(&out);
	mem_free(reply.groups);
}
