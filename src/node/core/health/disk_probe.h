/*
 * Measures the latency of a node's disks, on a thread of its own, so that a
 * queue of other work does not count.
 *
 * A round writes, syncs and reads back one block in each folder that may be a
 * file system of its own. All calls are made on the executor `home`.
 */
#ifndef NODE_HEALTH_DISK_PROBE_H
#define NODE_HEALTH_DISK_PROBE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/task.h"

struct disk_probe;
struct settings;

/* Starts the thread. */
struct disk_probe *disk_probe_new(const struct settings *settings,
				  struct executor *home);
void disk_probe_free(struct disk_probe **probep);

/* Starts a round if one is due. An idle node has fewer. */
void disk_probe_poll(struct disk_probe *probe, bool is_idle);
bool disk_probe_is_busy(const struct disk_probe *probe);

/* The slowest folder of the last round, or the current one if it is slower. */
uint64_t disk_probe_latency_ms(const struct disk_probe *probe);

/* The path of a folder whose probes keep failing. NULL: none. */
const char *disk_probe_failing(const struct disk_probe *probe);

#endif
