/*
 * The check of a local user's account on a backend (old_account.h).
 */
#include "server/migration/migrate/old_account.h"

#include "base/mem.h"
#include "cluster/directory/mailboxes/domain_overlap.h"
#include "node/core/node.h"
#include "node/jobs/adopt.h"
#include "server/migration/migrate/old_server.h"
#include "server/migration/migrate/source_names.h"

#define SILENCE_MS 60000
#define FOLDER_NAMES_MAX ((size_t)16 * 1024 * 1024) /* bytes of all */

struct old_account {
	struct flow flow;
	struct imap_dial_options login;
	old_account_done *done;
	void *owner;
	struct old_account_result result;
	struct buf why;

	/* On the backend. */
	struct old_server server;
	struct imap_status_line status;
	bool is_used;       /* its INBOX has had mail */
	struct buf folders; /* quoted names, each ended by LF */

	/* Here. */
	struct adopt_op op;
	uint32_t group;
	struct buf ids; /* uint64_t: the mailboxes to look at */
};

enum {
	LOG_IN,
	COUNT_INBOX,
	JUDGE_PROXY_USER,
	JUDGE_INBOX,
	COUNT_FOLDER,
	CLOSE,
	LOOK_HERE,
	JUDGE_MAILBOX
};

static struct flow_next conclude(struct old_account *account,
				 enum old_account_state state)
{
	account->result.state = state;
	return flow_go(&account->flow, CLOSE);
}

static struct flow_next give_up(struct old_account *account, struct slice why)
{
	buf_add_slice(&account->why, why);
	return conclude(account, OLD_ACCOUNT_UNKNOWN);
}

/* ---- the folders there ---- */

static const char *take_folder(struct flow *flow,
			       const struct imap_response *response,
			       struct arena *arena)
{
	struct old_account *account = flow->owner;
	struct imap_listed listed;
	struct slice top;

	if (imap_response_is(response, "STATUS") &&
	    !imap_response_status(response, arena, false, &listed.mailbox,
				  &account->status))
		return OLD_SERVER_MALFORMED;
	if (!imap_response_is(response, "LIST"))
		return NULL;
	if (!imap_response_list(response, arena, false, &listed))
		return OLD_SERVER_MALFORMED;
	if (listed.attrs & (IMAP_ATTR_NOSELECT | IMAP_ATTR_NONEXISTENT) ||
	    backend_view_locate(&account->server.view, listed.mailbox.name,
				&top) != IMAP_SPACE_PERSONAL)
		return NULL;
	source_name_quote(listed.mailbox.raw, &account->folders);
	buf_add_octet(&account->folders, '\n');
	return account->folders.len > FOLDER_NAMES_MAX
		       ? "it lists too many folders"
		       : NULL;
}

static struct flow_next log_in(struct flow *flow)
{
	struct old_account *account = flow->owner;
	struct imap_dial_options login = account->login;

	login.reads_view = true;
	return old_server_log_in(&account->server, flow, login, COUNT_INBOX);
}

/* ERR_AUTH is about the user only if the proxy user's password is right. */
static struct flow_next count_inbox(struct flow *flow)
{
	struct old_account *account = flow->owner;
	struct old_server *server = &account->server;
	struct imap_dial_options login = account->login;

	account->result.refused = server->refused;
	if (!flow->err)
		return old_server_ask(
			server,
			SLICE_LIT(
				"STATUS INBOX (MESSAGES UIDNEXT UIDVALIDITY)"),
			take_folder, JUDGE_INBOX);
	if (!server->refused || login.login != IMAP_DIAL_PROXY_USER)
		return give_up(account, slice_str(server->reason));
	if (flow->err != ERR_AUTH)
		return conclude(account, OLD_ACCOUNT_ABSENT);
	login.user = SLICE_NONE;
	return old_server_log_in(server, flow, login, JUDGE_PROXY_USER);
}

static struct flow_next judge_proxy_user(struct flow *flow)
{
	struct old_account *account = flow->owner;

	if (!flow->err)
		return conclude(account, OLD_ACCOUNT_ABSENT);
	account->result.refused = false;
	return give_up(account, slice_str(account->server.refused
						  ? OLD_ACCOUNT_PROXY_REFUSED
						  : account->server.reason));
}

static void add_mailbox(struct old_account *account,
			const struct directory_mailbox *mailbox)
{
	if (mailbox->group == 0 || names_is_collection(mailbox->name))
		return;
	account->group = mailbox->group;
	buf_add(&account->ids, &mailbox->id, sizeof(mailbox->id));
}

/* Fills `ids`. ERR_EXISTS: the INBOX here is a copy of the one there. */
static enum err find_mailboxes(struct flow *flow, struct store_txn *txn)
{
	struct old_account *account = flow->owner;
	uint32_t theirs = account->status.uidvalidity;
	struct directory_mailbox mailbox;
	struct directory_walk walk;
	struct buf name = { 0 };
	bool copied = false;

	names_add_inbox(account->login.user, &name);
	if (directory_mailbox_find(txn, buf_slice(&name), &mailbox)) {
		copied = directory_tree_is_adopted(txn, mailbox.name) &&
			 (mailbox.uidvalidity == theirs ||
			  directory_uidvalidity_was_used(txn, mailbox.name,
							 theirs, mailbox.id));
		add_mailbox(account, &mailbox);
	}
	buf_add_octet(&name, '.');
	directory_mailbox_walk(&walk, txn, buf_slice(&name), SLICE_NONE);
	while (!copied && directory_subtree_next(&walk, &mailbox))
		add_mailbox(account, &mailbox);
	directory_walk_end(&walk);
	buf_fini(&name);
	return copied ? ERR_EXISTS : ERR_NONE;
}

static struct flow_next judge_inbox(struct flow *flow)
{
	struct old_account *account = flow->owner;
	const struct imap_response *reply = old_server_reply(&account->server);
	enum err err;

	if (flow->err)
		return give_up(account, slice_str(account->server.reason));
	if (reply->status == IMAP_NO &&
	    (reply->code.len == 0 ||
	     imap_response_has_code(reply, "NONEXISTENT")))
		return conclude(account, OLD_ACCOUNT_ABSENT);
	if (reply->status != IMAP_OK || account->status.uidvalidity == 0)
		return give_up(account, slice_first(reply->args,
						    BACKEND_LOGIN_TEXT_MAX));
	account->is_used = account->status.uidnext > 1;
	err = flow_read(flow, 0, find_mailboxes);
	if (err == ERR_EXISTS)
		return conclude(account, OLD_ACCOUNT_COPIED);
	if (err)
		return give_up(account,
			       SLICE_LIT("the directory cannot be read"));
	if (account->status.messages > 0)
		return conclude(account, OLD_ACCOUNT_FULL);
	return old_server_ask(&account->server, SLICE_LIT("LIST \"\" \"*\""),
			      take_folder, COUNT_FOLDER);
}

/* A folder that cannot be counted may have mail. */
static struct flow_next count_folder(struct flow *flow)
{
	struct old_account *account = flow->owner;
	struct slice names = buf_slice(&account->folders);
	struct slice name = slice_cut(&names, '\n');
	struct buf command = { 0 };
	struct flow_next next;

	if (flow->err)
		return give_up(account, slice_str(account->server.reason));
	if (old_server_reply(&account->server)->status != IMAP_OK ||
	    account->status.messages > 0)
		return conclude(account, OLD_ACCOUNT_FULL);
	/* With a static userdb, the migration's name opens any account. */
	if (name.len == 0)
		return conclude(account,
				account->server.bypassed && !account->is_used
					? OLD_ACCOUNT_ABSENT
					: OLD_ACCOUNT_EMPTY);
	buf_add_str(&command, "STATUS ");
	buf_add_slice(&command, name);
	buf_add_str(&command, " (MESSAGES)");
	buf_drop(&account->folders, name.len + 1);
	next = old_server_ask(&account->server, buf_slice(&command),
			      take_folder, COUNT_FOLDER);
	buf_fini(&command);
	return next;
}

static struct flow_next close_connection(struct flow *flow)
{
	struct old_account *account = flow->owner;

	return old_server_close(&account->server, flow, LOOK_HERE);
}

/* ---- the mailboxes here ---- */

static void looked(struct adopt_op *op)
{
	flow_resume(op->owner, op->err);
}

static struct flow_next look_here(struct flow *flow)
{
	struct old_account *account = flow->owner;
	struct mailgroup_adopt_mark look = { 0 };
	struct buf *ids = &account->ids;

	if (ids->len == 0 || account->result.has_local_mail ||
	    account->result.state == OLD_ACCOUNT_UNKNOWN)
		return flow_end(flow, ERR_NONE);
	if (account->server.stopped)
		return flow_check(flow, ERR_CANCELLED, JUDGE_MAILBOX);
	ids->len -= sizeof(uint64_t);
	memcpy(&look.target.mailbox, ids->data + ids->len, sizeof(uint64_t));
	adopt_mark(&account->op, account->group, &look, looked);
	return flow_wait(JUDGE_MAILBOX);
}

static struct flow_next judge_mailbox(struct flow *flow)
{
	struct old_account *account = flow->owner;
	struct old_account_result *result = &account->result;

	if (flow->err) {
		result->state = OLD_ACCOUNT_UNKNOWN;
		buf_printf(&account->why, "cannot read the mailboxes here: %s",
			   err_text(flow->err));
	} else if (result->state != OLD_ACCOUNT_COPIED) {
		result->has_local_mail = account->op.mail.exists > 0;
	} else if (account->status.uidnext > account->op.mail.uidnext) {
		result->state = OLD_ACCOUNT_GROWN;
	}
	return flow_go(flow, LOOK_HERE);
}

static const struct flow_step steps[] = {
	[LOG_IN] = { "log in", log_in, THEN(COUNT_INBOX), WAITS_LONG },
	[COUNT_INBOX] = { "count the INBOX", count_inbox,
			  THEN(JUDGE_PROXY_USER, JUDGE_INBOX, CLOSE),
			  TAKES_ERRORS, WAITS_LONG },
	[JUDGE_PROXY_USER] = { "judge the proxy user's own login",
			       judge_proxy_user, THEN(CLOSE), TAKES_ERRORS },
	[JUDGE_INBOX] = { "list the folders", judge_inbox,
			  THEN(COUNT_FOLDER, CLOSE), TAKES_ERRORS, WAITS_LONG },
	[COUNT_FOLDER] = { "count a folder", count_folder,
			   THEN(COUNT_FOLDER, CLOSE), TAKES_ERRORS,
			   WAITS_LONG },
	[CLOSE] = { "log out", close_connection, THEN(LOOK_HERE), WAITS_LONG },
	[LOOK_HERE] = { "count a mailbox here", look_here,
			THEN(JUDGE_MAILBOX) },
	[JUDGE_MAILBOX] = { "read the result", judge_mailbox, THEN(LOOK_HERE),
			    TAKES_ERRORS },
};

static const struct flow_table table =
	FLOW_TABLE("the check of an old account", steps);

static void finish(struct flow *flow)
{
	struct old_account *account = flow->owner;

	account->result.why = buf_cstr(&account->why);
	account->done(account->owner, &account->result);
	old_server_fini(&account->server);
	adopt_op_fini(&account->op);
	buf_fini(&account->folders);
	buf_fini(&account->ids);
	buf_fini(&account->why);
	mem_free(account);
}

struct old_account *old_account_check(struct node *node,
				      struct imap_dial_options login,
				      old_account_done *done, void *owner)
{
	struct old_account *account = mem_zalloc(1, sizeof(*account));

	account->done = done;
	account->owner = owner;
	account->login = login;
	account->server.silence_ms = SILENCE_MS;
	flow_init(&account->flow, node, node->main, account);
	adopt_op_init(&account->op, node, account->flow.home, &account->flow);
	flow_start(&account->flow, &table, finish);
	return account;
}

void old_account_stop(struct old_account *account)
{
	if (account)
		old_server_stop(&account->server);
}
