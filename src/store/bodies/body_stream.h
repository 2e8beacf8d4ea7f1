/*
 * The record of a large body, which fills a segment (body_record.h).
 *
 * With BODY_CODEC_FRAMES its data is one frame (body_codec.h) for each
 * BODY_CHUNK bytes of the body, followed by a table with the end of each frame
 * as a u64. Reading a part of the body decompresses only the frames it touches.
 */
#ifndef STORE_BODY_STREAM_H
#define STORE_BODY_STREAM_H

#include "base/disk.h"
#include "store/bodies/body_codec.h"
#include "store/bodies/body_record.h"

/* A record being written. Zero it, then set all of `record` that is known. */
struct body_stream {
	struct body_record record;
	struct buf sums;  /* of the complete blocks */
	struct buf block; /* the stored bytes after them */
	struct buf table;
};

/* Frees the buffers; `record` stays valid. */
void body_stream_fini(struct body_stream *stream);

/* Writes the header. */
must_use enum err body_stream_begin(struct body_stream *stream,
				    struct disk *disk, int fd);

/*
 * Writes the next BODY_CHUNK bytes of the body; only the last chunk may be
 * shorter. ERR_TOO_BIG, ERR_FULL, ERR_IO.
 */
must_use enum err body_stream_add(struct body_stream *stream,
				  struct body_codecs *codecs, struct disk *disk,
				  int fd, struct slice chunk);

/* The same for `length` bytes that have the record's codec already. */
must_use enum err body_stream_add_frame(struct body_stream *stream,
					struct disk *disk, int fd,
					struct slice frame, size_t length);

/* Writes the rest, with record.hash in the trailer. Does not sync. */
must_use enum err body_stream_end(struct body_stream *stream, struct disk *disk,
				  int fd);

/* The size of the file of a complete record. */
static inline uint64_t body_stream_size(uint64_t stored)
{
	return BODY_HEADER_SIZE + stored + body_tail_size(stored);
}

/* The data of a record with BODY_CODEC_FRAMES. */
struct body_frames {
	uint64_t stored;
	uint64_t length;
	/* Gets `len` bytes of the data; the range is inside `stored`. */
	enum err (*read)(void *arg, uint64_t offset, uint8_t *out, size_t len);
	void *arg;
};

/* The size of the table that ends the data of a body of `length` bytes. */
uint64_t body_frames_table_size(uint64_t length);

/* How many bytes of a body are in the frame that begins at `offset`. */
static inline size_t body_frame_length(uint64_t length, uint64_t offset)
{
	return length - offset < BODY_CHUNK ? (size_t)(length - offset)
					    : BODY_CHUNK;
}

/*
 * Restores the frame that begins at `offset` of the body, a multiple of
 * BODY_CHUNK below its length. ERR_CORRUPT, and the errors of `read`.
 */
must_use enum err body_frames_read(const struct body_frames *frames,
				   struct body_codec *codec, uint64_t offset,
				   uint8_t *out);

/* Appends that frame as it is stored. */
must_use enum err body_frames_read_stored(const struct body_frames *frames,
					  uint64_t offset, struct buf *out);

#endif
