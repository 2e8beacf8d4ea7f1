/*
 * The head of a login request, and users and keys in the directory.
 */
#include "server/accounts/login/login_request.h"

#include <string.h>

#include "base/panic.h"
#include "cluster/directory/migration/backends.h"
#include "node/core/node.h"
#include "node/settings/user_names.h"
#include "server/accounts/login/login_guard.h"

/* ---- requests ---- */

void login_request_init(struct login_request *request, struct login *login,
			void *owner)
{
	request->login = login;
	request->loop = login->link->loop;
	request->client = login_guard_client(&login->link->client.addr);
	flow_init(&request->flow, request->loop->node, request->loop->io,
		  owner);
}

/* ---- the directory ---- */

bool login_find_user(const struct node *node, struct store_txn *txn,
		     struct slice name, struct directory_user *user_r)
{
	return name.len > 0 && !slice_has(name, '\0') &&
	       user_names_resolve(node->settings, txn, name, user_r);
}

struct slice login_current_name(struct login_request *request,
				struct store_txn *txn, struct slice typed)
{
	return user_names_current(request->flow.node->settings, txn, typed,
				  &request->names);
}

bool login_has_password(const struct node *node, struct store_txn *txn,
			const struct directory_user *user)
{
	struct directory_account account;
	struct directory_backend backend;

	if (user->keys.iterations == 0)
		return user->keys.hash.len > 0;
	directory_account_get(txn, user->name, &account);
	if (account.learned != user->keys.version)
		return true;
	if (account.old_login.refused &&
	    node->settings->login_confirm != SETTINGS_CONFIRM_NEVER)
		return false;
	return !login_settings_are_external(node->settings) ||
	       directory_user_home(txn, user->name, &backend) !=
		       DIRECTORY_HOME_LOCAL;
}

struct directory_keys login_stored_keys(const struct auth_keys *keys)
{
	return (struct directory_keys){
		.iterations = keys->iterations,
		.salt = slice_of(keys->salt, keys->salt_len),
		.stored_key = sha256_slice(&keys->stored_key),
		.server_key = sha256_slice(&keys->server_key),
	};
}

bool login_copy_keys(const struct directory_user *user,
		     struct auth_keys *keys_r)
{
	const struct directory_keys *from = &user->keys;

	if (from->version == 0 || from->iterations == 0 ||
	    from->salt.len > AUTH_SALT_MAX ||
	    from->stored_key.len != SHA256_SIZE ||
	    from->server_key.len != SHA256_SIZE)
		return false;
	keys_r->iterations = from->iterations;
	keys_r->salt_len = from->salt.len;
	memcpy(keys_r->salt, from->salt.data, from->salt.len);
	memcpy(keys_r->stored_key.octets, from->stored_key.data, SHA256_SIZE);
	memcpy(keys_r->server_key.octets, from->server_key.data, SHA256_SIZE);
	return true;
}

void login_fake_keys(const struct node *node, struct slice name,
		     struct auth_keys *keys_r)
{
	struct buf key = { 0 };

	user_names_add_key(node->settings, name, &key);
	auth_keys_fake(keys_r, slice_of(node->server->fake_secret, SHA256_SIZE),
		       buf_slice(&key));
	buf_fini(&key);
}
