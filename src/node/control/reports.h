/*
 * What the nodes tell each other of their replicas (report.h): this
 * node's own reports go out twice a second and after a change, those of the
 * others are kept here, the newest of each replica. Who leads a group is known
 * from them everywhere (architecture.md S8: gossip, not state). All calls are
 * made on the main loop.
 */
#ifndef SERVER_REPORTS_H
#define SERVER_REPORTS_H

#include <stdint.h>

#include "base/arena.h"
#include "base/slice.h"
#include "cluster/plan/plan.h"
#include "cluster/plan/report.h"

struct node;
struct node_group;
struct reports;

#define REPORTS_MS 500           /* between two reports of a node */
#define REPORTS_BELIEVED_MS 3000 /* age at which one no longer counts */

/*
 * While `holds` is true for a group, this node does not report that it leads
 * it. The planner then gives a new group no users.
 */
typedef bool reports_hold(const struct node_group *group);
void reports_set_hold(struct reports *reports, reports_hold *holds);

/* A report has come from `node`, as its link proves. */
void reports_take(struct reports *reports, uint32_t node, struct slice octets);

/* TOLD_VERSION, which follows each report: the version of node `from`. */
void reports_take_version(struct node *node, uint32_t from, struct slice text);

/* A report soon: something has changed here. */
void reports_hurry(struct reports *reports);

/* A report at once: who looks next sees this node as it is. */
void reports_now(struct reports *reports);

/*
 * Fills what nodes and leaders report into a cluster that plan_load has made,
 * this node's own included; `since_ms` (monotonic): nobody counts as silent
 * from before it.
 */
void reports_fill(const struct reports *reports, struct plan_cluster *cluster,
		  uint64_t since_ms, struct arena *arena);

/* Raft id of the replica that is said to lead the group; 0: unknown. */
uint64_t reports_leader(const struct reports *reports, uint32_t group);

/*
 * What this very replica has said last, without its servers; false: nothing, or
 * too long ago.
 */
bool reports_find(const struct reports *reports, uint32_t group,
		  uint64_t raft_id, struct report_group *report_r);

/* How long this node has listened. */
uint64_t reports_listened_ms(const struct reports *reports);

/* How long ago the node said something, in milliseconds; UINT64_MAX: never. */
uint64_t reports_age_ms(const struct reports *reports, uint32_t node);

#endif
