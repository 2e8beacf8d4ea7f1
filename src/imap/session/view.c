/*
 * Views: counted, immutable.
 */
#include "imap/session/view.h"

#include "base/mem.h"
#include "base/panic.h"

uint32_t imap_view_next_seq(const struct imap_view *view, size_t *at,
			    uint32_t uid)
{
	const struct uid_range *ranges = view->uids.ranges;

	*at = uidset_find(&view->uids, *at, uid);
	if (*at == view->uids.count)
		return view->count + 1;
	return view->ranks[*at] + 1 +
	       (uid > ranges[*at].first ? uid - ranges[*at].first : 0);
}

uint32_t imap_view_seq(const struct imap_view *view, uint32_t uid)
{
	return imap_view_next_seq(view, &(size_t){ 0 }, uid);
}

uint32_t imap_view_uid(const struct imap_view *view, uint32_t seq)
{
	size_t low = 0;
	size_t high = view->uids.count;

	MUST(seq > 0 && seq <= view->count);
	while (high - low > 1) {
		size_t middle = low + (high - low) / 2;

		if (view->ranks[middle] < seq)
			low = middle;
		else
			high = middle;
	}
	return view->uids.ranges[low].first + (seq - 1 - view->ranks[low]);
}

struct imap_view *imap_view_new(uint64_t mailbox_id, uint64_t modseq,
				uint32_t uidnext, struct uidset *uids)
{
	struct imap_view *view = mem_zalloc(
		1, sizeof(*view) + uids->count * sizeof(*view->ranks));

	view->refs = 1;
	view->mailbox_id = mailbox_id;
	view->modseq = modseq;
	view->uidnext = uidnext;
	view->uids = *uids;
	view->ranks = (uint32_t *)(view + 1);
	for (size_t i = 0; i < uids->count; i++) {
		view->ranks[i] = view->count;
		view->count += uids->ranges[i].last - uids->ranges[i].first + 1;
	}
	*uids = (struct uidset){ 0 };
	return view;
}

struct imap_view *imap_view_advance(struct imap_view *view, uint64_t modseq,
				    uint32_t uidnext)
{
	struct imap_view *next = mem_alloc(sizeof(*next));

	*next = *view;
	next->refs = 1;
	next->modseq = modseq;
	next->uidnext = uidnext;
	next->owner = imap_view_ref(view->owner ? view->owner : view);
	return next;
}

bool imap_view_shares_uids(const struct imap_view *a, const struct imap_view *b)
{
	return a->ranks == b->ranks;
}

struct imap_view *imap_view_ref(struct imap_view *view)
{
	view->refs++;
	return view;
}

void imap_view_unref(struct imap_view **viewp)
{
	struct imap_view *view = *viewp;

	*viewp = NULL;
	if (!view)
		return;
	MUST(view->refs > 0);
	if (--view->refs > 0)
		return;
	if (view->owner)
		imap_view_unref(&view->owner);
	else
		uidset_fini(&view->uids);
	mem_free(view);
}

struct uidset imap_uids_in_arena(struct arena *arena, const struct uidset *uids)
{
	struct uidset copy = { .count = uids->count };

	copy.ranges = arena_zalloc(arena, uids->count, sizeof(*uids->ranges));
	for (size_t i = 0; i < uids->count; i++)
		copy.ranges[i] = uids->ranges[i];
	return copy;
}
