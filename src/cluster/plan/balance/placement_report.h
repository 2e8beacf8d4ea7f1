/*
 * What a node sends the others for placement: its disk, the sizes of the groups
 * that it leads and, from the directory's leader, the progress. Pure.
 */
#ifndef CLUSTER_PLACEMENT_REPORT_H
#define CLUSTER_PLACEMENT_REPORT_H

#include "base/arena.h"
#include "base/buf.h"
#include "base/err.h"

/* On the wire. */
enum placement_state {
	PLACEMENT_UNKNOWN = 0, /* the sender does not lead the directory */
	PLACEMENT_AT_REST = 1,
	PLACEMENT_MOVING = 2,
	PLACEMENT_HELD = 3,     /* it is off or paused */
	PLACEMENT_SETTLING = 4, /* members, groups or users have just changed */
	PLACEMENT_BLOCKED = 5,  /* by a node or a group that is not healthy */
	PLACEMENT_ABANDONED = 6, /* a move was given up a short time ago */
};

struct placement_progress {
	enum placement_state state;
	uint32_t moves; /* that are left, with those under way */
	uint32_t under_way;
	uint64_t bytes; /* of `moves` */
};

struct placement_size {
	uint32_t group;
	uint64_t bytes;
};

struct placement_report {
	uint64_t used_bytes;
	uint64_t free_bytes; /* above the reserve; UINT64_MAX: unknown */
	struct placement_progress progress;
	struct placement_size *sizes;
	size_t size_count;
};

/* Appends to `out`. */
void placement_report_encode(const struct placement_report *report,
			     struct buf *out);

/* The sizes are in the arena; no group is above DIRECTORY_GROUPS_MAX. */
must_use enum err placement_report_decode(struct slice in, struct arena *arena,
					  struct placement_report *report_r);

#endif
