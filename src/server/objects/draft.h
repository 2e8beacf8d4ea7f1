/*
 * An object while its records are written. It is kept in memory, or in an
 * unnamed file once a large body has made it too big. The functions block.
 */
#ifndef SERVER_OBJECTS_DRAFT_H
#define SERVER_OBJECTS_DRAFT_H

#include "base/slice_set.h"
#include "node/objects/objects.h"
#include "store/objects/object_record.h"

/* A draft is sent when it has reached one of these. */
#define OBJECT_TARGET_SIZE (16u << 20)
#define OBJECT_TARGET_BODIES 32768

#define DRAFT_MEMORY_MAX (30u << 20) /* bytes */

/* Zero it, and set the first two members. */
struct object_draft {
	struct node *node;
	const struct cipher *cipher;

	struct mailgroup_place *records; /* `object` is where each is now */
	size_t count;
	struct object_writer writer; /* of the open record */
	bool is_open;
	struct buf held; /* what follows the bytes in the file */
	bool has_file;
	int fd;
	uint64_t file_size;

	/* private */
	size_t capacity;
	struct slice_set hashes;
};

/* Leaves it empty, for the next object. */
void object_draft_clear(struct object_draft *draft);

static inline uint64_t object_draft_size(const struct object_draft *draft)
{
	return draft->file_size + draft->held.len;
}

/* Should it be sent now? Has it a record of this body? */
bool object_draft_is_full(const struct object_draft *draft);
bool object_draft_has(const struct object_draft *draft,
		      const struct sha256 *hash);

/* Opens a record. `from` is the body's present object, or NULL. */
void object_draft_begin(struct object_draft *draft, const struct sha256 *hash,
			uint64_t length, const struct object_id *from);

/* Add its next frame: this one, or that of the node's body store. */
must_use enum err object_draft_add(struct object_draft *draft,
				   struct slice frame);
must_use enum err object_draft_read(struct object_draft *draft);

/* Ends the open record, if there is one. It is dropped unless it is whole. */
void object_draft_end(struct object_draft *draft, bool is_whole);

/* Afterwards all bytes are in `held`, or all are in the file. */
must_use enum err object_draft_finish(struct object_draft *draft);

#endif
