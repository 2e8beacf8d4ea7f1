/*
 * What a client of NOTIFY knows of its mailboxes, and what is true now. The
 * difference is its responses (RFC 5465 section 5).
 *
 * Changes are not queued. However slowly a client reads, the tracker holds two
 * listings at most, and a mailbox that changes often gives one STATUS.
 */
#ifndef IMAP_NOTIFY_TRACKER_H
#define IMAP_NOTIFY_TRACKER_H

#include "imap/notify/notify_port.h"
#include "imap/notify/request.h"

/* Above any of these, notifications end with NOTIFICATIONOVERFLOW. */
#define NOTIFY_WATCHED_MAX 10000 /* mailboxes with message events */
#define NOTIFY_NAMES_MAX 20000   /* names that are followed */
#define NOTIFY_METADATA_MAX 1024 /* changed entries that wait */

struct notify_counts {
	uint32_t uidvalidity; /* 0: the counts are not known */
	uint32_t uidnext;
	uint32_t messages;
	uint32_t unseen;
	uint64_t modseq;
};

struct notify_mailbox {
	struct imap_list_entry listed;
	uint32_t events; /* enum notify_event: wanted, whatever the rights */
	bool stale;      /* the port has to read `now` again */
	struct notify_counts now;
	struct notify_counts told;
};

/* The mailboxes of one LIST. */
struct notify_listing {
	struct arena arena;
	struct notify_mailbox *mailboxes; /* by name */
	size_t count;
	size_t cap;
	struct notify_mailbox *
		*by_id; /* those that exist, once it is installed */
	size_t id_count;
	size_t watched;
};

struct notify_tracker {
	struct arena arena;
	const struct notify_request *request;
	const struct imap_config *config;
	struct notify_listing *now; /* NULL before the first */
	struct notify_listing
		*told; /* NULL: the client knows the names of `now` */
	bool begun;    /* the response to NOTIFY SET was written */
	bool has_news;
	const char *overflow; /* why notifications must end; or NULL */

	struct arena metadata_arena;
	struct notify_metadata *metadata; /* changed entries, newest first */
	size_t metadata_count;
};

/* Message events are wanted, and the user has the rights for them. */
static inline bool notify_is_watched(const struct notify_mailbox *mailbox)
{
	return (mailbox->events & NOTIFY_MESSAGE_EVENTS) &&
	       mailbox->listed.exists && mailbox->listed.readable;
}

/* NULL: there is none. */
struct notify_mailbox *notify_find_name(const struct notify_listing *listing,
					struct slice name);
struct notify_mailbox *notify_find_id(const struct notify_listing *listing,
				      uint64_t id);

/* `command` is a NOTIFY SET. `config` outlives the tracker. */
void notify_tracker_init(struct notify_tracker *tracker,
			 const struct imap_command *command, bool utf8,
			 const struct imap_config *config);
void notify_tracker_fini(struct notify_tracker *tracker);
size_t notify_tracker_memory(const struct notify_tracker *tracker);

/* Ends notifications, for a reason that is a static string. */
void notify_overflow(struct notify_tracker *tracker, const char *why);

/* Adds the next entry of a LIST of all names; may cause an overflow. */
void notify_listing_add(struct notify_tracker *tracker,
			struct notify_listing *listing,
			const struct imap_list_entry *entry);

/* Listings are made with mem_zalloc. NULL is allowed. */
void notify_listing_free(struct notify_listing **listingp);

/*
 * Takes the listing as tracker->now. Mailboxes keep their counts; those that
 * are new, or in another group, are stale.
 */
void notify_install(struct notify_tracker *tracker,
		    struct notify_listing *listing);

/* Sets the counts of a watched mailbox; its UIDVALIDITY is that of the listing.
 */
void notify_set_counts(struct notify_tracker *tracker,
		       struct notify_mailbox *mailbox,
		       struct notify_counts counts);

/* An entry that the user may read has changed. Mailbox 0 is the server. */
void notify_metadata_changed(struct notify_tracker *tracker, uint64_t mailbox,
			     struct slice entry);

/* Continues from what an earlier NOTIFY SET has reported, before `begun`. */
void notify_inherit(struct notify_tracker *tracker,
		    const struct notify_tracker *earlier);

/* report.c */

/* Appends the responses that are due. False: the last was an overflow. */
must_use bool notify_report(struct notify_tracker *tracker,
			    const struct notify_reader *reader,
			    struct buf *out);

/* Only for report.c. */
struct notify_metadata {
	struct notify_metadata *next;
	uint64_t mailbox;
	struct slice entry;
};

#endif
