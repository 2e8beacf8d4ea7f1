/*
 * `murderctl backup prune`: drops old snapshots and the blobs that only they
 * need. It does not need a daemon.
 *
 *   mark what stays -> copy it out of wasteful packs -> delete
 *
 * Nothing is deleted before the copies are durable, so it can be interrupted.
 */
#include "base/units.h"
#include "cmd/backup/check.h"
#include "cmd/backup/dates.h"
#include "cmd/ctl_command.h"

/* A pack is written anew if more than this share of it is unused. */
#define WASTE_PERCENT 20

struct prune {
	const struct ctl *ctl;
	struct archive archive;
	uint64_t keep;    /* snapshots */
	uint64_t keep_ms; /* and all that are younger */
	bool compact;
	bool dry;
	size_t dropped;
	json_t *packs;  /* to be deleted, as keys */
	uint64_t freed; /* bytes, estimated */
};

static bool read_options(struct prune *prune, const struct ctl_invocation *line)
{
	const char *count = line->options[OPT_KEEP];
	const char *age = line->options[OPT_KEEP_WITHIN];

	prune->compact = line->options[OPT_COMPACT] != NULL;
	prune->dry = line->options[OPT_DRY_RUN] != NULL;
	prune->keep = 1;
	if (!count && !age)
		return tell("say what to keep, such as --keep 7 or "
			    "--keep-within 30d");
	if (count &&
	    (!slice_to_u64(slice_str(count), UINT32_MAX, &prune->keep) ||
	     prune->keep == 0))
		return tell("--keep \"%s\": give a number of snapshots, at "
			    "least 1",
			    count);
	if (age && units_duration(slice_str(age), &prune->keep_ms))
		return tell("--keep-within \"%s\": give a time such as 36h or "
			    "30d",
			    age);
	if (age && slice_has_suffix(slice_str(age), SLICE_LIT("m")))
		return tell(
			"--keep-within \"%s\" could mean minutes or months; "
			"give hours or days, such as 36h or 180d",
			age);
	return true;
}

static size_t count_dropped(struct prune *prune)
{
	size_t count = json_array_size(prune->archive.snapshots);

	if (count <= prune->keep)
		return 0;
	if (prune->keep_ms == 0)
		return count - prune->keep;
	return dates_count_older(&prune->archive, count - prune->keep,
				 prune->keep_ms);
}

/* The newest complete snapshot stays: it becomes the first of those kept. */
static void keep_complete(struct prune *prune)
{
	struct archive *archive = &prune->archive;
	size_t n = json_array_size(archive->snapshots);

	while (n > 0 &&
	       !archive_is_complete(archive, archive_name(archive, n - 1)))
		n--;
	if (n == 0 || n > prune->dropped)
		return;
	(void)tell(
		"warning: keeping %s, as all later snapshots may be incomplete",
		archive_name(archive, n - 1));
	json_array_insert(archive->snapshots, prune->dropped--,
			  json_array_get(archive->snapshots, n - 1));
	json_array_remove(archive->snapshots, n - 1);
}

/* A snapshot that cannot be walked would leave blobs that it needs unmarked. */
static bool mark(struct prune *prune)
{
	struct check check = { .archive = &prune->archive,
			       .progress.ctl = prune->ctl };
	size_t count = json_array_size(prune->archive.snapshots);

	for (size_t i = prune->dropped; i < count; i++)
		if (!check_snapshot(&check, archive_name(&prune->archive, i)))
			return tell("a snapshot that would be kept is damaged; "
				    "nothing was deleted");
	return true;
}

/* ---- packs ---- */

static bool is_used(const struct pack *pack, uint32_t number)
{
	return pack->marks && (pack->marks[number] & CHECK_USED);
}

/* Adds up the sizes of the used blobs, and copies them if that is asked. */
static bool visit_used(struct prune *prune, struct pack *pack, bool copies,
		       uint64_t *bytes_r)
{
	struct blob blob;

	*bytes_r = 0;
	for (uint32_t i = 0; i < pack->count; i++) {
		if (!is_used(pack, i))
			continue;
		if (!blob_at(&prune->archive.blobs, pack, i, &blob) ||
		    (copies && !check_copy_blob(&prune->archive.blobs, &blob)))
			return tell("%s is damaged; nothing was deleted",
				    buf_cstr(&pack->path));
		*bytes_r += blob.entry.size;
	}
	return !prune->archive.blobs.failed;
}

static bool prune_pack(struct prune *prune, struct pack *pack)
{
	uint64_t used;
	uint64_t waste;

	if (!visit_used(prune, pack, false, &used))
		return false;
	waste = pack->content - used;
	if (waste == 0 ||
	    (!prune->compact && waste * 100 <= pack->content * WASTE_PERCENT))
		return true;
	json_object_set_new(prune->packs, pack_name(pack), json_true());
	prune->freed += (uint64_t)((double)pack->size * (double)waste /
				   (double)pack->content);
	return prune->dry || visit_used(prune, pack, true, &used);
}

static bool prune_packs(struct prune *prune)
{
	struct blobs *blobs = &prune->archive.blobs;
	uint32_t count = blobs->pack_count;

	for (uint32_t i = 0; i < count; i++) {
		ctl_draw_progress(prune->ctl, i, count, "rewriting packs");
		if (!prune_pack(prune, blobs->packs[i]))
			return false;
	}
	if (!blobs_seal(blobs))
		return false;
	/* An interrupted run may have left the same copy, which was unused. */
	for (uint32_t i = count; i < blobs->pack_count; i++)
		json_object_del(prune->packs, pack_name(blobs->packs[i]));
	return true;
}

/* ---- the command ---- */

static void report(const struct prune *prune)
{
	size_t count = json_array_size(prune->archive.snapshots);
	json_t *dropped = json_array();
	json_t *result = json_pack("{s:o, s:I, s:I}", "dropped", dropped,
				   "kept", (json_int_t)(count - prune->dropped),
				   "freed", (json_int_t)prune->freed);

	ctl_end_progress(prune->ctl);
	for (size_t i = 0; i < prune->dropped; i++) {
		const char *name = archive_name(&prune->archive, i);

		json_array_append_new(dropped, json_string(name));
		if (!prune->ctl->json)
			printf("%s %s\n", prune->dry ? "would drop" : "dropped",
			       name);
	}
	if (prune->ctl->json) {
		ctl_print_json(result);
	} else {
		ctl_print_count(count - prune->dropped, "snapshot stays",
				"snapshots stay");
		ctl_print_size(prune->dry ? "; would free about "
					  : "; freed about ",
			       prune->freed, "\n");
	}
	json_decref(result);
}

enum ctl_status ctl_run_backup_prune(struct ctl *ctl,
				     const struct ctl_invocation *line)
{
	struct prune prune = { .ctl = ctl };
	bool good;

	if (!read_options(&prune, line))
		return CTL_USAGE;
	prune.packs = json_object();
	good = archive_open(&prune.archive, line->args[0],
			    prune.dry ? ARCHIVE_READ : ARCHIVE_PRUNE) &&
	       archive_choose(&prune.archive, NULL);
	prune.dropped = count_dropped(&prune);
	if (good)
		keep_complete(&prune);
	good = good && mark(&prune) && prune_packs(&prune) &&
	       (prune.dry ||
		archive_drop(&prune.archive, prune.dropped, prune.packs));
	if (good)
		report(&prune);
	json_decref(prune.packs);
	archive_close(&prune.archive);
	return good ? CTL_DONE : CTL_NOT_DONE;
}
