/*
 * Frames of bodies, compressed with zstd and the built-in dictionary.
 */
#include "store/body_codec.h"

#include <zstd.h>

#include "base/mem.h"
#include "base/pack.h"
#include "base/panic.h"
#include "store/body.h"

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

struct body_codec {
	struct list link; /* in body_codecs.idle */
	ZSTD_CCtx *compressor;
	ZSTD_DCtx *decompressor;
	ZSTD_DDict *decompress_dictionary;
	struct buf stored;
	struct buf raw;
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

/* ---- idle codecs ---- */

static void codecs_lock(struct body_codecs *codecs)
{
	/* tidy: allow pthread_mutex_lock: bodies are read on all threads */
	MUST(pthread_mutex_lock(&codecs->lock) == 0);
}

void body_codecs_init(struct body_codecs *codecs)
{
	MUST(pthread_mutex_init(&codecs->lock, NULL) == 0);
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
	MUST(pthread_mutex_destroy(&codecs->lock) == 0);
}

struct body_codec *body_codecs_take(struct body_codecs *codecs)
{
	struct list *link;

	codecs_lock(codecs);
	link = list_take(&codecs->idle);
	MUST(pthread_mutex_unlock(&codecs->lock) == 0);
	return link ? LIST_ENTRY(link, struct body_codec, link)
		    : body_codec_new();
}

void body_codecs_give(struct body_codecs *codecs, struct body_codec **codecp)
{
	codecs_lock(codecs);
	list_prepend(&codecs->idle, &(*codecp)->link);
	MUST(pthread_mutex_unlock(&codecs->lock) == 0);
	*codecp = NULL;
}
