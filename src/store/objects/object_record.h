/*
 * The format of objects (docs/design/buckets/reads.md). An object is a sequence
 * of records, one for each body, with nothing before or between them. Only the
 * mail group's tables say where a record is, and whose it is.
 *
 * The content of a record:
 *
 *   u8  version   1
 *   u64 length    of the body
 *   u32 size, and a frame of body_split_encode: for each BODY_CHUNK bytes of
 *                 the body, and at least once
 *
 * It is cut into chunks of OBJECT_CHUNK bytes; the last may be shorter. Each is
 * sealed (cipher.h), and bound to the body's hash, to its own number and to
 * whether it is the last. A record does not depend on its object or offset.
 */
#ifndef STORE_OBJECT_RECORD_H
#define STORE_OBJECT_RECORD_H

#include "base/cipher/cipher.h"
#include "store/bodies/body.h"
#include "store/bodies/body_codec.h"

#define OBJECT_CHUNK (64u * 1024) /* bytes, before they are sealed */

/* The most bytes that the record of a body of `length` bytes takes. */
uint64_t object_record_size_max(uint64_t length);

/* ---- writing: it holds back at most one chunk ---- */

struct object_writer {
	const struct cipher *cipher;
	struct random *random;
	struct sha256 hash;
	uint64_t length;
	uint64_t offset; /* in the body, of the next frame */
	uint64_t chunks;
	struct buf held;
	bool is_done; /* the whole record has been appended */
};

/* For one record. `length` is the body's; `random` gives the nonces. */
void object_writer_init(struct object_writer *writer,
			const struct cipher *cipher, struct random *random,
			const struct sha256 *hash, uint64_t length);
void object_writer_fini(struct object_writer *writer);

/* Adds the next frame, and appends to `out` the chunks that are complete. */
void object_writer_add(struct object_writer *writer, struct slice frame,
		       struct buf *out);

/*
 * Blocks. The same with the next frame from the body store, where it is
 * compressed already. The errors are those of body_read.
 */
must_use enum err object_writer_read(struct object_writer *writer,
				     struct body_store *store, struct buf *out);

/* ---- reading: it holds at most two chunks ---- */

struct object_reader {
	const struct cipher *cipher;
	struct sha256 hash;
	uint64_t length; /* of the body; valid from the first frame on */

	/* own */
	uint64_t left; /* bytes of the record that were not taken yet */
	uint64_t offset;
	uint64_t chunks;
	struct buf sealed;
	struct buf content;
	size_t used; /* of `content` */
	struct sha256_state *digest;
	bool has_header;
};

/* Valid until the next use of the reader or the codec. */
struct object_frame {
	struct slice stored; /* for object_writer_add */
	struct slice bytes;  /* of the body */
};

enum object_read {
	OBJECT_READ_MORE,  /* `in` is used up */
	OBJECT_READ_FRAME, /* not yet compared with the body's hash */
	OBJECT_READ_LAST,  /* the last frame, and the body has that hash */
	OBJECT_READ_BAD,   /* altered, or of another body, key or version */
};

/* For the record of `size` bytes that should hold the body `hash`. */
void object_reader_init(struct object_reader *reader,
			const struct cipher *cipher, const struct sha256 *hash,
			uint64_t size);
void object_reader_fini(struct object_reader *reader);

/*
 * Takes bytes from `in`, never beyond the record's end, until it has a frame.
 * Call it again, even if `in` is empty, until it returns MORE, LAST or BAD. Any
 * codec will do for each call.
 */
must_use enum object_read object_reader_feed(struct object_reader *reader,
					     struct body_codec *codec,
					     struct slice *in,
					     struct object_frame *frame_r);

#endif
