/*
 * Views: counted, immutable.
 */
#include "imap/session/view.h"

#include "base/mem.h"
#include "base/panic.h"

/* view->ranks counts the messages before each block of so many ranges. */
#define VIEW_BLOCK 64

static size_t block_count(const struct imap_view *view)
{
	return (view->uids.count + VIEW_BLOCK - 1) / VIEW_BLOCK;
}

/* Borrows from the view. */
static struct uidset block_of(const struct imap_view *view, size_t block)
{
	size_t left = view->uids.count - block * VIEW_BLOCK;

	return (struct uidset){
		.ranges = view->uids.ranges + block * VIEW_BLOCK,
		.count = left < VIEW_BLOCK ? left : VIEW_BLOCK,
	};
}

static void rank_blocks(struct imap_view *view)
{
	view->ranks = mem_zalloc(block_count(view), sizeof(*view->ranks));
	for (size_t i = 1; i < block_count(view); i++) {
		struct uidset block = block_of(view, i - 1);

		view->ranks[i] =
			view->ranks[i - 1] + (uint32_t)uidset_size(&block);
	}
}

uint32_t imap_view_seq(const struct imap_view *view, uint32_t uid)
{
	size_t low = 0;
	size_t high = block_count(view);
	struct uidset block;

	if (!view->ranks)
		return (uint32_t)uidset_rank(&view->uids, uid) + 1;
	while (high - low > 1) {
		size_t middle = low + (high - low) / 2;

		if (view->uids.ranges[middle * VIEW_BLOCK].first <= uid)
			low = middle;
		else
			high = middle;
	}
	block = block_of(view, low);
	return view->ranks[low] + (uint32_t)uidset_rank(&block, uid) + 1;
}

struct imap_view *imap_view_new(uint64_t mailbox_id, uint64_t modseq,
				uint32_t uidnext, struct uidset *uids)
{
	struct imap_view *view = mem_zalloc(1, sizeof(*view));

	view->refs = 1;
	view->mailbox_id = mailbox_id;
	view->modseq = modseq;
	view->uidnext = uidnext;
	view->uids = *uids;
	*uids = (struct uidset){ 0 };
	if (block_count(view) > 1)
		rank_blocks(view);
	return view;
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
	uidset_fini(&view->uids);
	mem_free(view->ranks);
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
