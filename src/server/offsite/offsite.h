/*
 * The continuous backup of the setting `backup`: one backend runs `murderctl
 * backup --every` as its child, and another takes over when that fails
 * (docs/design/buckets/off-site.md). All calls are made on the main loop.
 */
#ifndef SERVER_OFFSITE_OFFSITE_H
#define SERVER_OFFSITE_OFFSITE_H

#include <jansson.h>

#include "node/core/node.h"

struct offsite;

/* Keeps the journal of changes of a replica, or no longer. */
typedef void offsite_keeper(struct store_txn *txn, uint32_t group,
			    bool is_kept);

struct offsite *offsite_new(struct node *node, offsite_keeper *keep_journal);
void offsite_stop(struct offsite *offsite);
bool offsite_is_busy(const struct offsite *offsite);
void offsite_free(struct offsite **offsitep);

/* TOLD_OFFSITE */
void offsite_take_report(struct node *node, uint32_t from,
			 struct slice payload);

/* Adds "offsite" if any backend has the setting; raises "last_backup_ms". */
void offsite_add_status(const struct offsite *offsite, json_t *status);

/* Appends a sentence if the backup is late, on one node of the cluster. */
void offsite_describe_trouble(const struct offsite *offsite, struct buf *out);

/* Appends a sentence if this node's child has found files lost or damaged. */
void offsite_describe_damage(const struct offsite *offsite, struct buf *out);

/* Appends a sentence if another node runs it, and this one could not. */
void offsite_describe_standby(const struct offsite *offsite, struct buf *out);

#endif
