/*
 * A backup directory (archive.h).
 */
#include "cmd/backup/archive.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/fault.h"
#include "base/mem.h"
#include "cmd/backup/dates.h"
#include "cmd/backup/files.h"
#include "cmd/backup/lookup.h"
#include "cmd/backup/moment.h"
#include "cmd/backup/tell.h"
#include "cmd/ctl_command.h"
#include "io/clock.h"
#include "io/key_file.h"
#include "server/admin/backup/fields.h"

#define FORMAT_PREFIX "Murder backup, format "
#define FORMAT_TEXT FORMAT_PREFIX "1\n"
#define FORMAT_ENCRYPTED FORMAT_PREFIX "1, encrypted\n"
#define SNAPSHOT_SUFFIX ".json"
#define LOOKUP_FILE "lookup"
#define SMALL_FILE_MAX (64u << 20)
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

static const char *snapshot_path(struct archive *archive, const char *name)
{
	return arena_printf(&archive->paths, "%s/snapshots/%s" SNAPSHOT_SUFFIX,
			    archive->path, name);
}

/* The cipher binds a file to its name, so no snapshot can pose as another. */
static const char *label_of(const char *path)
{
	return strrchr(path, '/') + 1;
}

static json_t *read_json(const char *path, const struct cipher *cipher)
{
	struct buf text = { 0 };
	json_t *value = NULL;

	if (file_read(path, SMALL_FILE_MAX, &text) &&
	    cipher_decrypt(cipher, label_of(path), &text))
		value = field_parse(buf_slice(&text));
	buf_fini(&text);
	return value;
}

static bool write_json(const char *path, const struct cipher *cipher,
		       const json_t *value, bool in_place)
{
	struct buf text = { 0 };
	bool good;

	field_dump(value, &text);
	buf_add_octet(&text, '\n');
	cipher_encrypt(cipher, label_of(path), &text);
	good = in_place ? file_overwrite(path, buf_slice(&text))
			: file_replace(path, buf_slice(&text));
	buf_fini(&text);
	return good;
}

/* ---- the format and the lock ---- */

static struct slice format_text(struct archive *archive)
{
	struct buf text = { 0 };
	struct slice kept;

	if (!archive->cipher)
		return SLICE_LIT(FORMAT_TEXT);
	buf_add_str(&text, FORMAT_ENCRYPTED);
	cipher_add_fingerprint(archive->cipher, &text);
	buf_add_octet(&text, '\n');
	kept = arena_slice(&archive->paths, buf_slice(&text));
	buf_fini(&text);
	return kept;
}

static bool check_format(struct archive *archive)
{
	const char *path = path_of(archive, "format");
	struct buf text = { 0 };
	bool good = false;

	if (!file_read(path, SMALL_FILE_MAX, &text))
		(void)tell("%s is not a backup, or an incomplete copy of one: "
			   "%s: %s",
			   archive->path, path, strerror(errno));
	else if (slice_eq(buf_slice(&text), format_text(archive)))
		good = true;
	else if (slice_eq(buf_slice(&text), SLICE_LIT(FORMAT_TEXT)))
		(void)tell("%s is not encrypted; leave out --key-file, or "
			   "start an encrypted backup in a new directory",
			   archive->path);
	else if (slice_has_prefix(buf_slice(&text),
				  SLICE_LIT(FORMAT_ENCRYPTED)))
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
	return good;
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

/* A copy on a read-only medium can be read without a lock. */
static bool lock(struct archive *archive, enum archive_use use)
{
	const char *path = path_of(archive, "lock");
	bool writes = use == ARCHIVE_ADD || use == ARCHIVE_PRUNE;
	bool may_write;

	archive->lock =
		open(path, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
	may_write = archive->lock >= 0;
	if (!may_write && writes)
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

/* An interrupted start leaves the lock and a part of `format`. */
static bool is_unused(struct archive *archive)
{
	(void)unlink(path_of(archive, "format" FILE_PARTIAL));
	return directory_is_empty(archive->path, "lock");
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
	if (is_new && !is_unused(archive))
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

static int by_name(const void *a, const void *b)
{
	return strcmp(*(const char *const *)a, *(const char *const *)b);
}

static json_t *sorted_keys(json_t *set)
{
	const char **keys =
		mem_zalloc(json_object_size(set) + 1, sizeof(*keys));
	json_t *names = json_array();
	size_t count = 0;

	FIELD_EACH_KEY (set, it)
		keys[count++] = json_object_iter_key(it);
	qsort(keys, count, sizeof(*keys), by_name);
	for (size_t i = 0; i < count; i++)
		field_append(names, json_string_nocheck(keys[i]));
	mem_free(keys);
	return names;
}

/* Adds `text` to the set if it is a snapshot's name. */
static bool add_snapshot(json_t *set, struct slice text)
{
	char *name = mem_dup(text.data, text.len);
	uint64_t time_ms;
	bool good = moment_of_name(name, &time_ms);

	if (good)
		field_set(set, name, json_true());
	mem_free(name);
	return good;
}

static bool list_snapshots(struct archive *archive, const json_t *inventory)
{
	json_t *files =
		directory_list(path_of(archive, "snapshots"), SNAPSHOT_SUFFIX);
	json_t *set = json_object();
	const json_t *item;

	FIELD_EACH (files, item)
		(void)add_snapshot(set,
				   slice_of(json_string_value(item),
					    json_string_length(item) -
						    strlen(SNAPSHOT_SUFFIX)));
	FIELD_EACH (json_object_get(inventory, "snapshots"), item) {
		const char *name = json_string_value(item);

		if (name && !json_object_get(set, name) &&
		    add_snapshot(set, slice_str(name)))
			archive->complete = tell("%s is missing",
						 snapshot_path(archive, name));
	}
	archive->snapshots = sorted_keys(set);
	dates_sort(archive);
	json_decref(set);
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
	return sorted_keys(packs);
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
		if (!access(snapshot_path(archive, archive_name(archive, i)),
			    F_OK))
			json_array_append(
				snapshots,
				json_array_get(archive->snapshots, i));
	inventory = json_pack("{s:o, s:o}", "snapshots", snapshots, "packs",
			      sorted_keys(packs));
	if (archive->lists_documents)
		field_set(inventory, "documents",
			  document_packs(archive, packs));
	/* A torn inventory loses nothing, and the next prune or backup rewrites
	 * it. */
	good = write_json(
		path_of(archive, "inventory.json"), NULL, inventory,
		dropped && directory_lacks_room(
				   archive->path,
				   INVENTORY_SLACK +
					   json_dumpb(inventory, NULL, 0, 0)));
	json_decref(inventory);
	json_decref(packs);
	return good;
}

/* ---- opening ---- */

static bool lists_last(const struct archive *archive, const json_t *inventory)
{
	const json_t *last = json_array_get(
		archive->snapshots, json_array_size(archive->snapshots) - 1);
	const json_t *name;

	FIELD_EACH (json_object_get(inventory, "snapshots"), name)
		if (json_equal(name, last))
			return true;
	return false;
}

/* In this order, a backup that runs meanwhile leaves nothing missing. */
static bool load(struct archive *archive, enum archive_use use)
{
	bool with_blobs = use != ARCHIVE_LIST;
	struct lookup *lookup = NULL;
	const char *path = path_of(archive, "inventory.json");
	json_t *inventory = read_json(path, NULL);
	bool good = list_snapshots(archive, inventory);

	archive->last_listed = lists_last(archive, inventory);
	if (good && json_array_size(archive->snapshots) > 0 &&
	    !json_is_array(json_object_get(inventory, "packs")))
		archive->complete = tell("%s is missing or damaged", path);
	if (good && use == ARCHIVE_PICK)
		lookup = lookup_open(path_of(archive, LOOKUP_FILE));
	if (good && with_blobs)
		good = blobs_open(&archive->blobs, path_of(archive, "packs"),
				  archive->cipher, lookup);
	if (good && with_blobs && !lookup) {
		check_packs(archive, inventory);
		read_kinds(archive, inventory);
	}
	json_decref(inventory);
	return good;
}

static struct cipher *read_key(const char *path)
{
	struct buf why = { 0 };
	struct cipher *cipher = key_file_read_one(CIPHER_BACKUP, path, &why);

	if (!cipher)
		tell("%s", buf_cstr(&why));
	buf_fini(&why);
	return cipher;
}

bool archive_open(struct archive *archive, const char *path,
		  const struct ctl_invocation *line, enum archive_use use)
{
	const char *key_file = line->options[OPT_KEY_FILE];

	*archive =
		(struct archive){ .path = path, .complete = true, .lock = -1 };
	archive->cipher = key_file ? read_key(key_file) : NULL;
	if (key_file && !archive->cipher)
		return false;
	if (use == ARCHIVE_ADD ? !open_to_add(archive)
			       : !check_format(archive) || !lock(archive, use))
		return false;
	return load(archive, use);
}

void archive_close(struct archive *archive)
{
	blobs_close(&archive->blobs);
	cipher_free(&archive->cipher);
	json_decref(archive->snapshots);
	json_decref(archive->damaged);
	arena_fini(&archive->paths);
	if (archive->lock >= 0)
		close(archive->lock);
}

void archive_rest(struct archive *archive)
{
	struct flock range = { .l_type = F_UNLCK,
			       .l_whence = SEEK_SET,
			       .l_start = LOCK_ALL,
			       .l_len = 1 };

	(void)fcntl(archive->lock, F_SETLK, &range);
}

bool archive_resume(struct archive *archive, bool *same_r)
{
	*same_r = false;
	if (!lock_byte(archive, LOCK_ALL, false, "`backup prune`"))
		return false;
	blobs_close(&archive->blobs);
	archive->blobs = (struct blobs){ 0 };
	json_decref(archive->snapshots);
	archive->complete = true;
	return load(archive, ARCHIVE_ADD);
}

/* ---- snapshots ---- */

const char *archive_name(const struct archive *archive, size_t n)
{
	return json_string_value(json_array_get(archive->snapshots, n));
}

const char *archive_choose(const struct archive *archive, const char *at,
			   const json_t *skipped)
{
	size_t n = json_array_size(archive->snapshots);
	uint64_t limit_ms = UINT64_MAX;
	uint64_t time_ms;

	for (size_t i = 0; at && i < n; i++)
		if (strcmp(at, archive_name(archive, i)) == 0)
			return archive_name(archive, i);
	if (at && !moment_parse(at, clock_wall_ms(io_clock()), &limit_ms))
		n = 0;
	while (n-- > 0)
		if (moment_of_name(archive_name(archive, n), &time_ms) &&
		    time_ms <= limit_ms &&
		    !json_object_get(skipped, archive_name(archive, n)))
			return archive_name(archive, n);
	if (at)
		(void)tell("%s has no snapshot from \"%s\" or earlier; see "
			   "`murderctl backup list`",
			   archive->path, at);
	else
		(void)tell("%s has no snapshot: no backup into it has finished",
			   archive->path);
	return NULL;
}

json_t *archive_peek(struct archive *archive, const char *name)
{
	return read_json(snapshot_path(archive, name), archive->cipher);
}

json_t *archive_summary(struct archive *archive, const char *name)
{
	const char *path = snapshot_path(archive, name);
	json_t *summary = read_json(path, archive->cipher);

	if (json_is_string(json_object_get(summary, "root")))
		return summary;
	json_decref(summary);
	if (access(path, F_OK) == 0)
		(void)tell("%s is damaged", path);
	return NULL;
}

bool archive_is_complete(struct archive *archive, const char *name)
{
	json_t *summary = archive_summary(archive, name);
	bool complete = field_flag(summary, "settled") &&
			field_number(summary, "lost") == 0;

	json_decref(summary);
	return complete;
}

json_t *archive_root(struct archive *archive, const char *name,
		     struct tree_list *trees)
{
	json_t *summary = archive_summary(archive, name);
	struct buf text = { 0 };
	json_t *root = NULL;
	struct sha256 hash;

	if (field_to_hash(json_object_get(summary, "root"), &hash) &&
	    blobs_load_text(&archive->blobs, &hash, &text))
		root = tree_list_decode(trees, buf_slice(&text));
	buf_fini(&text);
	if (summary && !root)
		(void)tell("snapshot %s: its list of contents is missing or "
			   "damaged",
			   name);
	json_decref(summary);
	return root;
}

json_t *archive_tree(struct archive *archive, const struct tree_entry *entry)
{
	return entry ? blobs_load(&archive->blobs, &entry->blob) : NULL;
}

void archive_update_lookup(struct archive *archive, bool create)
{
	const char *path = path_of(archive, LOOKUP_FILE);

	if (!archive->blobs.failed && (create || access(path, F_OK) == 0))
		lookup_write(&archive->blobs, path);
}

bool archive_add(struct archive *archive, const char *name,
		 const json_t *summary)
{
	if (!blobs_seal(&archive->blobs) ||
	    !write_json(snapshot_path(archive, name), archive->cipher, summary,
			false))
		return false;
	field_append(archive->snapshots, json_string(name));
	return write_inventory(archive, 0, NULL);
}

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

	CRASH_POINT("prune_inventory_written");
	blobs_close_files(&archive->blobs);
	for (size_t i = 0; good && i < oldest; i++)
		good = delete_file(
			snapshot_path(archive, archive_name(archive, i)));
	good = good && directory_sync(path_of(archive, "snapshots"));
	for (void *it = json_object_iter(packs); good && it;
	     it = json_object_iter_next(packs, it))
		good = delete_file(arena_printf(&archive->paths, "%s/packs/%s",
						archive->path,
						json_object_iter_key(it)));
	return good;
}
