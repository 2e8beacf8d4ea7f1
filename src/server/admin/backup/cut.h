/*
 * A cut: the arrivals in all mailboxes of a tree, from one transaction
 * (docs/design/backup.md). Call both functions on a worker.
 */
#ifndef SERVER_BACKUP_CUT_H
#define SERVER_BACKUP_CUT_H

#include <jansson.h>

#include "store/tables/env.h"

/*
 * Appends {"departures":n}, the group's mailgroup_departures. If the request
 * has an earlier value as "since", the answer has "sources":[[mailbox,
 * at_target, number]...] of the departures in between, or "forgotten":true.
 */
void cut_answer_departures(struct store_txn *txn, const json_t *request,
			   struct buf *out);

/*
 * The request has "root", "departures" and "mailboxes": [[id, first UID]...].
 * The answer's "mailboxes" has null for a deleted one, and otherwise a list of
 * {"state", "rows"}. Or the answer is {"refused":...}:
 *
 *   departed  mail may have left the tree since "departures" was read
 *   changed   the mailboxes are not those that have the root's mail
 *   large     there are too many arrivals
 */
must_use enum err cut_answer(struct store_txn *txn, const json_t *request,
			     struct buf *out);

#endif
