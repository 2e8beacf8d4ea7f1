/*
 * Decompression (import_inflate.h).
 */
#include "cmd/import/import_inflate.h"

#define ZLIB_CONST
#include <archive.h>
#include <zlib.h>

#include "base/mem.h"
#include "base/pack.h"
#include "base/panic.h"
#include "formats/sniff.h"

#define PIECE_SIZE 65536
#define FEED_MAX (1u << 30)   /* zlib counts its input in 32 bits */
#define GZIP_WINDOW (16 + 15) /* a gzip wrapper, and the largest window */
#define LZ4_LEGACY_MAGIC 0x184c2102

struct inflater {
	enum sniff_kind kind;
	struct slice in; /* not yet consumed */
	enum err err;
	z_stream gzip;
	bool in_member; /* a gzip file may have several */
	struct archive *archive;
	struct buf lz4;
	uint8_t piece[PIECE_SIZE];
};

/*
 * Dovecot writes its magic, a chunk size, and blocks after big-endian lengths.
 * LZ4's legacy frame is the same with little-endian lengths.
 */
static void reframe_lz4(struct inflater *inflater)
{
	struct unpack in = unpack_of(inflater->in);

	unpack_raw(&in, SNIFF_DOVECOT_LZ4.len + sizeof(uint32_t));
	pack_u32(&inflater->lz4, LZ4_LEGACY_MAGIC);
	while (unpack_ok(&in) && in.rest.len > 0) {
		uint32_t len = __builtin_bswap32(unpack_u32(&in));

		pack_u32(&inflater->lz4, len);
		buf_add_slice(&inflater->lz4, unpack_raw(&in, len));
	}
	if (!unpack_ok(&in))
		inflater->err = ERR_END;
	inflater->in = buf_slice(&inflater->lz4);
}

static void note_archive_error(struct inflater *inflater)
{
	const char *text = archive_error_string(inflater->archive);

	/* libarchive has no code for it. */
	inflater->err = text && (strcasestr(text, "truncated") ||
				 strstr(text, "No progress is possible"))
				? ERR_END
				: ERR_CORRUPT;
}

/* Only filters that are built in: the others would run external programs. */
static void open_archive(struct inflater *inflater)
{
	struct archive *archive = archive_read_new();
	struct archive_entry *entry;
	int rc;

	MUST(archive);
	inflater->archive = archive;
	archive_read_support_filter_bzip2(archive);
	archive_read_support_filter_compress(archive);
	archive_read_support_filter_lz4(archive);
	archive_read_support_filter_lzip(archive);
	archive_read_support_filter_lzma(archive);
	archive_read_support_filter_xz(archive);
	archive_read_support_filter_zstd(archive);
	archive_read_support_format_raw(archive);
	archive_read_support_format_empty(archive);
	rc = archive_read_open_memory(archive, inflater->in.data,
				      inflater->in.len);
	if (rc == ARCHIVE_OK)
		rc = archive_read_next_header(archive, &entry);
	if (rc == ARCHIVE_EOF)
		inflater->in = SLICE_NONE;
	else if (rc != ARCHIVE_OK)
		note_archive_error(inflater);
	else if (archive_filter_code(archive, 0) == ARCHIVE_FILTER_NONE)
		inflater->err = ERR_CORRUPT;
}

struct inflater *inflater_new(struct slice in)
{
	struct inflater *inflater = mem_zalloc(1, sizeof(*inflater));

	inflater->in = in;
	inflater->kind = sniff(in);
	if (slice_has_prefix(in, SNIFF_DOVECOT_LZ4))
		reframe_lz4(inflater);
	if (inflater->kind == SNIFF_GZIP)
		MUST(inflateInit2(&inflater->gzip, GZIP_WINDOW) == Z_OK);
	else if (inflater->kind == SNIFF_COMPRESSED && !inflater->err)
		open_archive(inflater);
	return inflater;
}

void inflater_free(struct inflater **inflaterp)
{
	struct inflater *inflater = *inflaterp;

	*inflaterp = NULL;
	if (inflater->kind == SNIFF_GZIP)
		inflateEnd(&inflater->gzip);
	if (inflater->archive)
		archive_read_free(inflater->archive);
	buf_fini(&inflater->lz4);
	mem_free(inflater);
}

static size_t next_gzip(struct inflater *inflater)
{
	z_stream *gzip = &inflater->gzip;

	gzip->next_out = inflater->piece;
	gzip->avail_out = PIECE_SIZE;
	while (gzip->avail_out > 0 && !inflater->err) {
		struct slice feed;
		int rc;

		/* Tapes pad the last member with zeros. */
		while (!inflater->in_member && inflater->in.len > 0 &&
		       inflater->in.data[0] == 0)
			inflater->in = slice_from(inflater->in, 1);
		if (!inflater->in_member && inflater->in.len == 0)
			break;
		feed = slice_first(inflater->in, FEED_MAX);
		gzip->next_in = feed.data;
		gzip->avail_in = (uInt)feed.len;
		rc = inflate(gzip, Z_NO_FLUSH);
		inflater->in =
			slice_from(inflater->in, feed.len - gzip->avail_in);
		inflater->in_member = rc != Z_STREAM_END;
		if (rc == Z_STREAM_END)
			inflateReset(gzip);
		else if (rc != Z_OK)
			inflater->err =
				rc == Z_BUF_ERROR ? ERR_END : ERR_CORRUPT;
	}
	return PIECE_SIZE - gzip->avail_out;
}

struct slice inflater_next(struct inflater *inflater)
{
	struct slice piece;
	la_ssize_t got;

	if (inflater->err)
		return SLICE_NONE;
	if (inflater->kind == SNIFF_GZIP)
		return slice_of(inflater->piece, next_gzip(inflater));
	if (!inflater->archive || inflater->in.len == 0) {
		piece = slice_first(inflater->in, PIECE_SIZE);
		inflater->in = slice_from(inflater->in, piece.len);
		return piece;
	}
	got = archive_read_data(inflater->archive, inflater->piece, PIECE_SIZE);
	if (got < 0)
		note_archive_error(inflater);
	if (got <= 0)
		inflater->in = SLICE_NONE;
	return slice_of(inflater->piece, got < 0 ? 0 : (size_t)got);
}

enum err inflater_error(const struct inflater *inflater)
{
	return inflater->err;
}

enum err inflate_all(struct slice in, size_t max, struct buf *out)
{
	struct inflater *inflater = inflater_new(in);
	struct slice piece;
	enum err err;

	buf_clear(out);
	while (out->len <= max && (piece = inflater_next(inflater)).len > 0)
		buf_add_slice(out, piece);
	err = out->len > max ? ERR_TOO_BIG : inflater_error(inflater);
	inflater_free(&inflater);
	return err;
}
