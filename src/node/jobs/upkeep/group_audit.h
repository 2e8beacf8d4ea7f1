/*
 * The audit of one mail group: a walk over its messages that corrects its table
 * of missing bodies. Used by body_audit.c, on the main loop.
 */
#ifndef NODE_JOBS_GROUP_AUDIT_H
#define NODE_JOBS_GROUP_AUDIT_H

#include "node/core/node.h"

/* Why a body is looked for. If no message has it, its row is removed. */
enum audit_reason {
	AUDIT_DAMAGED,     /* the store has found it so */
	AUDIT_NOT_FOUND,   /* no replica has it: that is damage too */
	AUDIT_UNREACHABLE, /* a replica that may have it does not answer */
};

/* Shared by the groups of a node, which walk one at a time. */
struct audit_turn {
	bool taken;
	bool stopped;
	unsigned active; /* groups with a request under way */
	void (*ended)(struct audit_turn *turn);
};

struct audit_work {
	bool all;      /* every message's body is looked up */
	bool suspects; /* the table may lack damaged bodies */
	struct buf candidates;
};

struct group_audit {
	struct list link; /* the caller's */
	struct node_group *group;
	struct replica *replica;
	bool found_damage; /* as opposed to bodies that a new replica awaits */
	bool was_witness;  /* it is one, or has not had all bodies since */

	/*
	 * On a witness: it may have bodies from its time as a full replica, and
	 * the other voters have not read theirs since. witness.c clears it.
	 */
	bool unread;

	/* private */
	struct audit_turn *turn;
	struct audit_work next;
	struct audit_walk *walk; /* NULL: idle */
	bool was_damaged;
	uint64_t doubted; /* a witness may have lost bodies up to this index */
	uint64_t retry_at_ms;
	uint64_t rested_at_ms; /* work that is not urgent waits until then */
};

struct group_audit *group_audit_new(struct node_group *group,
				    struct audit_turn *turn);

/* When no group is active. */
void group_audit_free(struct group_audit *audit);

/* Work for the next walk. */
void group_audit_add(struct group_audit *audit, const struct sha256 *hash,
		     enum audit_reason reason);
void group_audit_add_all(struct group_audit *audit);

/* Starts what is due. */
void group_audit_advance(struct group_audit *audit);

/* May the table still lack damaged bodies? */
bool group_audit_suspects(const struct group_audit *audit);

#endif
