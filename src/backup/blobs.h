/*
 * The blobs of a backup: bytes named by their SHA-256, in compressed pack files
 * that never change (docs/design/backup.md).
 *
 * Memory: a few blocks, and 12 to 24 bytes for each blob in a spill. Remote
 * packs take 48 more, a cache, and the packs that are being written. A failed
 * write is printed and sets `failed`; later writes do nothing.
 */
#ifndef BACKUP_BLOBS_H
#define BACKUP_BLOBS_H

#include <jansson.h>
#include <zstd.h>

#include "base/err.h"
#include "base/cipher/cipher.h"
#include "backup/pack_index.h"
#include "backup/spill.h"
#include "backup/storage/storage.h"

#define BLOBS_FOLDER "packs/"
#define BLOBS_SUFFIX ".pack"
#define BLOBS_FRAME_LABEL "frame" /* for the cipher */
#define BLOBS_CACHED 8            /* blocks */

/* A pack ends with the blob that reaches this size. */
#define BLOBS_PACK_BYTES (64u << 20)

/*
 * Packs. A directory's limit is that of a slot, which `lookup` stores. In a
 * bucket a notice must be able to name them all, and a backup stops earlier
 * than other commands, so that a prune has room for its copies.
 */
#define BLOBS_DIRECTORY_PACKS_MAX 524287
#define BLOBS_BUCKET_PACKS_MAX 3500000
#define BLOBS_ADDING_PACKS_MAX 3000000

/* Bits of blob_marks that blobs.c sets in remote packs. */
#define BLOB_WAS_READ (1 << 6)
#define BLOB_NEEDED (1 << 7) /* found or written since blobs_restart */

/* Documents have packs of their own: they are read and dropped together. */
enum blob_kind {
	BLOB_BODY,
	BLOB_DOCUMENT,
	BLOB_KINDS
};

struct pack {
	uint32_t number; /* its place in blobs->packs */
	struct buf path;
	int fd;        /* -1: closed */
	uint64_t size; /* of the file */
	uint64_t content;
	uint32_t count; /* of blobs */
	uint64_t entries_at;
	struct slice ends; /* uint64_t: where each frame ends in the file */
	uint8_t *marks;    /* one for each blob; see blob_marks */
	uint8_t hidden;    /* blob_find skips blobs with these marks */
	bool only_bodies;  /* false: documents, or unknown */
	struct pack_writer *writer; /* NULL: the file is complete */

	/* of a remote pack */
	const uint8_t *entries;
	uint16_t *cached; /* one for each frame; see remote.c */
	bool gone;        /* it has been deleted, or was never finished */
	bool condemned;   /* a prune has announced that it deletes it */
	bool listed;      /* by a notice or a snapshot (ledger.h) */
	bool from_spare;  /* the file is lost, and its spare is read instead */
	bool own;         /* this process has written it */
	bool has_needed;  /* blobs with BLOB_NEEDED */
	bool is_unread; /* its index has been put off, so it has no blobs yet */
};

struct blob {
	struct pack *pack;
	uint32_t number;
	struct pack_entry entry;
};

struct blobs {
	struct buf path;
	struct pack **packs;
	uint32_t pack_count;
	unsigned unreadable; /* packs that were left out */
	uint64_t written;    /* bytes */
	bool failed;
	bool reads_spares; /* of a directory; see blobs_use_spares */

	/* with remote packs */
	struct remote *remote; /* NULL: the packs are local files */
	const struct ctl *ctl; /* for progress; may be NULL */
	bool adds; /* blob_find skips condemned packs, and sets BLOB_NEEDED */
	/* If not, the storage fails when a blob vanishes during the command. */
	bool expects_losses;
	bool puts_off; /* remote_update leaves the indexes of bodies unread */

	/* private */
	struct storage *storage;
	const struct cipher *cipher; /* NULL: not encrypted */
	struct lookup *lookup;       /* NULL: all packs are loaded */
	json_t *tried;               /* the packs that it has led to, as keys */
	struct spill pack_memory;    /* ends and marks */
	struct spill slot_memory;
	uint64_t *slots;
	uint8_t *banks;      /* for each slot: its pack's number / bank_packs */
	uint32_t bank_packs; /* as many as a slot can tell apart */
	size_t slot_count;
	size_t slots_used;
	unsigned open_files;
	struct pack *writing[BLOB_KINDS];
	ZSTD_CCtx *compressor;
	ZSTD_DCtx *decompressor;
	struct buf frame;
	struct cached_block {
		const struct pack *pack;
		uint64_t number;
		uint64_t used;
		struct buf bytes;
	} cache[BLOBS_CACHED];
	uint64_t uses;
};

/* ---- blobs.c: reading ---- */

/*
 * Reads the index of each pack in the directory, and names damaged ones. With a
 * `lookup`, which it takes over, that is left to blob_find; do not write then.
 */
must_use bool blobs_open(struct blobs *blobs, struct storage *storage,
			 const struct cipher *cipher, struct lookup *lookup);

/* For a reader of a directory: the spares of damaged packs become packs. */
void blobs_use_spares(struct blobs *blobs);

/* For packs that are read by ranges. remote_update loads them. */
void blobs_open_remote(struct blobs *blobs, struct storage *storage,
		       const struct cipher *cipher);

uint32_t blobs_count_gone(const struct blobs *blobs);

/* Also of a zeroed one. Unfinished packs are deleted. */
void blobs_close(struct blobs *blobs);

/* Closes the complete packs: a deleted one keeps its space while it is open. */
void blobs_close_files(struct blobs *blobs);

/* The file's name without its directory. */
const char *pack_name(struct pack *pack);

/* Does the SHA-256 of the file equal its name? */
bool pack_is_intact(struct blobs *blobs, struct pack *pack);

must_use bool blob_at(struct blobs *blobs, struct pack *pack, uint32_t number,
		      struct blob *blob_r);

/* Of several copies, an intact one: `prune` deletes the others. */
must_use bool blob_find(struct blobs *blobs, const struct sha256 *hash,
			struct blob *blob_r);

/* Of a remote blob: it has an intact copy in a pack that is not condemned. */
bool blob_has_safe_copy(struct blobs *blobs, const struct blob *blob);

/*
 * These blobs will be read next: a bucket gets the requests for them together.
 * Returns for how many of them there was room, which is at least one.
 */
size_t blobs_expect(struct blobs *blobs, const struct sha256 *hashes,
		    size_t count);

/* A byte for the caller's own use, 0 at first. Not of blobs being written. */
uint8_t *blob_marks(const struct blob *blob);

typedef void blob_sink(void *arg, struct slice bytes);

/*
 * Gives the bytes to `sink`, which may be NULL. False: they are damaged, which
 * may be known only after the last of them.
 */
must_use bool blob_read(struct blobs *blobs, const struct blob *blob,
			blob_sink *sink, void *arg);

/* The document with this hash; NULL if it is missing or damaged. */
json_t *blobs_get(struct blobs *blobs, const json_t *hash);
json_t *blobs_load(struct blobs *blobs, const struct sha256 *hash);

/* Appends a document's text. False: it is missing or damaged. */
must_use bool blobs_load_text(struct blobs *blobs, const struct sha256 *hash,
			      struct buf *out);

/* ---- blobs_write.c ---- */

/* One blob of each kind at a time. A blob that is not ended takes no part. */
void blobs_begin(struct blobs *blobs, enum blob_kind kind);
void blobs_add(struct blobs *blobs, enum blob_kind kind, struct slice bytes);
void blobs_end(struct blobs *blobs, enum blob_kind kind,
	       const struct sha256 *hash);

/* In place of blobs_end, if the bytes were those of this blob. */
void blobs_end_copy(struct blobs *blobs, enum blob_kind kind,
		    const struct blob *original);

/* Stores a whole blob unless it is there already. */
void blobs_store(struct blobs *blobs, enum blob_kind kind, struct slice bytes,
		 const struct sha256 *hash);

/* Stores a document unless it is there already, and returns its hash. */
json_t *blobs_put(struct blobs *blobs, const json_t *document);
json_t *blobs_put_text(struct blobs *blobs, struct slice text);

/* Completes the unfinished packs. True: all that was written is durable. */
must_use bool blobs_seal(struct blobs *blobs);

/*
 * Of remote packs, before another snapshot: forgets a failure, the unfinished
 * packs and BLOB_NEEDED.
 */
void blobs_restart(struct blobs *blobs);

/* ---- between these two files, lookup.c and remote.c ---- */

/*
 * A slot of the index has a tag, a pack's number in its bank plus 1, and a
 * blob's number. A directory has only one bank.
 */
#define SLOT_PACK_BITS 19
#define SLOT_PLACE_BITS (SLOT_PACK_BITS + PACK_BLOB_BITS)

uint64_t slot_tag_of(const struct sha256 *hash);

/* Where the search for a tag starts. It rises with the tag. */
static inline uint64_t slot_home(uint64_t tag, uint64_t slot_count)
{
	return tag * slot_count >> (64 - SLOT_PLACE_BITS);
}

static inline uint64_t slot_pack(uint64_t slot)
{
	return (slot >> PACK_BLOB_BITS) % (1u << SLOT_PACK_BITS);
}

struct pack_writer {
	struct buf block; /* content that is not in a frame yet */
	struct buf file;  /* of a remote pack */
	struct buf frames;
	struct buf ends;
	struct buf entries;
	struct sha256_state *hash; /* of the file */
	uint64_t begun;            /* offset of the current blob */
};

/* How many more packs there may be. */
uint64_t blobs_room(const struct blobs *blobs);

/* False: there cannot be `count` more packs. The storage has then failed. */
bool blobs_have_room(struct blobs *blobs, uint32_t count);

struct pack *blobs_new_pack(struct blobs *blobs, const char *name);
void blobs_index(struct blobs *blobs, const struct blob *blob);

/* For a new pack that has its size. */
void blobs_take_index(struct blobs *blobs, struct pack *pack,
		      const struct pack_index *index);

/* Gives a complete pack its ends and marks, and a remote one its entries. */
void pack_make_tables(struct blobs *blobs, struct pack *pack,
		      const struct pack_index *index);

/* Where a frame starts in the file, or the last one ends. */
uint64_t pack_frame_start(const struct pack *pack, uint64_t number);
void pack_writer_free(struct pack *pack);

#endif
