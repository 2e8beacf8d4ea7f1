/*
 * Keeps the listings and the counts of a tracker.
 */
#include "imap/notify/tracker.h"

#include <stdlib.h>

#include "base/array.h"
#include "base/mem.h"

void notify_tracker_init(struct notify_tracker *tracker,
			 const struct imap_command *command, bool utf8,
			 const struct imap_config *config)
{
	*tracker = (struct notify_tracker){ .config = config };
	tracker->request = notify_request_copy(command, utf8, &tracker->arena);
}

void notify_tracker_fini(struct notify_tracker *tracker)
{
	notify_listing_free(&tracker->now);
	notify_listing_free(&tracker->told);
	arena_fini(&tracker->metadata_arena);
	arena_fini(&tracker->arena);
}

static size_t listing_memory(const struct notify_listing *listing)
{
	if (listing == NULL)
		return 0;
	return arena_used(&listing->arena) +
	       listing->cap * sizeof(*listing->mailboxes);
}

size_t notify_tracker_memory(const struct notify_tracker *tracker)
{
	return arena_used(&tracker->arena) +
	       arena_used(&tracker->metadata_arena) +
	       listing_memory(tracker->now) + listing_memory(tracker->told);
}

void notify_overflow(struct notify_tracker *tracker, const char *why)
{
	if (tracker->overflow == NULL)
		tracker->overflow = why;
	tracker->has_news = true;
}

/* Listings */

static int seek_name(const void *key, const void *element)
{
	const struct notify_mailbox *mailbox = element;

	return slice_cmp(*(const struct slice *)key, mailbox->listed.name);
}

struct notify_mailbox *notify_find_name(const struct notify_listing *listing,
					struct slice name)
{
	if (listing == NULL || listing->count == 0)
		return NULL;
	return bsearch(&name, listing->mailboxes, listing->count,
		       sizeof(*listing->mailboxes), seek_name);
}

static int seek_id(const void *key, const void *element)
{
	uint64_t id = *(const uint64_t *)key;
	uint64_t other = (*(struct notify_mailbox *const *)element)->listed.id;

	return (id > other) - (id < other);
}

static int order_ids(const void *a, const void *b)
{
	return seek_id(&(*(struct notify_mailbox *const *)a)->listed.id, b);
}

struct notify_mailbox *notify_find_id(const struct notify_listing *listing,
				      uint64_t id)
{
	struct notify_mailbox **found = NULL;

	if (listing != NULL)
		found = bsearch(&id, listing->by_id, listing->id_count,
				sizeof(void *), seek_id);
	return found != NULL ? *found : NULL;
}

/*
 * Events of names also concern mailboxes that no filter includes: a parent, the
 * other name of a rename, a name that is no longer subscribed.
 */
static bool follows_all(const struct notify_request *request)
{
	return request->events & (NOTIFY_MAILBOX_NAME | NOTIFY_SUBSCRIPTION);
}

void notify_listing_add(struct notify_tracker *tracker,
			struct notify_listing *listing,
			const struct imap_list_entry *entry)
{
	struct notify_mailbox mailbox = {
		.listed = *entry,
		.events = notify_events_of(tracker->request, tracker->config,
					   entry->name, entry->subscribed),
	};

	if (mailbox.events == 0 && !follows_all(tracker->request))
		return;
	if (mailbox.events != 0 && entry->foreign)
		notify_overflow(tracker,
				"mailboxes on other servers cannot be watched");
	if (notify_is_watched(&mailbox) &&
	    ++listing->watched > NOTIFY_WATCHED_MAX)
		notify_overflow(tracker,
				"more than 10000 mailboxes are watched");
	if (listing->count == NOTIFY_NAMES_MAX)
		notify_overflow(tracker,
				"more than 20000 mailbox names are followed");
	if (tracker->overflow != NULL)
		return;
	ARRAY_RESERVE(listing->mailboxes, listing->cap, listing->count + 1);
	mailbox.listed.name = arena_slice(&listing->arena, entry->name);
	listing->mailboxes[listing->count++] = mailbox;
}

void notify_listing_free(struct notify_listing **listingp)
{
	struct notify_listing *listing = *listingp;

	if (listing == NULL)
		return;
	*listingp = NULL;
	arena_fini(&listing->arena);
	mem_free(listing->mailboxes);
	mem_free(listing);
}

/*
 * The client is taken to know that a new mailbox is empty. If it has replaced
 * one of the same name, the client knows that one's UIDVALIDITY.
 */
static void carry_counts(const struct notify_listing *before,
			 struct notify_mailbox *mailbox)
{
	const struct notify_mailbox *same =
		notify_find_id(before, mailbox->listed.id);
	const struct notify_mailbox *named =
		notify_find_name(before, mailbox->listed.name);

	if (same != NULL && notify_is_watched(same)) {
		mailbox->now = same->now;
		mailbox->told = same->told;
		mailbox->stale =
			same->stale ||
			same->listed.group != mailbox->listed.group ||
			same->listed.uidvalidity != mailbox->listed.uidvalidity;
		return;
	}
	mailbox->stale = true;
	if (named != NULL && named->told.uidvalidity != 0)
		mailbox->told = named->told;
	else if (before != NULL && same == NULL)
		mailbox->told = (struct notify_counts){ .uidnext = 1 };
}

void notify_install(struct notify_tracker *tracker,
		    struct notify_listing *listing)
{
	listing->by_id = arena_zalloc(&listing->arena, listing->count + 1,
				      sizeof(void *));
	for (size_t i = 0; i < listing->count; i++) {
		struct notify_mailbox *mailbox = &listing->mailboxes[i];

		if (mailbox->listed.exists && !mailbox->listed.foreign)
			listing->by_id[listing->id_count++] = mailbox;
		if (notify_is_watched(mailbox))
			carry_counts(tracker->now, mailbox);
	}
	qsort(listing->by_id, listing->id_count, sizeof(void *), order_ids);
	if (tracker->told == NULL && tracker->begun)
		tracker->told = tracker->now;
	else
		notify_listing_free(&tracker->now);
	tracker->now = listing;
	tracker->has_news = true;
}

/* Counts and metadata */

void notify_set_counts(struct notify_tracker *tracker,
		       struct notify_mailbox *mailbox,
		       struct notify_counts counts)
{
	counts.uidvalidity = mailbox->listed.uidvalidity;
	mailbox->now = counts;
	tracker->has_news = true;
}

void notify_inherit(struct notify_tracker *tracker,
		    const struct notify_tracker *earlier)
{
	for (size_t i = 0; i < tracker->now->id_count; i++) {
		struct notify_mailbox *mailbox = tracker->now->by_id[i];
		const struct notify_mailbox *same =
			notify_find_id(earlier->now, mailbox->listed.id);

		if (same != NULL)
			mailbox->told = same->told;
	}
}

void notify_metadata_changed(struct notify_tracker *tracker, uint64_t mailbox,
			     struct slice entry)
{
	struct notify_metadata *change = tracker->metadata;

	if (!(tracker->request->events &
	      (mailbox == 0 ? NOTIFY_SERVER_METADATA
			    : NOTIFY_MAILBOX_METADATA)))
		return;
	while (change != NULL &&
	       (change->mailbox != mailbox || !slice_eq(change->entry, entry)))
		change = change->next;
	if (change != NULL)
		return;
	if (tracker->metadata_count == NOTIFY_METADATA_MAX) {
		notify_overflow(
			tracker,
			"more than 1024 changes of metadata are waiting");
		return;
	}
	change = ARENA_NEW(&tracker->metadata_arena, struct notify_metadata);
	*change =
		(struct notify_metadata){ tracker->metadata, mailbox,
					  arena_slice(&tracker->metadata_arena,
						      entry) };
	tracker->metadata = change;
	tracker->metadata_count++;
	tracker->has_news = true;
}
