/*
 * USER_KEYS and PASSWORD: passes the session's requests to the login service,
 * and sets up the user that it returns.
 */
#include "node/core/node.h"
#include "server/imap/imap_link.h"
#include "server/login/login.h"

static void keys_done(void *owner, enum err err, const struct auth_keys *keys)
{
	struct imap_op *op = owner;
	struct imap_ask_user_keys *ask =
		container_of(op->ask, struct imap_ask_user_keys, ask);
	struct arena *arena = ask->ask.arena;

	if (keys) {
		ask->iterations = keys->iterations;
		ask->salt = arena_slice(arena,
					slice_of(keys->salt, keys->salt_len));
		ask->stored_key = arena_slice(
			arena, slice_of(keys->stored_key.octets, SHA256_SIZE));
		ask->server_key = arena_slice(
			arena, slice_of(keys->server_key.octets, SHA256_SIZE));
	}
	imap_op_end(op, err);
}

void op_user_keys_begin(struct mail_handle *handle, struct imap_ask *ask)
{
	struct imap_link *link = imap_link_of(handle->access);
	login_keys(&link->login,
		   container_of(ask, struct imap_ask_user_keys, ask)->user,
		   keys_done, imap_op_new(handle, ask, sizeof(struct imap_op)));
}

static void password_done(void *owner, enum err err,
			  const struct login_user *user)
{
	struct imap_op *op = owner;

	if (user && imap_link_of(op->access)->login.backend) {
		container_of(op->ask, struct imap_ask_password, ask)->relayed =
			true;
	} else if (user) {
		mail_access_set_user(op->access, user);
		if (op->access->user.ns.admin)
			imap_session_administer(
				imap_link_of(op->access)->dialog.session);
		container_of(op->ask, struct imap_ask_password, ask)->user =
			buf_slice(&op->access->user.name);
	}
	imap_op_end(op, err);
}

void op_password_begin(struct mail_handle *handle, struct imap_ask *head)
{
	struct imap_link *link = imap_link_of(handle->access);
	const struct imap_ask_password *ask =
		container_of(head, struct imap_ask_password, ask);
	const struct auth_login credentials = {
		.authcid = ask->authcid,
		.authzid = ask->authzid,
		.password = ask->password,
		.mechanism = (enum auth_mechanism)ask->mechanism,
		.proved = ask->proved,
		.wrong = ask->wrong,
		.early = ask->early,
	};

	login_check(&link->login, &credentials, password_done,
		    imap_op_new(handle, head, sizeof(struct imap_op)));
}
