/*
 * The bodies of all messages in disk order, for the scrub of a large store.
 * In the order of the messages, each body would cost a seek. On a worker.
 */
#ifndef NODE_SCRUB_ORDER_H
#define NODE_SCRUB_ORDER_H

#include "node/bodies/repair.h"

/* A store with fewer bodies is scrubbed in the order of the messages. */
#define SCRUB_ORDER_MIN 100000

/* A repair_place with this group has a segment number in `mailbox`. */
#define SCRUB_ORDER_GROUP UINT32_MAX

struct scrub_order;

/* Leaves out the segments before `segment`. `config` is borrowed. */
struct scrub_order *scrub_order_new(const struct repair_config *config,
				    uint64_t segment);

/* `*orderp` may be NULL. */
void scrub_order_free(struct scrub_order **orderp);

/*
 * The next names, at most REPAIR_SLICE; none while the messages are still being
 * listed. A scrub that resumes at `*segment_r` gets these names again.
 *
 * ERR_END: these are the last; ERR_FULL, ERR_IO: of the temporary file.
 */
must_use enum err scrub_order_next(struct scrub_order *order,
				   struct repair_name *names, unsigned *count_r,
				   uint64_t *segment_r);

#endif
