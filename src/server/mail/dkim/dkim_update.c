/*
 * The flow of dkim_update.h. It edits the keys that it has read, and begins
 * again until nothing is left to change. Apply refuses an edit of keys that
 * have changed meanwhile, so any number of nodes may do this at once.
 */
#include "server/mail/dkim/dkim_update.h"

#include "base/text/base64.h"
#include "base/text/idn.h"
#include "base/text/unicode.h"
#include "cluster/access/domains.h"
#include "io/tls/tls_key.h"
#include "node/core/cluster_clock.h"
#include "node/core/node.h"
#include "node/flow/sealing.h"
#include "node/settings/autoconfig_settings.h"
#include "server/accounts/recipient/recipient.h"

#define DAY_MS (24ULL * 60 * 60 * 1000)

void dkim_add_domain(struct slice typed, struct buf *out)
{
	struct buf key = { 0 };

	(void)slice_cut_end(&typed, '.');
	idn_add_key(typed, &key);
	if (ascii_only(buf_slice(&key)) ||
	    /* tidy: allow names: for the DNS, not for an account */
	    !idn_add_other_form(buf_slice(&key), out))
		buf_add_slice(out, buf_slice(&key));
	buf_fini(&key);
}

bool dkim_has_old(struct node *node, const struct dkim_keys *keys)
{
	return keys->old.len > 0 &&
	       node_time_ms(node) < keys->switched_ms + DKIM_OLD_DAYS * DAY_MS;
}

enum err dkim_add_signer(const struct node *node, struct store_txn *txn,
			 const struct dkim_keys *keys, struct buf *out)
{
	const struct dkim_key *key = dkim_is_missing(txn, &keys->current)
					     ? &keys->next
					     : &keys->current;
	struct buf private = { 0 };
	enum err err = key->public.len > 0 ? sealing_open(&node->sealer, txn,
							  key->sealed, &private)
					   : ERR_GONE;

	if (!err) {
		dkim_add_selector(key->public, out);
		buf_add_octet(out, ' ');
		base64_encode(buf_slice(&private), out);
	}
	secret_fini(&private);
	return err;
}

/* ---- the rules ---- */

bool dkim_is_hosted(const struct node *node, struct store_txn *txn,
		    struct slice domain)
{
	return autoconfig_is_host(domain) &&
	       recipient_domain_exists(node->settings, txn, domain);
}

/*
 * Edits the keys, and returns the one that must be made, or NULL. A published
 * key that is lost stays until the switch, so that `status` reports it. Only a
 * removal deletes keys: a wrong setting or a restore hides a domain for a time.
 */
static struct dkim_key *tend(const struct node *node, struct store_txn *txn,
			     struct dkim_keys *keys, enum dkim_wish wish)
{
	bool is_lost = dkim_is_missing(txn, &keys->current);

	if (!dkim_is_hosted(node, txn, keys->domain)) {
		if (keys->was_added)
			keys->current.public = SLICE_NONE;
		return NULL;
	}
	keys->was_added |= domain_is_separate(txn, keys->domain);
	if (is_lost && !keys->is_published)
		return &keys->current;
	keys->is_published |= wish != DKIM_TEND;
	return (is_lost || wish == DKIM_ROTATE || keys->next.public.len > 0) &&
			       dkim_is_missing(txn, &keys->next)
		       ? &keys->next
		       : NULL;
}

bool dkim_needs_update(const struct node *node, struct store_txn *txn,
		       struct dkim_keys keys, enum dkim_wish wish)
{
	struct buf command = { 0 };
	bool needs = tend(node, txn, &keys, wish) ||
		     dkim_encode_edit(&keys, &command) != ERR_END;

	buf_fini(&command);
	return needs;
}

static bool note_precious(void *arg, const struct secret *secret)
{
	bool *found = arg;

	*found = secret->kind != SECRET_PUSH;
	return !*found;
}

/* A saved secrets.key helps only until the cluster has made a new one. */
static bool awaits_saved_key(struct store_txn *txn)
{
	struct secrets_key key;
	bool found = false;

	secrets_key_read(txn, &key);
	if (key.holders == 0 && !sha256_eq(&key.digest, &(struct sha256){ 0 }))
		(void)secrets_visit(txn, note_precious, &found);
	return found;
}

static enum err put_made(struct flow *flow, struct store_txn *txn,
			 struct dkim_key *key, struct buf *sealed)
{
	struct dkim_update *update = flow->owner;
	enum err err;

	if (update->wish != DKIM_ROTATE && awaits_saved_key(txn))
		return ERR_GONE;
	update->needs_key = update->made_public.len == 0;
	if (update->needs_key)
		return ERR_END;
	err = sealing_seal(flow->node, txn, buf_slice(&update->made_private),
			   sealed);
	*key = (struct dkim_key){ buf_slice(&update->made_public),
				  buf_slice(sealed) };
	return err;
}

static enum err switch_keys(struct flow *flow, struct dkim_keys *keys)
{
	const struct dkim_update *update = flow->owner;

	if (slice_eq(keys->current.public, update->public))
		return ERR_NONE;
	if (!slice_eq(keys->next.public, update->public))
		return ERR_CANNOT;
	keys->old = keys->current.public;
	keys->current = keys->next;
	keys->next = (struct dkim_key){ SLICE_NONE, SLICE_NONE };
	keys->switched_ms = node_time_ms(flow->node);
	return ERR_NONE;
}

/* ERR_END: there is no command. */
static enum err plan_edit(struct flow *flow, struct store_txn *txn)
{
	struct dkim_update *update = flow->owner;
	struct buf sealed = { 0 };
	struct dkim_keys keys;
	struct dkim_key *missing;
	enum err err = ERR_NONE;

	(void)dkim_find(txn, buf_slice(&update->domain), &keys);
	if (update->wish != DKIM_TEND &&
	    !dkim_is_hosted(flow->node, txn, keys.domain))
		return ERR_NOTFOUND;
	missing = tend(flow->node, txn, &keys, update->wish);
	if (missing)
		err = put_made(flow, txn, missing, &sealed);
	else if (update->wish == DKIM_SWITCH)
		err = switch_keys(flow, &keys);
	if (!err)
		err = dkim_encode_edit(&keys, update->command);
	buf_fini(&sealed);
	return err;
}

/* ---- the flow ---- */

enum {
	REFRESH,
	PLAN,
	PROPOSE,
	MAKE,
	PROPOSED
};

static struct flow_next refresh(struct flow *flow)
{
	return flow_read_index(flow, 0, PLAN);
}

static struct flow_next plan(struct flow *flow)
{
	struct dkim_update *update = flow->owner;

	if (!node_has(flow->node, FEATURE_SEALED_SECRETS))
		return flow_end(flow, ERR_VERSION);
	update->needs_key = false;
	update->command = flow_command(flow);
	return flow_read_on_pool(flow, 0, plan_edit, PROPOSE);
}

static struct flow_next propose(struct flow *flow)
{
	const struct dkim_update *update = flow->owner;

	if (flow->err == ERR_END && update->needs_key)
		return flow_call(flow, &sealing_wait, MAKE);
	if (flow->err)
		return flow_end(flow,
				flow->err == ERR_END ? ERR_NONE : flow->err);
	return flow_propose(flow, 0, DIRECTORY_SECRETS_EDIT, ERR_NONE,
			    PROPOSED);
}

static enum err make_key(struct flow *flow)
{
	struct dkim_update *update = flow->owner;

	io_tls_key_make_rsa(&update->made_private, &update->made_public);
	return ERR_NONE;
}

static struct flow_next make(struct flow *flow)
{
	return flow_on_pool(flow, make_key, REFRESH);
}

static struct flow_next proposed(struct flow *flow)
{
	struct dkim_update *update = flow->owner;

	if (flow->err && flow->err != ERR_STALE)
		return flow_end(flow, flow->err);
	secret_fini(&update->made_private);
	buf_fini(&update->made_public);
	return flow_go(flow, REFRESH);
}

static const struct flow_step steps[] = {
	[REFRESH] = { "refresh the directory", refresh, THEN(PLAN) },
	[PLAN] = { "edit the keys", plan, THEN(PROPOSE) },
	[PROPOSE] = { "store them, or wait for the secrets key", propose,
		      THEN(MAKE, PROPOSED), TAKES_ERRORS, WAITS_LONG },
	[MAKE] = { "make a key", make, THEN(REFRESH), WAITS_LONG },
	[PROPOSED] = { "read the result", proposed, THEN(REFRESH),
		       TAKES_ERRORS },
};

const struct flow_table dkim_update_table = FLOW_TABLE("DKIM keys", steps);

void dkim_update_fini(struct dkim_update *update)
{
	secret_fini(&update->made_private);
	buf_fini(&update->made_public);
	buf_fini(&update->domain);
}

const char *dkim_update_explain(enum err err)
{
	if (err == ERR_NOTFOUND)
		return "the cluster does not host the domain; run `murderctl "
		       "domain add`";
	if (err == ERR_VERSION)
		return "DKIM keys need feature level 27; finish the upgrade";
	if (err == ERR_CANNOT)
		return "the next key has changed meanwhile; see `murderctl "
		       "dns`";
	if (err == ERR_GONE)
		return "the key for secrets is lost; put secrets.key back, or "
		       "give it up with `murderctl dkim rotate`";
	if (err == ERR_DENIED)
		return "a witness has no DKIM keys; ask another node";
	return err == ERR_UNAVAILABLE ? "the node reaches no majority, "
					"or " SEALING_UNAVAILABLE
				      : err_text(err);
}
