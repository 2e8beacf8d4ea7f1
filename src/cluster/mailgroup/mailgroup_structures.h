/*
 * STRUCTURES replaces cached MIME structures that an earlier release has made,
 * or adds those that did not fit the command of their messages. Clients see no
 * change, as readers have parsed those messages until then.
 */
#ifndef CLUSTER_MAILGROUP_STRUCTURES_H
#define CLUSTER_MAILGROUP_STRUCTURES_H

#include "cluster/mailgroup/mailgroup_command.h"

#define MAILGROUP_STRUCTURES_MAX 100 /* of one command */

struct mailgroup_structure {
	uint64_t mailbox;
	uint32_t uid;
	struct sha256 hash;
	struct slice structure; /* empty: too large to be cached */
};

/* What all structures of a group have. Each includes the one before. */
enum mailgroup_structures_state {
	MAILGROUP_STRUCTURES_UNKNOWN,
	MAILGROUP_STRUCTURES_PARTS,
	MAILGROUP_STRUCTURES_FIELDS, /* needs FEATURE_LISTED_FIELDS */
};

/* A message that is gone or has another body is skipped. */
struct mailgroup_structures {
	const struct mailgroup_structure *items;
	size_t count;
	uint8_t reached; /* enum mailgroup_structures_state */
};

/* The highest that a command has `reached`. */
enum mailgroup_structures_state
mailgroup_structures_state(struct store_txn *txn);

/*
 * Moves `item` to the group's next message; zeroed, it is before the first. The
 * structure is borrowed from `txn`. False: there is none.
 */
bool mailgroup_structure_next(struct store_txn *txn,
			      struct mailgroup_structure *item);

#endif
