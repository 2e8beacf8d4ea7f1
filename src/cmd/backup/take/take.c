/*
 * Reads the running cluster for one snapshot (take_pass.h).
 *
 * Mailboxes are read one after another, so a message can move from one that is
 * still to be read into one that was. Further passes therefore add what has
 * arrived since, until one of them has missed no arrival, or has made up for
 * that with a cut. See "Consistency" in docs/design/backup.md.
 *
 * If the feed knows what has changed, a pass lists only those trees. For any
 * other, the feed's answer is as good as a listing with the same result.
 */
#include "cmd/backup/take/take_pass.h"

#include "base/fault.h"
#include "base/mem.h"
#include "cmd/backup/take/take_cut.h"
#include "cmd/backup/take/take_pages.h"
#include "cmd/backup/take/take_watches.h"
#include "backup/tree_layers.h"

/* ---- passes ---- */

static enum err begin_cuts(struct backup *backup)
{
	json_t *trees = json_array();
	enum err err;

	FIELD_EACH_KEY (backup->busy, it) {
		json_t *tree =
			archive_tree(&backup->archive,
				     tree_list_find(&backup->trees,
						    json_object_iter_key(it)));

		if (tree)
			field_append(trees, tree);
	}
	err = coverage_begin(&backup->coverage, backup->taker.ctl);
	if (!err)
		err = cut_begin_pass(&backup->taker, backup->departures, trees,
				     backup->whole);
	if (!err)
		err = coverage_note_cuts(&backup->coverage, backup->taker.ctl,
					 backup->departures, backup->whole);
	json_decref(trees);
	return err;
}

static enum err check_departures(struct backup *backup)
{
	json_t *busy = json_array();
	const json_t *name;
	bool missed;
	enum err err = coverage_check(&backup->coverage, backup->taker.ctl,
				      backup->departures, busy, &missed);

	backup->missed |= missed;
	FIELD_EACH (busy, name)
		take_note_busy(backup->busy, json_string_value(name));
	json_decref(busy);
	return err;
}

static enum err read_feed(struct backup *backup)
{
	enum err err = ERR_NONE;

	if (!backup->has_feed)
		feed_fini(&backup->feed);
	if (backup->passes == 0 && feed_has_begun(&backup->feed) &&
	    !backup->has_resumed)
		err = recheck_step(&backup->recheck, backup->taker.ctl,
				   &backup->trees, &backup->feed);
	if (!err && backup->has_feed)
		err = feed_read(&backup->feed, &backup->taker,
				backup->departures);
	if (err)
		return err;
	/* Such a name is not UTF-8, and no request can ask for it. */
	for (size_t i = 0; backup->feed.is_known && i < backup->trees.count;
	     i++)
		backup->feed.is_known = *backup->trees.at[i].name != 0;
	if (backup->passes == 0 && !backup->feed.is_known) {
		recheck_reset(&backup->recheck);
		json_object_clear(backup->kinds);
	}
	return ERR_NONE;
}

static bool needs_listing(void *arg, const struct tree_entry *entry)
{
	struct backup *backup = arg;

	if (json_object_get(backup->whole, entry->name))
		field_set(backup->feed.trees, entry->name, entry->user);
	return feed_selects(&backup->feed, entry);
}

/*
 * A user who is renamed during a pass can be listed twice in it. Later passes
 * therefore follow users only if coverage_check would notice such a rename.
 */
static void build_on_last_pass(struct backup *backup)
{
	struct tree_list *last = &backup->last_trees;

	if (backup->feed.is_known) {
		tree_list_take(&backup->trees, needs_listing, backup, last);
		backup->coverage.unchanged = &backup->trees;
	} else {
		*last = backup->trees;
		backup->trees = (struct tree_list){ 0 };
	}
	backup->follows_users = backup->passes == 0 || take_may_cut(backup);
	backup->last_mailboxes = 0;
	for (size_t i = 0; i < last->count; i++)
		if (!backup->follows_users || last->at[i].id == 0 ||
		    tree_list_find_id(last, last->at[i].id) == &last->at[i])
			backup->last_mailboxes += last->at[i].mailboxes;
}

static void end_pass(struct backup *backup)
{
	if (backup->archive.is_layered)
		tree_layers_compare(&backup->last_trees, &backup->listed,
				    backup->stores_feed, backup->removed);
	coverage_fini(&backup->coverage);
	tree_list_fini(&backup->last_trees);
	tree_list_join(&backup->trees, &backup->listed);
	backup->passes++;
}

static enum err take_pass(struct backup *backup)
{
	enum err err = ERR_NONE;

	json_array_clear(backup->before);
	backup->cluster_has_secrets = false;
	backup->found_again = backup->lost = backup->unread = 0;
	backup->deferred = 0;
	backup->missed = false;
	json_object_clear(backup->whole);
	if (take_may_cut(backup))
		err = begin_cuts(backup);
	CRASH_POINT("backup_pass_begun");
	if (!err)
		err = read_feed(backup);
	if (err) {
		coverage_fini(&backup->coverage);
		return err;
	}
	build_on_last_pass(backup);
	err = take_pages(backup, FIELDS("part", "cluster"), true,
			 backup->before);
	if (!err)
		err = backup->feed.is_known ? take_changed(backup)
					    : take_to_end(backup, "users");
	feed_end_listing(&backup->feed, !err);
	/* A name that the daemon refuses would fail every later snapshot. */
	if (err == ERR_SYNTAX)
		feed_fini(&backup->feed);
	backup->missed |= backup->passes == 0 ||
			  backup->found_again < backup->last_mailboxes ||
			  (backup->follows_users && !take_may_cut(backup));
	if (!err && take_may_cut(backup))
		err = check_departures(backup);
	end_pass(backup);
	return err;
}

/* ---- a snapshot ---- */

void backup_init(struct backup *backup, struct ctl *ctl)
{
	*backup = (struct backup){
		.taker = { .ctl = ctl,
			   .blobs = &backup->archive.blobs,
			   .progress.ctl = ctl },
		.layers = json_array(),
		.removed = json_object(),
		.watches = json_array(),
		.records = json_array(),
		.before = json_array(),
		.after = json_array(),
		.kinds = json_object(),
		.busy = json_object(),
		.departures = json_object(),
		.whole = json_object(),
	};
}

/*
 * A watch speaks of a tree's contents, whichever snapshot has them. Those that
 * the snapshot has stored belong to other positions than this feed's.
 */
static void keep_watches(struct backup *backup, struct tree_list *trees)
{
	static const struct tree_entry unread;

	for (size_t i = 0; i < trees->count; i++) {
		struct tree_entry *stored = &trees->at[i];
		const struct tree_entry *read =
			tree_list_find(&backup->trees, stored->name);
		struct blob blob;

		if (!read || !sha256_eq(&stored->blob, &read->blob) ||
		    !blob_find(backup->taker.blobs, &read->blob, &blob))
			read = &unread;
		if (backup->stores_feed &&
		    !slice_eq(stored->watch, read->watch))
			stored->layer = 0;
		tree_list_copy_watch(trees, stored, read);
	}
	for (size_t i = 0; i < backup->trees.count; i++) {
		const struct tree_entry *read = &backup->trees.at[i];
		const struct tree_entry *stored =
			tree_list_find(trees, read->name);

		if (!stored || stored->watch.len == 0)
			field_set(backup->feed.trees, read->name, read->user);
	}
}

void backup_build_on(struct backup *backup, const json_t *root,
		     struct tree_list *trees)
{
	if (backup->stores_feed) {
		json_decref(backup->watches);
		backup->watches =
			watches_load(backup->taker.blobs, root, trees);
	}
	if (feed_has_begun(&backup->feed))
		keep_watches(backup, trees);
	backup->feed.foreign_changed |=
		!json_equal(backup->after, json_object_get(root, "after"));
	tree_list_fini(&backup->trees);
	backup->trees = *trees;
	*trees = (struct tree_list){ 0 };
	json_array_clear(backup->layers);
	json_object_clear(backup->removed);
	json_array_extend(backup->layers, json_object_get(root, "layers"));
	json_object_update(backup->removed, json_object_get(root, "removed"));
}

/* The daily listing, which is due at once, follows the first snapshot. */
void backup_resume(struct backup *backup, const json_t *root,
		   const json_t *summary, const json_t *info)
{
	const json_t *feed = json_object_get(summary, "feed");

	if (!backup->stores_feed ||
	    !json_equal(json_object_get(feed, "default_domain"),
			json_object_get(info, "default_domain")))
		return;
	feed_resume(&backup->feed, json_object_get(feed, "positions"));
	json_object_update(backup->kinds, json_object_get(root, "kinds"));
	backup->has_resumed = true;
}

json_t *backup_feed(const struct backup *backup, const json_t *info)
{
	if (!backup->stores_feed || !backup->has_feed)
		return NULL;
	return FIELDS("positions", feed_positions(&backup->feed),
		      "default_domain",
		      json_incref(json_object_get(info, "default_domain")));
}

void backup_forget(struct backup *backup)
{
	feed_fini(&backup->feed);
	json_array_clear(backup->layers);
	json_object_clear(backup->removed);
	json_array_clear(backup->watches);
	tree_list_fini(&backup->trees);
	json_object_clear(backup->kinds);
}

void backup_fini(struct backup *backup)
{
	backup_forget(backup);
	recheck_reset(&backup->recheck);
	buf_fini(&backup->watch);
	json_decref(backup->layers);
	json_decref(backup->removed);
	json_decref(backup->watches);
	json_decref(backup->records);
	json_decref(backup->before);
	json_decref(backup->after);
	json_decref(backup->kinds);
	json_decref(backup->busy);
	json_decref(backup->departures);
	json_decref(backup->whole);
}

static void begin_snapshot(struct backup *backup, const json_t *info)
{
	const json_t *group;

	json_object_clear(backup->busy);
	json_object_clear(backup->departures);
	/* Mail can also pass through a group that has no mailbox yet. */
	FIELD_EACH (json_object_get(info, "groups"), group) {
		struct id_key key =
			id_key_of((uint64_t)json_integer_value(group));

		field_set_number(backup->departures, key.text, 0);
	}
	backup->passes = 0;
	backup->listings = 0;
	backup->has_feed = TUNED(backup_feed, 1) != 0;
	backup->moves_unknown = false;
	backup->taker.halted = json_object_get(info, "halted");
	backup->taker.waited_in_vain = backup->taker.defers = false;
	backup->taker.progress.done = 0;
}

static void count_trees(struct backup *backup)
{
	backup->users = backup->mailboxes = backup->messages = 0;
	for (size_t i = 0; i < backup->trees.count; i++) {
		const struct tree_entry *entry = &backup->trees.at[i];

		backup->users += entry->id != 0;
		backup->mailboxes += entry->mailboxes;
		backup->messages += entry->messages;
	}
}

enum err backup_take(struct backup *backup, const json_t *info)
{
	enum err err;

	begin_snapshot(backup, info);
	lanes_init(&backup->taker.lanes, backup->taker.ctl);
	do
		err = take_pass(backup);
	while (!err && backup->missed &&
	       backup->passes < TUNED(backup_passes, BACKUP_PASSES_MAX));
	lanes_fini(&backup->taker.lanes);
	count_trees(backup);
	backup->has_resumed = false;
	return err;
}

json_t *backup_store_root(struct backup *backup, const json_t *info)
{
	json_t *root =
		json_pack("{s:s, s:O, s:O, s:O}", "cluster",
			  field_string(info, "cluster"), "kinds", backup->kinds,
			  "before", backup->before, "after", backup->after);
	struct blobs *blobs = backup->taker.blobs;
	json_t *hash;

	if (backup->archive.is_layered) {
		size_t n = tree_layers_store(blobs, backup->layers,
					     &backup->trees, backup->removed);

		if (backup->stores_feed && n > 0)
			watches_store(blobs, backup->watches, n,
				      &backup->trees);
		if (backup->stores_feed)
			json_object_set(root, "watches", backup->watches);
		json_object_set(root, "layers", backup->layers);
		hash = blobs_put(blobs, root);
	} else {
		hash = tree_layers_put(blobs, root, &backup->trees);
	}
	json_decref(root);
	return hash;
}
