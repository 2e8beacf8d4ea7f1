/*
 * Vacation records in backups: which senders have had a reply, and until when.
 * They are a JSON array of [HASH, expiry in milliseconds].
 */
#ifndef SERVER_BACKUP_VACATION_H
#define SERVER_BACKUP_VACATION_H

#include "base/buf.h"
#include "store/tables/env.h"

/* `txn` is of the mailbox's group. */
bool vacation_records_exist(struct store_txn *txn, uint64_t mailbox);
void vacation_records_dump(struct store_txn *txn, uint64_t mailbox,
			   struct buf *out);

#endif
