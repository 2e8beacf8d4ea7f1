/*
 * Passwords and hashes of admin requests (admin_password.h).
 */
#include "server/admin/accounts/admin_password.h"

#include "auth/app_password.h"
#include "auth/hash.h"
#include "cluster/directory/migration/backends.h"
#include "node/core/node.h"
#include "server/accounts/login/login_request.h"
#include "server/admin/admin_call.h"

_Static_assert(AUTH_HASH_MAX <= DIRECTORY_HASH_MAX, "a hash fits into a row");

static void refuse(struct admin_password *password, enum err err,
		   const char *subject, const char *why)
{
	password->err = err;
	buf_printf(&password->why, "%s %s", subject, why);
}

static void make_keys(struct admin_password *password, struct slice text,
		      const struct node *node, bool check_only)
{
	const char *fault = app_password_has_form(text)
				    ? "is an application password"
				    : auth_password_fault(text);

	if (fault)
		refuse(password, ERR_INVALID, "the password", fault);
	else if (!check_only &&
		 auth_keys_make(&password->keys, text, node->random))
		refuse(password, ERR_INVALID, "the password", "is not valid");
}

static void take_hash(struct admin_password *password, const struct node *node,
		      bool check_only)
{
	struct auth_hash hash = { 0 };
	const char *fault =
		auth_hash_parse(password->text, password->scheme, &hash);

	if (fault)
		refuse(password, ERR_INVALID, "the hash", fault);
	else if (hash.kind == AUTH_HASH_PLAIN)
		make_keys(password, buf_slice(&hash.text), node, check_only);
	else if (hash.kind == AUTH_HASH_SCRAM)
		password->keys = hash.keys;
	else
		buf_add_slice(&password->hash, buf_slice(&hash.text));
	auth_hash_fini(&hash);
}

void admin_password_make(struct admin_password *password,
			 const struct node *node, bool check_only)
{
	if (password->is_hash)
		take_hash(password, node, check_only);
	else if (password->text.data)
		make_keys(password, password->text, node, check_only);
}

struct directory_keys admin_password_keys(const struct admin_password *password)
{
	struct directory_keys keys = login_stored_keys(&password->keys);

	keys.version = 1;
	keys.hash = buf_slice(&password->hash);
	return keys;
}

void admin_password_fini(struct admin_password *password)
{
	if (password->text.len > 0)
		secret_wipe((void *)(uintptr_t)password->text.data,
			    password->text.len);
	buf_fini(&password->why);
	secret_fini(&password->hash);
	secret_wipe(password, sizeof(*password));
}

void admin_password_warn(struct admin_call *call,
			 const struct directory_user *user)
{
	static const char text[] =
		"a foreign backend has registered this user's INBOX, and may "
		"decide on the password; see `user show`";
	struct buf *warning = &call->warning;
	struct directory_backend backend;

	if (directory_user_home(call->txn, user->name, &backend) ==
		    DIRECTORY_HOME_LOCATED &&
	    !directory_has_own_password(call->txn, user) &&
	    !slice_has_suffix(buf_slice(warning), slice_str(text)))
		buf_printf(warning, "%s%s", warning->len > 0 ? "; " : "", text);
}
