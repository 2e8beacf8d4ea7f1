/*
 * The conditions that a node checks itself for (troubles.h), by the rows of
 * troubles.def. They run on the main loop and never block.
 */
#ifndef SERVER_HEALTH_TROUBLE_CHECKS_H
#define SERVER_HEALTH_TROUBLE_CHECKS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "node/core/body_volume.h"

struct node;

/* What the checks cannot read from the node. */
struct trouble_facts {
	struct volume_space disk_free;
	struct buf listen_error; /* empty: none */
	uint64_t overdue_ms;     /* age of a measurement that hangs; 0: none */
};

/* Describes the problem in `out`, or leaves it empty. Uses no disk. */
typedef void trouble_check_fn(const struct node *node,
			      const struct trouble_facts *facts,
			      struct buf *out);

/* The same for a trouble that the directory records. */
typedef void trouble_record_fn(const struct node *node, struct buf *out);

/* At most one function is set. */
struct trouble_finder {
	trouble_check_fn *of_node;
	trouble_record_fn *of_cluster;
	bool is_basic; /* `of_node` also runs while the node awaits an upgrade
			*/
};

/* In the order of trouble_kinds. */
extern const struct trouble_finder trouble_finders[];

#endif
