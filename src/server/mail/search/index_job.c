/*
 * A job of the index's thread: ERASE the index, then a PASS over all mailboxes
 * or a visit to those that have CHANGED.
 *
 * A pass counts the messages, for its progress; visits the mailboxes that have
 * a folder, which may be gone or have shrunk; and visits the large mailboxes
 * that have none. Visits adjust the totals, and a pass sets them.
 */
#include <stdlib.h>
#include <unistd.h>

#include "base/compare.h"
#include "base/mem.h"
#include "cluster/mailgroup/mailgroup_kept.h"
#include "io/disk.h"
#include "server/mail/search/index_impl.h"

#define MAILBOXES_PER_TXN 1024

enum err index_read_group(const struct search_index *index, uint32_t group,
			  struct store_txn **txn_r)
{
	struct replica *replica = node_replica(index->job.node, group);
	struct store_env *env = replica && replica_is_whole(replica)
					? replica_env(replica)
					: NULL;

	return env && !store_read_begin(env, txn_r) ? ERR_NONE
						    : ERR_UNAVAILABLE;
}

/* ---- lists of mailbox ids, as uint64_t in a buffer ---- */

static size_t id_count(const struct buf *ids)
{
	return ids->len / sizeof(uint64_t);
}

static uint64_t id_at(const struct buf *ids, size_t i)
{
	uint64_t id;

	memcpy(&id, ids->data + i * sizeof(id), sizeof(id));
	return id;
}

static void add_folder_name(void *arg, const char *name)
{
	uint64_t id;

	if (slice_to_u64(slice_str(name), UINT64_MAX, &id))
		buf_add(arg, &id, sizeof(id));
}

static void list_folders(struct search_index *index, struct buf *ids)
{
	struct disk *disk = io_disk_nowait();
	enum err err = disk->list(disk, index->root, add_folder_name, ids);

	if (err && err != ERR_NOTFOUND)
		index->work.err = err;
}

/* Goes on after the mailbox `after`. Returns where to go on; 0: the end. */
static uint64_t list_some_mailboxes(struct search_index *index,
				    struct store_txn *txn, uint64_t after,
				    struct buf *ids)
{
	for (unsigned i = 0; i < MAILBOXES_PER_TXN; i++) {
		struct mailgroup_status status;

		after = mailgroup_mailbox_next(txn, after);
		if (after == 0 || mailgroup_is_kept_id(after))
			return 0;
		mailgroup_status_get(txn, after, 0, &status);
		if (status.exists >= SEARCH_INDEX_MESSAGES_MIN &&
		    !status.sealed) {
			buf_add(ids, &after, sizeof(after));
			index->pass_total += status.exists;
		}
	}
	return after;
}

static void list_large_mailboxes(struct search_index *index, uint32_t group,
				 struct buf *ids)
{
	uint64_t after = 0;

	do {
		struct store_txn *txn;

		if (index_read_group(index, group, &txn)) {
			index->work.skipped = true;
			return;
		}
		after = list_some_mailboxes(index, txn, after, ids);
		store_end(&txn);
	} while (after != 0 && !index_is_interrupted(index));
}

/* ---- jobs ---- */

static void set_totals(struct search_index *index,
		       const struct index_totals *totals)
{
	index->totals.messages = totals->messages;
	index->totals.bytes = totals->bytes;
	index->totals.files = totals->files;
}

static void erase(struct search_index *index)
{
	struct buf ids = { 0 };

	list_folders(index, &ids);
	for (size_t i = 0; i < id_count(&ids) && !index->job.node->stopping;
	     i++)
		index_remove_mailbox(index, id_at(&ids, i));
	buf_fini(&ids);
	/* tidy: allow rmdir: the table of files cannot remove folders */
	(void)rmdir(index->root);
	set_totals(index, &(struct index_totals){ .files = 0 });
}

/* After a failure the other mailboxes still lose their expunged mail. */
static void visit(struct search_index *index, uint64_t mailbox,
		  struct index_totals *found)
{
	enum err err = index_visit(index, mailbox, found);

	if (err && err != ERR_CANCELLED)
		index->work.err = err;
}

static void pass(struct search_index *index)
{
	struct node *node = index->job.node;
	struct index_totals found = { .files = 0 };
	struct buf ids = { 0 };
	size_t count;

	index->pass_wanted = false;
	index->pass_done = 0;
	index->pass_total = 0;
	list_folders(index, &ids);
	for (unsigned i = 1; i < node->group_count; i++)
		list_large_mailboxes(index, node_group(node, i)->number, &ids);
	count = id_count(&ids);
	if (count > 0)
		qsort(ids.data, count, sizeof(uint64_t), compare_u64);
	for (size_t i = 0; i < count && !index_is_interrupted(index); i++)
		if (i == 0 || id_at(&ids, i) != id_at(&ids, i - 1))
			visit(index, id_at(&ids, i), &found);
	buf_fini(&ids);
	index->work.complete = !index_is_interrupted(index);
	if (index->work.complete)
		set_totals(index, &found);
}

static void visit_changed(struct search_index *index)
{
	index->any_changed = false;
	for (size_t i = 0; i < SEARCH_INDEX_CHANGED_MAX; i++) {
		uint64_t mailbox = index->changed[i];

		if (mailbox == 0 || index_is_interrupted(index))
			continue;
		index->changed[i] = 0;
		visit(index, mailbox, NULL);
	}
}

void index_run_job(struct search_index *index)
{
	if (index->work.erase)
		erase(index);
	if (index->work.pass)
		pass(index);
	else
		visit_changed(index);
}

enum err search_index_sync(const struct search_index *index)
{
	struct segment_folder folder = { io_disk(), index->root, 0 };
	struct disk *disk = folder.disk;
	struct buf path = { 0 };
	struct buf ids = { 0 };
	enum err err = disk->list(disk, index->root, add_folder_name, &ids);

	if (!err && ids.len > 0 && !index_is_enabled(index))
		err = ERR_IO;
	for (size_t i = 0; !err && i < id_count(&ids); i++) {
		folder.mailbox = id_at(&ids, i);
		buf_clear(&path);
		segment_folder_path(&folder, &path);
		err = index->job.node->stopping
			      ? ERR_CANCELLED
			      : disk->sync_dir(disk, buf_cstr(&path));
		if (err == ERR_NOTFOUND)
			err = ERR_NONE;
	}
	if (!err)
		err = disk->sync_dir(disk, index->root);
	if (err == ERR_NOTFOUND)
		err = disk->sync_dir(disk, index->job.node->settings->data);
	buf_fini(&path);
	buf_fini(&ids);
	return err;
}
