/*
 * Which snapshots a bucket should have, so that a lost one does not look like a
 * pruned one. Each snapshot names its base. Before a prune deletes any, it
 * writes a census: kept/TIME.RANDOM.json, {"newest":NAME, "kept":[NAME...]}.
 * For ledger.c.
 */
#ifndef BACKUP_BUCKET_CENSUS_H
#define BACKUP_BUCKET_CENSUS_H

#include "backup/bucket/ledger.h"

/* Before the snapshots are listed. False: a file has gone meanwhile. */
must_use bool census_read(struct ledger *ledger);

/* After they were listed. False: a prune has begun meanwhile. */
bool census_is_current(struct ledger *ledger);

/*
 * Sets ledger->lost. `bases` has the snapshots' bases as keys, and `notices` is
 * parsed.
 */
void census_find_lost(struct ledger *ledger, json_t *bases, json_t *notices);

/* Writes a census without the keys of `dropped`, and deletes the older ones. */
must_use bool census_write(struct ledger *ledger, const json_t *dropped);

#endif
