/*
 * Fields in each direction.
 *
 * Each function asks for the direction once and checks the limit in either.
 * Failures: a value above its limit (ERR_LIMIT, ERR_INVALID), octets that no
 * encoder makes (ERR_SYNTAX).
 */
#include "base/codec/codec.h"

#include "base/fault.h"
#include "base/text/base64.h"

struct codec codec_encoder(struct buf *out, size_t max)
{
	return (struct codec){ .out = out, .start = out->len, .max = max };
}

struct codec codec_decoder(struct slice octets, struct arena *arena)
{
	return (struct codec){ .in = unpack_of(octets), .arena = arena };
}

struct codec codec_printer(struct buf *json, struct buf *scratch)
{
	struct codec codec = codec_encoder(scratch, SIZE_MAX);

	codec.json = json;
	return codec;
}

/* A mark is for one field only. */
static const char *take_key(struct codec *codec)
{
	const char *key = codec->key;

	MUST(codec->json);
	codec->key = NULL;
	return key;
}

void codec_fail(struct codec *codec, enum err err)
{
	if (codec->err == ERR_NONE)
		codec->err = err;
}

void codec_want(struct codec *codec, bool holds)
{
	if (!holds)
		codec_fail(codec, ERR_INVALID);
}

/* M55: an encoder that lets through what apply cannot store. */
static bool above(const struct codec *codec, uint64_t value, uint64_t max)
{
	return value > max && !(codec->out && MUTANT("M55"));
}

void codec_check(struct codec *codec, enum err err)
{
	if (!(codec->out && MUTANT("M55")))
		codec_fail(codec, err);
}

enum err codec_end(struct codec *codec)
{
	if (codec->out) {
		if (above(codec, codec->out->len - codec->start, codec->max))
			codec_fail(codec, ERR_LIMIT);
		if (codec->err != ERR_NONE)
			codec->out->len = codec->start;
	} else if (!unpack_end(&codec->in)) {
		codec_fail(codec, ERR_SYNTAX);
	}
	return codec->err;
}

/* Encoding writes no field behind an error, decoding reads none. */
static bool goes_on(const struct codec *codec)
{
	return codec->err == ERR_NONE;
}

/* It is inlined into the fields that build on it, as is var_field. */
static inline void octet_field(struct codec *codec, uint8_t *value)
{
	if (!codec->out) {
		*value = goes_on(codec) ? unpack_u8(&codec->in) : 0;
		return;
	}
	if (codec->key)
		codec_show_number(codec, take_key(codec), *value);
	if (goes_on(codec))
		pack_u8(codec->out, *value);
}

void codec_u8(struct codec *codec, uint8_t *value)
{
	octet_field(codec, value);
}

bool codec_flag(struct codec *codec, bool value)
{
	uint8_t octet = value;

	if (codec->key)
		codec_show_flag(codec, take_key(codec), value);
	octet_field(codec, &octet);
	if (octet > 1)
		codec_fail(codec, ERR_SYNTAX);
	return octet == 1;
}

/* An encoder does not write to a field: other threads may be reading it. */
void codec_bool(struct codec *codec, bool *value)
{
	if (codec->out)
		(void)codec_flag(codec, *value);
	else
		*value = codec_flag(codec, false);
}

void codec_u16(struct codec *codec, uint16_t *value)
{
	if (codec->out)
		pack_u16(codec->out, *value);
	else
		*value = goes_on(codec) ? unpack_u16(&codec->in) : 0;
}

void codec_u32(struct codec *codec, uint32_t *value)
{
	if (codec->out)
		pack_u32(codec->out, *value);
	else
		*value = goes_on(codec) ? unpack_u32(&codec->in) : 0;
}

void codec_u64(struct codec *codec, uint64_t *value)
{
	if (!codec->out) {
		*value = goes_on(codec) ? unpack_u64(&codec->in) : 0;
		return;
	}
	if (codec->key)
		codec_show_number(codec, take_key(codec), *value);
	if (goes_on(codec))
		pack_u64(codec->out, *value);
}

static inline void var_field(struct codec *codec, uint64_t *value, uint64_t max)
{
	if (!codec->out) {
		*value = goes_on(codec) ? unpack_var(&codec->in, max) : 0;
		return;
	}
	if (above(codec, *value, max))
		codec_fail(codec, ERR_LIMIT);
	if (codec->key)
		codec_show_number(codec, take_key(codec), *value);
	if (goes_on(codec))
		pack_var(codec->out, *value);
}

void codec_var(struct codec *codec, uint64_t *value, uint64_t max)
{
	var_field(codec, value, max);
}

void codec_var32(struct codec *codec, uint32_t *value)
{
	uint64_t wide = *value;

	var_field(codec, &wide, UINT32_MAX);
	if (!codec->out)
		*value = (uint32_t)wide;
}

uint64_t codec_number(struct codec *codec, uint64_t value, uint64_t max)
{
	var_field(codec, &value, max);
	return value;
}

void codec_var64(struct codec *codec, uint64_t *value)
{
	var_field(codec, value, UINT64_MAX);
}

/* 0, -1, 1, -2, 2 .. become 0, 1, 2, 3, 4 .. */
void codec_signed(struct codec *codec, int64_t *value)
{
	uint64_t folded = *value < 0 ? ((uint64_t) ~*value << 1) | 1
				     : (uint64_t)*value << 1;
	uint64_t half;

	codec_var64(codec, &folded);
	half = folded >> 1;
	*value = (folded & 1) != 0 ? -(int64_t)half - 1 : (int64_t)half;
}

void codec_version(struct codec *codec, uint8_t version)
{
	uint8_t octet = version;

	octet_field(codec, &octet);
	if (octet != version)
		codec_fail(codec, ERR_VERSION);
}

unsigned codec_enum(struct codec *codec, unsigned value, unsigned first,
		    unsigned last)
{
	uint8_t octet = (uint8_t)value;

	MUST(last <= UINT8_MAX);
	if (codec->out)
		codec_want(codec, value >= first && value <= last);
	octet_field(codec, &octet);
	codec_want(codec, octet >= first && octet <= last);
	return octet;
}

void codec_bits(struct codec *codec, uint8_t *value, uint8_t mask)
{
	octet_field(codec, value);
	if ((*value & ~mask) != 0)
		codec_fail(codec, ERR_INVALID);
}

void codec_bytes(struct codec *codec, struct slice *bytes, size_t max)
{
	if (!codec->out) {
		*bytes = goes_on(codec) ? unpack_bytes(&codec->in, max)
					: SLICE_NONE;
		return;
	}
	if (above(codec, bytes->len, max))
		codec_fail(codec, ERR_LIMIT);
	if (codec->key)
		codec_show_text(codec, take_key(codec), *bytes);
	if (goes_on(codec))
		pack_bytes(codec->out, *bytes);
}

void codec_checked_bytes(struct codec *codec, struct slice *bytes, size_t max,
			 enum err (*check)(struct slice bytes))
{
	codec_bytes(codec, bytes, max);
	if (goes_on(codec))
		codec_check(codec, check(*bytes));
}

void codec_hash(struct codec *codec, struct sha256 *hash)
{
	struct slice octets;

	if (codec->out) {
		if (codec->key)
			codec_show_hash(codec, take_key(codec), hash);
		buf_add(codec->out, hash->octets, SHA256_SIZE);
		return;
	}
	octets = unpack_raw(&codec->in, SHA256_SIZE);
	*hash = (struct sha256){ { 0 } };
	if (octets.len == SHA256_SIZE)
		memcpy(hash->octets, octets.data, SHA256_SIZE);
}

/* The packed form of `max` lonely numbers: two LEB128 of 5 octets each. */
static size_t uids_octets(uint64_t max)
{
	return (size_t)max * 10 + 10;
}

static void move_to_arena(struct uidset *uids, struct arena *arena)
{
	struct uidset kept = { .count = uids->count };

	if (kept.count > 0) {
		kept.ranges =
			arena_alloc(arena, kept.count * sizeof(*kept.ranges));
		memcpy(kept.ranges, uids->ranges,
		       kept.count * sizeof(*kept.ranges));
	}
	uidset_fini(uids);
	*uids = kept;
}

void codec_uids_any(struct codec *codec, struct uidset *uids, uint64_t max)
{
	struct buf packed = { 0 };
	struct slice octets;

	if (codec->out) {
		if (codec->key)
			codec_show_uids(codec, take_key(codec), uids);
		if (above(codec, uidset_size(uids), max))
			codec_fail(codec, ERR_LIMIT);
		uidset_pack(uids, &packed);
		octets = buf_slice(&packed);
		codec_bytes(codec, &octets, uids_octets(max));
		buf_fini(&packed);
		return;
	}
	*uids = (struct uidset){ 0 };
	codec_bytes(codec, &octets, uids_octets(max));
	if (!goes_on(codec) || !unpack_ok(&codec->in))
		return;
	codec_fail(codec, uidset_unpack(uids, octets, (size_t)max));
	if (uidset_size(uids) > max)
		codec_fail(codec, ERR_LIMIT);
	if (codec->arena)
		move_to_arena(uids, codec->arena);
}

void codec_uids(struct codec *codec, struct uidset *uids, uint64_t max)
{
	codec_uids_any(codec, uids, max);
	if (uids->count == 0)
		codec_fail(codec, ERR_INVALID);
}

size_t codec_count(struct codec *codec, size_t count, size_t max)
{
	uint64_t wide = count;

	var_field(codec, &wide, max);
	return goes_on(codec) ? (size_t)wide : 0;
}

size_t codec_array(struct codec *codec, size_t *count, size_t max, size_t size,
		   void **array_r)
{
	size_t length = codec_count(codec, *count, max);

	if (!codec->out)
		*count = length;
	if (!codec->out && length > 0)
		*array_r = arena_zalloc(codec->arena, length, size);
	return length;
}

/* ---- printing ---- */

void codec_show_number(struct codec *codec, const char *key, uint64_t value)
{
	if (codec->json)
		json_number(codec->json, key, value);
}

void codec_show_flag(struct codec *codec, const char *key, bool value)
{
	if (codec->json)
		json_flag(codec->json, key, value);
}

void codec_show_text(struct codec *codec, const char *key, struct slice text)
{
	if (codec->json)
		json_text(codec->json, key, text);
}

void codec_show_word(struct codec *codec, const char *key,
		     const char *const *words, unsigned value)
{
	if (codec->json)
		json_text(codec->json, key, slice_str(words[value]));
}

void codec_show_hash(struct codec *codec, const char *key,
		     const struct sha256 *hash)
{
	struct buf text = { 0 };

	if (!codec->json)
		return;
	hex_encode(sha256_slice(hash), &text);
	json_text(codec->json, key, buf_slice(&text));
	buf_fini(&text);
}

void codec_show_uids(struct codec *codec, const char *key,
		     const struct uidset *uids)
{
	struct buf text = { 0 };

	if (!codec->json)
		return;
	uidset_format(uids, &text);
	json_text(codec->json, key, buf_slice(&text));
	buf_fini(&text);
}
