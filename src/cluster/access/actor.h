/*
 * Who acts, and with which powers. `txn` is a read transaction of the
 * directory.
 */
#ifndef CLUSTER_ACCESS_ACTOR_H
#define CLUSTER_ACCESS_ACTOR_H

#include "base/arena.h"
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
	bool has_admin_page;
	bool has_sources; /* they check the passwords of users without one */
};

/* Only the functions below fill it. It borrows its slices. */
struct actor {
	enum actor_kind kind;
	struct access_site site;
	struct slice name; /* the stored spelling */
	uint64_t id;       /* its name may pass to another */
	/* At the login. A power that the account loses later ends at once. */
	unsigned powers;
	struct slice domain; /* not empty: it administers nothing else */
	struct {
		unsigned grants; /* enum api_grant */
		bool read_only;
	} token;
};

struct actor actor_user(struct store_txn *txn, struct access_site site,
			struct slice name, uint64_t id, enum actor_proof proof);
struct actor actor_token(struct access_site site,
			 const struct api_token *token);
struct actor actor_stranger(struct access_site site);
struct actor actor_operator(struct access_site site);

/* One that borrows only from the arena. */
struct actor actor_copy(const struct actor *actor, struct arena *arena);

/* The same actor, for a request that concerns only one of its domains. */
struct actor actor_within(struct actor actor, struct slice domain);

/* As of the login. It chooses what is shown, and allows nothing. */
static inline bool actor_is_administrator(const struct actor *actor)
{
	return (actor->powers & (POWER_CLUSTER | POWER_DOMAIN)) != 0;
}

/* False: it was removed, renamed or revoked. It then gets no permit. */
bool actor_is_current(struct store_txn *txn, const struct actor *actor);

/* Those of its powers that the account still has. */
unsigned actor_powers(struct store_txn *txn, const struct actor *actor);

/* ---- what protects an account, whoever asks ---- */

/* The powers that it was given, even if it cannot use them now. */
unsigned account_marks(struct store_txn *txn, struct slice user);

/* Has it any? */
bool account_is_privileged(struct store_txn *txn, struct slice user);

/* Is it marked as an administrator, of the cluster or of a domain? */
bool account_is_administrator(struct store_txn *txn, struct slice user);

/* Of the cluster? */
bool account_administers_cluster(struct store_txn *txn, struct slice user);

/* Is it marked as either, or as a proxy? */
bool account_acts_for_others(struct store_txn *txn, struct slice user);

/* Is this the internal name of a privileged INBOX? It need not exist. */
bool account_inbox_is_privileged(struct store_txn *txn, struct slice name);

/* ---- what an account's state allows, whoever asks ---- */

enum account_ability {
	ACCOUNT_LOGS_IN,
	ACCOUNT_IS_ENTERED, /* an administrator may log in for it */
	ACCOUNT_RECEIVES,   /* mail and invitations */
	ACCOUNT_QUEUES,     /* outgoing mail, which waits unless it SENDS */
	ACCOUNT_SENDS,      /* from its queue, and by calendar links */
	ACCOUNT_IS_SHOWN,   /* to other users */
	ACCOUNT_LAPSES,     /* when its account source no longer has it */
};

bool account_is_able(struct store_txn *txn, const struct directory_user *user,
		     enum account_ability ability);

/*
 * It was undeleted or restored, or its user has left the account source. It has
 * no login and no powers, and sends nothing.
 */
bool account_is_dormant(struct store_txn *txn,
			const struct directory_user *user);

#endif
