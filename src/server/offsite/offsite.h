/*
 * The continuous backup of the setting `backup`: one backend runs `murderctl
 * backup --every` as its child, and another takes over when that fails
 * (docs/design/buckets/off-site.md). All calls are made on the main loop.
 */
#ifndef SERVER_OFFSITE_OFFSITE_H
#define SERVER_OFFSITE_OFFSITE_H

#include <jansson.h>

#include "node/core/node.h"

extern const struct job_type offsite_job;

/* TOLD_OFFSITE */
void offsite_take_report(struct node *node, uint32_t from,
			 struct slice payload);

/* Adds "offsite" if any backend has the setting; raises "last_backup_ms". */
void offsite_add_status(const struct node *node, json_t *status);

/* Appends a sentence if the backup is late, on one node of the cluster. */
void offsite_describe_trouble(const struct node *node, struct buf *out);

/* Appends a sentence if this node's child has found files lost or damaged. */
void offsite_describe_damage(const struct node *node, struct buf *out);

/* Appends a sentence if another node runs it, and this one could not. */
void offsite_describe_standby(const struct node *node, struct buf *out);

#endif
