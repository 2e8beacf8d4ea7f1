/*
 * Compression of a stream: raw deflate (RFC 1951), between the owner and the
 * socket or its TLS.
 *
 * Reading: what the socket gives is inflated into the buffer of one `input`;
 * what does not fit there waits in `raw`, or within zlib. So a peer whose
 * octets grow without measure fills nobody's memory. Writing: octets are
 * deflated as they are written, and what zlib holds back goes out at the end of
 * the turn.
 *
 * The peer may go on in plain text behind a flush (io_stream_uncompress), so no
 * block is inflated before the owner has seen the one before it.
 *
 * Failures: octets that are no deflate end the stream.
 */
#include <errno.h>
#include <string.h>
#include <zlib.h>

#include "base/mem.h"
#include "base/panic.h"
#include "io/net/stream_uv.h"

#define RAW_SIZE (16 * 1024)  /* octets read from the socket at once */
#define PIECE_SIZE (4 * 1024) /* octets deflated at once */

/* It runs on the loop: a fast level, with 128 KiB of tables. */
#define LEVEL 3
#define WINDOW_BITS 14
#define MEMORY_LEVEL 7

/* In z_stream.data_type after inflate with Z_BLOCK. */
#define AT_BLOCK_END 128
#define UNUSED_BITS 7

enum zip_state {
	ZIP_ON,
	ZIP_ENDING, /* output is plain; the peer's flush is still to be read */
	ZIP_ENDED,  /* `raw` is plain */
};

struct stream_zip {
	z_stream in;
	z_stream out;
	struct buf raw;      /* came, not inflated */
	bool full;           /* zlib had no room for all that it has */
	bool held;           /* zlib may hold back octets that were written */
	bool block_has_data; /* the one that is being inflated */
	enum zip_state state;
};

void io_stream_compress(struct io_stream *stream)
{
	struct stream_zip *zip = mem_zalloc(1, sizeof(*zip));

	MUST(stream->in_input && !stream->zip && !stream->upgrade);
	/* Both fail for lack of memory only. */
	MUST(inflateInit2(&zip->in, -MAX_WBITS) == Z_OK);
	MUST(deflateInit2(&zip->out, LEVEL, Z_DEFLATED, -WINDOW_BITS,
			  MEMORY_LEVEL, Z_DEFAULT_STRATEGY) == Z_OK);
	stream->zip = zip;
}

void stream_zip_fini(struct io_stream *stream)
{
	struct stream_zip *zip = stream->zip;

	if (!zip)
		return;
	stream->zip = NULL;
	(void)inflateEnd(&zip->in);
	(void)deflateEnd(&zip->out);
	buf_fini(&zip->raw);
	mem_free(zip);
}

/* ---- input ---- */

void stream_zip_begin(struct io_stream *stream, struct slice in)
{
	buf_add_slice(&stream->zip->raw, in);
	stream->unread = stream->unread || in.len > 0;
}

bool stream_zip_is_ending(const struct io_stream *stream)
{
	return stream->zip && stream->zip->state != ZIP_ON;
}

/* A flush ends with an empty block, at the end of an octet. */
static bool is_flush(const struct stream_zip *zip)
{
	return !zip->block_has_data && (zip->in.data_type & UNUSED_BITS) == 0;
}

/* Inflates up to the end of the next block that has data. False: damage. */
static bool inflate_block(struct stream_zip *zip)
{
	z_stream *in = &zip->in;
	uInt room = in->avail_out;

	for (;;) {
		int rc = inflate(in, Z_BLOCK);
		bool has_data = in->avail_out < room;

		if (zip->state == ZIP_ENDING && has_data)
			return false;
		if (zip->state == ZIP_ENDING && rc == Z_STREAM_END)
			break;
		zip->block_has_data |= has_data;
		if (rc != Z_OK || !(in->data_type & AT_BLOCK_END))
			return rc == Z_OK || rc == Z_BUF_ERROR;
		if (zip->state == ZIP_ENDING && is_flush(zip))
			break;
		zip->block_has_data = false;
		if (has_data)
			return true;
	}
	zip->state = ZIP_ENDED;
	return true;
}

/* Gives what has come behind the deflate stream; compression ends with it. */
static enum stream_io take_plain(struct io_stream *stream, uint8_t *out,
				 size_t size, size_t *len_r)
{
	const struct buf *raw = &stream->zip->raw;

	MUST(raw->len <= size);
	*len_r = raw->len;
	if (raw->len > 0)
		memcpy(out, raw->data, raw->len);
	stream_zip_fini(stream);
	return STREAM_IO_SOME;
}

enum stream_io stream_zip_recv(struct io_stream *stream, uint8_t *out,
			       size_t size, size_t *len_r)
{
	struct stream_zip *zip = stream->zip;
	enum stream_io io = STREAM_IO_SOME;
	uint8_t raw[RAW_SIZE];
	size_t got;
	bool good;

	*len_r = 0;
	if (zip->raw.len == 0 && !zip->full) {
		io = stream_recv(stream, raw, sizeof(raw), &got);
		if (got == 0)
			return io;
		buf_add(&zip->raw, raw, got);
	}
	zip->in.next_in = zip->raw.data;
	zip->in.avail_in = (uInt)zip->raw.len;
	zip->in.next_out = out;
	zip->in.avail_out = (uInt)size;
	good = inflate_block(zip);
	buf_drop(&zip->raw, zip->raw.len - zip->in.avail_in);
	if (zip->raw.len == 0)
		buf_fini(&zip->raw);
	if (!good) {
		errno = EPROTO;
		return STREAM_IO_FAILED;
	}
	if (zip->state == ZIP_ENDED)
		return take_plain(stream, out, size, len_r);
	*len_r = size - zip->in.avail_out;
	zip->full = zip->in.avail_out == 0;
	return zip->full || zip->raw.len > 0 ? STREAM_IO_SOME : io;
}

/* ---- output ---- */

/* `flush`: Z_NO_FLUSH, or Z_SYNC_FLUSH for all that zlib has. */
static void zip_deflate(struct io_stream *stream, struct slice data, int flush)
{
	z_stream *out = &stream->zip->out;
	uint8_t piece[PIECE_SIZE];

	out->next_in = (Bytef *)(uintptr_t)data.data; /* only read */
	out->avail_in = (uInt)data.len;
	do {
		out->next_out = piece;
		out->avail_out = sizeof(piece);
		/* Z_BUF_ERROR: there was nothing to do. */
		MUST(deflate(out, flush) != Z_STREAM_ERROR);
		outq_copy(&stream->out,
			  slice_of(piece, sizeof(piece) - out->avail_out));
	} while (out->avail_out == 0);
	stream->zip->held = flush == Z_NO_FLUSH;
}

/* An empty block would make a peer that has closed reset its last reply. */
void stream_zip_write(struct io_stream *stream, struct slice data)
{
	if (data.len == 0)
		return;
	if (stream->zip->state == ZIP_ON)
		zip_deflate(stream, data, Z_NO_FLUSH);
	else
		outq_copy(&stream->out, data);
}

void stream_zip_flush(struct io_stream *stream)
{
	if (stream->zip && stream->zip->held)
		zip_deflate(stream, SLICE_NONE, Z_SYNC_FLUSH);
}

void io_stream_uncompress(struct io_stream *stream)
{
	MUST(stream->in_input);
	if (!stream->zip)
		return;
	stream_zip_flush(stream);
	stream->zip->state = ZIP_ENDING;
}
