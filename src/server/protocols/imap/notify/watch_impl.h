/*
 * The state of a watch, shared by watch.c and hub.c.
 */
#ifndef SERVER_IMAP_NOTIFY_WATCH_IMPL_H
#define SERVER_IMAP_NOTIFY_WATCH_IMPL_H

#include "imap/notify/tracker.h"
#include "server/protocols/imap/imap_link.h"
#include "server/mail/mailbox/ops/op_list.h"
#include "server/mail/query/query.h"

/* The watched mailboxes of one mail group. One query at a time reads them. */
struct watch_group {
	struct watch_group *next;
	struct notify_watch *watch;
	uint32_t number;
	bool in_use; /* by the current listing */
	bool stale;  /* some of its mailboxes are */
	bool querying;
	uint64_t began; /* watch->clock, when the query started */
	uint64_t ended; /* `began` of the last one that has ended */
	uint64_t not_before_ms;
	uint64_t taken; /* a digest of the last query, if the tracker has it */
	struct query query;
};

/* A watched mailbox of the current listing. */
struct watch_slot {
	struct watcher watcher;
	struct watch_group *group;
	struct notify_mailbox *mailbox;
};

struct notify_watch {
	struct list link; /* in its hub */
	struct imap_link *owner;
	struct notify_tracker tracker;
	bool reaches_others; /* notify_reaches_others */
	bool has_others;     /* events are wanted of another user's mailbox */
	bool stopped;        /* it is freed when its requests have ended */
	struct timer timer;

	/* Counts up, to tell whether one thing began after another. */
	uint64_t clock;

	/* LIST runs on an access of its own: the session's may be busy. */
	struct mail_access lister;
	struct mail_handle handle;
	struct imap_ask_list ask;
	struct list_basis basis; /* of tracker.now, if that is large */
	size_t basis_bytes;      /* a worker has `basis` during a listing */
	struct arena ask_arena;
	struct buf after;
	struct notify_listing *listing; /* NULL: none is under way */
	bool names_stale;
	uint64_t list_began;
	uint64_t list_not_before_ms;

	struct watch_group *groups;
	struct watch_slot *slots;
	size_t slot_count;
	uint64_t selected; /* of the last report */

	/* The session's request; NULL: none. It waits for a listing, then
	 * counts. */
	struct flow *waiter;
	bool awaits_counts;
	uint64_t awaited; /* what it waits for must have begun after this */
};

/* Has the watch look at its flags, from a later turn. */
void notify_watch_wake(struct notify_watch *watch);

#endif
