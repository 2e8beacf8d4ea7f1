/*
 * Pictures of mailboxes: what sessions see of the rows in a group's state.
 */
#include "server/mail/mailbox/mailbox_view.h"

#include "cluster/mailgroup/keywords/more_keywords.h"
#include "cluster/mailgroup/mailgroup_changes.h"
#include "imap/search.h"
#include "server/mail/mailbox/imap_op.h"
#include "node/core/node.h"

struct imap_view *mailbox_view_get(struct server_loop *loop,
				   struct store_txn *txn, uint64_t mailbox,
				   const struct mailgroup_status *status)
{
	struct imap_view *latest = server_loop_view(loop, mailbox);
	struct uidset uids = { 0 };
	struct imap_view *view;

	if (latest && latest->modseq == status->highestmodseq &&
	    latest->uidnext == status->uidnext)
		return imap_view_ref(latest);
	/* No message has come, so with the same count none has gone. */
	if (latest && latest->uidnext == status->uidnext &&
	    latest->count == status->exists &&
	    mailgroup_continues(txn, mailbox, latest->modseq)) {
		view = imap_view_advance(latest, status->highestmodseq,
					 status->uidnext);
	} else {
		mailgroup_uids(txn, mailbox, &uids);
		view = imap_view_new(mailbox, status->highestmodseq,
				     status->uidnext, &uids);
	}
	/* A view of a snapshot that could not be read is shown to nobody. */
	if (store_txn_error(txn) == ERR_NONE)
		server_loop_offer_view(loop, view);
	return view;
}

void mailbox_view_preload(struct store_txn *txn, uint64_t mailbox)
{
	struct mailgroup_keywords keywords;
	struct uidset uids = { 0 };

	mailgroup_keywords_get(txn, mailbox, &keywords);
	mailgroup_uids(txn, mailbox, &uids);
	uidset_fini(&uids);
}

/* An array with an element for each number of the mailbox's keywords. */
struct naming {
	const struct mailgroup_keywords *first;
	struct arena *arena;
	struct slice *names;
	size_t count;
};

static void naming_begin(struct naming *naming)
{
	const struct mailgroup_keywords *first = naming->first;
	struct more_keywords_used used;

	if (first->count == MAILGROUP_KEYWORDS_MAX)
		naming->count =
			more_keywords_used(first->txn, first->mailbox, &used);
	if (naming->count == 0)
		naming->count = first->count;
	naming->names = arena_zalloc(naming->arena, naming->count + 1,
				     sizeof(*naming->names));
}

static void copy_name(void *arg, const struct more_keyword *keyword)
{
	struct naming *naming = arg;

	naming->names[keyword->number] =
		arena_slice(naming->arena, keyword->name);
}

void mailbox_keywords_copy(struct store_txn *txn, uint64_t mailbox,
			   struct arena *arena, struct slice **names_r,
			   size_t *count_r)
{
	struct mailgroup_keywords keywords;
	struct naming naming = { .first = &keywords, .arena = arena };
	bool shows_free;

	mailgroup_keywords_get(txn, mailbox, &keywords);
	shows_free = keywords.count == MAILGROUP_KEYWORDS_MAX;
	naming_begin(&naming);
	for (unsigned i = 0; i < keywords.count; i++) {
		bool is_free = shows_free && keywords.messages[i] == 0;

		naming.names[i] = arena_slice(
			arena, is_free ? SLICE_NONE : keywords.names[i]);
	}
	if (naming.count > keywords.count)
		more_keywords_each(txn, mailbox, keywords.count,
				   (unsigned)naming.count, copy_name, &naming);
	*names_r = naming.names;
	*count_r = naming.count;
}

static void look_up_name(void *arg, struct slice name)
{
	struct naming *naming = arg;
	unsigned n;

	if (more_keyword_find(naming->first->txn, naming->first->mailbox, name,
			      &n) &&
	    n < naming->count)
		naming->names[n] = name;
}

size_t mailbox_keywords_of_search(struct store_txn *txn, uint64_t mailbox,
				  const struct imap_search *search,
				  struct arena *arena, struct slice **names_r)
{
	struct mailgroup_keywords keywords;
	struct naming naming = { .first = &keywords, .arena = arena };

	mailgroup_keywords_get(txn, mailbox, &keywords);
	naming_begin(&naming);
	memcpy(naming.names, keywords.names,
	       keywords.count * sizeof(*naming.names));
	if (naming.count > keywords.count)
		imap_search_each_keyword(search, look_up_name, &naming);
	*names_r = naming.names;
	return naming.count;
}

void mailbox_row_copy(const struct mailgroup_row *from, struct arena *arena,
		      struct imap_row *to)
{
	*to = (struct imap_row){
		.uid = from->uid,
		.flags = imap_flags_of(from->flags),
		.modseq = from->modseq,
		.internal_date_s = from->date_s,
		.internal_zone_min = from->zone_min,
		.save_date_s = (int64_t)(from->saved_ms / 1000),
		.size = from->size,
		.body = from->hash,
	};
	to->keywords[0] = from->keywords.words[0];
	to->keywords[1] = from->keywords.words[1];
	if (from->keywords.more_count > 0) {
		size_t count = from->keywords.more_count;
		uint16_t *more = arena_zalloc(arena, count + 1, sizeof(*more));

		memcpy(more, from->keywords.more, count * sizeof(*more));
		to->more_keywords = more;
	}
	if (from->structure.len)
		to->structure = arena_slice(arena, from->structure);
}
