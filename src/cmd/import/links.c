/*
 * Leaves out folders that are only links to mail that the import takes anyway:
 * a second name of a Maildir or an mbox, or a search folder whose messages are
 * symbolic links. Hard links are copies that a user has made, and stay.
 */
#include <limits.h>
#include <stdlib.h>

#include "cmd/import/import_plan.h"

static bool is_behind_link(const struct source_file *file)
{
	while (file && !file->is_link)
		file = file->parent;
	return file != NULL;
}

static bool has_only_links(const struct plan_folder *folder)
{
	for (size_t i = 0; i < folder->count; i++)
		if (!is_behind_link(folder->items[i].file))
			return false;
	return folder->count > 0 && folder->path.len > 0;
}

/* Sets `key` to a text that all names of the file share. */
static const char *identify(const struct source_file *file, struct buf *key)
{
	char real[PATH_MAX];

	buf_clear(key);
	source_path(file->target ? file->target : file, key);
	if (realpath(buf_cstr(key), real)) {
		buf_clear(key);
		buf_add_str(key, real);
	}
	return buf_cstr(key);
}

static void remember(const struct plan_folder *folder, json_t *taken)
{
	struct buf key = { 0 };

	for (size_t i = 0; folder->serial == 0 && i < folder->count; i++)
		json_object_set_new_nocheck(
			taken, identify(folder->items[i].file, &key),
			json_true());
	buf_fini(&key);
}

static bool is_taken(const struct plan_folder *folder, const json_t *taken)
{
	struct buf key = { 0 };
	bool all = true;

	for (size_t i = 0; all && i < folder->count; i++)
		all = json_object_get(taken,
				      identify(folder->items[i].file, &key));
	buf_fini(&key);
	return all;
}

static void leave_out(struct plan *plan, struct plan_folder *folder)
{
	plan_warn(plan,
		  folder->filled_by ? folder->filled_by : folder->items[0].file,
		  false,
		  "the folder \"%.*s\" only links to mail that is imported "
		  "under another name, skipped",
		  SLICE_FMT(folder->path));
	while (folder->count > 0)
		plan->bytes -= folder->items[--folder->count].file->size;
	folder->wanted = false;
}

void import_drop_links(struct plan *plan)
{
	bool any = false;
	json_t *taken;

	PLAN_FOREACH (plan, folder)
		any = any || has_only_links(folder);
	if (!any)
		return;
	taken = json_object();
	PLAN_FOREACH (plan, folder)
		if (!has_only_links(folder))
			remember(folder, taken);
	PLAN_FOREACH (plan, folder) {
		if (!has_only_links(folder))
			continue;
		if (is_taken(folder, taken))
			leave_out(plan, folder);
		else
			remember(folder, taken);
	}
	json_decref(taken);
}
