/*
 * Reads placed bodies into the cache, for the courier (courier_objects.h).
 *
 * The service exists without the setting `objects` too: a body that is placed
 * is then unavailable, but not missing.
 */
#ifndef NODE_OBJECT_READS_H
#define NODE_OBJECT_READS_H

#include "node/core/node.h"

/* Bytes of one request. A larger record takes several. */
#define OBJECT_REQUEST_MAX (32u << 20)

#define OBJECT_MEMORY_MAX (96u << 20) /* bytes of large replies */

/* Bodies that wait for the store. */
#define OBJECT_WANTS_MAX 16384

struct object_reads;

/* On the main loop, after node->courier and node->objects. */
struct object_reads *object_reads_new(struct node *node);
void object_reads_stop(struct object_reads *reads);
bool object_reads_are_busy(const struct object_reads *reads);
void object_reads_free(struct object_reads **readsp);

/* Bytes of records whose bodies one reader may expect in the cache at once. */
uint64_t object_reads_batch_max(const struct node *node);

#endif
