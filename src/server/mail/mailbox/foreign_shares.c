/*
 * Changes only add entries. An entry that is no longer true is dropped by the
 * search that meets it.
 */
#include "server/mail/mailbox/foreign_shares.h"

#include "base/compare.h"
#include "base/mem.h"
#include "base/panic.h"
#include "base/threads/mutex.h"
#include "base/tree.h"
#include "cluster/directory/accounts/roster.h"
#include "node/settings/user_names.h"
#include "raft/apply/meta.h"

struct foreign_shares {
	pthread_mutex_t lock;
	const struct settings *settings;
	struct tree entries;
	uint64_t index; /* of the directory's log; 0: not built */
	bool building;  /* one worker owns the entries, without the lock */
};

struct entry {
	struct tree_node node;
	struct slice key; /* the identifier's key, a 0 byte, the mailbox name */
	uint8_t bytes[];
};

static struct slice key_of(const struct tree_node *node)
{
	return ((const struct entry *)node)->key;
}

/* All spellings of a user have the same one. */
static void set_prefix(const struct foreign_shares *shares,
		       struct slice identifier, struct buf *key)
{
	buf_clear(key);
	user_names_add_key(shares->settings, identifier, key);
	buf_add_octet(key, 0);
}

/* Sets `key` to that of the next entry of the ACL that shares the mailbox. */
static bool next_share(const struct foreign_shares *shares, struct slice name,
		       struct slice *acl, struct buf *key)
{
	struct acl_entry entry;

	while (acl_next(acl, &entry)) {
		if (entry.negative || !(entry.rights & RIGHT_LOOKUP) ||
		    names_is_owner(name, entry.identifier))
			continue;
		set_prefix(shares, entry.identifier, key);
		buf_add_slice(key, name);
		return true;
	}
	return false;
}

static void add_mailbox(struct foreign_shares *shares,
			const struct directory_mailbox *mailbox)
{
	struct slice acl = mailbox->group == 0 ? mailbox->acl : SLICE_NONE;
	struct buf key = { 0 };

	while (next_share(shares, mailbox->name, &acl, &key)) {
		struct entry *entry = mem_zalloc(1, sizeof(*entry) + key.len);

		entry->key = slice_of(entry->bytes, key.len);
		memcpy(entry->bytes, key.data, key.len);
		if (tree_insert(&shares->entries, &entry->node))
			mem_free(entry);
	}
	buf_fini(&key);
}

static void drop(struct foreign_shares *shares, struct tree_node *node)
{
	tree_remove(&shares->entries, node);
	mem_free(node);
}

static void drop_all(struct foreign_shares *shares)
{
	while (!tree_empty(&shares->entries))
		drop(shares, tree_first(&shares->entries));
}

/* This can take seconds, so other workers must not wait for the lock. */
static void build(struct foreign_shares *shares, struct store_txn *txn)
{
	struct directory_mailbox mailbox;
	struct directory_walk walk;

	shares->building = true;
	mutex_unlock(&shares->lock);
	drop_all(shares);
	directory_mailbox_walk(&walk, txn, SLICE_NONE, SLICE_NONE);
	while (directory_mailbox_next(&walk, &mailbox))
		add_mailbox(shares, &mailbox);
	directory_walk_end(&walk);
	mutex_lock(&shares->lock);
	shares->building = false;
}

/* False: some changes are forgotten, or too many to read under the lock. */
static bool add_changes(struct foreign_shares *shares, struct store_txn *txn)
{
	struct directory_change_name change;
	struct directory_counters counters;
	struct directory_mailbox mailbox;
	struct directory_walk walk;
	unsigned left = DIRECTORY_CHANGES_MAX;

	directory_counters_get(txn, &counters);
	if (shares->index == 0 || shares->index < counters.change_floor)
		return false;
	directory_change_walk(&walk, txn, shares->index);
	for (; left > 0 && directory_change_next(&walk, &change); left--)
		if (directory_mailbox_find(txn, change.name, &mailbox))
			add_mailbox(shares, &mailbox);
	directory_walk_end(&walk);
	return left > 0;
}

static void catch_up(struct foreign_shares *shares, struct store_txn *txn,
		     uint64_t index)
{
	if (!add_changes(shares, txn))
		build(shares, txn);
	shares->index = store_txn_error(txn) ? 0 : index;
}

static bool is_outdated(const struct foreign_shares *shares,
			struct store_txn *txn, struct slice key,
			struct slice name)
{
	struct directory_mailbox mailbox;
	struct buf now = { 0 };
	bool found = false;

	if (directory_mailbox_find(txn, name, &mailbox) && mailbox.group == 0)
		while (!found && next_share(shares, name, &mailbox.acl, &now))
			found = slice_eq(buf_slice(&now), key);
	buf_fini(&now);
	return !found && !store_txn_error(txn);
}

/* `txn`: NULL if it is older than the entries, and so cannot judge them. */
static void search(struct foreign_shares *shares, struct store_txn *txn,
		   struct slice identifier, struct buf *names)
{
	struct buf text = { 0 };
	struct tree_node *node;
	struct slice prefix;

	set_prefix(shares, identifier, &text);
	prefix = buf_slice(&text);
	node = tree_lower(&shares->entries, &prefix);
	while (node && slice_has_prefix(key_of(node), prefix)) {
		struct slice name = slice_from(key_of(node), prefix.len);
		struct tree_node *next = tree_next(node);

		if (txn && is_outdated(shares, txn, key_of(node), name)) {
			drop(shares, node);
		} else {
			buf_add_slice(names, name);
			buf_add_octet(names, 0);
		}
		node = next;
	}
	buf_fini(&text);
}

/* `judge` is the `txn` of search. */
static void search_groups(struct foreign_shares *shares, struct store_txn *txn,
			  struct store_txn *judge, struct slice user,
			  struct buf *names)
{
	struct buf identifier = { 0 };
	struct directory_walk walk;
	struct roster_entry entry;

	roster_walk_user(&walk, txn, ROSTER_GROUP, user);
	while (roster_next(&walk, &entry)) {
		buf_clear(&identifier);
		buf_add_str(&identifier, ROSTER_GROUP_PREFIX);
		buf_add_slice(&identifier, entry.name);
		search(shares, judge, buf_slice(&identifier), names);
	}
	directory_walk_end(&walk);
	buf_fini(&identifier);
}

bool foreign_shares_find(struct foreign_shares *shares, struct store_txn *txn,
			 struct slice user, struct buf *names)
{
	struct store_txn *judge;
	struct meta meta;

	meta_get(txn, &meta);
	mutex_lock(&shares->lock);
	if (shares->building) {
		mutex_unlock(&shares->lock);
		return false;
	}
	if (meta.applied_index > shares->index)
		catch_up(shares, txn, meta.applied_index);
	judge = meta.applied_index == shares->index ? txn : NULL;
	search(shares, judge, user, names);
	search(shares, judge, SLICE_LIT("anyone"), names);
	search_groups(shares, txn, judge, user, names);
	mutex_unlock(&shares->lock);
	return true;
}

struct foreign_shares *foreign_shares_new(const struct settings *settings)
{
	struct foreign_shares *shares = mem_zalloc(1, sizeof(*shares));

	/* tidy: allow mutex_init: only workers take it */
	mutex_init(&shares->lock);
	shares->settings = settings;
	tree_init(&shares->entries, compare_slices,
		  TREE_KEY(struct entry, node, key));
	return shares;
}

void foreign_shares_free(struct foreign_shares **sharesp)
{
	struct foreign_shares *shares = *sharesp;

	*sharesp = NULL;
	drop_all(shares);
	mutex_fini(&shares->lock);
	mem_free(shares);
}
