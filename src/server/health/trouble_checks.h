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

const struct trouble_facts *trouble_facts(const struct node *node);

/* Describes the problem in `out`, or leaves it empty. */
typedef void trouble_check_fn(const struct node *node, struct buf *out);

/* At most one function is set. */
struct trouble_finder {
	trouble_check_fn *of_node;    /* uses no disk */
	trouble_check_fn *of_cluster; /* reads the directory */
	bool is_basic; /* also while the node awaits an upgrade */
};

/* In the order of trouble_kinds. */
extern const struct trouble_finder trouble_finders[];

#endif
