/*
 * File operations relative to an open directory (export_dir.h).
 */
#include "cmd/backup/export_dir.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/mem.h"
#include "backup/files.h"
#include "backup/tell.h"
#include "server/admin/backup/fields.h"

#define OPEN_DIRECTORY (O_RDONLY | O_DIRECTORY | O_CLOEXEC)
#define PARTIAL_NAME "murder" FILE_PARTIAL

bool export_dir_fail(const struct export_dir *dir, const char *verb,
		     const char *name)
{
	return tell("cannot %s %s/%s: %s", verb, dir->path, name,
		    strerror(errno));
}

static void set_path(struct export_dir *dir, const char *parent,
		     struct slice name)
{
	size_t size = strlen(parent) + name.len + 2;
	char *path = mem_alloc(size);

	(void)snprintf(path, size, "%s%s%.*s", parent, name.len ? "/" : "",
		       (int)name.len, name.len ? (const char *)name.data : "");
	mem_free(dir->path);
	dir->path = path;
}

bool export_dir_open(const char *path, struct export_owner owner,
		     struct export_dir *dir_r)
{
	*dir_r = (struct export_dir){ .fd = open(path, OPEN_DIRECTORY),
				      .owner = owner };
	dir_r->exists = dir_r->fd >= 0;
	if (!dir_r->exists)
		return tell_errno("open", path);
	set_path(dir_r, path, SLICE_NONE);
	return true;
}

static bool fail_to_enter(const struct export_dir *dir, const char *name)
{
	if (errno != ELOOP && errno != ENOTDIR)
		return export_dir_fail(dir, "open", name);
	return tell("%s/%s is not a directory; symbolic links are not followed",
		    dir->path, name);
}

/* Replaces `dir` by its subdirectory. */
static bool descend(struct export_dir *dir, const char *name,
		    enum export_enter how)
{
	bool is_new =
		how != EXPORT_IF_EXISTS && mkdirat(dir->fd, name, 0700) == 0;
	int fd;

	if (how != EXPORT_IF_EXISTS && !is_new && errno != EEXIST)
		return export_dir_fail(dir, "create", name);
	fd = openat(dir->fd, name, OPEN_DIRECTORY | O_NOFOLLOW);
	if (fd < 0 && (errno != ENOENT || how != EXPORT_IF_EXISTS))
		return fail_to_enter(dir, name);
	close(dir->fd);
	dir->fd = fd;
	dir->exists = fd >= 0;
	set_path(dir, dir->path, slice_str(name));
	return !is_new ||
	       (fchown(fd, dir->owner.uid, dir->owner.gid) == 0 &&
		(how != EXPORT_CREATE_PARENT || fchmod(fd, 0711) == 0)) ||
	       tell_errno("set the owner of", dir->path);
}

bool export_dir_enter(const struct export_dir *parent, struct slice path,
		      enum export_enter how, struct export_dir *dir_r)
{
	struct buf name = { 0 };
	bool good = true;

	*dir_r = (struct export_dir){ .owner = parent->owner };
	if (!parent->exists)
		return how == EXPORT_IF_EXISTS;
	dir_r->fd = openat(parent->fd, ".", OPEN_DIRECTORY);
	if (dir_r->fd < 0)
		return tell_errno("open", parent->path);
	dir_r->exists = true;
	set_path(dir_r, parent->path, SLICE_NONE);
	while (good && dir_r->exists && path.len > 0) {
		buf_clear(&name);
		buf_add_slice(&name, slice_cut(&path, '/'));
		if (strcmp(buf_cstr(&name), "..") == 0)
			good = tell("a path would leave %s", parent->path);
		else if (name.len > 0)
			good = descend(dir_r, buf_cstr(&name), how);
	}
	buf_fini(&name);
	return good;
}

void export_dir_close(struct export_dir *dir)
{
	if (dir->exists)
		close(dir->fd);
	mem_free(dir->path);
	*dir = (struct export_dir){ 0 };
}

json_t *export_dir_list(const struct export_dir *dir)
{
	struct dirent *entry;
	json_t *names;
	DIR *stream;
	int fd;

	if (!dir->exists)
		return json_object();
	fd = openat(dir->fd, ".", OPEN_DIRECTORY);
	stream = fd >= 0 ? fdopendir(fd) : NULL;
	if (!stream) {
		(void)tell_errno("read", dir->path);
		if (fd >= 0)
			close(fd);
		return NULL;
	}
	names = json_object();
	for (errno = 0; (entry = readdir(stream)) != NULL; errno = 0)
		if (strcmp(entry->d_name, ".") != 0 &&
		    strcmp(entry->d_name, "..") != 0)
			json_object_set_new_nocheck(names, entry->d_name,
						    json_true());
	if (errno != 0) {
		(void)tell_errno("read", dir->path);
		json_decref(names);
		names = NULL;
	}
	closedir(stream);
	return names;
}

bool export_dir_has(const struct export_dir *dir, const char *name)
{
	struct stat info;

	return dir->exists &&
	       fstatat(dir->fd, name, &info, AT_SYMLINK_NOFOLLOW) == 0;
}

int export_dir_open_file(const struct export_dir *dir, const char *name)
{
	struct stat info;
	int fd;

	errno = ENOENT;
	if (!dir->exists)
		return -1;
	fd = openat(dir->fd, name,
		    O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
	if (fd < 0 || (fstat(fd, &info) == 0 && S_ISREG(info.st_mode)))
		return fd;
	close(fd);
	errno = EINVAL;
	return -1;
}

bool export_dir_read(const struct export_dir *dir, const char *name,
		     struct buf *out)
{
	int fd = export_dir_open_file(dir, name);
	bool good;

	if (fd < 0)
		return errno == ENOENT || export_dir_fail(dir, "read", name);
	good = file_read_fd(fd, EXPORT_FILE_MAX, out) ||
	       export_dir_fail(dir, "read", name);
	close(fd);
	return good;
}

FILE *export_dir_create(const struct export_dir *dir, const char *name)
{
	const int flags = O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC;
	int fd = openat(dir->fd, name, flags, 0600);
	FILE *file = NULL;

	if (fd < 0 && errno == EEXIST && unlinkat(dir->fd, name, 0) == 0)
		fd = openat(dir->fd, name, flags, 0600);
	if (fd >= 0 && fchown(fd, dir->owner.uid, dir->owner.gid) == 0)
		file = fdopen(fd, "w");
	if (!file)
		(void)export_dir_fail(dir, "create", name);
	if (!file && fd >= 0)
		close(fd);
	return file;
}

static bool replace(const struct export_dir *dir, const char *name,
		    struct slice bytes)
{
	FILE *file = export_dir_create(dir, PARTIAL_NAME);
	bool is_written;

	if (!file)
		return false;
	is_written = fwrite(bytes.data, 1, bytes.len, file) == bytes.len;
	if (fclose(file) != 0 || !is_written)
		return export_dir_fail(dir, "write", name);
	return export_dir_rename(dir, PARTIAL_NAME, name);
}

bool export_dir_put(const struct export_dir *dir, const char *name,
		    struct slice bytes, bool *changed)
{
	struct buf old = { 0 };
	bool good = export_dir_read(dir, name, &old);
	bool differs = good && !slice_eq(buf_slice(&old), bytes);

	buf_fini(&old);
	if (!differs)
		return good;
	if (changed)
		*changed = true;
	return bytes.len > 0 ? replace(dir, name, bytes)
			     : export_dir_remove(dir, name);
}

bool export_dir_remove(const struct export_dir *dir, const char *name)
{
	return !dir->exists || unlinkat(dir->fd, name, 0) == 0 ||
	       errno == ENOENT ||
	       (errno == EISDIR &&
		unlinkat(dir->fd, name, AT_REMOVEDIR) == 0) ||
	       export_dir_fail(dir, "delete", name);
}

bool export_dir_remove_files(const struct export_dir *dir, const char *prefix)
{
	json_t *names = export_dir_list(dir);
	bool good = names != NULL;

	FIELD_EACH_KEY (names, it) {
		const char *name = json_object_iter_key(it);

		if (good &&
		    slice_has_prefix(slice_str(name), slice_str(prefix)))
			good = unlinkat(dir->fd, name, 0) == 0 ||
			       errno == ENOENT || errno == EISDIR ||
			       export_dir_fail(dir, "delete", name);
	}
	json_decref(names);
	return good;
}

bool export_dir_rename(const struct export_dir *dir, const char *from,
		       const char *to)
{
	return renameat(dir->fd, from, dir->fd, to) == 0 ||
	       export_dir_fail(dir, "write", to);
}
