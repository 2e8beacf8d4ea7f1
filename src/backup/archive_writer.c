/*
 * A writer that keeps a backup open from one snapshot to the next (archive.h).
 */
#include "base/fault.h"
#include "backup/archive_private.h"
#include "backup/bucket/remote.h"
#include "backup/heal.h"
#include "backup/moment.h"
#include "io/clock.h"
#include "server/admin/backup/fields.h"

/* A writer that stays open looks for losses after either. */
#define RELIST_ATTEMPTS 60
#define RELIST_MS HOUR_MS

void archive_rest(struct archive *archive)
{
	if (archive->kind->rest)
		archive->kind->rest(archive);
	CRASH_POINT("backup_rested");
}

bool archive_read_more(struct archive *archive)
{
	return remote_has_unread(&archive->blobs) &&
	       !archive->storage->failed && remote_read_some(&archive->blobs);
}

bool archive_read_all(struct archive *archive)
{
	return remote_read_all(&archive->blobs);
}

void archive_distrust(struct archive *archive)
{
	archive->is_distrusted = true;
	archive->has_added = false;
}

static bool is_current(struct archive *archive)
{
	if (!archive->has_added ||
	    ++archive->attempts >= TUNED(backup_relist, RELIST_ATTEMPTS) ||
	    clock_mono_ms(io_clock()) - archive->listed_ms >=
		    TUNED(backup_relist_ms, RELIST_MS))
		return false;
	return archive->kind->is_current(archive);
}

void archive_forget_blobs(struct archive *archive)
{
	blobs_close(&archive->blobs);
	archive->blobs = (struct blobs){ 0 };
	/* Without the hidden blobs, heal_begin must run again. */
	archive->has_added &= json_object_size(archive->damaged) == 0;
}

static bool reload(struct archive *archive)
{
	archive->attempts = 0;
	archive->listed_ms = clock_mono_ms(io_clock());
	return archive->kind->reload(archive);
}

/* `verify` has found more damage. */
static bool has_new_marks(struct archive *archive)
{
	json_t *marked = heal_marked(archive);
	bool found = false;

	FIELD_EACH_KEY (marked, it)
		found |= !json_object_get(archive->damaged,
					  json_object_iter_key(it));
	json_decref(marked);
	return found;
}

bool archive_resume(struct archive *archive, bool *same_r)
{
	json_t *last;
	bool good = true;

	*same_r = false;
	if (!archive->kind->wake(archive))
		return false;
	arena_fini(&archive->paths);
	archive->paths = (struct arena){ 0 };
	archive->storage->failed = false;
	archive->blobs.written = 0;
	last = json_string(archive->has_added ? archive_last(archive) : "");
	*same_r = is_current(archive);
	if (!*same_r) {
		good = reload(archive);
		*same_r = good && archive->has_added && archive->complete &&
			  archive_last(archive) &&
			  !strcmp(json_string_value(last),
				  archive_last(archive)) &&
			  !has_new_marks(archive);
	}
	json_decref(last);
	archive->has_added = false;
	if (good && !archive->storage->failed)
		return true;
	archive_rest(archive);
	return false;
}

uint64_t archive_restorable_ms(struct archive *archive)
{
	size_t n = archive->complete ? json_array_size(archive->snapshots) : 0;
	uint64_t time_ms = 0;

	while (time_ms == 0 && n-- > 0)
		if (archive_is_complete(archive, archive_name(archive, n)))
			(void)moment_of_name(archive_name(archive, n),
					     &time_ms);
	return time_ms;
}
