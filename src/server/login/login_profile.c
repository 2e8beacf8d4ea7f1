/*
 * The rules of login_profile.h.
 */
#include "server/login/login_profile.h"

#include "auth/app_password.h"
#include "cluster/access/access.h"
#include "node/core/cluster_clock.h"
#include "node/core/node.h"
#include "node/core/user_names.h"
#include "server/login/login_request.h"

uint8_t login_protocol(const struct login *login)
{
	const char *name = login->link->client.protocol;

	return login->serves || !name ? login->serves
				      : protocol_named(slice_str(name));
}

bool login_protocol_is_off(const struct node *node, struct store_txn *txn,
			   uint8_t protocol, struct slice user,
			   struct slice actor)
{
	const struct access access = {
		txn, actor, user_names_default_domain(node->settings)
	};
	struct directory_user row;
	struct profile profile;

	return directory_user_find(txn, user, &row) &&
	       profile_find(txn, row.id, &profile) &&
	       (profile.disabled & protocol) &&
	       (actor.len == 0 || !access_manages_user(&access, user));
}

bool login_find_credential(const struct node *node, struct store_txn *txn,
			   const struct directory_user *user,
			   struct slice secret, struct credential *credential_r)
{
	uint64_t life_s = node->settings->account_session_ms / 1000;
	struct directory_backend backend;
	struct sha256 hash;

	sha256(secret, &hash);
	if (!credential_find(txn, user->id, credential_id(&hash),
			     credential_r) ||
	    !secret_eq(sha256_slice(&hash),
		       sha256_slice(&credential_r->hash)) ||
	    directory_user_home(txn, user->name, &backend) !=
		    DIRECTORY_HOME_LOCAL)
		return false;
	return !credential_is_session(credential_r) ||
	       (credential_r->key_version == user->keys.version &&
		node_time_ms(node) / 1000 < credential_r->created_s + life_s);
}

void login_make_credential(const struct node *node,
			   struct credential *credential, struct buf *secret)
{
	size_t start = secret->len;

	app_password_make(node->random, secret);
	sha256(slice_from(buf_slice(secret), start), &credential->hash);
	credential->created_s = node_time_ms(node) / 1000;
}
