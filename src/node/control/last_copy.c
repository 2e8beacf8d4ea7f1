/*
 * The check before a replica becomes the only one (last_copy.h). A request is
 * the group (u32) and the epoch (u64). The reply repeats it.
 */
#include "node/control/last_copy.h"

#include <string.h>

#include "base/pack.h"
#include "cluster/plan/plan_rules.h"
#include "node/core/node.h"
#include "node/core/node_peers.h"
#include "node/jobs/body_audit.h"

#define MESSAGE_SIZE 12

/* The node that the step leaves with the only copy; 0: it does no such thing.
 */
static uint32_t sole_holder(const struct plan_cluster *cluster,
			    const struct plan_step *step)
{
	uint32_t holder = 0;
	uint32_t absent = 0;

	if (step->kind != PLAN_RECORD_DROP || step->group == 0)
		return 0;

	const struct plan_group *group = plan_group_find(cluster, step->group);

	for (unsigned i = 0; i < group->replica_count; i++) {
		const struct plan_replica *replica = &group->replicas[i];
		bool serves = replica->recorded &&
			      replica->state == DIRECTORY_REPLICA_SERVING &&
			      !plan_on_witness(cluster, replica);

		if (replica->raft_id == step->raft_id) {
			if (!serves || !plan_is_healthy(cluster, replica))
				return 0; /* it could repair nothing */
		} else if (serves && !plan_is_healthy(cluster, replica)) {
			absent = replica->node;
		} else if (serves) {
			if (holder)
				return 0;
			holder = replica->node;
		}
	}
	return holder ? holder : absent;
}

bool last_copy_allows(struct node *node,
		      const struct last_copy_replies *replies,
		      const struct plan_cluster *cluster,
		      const struct plan_step *step)
{
	const struct plan_member *holder =
		plan_member_find(cluster, sole_holder(cluster, step));
	struct buf request = { 0 };
	bool replied = false;

	if (!holder || !level_has(holder->supported_level, FEATURE_LAST_COPY))
		return true;
	if (holder->node == node->identity.node)
		return body_audit_has_read(node->audit, step->group,
					   step->epoch);
	pack_u32(&request, step->group);
	pack_u64(&request, step->epoch);
	for (size_t at = 0; at < replies->list.len; at += MESSAGE_SIZE)
		replied |= memcmp(replies->list.data + at, request.data,
				  MESSAGE_SIZE) == 0;
	if (!replied)
		node_peers_tell(node, holder->node, TOLD_LAST_COPY_ASKED,
				buf_slice(&request));
	buf_fini(&request);
	return replied;
}

void last_copy_take_reply(struct last_copy_replies *replies,
			  struct slice payload)
{
	if (payload.len == MESSAGE_SIZE &&
	    replies->list.len / MESSAGE_SIZE < DIRECTORY_GROUPS_MAX)
		buf_add_slice(&replies->list, payload);
}

void last_copy_forget(struct last_copy_replies *replies)
{
	buf_fini(&replies->list);
}

void last_copy_on_request(struct node *node, uint32_t from,
			  struct slice payload)
{
	struct unpack in = unpack_of(payload);
	uint32_t group = unpack_u32(&in);
	uint64_t epoch = unpack_u64(&in);

	if (unpack_end(&in) && body_audit_has_read(node->audit, group, epoch))
		node_peers_tell(node, from, TOLD_LAST_COPY_READ, payload);
}
