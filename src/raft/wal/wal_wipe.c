/*
 * A wipe of the log (wal_wipe.h). It only hastens what the log does anyway:
 *
 *   1. It switches files until the current one begins at `wipe_below`. The
 *      files from there on are not recycled ones (wal_space.c).
 *   2. It copies the needed entries out of the older files (wal_copy.c).
 *   3. It switches files until a head has released those. A head is written a
 *      file ahead, so that takes two switches.
 *   4. It deletes them instead of retaining them (wal_space.c).
 */
#include "raft/wal/wal_wipe.h"

#include "base/panic.h"
#include "raft/wal/wal_internal.h"

static bool begins_before_wipe(const struct wal *wal, const struct list *files)
{
	return !list_empty(files) &&
	       LIST_ENTRY(files->next, struct wal_segment, link)->head.start <
		       wal->wipe_below;
}

bool wal_wipe_wants_switch(const struct wal *wal)
{
	return begins_before_wipe(wal, &wal->segments) &&
	       (wal->current->head.start < wal->wipe_below ||
		wal_needed(wal) >= wal->wipe_below);
}

bool wal_wipe_wants_copies(const struct wal *wal)
{
	return begins_before_wipe(wal, &wal->segments) &&
	       wal->current->head.start >= wal->wipe_below;
}

bool wal_wipe_wants_drop(const struct wal *wal)
{
	return begins_before_wipe(wal, &wal->kept);
}

/* The next file may be a recycled one, whether it is ready or being made. */
uint64_t wal_wipe_begin(struct wal *wal)
{
	const struct wal_segment_head *newest = &wal->current->head;

	MUST(wal->wipe_below == 0);
	if (wal->next)
		newest = &wal->next->head;
	else if (wal->file_busy && wal->make.head.size != 0)
		newest = &wal->make.head;
	if (!wal->is_short && !wal->cramped)
		wal->wipe_below = newest->start + newest->size;
	return wal->wipe_below;
}

enum err wal_wipe_poll(struct wal *wal)
{
	if (wal->wipe_below == 0) /* see limits_set */
		return ERR_FULL;
	if (!begins_before_wipe(wal, &wal->segments) &&
	    !wal_wipe_wants_drop(wal) && !wal->file_busy)
		return ERR_NONE;
	/* A busy log takes each of these steps after its batches. */
	if (wal->writing || wal->failed || wal->stopping)
		return ERR_BUSY;
	wal_space_kick(wal);
	wal_copy_kick(wal);
	if (wal->next && wal_wipe_wants_switch(wal))
		wal_form_mark(wal);
	return ERR_BUSY;
}

void wal_wipe_end(struct wal *wal)
{
	wal->wipe_below = 0;
}

struct leftovers {
	const struct wal_place *place;
	uint64_t below;
	enum err err;
};

/* The log forgets a file whose head is damaged, or that it cannot delete. */
static void remove_leftover(void *arg, const char *name)
{
	struct leftovers *leftovers = arg;
	uint64_t start;

	if (!leftovers->err && wal_segment_parse_name(name, &start) &&
	    start < leftovers->below)
		leftovers->err = wal_file_remove(leftovers->place, start);
}

enum err wal_wipe_finish(const struct wal *wal, uint64_t position)
{
	struct leftovers leftovers = { &wal->place, position, ERR_NONE };
	struct disk *disk = wal->place.disk;
	enum err err =
		disk->list(disk, wal->place.path, remove_leftover, &leftovers);

	if (!err)
		err = leftovers.err;
	return err ? err : disk->sync_dir(disk, wal->place.path);
}
