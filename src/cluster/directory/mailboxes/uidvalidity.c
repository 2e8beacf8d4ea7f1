/*
 * UIDVALIDITY values that mailboxes brought from other servers.
 *
 * Such values are not unique, so the table ADOPTED remembers for ever which
 * mailbox had which name with which of them, unless its user is erased. No
 * mailbox has the value 0: rows under it mark the trees that were taken over
 * from a MUPDATE backend.
 */
#include "cluster/directory/migration/migration_row.h"

static struct store_key pair_key(uint32_t value, struct slice name)
{
	struct store_key key = directory_node_key(value);

	store_key_str(&key, name);
	return key;
}

static bool pair_find(struct store_txn *txn, uint32_t value, struct slice name,
		      uint64_t *id_r)
{
	struct store_key key;

	if (names_check_foreign(name) != ERR_NONE)
		return false;
	key = pair_key(value, name);
	return ROW_GET(txn, DIRECTORY_TABLE_ADOPTED, store_key_slice(&key),
		       codec_var64, id_r);
}

static void pair_put(struct directory_apply *a, uint32_t value,
		     struct slice name, uint64_t id)
{
	struct store_key key = pair_key(value, name);

	row_put_number(a->txn, a->scratch, DIRECTORY_TABLE_ADOPTED,
		       store_key_slice(&key), id);
}

bool directory_uidvalidity_is_adopted(struct store_txn *txn, uint32_t value)
{
	struct store_key prefix = directory_node_key(value);
	struct store_cursor cursor;
	bool found;

	store_cursor_init(&cursor, txn, DIRECTORY_TABLE_ADOPTED);
	store_cursor_bound(&cursor, store_key_slice(&prefix));
	found = store_cursor_seek(&cursor, store_key_slice(&prefix)) &&
		store_cursor_in(&cursor, store_key_slice(&prefix));
	store_cursor_fini(&cursor);
	return found && value != 0;
}

bool directory_uidvalidity_was_used(struct store_txn *txn, struct slice name,
				    uint32_t value, uint64_t id)
{
	uint64_t other = 0;

	return pair_find(txn, value, name, &other) && other != id;
}

uint64_t directory_uidvalidity_holder(struct store_txn *txn, struct slice name,
				      uint32_t value)
{
	uint64_t id = 0;

	return pair_find(txn, value, name, &id) ? id : 0;
}

void directory_uidvalidity_adopt(struct directory_apply *a,
				 const struct directory_mailbox *mailbox)
{
	uint32_t value = mailbox->uidvalidity;

	pair_put(a, value, mailbox->name, mailbox->id);
	if (value > a->counters.uidvalidity &&
	    value <= DIRECTORY_UIDVALIDITY_FOLLOW_MAX)
		a->counters.uidvalidity = value;
}

void directory_uidvalidity_leave(struct directory_apply *a,
				 const struct directory_mailbox *mailbox)
{
	if (directory_uidvalidity_is_adopted(a->txn, mailbox->uidvalidity))
		pair_put(a, mailbox->uidvalidity, mailbox->name, mailbox->id);
}

void directory_uidvalidity_arrive(struct directory_apply *a,
				  struct directory_mailbox *mailbox)
{
	if (directory_uidvalidity_was_used(a->txn, mailbox->name,
					   mailbox->uidvalidity, mailbox->id))
		mailbox->uidvalidity = directory_new_uidvalidity(a);
}

void directory_uidvalidity_erase(struct directory_apply *a, uint32_t value,
				 struct slice name)
{
	struct directory_mailbox mailbox;
	struct store_key key;
	uint64_t id = 0;

	if (!pair_find(a->txn, value, name, &id))
		return;
	key = pair_key(value, name);
	store_del(a->txn, DIRECTORY_TABLE_ADOPTED, store_key_slice(&key));
	if (directory_mailbox_find_id(a->txn, id, &mailbox) &&
	    mailbox.uidvalidity == value)
		pair_put(a, value, mailbox.name, id);
}

/* After a rename, its row has the earlier name. */
static bool mailbox_is_adopted(struct store_txn *txn,
			       const struct directory_mailbox *mailbox)
{
	struct store_key prefix = directory_node_key(mailbox->uidvalidity);
	struct store_cursor cursor;
	struct codec codec;
	uint64_t id = 0;

	if (mailbox->group == 0)
		return false;
	if (pair_find(txn, mailbox->uidvalidity, mailbox->name, &id))
		return id == mailbox->id;
	store_cursor_init(&cursor, txn, DIRECTORY_TABLE_ADOPTED);
	store_cursor_bound(&cursor, store_key_slice(&prefix));
	for (bool more = store_cursor_seek(&cursor, store_key_slice(&prefix));
	     more && id != mailbox->id &&
	     store_cursor_in(&cursor, store_key_slice(&prefix)) &&
	     row_of_value(txn, &cursor.value, &codec);
	     more = store_cursor_next(&cursor))
		codec_var64(&codec, &id);
	store_cursor_fini(&cursor);
	return id == mailbox->id;
}

bool directory_tree_is_adopted(struct store_txn *txn, struct slice root)
{
	struct directory_mailbox mailbox;
	struct directory_walk walk;
	struct buf prefix = { 0 };
	bool adopted = directory_mailbox_find(txn, root, &mailbox) &&
		       mailbox_is_adopted(txn, &mailbox);

	if (adopted || names_is_personal(root))
		return adopted;
	buf_printf(&prefix, "%.*s.", SLICE_FMT(root));
	directory_mailbox_walk(&walk, txn, buf_slice(&prefix), SLICE_NONE);
	while (!adopted && directory_mailbox_next(&walk, &mailbox))
		adopted = mailbox_is_adopted(txn, &mailbox);
	directory_walk_end(&walk);
	buf_fini(&prefix);
	return adopted;
}

bool directory_tree_was_migrated(struct store_txn *txn, struct slice mailbox)
{
	uint64_t id = 0;

	return pair_find(txn, 0, names_root(mailbox), &id);
}

void directory_tree_mark_migrated(struct directory_apply *a, struct slice root,
				  bool migrated)
{
	struct store_key key = pair_key(0, root);

	if (migrated)
		pair_put(a, 0, root, 0);
	else
		store_del(a->txn, DIRECTORY_TABLE_ADOPTED,
			  store_key_slice(&key));
}
