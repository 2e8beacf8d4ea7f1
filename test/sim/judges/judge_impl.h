/*
 * What judge.c and the other judges share.
 */
#ifndef TEST_SIM_JUDGE_IMPL_H
#define TEST_SIM_JUDGE_IMPL_H

#include "judge.h"

#define JUDGE_GROUPS_MAX 64

/* A replica that is there, while it runs. */
void judge_log(struct world *world, unsigned node, struct replica *replica,
	       const struct replica_status *status);
void judge_bodies(struct world *world, unsigned node, struct replica *replica,
		  const struct replica_status *status);
void judge_reads(struct world *world, unsigned node, struct replica *replica,
		 const struct replica_status *status);

void judge_quiet(struct world *world, unsigned node, struct replica *replica);

/* The group begins anew. */
void judge_log_forget(uint32_t group);
void judge_reads_forget(uint32_t group);

/* judge_member.c: of a replica that leads. */
void judge_member(uint32_t group, struct replica *leader);

/* The body is inline, and the node's log reaches its entry. */
bool judge_has_logged(const struct world_node *own, const struct sha256 *hash);

/* One of the node's replicas says that the body is in an object. */
bool judge_has_placed(const struct world_node *own, const struct sha256 *hash);

#endif
