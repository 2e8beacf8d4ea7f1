/*
 * The contents of a mailbox (inventory.h).
 *
 * local:   read index -> a page of rows on a worker -> the next page ... ->
 * done remote:  open a channel -> STATUS (its read index) -> ROWS ... -> done
 *            '- the channel ends early: the next replica, from the same UID
 */
#include "server/admin/import/inventory.h"

#include "base/mem.h"
#include "cluster/directory/directory.h"
#include "cluster/mailgroup/mailgroup.h"
#include "server/mailbox/channel_near.h"
#include "server/query/channel_route.h"
#include "server/mailbox/channel_wire.h"
#include "node/core/node.h"
#include "node/core/node_peers.h"
#include "node/core/user_names.h"
#include "cluster/mailgroup/mailgroup_move.h"

#define PAGE_ROWS 4096   /* of one transaction */
#define LINKS_WAIT_MS 20 /* between tries, while a new node has no links */

struct inventory {
	struct node *node;
	uint32_t group;
	uint64_t mailbox;
	const struct inventory_ops *ops;
	void *owner;
	struct task task;
	uint32_t from; /* the next UID; 0: all were listed */
	enum err err;
	struct buf hashes;
	struct uidset listed; /* their UIDs */
	struct arena arena;   /* of one page */

	/* local */
	struct read_index read;
	struct slice keywords[MAILGROUP_KEYWORDS_MAX];
	size_t keyword_count;

	/* remote */
	struct buf reader; /* the user for whom the channel is opened */
	uint32_t nodes[CHANNEL_NODES_MAX];
	unsigned node_count;
	unsigned tried;
	struct timer again;
	struct channel_wire *wire;
	struct imap_ask *ask; /* one of the two below */
	struct imap_ask_status status;
	struct imap_ask_rows rows;
	struct uidset uids;
};

static struct executor *home(const struct inventory *inventory)
{
	return io_loop_executor(inventory->node->main);
}

static void finish(struct inventory *inventory, enum err err)
{
	const struct inventory_ops *ops = inventory->ops;
	void *owner = inventory->owner;

	buf_fini(&inventory->hashes);
	uidset_fini(&inventory->listed);
	buf_fini(&inventory->reader);
	arena_fini(&inventory->arena);
	uidset_fini(&inventory->uids);
	mem_free(inventory);
	ops->done(owner, err);
}

/* During a user's move the caller can try again at once. */
static void give_up(struct inventory *inventory)
{
	finish(inventory,
	       inventory->err == ERR_MOVED ? ERR_MOVED : ERR_UNAVAILABLE);
}

static void add_row(struct inventory *inventory, uint32_t uid,
		    const struct sha256 *hash)
{
	buf_add_slice(&inventory->hashes, sha256_slice(hash));
	uidset_add(&inventory->listed, uid, uid);
}

static void report_page(struct inventory *inventory,
			const struct slice *keywords, size_t keyword_count)
{
	for (size_t i = 0; i < keyword_count; i++)
		if (keywords[i].len > 0)
			inventory->ops->keyword(inventory->owner, keywords[i]);
	if (inventory->hashes.len > 0)
		inventory->ops->hashes(inventory->owner,
				       buf_slice(&inventory->hashes),
				       &inventory->listed);
	buf_clear(&inventory->hashes);
	uidset_clear(&inventory->listed);
	arena_clear(&inventory->arena);
}

/* ---- from this node's replica ---- */

static void read_rows(struct inventory *inventory, struct store_txn *txn)
{
	struct mailgroup_keywords keywords;
	struct mailgroup_walk walk;
	struct mailgroup_row row = { 0 };
	size_t count = 0;

	mailgroup_walk_begin(&walk, txn, inventory->mailbox, 0, inventory->from,
			     UINT32_MAX, MAILGROUP_STATE | MAILGROUP_FIXED);
	for (; count < PAGE_ROWS && mailgroup_walk_next(&walk, &row); count++)
		add_row(inventory, row.uid, &row.hash);
	mailgroup_walk_end(&walk);
	inventory->from = count == PAGE_ROWS ? row.uid + 1 : 0;

	mailgroup_keywords_get(txn, inventory->mailbox, &keywords);
	inventory->keyword_count = 0;
	for (unsigned i = 0; i < keywords.count; i++)
		if (keywords.messages[i] > 0)
			inventory->keywords[inventory->keyword_count++] =
				arena_slice(&inventory->arena,
					    keywords.names[i]);
}

static void page_read(struct task *task);

static void read_page(struct task *task)
{
	struct inventory *inventory =
		container_of(task, struct inventory, task);
	struct replica *replica =
		node_replica(inventory->node, inventory->group);
	struct store_env *env = replica ? replica_env(replica) : NULL;
	struct store_txn *txn;

	inventory->err = env ? store_read_begin(env, &txn) : ERR_UNAVAILABLE;
	if (!inventory->err) {
		bool absent = mailgroup_is_absent(txn, inventory->mailbox);

		if (!absent)
			read_rows(inventory, txn);
		inventory->err = absent ? ERR_MOVED : store_txn_error(txn);
		store_end(&txn);
	}
	task_post(home(inventory), &inventory->task, page_read);
}

static void next_page(struct inventory *inventory)
{
	task_post(io_pool_executor(inventory->node->pool), &inventory->task,
		  read_page);
}

static void page_read(struct task *task)
{
	struct inventory *inventory =
		container_of(task, struct inventory, task);

	if (inventory->err) {
		give_up(inventory);
		return;
	}
	report_page(inventory, inventory->keywords, inventory->keyword_count);
	if (inventory->from)
		next_page(inventory);
	else
		finish(inventory, ERR_NONE);
}

static void replica_is_current(struct read_index *read)
{
	if (read->err)
		finish(read->owner, ERR_UNAVAILABLE);
	else
		next_page(read->owner);
}

/* ---- over a channel ---- */

static void send_ask(struct inventory *inventory, struct imap_ask *ask,
		     enum imap_ask_kind kind)
{
	struct channel_ask with = { .mailbox = inventory->mailbox };
	struct buf out = { 0 };

	*ask = (struct imap_ask){ .kind = kind, .arena = &inventory->arena };
	inventory->ask = ask;
	channel_ask_encode(ask, &with, &out);
	channel_wire_send(inventory->wire, &out);
}

static void ask_rows(struct inventory *inventory)
{
	inventory->rows = (struct imap_ask_rows){
		.mailbox_id = inventory->mailbox,
		.uids = &inventory->uids,
		.from = inventory->from,
		.want = IMAP_ROWS_FIXED,
	};
	send_ask(inventory, &inventory->rows.ask, IMAP_ASK_ROWS);
}

static void take_answer(struct inventory *inventory)
{
	const struct imap_ask_rows *rows = &inventory->rows;

	if (inventory->ask == &inventory->status.ask) {
		uidset_clear(&inventory->uids);
		if (inventory->status.uidnext > inventory->from)
			uidset_add(&inventory->uids, 1,
				   inventory->status.uidnext - 1);
		else
			inventory->from = 0;
		return;
	}
	for (size_t i = 0; i < rows->count; i++)
		add_row(inventory, rows->rows[i].uid, &rows->rows[i].body);
	inventory->from = rows->next;
	report_page(inventory, rows->keywords, rows->keyword_count);
}

static void wire_frame(void *owner, enum channel_type type, struct buf *body)
{
	struct inventory *inventory = owner;
	struct channel_answer with;

	if (type == CHANNEL_CHANGED) {
		channel_wire_next(inventory->wire);
		return;
	}
	if (type != CHANNEL_ANSWER ||
	    channel_answer_decode(buf_slice(body), inventory->ask, &with) ||
	    inventory->ask->err) {
		if (inventory->ask->err == ERR_MOVED)
			inventory->err = ERR_MOVED;
		channel_wire_close(inventory->wire);
		return;
	}
	take_answer(inventory);
	if (inventory->from == 0) {
		channel_wire_close(inventory->wire);
		return;
	}
	channel_wire_next(inventory->wire);
	ask_rows(inventory);
}

static void try_next_node(struct inventory *inventory);

static void wire_ended(void *owner)
{
	struct inventory *inventory = owner;

	inventory->wire = NULL;
	if (inventory->from == 0)
		finish(inventory, ERR_NONE);
	else
		try_next_node(inventory);
}

static void try_next_node(struct inventory *inventory)
{
	static const struct channel_wire_ops wire_ops = {
		.frame = wire_frame,
		.ended = wire_ended,
	};
	struct node *node = inventory->node;
	struct channel_hello hello = {
		.group = inventory->group,
		.user = buf_slice(&inventory->reader),
	};

	if (inventory->tried < inventory->node_count) {
		uint32_t peer = channel_route_next(node, inventory->nodes,
						   inventory->node_count,
						   &inventory->tried);

		inventory->wire =
			channel_wire_open(node, peer, &hello, home(inventory),
					  &wire_ops, inventory);
		inventory->status = (struct imap_ask_status){ 0 };
		send_ask(inventory, &inventory->status.ask, IMAP_ASK_STATUS);
	} else if (node_peers_are_awaited(node)) {
		timer_set(io_loop_timers(node->main), &inventory->again,
			  LINKS_WAIT_MS);
	} else {
		give_up(inventory);
	}
}

static void try_all_nodes(struct timer *timer)
{
	struct inventory *inventory =
		container_of(timer, struct inventory, again);

	inventory->tried = 0;
	inventory->node_count =
		channel_route(inventory->node, inventory->group,
			      inventory->nodes, CHANNEL_NODES_MAX);
	try_next_node(inventory);
}

static bool try_reader(struct inventory *inventory, struct store_txn *txn,
		       const struct directory_mailbox *mailbox,
		       struct slice name)
{
	struct directory_user user;

	if (!name.len || !directory_user_find(txn, name, &user) ||
	    !(user_names_rights(inventory->node->settings, txn, mailbox,
				&(struct identity){ .user = user.name }) &
	      RIGHT_READ))
		return false;
	buf_add_slice(&inventory->reader, user.name);
	return true;
}

/* The owner, a user in the access list, or the first user for "anyone". */
static bool find_reader(struct inventory *inventory, struct store_txn *txn)
{
	struct directory_mailbox mailbox;
	struct directory_walk walk;
	struct directory_user user;
	struct buf owner = { 0 };
	struct acl_entry entry;
	bool found;

	if (!directory_mailbox_find_id(txn, inventory->mailbox, &mailbox))
		return false;
	found = names_add_owner(mailbox.name, &owner) &&
		try_reader(inventory, txn, &mailbox, buf_slice(&owner));
	buf_fini(&owner);
	for (struct slice acl = mailbox.acl; !found && acl_next(&acl, &entry);)
		found = try_reader(inventory, txn, &mailbox, entry.identifier);
	directory_user_walk(&walk, txn, SLICE_NONE);
	if (!found && directory_user_next(&walk, &user))
		found = try_reader(inventory, txn, &mailbox, user.name);
	directory_walk_end(&walk);
	return found;
}

static void start_remote(struct task *task)
{
	struct inventory *inventory =
		container_of(task, struct inventory, task);
	struct store_env *env = replica_env(node_directory(inventory->node));
	struct store_txn *txn;
	bool found;

	if (!env || store_read_begin(env, &txn)) {
		finish(inventory, ERR_UNAVAILABLE);
		return;
	}
	found = find_reader(inventory, txn);
	store_end(&txn);
	if (found)
		try_all_nodes(&inventory->again);
	else
		finish(inventory, ERR_DENIED);
}

void inventory_start(struct node *node, uint32_t group, uint64_t mailbox,
		     const struct inventory_ops *ops, void *owner)
{
	struct inventory *inventory = mem_zalloc(1, sizeof(*inventory));
	struct replica *replica = node_replica(node, group);

	inventory->node = node;
	inventory->group = group;
	inventory->mailbox = mailbox;
	inventory->ops = ops;
	inventory->owner = owner;
	inventory->from = 1;
	timer_init(&inventory->again, try_all_nodes);
	if (!replica || !replica_is_whole(replica)) {
		task_post(home(inventory), &inventory->task, start_remote);
		return;
	}
	inventory->read = (struct read_index){ .home = home(inventory),
					       .owner = inventory };
	replica_read_index(replica, &inventory->read, replica_is_current);
}
