/*
 * The state of a backup in a bucket (ledger.h).
 *
 *   pending/NAME.RANDOM.json   the snapshot's file, in advance
 *   notices/TIME.RANDOM.json   {"condemned":[PACK...], "packs":[PACK...],
 *                              "bodies":NUMBER, "replaces":[FILE...]}
 *   snapshots/NAME.json        has "ledger": {"notices":[FILE...],
 *                              "packs":[PACK...], "bodies":NUMBER,
 *                              "losses":NUMBER, "base":NAME, "read_back":{...}}
 *
 * A notice lists the packs that stay. Each snapshot lists the packs that were
 * added since the one before, and has a digest of all those that are missing.
 * The first "bodies" packs of a list have no documents, and "body_bytes" is
 * the sum of their sizes.
 * test/model/prune.pml is the model.
 */
#include "backup/bucket/ledger.h"

#include "base/fault.h"
#include "base/mem.h"
#include "base/pack.h"
#include "base/time_units.h"
#include "backup/bucket/census.h"
#include "backup/bucket/ledger_files.h"
#include "backup/bucket/remote.h"
#include "backup/bucket/rescue.h"
#include "backup/tell.h"
#include "io/clock.h"
#include "server/admin/backup/fields.h"

#define LEDGER_NOTICES "notices/"
#define PENDING "pending/"

/* A snapshot follows its announcement within the first; prune waits longer. */
#define ANNOUNCED_MS DAY_MS
#define ABANDONED_MS (7 * DAY_MS)

#define SURVEYS_MAX 8 /* in a row, each overtaken by a prune */

#define LAGS                                                               \
	"it does not list a file that it has just stored; backups need a " \
	"store whose listings are strongly consistent"

struct ledger *ledger_new(struct storage *storage, const struct cipher *cipher,
			  struct blobs *blobs, bool prunes)
{
	struct ledger *ledger = mem_alloc(sizeof(*ledger));

	*ledger = (struct ledger){ .snapshots = json_object(),
				   .missing = json_object(),
				   .lost = json_object(),
				   .censuses = json_object(),
				   .pending = prunes ? json_object() : NULL,
				   .storage = storage,
				   .cipher = cipher,
				   .blobs = blobs,
				   .texts = json_object(),
				   .notices = json_object() };
	return ledger;
}

void ledger_free(struct ledger **ledgerp)
{
	struct ledger *ledger = *ledgerp;

	if (!ledger)
		return;
	json_decref(ledger->snapshots);
	json_decref(ledger->missing);
	json_decref(ledger->lost);
	json_decref(ledger->censuses);
	json_decref(ledger->read_back);
	json_decref(ledger->pending);
	json_decref(ledger->texts);
	json_decref(ledger->notices);
	json_decref(ledger->applied);
	json_decref(ledger->old_notices);
	mem_free(ledger);
	*ledgerp = NULL;
}

/* ---- sets of names ---- */

static void replace(json_t **place, json_t *value)
{
	json_decref(*place);
	*place = value;
}

static json_t *keys_of(json_t *set)
{
	json_t *names = json_array();

	FIELD_EACH_KEY (set, it)
		field_append(names, json_object_iter_key(it));
	return names;
}

json_t *ledger_summary(const struct ledger *ledger, const char *name)
{
	json_t *summary = ledger_parse(ledger->texts, name);

	json_object_del(summary, "ledger");
	return summary;
}

/* ---- the survey ---- */

/* False also after a failure. */
static bool knows_notices(struct ledger *ledger)
{
	json_t *names = ledger_list_folder(ledger, LEDGER_NOTICES);
	bool knows = names && ledger_has_all(ledger->notices, names) &&
		     (json_object_size(names) > 0 ||
		      json_object_size(ledger->notices) == 0);

	json_decref(names);
	return knows;
}

static bool read_snapshots(struct ledger *ledger)
{
	json_t *names = ledger_list_folder(ledger, LEDGER_SNAPSHOTS);

	if (!names)
		return false;
	replace(&ledger->snapshots, names);
	ledger_forget_others(ledger->texts, names);
	return ledger_load(ledger, LEDGER_SNAPSHOTS, names, ledger->texts);
}

/* The snapshot of this announcement is a key of `snapshots`. */
static bool is_fulfilled(const json_t *snapshots, const char *pending)
{
	const char *dot = strrchr(pending, '.');
	char *name = mem_dup(pending, dot ? (size_t)(dot - pending) : 0);
	bool stored = json_object_get(snapshots, name) != NULL;

	mem_free(name);
	return stored;
}

/* After the snapshots: a base may be dropped once its heir is announced. */
static bool read_pending(struct ledger *ledger)
{
	json_t *names = ledger_list_folder(ledger, PENDING);

	if (!names)
		return false;
	json_object_clear(ledger->pending);
	FIELD_EACH_KEY (names, it)
		if (!is_fulfilled(ledger->snapshots, json_object_iter_key(it)))
			json_object_set(ledger->pending,
					json_object_iter_key(it),
					json_object_iter_value(it));
	json_decref(names);
	return ledger_load(ledger, PENDING, ledger->pending, ledger->texts);
}

static bool has_each(const json_t *set, const json_t *names)
{
	const json_t *name;

	FIELD_EACH (names, name)
		if (!json_object_get(set, json_string_value(name)))
			return false;
	return json_is_array(names);
}

/*
 * Do the `notices` still name each pack that was pruned after the notices
 * `seen` were listed? Not if one of them replaces a notice that was not seen.
 */
static bool explain_all_since(json_t *notices, const json_t *seen)
{
	FIELD_EACH_KEY (notices, it)
		if (!json_object_get(seen, json_object_iter_key(it)) &&
		    !has_each(seen, json_object_get(json_object_iter_value(it),
						    "replaces")))
			return false;
	return true;
}

static void add_listed_by(struct ledger *ledger, const char *snapshot,
			  json_t *notices, json_t *listed, json_t *bases)
{
	json_t *summary = ledger_parse(ledger->texts, snapshot);
	const json_t *part = json_object_get(summary, "ledger");
	json_t *seen = json_object();

	ledger_add_all(seen, json_object_get(part, "notices"));
	if (explain_all_since(notices, seen))
		ledger_add_all(listed, json_object_get(part, "packs"));
	if (json_object_get(part, "base"))
		field_set(bases, field_string(part, "base"), json_true());
	ledger->lacks_notice |=
		json_object_size(seen) > 0 && json_object_size(notices) == 0;
	if (json_object_get(part, "read_back"))
		replace(&ledger->read_back,
			json_incref(json_object_get(part, "read_back")));
	json_decref(seen);
	json_decref(summary);
}

/*
 * As keys, the packs that a writer has seen listed. The snapshot that lists one
 * may since have been pruned, or lost together with it.
 */
static json_t *remembered_packs(const struct ledger *ledger, json_t *notices)
{
	const struct blobs *blobs = ledger->blobs;
	json_t *packs = json_object();

	if (!blobs->adds || !explain_all_since(notices, ledger->applied))
		return packs;
	json_object_update(packs, ledger->missing);
	for (uint32_t i = 0; i < blobs->pack_count; i++)
		if (blobs->packs[i]->listed && !blobs->packs[i]->condemned)
			field_set(packs, pack_name(blobs->packs[i]),
				  json_true());
	return packs;
}

static void find_missing(struct ledger *ledger, json_t *expected,
			 const json_t *condemned)
{
	json_object_clear(ledger->missing);
	FIELD_EACH_KEY (expected, it) {
		const char *name = json_object_iter_key(it);
		const struct pack *pack = remote_pack(ledger->blobs, name);

		if ((!pack || pack->gone || pack->from_spare) &&
		    !json_object_get(condemned, name))
			field_set(ledger->missing, name, json_true());
	}
}

static void set_flags(struct ledger *ledger)
{
	struct blobs *blobs = ledger->blobs;
	json_t *notices = json_object();
	json_t *condemned = json_object();
	json_t *listed = json_object();
	json_t *bases = json_object();
	json_t *position = json_incref(ledger->read_back);
	json_t *expected;

	FIELD_EACH_KEY (ledger->notices, it) {
		json_t *notice =
			ledger_parse(ledger->notices, json_object_iter_key(it));

		ledger_add_all(condemned, json_object_get(notice, "condemned"));
		ledger_add_all(listed, json_object_get(notice, "packs"));
		json_object_set_new(notices, json_object_iter_key(it),
				    notice ? notice : json_null());
	}
	ledger->lacks_notice = false;
	FIELD_EACH_KEY (ledger->snapshots, it)
		add_listed_by(ledger, json_object_iter_key(it), notices, listed,
			      bases);
	if (position) /* this writer's own is the later one */
		replace(&ledger->read_back, position);
	census_find_lost(ledger, bases, notices);
	json_decref(bases);
	expected = remembered_packs(ledger, notices);
	json_object_update(expected, listed);
	find_missing(ledger, expected, condemned);
	for (uint32_t i = 0; i < blobs->pack_count; i++) {
		struct pack *pack = blobs->packs[i];

		pack->condemned = json_object_get(condemned, pack_name(pack));
		pack->listed = json_object_get(listed, pack_name(pack));
	}
	replace(&ledger->applied, json_copy(ledger->notices));
	json_decref(expected);
	json_decref(notices);
	json_decref(condemned);
	json_decref(listed);
}

/* Of the missing packs, in any order; 0: there is none. */
static uint64_t digest_losses(const struct ledger *ledger)
{
	uint64_t digest = 0;
	struct sha256 hash;

	FIELD_EACH_KEY (ledger->missing, it) {
		struct unpack in;

		sha256(slice_str(json_object_iter_key(it)), &hash);
		in = unpack_of(sha256_slice(&hash));
		digest ^= unpack_u64(&in);
	}
	return digest >> 1; /* JSON has signed numbers */
}

bool ledger_knows_losses(const struct ledger *ledger, const char *name)
{
	json_t *file = name ? ledger_parse(ledger->texts, name) : NULL;
	bool knows = json_object_size(ledger->missing) == 0 ||
		     field_number(json_object_get(file, "ledger"), "losses") ==
			     digest_losses(ledger);

	json_decref(file);
	return knows;
}

size_t ledger_count_bad_records(const struct ledger *ledger)
{
	return ledger_count_damaged(ledger->notices) +
	       ledger_count_damaged(ledger->censuses) + ledger->lacks_notice;
}

bool ledger_is_damaged(const struct ledger *ledger, const char *name)
{
	return json_is_null(json_object_get(ledger->texts, name));
}

static void note_bodies(struct ledger *ledger, json_t *texts)
{
	FIELD_EACH_KEY (texts, it) {
		json_t *file = ledger_parse(texts, json_object_iter_key(it));
		json_t *part = texts == ledger->notices
				       ? file
				       : json_object_get(file, "ledger");

		remote_note_bodies(ledger->blobs, part);
		json_decref(file);
	}
}

static bool newest_has_losses(const struct ledger *ledger)
{
	const char *newest = "";
	json_t *file;
	bool has;

	FIELD_EACH_KEY (ledger->snapshots, it)
		if (strcmp(json_object_iter_key(it), newest) > 0)
			newest = json_object_iter_key(it);
	file = ledger_parse(ledger->texts, newest);
	has = field_number(json_object_get(file, "ledger"), "losses") != 0;
	json_decref(file);
	return has;
}

static bool read_packs(struct ledger *ledger)
{
	/* A damaged index is one of them, and must count again. */
	if (ledger->blobs->puts_off && newest_has_losses(ledger))
		ledger->blobs->puts_off = false;
	note_bodies(ledger, ledger->notices);
	note_bodies(ledger, ledger->texts);
	return remote_update(ledger->blobs);
}

/* Model step K1. */
static bool survey_once(struct ledger *ledger)
{
	if (!ledger->blobs)
		return read_snapshots(ledger);
	return ledger_read_folder(ledger, LEDGER_NOTICES, ledger->notices) &&
	       census_read(ledger) && read_snapshots(ledger) &&
	       (!ledger->pending || read_pending(ledger)) &&
	       read_packs(ledger) && knows_notices(ledger) &&
	       census_is_current(ledger);
}

bool ledger_survey(struct ledger *ledger)
{
	ledger->surveys++;
	for (unsigned n = 0; n < SURVEYS_MAX; n++) {
		bool settled = survey_once(ledger);

		if (ledger->storage->failed)
			return false;
		if (settled && ledger->blobs)
			set_flags(ledger);
		if (settled)
			return true;
	}
	return storage_fail(ledger->storage,
			    "it keeps listing files that it does not have");
}

/* ---- adding a snapshot ---- */

bool ledger_is_current(struct ledger *ledger, const char *last)
{
	json_t *names = ledger_list(
		ledger, (struct storage_query){ .folder = LEDGER_SNAPSHOTS,
						.from = last });
	bool current = json_object_get(names, last) &&
		       ledger_has_all(ledger->snapshots, names) &&
		       knows_notices(ledger);

	json_decref(names);
	return current;
}

/* Of two backups that chose the same name, at least one gives way. */
static bool announce(struct ledger *ledger, const char *name,
		     const json_t *summary)
{
	struct buf own = { 0 };
	json_t *names = NULL;
	bool good;

	buf_add_str(&own, name);
	ledger_add_random(&own);
	if (ledger_store(ledger, PENDING, buf_cstr(&own), summary, NULL))
		names = ledger_list(ledger,
				    (struct storage_query){ .folder = PENDING,
							    .prefix = name });
	good = names && (json_object_get(names, buf_cstr(&own)) ||
			 storage_fail(ledger->storage, LAGS));
	if (good && json_object_size(names) > 1)
		good = tell("another backup is adding the snapshot %s to %s; "
			    "run this one again",
			    name, ledger->storage->address);
	json_decref(names);
	buf_fini(&own);
	return good;
}

static bool is_still_stored(struct ledger *ledger, const char *name)
{
	json_t *names = ledger_list(
		ledger, (struct storage_query){ .folder = LEDGER_SNAPSHOTS,
						.prefix = name });
	bool stored = json_object_get(names, name) != NULL;

	json_decref(names);
	return stored;
}

/*
 * Ends when no notice that is listed after the last copy condemns a blob. Model
 * steps K3 and K4.
 */
static bool secure_blobs(struct ledger *ledger, const char *base)
{
	json_t *missed = json_copy(ledger->missing);
	bool good = !base || is_still_stored(ledger, base);

	for (unsigned n = 0; good; n++) {
		good = n < SURVEYS_MAX &&
		       ledger_has_all(missed, ledger->missing) &&
		       (!base || json_object_get(ledger->snapshots, base)) &&
		       rescue_blobs(ledger->blobs, BLOB_NEEDED);
		if (good && knows_notices(ledger))
			break;
		good = good && ledger_survey(ledger);
	}
	json_decref(missed);
	if (good || ledger->storage->failed)
		return good;
	return tell("files that the snapshot needs were deleted from %s while "
		    "it was taken, probably by `backup prune`; run the backup "
		    "again",
		    ledger->storage->address);
}

/* A loss that only this process knows of is listed too, for the others. */
static bool is_new(const struct ledger *ledger, struct pack *pack)
{
	return !pack->listed && !pack->condemned &&
	       (!pack->gone ||
		json_object_get(ledger->missing, pack_name(pack)));
}

/* Sets "packs" and "bodies" of a snapshot's ledger or of a notice. */
static void list_packs(const struct ledger *ledger,
		       bool (*selects)(const struct ledger *, struct pack *),
		       json_t *part)
{
	const struct blobs *blobs = ledger->blobs;
	json_t *packs = json_array();
	json_t *others = json_array();
	uint64_t body_bytes = 0;

	for (uint32_t i = 0; i < blobs->pack_count; i++) {
		struct pack *pack = blobs->packs[i];

		if (!selects(ledger, pack))
			continue;
		field_append(pack->only_bodies ? packs : others,
			     pack_name(pack));
		body_bytes += pack->only_bodies ? pack->size : 0;
	}
	field_set_number(part, "body_bytes", body_bytes);
	field_set_number(part, "bodies", json_array_size(packs));
	json_array_extend(packs, others);
	field_set(part, "packs", packs);
	json_decref(others);
}

static bool store_snapshot(struct ledger *ledger, const char *name,
			   const json_t *summary, const char *base)
{
	struct blobs *blobs = ledger->blobs;
	json_t *file = json_deep_copy(summary);
	json_t *part = FIELDS("notices", keys_of(ledger->notices), "losses",
			      digest_losses(ledger));
	bool good;

	list_packs(ledger, is_new, part);
	if (base)
		field_set(part, "base", base);
	json_object_set(part, "read_back", ledger->read_back);
	field_set(file, "ledger", part);
	good = ledger_store(ledger, LEDGER_SNAPSHOTS, name, file,
			    ledger->texts);
	json_decref(file);
	if (!good)
		return false;
	for (uint32_t i = 0; i < blobs->pack_count; i++)
		blobs->packs[i]->listed |= is_new(ledger, blobs->packs[i]);
	field_set(ledger->snapshots, name,
		  storage_entry(0, clock_wall_ms(io_clock()), false));
	return true;
}

static bool is_in_time(uint64_t began_ms)
{
	return clock_wall_ms(io_clock()) <=
		       began_ms + TUNED(backup_announced_ms, ANNOUNCED_MS) ||
	       tell("the backup was held up for more than a day, and `backup "
		    "prune` may have deleted what it needs; run it again");
}

/* Model step K5. The machine may be suspended between any two lines. */
bool ledger_add(struct ledger *ledger, const char *name, const json_t *summary,
		const char *base)
{
	uint64_t began_ms = clock_wall_ms(io_clock());

	CRASH_POINT("backup_before_announcing");
	if (!announce(ledger, name, summary) || !secure_blobs(ledger, base))
		return false;
	CRASH_POINT("backup_announced");
	return is_in_time(began_ms) &&
	       store_snapshot(ledger, name, summary, base) &&
	       is_in_time(began_ms);
}

/* ---- pruning ---- */

bool ledger_may_delete(struct ledger *ledger)
{
	return storage_remove_one(ledger->storage, PENDING, "probe");
}

/* By the store's clock. */
static uint64_t last_stored_ms(const struct ledger *ledger)
{
	uint64_t last_ms = 0;

	FIELD_EACH_KEY (ledger->snapshots, it)
		if (storage_stored_ms(json_object_iter_value(it)) > last_ms)
			last_ms = storage_stored_ms(json_object_iter_value(it));
	return last_ms;
}

/* Those of `snapshots`, and those that were abandoned by `now_ms`. */
static bool drop_pending(struct ledger *ledger, const json_t *snapshots,
			 uint64_t now_ms)
{
	json_t *pending = ledger_list_folder(ledger, PENDING);
	json_t *ended = json_object();
	bool good;

	FIELD_EACH_KEY (pending, it) {
		const char *name = json_object_iter_key(it);
		uint64_t made_ms =
			storage_stored_ms(json_object_iter_value(it));

		if (is_fulfilled(snapshots, name) ||
		    made_ms + ABANDONED_MS < now_ms)
			field_set(ended, name, json_true());
	}
	good = pending && ledger_remove_all(ledger, PENDING, ended);
	json_decref(pending);
	json_decref(ended);
	return good;
}

/* Model step K6. */
bool ledger_drop(struct ledger *ledger, json_t *names)
{
	if (!census_write(ledger, names))
		return false;
	return json_object_size(names) == 0 ||
	       (ledger_remove_all(ledger, LEDGER_SNAPSHOTS, names) &&
		drop_pending(ledger, names, 0));
}

static bool stays(const struct ledger *ledger unused_arg, struct pack *pack)
{
	return pack->listed && !pack->gone && !pack->condemned;
}

/*
 * Model steps K7 and K8. The notice tells another prune, which may have listed
 * the snapshots too early, that it can no longer trust the announcements.
 */
bool ledger_publish(struct ledger *ledger)
{
	struct blobs *blobs = ledger->blobs;
	json_t *condemned = keys_of(ledger->missing);
	json_t *notice =
		FIELDS("condemned", condemned, "replaces",
		       keys_of(ledger->notices), "census", json_true());
	struct buf name = { 0 };
	bool good;

	for (uint32_t i = 0; i < blobs->pack_count; i++) {
		struct pack *pack = blobs->packs[i];

		if (!pack->gone && pack->condemned)
			field_append(condemned, pack_name(pack));
	}
	list_packs(ledger, stays, notice);
	replace(&ledger->old_notices, json_copy(ledger->notices));
	ledger_add_new_name(&name);
	good = ledger_store(ledger, LEDGER_NOTICES, buf_cstr(&name), notice,
			    NULL);
	CRASH_POINT("prune_published");
	good = good &&
	       drop_pending(ledger, ledger->snapshots,
			    last_stored_ms(ledger)) &&
	       ledger_survey(ledger);
	if (good &&
	    !json_is_string(json_object_get(ledger->notices, buf_cstr(&name))))
		good = storage_fail(
			ledger->storage,
			"another prune has overtaken this one, or " LAGS);
	json_decref(notice);
	buf_fini(&name);
	return good;
}

/* The oldest first: a later one explains why packs of an earlier are gone. */
bool ledger_drop_old_notices(struct ledger *ledger)
{
	struct buf file = { 0 };
	bool good = true;

	FIELD_EACH_KEY (ledger->old_notices, it) {
		buf_clear(&file);
		buf_printf(&file, "%s" LEDGER_SUFFIX, json_object_iter_key(it));
		good = good &&
		       storage_remove_one(ledger->storage, LEDGER_NOTICES,
					  buf_cstr(&file));
	}
	buf_fini(&file);
	return good;
}
