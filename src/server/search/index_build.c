/*
 * Builds one segment: copies a batch of rows in a short transaction, collects
 * the trigrams of each message, and repeats until the segment is full.
 *
 * A message whose body cannot be read, or that is set aside, is not covered, so
 * searches scan it.
 */
#include "base/mem.h"
#include "io/clock.h"
#include "io/crash/crashes.h"
#include "mail/structure.h"
#include "server/search/index_impl.h"
#include "server/search/trigram_table.h"

#define BATCH_ROWS 128
#define MESSAGES_MAX TUNED(search_segment_messages, SEGMENT_MESSAGES_MAX)

struct build {
	struct search_index *index;
	struct segment_info *info;
	struct trigrams *trigrams;
	struct trigram_table *table;
	struct buf fingerprints;

	struct mailgroup_row rows[BATCH_ROWS];
	size_t row_count;
	struct arena batch; /* their structures */

	const struct mailgroup_row *row; /* being indexed */
	struct arena parts;              /* of that message */
	struct buf structure;            /* made from its body */
	struct buf head;                 /* its first bytes */
};

/* ---- one message ---- */

static enum err read_stored(struct build *build, uint64_t offset, size_t len,
			    struct buf *out)
{
	size_t got = 0;
	enum err err = body_read(build->index->node->bodies, &build->row->hash,
				 offset, buf_reserve(out, len), len, &got);

	out->len += got;
	return !err && got != len ? ERR_CORRUPT : err;
}

static size_t piece_at(const struct build *build, uint64_t offset)
{
	uint64_t left = build->row->size - offset;

	return left < MAIL_TEXT_READ ? (size_t)left : MAIL_TEXT_READ;
}

/* Most messages fit into `head`, and are read from the store only once. */
static enum err read_body(void *arg, uint64_t offset, size_t len,
			  struct buf *out)
{
	struct build *build = arg;

	if (offset + len > build->head.len)
		return read_stored(build, offset, len, out);
	buf_add(out, build->head.data + offset, len);
	return ERR_NONE;
}

/* For a row that has no usable structure, as SEARCH does it. */
static enum err parse_body(struct build *build)
{
	struct mime_parser *parser = mime_parser_new(&build->parts);
	struct buf piece = { 0 };
	enum err err = ERR_NONE;

	for (uint64_t at = 0; at < build->row->size && !err; at += piece.len) {
		buf_clear(&piece);
		err = index_is_interrupted(build->index)
			      ? ERR_CANCELLED
			      : read_body(build, at, piece_at(build, at),
					  &piece);
		if (!err)
			mime_parser_feed(parser, buf_slice(&piece));
	}
	if (!err)
		err = mail_structure_encode(mime_parser_finish(parser),
					    MAIL_STRUCTURE_MAX,
					    &build->structure);
	mime_parser_free(&parser);
	arena_clear(&build->parts);
	buf_fini(&piece);
	return err;
}

static enum err collect(struct build *build)
{
	struct slice cached = build->row->structure;
	const struct mime_part *root = NULL;
	bool done = false;
	enum err err;

	arena_clear(&build->parts);
	buf_fini(&build->structure);
	buf_clear(&build->head);
	err = read_stored(build, 0, piece_at(build, 0), &build->head);
	if (!err && (cached.len == 0 ||
		     mail_structure_decode(cached, &build->parts, &root) ||
		     mail_structure_may_lack_parts(root))) {
		err = parse_body(build);
		if (!err)
			err = mail_structure_decode(
				buf_slice(&build->structure), &build->parts,
				&root);
	}
	if (!err)
		trigrams_begin(build->trigrams, root);
	while (!err && !done)
		err = index_is_interrupted(build->index)
			      ? ERR_CANCELLED
			      : trigrams_step(build->trigrams, read_body, build,
					      &done);
	return err;
}

static enum err add_message(struct build *build, uint64_t mailbox,
			    const struct mailgroup_row *row)
{
	struct segment_info *info = build->info;
	uint64_t fingerprint = segment_fingerprint(row);
	const struct in_hand work = {
		.task = "indexing",
		.subject = { .key = in_hand_key(&row->hash),
			     .mailbox = mailbox,
			     .uid = row->uid },
	};
	struct in_hand outer = in_hand_set(work);
	enum err err;

	build->row = row;
	err = crashes_set_aside(&work) ? ERR_CANNOT : collect(build);
	(void)in_hand_set(outer);
	if (err == ERR_CANCELLED)
		return err;
	info->range.last = row->uid;
	build->index->pass_done++;
	if (err) {
		build->index->pass_wanted = true;
		return ERR_NONE;
	}
	uidset_add(&info->covered, row->uid, row->uid);
	buf_add(&build->fingerprints, &fingerprint, sizeof(fingerprint));
	err = trigram_table_add(build->table, row->uid,
				trigrams_result(build->trigrams));
	info->full =
		trigram_table_is_full(build->table) ||
		build->fingerprints.len / sizeof(fingerprint) >= MESSAGES_MAX;
	return err;
}

/* ---- the segment ---- */

static enum err read_batch(struct build *build, uint32_t group,
			   uint64_t mailbox, uint32_t first, uint32_t last)
{
	struct mailgroup_walk walk;
	struct store_txn *txn;
	enum err err = index_read_group(build->index, group, &txn);

	build->row_count = 0;
	arena_clear(&build->batch);
	if (err)
		return err;
	mailgroup_walk_begin(&walk, txn, mailbox, 0, first, last,
			     MAILGROUP_FIXED);
	while (build->row_count < BATCH_ROWS &&
	       mailgroup_walk_next(&walk, &build->rows[build->row_count])) {
		struct mailgroup_row *row = &build->rows[build->row_count++];

		row->structure = arena_slice(&build->batch, row->structure);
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
		for (size_t i = 0; i < build->row_count && !err && !info->full;
		     i++)
			err = add_message(build, mailbox, &build->rows[i]);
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
	build->trigrams = trigrams_new();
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
	trigrams_free(&build->trigrams);
	buf_fini(&build->fingerprints);
	buf_fini(&build->structure);
	buf_fini(&build->head);
	arena_fini(&build->batch);
	arena_fini(&build->parts);
	mem_free(build);
	return err;
}
