/*
 * Every change of a domain's DKIM keys but a restore
 * (docs/design/keys/secrets.md).
 */
#ifndef SERVER_DKIM_UPDATE_H
#define SERVER_DKIM_UPDATE_H

#include "cluster/directory/secrets/dkim.h"
#include "node/flow/flow.h"

/* After a switch, mail with the old key's signature may be under way. */
#define DKIM_OLD_DAYS 7

/* Each includes those above it. */
enum dkim_wish {
	DKIM_TEND,    /* a hosted domain has a key, and a removed one none */
	DKIM_PUBLISH, /* the key is given out, so its loss is reported */
	DKIM_ROTATE,  /* there is a next key */
	DKIM_SWITCH,  /* `public` is the current key */
};

/* Zeroed at first. */
struct dkim_update {
	struct buf domain; /* of dkim_add_domain */
	enum dkim_wish wish;
	struct slice public; /* for DKIM_SWITCH */

	/* private */
	struct buf made_public;
	struct buf made_private;
	struct buf *command;
	bool needs_key;
};

/*
 * For flow_call_for. ERR_NOTFOUND: the domain is not hosted, unless the wish is
 * DKIM_TEND. ERR_CANNOT: `public` is not the next key.
 */
extern const struct flow_table dkim_update_table;

void dkim_update_fini(struct dkim_update *update);

/* Why it has failed, for an error message. */
const char *dkim_update_explain(enum err err);

/* Would it change these keys? */
bool dkim_needs_update(const struct node *node, struct store_txn *txn,
		       struct dkim_keys keys, enum dkim_wish wish);

/* Appends the ASCII form, in lower case and without a final dot. */
void dkim_add_domain(struct slice typed, struct buf *out);

/* Is that a hosted domain, and a name of the DNS? */
bool dkim_is_hosted(const struct node *node, struct store_txn *txn,
		    struct slice domain);

/* Is the record of `keys->old` still needed? */
bool dkim_has_old(struct node *node, const struct dkim_keys *keys);

/* Appends "SELECTOR BASE64" of the private key that signs. As sealing_open. */
must_use enum err dkim_add_signer(const struct node *node,
				  struct store_txn *txn,
				  const struct dkim_keys *keys,
				  struct buf *out);

#endif
