/*
 * The daily listing (take_recheck.h): doubt all trees -> name those of the
 * directory, page by page -> name those that are still doubted.
 */
#include "cmd/backup/take/take_recheck.h"

#include "base/fault.h"
#include "base/time_units.h"
#include "io/clock.h"

#define EVERY_MS DAY_MS
#define MS_PER_RECORD 1 /* of the period: this sets a snapshot's share */

void recheck_reset(struct recheck *recheck)
{
	json_decref(recheck->next);
	recheck->next = NULL;
	recheck->due_ms =
		clock_mono_ms(io_clock()) + TUNED(backup_recheck_ms, EVERY_MS);
}

/* Adds the number of the page's trees and mailboxes to *count. */
static enum err name_page(struct recheck *recheck, struct ctl *ctl,
			  struct feed *feed, uint64_t *count)
{
	const json_t *tree;
	json_t *page;
	enum err err = request_document(ctl, "backup.directory",
					json_incref(recheck->next), &page);

	if (err)
		return err;
	*count += 1 + json_array_size(json_object_get(page, "records"));
	FIELD_EACH (json_object_get(page, "trees"), tree) {
		field_set(feed->trees, field_string(tree, "name"),
			  field_string(tree, "user"));
		*count +=
			1 + json_array_size(json_object_get(tree, "mailboxes"));
	}
	json_decref(recheck->next);
	recheck->next = json_incref(json_object_get(page, "next"));
	json_decref(page);
	return ERR_NONE;
}

/* The pages cannot name a tree that is gone. */
static void name_rest(const struct tree_list *trees, struct feed *feed)
{
	for (size_t i = 0; i < trees->count; i++)
		if (trees->at[i].is_doubted)
			field_set(feed->trees, trees->at[i].name,
				  trees->at[i].user);
	feed->foreign_changed = true;
}

enum err recheck_step(struct recheck *recheck, struct ctl *ctl,
		      struct tree_list *trees, struct feed *feed)
{
	uint64_t count = 0;
	enum err err;

	if (!recheck->next) {
		if (clock_mono_ms(io_clock()) < recheck->due_ms)
			return ERR_NONE;
		recheck_reset(recheck);
		recheck->next = FIELDS("part", "users");
		for (size_t i = 0; i < trees->count; i++)
			trees->at[i].is_doubted = true;
	}
	do
		err = name_page(recheck, ctl, feed, &count);
	while (!err && recheck->next &&
	       count < recheck->period_ms / MS_PER_RECORD);
	if (!recheck->next)
		name_rest(trees, feed);
	return err;
}
