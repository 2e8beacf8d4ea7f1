/*
 * Takes work away from a node whose disk is sick (docs/design/health.md).
 *
 * Each node judges its own disk and reports the verdict. A verdict only chooses
 * between replicas that would give the same answer, so a wrong one costs time
 * and never correctness. All calls are made on the main loop unless noted.
 */
#ifndef NODE_HEALTH_DISK_HEALTH_H
#define NODE_HEALTH_DISK_HEALTH_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/slice.h"

struct disk_health;
struct node;

struct disk_health *disk_health_new(struct node *node);
void disk_health_stop(struct disk_health *health);
bool disk_health_is_busy(const struct disk_health *health);
void disk_health_free(struct disk_health *_Atomic *healthp);

/* The handler of TOLD_DISK. */
void disk_health_take(struct node *node, uint32_t from, struct slice payload);

/*
 * Should reads go to other nodes than `peer`? Its disk is sick or full, or it
 * has stopped reporting. NODE_EVENT_AVOIDED_CHANGED follows each change. From
 * any thread.
 */
bool disk_health_avoids(const struct node *node, uint32_t peer);

uint32_t disk_health_latency_ms(const struct disk_health *health);
bool disk_health_is_sick(const struct disk_health *health);

/* Has one disk operation taken DISK_STALL_MS, whatever the peers report? */
bool disk_health_is_stalled(const struct disk_health *health);

/* Describes a disk whose probes fail; appends nothing for another. */
void disk_health_describe_errors(const struct disk_health *health,
				 struct buf *out);

/* The same for a disk that is sick because it is slow. */
void disk_health_describe(const struct disk_health *health, struct buf *out);

#endif
