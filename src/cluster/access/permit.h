/*
 * A permit says what one actor may do with one object, by the table in
 * actions.def. Only this module makes one, and a zeroed one allows nothing. It
 * owns and borrows nothing. `txn` is a read transaction of the directory.
 */
#ifndef CLUSTER_ACCESS_PERMIT_H
#define CLUSTER_ACCESS_PERMIT_H

#include "cluster/access/actor.h"

enum action {
	ACTION_NONE, /* is refused to all */
#define ACTION(name, user, administrators, token) ACTION_##name,
#include "cluster/access/actions.def"
#undef ACTION
};

/* How far an administrator or a token reaches. Each includes those before. */
enum permit_reach {
	REACH_NONE,
	REACH_PRIVILEGED, /* its domain has the object, of a privileged account
			   */
	REACH_DOMAIN,
	REACH_CLUSTER,
};

/* The fields are private to this folder. */
struct permit {
	enum actor_kind kind;
	enum permit_reach reach;
	uint32_t acl_rights;
	unsigned grants;
	bool read_only;
	bool is_own;
	unsigned powers;
	bool is_proxy; /* for this account */
	bool has_sources;
};

/* For a mail folder, a calendar or an address book. */
struct permit permit_for_mailbox(struct store_txn *txn,
				 const struct actor *actor,
				 const struct directory_mailbox *mailbox);

/*
 * The last permit of one actor in one transaction. Folders of one tree mostly
 * share an ACL, whose groups cost look-ups. It starts zeroed.
 */
struct permit_memo {
	struct buf name; /* empty: none */
	struct buf acl;
	struct permit permit;
};

struct permit permit_memo_get(struct permit_memo *memo, struct store_txn *txn,
			      const struct actor *actor,
			      const struct directory_mailbox *mailbox);

/* Afterwards it is zeroed. */
void permit_memo_fini(struct permit_memo *memo);

/*
 * For the folder that a sender names as `user+folder`. `uses` are the special
 * uses of it and of the folders above it.
 */
struct permit permit_for_detail(struct store_txn *txn,
				const struct actor *sender,
				const struct directory_mailbox *mailbox,
				uint8_t uses);

/* What remains where a user's powers do not count. */
struct permit permit_without_powers(struct permit permit);

/* For an internal name without a record, and so without an ACL. */
struct permit permit_for_name(struct store_txn *txn, const struct actor *actor,
			      struct slice name);

/* By the stored spelling. The account need not exist. */
struct permit permit_for_account(struct store_txn *txn,
				 const struct actor *actor, struct slice user);

/* An empty one is the default domain. */
struct permit permit_for_domain(struct store_txn *txn,
				const struct actor *actor, struct slice domain);

struct permit permit_for_cluster(struct store_txn *txn,
				 const struct actor *actor);

/* For the domain that the actor is limited to, or else for the cluster. */
struct permit permit_for_realm(struct store_txn *txn,
			       const struct actor *actor);

/* That of actor_operator, for any object. */
struct permit permit_of_operator(void);

must_use bool permit_allows(const struct permit *permit, enum action action);

/*
 * The same for a mailbox, as an answer: ERR_DENIED, or ERR_NOTFOUND for one who
 * may not list it (RFC 4314 section 6).
 */
must_use enum err permit_needs(const struct permit *permit, enum action action);

/*
 * May the actor give `acl` an entry for `typed`, who need not exist? A new
 * share across a border needs ACTION_SHARE_ACROSS_BORDER in the other domain.
 */
must_use bool permit_allows_grantee(struct store_txn *txn,
				    const struct actor *actor, struct slice acl,
				    struct slice typed);

/* The rights (enum right) that a client is told. They decide nothing. */
uint32_t permit_shown_rights(const struct permit *permit);

/* What stops an administrator or a token, for the words of a refusal. */
enum permit_obstacle {
	OBSTACLE_NONE,
	OBSTACLE_ACTOR, /* the action is not for its kind */
	OBSTACLE_READ_ONLY,
	OBSTACLE_CLUSTER, /* the action is not for a domain */
	OBSTACLE_OUTSIDE, /* the object is not in its domain */
	OBSTACLE_PRIVILEGED,
	OBSTACLE_SOURCE,
	OBSTACLE_OWN,
	OBSTACLE_GRANT, /* it lacks one of action_grants */
	OBSTACLE_PAGE,  /* the token could gain an administrator's login */
};

enum permit_obstacle permit_obstacle(const struct permit *permit,
				     enum action action);

/* These describe a row, and decide nothing. The grants are enum api_grant. */
bool action_is_for_domains(enum action action);
unsigned action_grants(enum action action);

#endif
