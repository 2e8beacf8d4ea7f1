/*
 * Builds one segment: copies a batch of rows in a short transaction, collects
 * the trigrams of each message, and repeats until the segment is full.
 *
 * A message whose body cannot be read, or whose job fails, is not covered, so
 * searches scan it. A placed body is read from its object; otherwise every
 * search would have to.
 */
#include "base/mem.h"
#include "cluster/mailgroup/objects/mailgroup_objects.h"
#include "imap/jobs/index_job.h"
#include "io/clock.h"
#include "io/sys.h"
#include "mail/documents/documents.h"
#include "server/mail/search/document_text.h"
#include "server/mail/search/index_impl.h"
#include "server/mail/search/trigram_table.h"

#define BATCH_ROWS 128
#define BATCH_BYTES ((size_t)1 << 20) /* of messages */
#define MESSAGES_MAX TUNED(search_segment_messages, SEGMENT_MESSAGES_MAX)

struct build {
	struct search_index *index;
	struct segment_info *info;
	struct trigram_table *table;
	struct buf fingerprints;

	struct mailgroup_row rows[BATCH_ROWS];
	struct inspected messages[BATCH_ROWS];
	bool may_fetch[BATCH_ROWS]; /* it is placed, and was not fetched yet */
	size_t row_count;
	uint32_t group;
	struct arena batch; /* their structures */
	struct buf trigrams;
	enum err err; /* of the table */
};

/* ---- placed bodies ---- */

static void fetched(struct courier_fetch *fetch unused_arg)
{
}

/* Blocks. False: the body cannot be had for now. */
static bool fetch_body(const struct build *build, const struct sha256 *hash)
{
	struct sys_waiter waiter;
	struct courier_fetch fetch = { .home = &waiter.executor,
				       .hash = *hash,
				       .group = build->group,
				       .to_read = true };

	sys_waiter_init(&waiter);
	courier_fetch(build->index->job.node->courier, &fetch, fetched);
	sys_waiter_finish(&waiter, 1);
	fetch.task.run(&fetch.task); /* the courier is busy until then */
	return !fetch.err || courier_can_fetch(fetch.err);
}

/* ---- one batch ---- */

static bool add_message(void *arg, size_t index, struct slice result)
{
	struct build *build = arg;
	struct segment_info *info = build->info;
	const struct mailgroup_row *row = &build->rows[index];
	uint64_t fingerprint = segment_fingerprint(row);
	struct trigram_list trigrams;

	if (!index_job_decode(result, &build->trigrams, &trigrams))
		return false;
	if (info->full || build->err)
		return true;
	info->range.last = row->uid;
	build->index->pass_done++;
	uidset_add(&info->covered, row->uid, row->uid);
	buf_add(&build->fingerprints, &fingerprint, sizeof(fingerprint));
	build->err = trigram_table_add(build->table, row->uid, trigrams);
	info->full =
		trigram_table_is_full(build->table) ||
		build->fingerprints.len / sizeof(fingerprint) >= MESSAGES_MAX;
	return true;
}

static bool is_interrupted(void *arg)
{
	return index_is_interrupted(((struct build *)arg)->index);
}

static enum err get_documents(const struct inspection *how,
			      const struct inspected *message, struct buf *text)
{
	const struct build *build = how->arg;

	return document_text_get(build->index, how, message, text);
}

static enum err add_batch(struct build *build)
{
	struct inspection batch = {
		.kind = &imap_index_job,
		.messages = build->messages,
		.count = build->row_count,
		.ahead = MAIL_TEXT_READ,
		.result_max =
			BATCH_BYTES * sizeof(uint32_t) + INDEX_JOB_RESULT_MAX,
		.bodies = build->index->job.node->bodies,
		.documents = get_documents,
		.take = add_message,
		.is_unwanted = is_interrupted,
		.arg = build,
	};

	for (;;) {
		enum err err = is_interrupted(build) ? ERR_CANCELLED
						     : inspection_run(&batch);

		if (!err || build->err || build->info->full)
			return build->err;
		if (err == ERR_CANCELLED)
			return err;
		if (courier_can_fetch(err) && build->may_fetch[batch.done]) {
			build->may_fetch[batch.done] = false;
			if (!fetch_body(build, &build->rows[batch.done].hash))
				return ERR_UNAVAILABLE;
			continue;
		}
		build->info->range.last = build->rows[batch.done++].uid;
		build->index->pass_done++;
		if (err != ERR_CANNOT)
			build->index->pass_wanted = true;
	}
}

/* ---- the segment ---- */

static enum err read_batch(struct build *build, uint32_t group,
			   uint64_t mailbox, uint32_t first, uint32_t last)
{
	struct mailgroup_walk walk;
	struct store_txn *txn;
	enum err err = index_read_group(build->index, group, &txn);
	uint64_t bytes = 0;

	build->row_count = 0;
	arena_clear(&build->batch);
	if (err)
		return err;
	mailgroup_walk_begin(&walk, txn, mailbox, 0, first, last,
			     MAILGROUP_FIXED);
	while (build->row_count < BATCH_ROWS && bytes < BATCH_BYTES &&
	       mailgroup_walk_next(&walk, &build->rows[build->row_count])) {
		struct mailgroup_row *row = &build->rows[build->row_count];

		row->structure = arena_slice(&build->batch, row->structure);
		build->may_fetch[build->row_count] =
			mailgroup_is_placed(txn, &row->hash);
		build->messages[build->row_count++] = (struct inspected){
			.hash = row->hash,
			.size = row->size,
			.structure = row->structure,
			.mailbox = mailbox,
			.uid = row->uid,
			.has_documents =
				mail_may_have_documents(row->structure),
		};
		bytes += row->size;
	}
	mailgroup_walk_end(&walk);
	err = store_txn_error(txn) ? ERR_UNAVAILABLE : ERR_NONE;
	store_end(&txn);
	return err;
}

/* Extends info->range towards `last` until the segment is full. */
static enum err add_messages(struct build *build, uint32_t group,
			     uint64_t mailbox, uint32_t last)
{
	struct segment_info *info = build->info;
	enum err err = ERR_NONE;

	while (!err && !info->full && info->range.last < last) {
		err = read_batch(build, group, mailbox, info->range.last + 1,
				 last);
		if (build->row_count == 0)
			info->range.last = last;
		if (!err)
			err = add_batch(build);
	}
	return err;
}

enum err index_build(struct search_index *index,
		     const struct segment_folder *folder, uint32_t group,
		     struct uidset *uids, struct segment_info *info)
{
	struct build *build = mem_zalloc(1, sizeof(*build));
	uint32_t first = uids->ranges[0].first;
	struct slice image = SLICE_NONE;
	enum err err = trigram_table_new(&build->table);

	build->index = index;
	build->info = info;
	build->group = group;
	info->range = (struct uid_range){ first, first - 1 };
	info->built_ms = clock_wall_ms(io_clock());
	if (!err)
		err = add_messages(build, group, folder->mailbox,
				   uids->ranges[uids->count - 1].last);
	if (!err && info->covered.count > 0) {
		err = trigram_table_finish(build->table, &image);
		if (!err)
			err = segment_write(folder, info,
					    buf_slice(&build->fingerprints),
					    image);
	}
	if (!err)
		uidset_remove(uids, first, info->range.last);
	trigram_table_free(&build->table);
	buf_fini(&build->trigrams);
	buf_fini(&build->fingerprints);
	arena_fini(&build->batch);
	mem_free(build);
	return err;
}
