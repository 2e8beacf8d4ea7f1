/*
 * The "trees" of a snapshot's root (docs/design/backup.md), in about 150 bytes
 * of memory each. Pure.
 */
#ifndef BACKUP_TREE_LIST_H
#define BACKUP_TREE_LIST_H

#include "server/admin/backup/fields.h"

#define TREE_STAMP_SIZE 16

/* A digest of a tree's listing and of the status of its mailboxes. */
struct tree_stamp {
	bool is_set;
	uint8_t bytes[TREE_STAMP_SIZE];
};

struct tree_entry {
	const char *name;
	const char *user; /* "": a shared tree */
	uint64_t id;      /* of the user; 0 likewise */
	uint64_t messages;
	struct sha256 blob;
	struct tree_stamp stamp;

	/* not stored in the root */
	uint8_t layer;   /* tree_layers.h */
	bool is_doubted; /* take_recheck.h: it has not been listed since */
	uint32_t mailboxes;
	struct slice watch; /* take_feed.h; empty: it has to be listed again */
};

enum tree_order {
	TREE_BY_NAME,
	TREE_BY_USER,
	TREE_BY_ID,
	TREE_ORDERS
};

/* Zeroed: an empty list. */
struct tree_list {
	struct tree_entry *at;
	size_t count;

	/* private */
	size_t room;
	struct arena names;
	size_t taken; /* entries that are gone, but for their names */
	const struct tree_entry **sorted[TREE_ORDERS]; /* made at first use */
};

/* Leaves it empty. */
void tree_list_fini(struct tree_list *list);

/* Copies the entry and its names. Not after the first search. */
void tree_list_add(struct tree_list *list, const struct tree_entry *entry);

/*
 * These three may follow a search, and move the entries.
 *
 * Users by their names, and then the shared trees.
 */
void tree_list_sort(struct tree_list *list);

/* Moves the entries that `selects` is true for to the list `to`. */
void tree_list_take(struct tree_list *list,
		    bool (*selects)(void *arg, const struct tree_entry *entry),
		    void *arg, struct tree_list *to);

/* Moves the entries of `more` to `list`: the last one of each name. */
void tree_list_join(struct tree_list *list, struct tree_list *more);

/* Of several matches, the one that was added last. NULL: there is none. */
const struct tree_entry *tree_list_find(struct tree_list *list,
					const char *name);
const struct tree_entry *tree_list_find_user(struct tree_list *list,
					     const char *user);
const struct tree_entry *tree_list_find_id(struct tree_list *list, uint64_t id);

/* Gives an entry of the list the watch of another, which may have none. */
void tree_list_copy_watch(struct tree_list *list,
			  const struct tree_entry *entry,
			  const struct tree_entry *from);

/*
 * Reads the text of a root into an empty list, and returns its other keys.
 * One with "layers" has no trees. NULL: it is malformed, and the list stays
 * empty.
 */
json_t *tree_list_decode(struct tree_list *list, struct slice text);

/* Appends the text of a root: the keys of the object `root`, and the trees. */
void tree_list_encode(struct tree_list *list, const json_t *root,
		      bool with_stamps, struct buf *out);

#endif
