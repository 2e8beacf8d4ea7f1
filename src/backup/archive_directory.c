/*
 * A backup that has the format of a directory, with a lock and an inventory
 * (archive_private.h).
 */
#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "base/fault.h"
#include "base/mem.h"
#include "backup/archive_private.h"
#include "backup/bucket/remote.h"
#include "backup/files.h"
#include "backup/lookup.h"
#include "backup/storage/spares.h"
#include "backup/tell.h"
#include "server/admin/backup/fields.h"

#define FORMAT_ENCRYPTED ", encrypted\n"
#define LOOKUP_FILE "lookup"
#define INVENTORY_SLACK (64u << 10) /* free bytes beside a second inventory */

/* Bytes of the file `lock`. */
enum {
	LOCK_ALL,
	LOCK_ADD,
	LOCK_RESTORE
};

static const char *path_of(struct archive *archive, const char *name)
{
	return arena_printf(&archive->paths, "%s/%s", archive->path, name);
}

/* The cipher binds a file to its name, so no snapshot can pose as another. */
static const char *label_of(const char *file)
{
	return strrchr(file, '/') ? strrchr(file, '/') + 1 : file;
}

static const char *snapshot_file(const char *name, struct buf *out)
{
	buf_clear(out);
	buf_printf(out, "snapshots/%s" SNAPSHOT_SUFFIX, name);
	return buf_cstr(out);
}

static json_t *read_json(struct archive *archive, const char *file,
			 const struct cipher *cipher)
{
	struct buf text = { 0 };
	json_t *value = NULL;

	if (!storage_load(archive->storage, file, &text) &&
	    cipher_decrypt(cipher, label_of(file), &text))
		value = field_parse(buf_slice(&text));
	buf_fini(&text);
	return value;
}

static bool write_json(struct archive *archive, const char *file,
		       const struct cipher *cipher, const json_t *value,
		       bool in_place)
{
	struct buf text = { 0 };
	bool good;

	field_dump(value, &text);
	buf_add_octet(&text, '\n');
	cipher_encrypt(cipher, label_of(file), &text);
	good = in_place ? file_overwrite(path_of(archive, file),
					 buf_slice(&text))
			: storage_write(archive->storage, file,
					buf_slice(&text));
	buf_fini(&text);
	return good;
}

static bool snapshot_exists(struct archive *archive, const char *name)
{
	struct buf path = { 0 };
	bool exists;

	exists =
		access(path_of(archive, snapshot_file(name, &path)), F_OK) == 0;
	buf_fini(&path);
	return exists;
}

static json_t *peek(struct archive *archive, const char *name)
{
	struct buf file = { 0 };
	json_t *summary =
		read_json(archive, snapshot_file(name, &file), archive->cipher);

	buf_fini(&file);
	return summary;
}

/* ---- the format and the lock ---- */

/* The first line of `format`, which has `end` after the number. */
static struct slice format_line(struct archive *archive, const char *end)
{
	return slice_str(arena_printf(&archive->paths, FORMAT_PREFIX "%d%s",
				      archive->is_layered ? 2 : 1, end));
}

static struct slice format_text(struct archive *archive)
{
	struct buf text = { 0 };
	struct slice kept;

	if (!archive->cipher)
		return format_line(archive, "\n");
	buf_add_slice(&text, format_line(archive, FORMAT_ENCRYPTED));
	cipher_add_fingerprint(archive->cipher, &text);
	buf_add_octet(&text, '\n');
	kept = arena_slice(&archive->paths, buf_slice(&text));
	buf_fini(&text);
	return kept;
}

/* A snapshot that can be read shows the key. A later format's say so. */
static bool snapshots_show_format(struct archive *archive)
{
	const char *folder = path_of(archive, "snapshots");
	json_t *files = access(folder, F_OK) == 0
				? directory_list(folder, SNAPSHOT_SUFFIX)
				: NULL;
	json_t *summary = NULL;
	bool shows;

	for (size_t n = json_array_size(files); !summary && n-- > 0;)
		summary = read_json(
			archive,
			arena_printf(
				&archive->paths, "snapshots/%s",
				json_string_value(json_array_get(files, n))),
			archive->cipher);
	shows = json_is_string(json_object_get(summary, "root")) &&
		!json_object_get(summary, "format") &&
		!json_object_get(summary, "ledger");
	json_decref(summary);
	json_decref(files);
	return shows;
}

/* Once the packs are loaded. Format 2 also suits a directory that has both. */
static bool renew_format(struct archive *archive)
{
	struct tree_list trees = { 0 };
	json_t *root =
		archive_bare_root(archive, archive_last(archive), &trees);

	archive->is_layered = !root || json_object_get(root, "layers");
	json_decref(root);
	tree_list_fini(&trees);
	archive->has_bad_format = false;
	return file_replace(path_of(archive, "format"), format_text(archive));
}

static bool check_format(struct archive *archive)
{
	const char *path = path_of(archive, "format");
	struct buf text = { 0 };
	bool is_read = file_read(path, STORAGE_FILE_MAX, &text);
	const int reason = errno;
	bool good;

	archive->is_layered = slice_has_prefix(buf_slice(&text),
					       SLICE_LIT(FORMAT_PREFIX "2"));
	good = slice_eq(buf_slice(&text), format_text(archive));
	archive->has_bad_format = !good && snapshots_show_format(archive);
	if (good || archive->has_bad_format) {
		buf_fini(&text);
		if (!good)
			(void)tell(
				"warning: %s is missing or damaged; a backup "
				"or prune replaces it",
				path);
		return true;
	}
	if (!is_read)
		(void)tell("%s is not a backup, or an incomplete copy of one: "
			   "%s: %s",
			   archive->path, path, strerror(reason));
	else if (slice_eq(buf_slice(&text), format_line(archive, "\n")))
		(void)tell("%s is not encrypted; leave out --key-file, or "
			   "start an encrypted backup in a new directory",
			   archive->path);
	else if (slice_has_prefix(buf_slice(&text),
				  format_line(archive, FORMAT_ENCRYPTED)))
		(void)tell("%s is encrypted%s; give its key with --key-file",
			   archive->path,
			   archive->cipher ? " with another key" : "");
	else if (slice_has_prefix(buf_slice(&text), SLICE_LIT(FORMAT_PREFIX)))
		(void)tell("%s has a format that this release does not know; "
			   "use a newer one",
			   archive->path);
	else
		(void)tell("%s is not a backup, or %s is damaged",
			   archive->path, path);
	buf_fini(&text);
	return false;
}

static bool lock_byte(struct archive *archive, off_t byte, bool alone,
		      const char *other)
{
	struct flock range = { .l_type = alone ? F_WRLCK : F_RDLCK,
			       .l_whence = SEEK_SET,
			       .l_start = byte,
			       .l_len = 1 };

	if (fcntl(archive->lock, F_SETLK, &range) == 0)
		return true;
	if (errno != EACCES && errno != EAGAIN)
		return tell_errno("lock", archive->path);
	return tell("%s is using %s; try again when it has finished", other,
		    archive->path);
}

bool archive_lock_alone(struct archive *archive)
{
	return lock_byte(archive, LOCK_ALL, true, "another command");
}

static bool is_writing(enum archive_use use)
{
	return use == ARCHIVE_ADD || use == ARCHIVE_PRUNE;
}

/* A copy on a read-only medium can be read without a lock. */
static bool lock(struct archive *archive, enum archive_use use)
{
	const char *path = path_of(archive, "lock");
	bool may_write;

	archive->lock =
		open(path, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
	may_write = archive->lock >= 0;
	if (!may_write && is_writing(use))
		return tell_errno("open", path);
	if (!may_write)
		archive->lock = open(path, O_RDONLY | O_CLOEXEC);
	if (archive->lock < 0)
		return true;
	if (use == ARCHIVE_PRUNE)
		return archive_lock_alone(archive);
	if (!lock_byte(archive, LOCK_ALL, false, "`backup prune`"))
		return false;
	if (use == ARCHIVE_ADD)
		return lock_byte(archive, LOCK_ADD, true, "another backup");
	return use != ARCHIVE_RESTORE || !may_write ||
	       lock_byte(archive, LOCK_RESTORE, true, "another restore");
}

static bool open_to_add(struct archive *archive)
{
	const char *format = path_of(archive, "format");
	bool is_new;

	if (!directory_make(archive->path))
		return false;
	is_new = access(format, F_OK) != 0;
	if (is_new && errno != ENOENT)
		return tell_errno("use", archive->path);
	is_new = is_new && !snapshots_show_format(archive);
	if (is_new && !storage_is_empty(archive->storage))
		return tell("%s is neither empty nor a backup; choose another "
			    "directory",
			    archive->path);
	if (!is_new && !check_format(archive))
		return false;
	return lock(archive, ARCHIVE_ADD) &&
	       (!is_new || file_replace(format, format_text(archive))) &&
	       directory_make(path_of(archive, "packs")) &&
	       directory_make(path_of(archive, "snapshots")) &&
	       directory_sync(archive->path);
}

/* ---- the inventory ---- */

/* Adds `text` to the set if it is a snapshot's name. */
static bool add_snapshot(json_t *set, struct slice text)
{
	char *name = mem_dup(text.data, text.len);
	bool good = archive_is_snapshot(name);

	if (good)
		field_set(set, name, json_true());
	mem_free(name);
	return good;
}

static bool list_snapshots(struct archive *archive, const json_t *inventory)
{
	const struct storage_query query = { .folder = "snapshots/",
					     .suffix = SNAPSHOT_SUFFIX };
	json_t *files = storage_list(archive->storage, &query);
	json_t *set = json_object();
	const json_t *item;

	FIELD_EACH_KEY (files, it) {
		const char *file = json_object_iter_key(it);

		(void)add_snapshot(
			set,
			slice_of(file, strlen(file) - strlen(SNAPSHOT_SUFFIX)));
	}
	FIELD_EACH (json_object_get(inventory, "snapshots"), item) {
		const char *name = json_string_value(item);

		if (name && !json_object_get(set, name) &&
		    add_snapshot(set, slice_str(name)))
			archive->complete =
				archive_tell_snapshot(archive, name, "missing");
	}
	archive_set_snapshots(archive, set);
	json_decref(files);
	return files != NULL;
}

static json_t *pack_set(struct archive *archive)
{
	json_t *set = json_object();

	for (uint32_t i = 0; i < archive->blobs.pack_count; i++)
		field_set(set, pack_name(archive->blobs.packs[i]), json_true());
	return set;
}

static void check_packs(struct archive *archive, const json_t *inventory)
{
	json_t *set = pack_set(archive);
	const json_t *item;

	FIELD_EACH (json_object_get(inventory, "packs"), item) {
		const char *name = json_string_value(item);
		const char *path;

		if (!name || json_object_get(set, name))
			continue;
		archive->complete = false;
		path = arena_printf(&archive->paths, "%s/packs/%s",
				    archive->path, name);
		if (access(path, F_OK) != 0)
			(void)tell("%s is missing", path);
	}
	json_decref(set);
}

/* A pack that the inventory has, but not under "documents", has only bodies. */
static void read_kinds(struct archive *archive, const json_t *inventory)
{
	const json_t *documents = json_object_get(inventory, "documents");
	json_t *bodies = json_object();
	const json_t *item;

	archive->lists_documents = json_is_array(documents);
	FIELD_EACH (json_object_get(inventory, "packs"), item)
		field_set(bodies, json_string_value(item), json_true());
	FIELD_EACH (documents, item)
		if (json_object_del(bodies, json_string_value(item)) != 0)
			archive->lists_documents = false; /* it is damaged */
	for (uint32_t i = 0; i < archive->blobs.pack_count; i++) {
		struct pack *pack = archive->blobs.packs[i];

		pack->only_bodies = archive->lists_documents &&
				    json_object_get(bodies, pack_name(pack));
	}
	json_decref(bodies);
}

/* Removes the packs of bodies from the set, and lists the rest. */
static json_t *document_packs(struct archive *archive, json_t *packs)
{
	for (uint32_t i = 0; i < archive->blobs.pack_count; i++)
		if (archive->blobs.packs[i]->only_bodies)
			json_object_del(packs,
					pack_name(archive->blobs.packs[i]));
	return archive_sorted_keys(packs);
}

/* Lists the snapshots from `first` on, and the packs that are not `dropped`. */
static bool write_inventory(struct archive *archive, size_t first,
			    json_t *dropped)
{
	json_t *packs = pack_set(archive);
	json_t *snapshots = json_array();
	json_t *inventory;
	bool good;

	FIELD_EACH_KEY (dropped, it)
		json_object_del(packs, json_object_iter_key(it));
	for (size_t i = first; i < json_array_size(archive->snapshots); i++)
		if (snapshot_exists(archive, archive_name(archive, i)))
			json_array_append(
				snapshots,
				json_array_get(archive->snapshots, i));
	inventory = json_pack("{s:o, s:o}", "snapshots", snapshots, "packs",
			      archive_sorted_keys(packs));
	if (archive->lists_documents)
		field_set(inventory, "documents",
			  document_packs(archive, packs));
	/* A torn inventory loses nothing, and the next prune or backup rewrites
	 * it. */
	good = write_json(
		archive, INVENTORY_FILE, NULL, inventory,
		dropped && directory_lacks_room(
				   archive->path,
				   INVENTORY_SLACK +
					   json_dumpb(inventory, NULL, 0, 0)));
	json_decref(inventory);
	json_decref(packs);
	return good;
}

/* ---- opening ---- */

/* In this order, a backup that runs meanwhile leaves nothing missing. */
static bool load_directory(struct archive *archive, enum archive_use use)
{
	bool with_blobs = use != ARCHIVE_LIST;
	struct lookup *lookup = NULL;
	const char *path = path_of(archive, INVENTORY_FILE);
	json_t *inventory = read_json(archive, INVENTORY_FILE, NULL);
	bool good = list_snapshots(archive, inventory);

	archive->last_listed =
		archive_last(archive) &&
		field_lists(inventory, "snapshots", archive_last(archive));
	if (good && json_array_size(archive->snapshots) > 0 &&
	    !json_is_array(json_object_get(inventory, "packs")))
		archive->complete = tell("%s is missing or damaged", path);
	if (good && use == ARCHIVE_PICK)
		lookup = lookup_open(path_of(archive, LOOKUP_FILE));
	if (good && with_blobs)
		good = blobs_open(&archive->blobs, archive->storage,
				  archive->cipher, lookup);
	if (good && with_blobs && !lookup) {
		check_packs(archive, inventory);
		read_kinds(archive, inventory);
	}
	if (good && with_blobs && !is_writing(use))
		blobs_use_spares(&archive->blobs);
	json_decref(inventory);
	return good;
}

/* A writer's next inventory would make a lost pack look pruned. */
static void mend(struct archive *archive)
{
	json_t *inventory = read_json(archive, INVENTORY_FILE, NULL);

	spares_mend(archive->storage, json_object_get(inventory, "packs"));
	json_decref(inventory);
}

static bool open_directory(struct archive *archive, enum archive_use use)
{
	if (!(use == ARCHIVE_ADD ? open_to_add(archive)
				 : check_format(archive) && lock(archive, use)))
		return false;
	if (!is_writing(use))
		return load_directory(archive, use);
	mend(archive);
	return load_directory(archive, use) &&
	       (!archive->has_bad_format || renew_format(archive));
}

/* ---- adding ---- */

void archive_update_lookup(struct archive *archive, bool create)
{
	const char *path = path_of(archive, LOOKUP_FILE);

	if (archive->kind == &archive_directory && !archive->blobs.failed &&
	    (create || access(path, F_OK) == 0))
		lookup_write(&archive->blobs, path);
}

bool archive_make_spares(struct archive *archive, bool only_own)
{
	for (uint32_t i = 0; i < archive->blobs.pack_count; i++) {
		struct pack *pack = archive->blobs.packs[i];
		/* An inventory without kinds leaves those of old packs open. */
		const bool is_due =
			pack->own || (!only_own && archive->lists_documents);

		if (is_due && !spare_make(archive->storage, pack))
			return false;
	}
	return true;
}

static bool add_to_directory(struct archive *archive, const char *name,
			     const json_t *summary)
{
	struct buf file = { 0 };
	bool good = archive_make_spares(archive, false) &&
		    write_json(archive, snapshot_file(name, &file),
			       archive->cipher, summary, false);

	buf_fini(&file);
	if (good)
		field_append(archive->snapshots, json_string(name));
	good = good && write_inventory(archive, 0, NULL);
	if (stat(path_of(archive, INVENTORY_FILE), &archive->inventory) != 0)
		archive->inventory = (struct stat){ 0 };
	return good;
}

static void rest(struct archive *archive)
{
	struct flock range = { .l_type = F_UNLCK,
			       .l_whence = SEEK_SET,
			       .l_start = LOCK_ALL,
			       .l_len = 1 };

	/* Open files would keep the space that a prune frees. */
	blobs_close_files(&archive->blobs);
	(void)fcntl(archive->lock, F_SETLK, &range);
}

static bool wake(struct archive *archive)
{
	return lock_byte(archive, LOCK_ALL, false, "`backup prune`");
}

/* Every prune writes it before it deletes anything. */
static bool has_same_inventory(struct archive *archive)
{
	const struct stat *old = &archive->inventory;
	struct stat now;

	return stat(path_of(archive, INVENTORY_FILE), &now) == 0 &&
	       now.st_ino == old->st_ino && now.st_size == old->st_size &&
	       now.st_mtim.tv_sec == old->st_mtim.tv_sec &&
	       now.st_mtim.tv_nsec == old->st_mtim.tv_nsec;
}

static bool is_current(struct archive *archive)
{
	return has_same_inventory(archive) &&
	       snapshot_exists(archive, archive_last(archive));
}

static bool reload(struct archive *archive)
{
	archive_forget_blobs(archive);
	archive->complete = true;
	mend(archive);
	return load_directory(archive, ARCHIVE_ADD);
}

const struct archive_kind archive_directory = {
	.open = open_directory,
	.has = snapshot_exists,
	.peek = peek,
	.add = add_to_directory,
	.rest = rest,
	.wake = wake,
	.is_current = is_current,
	.reload = reload,
};

/* ---- pruning ---- */

static bool delete_file(const char *path)
{
	return unlink(path) == 0 || errno == ENOENT ||
	       tell_errno("delete", path);
}

bool archive_drop_partial(struct archive *archive)
{
	return delete_file(path_of(archive, "packs/bodies" FILE_PARTIAL)) &&
	       delete_file(path_of(archive, "packs/documents" FILE_PARTIAL));
}

bool archive_drop(struct archive *archive, size_t oldest, json_t *packs)
{
	bool good = write_inventory(archive, oldest, packs);
	struct buf file = { 0 };

	CRASH_POINT("prune_inventory_written");
	blobs_close_files(&archive->blobs);
	for (size_t i = 0; good && i < oldest; i++)
		good = storage_remove_one(
			archive->storage, "",
			snapshot_file(archive_name(archive, i), &file));
	buf_fini(&file);
	return good && directory_sync(path_of(archive, "snapshots")) &&
	       storage_remove(archive->storage, REMOTE_SPARES, packs) &&
	       storage_remove(archive->storage, BLOBS_FOLDER, packs);
}
