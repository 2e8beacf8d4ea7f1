/*
 * The steps of a copy inside the group (mailgroup_copy.c), for the mail group's
 * own files. Only the last one writes.
 */
#ifndef CLUSTER_MAILGROUP_COPYING_H
#define CLUSTER_MAILGROUP_COPYING_H

#include "cluster/mailgroup/mailgroup_apply.h"
#include "cluster/mailgroup/mailgroup_hold.h"

struct copied {
	uint32_t uid;                 /* at the source */
	struct mailgroup_state state; /* keywords as in the target */
};

struct copying {
	struct mailgroup_box source; /* read only, unless MOVE expunges */
	struct mailgroup_box target;
	struct copied *messages; /* in the arena */
	uint32_t count;
	uint64_t octets;
	struct mailgroup_left_out left_out;
	struct mailgroup_removal removal; /* of the copies */
	bool move;
	bool same_time;    /* the copies keep their saved_ms and removal */
	bool same_uids;    /* and their UIDs */
	bool left_claimed; /* MOVE has left some that others have claimed */
	uint64_t heir;     /* RESTORE: gets the former owner's \Seen, or 0 */
};

must_use enum err copying_open(struct mailgroup_apply *a, struct copying *c,
			       uint64_t source,
			       const struct mailgroup_target *target);

/* Those of `uids` that exist. */
void copying_choose(struct mailgroup_apply *a, struct copying *c,
		    const struct uidset *uids);

/* What a hold counts for those. */
static inline uint64_t copying_weight(const struct copying *c)
{
	return mailgroup_hold_weight(c->octets, c->count);
}

/* Keywords by the source's numbers become those by the target's. */
must_use enum err copying_map_keywords(struct mailgroup_apply *a,
				       struct copying *c);

/* Prepares copies in a kept mailbox. Keywords that do not fit are left out. */
must_use enum err copying_keep_look(struct mailgroup_apply *a,
				    struct copying *c);

void copying_write(struct mailgroup_apply *a, bool move, struct copying *c,
		   struct mailgroup_copy_result *result);

#endif
