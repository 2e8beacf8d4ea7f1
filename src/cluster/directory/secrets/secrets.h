/*
 * The secrets in the directory, and what it knows of the key that seals them
 * (docs/design/keys/secrets.md). Slices are borrowed from the transaction.
 */
#ifndef CLUSTER_DIRECTORY_SECRETS_H
#define CLUSTER_DIRECTORY_SECRETS_H

#include "base/cipher/sealer.h"
#include "cluster/directory/annotation/annotation.h"

/* The key's digest, and its holders as u32. Backups leave it out. */
#define SECRETS_KEY_SETTING "secrets.key"

/* The start of the names of push subscriptions (jmap/push/record.h). */
#define SECRETS_SUBSCRIPTIONS ANNOTATION_JMAP "push/P"

/* ---- the key ---- */

/* Holders that make the key safe, however many servers there are. */
#define SECRETS_HOLDERS_ENOUGH 3

/* Servers are the members that are no witnesses. Removed nodes never count. */
struct secrets_key {
	struct sha256 digest; /* zero: there has never been a key */
	struct slice nodes;   /* for secrets_key_lists */
	unsigned holders;     /* 0: there is no key, or it is lost */
	unsigned holding_servers;
	unsigned servers;
	unsigned holding_masters; /* among the servers */
	unsigned masters;
};

void secrets_key_read(struct store_txn *txn, struct secrets_key *key_r);

bool secrets_key_lists(const struct secrets_key *key, uint32_t node);

/* Would it survive what the directory survives? Only then it seals. */
bool secrets_key_is_safe(const struct secrets_key *key);

/* Is it sealed with a key that no member has? */
bool secrets_key_has_lost(const struct secrets_key *key, struct slice stored);

/* The same for a single value. */
bool secret_is_lost(struct store_txn *txn, struct slice stored);

/* ---- the secrets ---- */

/* Stored in logs. Each names the fields by which it is found. */
enum secret_kind {
	SECRET_FACTOR = 1,       /* user */
	SECRET_SAVED_FACTOR = 2, /* of a removed user: user, number */
	SECRET_BACKEND = 3,      /* name */
	SECRET_PUSH = 4,         /* an annotation of the server: user, name */
	SECRET_DKIM = 5, /* a published key: name. It is always sealed */
};

struct secret {
	enum secret_kind kind;
	uint64_t user;
	uint64_t number;
	struct slice name; /* of SECRET_FACTOR: the user's */
	struct slice value;
	uint64_t stamp; /* changes with a value that is not sealed */
};

/* False ends the visit. */
typedef bool secret_visitor(void *arg, const struct secret *secret);

/* Visits them all, and returns the number of rows that it has read. */
uint64_t secrets_visit(struct store_txn *txn, secret_visitor *visitor,
		       void *arg);

/* ---- SECRETS_EDIT ---- */

/* Stored in logs. The first four have `node` and `digest`. */
enum secrets_action {
	SECRETS_NEW_KEY = 1, /* EXISTS: a member holds a key */
	/* These three are STALE if the cluster has another key. */
	SECRETS_HOLD = 2,
	SECRETS_LOSE = 3,    /* the node no longer has it */
	SECRETS_RELEASE = 4, /* it will delete it. INUSE: no server holds it */
	/* Skips a secret that is sealed, is gone or has another stamp. */
	SECRETS_SEAL = 5,
	/* Replaces a row of dkim.h. STALE if `digest` is another row's. */
	SECRETS_DKIM = 6,
};

struct directory_secrets_edit {
	enum secrets_action action;
	uint32_t node;
	struct sha256 digest;
	struct slice sealed; /* of secrets_list_add; DKIM: the new row */
	struct slice domain; /* DKIM */
};

/* Appends a secret, whose value is sealed, to a list. */
must_use enum err secrets_list_add(struct secret secret, struct buf *list);

/* ---- for this folder ---- */

struct codec;
struct directory_apply;

/* Checks a list. */
void secrets_list_field(struct codec *codec, struct slice *list);

void secrets_seal(struct directory_apply *a, struct slice list);

#endif
