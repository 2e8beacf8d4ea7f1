/*
 * Which foreign mailboxes are shared with whom: the node's in-memory
 * counterpart of the directory's by_acl table, which leaves them out.
 *
 * It is built by the first LIST that needs it and then follows the directory's
 * change table. A cluster without backends never builds it.
 */
#ifndef SERVER_IMAP_FOREIGN_SHARES_H
#define SERVER_IMAP_FOREIGN_SHARES_H

#include "base/buf.h"
#include "node/settings/settings.h"
#include "store/tables/env.h"

struct foreign_shares;

struct foreign_shares *foreign_shares_new(const struct settings *settings);
void foreign_shares_free(struct foreign_shares **sharesp);

/*
 * Appends the internal names, each ended by a 0 byte, of the foreign mailboxes
 * that give `user`, its groups or "anyone" the lookup right and belong to
 * somebody else. Others may be among them: check the rights. For a worker: it
 * may scan the directory. False: another worker is doing that; try again later.
 */
must_use bool foreign_shares_find(struct foreign_shares *shares,
				  struct store_txn *txn, struct slice user,
				  struct buf *names);

#endif
