/*
 * The daemon's part of `migrate back --switch` (docs/design/way-back.md).
 *
 * Each request reads the directory, takes the step that is still missing, and
 * starts again. It can therefore be repeated after any failure.
 */
#include "server/admin/backends/admin_way_back.h"

#include <stdlib.h>

#include "base/compare.h"
#include "cluster/directory/mailboxes/domain_overlap.h"
#include "cluster/directory/migration/migration.h"
#include "cluster/directory/migration/way_back.h"
#include "cluster/mailgroup/mailgroup_command.h"
#include "cluster/mailgroup/move/mailgroup_way_back.h"
#include "node/core/node_read.h"
#include "server/migration/migrate/old_server.h"

/* The tree of the argument "name". It borrows from call->txn. */
struct leaving_tree {
	uint64_t root;
	uint32_t group;
	enum way_back_state state;
	struct slice owner;   /* empty: it is public */
	struct slice backend; /* to which the owner is assigned */
	struct buf *ids;      /* uint64_t: its mail folders */
};

static void add_mailbox(struct leaving_tree *tree,
			const struct directory_mailbox *mailbox)
{
	if (mailbox->group == 0 || mailbox->is_collection)
		return;
	if (tree->group == 0)
		tree->group = mailbox->group;
	if (mailbox->group == tree->group)
		buf_add(tree->ids, &mailbox->id, sizeof(mailbox->id));
}

/* False: the call has failed. */
static bool find_tree(struct admin_call *call, struct leaving_tree *tree_r)
{
	struct slice top = admin_name(call);
	struct buf *text = admin_buf(call);
	struct directory_account account;
	struct directory_mailbox mailbox;
	struct directory_walk walk;

	*tree_r =
		(struct leaving_tree){ .root = way_back_root_of(call->txn, top),
				       .ids = admin_buf(call) };
	if (tree_r->root == 0 || !names_is_root(top))
		return admin_fail(call, ERR_NOTFOUND,
				  "no top-level mailbox \"%.*s\"",
				  SLICE_FMT(top));
	tree_r->state = way_back_state_of_tree(call->txn, top);
	if (directory_mailbox_find(call->txn, top, &mailbox))
		add_mailbox(tree_r, &mailbox);
	buf_printf(text, "%.*s.", SLICE_FMT(top));
	directory_mailbox_walk(&walk, call->txn, buf_slice(text), SLICE_NONE);
	while (directory_subtree_next(&walk, &mailbox))
		add_mailbox(tree_r, &mailbox);
	directory_walk_end(&walk);
	text = admin_buf(call);
	if (names_add_owner(top, text)) {
		tree_r->owner = buf_slice(text);
		directory_account_get(call->txn, tree_r->owner, &account);
		tree_r->backend = account.backend;
	}
	return true;
}

static void put_state(struct admin_call *call, uint64_t root,
		      enum way_back_state state, admin_step *next)
{
	struct way_back_setting setting = way_back_setting_of(root);
	struct buf *value = admin_buf(call);

	buf_add_str(value, way_back_state_name(state));
	if (state == WAY_BACK_CLOSED)
		buf_printf(value, " %.*s", SLICE_FMT(admin_name(call)));
	admin_put_setting(call, setting.name, buf_slice(value),
			  "record the state of the switch", next);
}

static enum err encode_step(struct admin_call *call, uint64_t root,
			    struct mailgroup_move_step step)
{
	step.move = MAILGROUP_WAY_BACK_BIT | root;
	step.attempt = 1;
	return mailgroup_move_step_encode(&step, admin_body(call));
}

/* OPEN lets the move begin, and thaws what it has frozen. */
static void open_move(struct admin_call *call, uint32_t group, uint64_t root,
		      admin_step *next)
{
	const struct mailgroup_move_step step = {
		.action = MAILGROUP_MOVE_OPEN,
	};

	admin_propose(call, group, MAILGROUP_MOVE_STEP,
		      encode_step(call, root, step), "change the mailboxes",
		      next);
}

/* ---- migrate.close ---- */

static void close_again(struct admin_call *call);

static void begin_move(struct admin_call *call)
{
	struct leaving_tree tree;

	if (find_tree(call, &tree))
		open_move(call, tree.group, tree.root, close_again);
}

static void frozen(struct admin_call *call)
{
	struct mailgroup_more_result result = { 0 };
	enum err err = call->flow.err;

	if (!err)
		err = command_payload_err(mailgroup_more_result(
			buf_slice(&call->proposal.result), &result));
	if (err == ERR_STALE)
		admin_read(call, begin_move);
	else if (err == ERR_INUSE || (!err && result.more))
		admin_fail(call, ERR_INUSE,
			   "mail of %.*s is being moved; try again later",
			   SLICE_FMT(admin_name(call)));
	else if (err)
		admin_fail(call, err, "cannot freeze %.*s: %s",
			   SLICE_FMT(admin_name(call)), err_text(err));
	else
		admin_done(call);
}

static void freeze(struct admin_call *call, const struct leaving_tree *tree)
{
	const struct mailgroup_move_step step = {
		.action = MAILGROUP_MOVE_FREEZE,
		.mailboxes = (const void *)tree->ids->data,
		.count = tree->ids->len / sizeof(uint64_t),
		.leaves_user = true,
	};

	if (step.count == 0) {
		admin_done(call);
		return;
	}
	qsort(tree->ids->data, step.count, sizeof(uint64_t), compare_u64);
	admin_try_propose(call, tree->group, MAILGROUP_MOVE_STEP,
			  encode_step(call, tree->root, step), frozen);
}

static void assign(struct admin_call *call, const struct leaving_tree *tree)
{
	const struct directory_account_set command = {
		.fields = DIRECTORY_ACCOUNT_BACKEND | DIRECTORY_ACCOUNT_HIDE,
		.account = { .user = tree->owner,
			     .backend = admin_text_or_none(call, "backend") },
	};

	ADMIN_PROPOSE(call, ACCOUNT_SET, account_set, &command,
		      "assign the user to the backend", close_again);
}

/* False: the call has failed. */
static bool find_backend(struct admin_call *call,
			 struct directory_backend *backend_r)
{
	struct slice name = admin_text_or_none(call, "backend");

	return directory_backend_find(call->txn, name, backend_r) ||
	       admin_fail(call, ERR_NOTFOUND,
			  "backend \"%.*s\" does not exist; see `murderctl "
			  "backend list`",
			  SLICE_FMT(name));
}

/* The mark comes first, so that the assignment opens no way to the backend. */
void admin_migrate_close(struct admin_call *call)
{
	struct directory_backend backend;
	struct leaving_tree tree;

	if (!find_backend(call, &backend) || !find_tree(call, &tree))
		return;
	if (tree.state == WAY_BACK_AWAY ||
	    (tree.state == WAY_BACK_NONE && tree.backend.len > 0))
		admin_fail(call, ERR_EXISTS, "a backend serves %.*s already",
			   SLICE_FMT(admin_name(call)));
	else if (directory_tree_is_migrating(call->txn, admin_name(call)))
		admin_fail(call, ERR_CANNOT,
			   "%.*s has an unfinished import or migration; see "
			   "`murderctl migrate list`",
			   SLICE_FMT(admin_name(call)));
	else if (tree.state == WAY_BACK_NONE)
		put_state(call, tree.root, WAY_BACK_CLOSED, close_again);
	else if (tree.owner.len > 0 &&
		 !slice_eq_nocase(tree.backend, backend.name))
		assign(call, &tree);
	else
		freeze(call, &tree);
}

static void close_again(struct admin_call *call)
{
	admin_read_directory(call, admin_migrate_close);
}

/* ---- migrate.open ---- */

void admin_migrate_open(struct admin_call *call)
{
	struct leaving_tree tree;

	if (!find_tree(call, &tree))
		return;
	if (tree.state == WAY_BACK_NONE ||
	    (tree.owner.len > 0 && tree.backend.len == 0))
		admin_fail(call, ERR_CANNOT,
			   "the switch of %.*s was undone meanwhile",
			   SLICE_FMT(admin_name(call)));
	else
		put_state(call, tree.root, WAY_BACK_AWAY, admin_done);
}

/* ---- undoing a switch ---- */

static void forget_tree(struct admin_call *call)
{
	struct leaving_tree tree;

	if (find_tree(call, &tree))
		put_state(call, tree.root, WAY_BACK_NONE, admin_done);
}

static void tree_thawed(struct admin_call *call)
{
	admin_read(call, forget_tree);
}

void admin_migrate_reopen(struct admin_call *call)
{
	struct leaving_tree tree;

	if (!find_tree(call, &tree))
		return;
	if (tree.owner.len > 0)
		admin_fail(call, ERR_INVALID,
			   "that is a user's mailbox; run `murderctl user set "
			   "%.*s --local`",
			   SLICE_FMT(tree.owner));
	else
		open_move(call, tree.group, tree.root, tree_thawed);
}

void admin_way_back_thaw(struct admin_call *call, admin_step *next)
{
	struct directory_account account;

	directory_account_get(call->txn, call->user.name, &account);
	if (account.backend.len > 0 && call->user.mailboxes > 0)
		open_move(call, call->user.group, call->user.id, next);
	else
		next(call);
}

void admin_way_back_forget(struct admin_call *call, admin_step *next)
{
	if (way_back_state_of(call->txn, call->user.id) != WAY_BACK_NONE)
		put_state(call, call->user.id, WAY_BACK_NONE, next);
	else
		next(call);
}

/* ---- status ---- */

/* A tree that was removed while it was closed leaves its setting. */
void admin_way_back_describe(const struct node *node, struct buf *out)
{
	struct directory_walk walk;
	struct store_txn *txn;
	struct buf first = { 0 };
	unsigned count = 0;
	struct slice name;
	struct slice top;

	if (!node_read_begin(node, 0, &txn))
		return;
	directory_setting_walk(&walk, txn);
	while (directory_setting_next(&walk, &name, &top)) {
		if (!slice_has_prefix(name, SLICE_LIT(WAY_BACK_SETTING_PREFIX)))
			continue;
		(void)slice_cut(&top, ' ');
		if (way_back_state_of_tree(txn, top) == WAY_BACK_CLOSED &&
		    count++ == 0 && !names_add_owner(top, &first))
			buf_add_slice(&first, top);
	}
	directory_walk_end(&walk);
	store_end(&txn);
	if (count > 0)
		buf_printf(out,
			   "a switch back to Dovecot has not finished, so no "
			   "server serves %s%s",
			   buf_cstr(&first), count > 1 ? " and others" : "");
	buf_fini(&first);
}

/* ---- migrate.probe: does the backend show the user a certain folder? ---- */

struct probe {
	struct directory_backend backend;
	struct old_server server;
	struct buf *why; /* it could not be checked */
	unsigned listed; /* folders whose names end with that one */
	bool is_subscribed;
};

enum {
	LOG_IN,
	LIST,
	LOG_OUT
};

static const char *take_folder(struct flow *flow,
			       const struct imap_response *response,
			       struct arena *arena)
{
	struct probe *probe = admin_state(flow);
	struct imap_listed listed;

	if (!imap_response_is(response, "LIST"))
		return NULL;
	if (!imap_response_list(response, arena, false, &listed))
		return OLD_SERVER_MALFORMED;
	if (!(listed.attrs & (IMAP_ATTR_NOSELECT | IMAP_ATTR_NONEXISTENT)) &&
	    slice_has_suffix(listed.mailbox.raw,
			     admin_text_or_none(flow->owner, "folder"))) {
		probe->listed++;
		probe->is_subscribed |=
			(listed.attrs & IMAP_ATTR_SUBSCRIBED) != 0;
	}
	return NULL;
}

static struct flow_next log_in(struct flow *flow)
{
	struct probe *probe = admin_state(flow);

	return old_server_log_in(
		&probe->server, flow,
		old_server_login_for(flow->node, &probe->backend,
				     admin_name(flow->owner), SLICE_NONE),
		LIST);
}

static struct flow_next list_folder(struct flow *flow)
{
	struct probe *probe = admin_state(flow);
	struct buf *command = admin_buf(flow->owner);

	if (flow->err)
		return flow_check(flow, flow->err, LOG_OUT);
	buf_printf(command, "LIST \"\" \"*%.*s\" RETURN (SUBSCRIBED)",
		   SLICE_FMT(admin_text_or_none(flow->owner, "folder")));
	return old_server_ask(&probe->server, buf_slice(command), take_folder,
			      LOG_OUT);
}

static struct flow_next log_out(struct flow *flow)
{
	struct probe *probe = admin_state(flow);

	if (flow->err)
		buf_add_str(probe->why, probe->server.reason
						? probe->server.reason
						: err_text(flow->err));
	else if (old_server_reply(&probe->server)->status != IMAP_OK)
		buf_add_str(probe->why, "it refuses LIST");
	return old_server_close(&probe->server, flow, FLOW_DONE);
}

static const struct flow_step probe_steps[] = {
	[LOG_IN] = { "log in", log_in, THEN(LIST), WAITS_LONG },
	[LIST] = { "list the folder", list_folder, THEN(LOG_OUT), TAKES_ERRORS,
		   WAITS_LONG },
	[LOG_OUT] = { "log out", log_out, THEN_END, TAKES_ERRORS, WAITS_LONG },
};

static void probed(struct admin_call *call)
{
	struct probe *probe = call->state;

	admin_ok(call,
		 FIELDS("listed", probe->listed, "subscribed",
			probe->is_subscribed, "refused", probe->server.refused,
			"why", buf_slice(probe->why)));
}

static void stop_probe(struct admin_call *call)
{
	old_server_stop(&((struct probe *)call->state)->server);
}

static void probe_fini(struct admin_call *call)
{
	old_server_fini(&((struct probe *)call->state)->server);
}

/* Without a "folder", it only checks that a switch is possible. */
void admin_migrate_probe(struct admin_call *call)
{
	const char *folder = field_string(call->args, "folder");
	struct directory_backend backend;
	struct probe *probe;

	if (!find_backend(call, &backend))
		return;
	if (!*folder || backend.user.len == 0) {
		admin_ok(call, FIELDS("refused", (bool)true, "why",
				      "it has no proxy user"));
		return;
	}
	if (folder[strspn(folder, "abcdefghijklmnopqrstuvwxyz0123456789-")]) {
		admin_fail(call, ERR_INVALID, "that is no name of a probe");
		return;
	}
	probe = admin_new_state(call, sizeof(*probe), probe_fini);
	probe->backend = backend;
	directory_backend_keep(&probe->backend, &call->arena);
	probe->why = admin_buf(call);
	call->stop = stop_probe;
	admin_start(call, probe_steps, ARRAY_LEN(probe_steps), probed);
}
