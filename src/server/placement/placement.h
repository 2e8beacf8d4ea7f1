/*
 * What every node knows for placement: the nodes' disks, the groups' sizes and
 * the balancer's progress. Nodes send each other their part once a second
 * (placement_report.h). All calls are made on the main loop.
 */
#ifndef SERVER_PLACEMENT_PLACEMENT_H
#define SERVER_PLACEMENT_PLACEMENT_H

#include "cluster/plan/balance/placement_report.h"
#include "cluster/plan/balance/placement_settings.h"

#define PLACEMENT_REPORT_MS 1000

struct node;

extern const struct job_type placement_job;

/* The handler of TOLD_PLACEMENT. */
void placement_take_report(struct node *node, uint32_t from,
			   struct slice payload);

/*
 * Fills all reports into a cluster from plan_load, with disks and sizes. False:
 * the size of a group or the disk of a reachable node is not known yet.
 */
bool placement_fill(const struct node *node, struct plan_cluster *cluster,
		    struct arena *arena);

/* PLACEMENT_UNKNOWN if no balancer has reported lately. */
struct placement_progress placement_progress(const struct node *node);

/* For this node's balancer; PLACEMENT_UNKNOWN: it is not the leader's. */
void placement_set_progress(struct node *node,
			    struct placement_progress progress);

/* Any thread. */
struct placement_switches placement_read_switches(struct store_txn *directory);

#endif
