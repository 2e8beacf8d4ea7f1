/*
 * Stores and uses the key for push messages (identity.h).
 */
#include "server/protocols/jmap/push/identity.h"

#include "base/panic.h"
#include "base/text/letter_case.h"
#include "cluster/directory/annotation/annotation.h"
#include "io/net/web_push.h"
#include "jmap/steps.h"
#include "node/core/cluster_clock.h"
#include "node/core/node.h"
#include "node/flow/sealing.h"

#define TOKEN_LIFE_S (12 * 3600) /* RFC 8292 allows twice as long */

static struct slice stored_identity(struct store_txn *txn)
{
	struct slice value;

	return annotation_find(txn, ANNOTATION_SERVER, ANNOTATION_SHARED,
			       SLICE_LIT(ANNOTATION_PUSH_IDENTITY), &value)
		       ? value
		       : SLICE_NONE;
}

enum err push_identity(const struct node *node, struct store_txn *txn,
		       struct buf *out)
{
	enum err err =
		sealing_open(&node->sealer, txn, stored_identity(txn), out);

	return err == ERR_GONE ? ERR_NONE : err;
}

bool push_wants_identity(const struct node *node)
{
	return node->settings->jmap_push_hosts.count > 0;
}

struct slice push_public_key(const struct node *node, struct store_txn *txn,
			     struct arena *arena)
{
	struct buf identity = { 0 }, text = { 0 };
	struct slice key;

	if (push_wants_identity(node) && !push_identity(node, txn, &identity))
		web_push_add_public_key(buf_slice(&identity), &text);
	key = arena_slice(arena, buf_slice(&text));
	secret_fini(&identity);
	buf_fini(&text);
	return key;
}

/* ---- a new key ---- */

static enum err encode_identity(struct flow *flow, struct store_txn *txn)
{
	struct annotation_change change = { .name = SLICE_LIT(
						    ANNOTATION_PUSH_IDENTITY) };
	struct directory_annotate command = { .mailbox = ANNOTATION_SERVER };
	struct buf identity = { 0 }, stored = { 0 }, changes = { 0 };
	enum err err;

	web_push_make_identity(&identity);
	err = sealing_seal(flow->node, txn, buf_slice(&identity), &stored);
	change.value = buf_slice(&stored);
	MUST(!annotation_change_add(&change, &changes));
	command.changes = buf_slice(&changes);
	if (!err)
		err = directory_annotate_encode(&command, flow_command(flow));
	secret_fini(&identity);
	secret_fini(&stored);
	secret_fini(&changes);
	return err;
}

enum {
	AWAIT_KEY,
	PROPOSE
};

static struct flow_next await_key(struct flow *flow)
{
	return flow_call(flow, &sealing_wait, PROPOSE);
}

static struct flow_next propose(struct flow *flow)
{
	enum err err = flow_read(flow, 0, encode_identity);

	return err ? flow_end(flow, err)
		   : flow_propose(flow, 0, DIRECTORY_ANNOTATE, err, FLOW_DONE);
}

static const struct flow_step steps[] = {
	[AWAIT_KEY] = { "wait for the secrets key", await_key, THEN(PROPOSE) },
	[PROPOSE] = { "store it", propose, THEN_END },
};

static const struct flow_table table = FLOW_TABLE("a key for push", steps);

struct flow_next push_propose_identity(struct flow *flow, unsigned next)
{
	return flow_call(flow, &table, next);
}

/* ---- signing ---- */

/* RFC 6454: in lower case, and without the default port. */
static json_t *origin_of(const char *host)
{
	struct buf text = { 0 };
	json_t *origin;

	buf_add_str(&text, "https://");
	letter_case_fold(slice_str(host), &text);
	if (slice_has_suffix(buf_slice(&text), SLICE_LIT(":443")))
		text.len -= strlen(":443");
	origin = jmap_text(buf_slice(&text));
	buf_fini(&text);
	return origin;
}

enum err push_authorize(struct node *node, struct slice identity,
			const char *host, struct buf *out)
{
	json_t *claims = json_pack(
		"{so sI so}", "aud", origin_of(host), "exp",
		(json_int_t)(node_time_ms(node) / 1000) + TOKEN_LIFE_S, "sub",
		json_sprintf("mailto:postmaster@%s", node->settings->hostname));
	struct buf text = { 0 };
	enum err err;

	jmap_add_json(claims, &text);
	err = web_push_authorize(identity, buf_slice(&text), out);
	buf_add_octet(out, 0);
	json_decref(claims);
	buf_fini(&text);
	return err;
}
