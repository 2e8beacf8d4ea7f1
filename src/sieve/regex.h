/*
 * The match type :regex (draft-ietf-sieve-regex): POSIX extended regular
 * expressions over bytes, run by PCRE2 within a budget.
 *
 * Also accepted, because GNU's or Cyrus's library does: \w \s \d \b and their
 * opposites, \< \>, (?:...) and (?i). Back references are refused.
 */
#ifndef SIEVE_REGEX_H
#define SIEVE_REGEX_H

#include "base/attr.h"
#include "base/err.h"
#include "sieve/compare.h"

#define SIEVE_REGEX_MAX 32768                   /* bytes of an expression */
#define SIEVE_REGEX_REPEAT_MAX 1000             /* the n of {n} */
#define SIEVE_REGEX_DEPTH_MAX 50                /* of parentheses */
#define SIEVE_REGEX_HEAP_MAX (32 * 1024 * 1024) /* bytes for one match */

#define SIEVE_REGEX_ERROR_MAX 120
#define SIEVE_REGEX_INVALID "invalid regular expression \"%.*s\": %s"

/* Immutable. */
struct sieve_regex;

/* NULL: `why_r` says what is wrong. */
struct sieve_regex *sieve_regex_new(struct slice pattern,
				    enum sieve_comparator comparator,
				    char why_r[SIEVE_REGEX_ERROR_MAX]);
void sieve_regex_free(struct sieve_regex **regexp);
size_t sieve_regex_memory(const struct sieve_regex *regex);

/*
 * Searches `value`. `captures_r` may be NULL. ERR_NOTFOUND: no match.
 * ERR_LIMIT: the work is used up, or SIEVE_REGEX_HEAP_MAX.
 */
must_use enum err sieve_regex_match(const struct sieve_regex *regex,
				    struct slice value, struct sieve_work *work,
				    struct sieve_captures *captures_r);

#endif
