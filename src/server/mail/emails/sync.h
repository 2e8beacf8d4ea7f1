/*
 * Brings a user's email index of one root up to date, and makes it if there is
 * none. Afterwards it has all that was acknowledged before the sync began.
 */
#ifndef SERVER_EMAILS_SYNC_H
#define SERVER_EMAILS_SYNC_H

#include "node/flow/flow.h"
#include "server/mail/emails/folders.h"
#include "server/mail/emails/plan_query.h"

/* Then it fails with ERR_BUSY. What it has done so far is kept. */
#define EMAILS_SYNC_MS 20000

/* Zero it and set the first fields. It may then be used several times. */
struct emails_sync {
	/*
	 * Without a `user`, the index keeps the folders that it has, and
	 * `group` must be set. ERR_NOTFOUND if there is no such index.
	 */
	struct emails_reader reader;
	struct arena *arena; /* for `folders`; it is cleared */
	bool is_refreshed;   /* the directory has just had a read index */
	bool only_if_any; /* of a root without an index, header.version is 0 */
	bool only_if_complete; /* an index that is being built is left alone too
				*/
	/* Such a one gets only the newest messages of this mailbox; 0: all. */
	uint64_t newest_of;
	bool mends;        /* it also mends the threads of an older index */
	bool is_abandoned; /* may be set at any time: it ends early */
	uint32_t group;
	/* the result */
	struct emails_folders folders;
	struct emails_header header;
	struct slice newest; /* their ids, in the arena, if `header.building` */
	/* private */
	struct flow flow;
	struct flow *waiter;
	struct query query;
	struct buf notes;
	struct emails_plan_answer plan;
	struct emails_poll poll;
	struct emails_target first;
	bool has_dropped; /* the index that it found */
	bool has_begun;
	uint64_t until_ms;
};

/*
 * A step's wait. ERR_NOTFOUND: the user sees no folder of the root. It writes,
 * but nothing that a client has asked for: no error has an unknown outcome.
 */
must_use struct flow_next
emails_sync_await(struct flow *flow, struct emails_sync *sync, unsigned next);

#endif
