/*
 * Requests for read checks (last_copy.h). A request is the group (u32) and the
 * token (u64). The reply repeats it. The planner's token is the epoch of the
 * group's record.
 */
#include "node/control/last_copy.h"

#include <string.h>

#include "base/pack.h"
#include "cluster/plan/plan_rules.h"
#include "node/control/reports.h"
#include "node/core/node.h"
#include "node/core/node_peers.h"
#include "node/jobs/upkeep/body_audit.h"

#define MESSAGE_SIZE 12
#define REPLY_SIZE (sizeof(uint32_t) + MESSAGE_SIZE) /* with its sender */
#define REPLIES_MAX (PLAN_READERS_MAX * DIRECTORY_GROUPS_MAX)

/* A body that the replica still waits for has not been read. */
static bool has_read(struct node *node, uint32_t number, uint64_t token)
{
	const struct node_group *group = node_group_find(node, number);
	uint64_t index = body_audit_read_index(node->audit, number, token);
	struct report_group own;

	return index > 0 &&
	       reports_find(node->reports, number, group->raft_id, &own) &&
	       own.frontier >= index;
}

static bool has_replied(struct node *node,
			const struct last_copy_replies *replies,
			uint32_t reader, const struct plan_step *step)
{
	struct buf reply = { 0 };
	bool replied = false;

	pack_u32(&reply, reader);
	pack_u32(&reply, step->group);
	pack_u64(&reply, step->epoch);
	for (size_t at = 0; at < replies->list.len; at += REPLY_SIZE)
		replied |= memcmp(replies->list.data + at, reply.data,
				  REPLY_SIZE) == 0;
	/* Another reader may take longer, and a reply lasts for one round. */
	node_peers_tell(node, reader, TOLD_LAST_COPY_ASKED,
			slice_from(buf_slice(&reply), sizeof(reader)));
	buf_fini(&reply);
	return replied;
}

bool last_copy_allows(struct node *node,
		      const struct last_copy_replies *replies,
		      const struct plan_cluster *cluster,
		      const struct plan_step *step)
{
	bool allowed = true;

	for (unsigned i = 0; i < step->reader_count; i++) {
		const struct plan_member *reader =
			plan_member_find(cluster, step->readers[i]);

		if (reader->node == node->identity.node)
			allowed &= has_read(node, step->group, step->epoch);
		else
			allowed &=
				has_replied(node, replies, reader->node, step);
	}
	return allowed;
}

void last_copy_take_reply(struct last_copy_replies *replies, uint32_t from,
			  struct slice payload)
{
	if (payload.len != MESSAGE_SIZE ||
	    replies->list.len / REPLY_SIZE >= REPLIES_MAX)
		return;
	pack_u32(&replies->list, from);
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
	uint64_t token = unpack_u64(&in);

	if (unpack_end(&in) && has_read(node, group, token))
		node_peers_tell(node, from, TOLD_LAST_COPY_READ, payload);
}
