/*
 * USER_KEYS and PASSWORD: passes the session's requests to the login service,
 * and sets up the user that it returns.
 */
#include "node/core/node.h"
#include "node/core/user_names.h"
#include "server/imap/administration.h"
#include "server/imap/imap_op.h"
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

void op_user_keys_begin(struct imap_link *link, struct imap_ask *ask)
{
	login_keys(&link->login,
		   container_of(ask, struct imap_ask_user_keys, ask)->user,
		   keys_done, imap_op_new(link, ask, sizeof(struct imap_op)));
}

void imap_link_set_user(struct imap_link *link, const struct login_user *from)
{
	struct imap_user *user = &link->user;

	buf_clear(&user->name);
	buf_add_slice(&user->name, from->name);
	user->id = from->id;
	user->group = from->group;
	user->identity = (struct identity){ .user = buf_slice(&user->name) };
	user_names_view(link->loop->node->settings, buf_slice(&user->name),
			&user->ns);
	administration_begin(link);
}

static void password_done(void *owner, enum err err,
			  const struct login_user *user)
{
	struct imap_op *op = owner;

	if (user && op->link->login.backend) {
		container_of(op->ask, struct imap_ask_password, ask)->relayed =
			true;
	} else if (user) {
		imap_link_set_user(op->link, user);
		if (op->link->user.ns.admin)
			imap_session_administer(op->link->dialog.session);
		container_of(op->ask, struct imap_ask_password, ask)->user =
			buf_slice(&op->link->user.name);
	}
	imap_op_end(op, err);
}

void op_password_begin(struct imap_link *link, struct imap_ask *head)
{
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
		    imap_op_new(link, head, sizeof(struct imap_op)));
}
