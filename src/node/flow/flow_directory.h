/*
 * What many flows do with the directory.
 */
#ifndef NODE_FLOW_FLOW_DIRECTORY_H
#define NODE_FLOW_FLOW_DIRECTORY_H

#include "node/flow/flow.h"

/* A whole step: flow_read_index of the directory. Its THEN names one step. */
struct flow_next flow_refresh(struct flow *flow);

/* flow_read of the directory, as with flow_on_worker. */
must_use struct flow_next flow_read_on_worker(struct flow *flow, uint64_t user,
					      flow_reader *reader,
					      unsigned next);

#endif
