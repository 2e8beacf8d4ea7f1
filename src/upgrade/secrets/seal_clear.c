/*
 * The converter of seal_clear.h.
 */
#include "upgrade/secrets/seal_clear.h"

#include "cluster/directory/secrets/secrets.h"
#include "node/flow/sealing.h"

#define LIST_FULL (COMMAND_MAX / 2) /* bytes; any further secret would fit */

struct batch {
	const struct node *node;
	struct store_txn *txn;
	struct buf list;
	enum err err;
};

static bool add_secret(void *arg, const struct secret *secret)
{
	struct batch *batch = arg;
	struct secret sealed = *secret;
	struct buf value = { 0 };

	if (sealed_is(secret->value))
		return true;
	batch->err =
		sealing_seal(batch->node, batch->txn, secret->value, &value);
	sealed.value = buf_slice(&value);
	if (!batch->err)
		batch->err = secrets_list_add(sealed, &batch->list);
	buf_fini(&value);
	return !batch->err && batch->list.len < LIST_FULL;
}

enum err upgrade_seal_clear(const struct node *node, struct store_txn *txn,
			    struct buf *command)
{
	struct directory_secrets_edit edit = { .action = SECRETS_SEAL };
	struct batch batch = { .node = node, .txn = txn };

	(void)secrets_visit(txn, add_secret, &batch);
	edit.sealed = buf_slice(&batch.list);
	if (!batch.err)
		batch.err =
			edit.sealed.len > 0
				? directory_secrets_edit_encode(&edit, command)
				: ERR_END;
	buf_fini(&batch.list);
	return batch.err;
}
