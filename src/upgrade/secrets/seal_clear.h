/*
 * Seals the secrets that the directory has in clear, from the time before
 * FEATURE_SEALED_SECRETS.
 */
#ifndef UPGRADE_SEAL_CLEAR_H
#define UPGRADE_SEAL_CLEAR_H

#include "node/flow/flow.h"

/*
 * Encodes a SECRETS_EDIT for some of them, after sealing_wait. It may read all
 * users, so call it on a worker. ERR_END: there are none.
 */
must_use enum err upgrade_seal_clear(const struct node *node,
				     struct store_txn *txn,
				     struct buf *command);

#endif
