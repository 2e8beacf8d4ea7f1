/*
 * Comparators (RFC 4790) and the match types that need no compiling.
 */
#ifndef SIEVE_COMPARE_H
#define SIEVE_COMPARE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/slice.h"

enum sieve_comparator {
	SIEVE_CASEMAP,
	SIEVE_OCTET,
	SIEVE_NUMERIC
};

enum sieve_relation {
	SIEVE_EQ,
	SIEVE_NE,
	SIEVE_GT,
	SIEVE_GE,
	SIEVE_LT,
	SIEVE_LE
};

/* A budget. Whatever uses it up stops at once, and its result means nothing. */
struct sieve_work {
	uint64_t used;
	uint64_t limit;
};

static inline bool sieve_work_spend(struct sieve_work *work, uint64_t amount)
{
	work->used += amount;
	return work->used <= work->limit;
}

/* ${0} to ${31}. */
#define SIEVE_CAPTURES_MAX 32

/* Parts of the value: the whole match, then each wildcard or group. */
struct sieve_captures {
	struct slice parts[SIEVE_CAPTURES_MAX];
	size_t count;
};

/* Whether `value` is in that relation to `key`. :is is SIEVE_EQ. */
bool sieve_relates(enum sieve_comparator comparator,
		   enum sieve_relation relation, struct slice value,
		   struct slice key, struct sieve_work *work);

/* Every value contains the empty key. */
bool sieve_contains(enum sieve_comparator comparator, struct slice value,
		    struct slice key, struct sieve_work *work);

/* Takes at most value.len * key.len steps. Earlier wildcards match less. */
bool sieve_matches(enum sieve_comparator comparator, struct slice value,
		   struct slice key, struct sieve_work *work,
		   struct sieve_captures *captures_r);

#endif
