/*
 * The spares of a directory (spares.h).
 */
#include "backup/storage/spares.h"

#include <sys/stat.h>

#include "backup/bucket/remote.h"
#include "backup/files.h"
#include "backup/tell.h"
#include "server/admin/backup/fields.h"

/* "FOLDER/NAME", within the path that it writes to `path`. */
static const char *locate(const struct storage *storage, const char *folder,
			  const char *name, struct buf *path)
{
	buf_clear(path);
	buf_printf(path, "%s/%s%s", storage->address, folder, name);
	return buf_cstr(path) + strlen(storage->address) + 1;
}

/* Compares the file with its name. `out` may be NULL. */
static enum err check(struct storage *storage, const char *folder,
		      const char *name, struct buf *out)
{
	struct buf path = { 0 };
	const char *file = locate(storage, folder, name, &path);
	enum err err = ERR_NOTFOUND;
	struct stat info;

	if (stat(buf_cstr(&path), &info) == 0)
		err = remote_check_file(storage, file, (uint64_t)info.st_size,
					out);
	buf_fini(&path);
	tell_beat();
	return err;
}

/* False: writing has failed. A damaged file is not copied. */
static bool copy(struct storage *storage, const char *from, const char *to,
		 const char *name)
{
	struct buf bytes = { 0 };
	struct buf path = { 0 };
	bool good = true;

	if (!check(storage, from, name, &bytes)) {
		(void)locate(storage, to, "", &path);
		good = directory_make(buf_cstr(&path)) &&
		       storage_write(storage, locate(storage, to, name, &path),
				     buf_slice(&bytes));
	}
	buf_fini(&bytes);
	buf_fini(&path);
	return good;
}

static json_t *list(struct storage *storage, const char *suffix)
{
	const struct storage_query query = { .folder = REMOTE_SPARES,
					     .suffix = suffix };

	return storage_list(storage, &query);
}

json_t *spares_needed(struct storage *storage)
{
	json_t *spares = list(storage, BLOBS_SUFFIX);
	json_t *names = json_array();

	FIELD_EACH_KEY (spares, it) {
		const char *name = json_object_iter_key(it);

		if (check(storage, BLOBS_FOLDER, name, NULL) &&
		    !check(storage, REMOTE_SPARES, name, NULL))
			field_append(names, json_string_nocheck(name));
	}
	json_decref(spares);
	return names;
}

bool spare_is_intact(struct storage *storage, const char *pack)
{
	return check(storage, REMOTE_SPARES, pack, NULL) != ERR_CORRUPT;
}

static bool was_pruned(const json_t *listed, const char *name)
{
	const json_t *item;

	FIELD_EACH (listed, item)
		if (slice_eq(field_slice(item), slice_str(name)))
			return false;
	return json_is_array(listed);
}

void spares_mend(struct storage *storage, const json_t *listed)
{
	json_t *spares = list(storage, BLOBS_SUFFIX);
	json_t *useless = list(storage, FILE_PARTIAL);

	FIELD_EACH_KEY (spares, it) {
		const char *name = json_object_iter_key(it);
		const enum err err = check(storage, BLOBS_FOLDER, name, NULL);

		if ((err == ERR_NOTFOUND && was_pruned(listed, name)) ||
		    (!err && !spare_is_intact(storage, name)))
			json_object_set_new_nocheck(useless, name, json_true());
		else if (err && spare_is_intact(storage, name) &&
			 copy(storage, REMOTE_SPARES, BLOBS_FOLDER, name))
			(void)tell("warning: %s/" BLOBS_FOLDER "%s was missing "
				   "or damaged, and is replaced by its spare",
				   storage->address, name);
	}
	(void)!storage_remove(storage, REMOTE_SPARES, useless);
	json_decref(useless);
	json_decref(spares);
}

bool spare_make(struct storage *storage, struct pack *pack)
{
	struct buf path = { 0 };
	struct stat info;
	bool is_done;

	if (pack->only_bodies)
		return true;
	(void)locate(storage, REMOTE_SPARES, pack_name(pack), &path);
	is_done = stat(buf_cstr(&path), &info) == 0;
	buf_fini(&path);
	return is_done ||
	       copy(storage, BLOBS_FOLDER, REMOTE_SPARES, pack_name(pack));
}
