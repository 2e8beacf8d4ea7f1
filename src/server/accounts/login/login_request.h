/*
 * What the requests of login.h share: their head, and reads of the directory.
 * Private to this folder.
 */
#ifndef SERVER_LOGIN_REQUEST_H
#define SERVER_LOGIN_REQUEST_H

#include <stdbool.h>

#include "base/arena.h"
#include "base/attr.h"
#include "cluster/directory/directory.h"
#include "node/flow/flow.h"
#include "raft/replica/replica.h"
#include "server/core/conn/loop.h"
#include "server/accounts/login/login.h"

/* The head of each request. The flow runs on the connection's loop. */
struct login_request {
	struct login *login;
	struct server_loop *loop;
	uint64_t client; /* login_guard_client */
	struct flow flow;
	struct arena names; /* of login_current_name; its caller frees it */
};

void login_request_init(struct login_request *request, struct login *login,
			void *owner);

/* `name` is what the client has sent: any bytes. */
must_use bool login_find_user(const struct node *node, struct store_txn *txn,
			      struct slice name, struct directory_user *user_r);

/* user_names_current, for a name that a client or its token gives. */
struct slice login_current_name(struct login_request *request,
				struct store_txn *txn, struct slice typed);

/*
 * Does the account have a password of its own, as keys or as a hash? If not,
 * LDAP or PAM checks it. They also replace one that a backend has taught a user
 * who lives here by now, as that would not follow a change.
 */
bool login_has_password(const struct node *node, struct store_txn *txn,
			const struct directory_user *user);

/* The keys as a command takes them. It borrows from `keys`. */
struct directory_keys login_stored_keys(const struct auth_keys *keys);

/* False: the user has no keys, or they are damaged. */
must_use bool login_copy_keys(const struct directory_user *user,
			      struct auth_keys *keys_r);

/* The same for all spellings of the name, as the keys of a real user are. */
void login_fake_keys(const struct node *node, struct slice name,
		     struct auth_keys *keys_r);

#endif
