/*
 * Sets of keyword numbers (keyword_set.h).
 */
#include "cluster/mailgroup/keywords/keyword_set.h"

#include "raft/apply/codec.h"

/* How many of `more` are below `n`. */
static unsigned rank(const struct mailgroup_keyword_bits *set, unsigned n)
{
	unsigned low = 0;
	unsigned high = set->more_count;

	while (low < high) {
		unsigned middle = (low + high) / 2;

		if (set->more[middle] < n)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

static unsigned size_of(const struct mailgroup_keyword_bits *set)
{
	return (unsigned)(__builtin_popcountll(set->words[0]) +
			  __builtin_popcountll(set->words[1]) +
			  set->more_count);
}

bool mailgroup_keyword_has(const struct mailgroup_keyword_bits *set, unsigned n)
{
	unsigned at;

	if (n < MAILGROUP_KEYWORDS_MAX)
		return (set->words[n / 64] >> (n % 64) & 1) != 0;
	at = rank(set, n);
	return at < set->more_count && set->more[at] == n;
}

bool mailgroup_keywords_eq(const struct mailgroup_keyword_bits *a,
			   const struct mailgroup_keyword_bits *b)
{
	return a->words[0] == b->words[0] && a->words[1] == b->words[1] &&
	       a->more_count == b->more_count &&
	       (a->more_count == 0 ||
		memcmp(a->more, b->more, a->more_count * sizeof(*a->more)) ==
			0);
}

bool keyword_set_next(const struct mailgroup_keyword_bits *set, unsigned *n)
{
	unsigned at;

	for (; *n < MAILGROUP_KEYWORDS_MAX; *n = (*n | 63) + 1) {
		uint64_t rest = set->words[*n / 64] >> (*n % 64);

		if (rest != 0) {
			*n += (unsigned)__builtin_ctzll(rest);
			return true;
		}
	}
	at = rank(set, *n);
	if (at == set->more_count)
		return false;
	*n = set->more[at];
	return true;
}

bool keyword_set_add(struct mailgroup_keyword_bits *set, unsigned n)
{
	unsigned at;

	if (mailgroup_keyword_has(set, n))
		return true;
	if (size_of(set) >= MAILGROUP_KEYWORDS_MAX)
		return false;
	if (n < MAILGROUP_KEYWORDS_MAX) {
		set->words[n / 64] |= 1ull << (n % 64);
		return true;
	}
	at = rank(set, n);
	memmove(set->more + at + 1, set->more + at,
		(set->more_count++ - at) * sizeof(*set->more));
	set->more[at] = (uint16_t)n;
	return true;
}

bool keyword_set_add_all(struct mailgroup_keyword_bits *set,
			 const struct mailgroup_keyword_bits *others)
{
	if (set->more_count == 0 && others->more_count == 0) {
		set->words[0] |= others->words[0];
		set->words[1] |= others->words[1];
		return true;
	}
	for (unsigned n = 0; keyword_set_next(others, &n); n++)
		if (!keyword_set_add(set, n))
			return false;
	return true;
}

void keyword_set_remove_all(struct mailgroup_keyword_bits *set,
			    const struct mailgroup_keyword_bits *others)
{
	uint16_t kept = 0;

	set->words[0] &= ~others->words[0];
	set->words[1] &= ~others->words[1];
	for (unsigned i = 0; i < set->more_count; i++)
		if (!mailgroup_keyword_has(others, set->more[i]))
			set->more[kept++] = set->more[i];
	set->more_count = kept;
}

void keyword_set_more_fields(struct codec *codec,
			     struct mailgroup_keyword_bits *set)
{
	uint64_t count = set->more_count;
	uint64_t last = MAILGROUP_KEYWORDS_MAX - 1;

	codec_var(codec, &count, MAILGROUP_KEYWORDS_MAX);
	for (unsigned i = 0; i < count && !codec->err; i++) {
		uint64_t n = codec_decodes(codec) ? 0 : set->more[i];

		codec_var(codec, &n, MAILBOX_KEYWORDS_MAX - 1);
		if (n <= last)
			codec_fail(codec, ERR_INVALID);
		set->more[i] = (uint16_t)n;
		last = n;
	}
	set->more_count = codec->err ? 0 : (uint16_t)count;
	if (count == 0 || size_of(set) > MAILGROUP_KEYWORDS_MAX)
		codec_fail(codec, ERR_INVALID);
}
