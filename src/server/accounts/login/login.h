/*
 * The login service: decides who a client is, for every protocol.
 *
 * A driver embeds a `struct login` in its connection. It runs the SASL exchange
 * or parses its own login command, and passes every attempt here, also one that
 * has already failed. The service checks the password and the authorization
 * identity, applies the throttle, binds the connection to the user and logs the
 * result (client_login.h).
 *
 * Call everything on the loop of the connection, one request at a time. The
 * callback runs exactly once, on that loop, and never before the call has
 * returned. The connection and the request's slices must live until then; the
 * callback may free them.
 */
#ifndef SERVER_LOGIN_H
#define SERVER_LOGIN_H

#include <stdint.h>

#include "auth/exchange.h"
#include "auth/keys.h"
#include "base/err.h"
#include "base/slice.h"
#include "cluster/access/actor.h"
#include "server/core/outbound/backend_stream.h"

struct login_backend;
struct server_link;

enum login_role {
	/*
	 * A user who reads mail. The link is the head of a `struct dialog`, and
	 * counts for limits.connections_per_user.
	 */
	LOGIN_ROLE_USER,
	/* A server of a murder: needs a grant, and has no limit per user. */
	LOGIN_ROLE_SERVER,
	/* An LMTP client: must be a proxy or an administrator; no such limit.
	 */
	LOGIN_ROLE_DELIVERY,
	/*
	 * A user who sends mail through an MTA, and acts for no other. The
	 * login is logged, but binds no connection: login_fini is not needed.
	 */
	LOGIN_ROLE_SUBMISSION,
};

/* Whose password was right. Its owner zeroes it, and frees `name`. */
struct login_proof {
	struct buf name; /* as stored */
	uint64_t user_id;
	uint32_t key_version;
	uint64_t source_state; /* login_source_state for a session */
	bool needs_code;       /* the user has a second factor */
	enum actor_proof shown_by;
};

/* The login state of one connection. */
struct login {
	struct server_link *link;
	enum login_role role;
	enum backend_protocol protocol; /* of a relay; zeroed: IMAP */
	bool elsewhere; /* any frontend may serve it: this node need be none */
	uint8_t serves; /* enum protocol; 0: by the link's protocol */
	bool resumes; /* the password is the secret of an account page's session
		       */
	struct { /* whose keys login_keys has returned last; 0: fake keys */
		uint64_t user_id;
		uint32_t key_version;
	} scram;
	/*
	 * An `early` success fills it; or NULL. A page needs one: its login is
	 * early if the user has a second factor.
	 */
	struct login_proof *proof;
	/*
	 * After the login of a user whose session is to be relayed: the
	 * connection to the backend (login_backend.h), until the driver takes
	 * it.
	 */
	struct login_backend *backend;
};

struct login_user {
	struct slice name; /* as stored, which may not be as typed */
	uint64_t id;
	uint32_t group; /* the user's home */
	uint32_t key_version;
	uint64_t credential; /* its id, if it stood in for the password */
	struct { /* who has logged in for this user (login_actor.h) */
		struct slice name;
		uint64_t id; /* 0: the user */
		uint32_t key_version;
	} actor;
	bool by_backend; /* a foreign backend has checked the password */
};

void login_init(struct login *login, struct server_link *link,
		enum login_role role);

/* The connection has ended: logs that and unbinds it. No request is pending. */
void login_fini(struct login *login);

/* The same for a connection that stays, and may log in again. */
void login_leave(struct login *login);

/* `keys` is borrowed for the call, and NULL after ERR_UNAVAILABLE. */
typedef void login_keys_done(void *owner, enum err err,
			     const struct auth_keys *keys);

/*
 * Finds the keys for a SCRAM exchange. An unknown user gets fake keys, which a
 * client cannot tell from real ones.
 */
void login_keys(struct login *login, struct slice name, login_keys_done *done,
		void *owner);

/*
 * `user` is borrowed for the call; the connection is now bound to that user. It
 * is NULL after an `early` attempt, which binds nothing, and after an error:
 *
 *   ERR_AUTH         wrong password or unknown user
 *   ERR_DISABLED     the account is disabled, or this protocol for it
 *   ERR_DENIED       no right to the authorization identity, or no grant
 *   ERR_CANNOT       this node is no frontend, and the user is no proxy
 *   ERR_LOCKED       too many failed logins; the password is not judged
 *   ERR_UNAVAILABLE  no majority, a connection limit, the node is stopping, or
 *                    the user's foreign backend, LDAP or PAM fails
 */
typedef void login_check_done(void *owner, enum err err,
			      const struct login_user *user);

/*
 * Decides on an attempt. `credentials` is copied, but not its slices. Its
 * mechanism is 0 for a protocol's own login command.
 */
void login_check(struct login *login, const struct auth_login *credentials,
		 login_check_done *done, void *owner);

#endif
