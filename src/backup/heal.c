/*
 * Replaces damaged packs (heal.h).
 */
#include "backup/heal.h"

#include "base/mem.h"
#include "backup/bucket/remote.h"
#include "backup/moment.h"
#include "io/clock.h"
#include "server/admin/backup/fields.h"

#define HEAL_FOLDER "damaged/"
#define MARK_SUFFIX ".damaged"

/* In a bucket, the marks can be listed without all the packs. */
static const char *marks_folder(const struct archive *archive)
{
	return archive->blobs.remote ? HEAL_FOLDER : BLOBS_FOLDER;
}

bool heal_set_mark(struct archive *archive, const char *pack, bool damaged)
{
	struct storage *storage = archive->storage;
	const struct storage before = *storage;
	struct buf name = { 0 };
	bool good;

	buf_printf(&name, "%s%s" MARK_SUFFIX, marks_folder(archive), pack);
	storage->handles_failure = true;
	storage->failed = false; /* in a writer's last attempt */
	good = damaged ? storage_write(storage, buf_cstr(&name), SLICE_LIT(""))
		       : storage_remove_one(storage, "", buf_cstr(&name));
	*storage = before;
	buf_fini(&name);
	return good;
}

void heal_unmark(struct archive *archive, const char *pack)
{
	(void)heal_set_mark(archive, pack, false);
}

/* An alarm is the mark of no pack. */
void heal_raise_alarm(struct archive *archive)
{
	struct buf name = { 0 };

	moment_name(clock_wall_ms(io_clock()), &name);
	if (archive->storage->is_bucket)
		(void)heal_set_mark(archive, buf_cstr(&name), true);
	buf_fini(&name);
}

json_t *heal_list_all(struct archive *archive)
{
	return storage_list(archive->storage,
			    &(struct storage_query){ .folder = HEAL_FOLDER });
}

void heal_drop_alarms(struct archive *archive)
{
	json_t *marks = heal_list_all(archive);

	FIELD_EACH_KEY (marks, it) {
		const char *mark = json_object_iter_key(it);

		if (!slice_has_suffix(slice_str(mark),
				      SLICE_LIT(BLOBS_SUFFIX MARK_SUFFIX)))
			(void)!storage_remove_one(archive->storage, HEAL_FOLDER,
						  mark);
	}
	json_decref(marks);
}

json_t *heal_marked(struct archive *archive)
{
	const struct storage_query query = { .folder = marks_folder(archive),
					     .suffix =
						     BLOBS_SUFFIX MARK_SUFFIX };
	json_t *marks = storage_list(archive->storage, &query);
	json_t *packs = json_object();

	FIELD_EACH_KEY (marks, it) {
		const char *mark = json_object_iter_key(it);
		char *name = mem_dup(mark, strlen(mark) - strlen(MARK_SUFFIX));

		json_object_set_new(packs, name, json_true());
		mem_free(name);
	}
	json_decref(marks);
	return packs;
}

bool heal_any_marked(struct archive *archive)
{
	json_t *marked = heal_marked(archive);
	bool any = json_object_size(marked) > 0;

	json_decref(marked);
	return any;
}

bool heal_mark(struct archive *archive, const json_t *intact)
{
	const struct storage_query query = { .folder = BLOBS_FOLDER,
					     .suffix = BLOBS_SUFFIX };
	json_t *files = storage_list(archive->storage, &query);
	json_t *marked = heal_marked(archive);
	bool good = true;

	FIELD_EACH_KEY (files, it) {
		const char *name = json_object_iter_key(it);
		bool is_marked = json_object_get(marked, name) != NULL;

		if (archive->ledger && !remote_has_seen(&archive->blobs, name))
			continue;
		if (json_object_get(intact, name)) {
			if (is_marked)
				heal_unmark(archive, name);
		} else if (!is_marked && !heal_set_mark(archive, name, true)) {
			good = tell("warning: the next backup may not know of "
				    "this damage; verify again with permission "
				    "to write");
		}
	}
	json_decref(marked);
	json_decref(files);
	return good;
}

static void keep_first_byte(void *arg, struct slice bytes)
{
	int *first = arg;

	if (*first < 0)
		*first = bytes.data[0];
}

/* Every document is a JSON object or array. */
static bool starts_with_body(struct blobs *blobs, struct pack *pack)
{
	struct blob blob;
	int first = -1;

	return pack->count > 0 && blob_at(blobs, pack, 0, &blob) &&
	       blob_read(blobs, &blob, keep_first_byte, &first) &&
	       first != '{' && first != '[';
}

/*
 * A new snapshot refers to old documents without loading them, and one of them
 * can stand for all mail of a user.
 */
static void verify_documents(struct archive *archive, struct pack *pack,
			     json_t *marked)
{
	if (!pack->only_bodies)
		pack->only_bodies = starts_with_body(&archive->blobs, pack);
	if (pack->only_bodies || pack_is_intact(&archive->blobs, pack))
		return;
	(void)tell("warning: %s is damaged; run `murderctl backup verify` to "
		   "check the other files",
		   buf_cstr(&pack->path));
	json_object_set_new(marked, pack_name(pack), json_true());
	/* For prune. A failure is printed, and this backup needs no file. */
	(void)heal_set_mark(archive, pack_name(pack), true);
}

void heal_begin(const struct ctl *ctl, struct archive *archive)
{
	struct blobs *blobs = &archive->blobs;
	json_t *marked = heal_marked(archive);
	struct blob blob;

	if (json_object_size(marked) > 0)
		blobs->failed |= !remote_read_all(blobs);
	for (uint32_t i = 0; i < blobs->pack_count; i++) {
		struct pack *pack = blobs->packs[i];

		ctl_draw_progress(ctl, i, blobs->pack_count, "checking packs");
		tell_beat();
		/* It would download all documents at every start. */
		if (!blobs->remote && !json_object_get(marked, pack_name(pack)))
			verify_documents(archive, pack, marked);
		if (pack->gone || !json_object_get(marked, pack_name(pack)))
			continue;
		pack->hidden = CHECK_BAD;
		for (uint32_t n = 0; n < pack->count; n++)
			if (!blob_at(blobs, pack, n, &blob) ||
			    !check_blob(blobs, &blob))
				archive->complete = false;
	}
	ctl_end_progress(ctl);
	json_decref(archive->damaged);
	archive->damaged = marked;
}

/* Also marks the blobs that they use. */
static bool snapshots_are_whole(const struct ctl *ctl, struct archive *archive)
{
	struct check check = { .archive = archive, .progress.ctl = ctl };
	const json_t *name;
	bool whole = true;

	FIELD_EACH (archive->snapshots, name)
		whole &= check_snapshot(&check, json_string_value(name));
	ctl_end_progress(ctl);
	return whole;
}

static bool copy_used(struct blobs *blobs, const json_t *marked)
{
	uint32_t count = blobs->pack_count;
	struct blob blob;

	for (uint32_t i = 0; i < count; i++) {
		struct pack *pack = blobs->packs[i];

		if (!json_object_get(marked, pack_name(pack)))
			continue;
		for (uint32_t n = 0; n < pack->count; n++)
			if (!blob_at(blobs, pack, n, &blob) ||
			    ((*blob_marks(&blob) & CHECK_USED) &&
			     !check_copy_blob(blobs, &blob)))
				return false;
	}
	return blobs_seal(blobs);
}

/* A new pack with the same blobs has the same name, and took the file's place.
 */
static void unmark_intact(struct archive *archive, json_t *marked)
{
	for (uint32_t i = 0; i < archive->blobs.pack_count; i++) {
		struct pack *pack = archive->blobs.packs[i];

		if (json_object_get(marked, pack_name(pack)) &&
		    (!pack->hidden || pack_is_intact(&archive->blobs, pack))) {
			json_object_del(marked, pack_name(pack));
			heal_unmark(archive, pack_name(pack));
		}
	}
}

static bool drop_marked(const struct ctl *ctl, struct archive *archive,
			json_t *marked)
{
	if (!snapshots_are_whole(ctl, archive) ||
	    !archive_lock_alone(archive) || !copy_used(&archive->blobs, marked))
		return false;
	unmark_intact(archive, marked);
	if (!archive_drop(archive, 0, marked))
		return false;
	FIELD_EACH_KEY (marked, it)
		heal_unmark(archive, json_object_iter_key(it));
	return true;
}

void heal_finish(const struct ctl *ctl, struct archive *archive)
{
	json_t *marked = archive->damaged;

	if (!archive->ledger)
		unmark_intact(archive, marked);
	if (json_object_size(marked) > 0 &&
	    (archive->ledger || !drop_marked(ctl, archive, marked)))
		(void)tell("warning: the new snapshot is whole, but damaged "
			   "files remain in %s; see `murderctl backup verify`",
			   archive->path);
}
