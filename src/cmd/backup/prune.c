/*
 * `murderctl backup prune`: drops old snapshots and the blobs that only they
 * need. It does not need a daemon, but asks one that runs who it is.
 *
 *   mark and check what stays -> delete snapshots and unused packs ->
 *       copy what stays out of some wasteful packs -> delete these -> ...
 *
 * The first deletion needs no free space, and each later step uses what the
 * earlier ones have freed. No pack is deleted before its copies are durable, so
 * the command can be interrupted. A bucket has other steps: bucket/sweep.h.
 */
#include <stdlib.h>

#include "base/fault.h"
#include "base/mem.h"
#include "base/text/units.h"
#include "backup/bucket/sweep.h"
#include "backup/check.h"
#include "backup/dates.h"
#include "backup/heal.h"
#include "backup/moment.h"
#include "backup/owner.h"
#include "cmd/backup/requests.h"
#include "backup/thin.h"
#include "cmd/confirm/ctl_confirm.h"
#include "cmd/ctl_command.h"
#include "io/clock.h"
#include "io/s3/s3.h"

/* A pack is written anew if more than this share of it is unused. */
#define WASTE_PERCENT 20

/* Packs below this share of a full one are merged, if there are so many. */
#define SMALL_SHARE 8
#define SMALL_PACKS_MIN 8

struct wasteful {
	struct pack *pack;
	uint64_t stays; /* bytes of the file, estimated */
};

struct prune {
	const struct ctl *ctl;
	struct archive archive;
	uint64_t keep;    /* snapshots */
	uint64_t keep_ms; /* and all that are younger */
	uint64_t thin_ms; /* and some that are younger; 0: no --thin */
	bool compact;
	bool drops_damaged;
	bool dry;
	bool takes_over;
	struct owner_others others;
	size_t dropped;
	json_t *packs;             /* to be deleted, as keys */
	uint64_t freed;            /* bytes, estimated */
	struct wasteful *wasteful; /* the packs to rewrite */
	uint32_t wasteful_count;
	bool merges;        /* small packs */
	json_t *marked;     /* of a bucket: damaged packs, as keys */
	uint32_t old_count; /* packs before any was written */
	double copies;      /* packs that a bucket will gain, estimated */
	uint32_t put_off;   /* packs for whose copies it has no room */
};

static bool read_age(const char *option, const char *text, uint64_t *ms_r)
{
	if (text && units_duration(slice_str(text), ms_r))
		return tell("%s \"%s\": give a time such as 36h or 30d", option,
			    text);
	if (text && slice_has_suffix(slice_str(text), SLICE_LIT("m")))
		return tell(
			"%s \"%s\" could mean minutes or months; give hours "
			"or days, such as 36h or 180d",
			option, text);
	return true;
}

static bool read_options(struct prune *prune, const struct ctl_invocation *line)
{
	const char *count = line->options[OPT_KEEP];
	const char *age = line->options[OPT_KEEP_WITHIN];
	const char *thin = line->options[OPT_THIN];

	prune->compact = line->options[OPT_COMPACT] != NULL;
	prune->drops_damaged = line->options[OPT_DROP_DAMAGED] != NULL;
	prune->dry = line->options[OPT_DRY_RUN] != NULL;
	prune->takes_over = line->options[OPT_TAKE_OVER] != NULL;
	prune->keep = 1;
	if (!count && !age && !thin)
		return tell("say what to keep, such as --keep 7 or "
			    "--keep-within 30d or --thin 90d");
	if (!age && !thin && s3_is_url(line->args[0]))
		return tell("a bucket needs --thin or --keep-within: with "
			    "--keep alone, whoever can add snapshots could "
			    "push out all the others");
	if (count &&
	    (!slice_to_u64(slice_str(count), UINT32_MAX, &prune->keep) ||
	     prune->keep == 0))
		return tell("--keep \"%s\": give a number of snapshots, at "
			    "least 1",
			    count);
	if (!read_age("--keep-within", age, &prune->keep_ms) ||
	    !read_age("--thin", thin, &prune->thin_ms))
		return false;
	return !thin || prune->thin_ms > 0 ||
	       tell("--thin \"%s\": give the age of the oldest snapshot to "
		    "keep, such as 90d",
		    thin);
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

static struct thin_snapshot *list_for_thinning(struct archive *archive)
{
	size_t count = json_array_size(archive->snapshots);
	struct thin_snapshot *all = mem_zalloc(count + 1, sizeof(*all));

	for (size_t n = 0; n < count; n++) {
		const char *name = archive_name(archive, n);

		(void)moment_of_name(name, &all[n].named_ms);
		all[n].stored_ms = archive_stored_ms(archive, name);
		all[n].complete = archive_is_complete(archive, name);
	}
	return all;
}

/* Takes those that the schedule keeps out of the dropped ones. */
static void keep_scheduled(struct prune *prune)
{
	struct archive *archive = &prune->archive;
	size_t count = json_array_size(archive->snapshots);
	struct thin_snapshot *all = list_for_thinning(archive);
	json_t *dropped = json_array();
	json_t *kept = json_array();

	thin_choose(all, count, dates_certain_ms(archive), prune->thin_ms);
	for (size_t n = 0; n < count; n++)
		json_array_append(n >= prune->dropped || all[n].stays ? kept
								      : dropped,
				  json_array_get(archive->snapshots, n));
	prune->dropped = json_array_size(dropped);
	json_array_extend(dropped, kept);
	json_decref(archive->snapshots);
	archive->snapshots = dropped;
	json_decref(kept);
	mem_free(all);
}

static void unmark_used(const struct blobs *blobs)
{
	for (uint32_t i = 0; i < blobs->pack_count; i++) {
		const struct pack *pack = blobs->packs[i];

		for (uint32_t n = 0; pack->marks && n < pack->count; n++)
			pack->marks[n] &= CHECK_GOOD | CHECK_BAD;
	}
}

/* Reads all its bodies, and leaves no blob marked as used. */
static bool is_readable(struct prune *prune, const char *name)
{
	struct check check = { .archive = &prune->archive,
			       .reads = true,
			       .progress.ctl = prune->ctl };
	bool readable = check_snapshot(&check, name);

	unmark_used(&prune->archive.blobs);
	return readable;
}

/* The newest undamaged snapshot of that kind, counted from 1. 0: none. */
static size_t find_intact(struct prune *prune, bool complete)
{
	struct archive *archive = &prune->archive;
	size_t n = json_array_size(archive->snapshots);
	bool suspect = heal_any_marked(archive);

	for (; n > 0; n--) {
		const char *name = archive_name(archive, n - 1);

		if (archive_is_complete(archive, name) == complete &&
		    (!suspect || is_readable(prune, name)))
			break;
	}
	return n;
}

/* The best snapshot stays: it becomes the first of those kept. */
static bool keep_best(struct prune *prune)
{
	struct archive *archive = &prune->archive;
	size_t n = find_intact(prune, true);

	if (n == 0)
		n = find_intact(prune, false);
	if (n == 0)
		return tell("every snapshot is damaged; nothing was deleted. "
			    "Take a new backup first");
	if (n > prune->dropped)
		return true;
	(void)tell(
		"warning: keeping %s, as all later snapshots may be incomplete",
		archive_name(archive, n - 1));
	json_array_insert(archive->snapshots, prune->dropped--,
			  json_array_get(archive->snapshots, n - 1));
	json_array_remove(archive->snapshots, n - 1);
	return true;
}

/* ---- snapshots of other clusters ---- */

static bool may_prune(struct prune *prune)
{
	json_t *info = request_if_local(prune->ctl, "backup.info", NULL);
	bool good = owner_lets_prune(&prune->archive, info, prune->takes_over,
				     &prune->others);

	json_decref(info);
	return good;
}

/* Takes the snapshots that are keys of `set` out of the archive's list. */
static json_t *set_aside(struct archive *archive, json_t *set)
{
	json_t *aside = json_array();

	for (size_t n = json_array_size(archive->snapshots); n-- > 0;) {
		if (!json_object_get(set, archive_name(archive, n)))
			continue;
		json_array_insert(aside, 0,
				  json_array_get(archive->snapshots, n));
		json_array_remove(archive->snapshots, n);
	}
	json_decref(set);
	return aside;
}

/* It may have mail that the owner's lack, or forged ones have ousted it. */
static bool is_too_young(const struct prune *prune, const char *name)
{
	uint64_t age_ms = prune->thin_ms > prune->keep_ms ? prune->thin_ms
							  : prune->keep_ms;
	uint64_t time_ms;

	return moment_of_name(name, &time_ms) &&
	       time_ms + age_ms > clock_wall_ms(io_clock());
}

/* One of an ended history goes once all that stay of the owner are later. */
static void put_back_ousted(struct prune *prune, const json_t *ousted)
{
	json_t *snapshots = prune->archive.snapshots;
	const char *oldest = archive_name(&prune->archive, prune->dropped);
	json_t *name;

	FIELD_EACH (ousted, name)
		if (oldest && strcmp(json_string_value(name), oldest) < 0 &&
		    !is_too_young(prune, json_string_value(name)))
			json_array_insert(snapshots, prune->dropped++, name);
		else
			json_array_append(snapshots, name);
}

/* Only the owner's snapshots count for --keep. */
static bool choose_dropped(struct prune *prune)
{
	struct archive *archive = &prune->archive;
	json_t *reserved =
		set_aside(archive, json_incref(prune->others.reserved));
	json_t *ousted = set_aside(archive, json_incref(prune->others.ousted));
	bool good;

	prune->dropped = count_dropped(prune);
	good = prune->dropped == 0 || keep_best(prune);
	if (good && prune->dropped > 0 && prune->thin_ms > 0)
		keep_scheduled(prune);
	put_back_ousted(prune, ousted);
	if (json_array_size(reserved) > 0)
		(void)tell(
			"warning: %zu snapshot(s) stay for another site that "
			"has used this backup; if it is gone for good, add "
			"--take-over",
			json_array_size(reserved));
	json_array_extend(archive->snapshots, reserved);
	json_decref(reserved);
	json_decref(ousted);
	return good;
}

/* ---- damaged snapshots ---- */

/* Marks the blobs of those from `first` on. Returns the damaged ones as keys.
 */
static json_t *walk_snapshots(struct prune *prune, size_t first)
{
	struct archive *archive = &prune->archive;
	struct check check = { .archive = archive, .progress.ctl = prune->ctl };
	json_t *damaged = json_object();
	size_t expected = 0;

	for (size_t n = first; archive_name(archive, n); n++) {
		if (n >= expected)
			expected = archive_expect_roots(archive, n);
		if (!check_snapshot(&check, archive_name(archive, n)))
			field_set(damaged, archive_name(archive, n),
				  json_true());
	}
	return damaged;
}

/*
 * For --drop-damaged. The newest snapshot stays, as a running backup builds on
 * it, and it must be whole, as a prune ends the search for lost packs.
 */
static bool choose_with_damaged(struct prune *prune)
{
	struct archive *archive = &prune->archive;
	const char *newest =
		archive_name(archive, json_array_size(archive->snapshots) - 1);
	json_t *damaged = walk_snapshots(prune, 0);
	bool good;

	unmark_used(&archive->blobs);
	if (json_object_get(damaged, newest)) {
		json_decref(damaged);
		return tell("the newest snapshot is damaged, so nothing was "
			    "deleted; take a backup first");
	}
	damaged = set_aside(archive, damaged);
	good = choose_dropped(prune);
	prune->dropped += json_array_size(damaged);
	json_array_extend(damaged, archive->snapshots);
	json_decref(archive->snapshots);
	archive->snapshots = damaged;
	return good;
}

/* A snapshot that cannot be walked would leave blobs that it needs unmarked. */
static bool mark(struct prune *prune)
{
	json_t *damaged = walk_snapshots(prune, prune->dropped);
	size_t count = json_object_size(damaged);

	json_decref(damaged);
	return count == 0 ||
	       tell("%zu snapshot(s) that would be kept are damaged, so "
		    "nothing was deleted. Replace the files from another copy; "
		    "or, if the snapshots are junk or beyond repair, run "
		    "`murderctl backup prune` once with --drop-damaged",
		    count);
}

/* ---- packs ---- */

static bool is_used(const struct pack *pack, uint32_t number)
{
	return pack->marks && (pack->marks[number] & CHECK_USED);
}

static bool is_intact(struct blobs *blobs, const struct blob *blob)
{
	return blob_read(blobs, blob, NULL, NULL);
}

typedef bool blob_visit(struct blobs *blobs, const struct blob *blob);

/* Adds up the sizes of the used blobs. `visit` may be NULL. */
static bool visit_used(struct prune *prune, struct pack *pack,
		       blob_visit *visit, uint64_t *bytes_r)
{
	struct blob blob;

	*bytes_r = 0;
	for (uint32_t i = 0; i < pack->count; i++) {
		if (!is_used(pack, i))
			continue;
		if (!blob_at(&prune->archive.blobs, pack, i, &blob) ||
		    (visit && !visit(&prune->archive.blobs, &blob)))
			return tell("%s is damaged%s", buf_cstr(&pack->path),
				    visit == check_copy_blob
					    ? ""
					    : "; nothing was deleted");
		*bytes_r += blob.entry.size;
	}
	return !prune->archive.blobs.failed;
}

static bool any_is_used(const struct pack *pack)
{
	for (uint32_t i = 0; i < pack->count; i++)
		if (is_used(pack, i))
			return true;
	return false;
}

static void condemn(struct prune *prune, struct pack *pack, uint64_t stays)
{
	json_object_set_new(prune->packs, pack_name(pack), json_true());
	prune->freed += pack->size - stays;
}

static bool is_small(const struct pack *pack)
{
	return pack->size < TUNED(pack_bytes, BLOBS_PACK_BYTES) / SMALL_SHARE &&
	       pack->count < PACK_BLOBS_MAX / SMALL_SHARE;
}

/* A snapshot a minute leaves thousands a day. */
static bool has_many_small(const struct blobs *blobs)
{
	uint32_t count = 0;

	for (uint32_t i = 0; i < blobs->pack_count; i++)
		count += is_small(blobs->packs[i]);
	return count >= SMALL_PACKS_MIN;
}

static bool must_go(const struct prune *prune, struct pack *pack,
		    uint64_t waste)
{
	if (pack->condemned || pack->from_spare ||
	    (prune->merges && is_small(pack)) ||
	    json_object_get(prune->marked, pack_name(pack)))
		return true;
	return waste > 0 &&
	       (prune->compact || waste * 100 > pack->content * WASTE_PERCENT);
}

/*
 * A bucket gets all copies before it loses a pack. They may take half of its
 * room: the rest is for errors of this estimate and for a running backup.
 */
static bool reserve_room(struct prune *prune, const struct pack *pack,
			 uint64_t stays)
{
	double copies =
		(double)stays / (double)TUNED(pack_bytes, BLOBS_PACK_BYTES) +
		(double)pack->count / PACK_BLOBS_MAX;

	if (!prune->archive.ledger || pack->condemned || !any_is_used(pack))
		return true;
	if (prune->copies + copies >
	    (double)blobs_room(&prune->archive.blobs) / 2) {
		prune->put_off++;
		return false;
	}
	prune->copies += copies;
	return true;
}

static bool plan_pack(struct prune *prune, struct pack *pack)
{
	uint64_t stays;
	uint64_t used;

	/* A backup that is still running may have written it. */
	if (prune->archive.ledger && !prune->compact && !pack->listed &&
	    !pack->condemned && !pack->from_spare && !any_is_used(pack))
		return true;
	pack->listed = true;
	if (!visit_used(prune, pack, NULL, &used))
		return false;
	if (pack->gone || !must_go(prune, pack, pack->content - used))
		return true;
	stays = used == 0 ? 0
			  : (uint64_t)((double)pack->size * (double)used /
				       (double)pack->content);
	if (!reserve_room(prune, pack, stays))
		return true;
	if (prune->dry || prune->archive.ledger || !any_is_used(pack)) {
		condemn(prune, pack, stays);
		return true;
	}
	prune->wasteful[prune->wasteful_count++] =
		(struct wasteful){ pack, stays };
	return visit_used(prune, pack, is_intact, &used);
}

static int by_what_stays(const void *a, const void *b)
{
	const struct wasteful *left = a;
	const struct wasteful *right = b;

	return (left->stays > right->stays) - (left->stays < right->stays);
}

static bool plan_packs(struct prune *prune)
{
	const struct blobs *blobs = &prune->archive.blobs;

	prune->old_count = blobs->pack_count;
	prune->merges = (prune->thin_ms > 0 || prune->archive.ledger) &&
			has_many_small(blobs);
	if (prune->archive.ledger)
		prune->marked = heal_marked(&prune->archive);
	prune->wasteful =
		mem_zalloc(prune->old_count + 1, sizeof(*prune->wasteful));
	for (uint32_t i = 0; i < prune->old_count; i++) {
		ctl_draw_progress(prune->ctl, i, prune->old_count,
				  "checking packs");
		if (!plan_pack(prune, blobs->packs[i]))
			return false;
	}
	qsort(prune->wasteful, prune->wasteful_count, sizeof(*prune->wasteful),
	      by_what_stays);
	return true;
}

static bool delete_condemned(struct prune *prune)
{
	struct blobs *blobs = &prune->archive.blobs;

	if (!blobs_seal(blobs))
		return false;
	/* An interrupted run may have left the same copy, which was unused. */
	for (uint32_t i = prune->old_count; i < blobs->pack_count; i++)
		json_object_del(prune->packs, pack_name(blobs->packs[i]));
	return archive_drop(&prune->archive, prune->dropped, prune->packs);
}

/*
 * Rewrites one pack, and further ones that fit into half of what is freed, or
 * that are merged with it.
 */
static bool rewrite_some(struct prune *prune, uint32_t *next)
{
	uint64_t room = prune->freed / 2;
	uint64_t copied = 0;
	uint64_t used;

	do {
		const struct wasteful *one = &prune->wasteful[*next];

		ctl_draw_progress(prune->ctl, *next, prune->wasteful_count,
				  "rewriting packs");
		if (!visit_used(prune, one->pack, check_copy_blob, &used))
			return false;
		condemn(prune, one->pack, one->stays);
		copied += one->stays;
	} while (++*next < prune->wasteful_count &&
		 (copied + prune->wasteful[*next].stays <= room ||
		  (prune->merges && copied < BLOBS_PACK_BYTES &&
		   is_small(prune->wasteful[*next].pack))));
	return delete_condemned(prune);
}

static bool prune_packs(struct prune *prune)
{
	if (prune->archive.ledger)
		return sweep_bucket(prune->ctl, &prune->archive, prune->dropped,
				    prune->packs);
	if (!archive_drop_partial(&prune->archive) || !delete_condemned(prune))
		return false;
	for (uint32_t next = 0; next < prune->wasteful_count;) {
		uint32_t first = next;

		if (!rewrite_some(prune, &next))
			return tell("the old snapshots are deleted, but not "
				    "all of their space is freed "
				    "(packs left to rewrite: %u); run prune "
				    "again with at least %llu MiB free",
				    prune->wasteful_count - first,
				    (unsigned long long)(prune->wasteful[first]
								 .stays >>
							 20) +
					    2);
	}
	if (prune->wasteful_count > 0)
		archive_update_lookup(&prune->archive, false);
	if (!archive_make_spares(&prune->archive, true))
		(void)tell("warning: the next backup adds that spare");
	return true;
}

/* ---- the command ---- */

#define KEPT "{#kept|snapshot stays|snapshots stay}"

static void report(const struct prune *prune)
{
	size_t count = json_array_size(prune->archive.snapshots);
	json_t *dropped = json_array();
	json_t *result = FIELDS("dropped", dropped, "kept",
				count - prune->dropped, "freed", prune->freed);

	if (prune->put_off > 0)
		field_set(result, "packs_left", json_integer(prune->put_off));
	ctl_end_progress(prune->ctl);
	for (size_t i = 0; i < prune->dropped; i++)
		field_append(dropped, archive_name(&prune->archive, i));
	if (prune->ctl->json)
		ctl_print_json(result);
	else if (prune->dry)
		ctl_show(result, "{each dropped}would drop {value}\n{end}" KEPT
				 "; would free about {size:freed}\n");
	else
		ctl_show(result, "{each dropped}dropped {value}\n{end}" KEPT
				 "; freed about {size:freed}\n");
	json_decref(result);
}

/* A dry run only warns, as its failure would prevent the real one. */
static bool report_put_off(const struct prune *prune)
{
	if (prune->put_off == 0)
		return true;
	(void)fflush(stdout);
	(void)tell("%sthe bucket is too near its limit of packs to free all "
		   "the space at once (packs left to rewrite: %u); %s",
		   prune->dry ? "warning: " : "", prune->put_off,
		   prune->dry ? "it will take more than one prune"
			      : "run prune again");
	return prune->dry;
}

static void report_denial(const struct prune *prune)
{
	json_t *result = FIELDS("denied", json_true());

	(void)tell("these credentials cannot delete, so nothing was changed. "
		   "Run prune on another machine, with credentials that can");
	if (prune->ctl->json)
		ctl_print_json(result);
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
	good = archive_open(&prune.archive, ctl, line->args[0], line,
			    prune.dry ? ARCHIVE_READ : ARCHIVE_PRUNE) &&
	       archive_choose(&prune.archive, NULL) && may_prune(&prune) &&
	       (prune.drops_damaged ? choose_with_damaged(&prune)
				    : choose_dropped(&prune));
	good = good && mark(&prune) && plan_packs(&prune) &&
	       (prune.dry || prune_packs(&prune));
	if (good)
		report(&prune);
	good = good && report_put_off(&prune);
	if (prune.archive.may_not_delete)
		report_denial(&prune);
	if (good && prune.dropped > 0)
		ctl_would(ctl, "delete %zu snapshot%s", prune.dropped,
			  prune.dropped == 1 ? "" : "s");
	else if (good)
		ctl_would_keep_all(ctl);
	json_decref(prune.packs);
	json_decref(prune.marked);
	json_decref(prune.others.reserved);
	json_decref(prune.others.ousted);
	mem_free(prune.wasteful);
	archive_close(&prune.archive);
	return good ? CTL_DONE : CTL_NOT_DONE;
}
