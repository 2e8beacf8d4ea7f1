/*
 * A borrowed run of octets; `struct buf` (buf.h) is its owning sister.
 *
 * A slice has no terminating 0 and may hold any octet. Whoever hands one out
 * says how long it lives.
 */
#ifndef BASE_SLICE_H
#define BASE_SLICE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

struct slice {
	const uint8_t *data;
	size_t len;
};

#define SLICE_NONE ((struct slice){ NULL, 0 })

/* A slice of a string literal. */
#define SLICE_LIT(s) \
	((struct slice){ (const uint8_t *)("" s), sizeof("" s) - 1 })

/* printf("%.*s", SLICE_FMT(s)) */
#define SLICE_FMT(s) ((int)(s).len), ((const char *)(s).data)

static inline struct slice slice_of(const void *data, size_t len)
{
	return (struct slice){ (const uint8_t *)data, len };
}

static inline struct slice slice_str(const char *s)
{
	return slice_of(s, strlen(s));
}

/* From octet `from` (at most len) to the end. */
static inline struct slice slice_from(struct slice s, size_t from)
{
	if (from >= s.len)
		from = s.len;
	if (from == 0)
		return s;
	return slice_of(s.data + from, s.len - from);
}

/* The first `len` octets, or all if there are fewer. */
static inline struct slice slice_first(struct slice s, size_t len)
{
	return slice_of(s.data, len < s.len ? len : s.len);
}

/* Same length and octets. */
bool slice_eq(struct slice a, struct slice b);

/* ASCII letters compare without regard to case; other octets exactly. */
bool slice_eq_nocase(struct slice a, struct slice b);
bool slice_has_prefix(struct slice s, struct slice prefix);
bool slice_has_prefix_nocase(struct slice s, struct slice prefix);
bool slice_has_suffix(struct slice s, struct slice suffix);

/* Lexical order of octets, a proper prefix first: <0, 0, >0. */
int slice_cmp(struct slice a, struct slice b);

/* Index of the first `octet`, or s.len. */
size_t slice_find(struct slice s, uint8_t octet);

static inline bool slice_has(struct slice s, uint8_t octet)
{
	return slice_find(s, octet) < s.len;
}

size_t slice_count(struct slice s, uint8_t octet);

/* True if `part` is empty. */
bool slice_contains(struct slice s, struct slice part);

/* Whether `word` is one of the words of `list`, which spaces separate. */
bool slice_has_word(struct slice list, struct slice word);
bool slice_has_word_nocase(struct slice list, struct slice word);

/* The position of `word` among `count` words; or `count`. */
size_t slice_index_nocase(struct slice word, const char *const *words,
			  size_t count);

/*
 * Cuts up to the next `octet`: returns what stands before it and moves `*s`
 * past it. Without one the whole is returned and `*s` becomes empty.
 */
struct slice slice_cut(struct slice *s, uint8_t octet);

/* The same up to the next LF. A CR at the end of the result is left out. */
struct slice slice_cut_line(struct slice *s);

/* Takes `octet` off that side; false: another one is there, or none. */
bool slice_cut_start(struct slice *s, uint8_t octet);
bool slice_cut_end(struct slice *s, uint8_t octet);

/* Takes `prefix` off the start; false: it is not there. */
bool slice_cut_prefix(struct slice *s, struct slice prefix);
bool slice_cut_prefix_nocase(struct slice *s, struct slice prefix);

/* Without leading and trailing SP, HTAB, CR, LF. */
struct slice slice_trim(struct slice s);

/* All digits, no sign, fits 64 bit and is at most `max`; else false. */
bool slice_to_u64(struct slice s, uint64_t max, uint64_t *value_r);

#endif
