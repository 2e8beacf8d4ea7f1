/*
 * The DKIM keys of a domain (docs/design/keys/secrets.md). They are a setting
 * of the directory, which only SECRETS_DKIM changes. Slices are borrowed.
 */
#ifndef CLUSTER_DIRECTORY_DKIM_H
#define CLUSTER_DIRECTORY_DKIM_H

#include "cluster/directory/secrets/secrets.h"

#define DKIM_SETTING_PREFIX "dkim."

struct dkim_key {
	struct slice public; /* SubjectPublicKeyInfo as DER; empty: no key */
	struct slice sealed; /* PKCS #8 as DER */
};

struct dkim_keys {
	struct slice domain; /* in ASCII form and lower case */
	struct dkim_key current;
	struct dkim_key next;
	struct slice old; /* the public key before the last switch */
	uint64_t switched_ms;
	bool is_published;    /* a signer or `dns` has had `current` */
	bool was_added;       /* with DOMAIN_SET, so it can be removed */
	struct sha256 digest; /* of the stored row; zero: replace any */
};

/* False: it has none. `keys_r` can be edited and stored even then. */
bool dkim_find(struct store_txn *txn, struct slice domain,
	       struct dkim_keys *keys_r);

void dkim_walk(struct directory_walk *walk, struct store_txn *txn);
bool dkim_next(struct directory_walk *walk, struct dkim_keys *keys_r);

/* Is there no such key, or is its private half lost? */
bool dkim_is_missing(struct store_txn *txn, const struct dkim_key *key);

/* Appends the selector. Its key decides it, so it never names another. */
void dkim_add_selector(struct slice public, struct buf *out);

/*
 * Appends the SECRETS_EDIT that stores edited keys, or without a current one
 * deletes them. ERR_END: nothing has changed.
 */
must_use enum err dkim_encode_edit(const struct dkim_keys *keys,
				   struct buf *command);

/* ---- for this folder ---- */

/* Checks the fields of SECRETS_DKIM. */
void dkim_edit_fields(struct codec *codec, struct directory_secrets_edit *edit);

must_use enum err dkim_apply(struct directory_apply *a,
			     const struct directory_secrets_edit *edit);

#endif
