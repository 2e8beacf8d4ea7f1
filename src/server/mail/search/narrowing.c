/*
 * Each segment rules out the messages that it covers and does not return. No
 * segment depends on another, so the indexer may delete and add them meanwhile.
 */
#include "server/mail/search/narrowing.h"

#include "base/mem.h"
#include "imap/index/expression.h"
#include "io/disk.h"
#include "server/mail/search/index_impl.h"
#include "server/mail/search/trigram_table.h"

struct narrowing {
	struct search_index *index;
	struct segment_folder folder;
	const struct uidset *candidates;
	struct buf expression;
	struct buf ranges; /* of the segments */
	size_t next;       /* offset in `ranges` */
	uint64_t known;    /* candidates that a segment has covered */
	struct uidset ruled_out;
	struct uidset remaining;
};

struct narrowing *narrowing_new(struct search_index *index, uint64_t mailbox,
				const struct imap_search *program,
				const struct uidset *candidates)
{
	struct narrowing *narrowing;

	if (!index || !index_is_enabled(index) ||
	    uidset_size(candidates) < SEARCH_INDEX_MESSAGES_MIN)
		return NULL;
	narrowing = mem_zalloc(1, sizeof(*narrowing));
	narrowing->index = index;
	narrowing->folder = (struct segment_folder){ io_disk_nowait(),
						     index->root, mailbox };
	narrowing->candidates = candidates;
	if (!imap_search_expression(program, &narrowing->expression) ||
	    segment_list(&narrowing->folder, false, &narrowing->ranges))
		narrowing_free(&narrowing);
	return narrowing;
}

void narrowing_free(struct narrowing **narrowingp)
{
	struct narrowing *narrowing = *narrowingp;

	*narrowingp = NULL;
	if (!narrowing)
		return;
	buf_fini(&narrowing->expression);
	buf_fini(&narrowing->ranges);
	uidset_fini(&narrowing->ruled_out);
	uidset_fini(&narrowing->remaining);
	mem_free(narrowing);
}

static enum err rule_out(struct narrowing *narrowing,
			 const struct segment *segment, struct store_txn *txn)
{
	struct uidset uids = { 0 };
	struct uidset possible = { 0 };
	enum err err;

	uidset_copy(&uids, &segment->info.covered);
	uidset_intersect(&uids, narrowing->candidates);
	err = segment_confirm(segment, txn, narrowing->folder.mailbox, &uids);
	if (!err && uids.count > 0)
		err = trigram_table_query(
			segment, buf_slice(&narrowing->expression), &possible);
	if (!err) {
		narrowing->known += uidset_size(&uids);
		uidset_remove_set(&uids, &possible);
		for (size_t i = 0; i < uids.count; i++)
			uidset_add(&narrowing->ruled_out, uids.ranges[i].first,
				   uids.ranges[i].last);
	}
	uidset_fini(&uids);
	uidset_fini(&possible);
	return err;
}

static void consult(struct narrowing *narrowing, struct uid_range range,
		    struct store_txn *txn)
{
	struct segment segment;
	enum err err = segment_open(&segment, &narrowing->folder, range);

	if (!err)
		err = rule_out(narrowing, &segment, txn);
	segment_close(&segment);
	if (index_discard(narrowing->index, &narrowing->folder, range, err))
		index_note_change(narrowing->index, narrowing->folder.mailbox);
}

const struct uidset *narrowing_step(struct narrowing *narrowing,
				    struct store_txn *txn)
{
	struct search_index *index = narrowing->index;
	struct uid_range range;

	if (narrowing->next < narrowing->ranges.len) {
		memcpy(&range, narrowing->ranges.data + narrowing->next,
		       sizeof(range));
		narrowing->next += sizeof(range);
		consult(narrowing, range, txn);
		return NULL;
	}
	/* Files may have been deleted by hand. */
	if (narrowing->known + SEARCH_INDEX_MESSAGES_MIN <=
	    uidset_size(narrowing->candidates))
		index_note_change(index, narrowing->folder.mailbox);
	index->searches += narrowing->known > 0;
	index->ruled_out += uidset_size(&narrowing->ruled_out);
	uidset_copy(&narrowing->remaining, narrowing->candidates);
	uidset_remove_set(&narrowing->remaining, &narrowing->ruled_out);
	uidset_fini(&narrowing->ruled_out);
	return &narrowing->remaining;
}
