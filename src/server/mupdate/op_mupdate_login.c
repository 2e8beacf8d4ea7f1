/*
 * Who is this MUPDATE client, and may he ask?
 *
 * KEYS:  the op of IMAP -> answer
 * LOGIN: the op of IMAP -> GRANT -> (none: FRESH -> once more) -> answer
 *
 * A backend or frontend of a Cyrus murder is a user like others, who has a
 * grant (directory.h): the list of all names with their rights is not
 * for everybody. As with passwords, nobody is refused on an old copy.
 */
#include "base/mem.h"
#include "base/panic.h"
#include "cluster/directory/directory.h"
#include "server/login/client_login.h"
#include "server/imap/imap_op.h"
#include "server/mupdate/mupdate_op.h"
#include "node/core/node.h"

struct login_op {
	struct mupdate_client *client;
	struct mupdate_ask *ask;
	union {
		struct imap_ask head;
		struct imap_ask_user_keys keys;
		struct imap_ask_password password;
	} imap;
	struct read_index read;
};

static struct login_op *op_new(struct mupdate_client *client,
			       struct mupdate_ask *ask, enum imap_ask_kind kind)
{
	struct login_op *op = mem_zalloc(1, sizeof(*op));

	op->client = client;
	op->ask = ask;
	op->imap.head.kind = kind;
	op->imap.head.arena = ask->arena;
	return op;
}

static void answer(struct login_op *op, enum err err)
{
	struct mupdate_client *client = op->client;
	struct mupdate_ask *ask = op->ask;

	ask->err = err;
	mem_free(op);
	client->answered(client, ask);
}

void op_mupdate_keys_begin(struct mupdate_client *client,
			   struct mupdate_ask *ask)
{
	struct login_op *op = op_new(client, ask, IMAP_ASK_USER_KEYS);

	op->imap.keys.user =
		container_of(ask, struct mupdate_ask_keys, ask)->user;
	imap_op_start(&client->login, &op->imap.head);
}

static void take_keys(const struct imap_ask_user_keys *from,
		      struct auth_keys *keys)
{
	MUST(from->salt.len <= AUTH_SALT_MAX);
	keys->iterations = from->iterations;
	keys->salt_len = from->salt.len;
	memcpy(keys->salt, from->salt.data, from->salt.len);
	memcpy(keys->stored_key.octets, from->stored_key.data, SHA256_SIZE);
	memcpy(keys->server_key.octets, from->server_key.data, SHA256_SIZE);
}

void op_mupdate_login_begin(struct mupdate_client *client,
			    struct mupdate_ask *ask)
{
	const struct auth_login *said =
		container_of(ask, struct mupdate_ask_login, ask)->login;
	struct login_op *op = op_new(client, ask, IMAP_ASK_PASSWORD);

	op->imap.password.authcid = said->authcid;
	op->imap.password.authzid = said->authzid;
	op->imap.password.password = said->password;
	op->imap.password.proved = said->proved;
	op->imap.password.mechanism = said->mechanism;
	op->imap.password.wrong = said->wrong;
	op->imap.password.early = said->early;
	imap_op_start(&client->login, &op->imap.head);
}

/* ERR_DENIED: the copy here knows of no grant. */
static enum err look_for_grant(struct login_op *op)
{
	struct replica *directory =
		node_directory(op->client->link->loop->node);
	struct store_env *env = replica_env(directory);
	struct directory_grant grant;
	struct store_txn *txn;
	enum err err = ERR_NONE;

	if (!env || store_read_begin(env, &txn))
		return ERR_UNAVAILABLE;
	if (!directory_grant_find(txn, op->imap.password.user, &grant))
		err = ERR_DENIED;
	if (store_txn_error(txn))
		err = ERR_UNAVAILABLE;
	store_end(&txn);
	return err;
}

static void admit(struct login_op *op)
{
	struct mupdate_client *client = op->client;
	enum err err = client_login_begin(client->link, &client->login.user,
					  op->imap.password.mechanism);

	buf_clear(&client->user);
	if (!err)
		buf_add_slice(&client->user, op->imap.password.user);
	answer(op, err);
}

static void fresh(struct read_index *read)
{
	struct login_op *op = read->owner;
	enum err err = read->err ? ERR_UNAVAILABLE : look_for_grant(op);

	if (!err) {
		admit(op);
		return;
	}
	client_login_failed(op->client->link, op->imap.password.user,
			    op->imap.password.mechanism,
			    err == ERR_DENIED ? "no_grant" : "no_majority");
	answer(op, err);
}

static void want_grant(struct login_op *op)
{
	struct server_loop *loop = op->client->link->loop;

	if (look_for_grant(op) == ERR_NONE) {
		admit(op);
		return;
	}
	op->read.home = loop->executor;
	op->read.owner = op;
	replica_read_index(node_directory(loop->node), &op->read, fresh);
}

void op_mupdate_login_answered(struct imap_link *link unused_arg,
			       struct imap_ask *imap)
{
	struct login_op *op = container_of(imap, struct login_op, imap.head);

	if (imap->err) {
		answer(op, imap->err);
	} else if (op->ask->kind == MUPDATE_ASK_KEYS) {
		take_keys(&op->imap.keys,
			  &container_of(op->ask, struct mupdate_ask_keys, ask)
				   ->keys);
		answer(op, ERR_NONE);
	} else if (op->imap.password.early) {
		answer(op, ERR_NONE);
	} else {
		want_grant(op);
	}
}
