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

#define TOKEN_LIFE_S (12 * 3600) /* RFC 8292 allows twice as long */

struct slice push_identity(struct store_txn *txn)
{
	struct slice value;

	return annotation_find(txn, ANNOTATION_SERVER, ANNOTATION_SHARED,
			       SLICE_LIT(ANNOTATION_PUSH_IDENTITY), &value)
		       ? value
		       : SLICE_NONE;
}

bool push_wants_identity(const struct node *node)
{
	return node->settings->jmap_push_hosts.count > 0;
}

struct slice push_public_key(const struct node *node, struct store_txn *txn,
			     struct arena *arena)
{
	struct buf text = { 0 };
	struct slice key;

	if (push_wants_identity(node))
		web_push_add_public_key(push_identity(txn), &text);
	key = arena_slice(arena, buf_slice(&text));
	buf_fini(&text);
	return key;
}

struct flow_next push_propose_identity(struct flow *flow, unsigned next)
{
	struct annotation_change change = { .name = SLICE_LIT(
						    ANNOTATION_PUSH_IDENTITY) };
	struct directory_annotate command = { .mailbox = ANNOTATION_SERVER };
	struct buf identity = { 0 }, changes = { 0 };
	enum err err;

	web_push_make_identity(&identity);
	change.value = buf_slice(&identity);
	MUST(!annotation_change_add(&change, &changes));
	command.changes = buf_slice(&changes);
	err = directory_annotate_encode(&command, flow_command(flow));
	secret_fini(&identity);
	secret_fini(&changes);
	return flow_propose(flow, 0, DIRECTORY_ANNOTATE, err, next);
}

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
