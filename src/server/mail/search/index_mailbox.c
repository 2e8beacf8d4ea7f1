/*
 * A visit to one mailbox: FIND its group and UIDs, PRUNE the segments that are
 * no longer wanted, and FILL the gaps between the others.
 *
 * Segments are never changed. To merge some, or to drop expunged mail from one,
 * they are deleted and their messages are indexed again. Searches scan those
 * messages meanwhile.
 *
 * That would download the messages that are placed in objects. A segment that
 * has some is not merged, and is copied without its expunged mail.
 */
#include <unistd.h>

#include "base/mem.h"
#include "cluster/directory/directory.h"
#include "cluster/mailgroup/move/mailgroup_move.h"
#include "cluster/mailgroup/objects/mailgroup_objects.h"
#include "io/clock.h"
#include "io/disk.h"
#include "server/mail/search/index_impl.h"
#include "server/mail/search/trigram_table.h"

/* The age at which a segment is rebuilt for a single expunged message. */
#define EXPUNGED_MS TUNED(search_index_expunged_ms, (uint64_t)23 * 3600 * 1000)

/* The same for a body that was missing and has arrived. */
#define SKIPPED_MS ((uint64_t)60 * 1000)

/* A segment is merged once newer ones have this many times its messages. */
#define MERGE_RATIO 3

/* A segment that stays. */
struct kept {
	struct uid_range range;
	uint64_t messages; /* that it covers */
	uint64_t bytes;
	bool full;
};

struct visit {
	struct search_index *index;
	struct segment_folder folder;
	uint32_t group;
	struct uidset uids; /* of the mailbox; none if it is not on this node */
	struct kept *kept;  /* in the order of UIDs */
	size_t kept_count;
	struct index_totals *found;
};

static void add_to(struct index_totals *totals, const struct kept *segment,
		   int sign)
{
	totals->messages += sign * (int64_t)segment->messages;
	totals->bytes += sign * (int64_t)segment->bytes;
	totals->files += sign;
}

/* Counts a file that is created (1) or deleted (-1). */
static void account(struct visit *visit, const struct kept *segment, int sign)
{
	add_to(&visit->index->totals, segment, sign);
	if (visit->found)
		add_to(visit->found, segment, sign);
}

static struct kept summary_of(const struct segment_info *info)
{
	return (struct kept){ .range = info->range,
			      .messages = uidset_size(&info->covered),
			      .bytes = info->bytes,
			      .full = info->full };
}

static void copy_within(const struct uidset *all, struct uid_range range,
			struct uidset *uids_r)
{
	uidset_clear(uids_r);
	uidset_add(uids_r, range.first, range.last);
	uidset_intersect(uids_r, all);
}

static void remove_folder_if_empty(const struct segment_folder *folder)
{
	struct buf path = { 0 };

	segment_folder_path(folder, &path);
	/* tidy: allow rmdir: the table of files cannot remove folders */
	(void)rmdir(buf_cstr(&path));
	buf_fini(&path);
}

void index_remove_mailbox(struct search_index *index, uint64_t mailbox)
{
	struct segment_folder folder = { io_disk_nowait(), index->root,
					 mailbox };
	struct buf ranges = { 0 };
	struct uid_range range;

	if (segment_list(&folder, true, &ranges))
		buf_clear(&ranges);
	for (size_t at = 0; at < ranges.len; at += sizeof(range)) {
		memcpy(&range, ranges.data + at, sizeof(range));
		(void)segment_remove(&folder, range);
	}
	buf_fini(&ranges);
	(void)!index_prune_text(index, mailbox, &(struct uidset){ 0 }, NULL);
	remove_folder_if_empty(&folder);
}

/* ---- FIND ---- */

static enum err end_read(struct store_txn **txnp)
{
	enum err err = store_txn_error(*txnp);

	store_end(txnp);
	return err ? ERR_UNAVAILABLE : ERR_NONE;
}

/* Deleted, kept and staged mailboxes are not in the directory. */
static enum err find(struct visit *visit)
{
	uint64_t id = visit->folder.mailbox;
	struct directory_mailbox mailbox;
	struct store_txn *txn;

	if (index_read_group(visit->index, 0, &txn))
		return ERR_UNAVAILABLE;
	if (directory_mailbox_find_id(txn, id, &mailbox))
		visit->group = mailbox.group;
	if (end_read(&txn))
		return ERR_UNAVAILABLE;
	if (visit->group == 0 ||
	    !node_group_find(visit->index->job.node, visit->group))
		return ERR_NONE;
	if (index_read_group(visit->index, visit->group, &txn))
		return ERR_UNAVAILABLE;
	if (!mailgroup_is_absent(txn, id))
		mailgroup_uids(txn, id, &visit->uids);
	return end_read(&txn);
}

/* ---- PRUNE ---- */

static bool has_body(const struct visit *visit, struct store_txn *txn,
		     uint32_t uid)
{
	struct mailgroup_row row;
	uint64_t length;

	return mailgroup_row_find(txn, visit->folder.mailbox, 0, uid,
				  MAILGROUP_FIXED, &row) &&
	       !body_length(visit->index->job.node->bodies, &row.hash, &length);
}

/* Has a message in the range no local copy? True if that is unknown. */
static bool has_placed(const struct visit *visit, struct uid_range range)
{
	struct mailgroup_walk walk;
	struct mailgroup_row row;
	struct store_txn *txn;
	bool found = false;

	if (!visit->index->job.node->objects)
		return false;
	if (index_read_group(visit->index, visit->group, &txn))
		return true;
	mailgroup_walk_begin(&walk, txn, visit->folder.mailbox, 0, range.first,
			     range.last, MAILGROUP_FIXED);
	while (!found && mailgroup_walk_next(&walk, &row))
		found = mailgroup_is_placed(txn, &row.hash);
	mailgroup_walk_end(&walk);
	return end_read(&txn) || found;
}

/* Fills info->covered with the segment's messages that still exist. */
static enum err list_live(const struct visit *visit,
			  const struct segment *segment,
			  struct segment_info *info, struct buf *fingerprints)
{
	struct mailgroup_walk walk;
	struct mailgroup_row row;
	struct store_txn *txn;
	enum err err;

	if (index_read_group(visit->index, visit->group, &txn))
		return ERR_UNAVAILABLE;
	mailgroup_walk_begin(&walk, txn, visit->folder.mailbox, 0,
			     info->range.first, info->range.last,
			     MAILGROUP_FIXED);
	while (mailgroup_walk_next(&walk, &row)) {
		uint64_t fingerprint = segment_fingerprint(&row);

		if (!uidset_has(&segment->info.covered, row.uid))
			continue;
		uidset_add(&info->covered, row.uid, row.uid);
		buf_add(fingerprints, &fingerprint, sizeof(fingerprint));
	}
	mailgroup_walk_end(&walk);
	err = segment_confirm(segment, txn, visit->folder.mailbox,
			      &info->covered);
	return end_read(&txn) ? ERR_UNAVAILABLE : err;
}

/*
 * Replaces a segment by a copy without its expunged messages. ERR_GONE: it is
 * to be deleted instead.
 */
static enum err purge(const struct visit *visit, const struct segment *segment,
		      struct kept *summary)
{
	struct segment_info info = { .range = segment->info.range,
				     .built_ms = clock_wall_ms(io_clock()),
				     .full = segment->info.full };
	struct trigram_table *table = NULL;
	struct buf fingerprints = { 0 };
	struct slice image = SLICE_NONE;
	enum err err = list_live(visit, segment, &info, &fingerprints);
	uint64_t live = uidset_size(&info.covered);

	if (!err && (live == 0 || live == summary->messages))
		err = ERR_GONE;
	if (!err)
		err = trigram_table_new(&table);
	if (!err)
		err = trigram_table_copy(table, segment, &info.covered,
					 &visit->index->job.node->stopping);
	if (!err)
		err = trigram_table_finish(table, &image);
	if (!err)
		err = segment_write(&visit->folder, &info,
				    buf_slice(&fingerprints), image);
	if (!err) {
		add_to(&visit->index->totals, summary, -1);
		*summary = summary_of(&info);
		add_to(&visit->index->totals, summary, 1);
	}
	trigram_table_free(&table);
	buf_fini(&fingerprints);
	uidset_fini(&info.covered);
	return err && err != ERR_CANCELLED && err != ERR_UNAVAILABLE ? ERR_GONE
								     : err;
}

/* `live`: the covered messages that exist. */
static bool is_outdated(const struct visit *visit, struct store_txn *txn,
			const struct segment_info *info,
			const struct uidset *live)
{
	uint64_t age_ms =
		clock_apart_ms(clock_wall_ms(io_clock()), info->built_ms);
	uint64_t covered = uidset_size(&info->covered);
	uint64_t expunged = covered - uidset_size(live);
	bool eager = visit->index->work.eager;
	struct uidset skipped = { 0 };
	bool arrived;

	if (2 * expunged >= covered ||
	    (expunged > 0 && (eager || age_ms >= EXPUNGED_MS)))
		return true;
	if (!eager && age_ms < SKIPPED_MS)
		return false;
	copy_within(&visit->uids, info->range, &skipped);
	uidset_remove_set(&skipped, live);
	arrived =
		skipped.count > 0 &&
		(has_body(visit, txn, skipped.ranges[0].first) ||
		 has_body(visit, txn, skipped.ranges[skipped.count - 1].last));
	uidset_fini(&skipped);
	return arrived;
}

/* ERR_GONE: it is sound, but no longer wanted. */
static enum err judge(const struct visit *visit, const struct segment *segment,
		      struct kept *summary)
{
	struct uidset live = { 0 };
	struct store_txn *txn;
	enum err err;

	if (visit->uids.count == 0 ||
	    (visit->kept_count > 0 &&
	     visit->kept[visit->kept_count - 1].range.last >=
		     segment->info.range.first))
		return ERR_GONE; /* a power cut can bring back a merged one */
	if (index_read_group(visit->index, visit->group, &txn))
		return ERR_UNAVAILABLE;
	uidset_copy(&live, &segment->info.covered);
	uidset_intersect(&live, &visit->uids);
	err = is_outdated(visit, txn, &segment->info, &live)
		      ? ERR_GONE
		      : segment_confirm(segment, txn, visit->folder.mailbox,
					&live);
	uidset_fini(&live);
	if (end_read(&txn))
		return ERR_UNAVAILABLE;
	if (err == ERR_GONE && has_placed(visit, segment->info.range))
		return purge(visit, segment, summary);
	return err;
}

static enum err prune_one(struct visit *visit, struct uid_range range)
{
	struct segment segment;
	enum err err = segment_open(&segment, &visit->folder, range);
	struct kept summary = summary_of(&segment.info);

	if (!err)
		err = judge(visit, &segment, &summary);
	segment_close(&segment);
	if (!err) {
		visit->kept[visit->kept_count++] = summary;
		if (visit->found)
			add_to(visit->found, &summary, 1);
	} else if (err == ERR_GONE) {
		if (segment_remove(&visit->folder, range))
			add_to(&visit->index->totals, &summary, -1);
		else
			visit->index->work.skipped = true;
		return ERR_NONE;
	} else if (err == ERR_NOTFOUND ||
		   index_discard(visit->index, &visit->folder, range, err)) {
		return ERR_NONE;
	}
	return err;
}

static enum err prune(struct visit *visit)
{
	struct buf ranges = { 0 };
	struct uid_range range;
	enum err err = segment_list(&visit->folder, true, &ranges);

	visit->kept =
		mem_zalloc(ranges.len / sizeof(range), sizeof(*visit->kept));
	for (size_t at = 0; at < ranges.len && !err; at += sizeof(range)) {
		memcpy(&range, ranges.data + at, sizeof(range));
		err = index_is_interrupted(visit->index)
			      ? ERR_CANCELLED
			      : prune_one(visit, range);
	}
	buf_fini(&ranges);
	return err;
}

/* ---- FILL ---- */

/* The UIDs between the kept segments `first` - 1 and `next`. */
static void find_gap(const struct visit *visit, size_t first, size_t next,
		     struct uidset *uids_r)
{
	uint64_t low = first > 0 ? visit->kept[first - 1].range.last + 1ULL : 1;
	uint32_t high = next < visit->kept_count
				? visit->kept[next].range.first - 1
				: UINT32_MAX;

	uidset_clear(uids_r);
	if (low <= high)
		copy_within(&visit->uids,
			    (struct uid_range){ (uint32_t)low, high }, uids_r);
}

/*
 * Deletes the small segments before a gap that are to be merged with it, and
 * returns the number of the first. Sizes thus grow fourfold, and a message is
 * indexed about three times before it is in a full segment.
 */
static size_t merge(struct visit *visit, size_t next, uint64_t messages)
{
	size_t first = next;

	for (size_t i = next; i > 0 && !visit->kept[i - 1].full; i--) {
		if (MERGE_RATIO * visit->kept[i - 1].messages <= messages)
			first = i - 1;
		messages += visit->kept[i - 1].messages;
	}
	for (size_t i = next; i > first; i--)
		if (has_placed(visit, visit->kept[i - 1].range))
			first = i;
	for (size_t i = first; i < next; i++) {
		if (segment_remove(&visit->folder, visit->kept[i].range))
			account(visit, &visit->kept[i], -1);
		CRASH_POINT("search_segment_merging");
	}
	return first;
}

enum err index_check_space(const struct search_index *index)
{
	const struct settings *settings = index->job.node->settings;
	struct disk *disk = io_disk_nowait();
	uint64_t free_bytes;
	enum err err = disk->free_space(disk, settings->data, &free_bytes);

	if (!err &&
	    free_bytes / 2 < TUNED(search_index_space, settings->space_min))
		return ERR_FULL;
	return err;
}

static enum err fill_gap(struct visit *visit, struct uidset *gap)
{
	enum err err = ERR_NONE;

	while (gap->count > 0 && !err) {
		struct segment_info info = { .full = false };
		struct kept summary;

		err = index_check_space(visit->index);
		if (!err)
			err = index_build(visit->index, &visit->folder,
					  visit->group, gap, &info);
		summary = summary_of(&info);
		if (!err && summary.messages > 0)
			account(visit, &summary, 1);
		uidset_fini(&info.covered);
	}
	return err;
}

/* From the last gap backwards, as a merge takes the segments before a gap. */
static enum err fill(struct visit *visit)
{
	uint64_t all = uidset_size(&visit->uids);
	uint64_t missing = 0;
	struct uidset gap = { 0 };
	enum err err = ERR_NONE;
	size_t next;

	for (size_t i = 0; i <= visit->kept_count; i++) {
		find_gap(visit, i, i, &gap);
		missing += uidset_size(&gap);
	}
	if (missing < SEARCH_INDEX_MESSAGES_MIN)
		missing = 0;
	if (all >= SEARCH_INDEX_MESSAGES_MIN)
		visit->index->pass_done += all - missing;
	if (missing > 0)
		err = index_check_space(visit->index);
	for (next = visit->kept_count + 1; missing > 0 && next > 0 && !err;) {
		size_t first;

		next--;
		find_gap(visit, next, next, &gap);
		if (gap.count == 0)
			continue;
		first = merge(visit, next, uidset_size(&gap));
		find_gap(visit, first, next, &gap);
		err = fill_gap(visit, &gap);
		next = first;
	}
	uidset_fini(&gap);
	return err;
}

enum err index_visit(struct search_index *index, uint64_t mailbox,
		     struct index_totals *found)
{
	struct visit visit = {
		.index = index,
		.folder = { io_disk_nowait(), index->root, mailbox },
		.found = found,
	};
	enum err err = find(&visit);

	if (!err)
		err = index_prune_text(index, mailbox, &visit.uids, found);
	if (!err)
		err = prune(&visit);
	if (!err && visit.kept_count == 0)
		remove_folder_if_empty(&visit.folder);
	if (!err)
		err = fill(&visit);
	uidset_fini(&visit.uids);
	mem_free(visit.kept);
	/* ERR_NOTFOUND: the folder was deleted while a file was written. */
	if (err != ERR_UNAVAILABLE && err != ERR_BUSY && err != ERR_NOTFOUND)
		return err;
	index->work.skipped = true;
	return ERR_NONE;
}
