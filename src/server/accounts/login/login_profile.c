/*
 * The rules of login_profile.h.
 */
#include "server/accounts/login/login_profile.h"

#include "auth/app_password.h"
#include "base/pack.h"
#include "node/core/cluster_clock.h"
#include "node/core/node.h"
#include "node/settings/user_names.h"
#include "server/accounts/external/external.h"
#include "server/accounts/login/login_actor.h"
#include "server/accounts/login/login_request.h"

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
	struct directory_user row;
	struct profile profile;

	return directory_user_find(txn, user, &row) &&
	       profile_find(txn, row.id, &profile) &&
	       (profile.disabled & protocol) &&
	       (actor.len == 0 ||
		!login_may_for(node, txn, actor, ACTION_OVERRIDE_LOGIN_RULES,
			       user));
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

uint64_t login_source_state(const struct external_answer *answer,
			    bool is_session)
{
	struct buf text = { 0 };
	struct sha256 hash;

	if (answer->password_version.len == 0 &&
	    (is_session || answer->identity.len == 0))
		return 0;
	pack_bytes(&text, answer->identity);
	if (is_session || answer->identity.len == 0)
		pack_bytes(&text, answer->password_version);
	sha256(buf_slice(&text), &hash);
	secret_fini(&text);
	return credential_id(&hash);
}

uint64_t login_credential_stamp(uint64_t state, struct slice secret)
{
	struct buf text = { 0 };
	struct sha256 mac;

	if (state == 0)
		return 0;
	pack_u64(&text, state);
	hmac_sha256(secret, buf_slice(&text), &mac);
	secret_fini(&text);
	return credential_id(&mac) & INT64_MAX; /* backups are JSON */
}
