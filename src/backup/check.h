/*
 * Checks that a snapshot has all it refers to, and marks those blobs. What is
 * missing or damaged is printed by mailbox.
 */
#ifndef BACKUP_CHECK_H
#define BACKUP_CHECK_H

#include "backup/archive.h"
#include "backup/pages.h"
#include "backup/tell.h"
#include "backup/tree_layers.h"

/* Bits of blob_marks. */
enum check_mark {
	CHECK_USED = 1 << 0,
	CHECK_DOCUMENT = 1 << 1,
	CHECK_GOOD = 1 << 2, /* it was read */
	CHECK_BAD = 1 << 3,
	CHECK_WHOLE = 1 << 4, /* a tree that has passed with all it refers to */
};

struct check {
	struct archive *archive;
	const char *snapshot; /* for messages */
	bool reads;           /* bodies too; else they only have to be there */
	struct progress progress;

	/* private: the layers of the last snapshot, if it has passed */
	struct sha256 layers[TREE_LAYERS_MAX];
	size_t layer_count;
};

/* Reads the blob unless that was done before. */
bool check_blob(struct blobs *blobs, const struct blob *blob);

/* False: the message's body is missing or damaged. */
bool check_body(struct blobs *blobs, const struct row *row,
		struct blob *blob_r);

bool check_mailbox(struct check *check, const json_t *record);

/* The tree of an entry in the root; NULL if it is missing or damaged. */
json_t *check_get_tree(struct check *check, const struct tree_entry *entry);

bool check_tree(struct check *check, const struct tree_entry *entry);
bool check_snapshot(struct check *check, const char *name);

/* Writes a blob that a check has marked into a new pack. False: damaged. */
must_use bool check_copy_blob(struct blobs *blobs, const struct blob *blob);

#endif
