/*
 * Deleting from a bucket (sweep.h).
 */
#include "backup/bucket/sweep.h"

#include "base/fault.h"
#include "backup/bucket/ledger.h"
#include "backup/bucket/remote.h"
#include "backup/bucket/rescue.h"
#include "backup/heal.h"

static bool drop_snapshots(struct archive *archive, size_t oldest)
{
	json_t *names = json_object();
	bool good;

	for (size_t n = 0; n < oldest; n++)
		field_set(names, archive_name(archive, n), json_true());
	good = ledger_drop(archive->ledger, names);
	json_decref(names);
	return good;
}

/* Small packs are fetched together, as each would cost a round trip. */
static uint32_t fetch_condemned(struct blobs *blobs, uint32_t first)
{
	bool has_room = true;
	struct blob blob;
	uint32_t i = first;

	for (; has_room && i < blobs->pack_count; i++) {
		struct pack *pack = blobs->packs[i];

		for (uint32_t n = 0;
		     has_room && pack->condemned && n < pack->count; n++)
			if ((pack->marks[n] & CHECK_USED) &&
			    blob_at(blobs, pack, n, &blob))
				has_room = remote_want(blobs, &blob);
	}
	remote_fetch(blobs);
	return i;
}

/* Before the notice, so that a backup which sees it finds the copies too. */
static bool copy_what_stays(const struct ctl *ctl, struct blobs *blobs,
			    unsigned *damaged_r)
{
	uint32_t count = blobs->pack_count;
	uint32_t fetched = 0;

	for (uint32_t i = 0; i < count && !blobs->failed; i++) {
		struct pack *pack = blobs->packs[i];

		if (!pack->condemned)
			continue;
		ctl_draw_progress(ctl, i, count, "rewriting packs");
		if (i >= fetched)
			fetched = fetch_condemned(blobs, i);
		if (rescue_pack(blobs, pack, CHECK_USED) || blobs->failed)
			continue;
		(void)tell("%s is damaged, and stays", buf_cstr(&pack->path));
		pack->condemned = false;
		pack->listed = true;
		++*damaged_r;
	}
	if (!blobs_seal(blobs))
		return false;
	for (uint32_t i = count; i < blobs->pack_count; i++)
		blobs->packs[i]->listed |= blobs->packs[i]->own;
	return true;
}

/* Model step K9. */
static bool mark_newcomers(const struct ctl *ctl, struct archive *archive,
			   size_t oldest)
{
	struct check check = { .archive = archive, .progress.ctl = ctl };
	json_t *added = json_copy(archive->ledger->snapshots);
	bool good = true;

	for (size_t n = oldest; n < json_array_size(archive->snapshots); n++)
		json_object_del(added, archive_name(archive, n));
	FIELD_EACH_KEY (added, it)
		if (archive_is_snapshot(json_object_iter_key(it)))
			good &= check_snapshot(&check,
					       json_object_iter_key(it));
	json_decref(added);
	FIELD_EACH_KEY (archive->ledger->pending, it)
		if (!check_snapshot(&check, json_object_iter_key(it)))
			(void)tell("warning: %s was never finished, and is "
				   "passed over",
				   json_object_iter_key(it));
	return good || tell("a snapshot that was added meanwhile is damaged; "
			    "no pack was deleted");
}

/* Model step K10. */
static bool delete_condemned(struct archive *archive)
{
	struct blobs *blobs = &archive->blobs;
	json_t *marked = heal_marked(archive);
	json_t *names = json_object();
	bool good;

	for (uint32_t i = 0; i < blobs->pack_count; i++)
		if (blobs->packs[i]->condemned && !blobs->packs[i]->gone)
			field_set(names, pack_name(blobs->packs[i]),
				  json_true());
	/* Without its index no snapshot can use a pack, and all are whole. */
	FIELD_EACH_KEY (marked, it)
		if (remote_has_seen(blobs, json_object_iter_key(it)) &&
		    !remote_pack(blobs, json_object_iter_key(it)))
			field_set(names, json_object_iter_key(it), json_true());
	good = remote_remove_spares(blobs, names) &&
	       storage_remove(archive->storage, BLOBS_FOLDER, names);
	FIELD_EACH_KEY (marked, it) {
		const char *name = json_object_iter_key(it);

		if (good && (json_object_get(names, name) ||
			     !remote_has_seen(blobs, name)))
			heal_unmark(archive, name);
	}
	if (good)
		heal_drop_alarms(archive);
	json_decref(marked);
	json_decref(names);
	return good;
}

bool sweep_bucket(const struct ctl *ctl, struct archive *archive, size_t oldest,
		  const json_t *packs)
{
	struct blobs *blobs = &archive->blobs;
	unsigned damaged = 0;

	for (uint32_t i = 0; i < blobs->pack_count; i++)
		if (json_object_get(packs, pack_name(blobs->packs[i])))
			blobs->packs[i]->condemned = true;
	if (!drop_snapshots(archive, oldest) ||
	    !copy_what_stays(ctl, blobs, &damaged))
		return false;
	CRASH_POINT("prune_copied");
	if (!ledger_publish(archive->ledger) ||
	    !mark_newcomers(ctl, archive, oldest))
		return false;
	if (!rescue_blobs(blobs, CHECK_USED))
		return tell("a pack that is still needed is damaged; no pack "
			    "was deleted");
	CRASH_POINT("prune_rescued");
	if (!delete_condemned(archive) ||
	    !ledger_drop_old_notices(archive->ledger))
		return false;
	return damaged == 0 ||
	       tell("the old snapshots are deleted, but damaged files remain; "
		    "see `murderctl backup verify`");
}
