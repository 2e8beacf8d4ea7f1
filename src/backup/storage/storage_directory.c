/*
 * A backup's files in a directory (storage.h).
 */
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/mem.h"
#include "backup/files.h"
#include "backup/storage/storage.h"
#include "backup/tell.h"
#include "server/admin/backup/fields.h"

struct directory_storage {
	struct storage storage;
	struct buf path;
};

/* Valid until the next call. */
static const char *path_of(struct storage *storage, const char *folder,
			   const char *name)
{
	struct buf *path = &((struct directory_storage *)storage)->path;

	buf_clear(path);
	buf_printf(path, "%s/%s%s", storage->address, folder, name);
	return buf_cstr(path);
}

static bool read_range(const char *path, struct storage_read *read)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	size_t len = (size_t)read->length;
	bool good;

	if (fd < 0)
		return false;
	good = file_read_at(fd, read->offset,
			    buf_reserve(&read->bytes, len + 1), len);
	if (good)
		read->bytes.len = len;
	close(fd);
	return good;
}

static void read_files(struct storage *storage, struct storage_read *reads,
		       size_t count)
{
	for (struct storage_read *read = reads; read < reads + count; read++) {
		const char *path = path_of(storage, "", read->name);

		if (read->length > 0
			    ? read_range(path, read)
			    : file_read(path, STORAGE_FILE_MAX, &read->bytes))
			read->err = ERR_NONE;
		else
			read->err =
				errno == ENOENT ? ERR_NOTFOUND : ERR_CORRUPT;
	}
}

static bool write_file(struct storage *storage, const char *name,
		       struct slice bytes)
{
	return file_replace(path_of(storage, "", name), bytes);
}

static bool remove_files(struct storage *storage, const char *folder,
			 json_t *names)
{
	FIELD_EACH_KEY (names, it) {
		const char *path =
			path_of(storage, folder, json_object_iter_key(it));

		if (unlink(path) != 0 && errno != ENOENT)
			return tell_errno("delete", path);
	}
	return true;
}

static json_t *list_files(struct storage *storage,
			  const struct storage_query *query)
{
	json_t *names = directory_list(path_of(storage, query->folder, ""),
				       query->suffix ? query->suffix : "");
	json_t *files = names ? json_object() : NULL;
	const json_t *item;

	FIELD_EACH (names, item) {
		const char *name = json_string_value(item);
		struct stat info = { 0 };

		if (!storage_matches(query, name))
			continue;
		/* Reading the file reports what is wrong with it. */
		(void)stat(path_of(storage, query->folder, name), &info);
		json_object_set_new_nocheck(
			files, name,
			storage_entry((uint64_t)info.st_size,
				      (uint64_t)info.st_mtime * 1000, false));
	}
	json_decref(names);
	return files;
}

/* An interrupted start leaves the lock and a part of `format`. */
static bool is_empty(struct storage *storage)
{
	(void)unlink(path_of(storage, "", STORAGE_FORMAT FILE_PARTIAL));
	return directory_is_empty(storage->address, "lock");
}

static void close_directory(struct storage *storage)
{
	buf_fini(&((struct directory_storage *)storage)->path);
	mem_free(storage);
}

struct storage *storage_open_directory(const char *path)
{
	static const struct storage_ops ops = {
		.read = read_files,
		.write = write_file,
		.remove = remove_files,
		.list = list_files,
		.is_empty = is_empty,
		.close = close_directory,
	};
	struct directory_storage *directory = mem_zalloc(1, sizeof(*directory));

	directory->storage = (struct storage){ .ops = &ops, .address = path };
	return &directory->storage;
}
