/*
 * The check of a local user's account on a backend (old_account.h).
 *
 *   log in -> NAMESPACE, STATUS INBOX -> [LIST -> STATUS, up to the first
 *   folder with mail] -> log out -> look at the mailboxes here
 */
#include "server/migration/migrate/old_account.h"

#include "base/mem.h"
#include "cluster/directory/mailboxes/domain_overlap.h"
#include "node/core/node_read.h"
#include "node/jobs/adopt.h"
#include "server/migration/migrate/source_names.h"

#define SILENCE_MS 60000
#define RESPONSE_MAX 65536                          /* bytes */
#define FOLDER_NAMES_MAX ((size_t)16 * 1024 * 1024) /* bytes of all */

typedef void reply_step(struct old_account *account,
			const struct imap_response *reply);

struct old_account {
	struct node *node;
	struct imap_dial_options login;
	old_account_done *done; /* NULL: cancelled */
	void *owner;
	struct old_account_result result;
	struct buf why;

	/* On the backend. */
	struct imap_dial *dial;
	struct io_stream *stream;
	struct imap_reader reader;
	struct backend_view view;
	reply_step *next; /* NULL: logged out */
	struct imap_status_line status;
	struct buf folders; /* quoted names, each ended by LF */

	/* Here. */
	struct adopt_op op;
	uint32_t group;
	struct buf ids; /* uint64_t: the mailboxes to look at */
};

static void look_here(struct old_account *account);
static void next_folder(struct old_account *account,
			const struct imap_response *reply);

static void finish(struct old_account *account)
{
	account->result.why = buf_cstr(&account->why);
	if (account->done)
		account->done(account->owner, &account->result);
	imap_reader_fini(&account->reader);
	backend_view_fini(&account->view);
	adopt_op_fini(&account->op);
	buf_fini(&account->folders);
	buf_fini(&account->ids);
	buf_fini(&account->why);
	mem_free(account);
}

/* ---- the mailboxes here ---- */

static void looked(struct adopt_op *op)
{
	struct old_account *account = op->owner;
	struct old_account_result *result = &account->result;

	if (op->err) {
		result->state = OLD_ACCOUNT_UNKNOWN;
		buf_printf(&account->why, "cannot read the mailboxes here: %s",
			   err_text(op->err));
	} else if (result->state != OLD_ACCOUNT_COPIED) {
		result->has_local_mail = op->mail.exists > 0;
	} else if (account->status.uidnext > op->mail.uidnext) {
		result->state = OLD_ACCOUNT_GROWN;
	}
	look_here(account);
}

static void look_here(struct old_account *account)
{
	struct mailgroup_adopt_mark look = { 0 };
	struct buf *ids = &account->ids;

	if (ids->len == 0 || !account->done || account->result.has_local_mail ||
	    account->result.state == OLD_ACCOUNT_UNKNOWN) {
		finish(account);
		return;
	}
	ids->len -= sizeof(uint64_t);
	memcpy(&look.target.mailbox, ids->data + ids->len, sizeof(uint64_t));
	adopt_mark(&account->op, account->group, &look, looked);
}

static void add_mailbox(struct old_account *account,
			const struct directory_mailbox *mailbox)
{
	if (mailbox->group == 0 || names_is_collection(mailbox->name))
		return;
	account->group = mailbox->group;
	buf_add(&account->ids, &mailbox->id, sizeof(mailbox->id));
}

/* Fills `ids`. Returns COPIED, EMPTY if it is not, or UNKNOWN. */
static enum old_account_state read_directory(struct old_account *account)
{
	enum old_account_state state = OLD_ACCOUNT_EMPTY;
	uint32_t theirs = account->status.uidvalidity;
	struct directory_mailbox mailbox;
	struct directory_walk walk;
	struct buf name = { 0 };
	struct store_txn *txn;

	if (!node_read_begin(account->node, 0, &txn))
		return OLD_ACCOUNT_UNKNOWN;
	names_add_inbox(account->login.user, &name);
	if (directory_mailbox_find(txn, buf_slice(&name), &mailbox)) {
		if (directory_tree_is_adopted(txn, mailbox.name) &&
		    (mailbox.uidvalidity == theirs ||
		     directory_uidvalidity_was_used(txn, mailbox.name, theirs,
						    mailbox.id)))
			state = OLD_ACCOUNT_COPIED;
		add_mailbox(account, &mailbox);
	}
	buf_add_octet(&name, '.');
	directory_mailbox_walk(&walk, txn, buf_slice(&name), SLICE_NONE);
	while (state != OLD_ACCOUNT_COPIED &&
	       directory_subtree_next(&walk, &mailbox))
		add_mailbox(account, &mailbox);
	directory_walk_end(&walk);
	if (store_txn_error(txn))
		state = OLD_ACCOUNT_UNKNOWN;
	store_end(&txn);
	buf_fini(&name);
	return state;
}

/* ---- the folders there ---- */

static void ask(struct old_account *account, const char *text, reply_step *next)
{
	account->next = next;
	io_stream_write(account->stream, slice_str(text));
}

static void conclude(struct old_account *account, enum old_account_state state)
{
	account->result.state = state;
	ask(account, "Z LOGOUT\r\n", NULL);
	io_stream_close(account->stream);
}

static void give_up(struct old_account *account, struct slice why)
{
	buf_add_slice(&account->why, slice_first(why, BACKEND_LOGIN_TEXT_MAX));
	conclude(account, OLD_ACCOUNT_UNKNOWN);
}

static void inbox_known(struct old_account *account,
			const struct imap_response *reply)
{
	enum old_account_state state;

	if (reply->status == IMAP_NO &&
	    (reply->code.len == 0 ||
	     imap_response_has_code(reply, "NONEXISTENT"))) {
		conclude(account, OLD_ACCOUNT_ABSENT);
		return;
	}
	if (reply->status != IMAP_OK || account->status.uidvalidity == 0) {
		give_up(account, reply->args);
		return;
	}
	state = read_directory(account);
	if (state == OLD_ACCOUNT_UNKNOWN)
		give_up(account, SLICE_LIT("the directory cannot be read"));
	else if (state == OLD_ACCOUNT_COPIED)
		conclude(account, state);
	else if (account->status.messages > 0)
		conclude(account, OLD_ACCOUNT_FULL);
	else
		ask(account, "A LIST \"\" \"*\"\r\n", next_folder);
}

/* A folder that cannot be counted may have mail. */
static void next_folder(struct old_account *account,
			const struct imap_response *reply)
{
	struct slice names = buf_slice(&account->folders);
	struct slice name = slice_cut(&names, '\n');

	if (reply->status != IMAP_OK || account->status.messages > 0) {
		conclude(account, OLD_ACCOUNT_FULL);
	} else if (name.len == 0) {
		conclude(account, OLD_ACCOUNT_EMPTY);
	} else {
		io_stream_write(account->stream, SLICE_LIT("A STATUS "));
		io_stream_write(account->stream, name);
		ask(account, " (MESSAGES)\r\n", next_folder);
		buf_drop(&account->folders, name.len + 1);
	}
}

static void take_listed(struct old_account *account,
			const struct imap_listed *listed)
{
	struct slice top;

	if (listed->attrs & (IMAP_ATTR_NOSELECT | IMAP_ATTR_NONEXISTENT) ||
	    backend_view_locate(&account->view, listed->mailbox.name, &top) !=
		    IMAP_SPACE_PERSONAL)
		return;
	source_name_quote(listed->mailbox.raw, &account->folders);
	buf_add_octet(&account->folders, '\n');
	if (account->folders.len > FOLDER_NAMES_MAX)
		give_up(account, SLICE_LIT("it lists too many folders"));
}

static void take_response(struct old_account *account,
			  const struct imap_response *response)
{
	struct arena *arena = &account->reader.arena;
	struct imap_listed listed;
	bool valid = true;

	if (response->kind == IMAP_RESPONSE_TAGGED) {
		account->next(account, response);
	} else if (imap_response_is(response, "STATUS")) {
		valid = imap_response_status(response, arena, false,
					     &listed.mailbox, &account->status);
	} else if (imap_response_is(response, "LIST")) {
		valid = imap_response_list(response, arena, false, &listed);
		if (valid)
			take_listed(account, &listed);
	}
	if (!valid)
		give_up(account, SLICE_LIT("it sent a malformed response"));
}

static size_t take_input(struct io_stream *stream, struct slice in)
{
	struct old_account *account = io_stream_owner(stream);
	size_t offered = in.len;

	while (in.len > 0 && account->next) {
		enum imap_read event =
			imap_reader_next(&account->reader, &in, RESPONSE_MAX);

		if (event == IMAP_READ_RESPONSE)
			take_response(account, &account->reader.response);
		else if (event != IMAP_READ_MORE)
			give_up(account,
				SLICE_LIT("it sent a malformed response"));
	}
	return offered;
}

static void stream_idle(struct io_stream *stream)
{
	io_stream_abort(stream, ERR_TIMEOUT);
}

static void stream_closed(struct io_stream *stream, enum err err)
{
	struct old_account *account = io_stream_owner(stream);

	account->stream = NULL;
	if (account->next)
		buf_add_str(&account->why, err_text(err ? err : ERR_CLOSED));
	look_here(account);
}

static const struct io_stream_ops stream_ops = {
	.input = take_input,
	.idle = stream_idle,
	.closed = stream_closed,
};

/* ---- the login ---- */

static void own_login_done(void *owner, const struct imap_dial_result *result)
{
	struct old_account *account = owner;

	account->dial = NULL;
	account->stream = result->stream;
	if (!result->err) {
		conclude(account, OLD_ACCOUNT_ABSENT);
		return;
	}
	account->result.refused = false;
	buf_add_str(&account->why, imap_dial_was_refused(result)
					   ? OLD_ACCOUNT_PROXY_REFUSED
					   : imap_dial_reason(result));
	finish(account);
}

/* ERR_AUTH is about the user only if the proxy user's password is right. */
static void dialled(void *owner, const struct imap_dial_result *result)
{
	struct old_account *account = owner;
	struct imap_dial_options login = account->login;
	bool refused = login.login == IMAP_DIAL_PROXY_USER &&
		       imap_dial_was_refused(result);

	account->result.refused = imap_dial_was_refused(result);
	account->dial = NULL;
	if (!result->err) {
		account->stream = result->stream;
		backend_view_copy(&account->view, result->view);
		io_stream_set_idle(account->stream, SILENCE_MS);
		ask(account,
		    "A STATUS INBOX (MESSAGES UIDNEXT UIDVALIDITY)\r\n",
		    inbox_known);
	} else if (refused && result->err == ERR_AUTH) {
		login.user = SLICE_NONE;
		login.reads_view = false;
		login.done = own_login_done;
		account->dial = imap_dial_start(account->node->main, &login);
	} else {
		if (refused)
			account->result.state = OLD_ACCOUNT_ABSENT;
		buf_add_str(&account->why, imap_dial_reason(result));
		finish(account);
	}
}

struct old_account *old_account_check(struct node *node,
				      const struct imap_dial_options *login,
				      old_account_done *done, void *owner)
{
	struct old_account *account = mem_zalloc(1, sizeof(*account));

	account->node = node;
	account->done = done;
	account->owner = owner;
	account->login = *login;
	account->login.reads_view = true;
	account->login.done = dialled;
	account->login.ops = &stream_ops;
	account->login.owner = account;
	adopt_op_init(&account->op, node, io_loop_executor(node->main),
		      account);
	account->dial = imap_dial_start(node->main, &account->login);
	return account;
}

bool old_account_cancel(struct old_account *account)
{
	buf_clear(&account->ids);
	if (!account->dial && !account->stream)
		return false;
	account->done = NULL;
	imap_dial_cancel(&account->dial);
	if (account->stream)
		io_stream_abort(account->stream, ERR_CANCELLED);
	else
		finish(account);
	return true;
}
