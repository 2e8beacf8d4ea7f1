/*
 * The index at the end of a pack file (docs/design/backup.md). Pure.
 */
#ifndef BACKUP_PACK_INDEX_H
#define BACKUP_PACK_INDEX_H

#include "base/digest.h"

#define PACK_BLOCK (256u * 1024)        /* bytes of content in one frame */
#define PACK_FRAME_MAX (2 * PACK_BLOCK) /* bytes of a compressed frame */
#define PACK_FRAMES_MAX (1u << 22)
#define PACK_BLOB_BITS 17
#define PACK_BLOBS_MAX (1u << PACK_BLOB_BITS)
#define PACK_ENTRY_SIZE (SHA256_SIZE + 8 + 8)
#define PACK_FOOTER_SIZE 32

/* Where a blob is in the pack's uncompressed content. */
struct pack_entry {
	struct sha256 hash; /* cipher_blob_id */
	uint64_t offset;
	uint64_t size;
};

struct pack_index {
	uint64_t content;     /* bytes */
	struct slice frames;  /* the compressed size of each, as u32 */
	struct slice entries; /* PACK_ENTRY_SIZE bytes each */
};

void pack_entry_encode(const struct pack_entry *entry, struct buf *out);

/* `bytes` has PACK_ENTRY_SIZE bytes. */
struct pack_entry pack_entry_decode(const uint8_t *bytes);

/* Appends the index as a skippable frame, which ends with the footer. */
void pack_index_encode(const struct pack_index *index, struct buf *out);

/* The size of the index that ends with this footer; 0: it is no footer. */
uint64_t pack_index_size(struct slice footer);

/*
 * `bytes` are the whole index, and `before` bytes of the file precede them.
 * Borrows from them. False: it is damaged.
 */
must_use bool pack_index_decode(struct slice bytes, uint64_t before,
				struct pack_index *index_r);

#endif
