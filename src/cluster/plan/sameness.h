/*
 * Have the replicas of a group the same state? The scrub has left in each what
 * it found (scrub.h), and nodes report it; here it is compared. Only what
 * was found at one index of the log is.
 *
 * Pure.
 */
#ifndef CLUSTER_SAMENESS_H
#define CLUSTER_SAMENESS_H

#include "cluster/plan/plan.h"

enum sameness {
	SAMENESS_UNKNOWN, /* nobody to compare it with, or not yet */
	SAMENESS_GOOD,    /* most voters have it */
	SAMENESS_WRONG,   /* most voters have another one: it is to go */
	SAMENESS_DISPUTED /* others differ, and no majority agrees */
};

/*
 * Of one of the group's replicas. Those that would be left without the wrong
 * ones are heard, and a majority.
 */
enum sameness sameness_of(const struct plan_group *group,
			  const struct plan_replica *replica);

/*
 * A wrong state is made anew. If it is wrong again each time, whatever makes it
 * so lasts: a bug, or memory that fails. Then it stays, and somebody has to
 * see.
 */
#define SAMENESS_REBUILDS_MAX 2 /* in a row */

/* Of a node's copy of a group, whichever replica it was; zeroed: none. */
struct sameness_past {
	uint64_t wrong_index; /* of the last scrub that found it wrong */
	unsigned wrong_count; /* scrubs in a row */
};

/* Is the copy to go? `index` is that of the scrub; it may be told again. */
bool sameness_condemns(struct sameness_past *past, enum sameness sameness,
		       uint64_t index);

/* "wrong", for JSON. */
const char *sameness_name(enum sameness sameness);

#endif
