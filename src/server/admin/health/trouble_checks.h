/*
 * The conditions that a node checks itself for (troubles.h), and their
 * remedies. They run on the main loop and never block.
 */
#ifndef SERVER_TROUBLE_CHECKS_H
#define SERVER_TROUBLE_CHECKS_H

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

struct trouble_check {
	const char *kind;
	trouble_check_fn *run;
	const char *remedy;
};

extern const struct trouble_check trouble_checks[];
extern const size_t trouble_check_count;

#endif
