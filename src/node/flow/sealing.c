/*
 * The users' side of the secrets key (sealing.h). server/certificate/secrets/
 * has the other: it sees node->key_wanted_ms, and clears it when it is done.
 */
#include "node/flow/sealing.h"

#include "base/fault.h"
#include "base/text/base64.h"
#include "cluster/directory/accounts/two_factor.h"
#include "cluster/directory/secrets/secrets.h"
#include "node/core/node.h"

#define POLL_MS 20

/* NULL: no secret may be sealed now. */
static const struct sealer_key *safe_key(const struct node *node,
					 struct store_txn *txn)
{
	const struct sealer_key *own = sealer_key(&node->sealer);
	struct secrets_key key;

	secrets_key_read(txn, &key);
	return own && sha256_eq(&own->digest, &key.digest) &&
			       secrets_key_is_safe(&key)
		       ? own
		       : NULL;
}

enum err sealing_seal(const struct node *node, struct store_txn *txn,
		      struct slice plain, struct buf *out)
{
	const struct sealer_key *key;

	if (!node_has(node, FEATURE_SEALED_SECRETS)) {
		buf_add_slice(out, plain);
		return ERR_NONE;
	}
	key = safe_key(node, txn);
	if (!key)
		return ERR_UNAVAILABLE;
	sealer_seal(key, node->random, plain, out);
	return ERR_NONE;
}

/* An older level gets random text, of the length that a second factor needs. */
void sealing_add_lost(const struct node *node, struct buf *out)
{
	uint8_t bytes[TWO_FACTOR_SECRET_SIZE / 4 * 3];

	if (node_has(node, FEATURE_SEALED_SECRETS)) {
		sealed_add_lost(out);
		return;
	}
	node->random->fill(node->random, bytes, sizeof(bytes));
	base64_encode(slice_of(bytes, sizeof(bytes)), out);
}

enum err sealing_open(const struct sealer *sealer, struct store_txn *txn,
		      struct slice stored, struct buf *out)
{
	if (sealer_open(sealer, stored, out))
		return ERR_NONE;
	return secret_is_lost(txn, stored) ? ERR_GONE : ERR_UNAVAILABLE;
}

/* ---- the wait ---- */

static enum err read_key(struct flow *flow, struct store_txn *txn)
{
	return safe_key(flow->node, txn) ? ERR_NONE : ERR_UNAVAILABLE;
}

/* All waits share one deadline, so requests do not queue for a dead node. */
static struct flow_next look(struct flow *flow)
{
	struct node *node = flow->node;
	uint64_t now_ms = flow_now_ms(flow) | 1;
	uint64_t since_ms = atomic_load(&node->key_wanted_ms);
	enum err err;

	if (!node_has(node, FEATURE_SEALED_SECRETS))
		return flow_end(flow, ERR_NONE);
	if (atomic_load(&node->is_witness))
		return flow_end(flow, ERR_DENIED);
	err = flow_read(flow, 0, read_key);
	if (since_ms == 0 && err) {
		atomic_store(&node->key_wanted_ms, now_ms);
		node_announce(&node->events, NODE_EVENT_KEY_WANTED);
	} else if (since_ms == 0 || node->stopping ||
		   now_ms >
			   since_ms + TUNED(sealing_wait_ms, SEALING_WAIT_MS)) {
		return flow_end(flow, err);
	}
	return flow_delay(flow, POLL_MS, 0);
}

static const struct flow_step steps[] = {
	{ "look for the key", look, THEN(0) },
};

const struct flow_table sealing_wait =
	FLOW_TABLE("the wait for the secrets key", steps);
