/*
 * Who acts, and with which powers. `txn` is a read transaction of the
 * directory.
 */
#ifndef CLUSTER_ACCESS_ACTOR_H
#define CLUSTER_ACCESS_ACTOR_H

#include "cluster/directory/directory.h"

struct api_token;

enum actor_kind {
	ACTOR_NOBODY,   /* may do nothing */
	ACTOR_STRANGER, /* the sender of a message */
	ACTOR_USER,
	ACTOR_TOKEN,
	ACTOR_OPERATOR, /* murderctl, and the cluster's own jobs */
};

/* How a user's identity was shown. Only the last carries powers. */
enum actor_proof {
	PROOF_NONE,        /* a rule or a job acts for the user */
	PROOF_APPLICATION, /* an application password */
	PROOF_LOGIN,       /* any other login */
};

enum actor_power {
	POWER_CLUSTER = 1 << 0, /* administers it */
	POWER_DOMAIN = 1 << 1,  /* administers at least one */
	POWER_PROXY = 1 << 2,   /* logs in for users */
	POWER_MUPDATE = 1 << 3,
};

/* The settings of a node that bear on access. */
struct access_site {
	struct slice default_domain;
	bool shared_by_domain; /* it has the shared folders without a domain */
};

/* Only the functions below fill it. It borrows its slices. */
struct actor {
	enum actor_kind kind;
	struct access_site site;
	struct slice name; /* the stored spelling */
	uint64_t id;       /* of a user, whose name may pass to another */
	/* At the login. A power that the account loses later ends at once. */
	unsigned powers;
	struct {
		struct slice domain; /* empty: the whole cluster */
		unsigned grants;     /* enum api_grant */
		bool read_only;
	} token;
};

struct actor actor_user(struct store_txn *txn, struct access_site site,
			struct slice name, uint64_t id, enum actor_proof proof);
struct actor actor_token(struct access_site site,
			 const struct api_token *token);
struct actor actor_stranger(struct access_site site);
struct actor actor_operator(struct access_site site);

/* False: the user was removed or renamed. It then gets no permit. */
bool actor_is_current(struct store_txn *txn, const struct actor *actor);

/* Those of its powers that the account still has. */
unsigned actor_powers(struct store_txn *txn, const struct actor *actor);

/* ---- what an account's state allows, whoever asks ---- */

enum account_ability {
	ACCOUNT_LOGS_IN,
	ACCOUNT_IS_ENTERED, /* an administrator may log in for it */
	ACCOUNT_RECEIVES,   /* mail and invitations */
	ACCOUNT_SENDS,      /* by its rules, and what it has scheduled */
	ACCOUNT_IS_SHOWN,   /* to other users, and by its published calendars */
};

bool account_is_able(struct store_txn *txn, const struct directory_user *user,
		     enum account_ability ability);

#endif
