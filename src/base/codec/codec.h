/*
 * One description of a layout for three directions: fields to octets, octets to
 * fields, and fields to JSON for `murderctl log dump`.
 *
 * A function that names the fields of a struct in order, with their limits,
 * serves as its encoder and its decoder, so the two cannot differ and no limit
 * is checked on one side only. Commands, the rows of tables and what nodes ask
 * each other are written in this way. A printer shows only the marked fields:
 *
 *	codec_var64(shown_as(codec, "mailbox"), &command->id);
 *	codec_bytes(codec, &command->secret, SECRET_MAX);
 *
 * The first error sticks; further fields are skipped (decoding gives zeroes).
 */
#ifndef BASE_CODEC_CODEC_H
#define BASE_CODEC_CODEC_H

#include <stdbool.h>
#include <stdint.h>
#include <string.h>

#include "base/arena.h"
#include "base/buf.h"
#include "base/digest.h"
#include "base/err.h"
#include "base/pack.h"
#include "base/panic.h"
#include "base/slice.h"
#include "base/text/json.h"
#include "base/uidset.h"

struct codec {
	struct buf *out; /* NULL: decoding */
	size_t start;    /* of out, before this */
	size_t max;      /* octets that may be appended */
	struct unpack in;
	struct arena *arena; /* decoding: for arrays and sets; may be NULL */
	struct buf *json;    /* not NULL: printing, which also encodes */
	const char
		*key; /* printing: of the next field; NULL: it is not shown */
	enum err err;
};

/* Appends to `out`, at most `max` octets. */
struct codec codec_encoder(struct buf *out, size_t max);

/* Slices that come out borrow from `octets`. */
struct codec codec_decoder(struct slice octets, struct arena *arena);

/*
 * Appends the marked fields to the open object in `json`. Give it only a struct
 * that a decoder has accepted. The caller frees `scratch`.
 */
struct codec codec_printer(struct buf *json, struct buf *scratch);

/*
 * The first error, else ERR_LIMIT (encoding: more than `max` octets) or
 * ERR_SYNTAX (decoding: damaged, or something is left). After an error of an
 * encoder nothing was appended.
 */
must_use enum err codec_end(struct codec *codec);

static inline bool codec_decodes(const struct codec *codec)
{
	return !codec->out;
}

/* Nothing has failed so far. */
static inline bool codec_is_ok(const struct codec *codec)
{
	return !codec->err && unpack_ok(&codec->in);
}

/* Records `err` unless it is ERR_NONE or another came before. */
void codec_fail(struct codec *codec, enum err err);

/* Records ERR_INVALID unless the condition holds. */
void codec_want(struct codec *codec, bool holds);

/* Like codec_fail, for what a check of a field says: M55 lets it pass. */
void codec_check(struct codec *codec, enum err err);

/* One field each; a bool other than 0 or 1 and what is cut off are errors. */
void codec_bool(struct codec *codec, bool *value);
void codec_u8(struct codec *codec, uint8_t *value);
void codec_u16(struct codec *codec, uint16_t *value);
void codec_u32(struct codec *codec, uint32_t *value);
void codec_u64(struct codec *codec, uint64_t *value);

/* These two are for values that are no member. They return what was read. */
bool codec_flag(struct codec *codec, bool value);
uint64_t codec_number(struct codec *codec, uint64_t value, uint64_t max);

/* Short for small numbers; ERR_LIMIT above `max`. */
void codec_var(struct codec *codec, uint64_t *value, uint64_t max);
void codec_var32(struct codec *codec, uint32_t *value);
void codec_var64(struct codec *codec, uint64_t *value);

/* Short for numbers near zero, of either sign. */
void codec_signed(struct codec *codec, int64_t *value);

/* One octet that numbers the layout. ERR_VERSION if it is another. */
void codec_version(struct codec *codec, uint8_t version);

/* Returns the value of an enum. ERR_INVALID unless first <= value <= last. */
unsigned codec_enum(struct codec *codec, unsigned value, unsigned first,
		    unsigned last);

/* ERR_INVALID with a bit outside `mask`. */
void codec_bits(struct codec *codec, uint8_t *value, uint8_t mask);

/* ERR_LIMIT above `max` octets. */
void codec_bytes(struct codec *codec, struct slice *bytes, size_t max);

/* The same, and then the error of `check`, if any. */
void codec_checked_bytes(struct codec *codec, struct slice *bytes, size_t max,
			 enum err (*check)(struct slice bytes));

/* 32 bytes. */
void codec_hash(struct codec *codec, struct sha256 *hash);

/*
 * At most `max` numbers (ERR_LIMIT), at least one (ERR_INVALID). A decoded set
 * lives in the arena, and must not be changed. Without an arena it is the
 * caller's to free, after an error too.
 */
void codec_uids(struct codec *codec, struct uidset *uids, uint64_t max);

/* The same, and the set may be empty. */
void codec_uids_any(struct codec *codec, struct uidset *uids, uint64_t max);

/*
 * Returns the count of an array that the struct has room for: at most `max`
 * (ERR_LIMIT), and 0 after an error.
 */
size_t codec_count(struct codec *codec, size_t count, size_t max);

/*
 * The same for an array of any length. Decoding allocates it, of elements of
 * `size` octets, zeroed: *array_r; encoding leaves that alone.
 */
size_t codec_array(struct codec *codec, size_t *count, size_t max, size_t size,
		   void **array_r);

/* The `count` elements of `array`, each of which `fields` describes. */
#define CODEC_ARRAY(codec, type, array, count, max, fields)               \
	do {                                                              \
		void *made = NULL;                                        \
		size_t length = codec_array((codec), &(count), (max),     \
					    sizeof(type), &made);         \
                                                                          \
		if (codec_decodes(codec))                                 \
			(array) = made;                                   \
		for (size_t at = 0; at < length && !(codec)->err; at++) { \
			type element = (array)[at];                       \
                                                                          \
			fields((codec), &element);                        \
			if (made)                                         \
				((type *)made)[at] = element;             \
		}                                                         \
	} while (0)

/*
 * Do optional fields follow at the end of the layout? A decoder looks at its
 * input, and an encoder at `are_set`.
 */
static inline bool codec_has_more(const struct codec *codec, bool are_set)
{
	return codec_decodes(codec) ? codec->in.rest.len > 0 : are_set;
}

/* A flag that was added after the last field. False takes no bytes. */
static inline void codec_added_flag(struct codec *codec, bool *flag)
{
	if (!codec_has_more(codec, *flag))
		return;
	codec_bool(codec, flag);
	if (!*flag)
		codec_fail(codec, ERR_SYNTAX);
}

/* ---- printing: these do nothing in an encoder or a decoder ---- */

/*
 * Marks the very next field, which must not be optional: an unsigned number, a
 * bool, bytes, a hash or UIDs. Never mark a secret, a hash of one, or mail.
 */
static inline struct codec *shown_as(struct codec *codec, const char *key)
{
	if (codec->json)
		codec->key = key;
	return codec;
}

/* These print a value that is no field, or not in the order of the fields. */
void codec_show_number(struct codec *codec, const char *key, uint64_t value);
void codec_show_flag(struct codec *codec, const char *key, bool value);
void codec_show_text(struct codec *codec, const char *key, struct slice text);
void codec_show_hash(struct codec *codec, const char *key,
		     const struct sha256 *hash);
void codec_show_uids(struct codec *codec, const char *key,
		     const struct uidset *uids);

/* Prints `words[value]`. */
void codec_show_word(struct codec *codec, const char *key,
		     const char *const *words, unsigned value);

#endif
