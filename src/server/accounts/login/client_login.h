/*
 * The login of a connection, from its start to its end.
 *
 * A login belongs to a user's id and to one version of the password, not to the
 * name. When the directory on this node no longer has that pair, the connection
 * is closed. A login for another user depends on both users, and on the right
 * of the one to act for the other.
 */
#ifndef SERVER_CLIENT_LOGIN_H
#define SERVER_CLIENT_LOGIN_H

#include <stdbool.h>
#include <stddef.h>

#include "auth/server.h"
#include "base/attr.h"
#include "server/accounts/login/login.h"

struct client;
struct directory_event;
struct node;
struct store_txn;

/* For login_check, on the loop of the connection; `mechanism` as there. */

/*
 * The client has proved to be `user`: binds the connection and logs the login.
 * Errors, which are logged too: ERR_AUTH (the user has changed meanwhile),
 * ERR_UNAVAILABLE.
 */
must_use enum err client_login_begin(const struct login *login,
				     const struct login_user *user,
				     enum auth_mechanism mechanism);

/* Logs a login that binds no connection. */
void client_login_accepted(const struct server_link *link,
			   const struct login_user *user,
			   enum auth_mechanism mechanism);

/* Logs a failed login; `reason` is one word from the table in murderd(8). */
void client_login_failed(const struct server_link *link, struct slice name,
			 enum auth_mechanism mechanism, const char *reason);

/* The same with a sentence that says more, unless `why` is NULL. */
void client_login_failed_by(const struct server_link *link, struct slice name,
			    enum auth_mechanism mechanism, const char *reason,
			    const char *why);

/* The same for a repeat (auth/throttle.h), which fail2ban skips. */
void client_login_repeated(const struct server_link *link, struct slice name,
			   enum auth_mechanism mechanism, const char *why);

/* The same after a right password; `target` is for whom it was, or empty. */
void client_login_forbidden(const struct server_link *link, struct slice name,
			    struct slice target, enum auth_mechanism mechanism,
			    const char *reason);

/* Logs that a login was refused, whatever its password was. */
void client_login_refused(const struct server_link *link, struct slice name,
			  enum auth_mechanism mechanism, const char *reason);

/* Logs that LDAP, PAM, the OAuth keys or a hash have given no verdict. */
void client_login_unavailable(const struct server_link *link, struct slice name,
			      enum auth_mechanism mechanism, const char *why);

/*
 * Whether the name still belongs to this user in the directory's `txn`. Check
 * it in any transaction that finds mailboxes by the user's name: the connection
 * is closed only a moment after the change. Any thread.
 */
bool login_user_owns_name(struct store_txn *txn, struct slice name,
			  uint64_t user_id);

/*
 * For a relayed connection: binds it to its user's record if that exists by
 * now. Returns why the login is no longer valid, or NULL.
 */
const char *client_login_follow(struct server_link *link,
				struct store_txn *txn);

/*
 * The relayed connection becomes a local one. `user_r` borrows from the link.
 * False: the login is not valid, or the user does not live here.
 */
must_use bool client_login_make_local(struct server_link *link,
				      struct store_txn *txn,
				      struct login_user *user_r);

/* The id and the name of who has logged in for the client's user; or 0. */
uint64_t client_login_actor(const struct client *client, struct slice *name_r);

/* From the directory's applier: closes the connections of changed users. */
void client_logins_review(const struct node *node,
			  const struct directory_event *events, size_t count);

/* From any thread: closes all that are logged in (login_grace.h). */
void client_logins_expire(const struct node *node);

#endif
