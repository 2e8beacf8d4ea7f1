/*
 * The request behind THREADID (RFC 8474). The ids are those of JMAP's threads,
 * so only a user who has an email index has any.
 */
#ifndef IMAP_REQUEST_THREAD_IDS_H
#define IMAP_REQUEST_THREAD_IDS_H

#include "imap/request/ask.h"

struct imap_thread_id {
	uint32_t uid;
	uint64_t thread;
};

/* Finds the threads of `uids`, or else the messages of `threads`. */
struct imap_ask_thread_ids {
	struct imap_ask ask;
	struct slice name; /* empty: the selected mailbox */
	const struct uidset *uids;
	const uint64_t *threads; /* ascending */
	size_t thread_count;
	/* answer */
	bool indexed; /* false: no message has an id */
	uint64_t mailbox_id;
	uint32_t last_uid; /* with `threads`: later messages were not seen */
	/* By UID. Those of `uids` that it lacks were expunged. */
	const struct imap_thread_id *found;
	size_t count;
};

#endif
