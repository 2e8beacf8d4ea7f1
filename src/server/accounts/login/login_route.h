/*
 * How a user is served: here, through a relay, or by command. Any thread.
 */
#ifndef SERVER_LOGIN_ROUTE_H
#define SERVER_LOGIN_ROUTE_H

#include "base/arena.h"
#include "cluster/directory/migration/backends.h"

struct node;

enum login_way {
	LOGIN_WAY_LOCAL, /* also if there is no such user */
	/* The whole session is relayed to the backend. */
	LOGIN_WAY_RELAY,
	/* A local session, which passes commands to the backends of a murder.
	 */
	LOGIN_WAY_BY_COMMAND,
};

/* Zeroed: local. The slices are in `arena`. */
struct login_route {
	enum login_way way;
	/* LOCAL: the name by which `backend` still judges the password. */
	struct slice old_user;
	/* The rest is set with `old_user`, or if the way is not LOCAL. */
	enum directory_home home;
	struct directory_backend backend;
	struct slice user; /* as stored, or else as typed */
	bool recorded;     /* the directory has a record of the user */
	bool enabled;
	bool learned; /* the record's keys are those of the backend's password
		       */
	uint64_t id;  /* of the record, or login_unrecorded_id */
	uint32_t group;
	uint32_t key_version;
	struct arena arena;
};

/* Replaces `route` by that of the name `typed`, which may be any bytes. */
void login_route_find(const struct node *node, struct store_txn *txn,
		      struct slice typed, struct login_route *route);
void login_route_fini(struct login_route *route);

/* Whether a login of this user would be relayed now. */
bool login_is_relayed(const struct node *node, struct slice user);

/*
 * Stands for a user without a record in limits and reviews. It is the same for
 * all spellings, and is no record's id.
 */
uint64_t login_unrecorded_id(const struct node *node, struct slice name);
bool login_id_is_unrecorded(uint64_t id);

/*
 * Whether SCRAM is advertised. Users of a backend, of LDAP or PAM, or with an
 * imported hash have no keys here, and many clients choose the strongest
 * mechanism and try no other.
 */
bool login_offers_scram(const struct node *node);

/* Whether OAUTHBEARER and XOAUTH2 are advertised and accepted. */
bool login_offers_oauth(const struct node *node);

#endif
