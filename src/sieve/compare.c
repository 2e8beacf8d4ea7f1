/*
 * Comparators and match types. A character is a byte, as RFC 5228 section
 * 2.7.1 defines it for these comparators.
 */
#include "sieve/compare.h"

#include "base/text/ascii.h"
#include "sieve/text.h"

/* From this length of a value, a search pays for its table of shifts. */
#define LONG_VALUE 512

static inline uint8_t fold(enum sieve_comparator comparator, uint8_t c)
{
	return comparator == SIEVE_CASEMAP ? ascii_upper(c) : c;
}

/* How many of the first `len` bytes are equal. */
static size_t common(enum sieve_comparator comparator, const uint8_t *a,
		     const uint8_t *b, size_t len)
{
	size_t i = 0;

	while (i < len && fold(comparator, a[i]) == fold(comparator, b[i]))
		i++;
	return i;
}

static int order_text(enum sieve_comparator comparator, struct slice a,
		      struct slice b, struct sieve_work *work)
{
	size_t len = a.len < b.len ? a.len : b.len;
	size_t same = common(comparator, a.data, b.data, len);

	sieve_work_spend(work, same);
	if (same < len)
		return fold(comparator, a.data[same]) -
		       fold(comparator, b.data[same]);
	return (a.len > b.len) - (a.len < b.len);
}

/* The leading digits without zeros before them. False: there are no digits. */
static bool significant_digits(struct slice *text, struct sieve_work *work)
{
	size_t zeros = 0;
	size_t len = 0;

	for (; len < text->len && ascii_is_digit(text->data[len]); len++)
		zeros += zeros == len && text->data[len] == '0';
	sieve_work_spend(work, len);
	*text = slice_from(slice_first(*text, len), zeros);
	return len > 0;
}

/* Numbers have any length. Text that is not a number is positive infinity. */
static int order_numbers(struct slice a, struct slice b,
			 struct sieve_work *work)
{
	bool a_finite = significant_digits(&a, work);
	bool b_finite = significant_digits(&b, work);

	if (!a_finite || !b_finite)
		return b_finite - a_finite;
	if (a.len != b.len)
		return a.len < b.len ? -1 : 1;
	return slice_cmp(a, b);
}

bool sieve_relates(enum sieve_comparator comparator,
		   enum sieve_relation relation, struct slice value,
		   struct slice key, struct sieve_work *work)
{
	int order = comparator == SIEVE_NUMERIC
			    ? order_numbers(value, key, work)
			    : order_text(comparator, value, key, work);

	switch (relation) {
	case SIEVE_EQ:
		return order == 0;
	case SIEVE_NE:
		return order != 0;
	case SIEVE_GT:
		return order > 0;
	case SIEVE_GE:
		return order >= 0;
	case SIEVE_LT:
		return order < 0;
	case SIEVE_LE:
		return order <= 0;
	}
	return false;
}

/* Horspool's search. */
static bool contains_long(enum sieve_comparator comparator, struct slice value,
			  struct slice key, struct sieve_work *work)
{
	size_t last = key.len - 1;
	size_t shifts[256];

	for (size_t c = 0; c < 256; c++)
		shifts[c] = key.len;
	for (size_t i = 0; i < last; i++)
		shifts[fold(comparator, key.data[i])] = last - i;
	sieve_work_spend(work, 256 + key.len);
	for (size_t at = 0; at + last < value.len;
	     at += shifts[fold(comparator, value.data[at + last])]) {
		size_t same =
			common(comparator, value.data + at, key.data, key.len);

		if (!sieve_work_spend(work, 4 + same))
			return false;
		if (same == key.len)
			return true;
	}
	return false;
}

bool sieve_contains(enum sieve_comparator comparator, struct slice value,
		    struct slice key, struct sieve_work *work)
{
	if (key.len == 0 || key.len > value.len)
		return key.len == 0;
	if (value.len >= LONG_VALUE)
		return contains_long(comparator, value, key, work);
	sieve_work_spend(work, value.len);
	for (size_t at = 0; at + key.len <= value.len; at++) {
		if (((value.data[at] ^ key.data[0]) & ~0x20) != 0)
			continue;

		size_t same =
			common(comparator, value.data + at, key.data, key.len);

		sieve_work_spend(work, same);
		if (same == key.len)
			return true;
	}
	return false;
}

/* A position in the matching of a pattern. */
struct place {
	size_t key;
	size_t value;
	size_t wildcards; /* passed so far */
};

static void capture(struct sieve_captures *captures, size_t number,
		    struct slice value, size_t start, size_t end)
{
	if (number < SIEVE_CAPTURES_MAX)
		captures->parts[number] =
			slice_from(slice_first(value, end), start);
}

/* Matches up to the next * or the end of the key. False: a mismatch. */
static bool match_segment(enum sieve_comparator comparator, struct slice value,
			  struct slice key, struct place *at,
			  struct sieve_captures *captures)
{
	for (; at->key < key.len && key.data[at->key] != '*';
	     at->key++, at->value++) {
		uint8_t c = key.data[at->key];

		if (at->value == value.len)
			return false;
		if (c == '?') {
			capture(captures, ++at->wildcards, value, at->value,
				at->value + 1);
			continue;
		}
		if (c == '\\' && at->key + 1 < key.len)
			c = key.data[++at->key];
		if (fold(comparator, c) !=
		    fold(comparator, value.data[at->value]))
			return false;
	}
	return at->key < key.len || at->value == value.len;
}

/*
 * Each segment between two stars takes the first place where it fits. A later
 * place cannot help the segments after it, so nothing is tried again.
 */
bool sieve_matches(enum sieve_comparator comparator, struct slice value,
		   struct slice key, struct sieve_work *work,
		   struct sieve_captures *captures_r)
{
	struct place at = { 0, 0, 0 };
	bool fits = match_segment(comparator, value, key, &at, captures_r);

	sieve_work_spend(work, at.key);
	if (!fits)
		return false;
	while (at.key < key.len) {
		struct place star = { at.key + 1, at.value, at.wildcards + 1 };
		size_t start = at.value;

		if (star.key == key.len)
			star.value = value.len;
		for (;; star.value++) {
			at = star;
			fits = match_segment(comparator, value, key, &at,
					     captures_r);
			if (!sieve_work_spend(work, 3 + at.key - star.key))
				return false;
			if (fits)
				break;
			if (star.value == value.len)
				return false;
		}
		capture(captures_r, star.wildcards, value, start, star.value);
	}
	captures_r->parts[0] = value;
	captures_r->count = at.wildcards < SIEVE_CAPTURES_MAX
				    ? at.wildcards + 1
				    : SIEVE_CAPTURES_MAX;
	return true;
}
