/*
 * Answers a backup's requests for mail from this node's disks. The requests are
 * listed in docs/design/backup.md. Both functions block: call them on a worker.
 */
#ifndef SERVER_BACKUP_MAIL_READ_H
#define SERVER_BACKUP_MAIL_READ_H

#include <jansson.h>

#include "server/mail/query/query.h"
#include "store/tables/env.h"

/*
 * "status", "state", "rows" and "vacation"; appends JSON. ERR_MOVED: the
 * mailbox is in another group; ERR_GONE: it was deleted; ERR_SYNTAX.
 */
must_use enum err mail_read_tables(struct store_txn *txn, const json_t *request,
				   struct buf *out);

/*
 * "bodies"; appends 1 and the bytes for each piece, or 0 if it is not here.
 * With "defer", one that only the object store has is BACKUP_PIECE_DEFERRED.
 */
must_use enum err mail_read_bodies(struct query_run *run,
				   const json_t *request);

#endif
