/*
 * RESERVE, ACTIVATE, DEACTIVATE, DELETE of an MUPDATE client: one command of
 * the directory.
 *
 * Whether he may is decided by the command (directory_foreign.c), so it
 * holds at the moment at which it takes effect. Failures: its refusals. One
 * whose outcome stays unknown costs him the connection (dialog_expects).
 */
#include "base/mem.h"
#include "cluster/access/access.h"
#include "cluster/directory/directory_command.h"
#include "cluster/directory/members/roles.h"
#include "server/protocols/mupdate/mupdate_op.h"
#include "node/core/node.h"
#include "node/flow/flow.h"
#include "server/accounts/login/login_request.h"

struct write_op {
	struct mupdate_client *client;
	struct mupdate_ask_write *ask;
	struct flow flow;
	uint16_t kind; /* of the command */
	struct slice name;
	bool is_privileged; /* refused, as the INBOX of such a user */
};

/*
 * Somebody has to give a grant, to rename a tree, or to find out which of two
 * servers has a mailbox. That a new name is taken already is for the user who
 * wants it.
 */
static const char *advice_on(const struct write_op *op)
{
	const struct mupdate_ask_write *ask = op->ask;
	enum err err = ask->ask.err;

	if (op->is_privileged)
		return "its owner is an administrator, a proxy or a MUPDATE "
		       "account; place it with `murderctl mupdate import` on a "
		       "master";
	if (err == ERR_DENIED)
		return "see `murderctl mupdate list`";
	if (err == ERR_CANNOT)
		return "its top-level folder belongs to this cluster";
	if (err == ERR_LIMIT)
		return "a name may have 510 bytes and an access list 126 KiB";
	if (err == ERR_EXISTS && ask->write != MUPDATE_RESERVE)
		return "another server has the mailbox";
	return NULL;
}

static void tell_refusal(const struct write_op *op)
{
	const struct mupdate_ask_write *ask = op->ask;
	const char *advice = advice_on(op);

	if (advice)
		mupdate_client_tell(op->client, "may not %s %.*s%s%.*s: %s",
				    mupdate_write_word(ask->write),
				    SLICE_FMT(ask->name),
				    ask->location.len > 0 ? " at " : "",
				    SLICE_FMT(ask->location), advice);
}

/* Cyrus sites have a user.cyrus. That login's own password protects it. */
static bool is_only_a_login(struct store_txn *txn, struct slice inbox)
{
	struct directory_user user;
	struct buf owner = { 0 };
	bool found = names_add_owner(inbox, &owner) &&
		     directory_user_find(txn, buf_slice(&owner), &user);

	found = found && !account_acts_for_others(txn, user.name) &&
		directory_has_own_password(txn, &user);
	buf_fini(&owner);
	return found;
}

bool mupdate_guards_inbox(struct store_txn *txn, struct slice name)
{
	return account_inbox_is_privileged(txn, name) &&
	       roles_are_strict(txn) && !is_only_a_login(txn, name);
}

/*
 * The server of an INBOX may decide on the password of its owner. So only a
 * client that writes for that server can move one of a privileged user.
 */
static enum err check_owner(struct flow *flow, struct store_txn *txn)
{
	struct write_op *op = flow->owner;
	struct slice user = buf_slice(&op->client->link->client.user);
	struct directory_mailbox mailbox;
	struct directory_grant grant;

	if (!mupdate_guards_inbox(txn, op->name))
		return ERR_NONE;
	op->is_privileged =
		!directory_mailbox_find(txn, op->name, &mailbox) ||
		(mailbox.group == 0 &&
		 directory_grant_find(txn, user, &grant) &&
		 !directory_grant_has(&grant,
				      directory_server_of(mailbox.location)));
	return op->is_privileged ? ERR_DENIED : ERR_NONE;
}

static enum err encode_put(struct write_op *op, struct slice name)
{
	static const enum directory_foreign_change changes[] = {
		[MUPDATE_RESERVE] = DIRECTORY_FOREIGN_RESERVE,
		[MUPDATE_ACTIVATE] = DIRECTORY_FOREIGN_ACTIVATE,
		[MUPDATE_DEACTIVATE] = DIRECTORY_FOREIGN_DEACTIVATE,
	};
	struct directory_foreign_put command = {
		.user = buf_slice(&op->client->link->client.user),
		.name = name,
		.location = op->ask->location,
		.change = changes[op->ask->write],
		.acl = op->ask->acl,
	};
	enum err err =
		directory_foreign_put_encode(&command, flow_command(&op->flow));

	op->kind = DIRECTORY_FOREIGN_PUT;
	op->name = name;
	return err ? err : flow_read(&op->flow, 0, check_owner);
}

static enum err encode(struct write_op *op)
{
	struct directory_foreign_drop command = {
		.user = buf_slice(&op->client->link->client.user),
	};
	struct slice name;
	enum err err =
		mupdate_name_in(op->ask->name, op->ask->ask.arena, &name);

	if (err)
		return err;
	if (op->ask->write != MUPDATE_DELETE)
		return encode_put(op, name);
	op->kind = DIRECTORY_FOREIGN_DROP;
	command.name = name;
	return directory_foreign_drop_encode(&command, flow_command(&op->flow));
}

static struct flow_next propose(struct flow *flow)
{
	struct write_op *op = flow->owner;
	enum err err = encode(op);

	return flow_propose(flow, 0, op->kind, err, FLOW_DONE);
}

static const struct flow_step steps[] = {
	{ "change a mailbox", propose, THEN_END },
};

static const struct flow_table table = FLOW_TABLE("MUPDATE", steps);

static void answer(struct flow *flow)
{
	struct write_op *op = flow->owner;

	op->ask->ask.err = flow->err;
	tell_refusal(op);
	op->client->answered(op->client, &op->ask->ask);
	mem_free(op);
}

void op_mupdate_write_begin(struct mupdate_client *client,
			    struct mupdate_ask *ask)
{
	struct server_loop *loop = client->link->loop;
	struct write_op *op = mem_zalloc(1, sizeof(*op));

	op->client = client;
	op->ask = container_of(ask, struct mupdate_ask_write, ask);
	flow_init(&op->flow, loop->node, loop->io, op);
	flow_start(&op->flow, &table, answer);
}
