/*
 * What makes nodes refuse ordinary work (cluster/plan/trouble.h).
 *
 * A node checks itself twice a second, logs what has changed, and reports its
 * troubles to the other nodes, so that `murderctl status` shows them anywhere.
 * While its disk is full it has expunged mail reclaimed (upkeep.h).
 *
 * All calls are made on the main loop.
 */
#ifndef SERVER_HEALTH_TROUBLES_H
#define SERVER_HEALTH_TROUBLES_H

#include <stdbool.h>
#include <stdint.h>

#include "base/slice.h"
#include "cluster/plan/needs.h"
#include "cluster/plan/trouble.h"
#include "node/core/body_volume.h"

struct node;
struct plan_cluster;
struct troubles;

extern const struct job_type troubles_job; /* sets server->troubles */
extern const struct job_type disk_space_job;

/* The listeners could not be opened. `why` is copied. */
void troubles_cannot_listen(struct troubles *troubles, const char *why);

/* Free bytes in the data directory, as last measured; UINT64_MAX: unknown. */
struct volume_space troubles_disk_free(const struct troubles *troubles);

/* A thread for reading tables, so that status does not wait for a worker. */
struct executor *troubles_executor(const struct troubles *troubles);

/* Another kind of report has arrived from `node`, so it is running. */
void troubles_note_running(struct troubles *troubles, uint32_t node);

/* A report has arrived from `node`. */
void troubles_take(struct troubles *troubles, uint32_t node, struct slice in);

/* Has another node reported lately? Else its troubles are unknown. */
bool troubles_are_known(struct troubles *troubles, uint32_t node);

/*
 * The troubles of `node`: this node's as of now, another's as last reported.
 * The list is valid until the next call of any function here.
 */
void troubles_get(struct troubles *troubles, uint32_t node,
		  struct trouble_list *list_r);

/* Sets each member's `offers` and `hindrance`. */
void troubles_fill(struct troubles *troubles, struct plan_cluster *cluster);

/* Does any member listen for it? One that has not reported yet may. */
bool troubles_may_offer(struct troubles *troubles, enum need need);

#endif
