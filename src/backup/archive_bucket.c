/*
 * A backup that has the format of a bucket, with a ledger (archive_private.h).
 */
#include "base/fault.h"
#include "backup/archive_private.h"
#include "backup/bucket/ledger_files.h"
#include "backup/bucket/remote.h"
#include "backup/heal.h"
#include "backup/moment.h"
#include "backup/tell.h"

#define FORMAT_BUCKET FORMAT_PREFIX "2, encrypted, for a bucket\n"
#define MISDATED_MS HOUR_MS

/* A writer loads all again to forget so many, if they outnumber the rest. */
#define GONE_PACKS_MAX 4096

/* ---- the format ---- */

static void add_bucket_format(const struct archive *archive, struct buf *out)
{
	buf_add_str(out, FORMAT_BUCKET);
	cipher_add_fingerprint(archive->cipher, out);
	buf_add_octet(out, '\n');
}

static bool is_own_format(struct archive *archive, struct slice text)
{
	struct buf own = { 0 };
	bool is;

	if (archive->cipher)
		add_bucket_format(archive, &own);
	is = archive->cipher && slice_eq(text, buf_slice(&own));
	buf_fini(&own);
	return is;
}

static bool refuse_format(struct archive *archive, struct slice text)
{
	if (slice_has_prefix(text, SLICE_LIT(FORMAT_BUCKET)))
		return tell("%s is encrypted%s; give its key with --key-file",
			    archive->path,
			    archive->cipher ? " with another key" : "");
	return tell("%s has a copy of a backup directory, or a format that "
		    "this release does not know; download it, or use a newer "
		    "release",
		    archive->path);
}

static bool write_format(struct archive *archive)
{
	struct buf text = { 0 };
	bool good;

	add_bucket_format(archive, &text);
	good = storage_write(archive->storage, STORAGE_FORMAT,
			     buf_slice(&text));
	buf_fini(&text);
	return good;
}

static bool create_bucket_format(struct archive *archive)
{
	if (storage_is_empty(archive->storage))
		return write_format(archive);
	if (!archive->storage->failed)
		(void)tell("%s is neither empty nor a backup; choose another "
			   "prefix",
			   archive->path);
	return false;
}

/* The snapshots have shown the key and the format. Only prune may delete. */
static bool bear_bad_format(struct archive *archive, enum archive_use use,
			    bool is_missing)
{
	const bool renews =
		use == ARCHIVE_PRUNE || (use == ARCHIVE_ADD && is_missing);

	if (!archive->has_bad_format)
		(void)tell("warning: %s/" STORAGE_FORMAT " is %s; %s",
			   archive->path, is_missing ? "missing" : "damaged",
			   renews ? "it is written again"
			   : archive->storage->is_bucket
				   ? "`murderctl backup prune` replaces it"
				   : "no restore needs it");
	archive->has_bad_format = archive->storage->lacks_format = !renews;
	if (!renews)
		return true;
	if (is_missing ||
	    storage_remove_one(archive->storage, "", STORAGE_FORMAT))
		return write_format(archive);
	archive->may_not_delete = archive->storage->denied;
	return false;
}

static bool read_format(struct archive *archive, enum archive_use use)
{
	struct storage *storage = archive->storage;
	struct buf text = { 0 };
	enum err err = storage_load(storage, STORAGE_FORMAT, &text);
	bool good = !err && is_own_format(archive, buf_slice(&text));
	bool is_known;

	storage->lacks_format = !good;
	is_known = !good && archive->cipher &&
		   ledger_knows_format(storage, archive->cipher);
	storage->lacks_format = false;
	archive->is_absent =
		err == ERR_NOTFOUND && !is_known && !storage->failed;
	archive->has_bad_format &= !good;
	if (is_known)
		good = bear_bad_format(archive, use, err == ERR_NOTFOUND);
	else if (archive->is_absent && use == ARCHIVE_ADD)
		good = create_bucket_format(archive);
	else if (!good && !storage->failed)
		good = err ? tell("%s is not a backup: it has no file "
				  "\"format\"",
				  archive->path)
			   : refuse_format(archive, buf_slice(&text));
	buf_fini(&text);
	return good;
}

bool archive_has_bucket_format(struct archive *archive)
{
	struct buf text = { 0 };
	bool has =
		archive->storage->is_bucket ||
		(!storage_load(archive->storage, STORAGE_FORMAT, &text) &&
		 slice_has_prefix(buf_slice(&text), SLICE_LIT(FORMAT_BUCKET)));

	buf_clear(&text);
	/* A download has no inventory, and its `format` may be damaged. */
	has = has || (archive->cipher &&
		      storage_load(archive->storage, INVENTORY_FILE, &text) ==
			      ERR_NOTFOUND &&
		      ledger_knows_format(archive->storage, archive->cipher));
	buf_fini(&text);
	return has;
}

/* ---- opening ---- */

bool archive_survey(struct archive *archive)
{
	struct ledger *ledger = archive->ledger;
	json_t *named = archive->complete ? NULL : json_copy(ledger->missing);
	json_t *lost = json_copy(ledger->lost);
	json_t *set;

	if (!ledger_survey(ledger)) {
		json_decref(named);
		json_decref(lost);
		return false;
	}
	/* A later pack may have the copy of a blob that is in use. */
	archive->blobs.puts_off = false;
	set = json_object();
	FIELD_EACH_KEY (ledger->snapshots, it)
		if (archive_is_snapshot(json_object_iter_key(it)))
			field_set(set, json_object_iter_key(it), json_true());
	archive_set_snapshots(archive, set);
	archive->surveys = ledger->surveys;
	archive->gone = blobs_count_gone(&archive->blobs);
	/* Model step K2. */
	archive->complete = ledger_knows_losses(ledger, archive_last(archive));
	FIELD_EACH_KEY (ledger->missing, it)
		if (!archive->complete &&
		    !json_object_get(named, json_object_iter_key(it)))
			(void)tell("%s/" BLOBS_FOLDER
				   "%s is missing or damaged",
				   archive->path, json_object_iter_key(it));
	FIELD_EACH_KEY (ledger->lost, it)
		if (!json_object_get(lost, json_object_iter_key(it)))
			(void)tell("warning: the snapshot %s is missing from "
				   "%s, and was not pruned",
				   json_object_iter_key(it), archive->path);
	json_decref(named);
	json_decref(lost);
	archive->last_listed = true;
	return true;
}

static void add_count(struct buf *out, size_t count, const char *what)
{
	if (count > 0)
		buf_printf(out, "%s%zu %s", out->len ? ", " : "", count, what);
}

void archive_describe_damage(struct archive *archive, struct buf *out)
{
	const struct ledger *ledger = archive->ledger;
	size_t snapshots = 0;
	size_t packs = 0;
	const json_t *name;

	if (!ledger)
		return;
	FIELD_EACH (archive->snapshots, name)
		snapshots +=
			ledger_is_damaged(ledger, json_string_value(name)) ||
			storage_is_archived(json_object_get(
				ledger->snapshots, json_string_value(name)));
	FIELD_EACH_KEY (archive->damaged, it) {
		const struct pack *pack =
			remote_pack(&archive->blobs, json_object_iter_key(it));

		packs += pack && !pack->gone;
	}
	add_count(out, json_object_size(ledger->missing),
		  "pack(s) missing, archived or unreadable");
	add_count(out, packs, "pack(s) damaged");
	add_count(out, json_object_size(ledger->lost), "snapshot(s) missing");
	add_count(out, snapshots, "snapshot(s) damaged or archived");
	add_count(out,
		  ledger_count_bad_records(ledger) + archive->has_bad_format,
		  "other file(s) missing or damaged");
}

static void open_ledger(struct archive *archive, enum archive_use use)
{
	struct blobs *blobs = use == ARCHIVE_LIST ? NULL : &archive->blobs;

	if (blobs) {
		blobs_open_remote(blobs, archive->storage, archive->cipher);
		blobs->ctl = archive->ctl;
		blobs->adds = use == ARCHIVE_ADD;
		blobs->puts_off = blobs->adds && archive->stays_open;
		blobs->expects_losses = blobs->adds || use == ARCHIVE_PRUNE;
	}
	archive->ledger = ledger_new(archive->storage, archive->cipher, blobs,
				     use == ARCHIVE_PRUNE);
}

/* No other command reads the file "probe". */
static bool probe(struct storage *storage)
{
	const struct storage_query query = { .folder = "", .prefix = "probe" };
	json_t *files = storage_list(storage, &query);

	json_decref(files);
	return !storage->failed &&
	       storage_write(storage, "probe", SLICE_LIT("probe\n"));
}

static bool open_bucket(struct archive *archive, enum archive_use use)
{
	struct storage *storage = archive->storage;

	if (!storage->is_bucket && (use == ARCHIVE_ADD || use == ARCHIVE_PRUNE))
		return tell("%s is a copy of a bucket, and can only be read",
			    archive->path);
	storage->handles_failure = true;
	if (!read_format(archive, use))
		return false;
	if (use == ARCHIVE_PROBE)
		return probe(storage);
	archive->is_layered = true;
	open_ledger(archive, use);
	/* It should not download all indexes before it finds that out. */
	if (use == ARCHIVE_PRUNE && !ledger_may_delete(archive->ledger)) {
		archive->may_not_delete = storage->denied;
		return false;
	}
	storage->handles_failure = use == ARCHIVE_ADD;
	if (archive->stays_open)
		archive->marks = heal_list_all(archive);
	return archive_survey(archive);
}

/* ---- snapshots ---- */

static bool has_snapshot(struct archive *archive, const char *name)
{
	return json_object_get(archive->ledger->snapshots, name) != NULL;
}

static json_t *peek(struct archive *archive, const char *name)
{
	return ledger_summary(archive->ledger, name);
}

static bool add(struct archive *archive, const char *name,
		const json_t *summary)
{
	if (!ledger_add(archive->ledger, name, summary, archive_last(archive)))
		return false;
	field_append(archive->snapshots, json_string(name));
	return true;
}

/* ---- a writer that stays open ---- */

static bool wake(struct archive *archive)
{
	blobs_restart(&archive->blobs);
	return true;
}

/* `verify` or another writer has found damage, so no cache is to be trusted. */
static bool has_same_marks(struct archive *archive)
{
	json_t *marks = heal_list_all(archive);

	if (!marks)
		return false;
	if (archive->marks && !ledger_has_all(archive->marks, marks))
		archive_distrust(archive);
	json_decref(archive->marks);
	archive->marks = marks;
	return !archive->is_distrusted;
}

static bool is_current(struct archive *archive)
{
	return has_same_marks(archive) &&
	       archive->surveys == archive->ledger->surveys &&
	       archive->gone == blobs_count_gone(&archive->blobs) &&
	       ledger_is_current(archive->ledger, archive_last(archive));
}

static bool reload(struct archive *archive)
{
	uint32_t gone = blobs_count_gone(&archive->blobs);

	(void)has_same_marks(archive);
	if (archive->is_distrusted ||
	    (gone > TUNED(backup_gone, GONE_PACKS_MAX) &&
	     (gone > archive->blobs.pack_count / 2 ||
	      archive->blobs.pack_count > BLOBS_ADDING_PACKS_MAX / 10 * 9))) {
		archive->is_distrusted = false;
		ledger_free(&archive->ledger);
		archive_forget_blobs(archive);
		open_ledger(archive, ARCHIVE_ADD);
	}
	return read_format(archive, ARCHIVE_ADD) && archive_survey(archive);
}

const struct archive_kind archive_bucket = {
	.open = open_bucket,
	.has = has_snapshot,
	.peek = peek,
	.add = add,
	.wake = wake,
	.is_current = is_current,
	.reload = reload,
};

/* ---- the store's dates ---- */

uint64_t archive_stored_ms(const struct archive *archive, const char *name)
{
	if (!archive->storage->is_bucket)
		return 0;
	return storage_stored_ms(
		json_object_get(archive->ledger->snapshots, name));
}

bool archive_is_misdated(const struct archive *archive, const char *name)
{
	uint64_t stored_ms = archive_stored_ms(archive, name);
	uint64_t named_ms;

	return stored_ms != 0 && moment_of_name(name, &named_ms) &&
	       (stored_ms > named_ms + MISDATED_MS ||
		named_ms > stored_ms + MISDATED_MS);
}
