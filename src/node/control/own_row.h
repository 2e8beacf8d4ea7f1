/*
 * This node's own row among the members, kept true: what its program can, which
 * changes when another release is started, and where other nodes reach it.
 *
 * The cluster's feature level follows when all members can more (plan.h). It
 * never sinks: a program that cannot what the cluster does must not take part,
 * as it would meet commands that it does not know.
 *
 * While the level is held, the row has the cluster's level (upgrade.h).
 *
 * On the main loop.
 */
#ifndef SERVER_OWN_ROW_H
#define SERVER_OWN_ROW_H

#include <stdbool.h>
#include <stdint.h>

#include "cluster/directory/directory.h"

struct node;
struct own_row;

struct own_row *own_row_new(struct node *node);

/*
 * The row as the directory has it now, and the cluster's feature level; to be
 * called whenever one of them may have changed.
 */
void own_row_look(struct own_row *own, const struct directory_member *row,
		  uint32_t cluster_level);

void own_row_stop(struct own_row *own);
bool own_row_is_busy(const struct own_row *own);
void own_row_free(struct own_row **ownp);

#endif
