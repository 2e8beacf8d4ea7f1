/*
 * An MH folder in the plan of an import (import_plan.h): a directory of
 * numbered messages with a file .mh_sequences.
 */
#include "cmd/import/import_plan.h"

#include "formats/mh.h"

#define UNNUMBERED ((int64_t)UINT32_MAX + 1) /* sorts after every number */

/* Sorted by order[0], which is the number. */
struct numbered {
	struct plan_item *items;
	size_t count;
};

static void apply_range(void *arg, uint32_t first, uint32_t last,
			enum format_flag flag)
{
	const struct numbered *all = arg;
	size_t high = all->count;
	size_t at = 0;

	while (at < high) {
		size_t middle = at + (high - at) / 2;

		if (all->items[middle].order[0] < first)
			at = middle + 1;
		else
			high = middle;
	}
	for (; at < all->count && all->items[at].order[0] <= last; at++)
		if (flag == FORMAT_SEEN)
			all->items[at].flags &= ~(unsigned)FORMAT_SEEN;
		else
			all->items[at].flags |= flag;
}

/* Deleting the message "7" renames it to ",7". */
static void number_items(struct plan_folder *folder, size_t first)
{
	size_t kept = first;

	for (size_t i = first; i < folder->count; i++) {
		struct plan_item item = folder->items[i];
		struct slice name = item.file->name;
		uint64_t number;

		if (name.data[0] == ',' &&
		    slice_to_u64(slice_from(name, 1), UINT32_MAX, &number)) {
			folder->skipped[SKIP_EXPUNGED]++;
			continue;
		}
		item.order[0] = UNNUMBERED;
		if (slice_to_u64(name, UINT32_MAX, &number)) {
			item.order[0] = (int64_t)number;
			item.flags |= FORMAT_SEEN;
		}
		folder->items[kept++] = item;
	}
	folder->count = kept;
	plan_sort(folder, first);
}

void import_mh(struct plan *plan, struct plan_folder *folder, size_t first,
	       const struct source_file *directory)
{
	const struct source_file *file =
		source_child(directory, SLICE_LIT(".mh_sequences"));
	struct source_view view = { 0 };
	const char *error;

	/* These two leave it empty, and have their flags in another file. */
	if (!file || source_child(directory, SLICE_LIT(".claws_mark")) ||
	    source_child(directory, SLICE_LIT(".sylpheed_mark")))
		return;
	error = source_read(&plan->source, file, SIZE_MAX, &view);
	if (error) {
		plan_warn(plan, file, true, "%s", error);
	} else {
		number_items(folder, first);
		mh_sequences(view.bytes, apply_range,
			     &(struct numbered){ folder->items + first,
						 folder->count - first });
	}
	source_view_fini(&view);
}
