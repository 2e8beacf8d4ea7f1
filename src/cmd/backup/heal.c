/*
 * Replaces damaged packs (heal.h).
 */
#include "cmd/backup/heal.h"

#include <unistd.h>

#include "cmd/backup/files.h"
#include "server/admin/backup/fields.h"

#define MARK_SUFFIX ".damaged"

static const char *mark_path(struct archive *archive, const char *pack)
{
	return arena_printf(&archive->paths, "%s/%s" MARK_SUFFIX,
			    buf_cstr(&archive->blobs.path), pack);
}

/* Their file names, as keys. */
static json_t *marked_packs(struct archive *archive)
{
	json_t *marks = directory_list(buf_cstr(&archive->blobs.path),
				       BLOBS_SUFFIX MARK_SUFFIX);
	json_t *packs = json_object();
	const json_t *mark;

	FIELD_EACH (marks, mark) {
		int len = (int)(json_string_length(mark) - strlen(MARK_SUFFIX));

		json_object_set_new(packs,
				    arena_printf(&archive->paths, "%.*s", len,
						 json_string_value(mark)),
				    json_true());
	}
	json_decref(marks);
	return packs;
}

bool heal_any_marked(struct archive *archive)
{
	json_t *marked = marked_packs(archive);
	bool any = json_object_size(marked) > 0;

	json_decref(marked);
	return any;
}

void heal_mark(struct archive *archive, const json_t *intact)
{
	json_t *files =
		directory_list(buf_cstr(&archive->blobs.path), BLOBS_SUFFIX);
	const json_t *file;

	FIELD_EACH (files, file) {
		const char *name = json_string_value(file);
		const char *path = mark_path(archive, name);

		if (json_object_get(intact, name))
			(void)unlink(path);
		else if (!file_replace(path, SLICE_LIT("")))
			(void)tell("warning: the next backup will not know of "
				   "this damage; verify again with permission "
				   "to write");
	}
	json_decref(files);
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
	(void)!file_replace(mark_path(archive, pack_name(pack)), SLICE_LIT(""));
}

void heal_begin(const struct ctl *ctl, struct archive *archive)
{
	struct blobs *blobs = &archive->blobs;
	json_t *marked = marked_packs(archive);
	struct blob blob;

	for (uint32_t i = 0; i < blobs->pack_count; i++) {
		struct pack *pack = blobs->packs[i];

		ctl_draw_progress(ctl, i, blobs->pack_count, "checking packs");
		if (!json_object_get(marked, pack_name(pack)))
			verify_documents(archive, pack, marked);
		if (!json_object_get(marked, pack_name(pack)))
			continue;
		pack->hidden = CHECK_BAD;
		for (uint32_t n = 0; n < pack->count; n++)
			if (!blob_at(blobs, pack, n, &blob) ||
			    !check_blob(blobs, &blob))
				archive->complete = false;
	}
	ctl_end_progress(ctl);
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
			(void)unlink(mark_path(archive, pack_name(pack)));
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
		(void)unlink(mark_path(archive, json_object_iter_key(it)));
	return true;
}

void heal_finish(const struct ctl *ctl, struct archive *archive)
{
	json_t *marked = archive->damaged;

	unmark_intact(archive, marked);
	if (json_object_size(marked) > 0 && !drop_marked(ctl, archive, marked))
		(void)tell("warning: the new snapshot is whole, but damaged "
			   "files remain in %s; see `murderctl backup verify`",
			   archive->path);
}
