/*
 * Commits one OBJECT_RECALL: the bodies are then on the disks of a mail group,
 * and no longer placed there. It can be repeated, so no outcome is unknown.
 */
#ifndef SERVER_OBJECTS_BODY_RECALL_H
#define SERVER_OBJECTS_BODY_RECALL_H

#include "base/digest.h"
#include "node/flow/flow.h"

/* Set the first members before each run. It owns nothing between runs. */
struct body_recall {
	uint32_t group;
	uint32_t source; /* the group that has them, on disks or in objects */
	const struct sha256 *hashes;
	size_t count;       /* 1 to MAILGROUP_ROWS_MAX */
	bool skips_witness; /* as save_skip_witness */

	/* private */
	struct flow *flow;
	struct save *save;
};

/* The errors are those of save_commit. */
must_use struct flow_next
body_recall_run(struct flow *flow, struct body_recall *recall, unsigned next);

#endif
