/*
 * The vocabulary of Sieve: extensions, tags, commands and tests.
 */
#ifndef SIEVE_SYNTAX_H
#define SIEVE_SYNTAX_H

#include <stdbool.h>
#include <stdint.h>

#include "base/slice.h"

/*
 * "imapflags" and "notify" are the drafts of imap4flags and enotify, which old
 * Cyrus scripts require.
 */
#define SIEVE_EXTENSION_LIST(X)                  \
	X(CORE, "comparator-i;octet")            \
	X(CASEMAP, "comparator-i;ascii-casemap") \
	X(NUMERIC, "comparator-i;ascii-numeric") \
	X(BODY, "body")                          \
	X(COPY, "copy")                          \
	X(DATE, "date")                          \
	X(DUPLICATE, "duplicate")                \
	X(ENCODED, "encoded-character")          \
	X(ENVELOPE, "envelope")                  \
	X(EREJECT, "ereject")                    \
	X(FILEINTO, "fileinto")                  \
	X(FLAGS, "imap4flags")                   \
	X(OLD_FLAGS, "imapflags")                \
	X(INCLUDE, "include")                    \
	X(INDEX, "index")                        \
	X(MAILBOX, "mailbox")                    \
	X(REGEX, "regex")                        \
	X(REJECT, "reject")                      \
	X(RELATIONAL, "relational")              \
	X(SPECIAL_USE, "special-use")            \
	X(SUBADDRESS, "subaddress")              \
	X(VACATION, "vacation")                  \
	X(VACATION_SECONDS, "vacation-seconds")  \
	X(VARIABLES, "variables")                \
	X(EDITHEADER, "editheader")              \
	X(ENOTIFY, "enotify")                    \
	X(ENVIRONMENT, "environment")            \
	X(EXTRACTTEXT, "extracttext")            \
	X(FOREVERYPART, "foreverypart")          \
	X(IHAVE, "ihave")                        \
	X(MBOXMETADATA, "mboxmetadata")          \
	X(MIME, "mime")                          \
	X(SERVERMETADATA, "servermetadata")      \
	X(SPAMTEST, "spamtest")                  \
	X(SPAMTESTPLUS, "spamtestplus")          \
	X(VIRUSTEST, "virustest")                \
	X(OLD_NOTIFY, "notify")

/*
 * The columns: name; extension; the type of its value (see below), or 0; the
 * tags of which a command may have only one.
 */
#define SIEVE_TAG_LIST(X)                                           \
	X(COMPARATOR, "comparator", CORE, 'S', 0)                   \
	X(IS, "is", CORE, 0, MATCH_TYPES)                           \
	X(CONTAINS, "contains", CORE, 0, MATCH_TYPES)               \
	X(MATCHES, "matches", CORE, 0, MATCH_TYPES)                 \
	X(REGEX, "regex", REGEX, 0, MATCH_TYPES)                    \
	X(COUNT, "count", RELATIONAL, 'S', MATCH_TYPES)             \
	X(VALUE, "value", RELATIONAL, 'S', MATCH_TYPES)             \
	X(ALL, "all", CORE, 0, ADDRESS_PARTS)                       \
	X(LOCALPART, "localpart", CORE, 0, ADDRESS_PARTS)           \
	X(DOMAIN, "domain", CORE, 0, ADDRESS_PARTS)                 \
	X(USER, "user", SUBADDRESS, 0, ADDRESS_PARTS)               \
	X(DETAIL, "detail", SUBADDRESS, 0, ADDRESS_PARTS)           \
	X(OVER, "over", CORE, 0, TAG(UNDER))                        \
	X(UNDER, "under", CORE, 0, TAG(OVER))                       \
	X(COPY, "copy", COPY, 0, 0)                                 \
	X(CREATE, "create", MAILBOX, 0, 0)                          \
	X(SPECIALUSE, "specialuse", SPECIAL_USE, 'S', 0)            \
	X(FLAGS, "flags", FLAGS, 'L', 0)                            \
	X(RAW, "raw", CORE, 0, TRANSFORMS)                          \
	X(CONTENT, "content", CORE, 'L', TRANSFORMS)                \
	X(TEXT, "text", CORE, 0, TRANSFORMS)                        \
	X(INDEX, "index", INDEX, 'N', 0)                            \
	X(LAST, "last", CORE, 0, 0)                                 \
	X(ZONE, "zone", CORE, 'S', TAG(ORIGINALZONE))               \
	X(ORIGINALZONE, "originalzone", CORE, 0, TAG(ZONE))         \
	X(DAYS, "days", CORE, 'N', TAG(SECONDS))                    \
	X(SECONDS, "seconds", CORE, 'N', TAG(DAYS))                 \
	X(SUBJECT, "subject", CORE, 'S', 0)                         \
	X(FROM, "from", CORE, 'S', 0)                               \
	X(ADDRESSES, "addresses", CORE, 'L', 0)                     \
	X(MIME, "mime", CORE, 0, 0)                                 \
	X(HANDLE, "handle", CORE, 'S', 0)                           \
	X(HEADER, "header", CORE, 'S', TAG(UNIQUEID))               \
	X(UNIQUEID, "uniqueid", CORE, 'S', TAG(HEADER))             \
	X(PERSONAL, "personal", CORE, 0, TAG(GLOBAL))               \
	X(GLOBAL, "global", CORE, 0, TAG(PERSONAL))                 \
	X(ONCE, "once", CORE, 0, 0)                                 \
	X(OPTIONAL, "optional", CORE, 0, 0)                         \
	X(LOWER, "lower", CORE, 0, TAG(UPPER))                      \
	X(UPPER, "upper", CORE, 0, TAG(LOWER))                      \
	X(LOWERFIRST, "lowerfirst", CORE, 0, TAG(UPPERFIRST))       \
	X(UPPERFIRST, "upperfirst", CORE, 0, TAG(LOWERFIRST))       \
	X(QUOTEWILDCARD, "quotewildcard", CORE, 0, TAG(QUOTEREGEX)) \
	X(QUOTEREGEX, "quoteregex", REGEX, 0, TAG(QUOTEWILDCARD))   \
	X(LENGTH, "length", CORE, 0, 0)                             \
	X(ENCODEURL, "encodeurl", ENOTIFY, 0, 0)                    \
	X(IMPORTANCE, "importance", ENOTIFY, 'S', PRIORITIES)       \
	X(OPTIONS, "options", CORE, 'L', 0)                         \
	X(MESSAGE, "message", CORE, 'S', 0)                         \
	X(METHOD, "method", OLD_NOTIFY, 'S', 0)                     \
	X(ID, "id", OLD_NOTIFY, 'S', 0)                             \
	X(LOW, "low", OLD_NOTIFY, 0, PRIORITIES)                    \
	X(NORMAL, "normal", OLD_NOTIFY, 0, PRIORITIES)              \
	X(HIGH, "high", OLD_NOTIFY, 0, PRIORITIES)                  \
	X(ANYCHILD, "anychild", MIME, 0, 0)                         \
	X(TYPE, "type", MIME, 0, MIME_OPTIONS)                      \
	X(SUBTYPE, "subtype", MIME, 0, MIME_OPTIONS)                \
	X(CONTENTTYPE, "contenttype", MIME, 0, MIME_OPTIONS)        \
	X(PARAM, "param", MIME, 'L', MIME_OPTIONS)                  \
	X(NAME, "name", CORE, 'S', 0)                               \
	X(FIRST, "first", CORE, 'N', 0)                             \
	X(PERCENT, "percent", SPAMTESTPLUS, 0, 0)

/*
 * The columns: name; extension; positional arguments; what follows them; tags.
 *
 * An argument is a string (S), a string list (L) or a number (N). In lower
 * case it may be left out. Then come one test (t), a list of tests (T), a
 * block (b), or nothing.
 *
 * BAD_COMMAND and BAD_TEST take the place of what could not be compiled.
 */
#define SIEVE_COMMAND_LIST(X)                                               \
	X(REQUIRE, "require", CORE, "L", "", 0)                             \
	X(IF, "if", CORE, "", "tb", 0)                                      \
	X(ELSIF, "elsif", CORE, "", "tb", 0)                                \
	X(ELSE, "else", CORE, "", "b", 0)                                   \
	X(STOP, "stop", CORE, "", "", 0)                                    \
	X(KEEP, "keep", CORE, "", "", TAG(FLAGS))                           \
	X(DISCARD, "discard", CORE, "", "", 0)                              \
	X(FILEINTO, "fileinto", FILEINTO, "S", "",                          \
	  TAG(COPY) | TAG(CREATE) | TAG(SPECIALUSE) | TAG(FLAGS))           \
	X(REDIRECT, "redirect", CORE, "S", "", TAG(COPY))                   \
	X(REJECT, "reject", REJECT, "S", "", 0)                             \
	X(EREJECT, "ereject", EREJECT, "S", "", 0)                          \
	X(VACATION, "vacation", VACATION, "S", "", VACATION_TAGS)           \
	X(SETFLAG, "setflag", FLAGS, "sL", "", 0)                           \
	X(ADDFLAG, "addflag", FLAGS, "sL", "", 0)                           \
	X(REMOVEFLAG, "removeflag", FLAGS, "sL", "", 0)                     \
	X(MARK, "mark", OLD_FLAGS, "", "", 0)                               \
	X(UNMARK, "unmark", OLD_FLAGS, "", "", 0)                           \
	X(SET, "set", VARIABLES, "SS", "", MODIFIERS)                       \
	X(INCLUDE, "include", INCLUDE, "S", "",                             \
	  TAG(PERSONAL) | TAG(GLOBAL) | TAG(ONCE) | TAG(OPTIONAL))          \
	X(RETURN, "return", INCLUDE, "", "", 0)                             \
	X(GLOBAL, "global", INCLUDE, "L", "", 0)                            \
	X(NOTIFY, "notify", CORE, "s", "", NOTIFY_TAGS)                     \
	X(DENOTIFY, "denotify", OLD_NOTIFY, "s", "", MATCHING | PRIORITIES) \
	X(ADDHEADER, "addheader", EDITHEADER, "SS", "", TAG(LAST))          \
	X(DELETEHEADER, "deleteheader", EDITHEADER, "Sl", "",               \
	  MATCHING | INDEXING)                                              \
	X(FOREVERYPART, "foreverypart", FOREVERYPART, "", "b", TAG(NAME))   \
	X(BREAK, "break", FOREVERYPART, "", "", TAG(NAME))                  \
	X(EXTRACTTEXT, "extracttext", EXTRACTTEXT, "S", "",                 \
	  MODIFIERS | TAG(FIRST))                                           \
	X(ERROR, "error", IHAVE, "S", "", 0)                                \
	X(BAD_COMMAND, "(command)", CORE, "", "", 0)

/* The last argument of a test that has match types is its list of keys. */
#define SIEVE_TEST_LIST(X)                                                    \
	X(TRUE, "true", CORE, "", "", 0)                                      \
	X(FALSE, "false", CORE, "", "", 0)                                    \
	X(NOT, "not", CORE, "", "t", 0)                                       \
	X(ALLOF, "allof", CORE, "", "T", 0)                                   \
	X(ANYOF, "anyof", CORE, "", "T", 0)                                   \
	X(SIZE, "size", CORE, "N", "", TAG(OVER) | TAG(UNDER))                \
	X(EXISTS, "exists", CORE, "L", "", MIME_SCOPE)                        \
	X(HEADER, "header", CORE, "LL", "",                                   \
	  MATCHING | INDEXING | MIME_SCOPE | MIME_OPTIONS)                    \
	X(ADDRESS, "address", CORE, "LL", "",                                 \
	  MATCHING | INDEXING | ADDRESS_PARTS | MIME_SCOPE)                   \
	X(ENVELOPE, "envelope", ENVELOPE, "LL", "", MATCHING | ADDRESS_PARTS) \
	X(BODY, "body", BODY, "L", "", MATCHING | TRANSFORMS)                 \
	X(DATE, "date", DATE, "SSL", "",                                      \
	  MATCHING | INDEXING | TAG(ZONE) | TAG(ORIGINALZONE))                \
	X(CURRENTDATE, "currentdate", DATE, "SL", "", MATCHING | TAG(ZONE))   \
	X(STRING, "string", VARIABLES, "LL", "", MATCHING)                    \
	X(HASFLAG, "hasflag", FLAGS, "lL", "", MATCHING)                      \
	X(MAILBOXEXISTS, "mailboxexists", MAILBOX, "L", "", 0)                \
	X(SPECIALUSE_EXISTS, "specialuse_exists", SPECIAL_USE, "sL", "", 0)   \
	X(DUPLICATE, "duplicate", DUPLICATE, "", "", DUPLICATE_TAGS)          \
	X(IHAVE, "ihave", IHAVE, "L", "", 0)                                  \
	X(ENVIRONMENT, "environment", ENVIRONMENT, "SL", "", MATCHING)        \
	X(VALID_METHOD, "valid_notify_method", ENOTIFY, "L", "", 0)           \
	X(METHOD_CAPABILITY, "notify_method_capability", ENOTIFY, "SSL", "",  \
	  MATCHING)                                                           \
	X(SPAMTEST, "spamtest", SPAMTEST, "S", "", MATCHING | TAG(PERCENT))   \
	X(VIRUSTEST, "virustest", VIRUSTEST, "S", "", MATCHING)               \
	X(METADATA, "metadata", MBOXMETADATA, "SSL", "", MATCHING)            \
	X(METADATAEXISTS, "metadataexists", MBOXMETADATA, "SL", "", 0)        \
	X(SERVERMETADATA, "servermetadata", SERVERMETADATA, "SL", "",         \
	  MATCHING)                                                           \
	X(SERVERMETADATAEXISTS, "servermetadataexists", SERVERMETADATA, "L",  \
	  "", 0)                                                              \
	X(BAD_TEST, "(test)", CORE, "", "", 0)

#define SIEVE_ARGS_MAX 3

#define SIEVE_BIT(n) (UINT64_C(1) << (n))

#define X(id, ...) SIEVE_EXT_##id,
enum sieve_extension {
	SIEVE_EXTENSION_LIST(X) SIEVE_EXTENSION_COUNT
};
#undef X

#define X(id, ...) SIEVE_TAG_##id,
enum sieve_tag {
	SIEVE_TAG_LIST(X) SIEVE_TAGS
};
#undef X

#define X(id, ...) SIEVE_OP_##id,
enum sieve_op {
	SIEVE_COMMAND_LIST(X) SIEVE_TEST_LIST(X) SIEVE_OPS
};
#undef X

/* SIEVE_TEST_LIST(SIEVE_CASE) is the case labels of all tests. */
#define SIEVE_CASE(id, ...) case SIEVE_OP_##id:

struct sieve_tag_syntax {
	const char *name;
	enum sieve_extension extension;
	char value;
	uint64_t excludes;
};

struct sieve_op_syntax {
	const char *name;
	enum sieve_extension extension;
	const char *args;
	const char *then;
	uint64_t tags;
	bool test;
};

extern const char *const sieve_extension_names[SIEVE_EXTENSION_COUNT];
extern const struct sieve_tag_syntax sieve_tags[SIEVE_TAGS];
extern const struct sieve_op_syntax sieve_ops[SIEVE_OPS];

/* Names are in any case. SIEVE_TAGS, SIEVE_OPS: there is no such name. */
enum sieve_tag sieve_tag_find(struct slice name);
enum sieve_op sieve_op_find(struct slice name);

#endif
