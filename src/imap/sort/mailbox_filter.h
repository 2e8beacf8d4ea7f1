/*
 * Sets of mailboxes, as NOTIFY and ESEARCH name them (RFC 5465 section 6, RFC
 * 7377 section 2.2).
 */
#ifndef IMAP_SORT_MAILBOX_FILTER_H
#define IMAP_SORT_MAILBOX_FILTER_H

#include "imap/scan.h"

struct imap_config;

enum imap_filter_kind {
	IMAP_FILTER_SELECTED,
	IMAP_FILTER_SELECTED_DELAYED, /* only valid in NOTIFY */
	IMAP_FILTER_INBOXES,          /* the same as personal */
	IMAP_FILTER_PERSONAL,
	IMAP_FILTER_SUBSCRIBED,
	IMAP_FILTER_SUBTREE,
	IMAP_FILTER_SUBTREE_ONE, /* only valid in ESEARCH */
	IMAP_FILTER_MAILBOXES,
};

struct imap_filter {
	enum imap_filter_kind kind;
	/* Of the last three kinds: UTF-8 in NFC, without invalid names. */
	const struct slice *names;
	size_t count; /* at most IMAP_ARGS_MAX */
};

/* Reads one filter-mailboxes of any kind. */
bool imap_scan_filter(struct imap_scan *scan, struct imap_filter *filter_r);

/*
 * Whether the filter includes the mailbox that LIST shows as `name`. Always
 * false for the two selected kinds.
 */
bool imap_filter_matches(const struct imap_filter *filter,
			 const struct imap_config *config, struct slice name,
			 bool subscribed);

#endif
