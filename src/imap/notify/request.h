/*
 * The arguments of NOTIFY (RFC 5465 section 8): which events a client wants,
 * and of which mailboxes.
 */
#ifndef IMAP_NOTIFY_REQUEST_H
#define IMAP_NOTIFY_REQUEST_H

#include "imap/sort/mailbox_filter.h"

#define NOTIFY_GROUPS_MAX 256        /* event groups of one command */
#define NOTIFY_FILTER_NAMES_MAX 1024 /* mailbox names in all of them */

enum notify_event {
	NOTIFY_MESSAGE_NEW = 1 << 0,
	NOTIFY_MESSAGE_EXPUNGE = 1 << 1,
	NOTIFY_FLAG_CHANGE = 1 << 2,
	NOTIFY_MAILBOX_NAME = 1 << 3,
	NOTIFY_SUBSCRIPTION = 1 << 4,
	NOTIFY_MAILBOX_METADATA = 1 << 5,
	NOTIFY_SERVER_METADATA = 1 << 6,
	NOTIFY_UNSUPPORTED = 1 << 7, /* any other */
};

#define NOTIFY_MESSAGE_EVENTS \
	(NOTIFY_MESSAGE_NEW | NOTIFY_MESSAGE_EXPUNGE | NOTIFY_FLAG_CHANGE)

struct notify_group {
	struct imap_filter filter;
	uint32_t events; /* enum notify_event; 0 is NONE */
};

struct notify_request {
	bool status;
	uint32_t events; /* of all groups below, and NOTIFY_UNSUPPORTED */

	/* The selected mailbox. */
	uint32_t selected;
	bool delayed;
	const struct imap_fetch_item *items; /* to fetch of new messages */
	size_t item_count;

	/* Other mailboxes. */
	const struct notify_group *groups;
	size_t group_count;
};

/* The parser of the command. NOTIFY NONE gives a request without events. */
bool imap_grammar_notify(struct imap_scan *scan, struct imap_command *command);

/* A copy in `arena` of the request of a command that has been parsed. */
const struct notify_request *
notify_request_copy(const struct imap_command *command, bool utf8,
		    struct arena *arena);

/*
 * The events that are wanted of the mailbox that LIST shows as `name`: those of
 * all groups that include it, or none if one of them says NONE.
 */
uint32_t notify_events_of(const struct notify_request *request,
			  const struct imap_config *config, struct slice name,
			  bool subscribed);

/* Whether mailboxes of other users may be included. */
bool notify_reaches_others(const struct notify_request *request);

/* Appends "[BADEVENT (...)] " with the supported events. */
void notify_code_badevent(struct buf *out);

#endif
