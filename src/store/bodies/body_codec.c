/*
 * Frames of bodies, compressed with zstd and the built-in dictionary.
 */
#include "store/bodies/body_codec.h"

#include <zstd.h>

#include "base/text/base64_lines.h"
#include "base/mem.h"
#include "base/pack.h"
#include "base/panic.h"
#include "base/threads/mutex.h"
#include "store/bodies/body.h"

/* Every message is compressed on arrival, so the level is a cheap one. */
#define COMPRESSION_LEVEL 1

/*
 * zstd's match table has 2^n entries. The level's own table is four times as
 * large and seldom in the processor's cache: it takes a third more time, and
 * saves 0.5 % of the size.
 */
#define MATCH_TABLE_BITS 13

/* A frame stays raw unless compression saves 1/n of it. */
#define SAVING_SHARE 8

/* The first byte of a split frame. A zstd frame begins with 0x28. */
#define SPLIT_MARK 0x64

/* Fewer lines of base64 are compressed with the text around them. */
#define SPLIT_LINES_MIN 32

struct body_codec {
	struct list link; /* in body_codecs.idle */
	ZSTD_CCtx *compressor;
	ZSTD_DCtx *decompressor;
	ZSTD_DDict *decompress_dictionary;
	struct buf stored;
	struct buf raw;
	struct buf split;   /* a split frame being written */
	struct buf decoded; /* the bytes of its base64 lines */
};

struct body_codec *body_codec_new(void)
{
	struct body_codec *codec = mem_zalloc(1, sizeof(*codec));

	list_init(&codec->link);
	return codec;
}

void body_codec_free(struct body_codec **codecp)
{
	struct body_codec *codec = *codecp;

	*codecp = NULL;
	ZSTD_freeCCtx(codec->compressor);
	ZSTD_freeDCtx(codec->decompressor);
	ZSTD_freeDDict(codec->decompress_dictionary);
	buf_fini(&codec->stored);
	buf_fini(&codec->raw);
	buf_fini(&codec->split);
	buf_fini(&codec->decoded);
	mem_free(codec);
}

uint8_t *body_codec_stored_buffer(struct body_codec *codec)
{
	return buf_reserve(&codec->stored, ZSTD_COMPRESSBOUND(BODY_CHUNK));
}

uint8_t *body_codec_raw_buffer(struct body_codec *codec)
{
	return buf_reserve(&codec->raw, BODY_CHUNK);
}

static void compressor_create(struct body_codec *codec)
{
	struct buf dictionary = { 0 };

	body_dictionary(&dictionary);
	codec->compressor = ZSTD_createCCtx();
	MUST(codec->compressor);
	MUST(!ZSTD_isError(ZSTD_CCtx_setParameter(codec->compressor,
						  ZSTD_c_compressionLevel,
						  COMPRESSION_LEVEL)));
	MUST(!ZSTD_isError(ZSTD_CCtx_setParameter(
		codec->compressor, ZSTD_c_hashLog, MATCH_TABLE_BITS)));
	MUST(!ZSTD_isError(ZSTD_CCtx_loadDictionary(
		codec->compressor, dictionary.data, dictionary.len)));
	buf_fini(&dictionary);
}

struct slice body_frame_encode(struct body_codec *codec, struct slice raw)
{
	uint8_t *out = body_codec_stored_buffer(codec);
	size_t size;

	MUST(raw.len <= BODY_CHUNK);
	if (raw.len == 0)
		return raw;
	if (!codec->compressor)
		compressor_create(codec);
	size = ZSTD_compress2(codec->compressor, out,
			      ZSTD_COMPRESSBOUND(BODY_CHUNK), raw.data,
			      raw.len);
	if (ZSTD_isError(size) || size >= raw.len - raw.len / SAVING_SHARE)
		return raw;
	return slice_of(out, size);
}

static void decompressor_create(struct body_codec *codec)
{
	struct buf dictionary = { 0 };

	body_dictionary(&dictionary);
	codec->decompressor = ZSTD_createDCtx();
	codec->decompress_dictionary =
		ZSTD_createDDict(dictionary.data, dictionary.len);
	MUST(codec->decompressor && codec->decompress_dictionary);
	buf_fini(&dictionary);
}

bool body_frame_decode(struct body_codec *codec, struct slice stored,
		       uint8_t *out, size_t length)
{
	struct unpack in = unpack_of(stored);

	if (stored.len == length) {
		if (length > 0)
			memcpy(out, stored.data, length);
		return true;
	}
	/* One frame of the current format: libzstd also knows older ones. */
	if (stored.len > length || unpack_u32(&in) != ZSTD_MAGICNUMBER ||
	    ZSTD_findFrameCompressedSize(stored.data, stored.len) != stored.len)
		return false;
	if (!codec->decompressor)
		decompressor_create(codec);
	return ZSTD_decompress_usingDDict(
		       codec->decompressor, out, length, stored.data,
		       stored.len, codec->decompress_dictionary) == length;
}

/* ---- split frames ---- */

/* `width` is 0 for text, and then `count` is its length. */
static void part_add(struct body_codec *codec, size_t width, size_t count,
		     struct slice bytes)
{
	if (count == 0)
		return;
	pack_u8(&codec->split, (uint8_t)width);
	pack_var(&codec->split, count);
	/* Most text parts are the cut line at one end of the frame. */
	pack_bytes(&codec->split, bytes.len > BASE64_WIDTH_MAX
					  ? body_frame_encode(codec, bytes)
					  : bytes);
}

/* Adds the parts up to the last run of base64, and returns the rest. */
static struct slice runs_add(struct body_codec *codec, struct slice rest)
{
	uint8_t *decoded = buf_reserve(&codec->decoded, BODY_CHUNK);
	const uint8_t *end;
	size_t at = 0;

	while (at < rest.len &&
	       (end = memchr(rest.data + at, '\n', rest.len - at)) != NULL) {
		size_t line = (size_t)(end - rest.data) + 1 - at;
		size_t width = line > 2 ? line - 2 : 0;
		size_t count = 0;

		if (base64_width_is_valid(width))
			count = base64_lines_decode(slice_from(rest, at), width,
						    decoded);
		if (count < SPLIT_LINES_MIN) {
			at += count > 0 ? count * line : line;
			continue;
		}
		part_add(codec, 0, at, slice_first(rest, at));
		part_add(codec, width, count,
			 slice_of(decoded, count * base64_line_bytes(width)));
		rest = slice_from(rest, at + count * line);
		at = 0;
	}
	return rest;
}

struct slice body_split_encode(struct body_codec *codec, struct slice raw)
{
	struct slice rest;

	MUST(raw.len <= BODY_CHUNK);
	buf_clear(&codec->split);
	pack_u8(&codec->split, SPLIT_MARK);
	rest = runs_add(codec, raw);
	if (rest.len == raw.len)
		return body_frame_encode(codec, raw);
	part_add(codec, 0, rest.len, rest);
	MUST(codec->split.len < raw.len); /* a run saves more than it adds */
	return buf_slice(&codec->split);
}

/* Returns how many bytes it has written, at most `room`; 0: it is no part. */
static size_t part_decode(struct body_codec *codec, struct unpack *in,
			  uint8_t *out, size_t room)
{
	size_t width = unpack_u8(in);
	size_t count = unpack_var(in, width ? room / (width + 2) : room);
	struct slice stored = unpack_bytes(in, BODY_CHUNK);
	size_t size = count * base64_line_bytes(width);

	if (!unpack_ok(in))
		return 0;
	if (width == 0)
		return body_frame_decode(codec, stored, out, count) ? count : 0;
	if (!base64_width_is_valid(width))
		return 0;
	if (stored.len != size) {
		uint8_t *decoded = buf_reserve(&codec->decoded, BODY_CHUNK);

		if (!body_frame_decode(codec, stored, decoded, size))
			return 0;
		stored = slice_of(decoded, size);
	}
	base64_lines_encode(stored.data, width, count, out);
	return count * (width + 2);
}

bool body_split_decode(struct body_codec *codec, struct slice stored,
		       uint8_t *out, size_t length)
{
	struct unpack in = unpack_of(stored);

	MUST(length <= BODY_CHUNK);
	if (stored.len >= length || unpack_u8(&in) != SPLIT_MARK)
		return body_frame_decode(codec, stored, out, length);
	for (size_t at = 0, len; at < length; at += len) {
		len = part_decode(codec, &in, out + at, length - at);
		if (len == 0)
			return false;
	}
	return unpack_end(&in);
}

/* ---- idle codecs ---- */

void body_codecs_init(struct body_codecs *codecs)
{
	/* tidy: allow mutex_init: bodies are read on all threads */
	mutex_init(&codecs->lock);
	list_init(&codecs->idle);
}

void body_codecs_fini(struct body_codecs *codecs)
{
	struct list *link;

	while ((link = list_take(&codecs->idle)) != NULL) {
		struct body_codec *codec =
			LIST_ENTRY(link, struct body_codec, link);

		body_codec_free(&codec);
	}
	mutex_fini(&codecs->lock);
}

struct body_codec *body_codecs_take(struct body_codecs *codecs)
{
	struct list *link;

	mutex_lock(&codecs->lock);
	link = list_take(&codecs->idle);
	mutex_unlock(&codecs->lock);
	return link ? LIST_ENTRY(link, struct body_codec, link)
		    : body_codec_new();
}

void body_codecs_give(struct body_codecs *codecs, struct body_codec **codecp)
{
	mutex_lock(&codecs->lock);
	list_prepend(&codecs->idle, &(*codecp)->link);
	mutex_unlock(&codecs->lock);
	*codecp = NULL;
}
