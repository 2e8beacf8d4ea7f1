/*
 * Where segment files are (docs/design/bodies.md, "Segment directories").
 *
 * A file is created in the top directory. It may move once, to a leaf directory
 * below seg/ that follows from its number, and it never moves back. So a lookup
 * that tries the top directory first needs no lock.
 *
 * All functions that take a disk block.
 */
#ifndef STORE_SEGMENT_TREE_H
#define STORE_SEGMENT_TREE_H

#include "base/buf.h"
#include "base/disk.h"

#define SEGMENT_TREE_NAME "seg"
#define SEGMENT_LEAF_FILES 1024 /* consecutive numbers that share a leaf */

/* Segment numbers, in rising order. Zeroed: empty. */
struct segment_list {
	uint64_t *at;
	size_t count;
	size_t cap;
	bool has_tree; /* the listing has found seg/ */
};

void segment_list_add(struct segment_list *list, uint64_t segment);
bool segment_list_has(const struct segment_list *list, uint64_t segment);
void segment_list_fini(struct segment_list *list);

/* Fills an empty list with the files of the top directory, or of a leaf. */
must_use enum err segment_list_top(struct disk *disk, const char *top,
				   struct segment_list *list);

/* Likewise with all files. After an error it has those that could be listed. */
must_use enum err segment_list_all(struct disk *disk, const char *top,
				   struct segment_list *list);

/* Do both segments belong in the same leaf directory? */
bool segment_shares_leaf(uint64_t a, uint64_t b);

/* The leaf directory of a segment, and the path of its file there. */
const char *segment_leaf(const char *top, uint64_t segment, struct buf *out);
const char *segment_leaf_path(const char *top, uint64_t segment,
			      struct buf *out);

/* Creates that directory if it is absent, and makes its path durable. */
must_use enum err segment_leaf_make(struct disk *disk, const char *top,
				    uint64_t segment);

/* Opens an existing file, wherever it is. */
must_use enum err body_segment_open(struct disk *disk, const char *top,
				    uint64_t segment, enum disk_open how,
				    int *fd_r);

#endif
