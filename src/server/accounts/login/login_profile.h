/*
 * What a user's profile means for a login: disabled protocols, application
 * passwords and sessions of the account page. `txn` reads the directory. Any
 * thread.
 */
#ifndef SERVER_LOGIN_PROFILE_H
#define SERVER_LOGIN_PROFILE_H

#include "cluster/directory/accounts/profile.h"

struct external_answer;
struct login;
struct node;

/* An enum protocol; 0 for LMTP, MUPDATE and the status page. */
uint8_t login_protocol(const struct login *login);

/*
 * `actor` logs in for the user, or is empty. A proxy passes on the user's own
 * login, so only the user's administrators are exempt.
 */
bool login_protocol_is_off(const struct node *node, struct store_txn *txn,
			   uint8_t protocol, struct slice user,
			   struct slice actor);

/* False also for a session that has ended, and for a user of a backend. */
bool login_find_credential(const struct node *node, struct store_txn *txn,
			   const struct directory_user *user,
			   struct slice secret,
			   struct credential *credential_r);

/* Appends a new secret, and sets the hash and the time of `credential`. */
void login_make_credential(const struct node *node,
			   struct credential *credential, struct buf *secret);

/*
 * A digest of what a credential depends on in the user's source: the identity,
 * and the password for a session or without an identity. 0: the source does not
 * show it, so no credential is valid.
 */
uint64_t login_source_state(const struct external_answer *answer,
			    bool is_session);

/*
 * That state as a credential stores it; 0 stays 0. It is keyed with the secret,
 * so that it does not help to guess the user's password.
 */
uint64_t login_credential_stamp(uint64_t state, struct slice secret);

#endif
