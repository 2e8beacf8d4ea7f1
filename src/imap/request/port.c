/*
 * Properties of port requests, from IMAP_ASK_TABLE.
 */
#include "imap/request/ask.h"

#include "base/attr.h"
#include "base/panic.h"

enum way {
	WAY_DIRECTORY,
	WAY_LOG,
	WAY_COPY,
};

enum retry {
	ASK_NO_RETRY,
	ASK_STALE_RETRY,
};

static const struct ask_row {
	enum way way;
	enum imap_ask_subject subject;
	enum retry retry;
} asks[] = {
#define X(name, way, subject, retry, begin) \
	{ WAY_##way, IMAP_SUBJECT_##subject, ASK_##retry },
	IMAP_ASK_TABLE(X)
#undef X
};

static const struct ask_row *row_of(enum imap_ask_kind kind)
{
	MUST((size_t)kind < ARRAY_LEN(asks));
	return &asks[kind];
}

bool imap_ask_writes(enum imap_ask_kind kind)
{
	return row_of(kind)->way == WAY_LOG;
}

enum imap_ask_subject imap_ask_subject(enum imap_ask_kind kind)
{
	return row_of(kind)->subject;
}

bool imap_ask_retries_stale(enum imap_ask_kind kind)
{
	return row_of(kind)->retry == ASK_STALE_RETRY;
}
