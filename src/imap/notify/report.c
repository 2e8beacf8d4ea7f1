/*
 * The responses of NOTIFY for mailboxes that are not selected: LIST for names,
 * subscriptions and rights, then STATUS, then METADATA (RFC 5465 section 5).
 */
#include <stdlib.h>

#include "base/compare.h"
#include "base/text/unicode.h"
#include "imap/notify/tracker.h"
#include "imap/session/session.h"

struct report {
	struct notify_tracker *tracker;
	const struct notify_reader *reader;
	struct buf *out;
	struct buf parents; /* slices: names whose children have changed */
};

/* The client's own command */

/* Whether the client's spelling `given` means the mailbox `name`. */
static bool names(const struct report *report, const struct imap_mailbox *given,
		  struct slice name)
{
	const struct imap_config *config = report->tracker->config;
	struct slice typed = given->name;
	struct buf nfc = { 0 };
	bool same = false;

	slice_cut_end(&typed, (uint8_t)config->separator);
	if (unicode_nfc(typed, &nfc) == ERR_NONE) {
		const struct slice normal = buf_slice(&nfc);
		const struct imap_filter filter = { IMAP_FILTER_MAILBOXES,
						    &normal, 1 };

		same = imap_filter_matches(&filter, config, name, false);
	}
	buf_fini(&nfc);
	return same;
}

static bool is_own(const struct report *report, enum imap_kind kind,
		   struct slice name)
{
	const struct imap_command *own = report->reader->own;

	if (own == NULL || own->kind != kind)
		return false;
	if (kind == IMAP_CREATE)
		return names(report, &own->create.mailbox, name);
	if (kind == IMAP_RENAME)
		return names(report, &own->rename.to, name);
	return names(report, &own->mailbox, name);
}

/* LIST */

static bool exists(const struct notify_mailbox *mailbox)
{
	return mailbox != NULL && mailbox->listed.exists;
}

static bool is_subscribed(const struct notify_mailbox *mailbox)
{
	return mailbox != NULL && mailbox->listed.subscribed;
}

static bool lacks_access(const struct notify_mailbox *mailbox)
{
	return exists(mailbox) && mailbox->events != 0 &&
	       !mailbox->listed.readable;
}

static bool wants(const struct notify_mailbox *mailbox, enum notify_event event)
{
	return mailbox != NULL && (mailbox->events & event);
}

/* Whether a mailbox exists below `name`, which need not exist itself. */
static bool has_children(const struct report *report, struct slice name)
{
	const struct notify_listing *now = report->tracker->now;
	struct buf prefix = { 0 };
	size_t low = 0;
	bool found = false;

	buf_add_slice(&prefix, name);
	buf_add_octet(&prefix, (uint8_t)report->tracker->config->separator);
	for (size_t high = now->count; low < high;) {
		size_t middle = low + (high - low) / 2;

		if (slice_cmp(now->mailboxes[middle].listed.name,
			      buf_slice(&prefix)) < 0)
			low = middle + 1;
		else
			high = middle;
	}
	for (; !found && low < now->count &&
	       slice_has_prefix(now->mailboxes[low].listed.name,
				buf_slice(&prefix));
	     low++)
		found = now->mailboxes[low].listed.exists;
	buf_fini(&prefix);
	return found;
}

/* The name as it is now. */
static void write_list(struct report *report, struct slice name,
		       struct slice oldname)
{
	const struct notify_mailbox *mailbox =
		notify_find_name(report->tracker->now, name);
	struct imap_list_line line = {
		.separator = report->tracker->config->separator,
		.name = name,
		.oldname = oldname,
	};

	if (exists(mailbox)) {
		line.attrs = mailbox->listed.has_children
				     ? IMAP_ATTR_HASCHILDREN
				     : IMAP_ATTR_HASNOCHILDREN;
		line.special_use = mailbox->listed.special_use;
	} else {
		line.attrs = IMAP_ATTR_NONEXISTENT |
			     (has_children(report, name) ? IMAP_ATTR_HASCHILDREN
							 : 0);
	}
	if (is_subscribed(mailbox))
		line.attrs |= IMAP_ATTR_SUBSCRIBED;
	if (lacks_access(mailbox))
		line.attrs |= IMAP_ATTR_NOACCESS;
	imap_write_list(report->out, report->reader->utf8, &line);
}

static bool is_namespace(struct slice with_separator, const char *prefix)
{
	return prefix != NULL && slice_eq(with_separator, slice_str(prefix));
}

/* Empty for a name at the top of a namespace. */
static struct slice parent_of(const struct report *report, struct slice name)
{
	const struct imap_config *config = report->tracker->config;

	while (name.len > 0 &&
	       name.data[name.len - 1] != (uint8_t)config->separator)
		name.len--;
	if (name.len == 0 || is_namespace(name, config->prefix_others) ||
	    is_namespace(name, config->prefix_shared))
		return SLICE_NONE;
	return slice_first(name, name.len - 1);
}

static void note_parent(struct report *report, struct slice name)
{
	struct slice parent = parent_of(report, name);

	if (parent.len > 0)
		buf_add(&report->parents, &parent, sizeof(parent));
}

/* The mailbox has a new name because a superior, which is reported, has. */
static bool follows_superior(const struct report *report, struct slice from,
			     struct slice to)
{
	const struct notify_tracker *tracker = report->tracker;
	struct slice old_top = parent_of(report, from);
	struct slice new_top = parent_of(report, to);

	while (old_top.len > 0 && new_top.len > 0 &&
	       slice_eq(slice_from(from, old_top.len),
			slice_from(to, new_top.len))) {
		const struct notify_mailbox *was =
			notify_find_name(tracker->told, old_top);
		const struct notify_mailbox *is =
			notify_find_name(tracker->now, new_top);

		if (exists(was) && exists(is) &&
		    was->listed.id == is->listed.id)
			return !slice_eq(old_top, new_top) &&
			       ((was->events | is->events) &
				NOTIFY_MAILBOX_NAME);
		old_top = parent_of(report, old_top);
		new_top = parent_of(report, new_top);
	}
	return false;
}

/* `is` has a name that it did not have before. True: a LIST was written. */
static bool report_arrival(struct report *report,
			   const struct notify_mailbox *is, bool replaces)
{
	const struct notify_mailbox *was =
		notify_find_id(report->tracker->told, is->listed.id);
	struct slice name = is->listed.name;

	if (was != NULL) {
		if (!((was->events | is->events) & NOTIFY_MAILBOX_NAME) ||
		    is_own(report, IMAP_RENAME, name) ||
		    follows_superior(report, was->listed.name, name))
			return false;
		write_list(report, name, was->listed.name);
		return true;
	}
	if (is_own(report, IMAP_CREATE, name) ||
	    (replaces && slice_eq(name, SLICE_LIT("INBOX"))))
		return false;
	if (!replaces)
		note_parent(report, name);
	if (!wants(is, NOTIFY_MAILBOX_NAME) && !lacks_access(is))
		return false;
	write_list(report, name, SLICE_NONE);
	return true;
}

/* Whether the client is to hear that `was` is no more. */
static bool report_departure(struct report *report,
			     const struct notify_mailbox *was)
{
	if (notify_find_id(report->tracker->now, was->listed.id) != NULL ||
	    is_own(report, IMAP_DELETE, was->listed.name))
		return false;
	note_parent(report, was->listed.name);
	return wants(was, NOTIFY_MAILBOX_NAME);
}

/* One name in both listings. One of the two may be NULL. */
static void compare(struct report *report, const struct notify_mailbox *was,
		    const struct notify_mailbox *is)
{
	struct slice name = is != NULL ? is->listed.name : was->listed.name;
	bool subscribed = is_subscribed(is);
	bool due = false;

	if (exists(is) && (!exists(was) || was->listed.id != is->listed.id)) {
		if (report_arrival(report, is, exists(was)))
			return;
	} else if (exists(is)) {
		due = is->events != 0 && lacks_access(was) != lacks_access(is);
	} else if (exists(was)) {
		due = report_departure(report, was);
	}
	if (subscribed != is_subscribed(was) &&
	    (wants(was, NOTIFY_SUBSCRIPTION) || wants(is, NOTIFY_SUBSCRIPTION)))
		due |= !is_own(report,
			       subscribed ? IMAP_SUBSCRIBE : IMAP_UNSUBSCRIBE,
			       name);
	if (due)
		write_list(report, name, SLICE_NONE);
}

/* A parent that has come or gone itself has been reported. */
static void report_parents(struct report *report)
{
	const struct notify_tracker *tracker = report->tracker;
	struct slice *parents = (void *)report->parents.data;
	size_t count = report->parents.len / sizeof(*parents);

	if (count > 1)
		qsort(parents, count, sizeof(*parents), compare_slices);
	for (size_t i = 0; i < count; i++) {
		const struct notify_mailbox *is =
			notify_find_name(tracker->now, parents[i]);

		if ((i == 0 || !slice_eq(parents[i], parents[i - 1])) &&
		    exists(is) == exists(notify_find_name(tracker->told,
							  parents[i])) &&
		    (notify_events_of(tracker->request, tracker->config,
				      parents[i], is_subscribed(is)) &
		     NOTIFY_MAILBOX_NAME))
			write_list(report, parents[i], SLICE_NONE);
	}
}

static void report_names(struct report *report)
{
	const struct notify_listing *told = report->tracker->told;
	const struct notify_listing *now = report->tracker->now;
	size_t t = 0;
	size_t n = 0;

	while (t < told->count || n < now->count) {
		int order = t == told->count ? 1 : -1;

		if (t < told->count && n < now->count)
			order = slice_cmp(told->mailboxes[t].listed.name,
					  now->mailboxes[n].listed.name);
		compare(report, order <= 0 ? &told->mailboxes[t] : NULL,
			order >= 0 ? &now->mailboxes[n] : NULL);
		t += order <= 0;
		n += order >= 0;
	}
	report_parents(report);
	buf_fini(&report->parents);
	notify_listing_free(&report->tracker->told);
}

/* STATUS */

#define COUNT_ITEMS (IMAP_STATUS_MESSAGES | IMAP_STATUS_UIDNEXT)

static uint32_t all_items(const struct notify_mailbox *mailbox)
{
	return COUNT_ITEMS | IMAP_STATUS_UIDVALIDITY |
	       (wants(mailbox, NOTIFY_FLAG_CHANGE)
			? IMAP_STATUS_UNSEEN | IMAP_STATUS_HIGHESTMODSEQ
			: 0);
}

/* The items that say what has changed; 0: nothing that the client wants. */
static uint32_t changed_items(const struct notify_mailbox *mailbox,
			      bool condstore)
{
	const struct notify_counts *now = &mailbox->now;
	const struct notify_counts *told = &mailbox->told;
	uint32_t always =
		(condstore ? IMAP_STATUS_HIGHESTMODSEQ : 0) |
		(wants(mailbox, NOTIFY_FLAG_CHANGE) ? IMAP_STATUS_UNSEEN : 0);
	bool recounted = now->uidnext != told->uidnext ||
			 now->messages != told->messages;

	if (told->uidvalidity != now->uidvalidity)
		return recounted || told->uidvalidity != 0
			       ? COUNT_ITEMS | IMAP_STATUS_UIDVALIDITY | always
			       : 0;
	if (recounted)
		return COUNT_ITEMS | always |
		       (condstore && wants(mailbox, NOTIFY_FLAG_CHANGE)
				? IMAP_STATUS_UIDVALIDITY
				: 0);
	if (wants(mailbox, NOTIFY_FLAG_CHANGE) &&
	    (now->unseen != told->unseen ||
	     (condstore && now->modseq != told->modseq)))
		return IMAP_STATUS_UIDVALIDITY | always;
	return 0;
}

static void write_status(struct report *report,
			 const struct notify_mailbox *mailbox, uint32_t items)
{
	const struct imap_status_line line = {
		.items = items,
		.name = mailbox->listed.name,
		.messages = mailbox->now.messages,
		.unseen = mailbox->now.unseen,
		.highestmodseq = mailbox->now.modseq,
		.uidnext = mailbox->now.uidnext,
		.uidvalidity = mailbox->now.uidvalidity,
	};

	if (items != 0)
		imap_write_status(report->out, report->reader->utf8, &line);
}

/* What happens in the selected mailbox is reported once the client leaves it.
 */
static void report_counts(struct report *report, struct notify_mailbox *mailbox)
{
	const struct notify_tracker *tracker = report->tracker;
	bool selected = mailbox->listed.id == report->reader->selected;

	if (!notify_is_watched(mailbox) || mailbox->now.uidvalidity == 0 ||
	    (selected && tracker->begun))
		return;
	if (!selected && !tracker->begun && tracker->request->status)
		write_status(report, mailbox,
			     all_items(mailbox) |
				     (report->reader->condstore
					      ? IMAP_STATUS_HIGHESTMODSEQ
					      : 0));
	else if (!selected &&
		 (tracker->begun || mailbox->told.uidvalidity != 0))
		write_status(report, mailbox,
			     changed_items(mailbox, report->reader->condstore));
	mailbox->told = mailbox->now;
}

/* The part of the response to NOTIFY SET that is not STATUS. */
static void report_start(struct report *report)
{
	const struct notify_listing *now = report->tracker->now;
	bool unread = false;

	for (size_t i = 0; i < now->count; i++) {
		const struct notify_mailbox *mailbox = &now->mailboxes[i];

		if (lacks_access(mailbox))
			write_list(report, mailbox->listed.name, SLICE_NONE);
		unread |= notify_is_watched(mailbox) &&
			  mailbox->now.uidvalidity == 0;
	}
	if (unread)
		imap_write_untagged(report->out, IMAP_NO, IMAP_CODE_UNAVAILABLE,
				    "some mailboxes cannot be read now; their "
				    "STATUS will follow");
}

/* METADATA */

static bool is_own_entry(const struct report *report, struct slice mailbox,
			 struct slice entry)
{
	const struct imap_command *own = report->reader->own;

	if (own == NULL || own->kind != IMAP_SETMETADATA ||
	    !(mailbox.len == 0
		      ? own->metadata.mailbox.name.len == 0
		      : names(report, &own->metadata.mailbox, mailbox)))
		return false;
	for (size_t i = 0; i < own->metadata.count; i++) {
		if (slice_eq(own->metadata.entries[i].name, entry))
			return true;
	}
	return false;
}

/* RFC 5464 section 4.4.2. */
static void report_metadata(struct report *report,
			    const struct notify_metadata *change)
{
	const struct notify_mailbox *mailbox =
		notify_find_id(report->tracker->now, change->mailbox);
	struct slice name = SLICE_LIT("");

	if (change->mailbox != 0) {
		if (!wants(mailbox, NOTIFY_MAILBOX_METADATA) ||
		    lacks_access(mailbox))
			return;
		name = mailbox->listed.name;
	}
	if (is_own_entry(report, name, change->entry))
		return;
	imap_begin_data(report->out, "METADATA ");
	imap_write_mailbox(report->out, report->reader->utf8, name);
	buf_add_octet(report->out, ' ');
	imap_write_astring(report->out, report->reader->utf8, change->entry);
	imap_end_data(report->out);
}

bool notify_report(struct notify_tracker *tracker,
		   const struct notify_reader *reader, struct buf *out)
{
	struct report report = { .tracker = tracker,
				 .reader = reader,
				 .out = out };

	if (tracker->overflow != NULL) {
		imap_write_untagged(out, IMAP_OK,
				    IMAP_CODE_NOTIFICATIONOVERFLOW,
				    tracker->overflow);
		return false;
	}
	if (!tracker->begun)
		report_start(&report);
	if (tracker->told != NULL)
		report_names(&report);
	for (size_t i = 0; i < tracker->now->count; i++)
		report_counts(&report, &tracker->now->mailboxes[i]);
	for (const struct notify_metadata *m = tracker->metadata; m != NULL;
	     m = m->next)
		report_metadata(&report, m);
	arena_fini(&tracker->metadata_arena);
	tracker->metadata = NULL;
	tracker->metadata_count = 0;
	tracker->begun = true;
	tracker->has_news = false;
	return true;
}
