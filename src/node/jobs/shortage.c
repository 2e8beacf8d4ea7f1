/*
 * A group's lack of space, by the reports that its leader has (shortage.h).
 */
#include "node/jobs/shortage.h"

#include "node/core/node.h"
#include "raft/replica/replica_member.h"
#include "raft/replica/replica_report.h"

#define REPORT_AGE_MAX_MS ((uint64_t)10 * REPLICA_REPORT_MS)

static bool is_voter(const struct replica_conf *conf, uint64_t raft_id)
{
	for (unsigned i = 0; i < conf->count; i++)
		if (conf->servers[i].raft_id == raft_id)
			return conf->servers[i].role == REPLICA_VOTER;
	return false;
}

bool shortage_blocks_group(const struct node *node, struct replica *replica)
{
	struct replica_health health[COMPAT_SERVERS_MAX];
	unsigned count = replica_get_health(replica, health, ARRAY_LEN(health));
	/* A body store also refuses bodies when it is damaged. */
	bool any_full = body_store_is_full(node->bodies);
	struct replica_conf conf;
	unsigned refusing = 0;
	unsigned voters = 0;

	replica_get_conf(replica, &conf);
	if (count != conf.count) /* only a leader has all reports */
		return false;
	for (unsigned i = 0; i < count; i++) {
		const struct replica_report *report = &health[i].report;

		if (!is_voter(&conf, health[i].raft_id))
			continue;
		voters++;
		if (health[i].age_ms > REPORT_AGE_MAX_MS ||
		    !(report->full || report->refuses_bodies) ||
		    !node->hooks->counts_as_full(
			    node, (uint32_t)(health[i].raft_id >> 32)))
			continue;
		any_full |= report->full;
		refusing++;
	}
	return any_full && refusing > 0 && voters - refusing <= voters / 2;
}
