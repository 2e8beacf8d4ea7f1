/*
 * What a node reports to all members while something is wrong with its links,
 * or it cannot serve all groups. Without a report, nothing is. Pure.
 */
#ifndef CLUSTER_LINK_REPORT_H
#define CLUSTER_LINK_REPORT_H

#include "cluster/plan/links/link_judge.h"
#include "cluster/plan/wiring.h"

/* In `unserved`: the directory is out of reach, and with it every group. */
#define LINK_UNSERVED_ALL UINT32_MAX

struct link_entry {
	uint32_t node;
	enum link_state state;
};

struct link_report {
	uint32_t unserved; /* groups that the node cannot write to */
	/* Of each link that the roles give the node. */
	struct link_entry links[WIRING_LINKS_MAX];
	uint64_t count;
};

/* NULL: the roles give no such link, or `report` is NULL. */
const struct link_entry *link_report_find(const struct link_report *report,
					  uint32_t node);

/* Is there anything to report? */
bool link_report_is_needed(const struct link_report *report);

/* Appends to `out`. */
void link_report_encode(const struct link_report *report, struct buf *out);

/* ERR_SYNTAX, ERR_LIMIT, ERR_INVALID, ERR_VERSION. */
must_use enum err link_report_decode(struct slice in,
				     struct link_report *report_r);

#endif
