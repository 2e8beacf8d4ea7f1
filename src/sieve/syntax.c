/*
 * The tables of syntax.h.
 */
#include "sieve/syntax.h"

#define TAG(id) SIEVE_BIT(SIEVE_TAG_##id)

#define MATCH_TYPES                                                         \
	(TAG(IS) | TAG(CONTAINS) | TAG(MATCHES) | TAG(REGEX) | TAG(COUNT) | \
	 TAG(VALUE))
#define MATCHING (MATCH_TYPES | TAG(COMPARATOR))
#define ADDRESS_PARTS \
	(TAG(ALL) | TAG(LOCALPART) | TAG(DOMAIN) | TAG(USER) | TAG(DETAIL))
#define TRANSFORMS (TAG(RAW) | TAG(CONTENT) | TAG(TEXT))
#define INDEXING (TAG(INDEX) | TAG(LAST))
#define MODIFIERS                                                      \
	(TAG(LOWER) | TAG(UPPER) | TAG(LOWERFIRST) | TAG(UPPERFIRST) | \
	 TAG(QUOTEWILDCARD) | TAG(QUOTEREGEX) | TAG(ENCODEURL) | TAG(LENGTH))
#define MIME_SCOPE (TAG(MIME) | TAG(ANYCHILD))
#define MIME_OPTIONS (TAG(TYPE) | TAG(SUBTYPE) | TAG(CONTENTTYPE) | TAG(PARAM))
#define PRIORITIES (TAG(LOW) | TAG(NORMAL) | TAG(HIGH) | TAG(IMPORTANCE))
#define NOTIFY_TAGS                                                        \
	(TAG(FROM) | TAG(OPTIONS) | TAG(MESSAGE) | TAG(METHOD) | TAG(ID) | \
	 PRIORITIES)
#define VACATION_TAGS                                          \
	(TAG(DAYS) | TAG(SECONDS) | TAG(SUBJECT) | TAG(FROM) | \
	 TAG(ADDRESSES) | TAG(MIME) | TAG(HANDLE))
#define DUPLICATE_TAGS \
	(TAG(HANDLE) | TAG(HEADER) | TAG(UNIQUEID) | TAG(SECONDS) | TAG(LAST))

_Static_assert(SIEVE_TAGS <= 64, "a node has one bit for each tag");

#define EXTENSION_ROW(id, name) name,
const char *const sieve_extension_names[] = { SIEVE_EXTENSION_LIST(
	EXTENSION_ROW) };

#define TAG_ROW(id, name, extension, value, excludes) \
	{ name, SIEVE_EXT_##extension, value, excludes },
const struct sieve_tag_syntax sieve_tags[] = { SIEVE_TAG_LIST(TAG_ROW) };

#define COMMAND_ROW(id, name, extension, args, then, tags) \
	{ name, SIEVE_EXT_##extension, args, then, tags, false },
#define TEST_ROW(id, name, extension, args, then, tags) \
	{ name, SIEVE_EXT_##extension, args, then, tags, true },
const struct sieve_op_syntax sieve_ops[] = { SIEVE_COMMAND_LIST(
	COMMAND_ROW) SIEVE_TEST_LIST(TEST_ROW) };

enum sieve_tag sieve_tag_find(struct slice name)
{
	enum sieve_tag tag = 0;

	while (tag < SIEVE_TAGS &&
	       !slice_eq_nocase(name, slice_str(sieve_tags[tag].name)))
		tag++;
	return tag;
}

enum sieve_op sieve_op_find(struct slice name)
{
	enum sieve_op op = 0;

	while (op < SIEVE_OPS &&
	       !slice_eq_nocase(name, slice_str(sieve_ops[op].name)))
		op++;
	return op;
}
