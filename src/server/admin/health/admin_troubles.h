/*
 * The troubles of all nodes (troubles.h), as `murderctl status` shows them.
 */
#ifndef SERVER_ADMIN_TROUBLES_H
#define SERVER_ADMIN_TROUBLES_H

#include <jansson.h>

#include "base/buf.h"
#include "cluster/plan/plan.h"

struct node;

/*
 * An array of {node, name, kind, problem, remedy, severity, holds_upgrade,
 * page}, this node's first. `cluster` may be empty. On the main loop.
 */
json_t *admin_troubles_json(struct node *node,
			    const struct plan_cluster *cluster);

/*
 * For the verdict: "n2: the disk is full (and 1 more)". It names a cause if the
 * array has one; true: it has only consequences. Not for an empty array.
 */
bool admin_troubles_summary(const json_t *troubles, struct buf *out);

/* Two lines for each: the problem and its remedy. */
void admin_troubles_print(const json_t *troubles, struct buf *out);

/* An array of {kind, nodes, text}, one for each trouble_note that is seen. */
json_t *admin_notes_json(struct node *node, const struct plan_cluster *cluster);

/* An array of {node, name, check, state, text, values}, of monitor.checks. */
json_t *admin_checks_json(struct node *node,
			  const struct plan_cluster *cluster);

/* A table of them after an empty line, or nothing. */
void admin_checks_print(const json_t *checks, struct buf *out);

#endif
