/*
 * Returns a redirect to its user (redirect_return.h), who may have been renamed
 * or moved to another group since it was queued.
 */
#include "server/mail/sieve/redirect_return.h"

#include "base/pack.h"
#include "cluster/directory/directory.h"

enum {
	FIND,
	UPLOAD,
	SAVE,
	REPORT
};

static bool find_root(struct store_txn *txn, struct slice name, uint64_t user,
		      struct directory_mailbox *inbox_r)
{
	return directory_mailbox_find(txn, names_root(name), inbox_r) &&
	       inbox_r->root == user;
}

/* A rename of the user keeps the INBOX's id, and one of INBOX keeps its name.
 */
static enum err find_inbox(struct flow *flow, struct store_txn *txn)
{
	struct redirect_return *op = flow->owner;
	const struct outbox_owner *owner = &op->entry->owner;
	struct directory_mailbox inbox;
	struct buf name = { 0 };
	bool found;

	names_add_inbox(owner->name, &name);
	found = find_root(txn, buf_slice(&name), owner->id, &inbox) ||
		(directory_mailbox_find_id(txn, owner->inbox, &inbox) &&
		 find_root(txn, inbox.name, owner->id, &inbox));
	buf_fini(&name);
	if (!found)
		return ERR_NOTFOUND;
	op->delivery.target.mailbox = inbox.id;
	op->delivery.target.root = inbox.root;
	op->inbox_group = inbox.group;
	return ERR_NONE;
}

static struct flow_next find(struct flow *flow)
{
	return flow_read_directory(flow, find_inbox, UPLOAD);
}

/* A bounce has no stored body: its entry has the whole text. */
static struct flow_next upload(struct flow *flow)
{
	struct redirect_return *op = flow->owner;
	struct slice text = op->entry->mail.text;

	if (op->entry->uid != 0 || op->text)
		return flow_go(flow, SAVE);
	save_add_group(op->save, op->inbox_group);
	op->text = save_begin(op->save, text.len);
	(void)save_add(op->text, text);
	save_end(op->text);
	return mail_save_await_ready(flow, op->save, SAVE);
}

static enum err encode(void *owner, struct save_command *command)
{
	const struct redirect_return *op = owner;
	struct mailgroup_deliver_window deliver = {
		.window_ms = MAILGROUP_DELIVERED_MS,
		.deliver = {
			.holders = command->holders,
			.hash = op->body,
			.size = op->entry->size - op->entry->mail.text.len,
			.date_s = (int64_t)(op->entry->queued_ms / 1000),
			.deliveries = &op->delivery,
			.count = 1,
		},
	};

	if (op->text) {
		const struct mailgroup_message message = save_message(op->text);

		deliver.deliver.hash = message.hash;
		deliver.deliver.size = message.size;
		deliver.deliver.structure = message.structure;
	}
	command->kind = MAILGROUP_DELIVER_WINDOW;
	return mailgroup_deliver_window_encode(&deliver, command->out);
}

static struct flow_next save(struct flow *flow)
{
	struct redirect_return *op = flow->owner;

	return mail_save_commit(flow, op->save, op->inbox_group, encode,
				REPORT);
}

/* Only FIND may say that the user is gone. */
static struct flow_next report(struct flow *flow)
{
	const struct redirect_return *op = flow->owner;
	struct mailgroup_deliver_result result;
	enum err err = flow->err;

	if (!err)
		err = mailgroup_deliver_result(mail_save_result(op->save),
					       &result);
	if (!err)
		err = result.deliveries[0].err;
	return flow_end(flow, err == ERR_NOTFOUND ? ERR_UNAVAILABLE : err);
}

static const struct flow_step steps[] = {
	[FIND] = { "find the INBOX", find, THEN(UPLOAD) },
	[UPLOAD] = { "store a bounce's text", upload, THEN(SAVE) },
	[SAVE] = { "store the copy", save, THEN(REPORT) },
	[REPORT] = { "read the result", report, TAKES_ERRORS, IF_MOVED(FIND) },
};

static const struct flow_table table = FLOW_TABLE("a returned redirect", steps);

static void ended(struct flow *flow)
{
	struct redirect_return *op = flow->owner;

	save_free(&op->save);
	op->err = flow->err;
	op->done(op);
}

void redirect_return_start(struct redirect_return *op,
			   redirect_return_done *done)
{
	struct buf key = { 0 };

	op->done = done;
	if (op->entry->uid == 0)
		sha256(op->entry->mail.text, &op->body);
	op->delivery =
		(struct mailgroup_delivery){ .user = op->entry->owner.id };
	/* Several redirects of one message leave one copy. */
	pack_bytes(&key, SLICE_LIT("redirect"));
	pack_u64(&key, op->entry->owner.id);
	buf_add_slice(&key, sha256_slice(&op->body));
	sha256(buf_slice(&key), &op->delivery.key);
	buf_fini(&key);
	op->save = mail_save_new(op->node, op->node->main);
	if (op->entry->uid != 0)
		save_add_stored(op->save, op->group, &op->body);
	flow_init(&op->flow, op->node, op->node->main, op);
	flow_start(&op->flow, &table, ended);
}
