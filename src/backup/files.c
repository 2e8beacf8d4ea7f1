/*
 * Plain file operations (files.h).
 */
#include "backup/files.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "backup/tell.h"
#include "server/admin/backup/fields.h"

bool file_read_at(int fd, uint64_t offset, void *out, size_t len)
{
	for (size_t done = 0; done < len;) {
		ssize_t got = pread(fd, (uint8_t *)out + done, len - done,
				    (off_t)(offset + done));

		if (got == 0)
			errno = ENODATA;
		if (got > 0)
			done += (size_t)got;
		else if (errno != EINTR)
			return false;
	}
	return true;
}

bool file_read_fd(int fd, size_t max, struct buf *out)
{
	struct stat info;

	errno = EFBIG;
	if (fstat(fd, &info) != 0 || (uint64_t)info.st_size > max ||
	    !file_read_at(fd, 0, buf_reserve(out, (size_t)info.st_size + 1),
			  (size_t)info.st_size))
		return false;
	out->len += (size_t)info.st_size;
	return true;
}

bool file_read(const char *path, size_t max, struct buf *out)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	bool good = fd >= 0 && file_read_fd(fd, max, out);

	if (fd >= 0)
		close(fd);
	return good;
}

const char *temporary_directory(void)
{
	const char *directory = getenv("TMPDIR");

	return directory && *directory ? directory : "/var/tmp";
}

int file_open_temporary(void)
{
	struct buf path = { 0 };
	int fd;

	buf_printf(&path, "%s/murderctl-XXXXXX", temporary_directory());
	buf_add_octet(&path, '\0');
	fd = mkostemp((char *)path.data, O_CLOEXEC);
	if (fd >= 0)
		(void)unlink((char *)path.data);
	buf_fini(&path);
	return fd;
}

bool file_write(int fd, struct slice bytes, const char *path)
{
	while (bytes.len > 0) {
		ssize_t done = write(fd, bytes.data, bytes.len);

		if (done >= 0)
			bytes = slice_from(bytes, (size_t)done);
		else if (errno != EINTR)
			return tell_errno("write", path);
	}
	return true;
}

bool directory_sync(const char *path)
{
	int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	bool good;

	if (fd < 0)
		return tell_errno("open", path);
	/* Some network file systems cannot sync a directory. */
	good = fsync(fd) == 0 || errno == EINVAL || tell_errno("sync", path);
	close(fd);
	return good;
}

bool file_commit(int fd, const char *from, const char *to)
{
	bool good = fsync(fd) == 0 || tell_errno("write", from);
	const char *slash = strrchr(to, '/');
	struct buf parent = { 0 };

	if (close(fd) != 0 && good)
		good = tell_errno("write", from);
	if (good && rename(from, to) != 0)
		good = tell_errno("rename", from);
	if (slash)
		buf_add(&parent, to, (size_t)(slash + 1 - to));
	else
		buf_add_str(&parent, ".");
	good = good && directory_sync(buf_cstr(&parent));
	buf_fini(&parent);
	return good;
}

bool file_replace(const char *path, struct slice bytes)
{
	struct buf name = { 0 };
	const char *partial;
	bool good = false;
	int fd;

	buf_printf(&name, "%s" FILE_PARTIAL, path);
	partial = buf_cstr(&name);
	fd = open(partial,
		  O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, 0600);
	if (fd < 0)
		(void)tell_errno("create", partial);
	else if (!file_write(fd, bytes, partial))
		close(fd);
	else
		good = file_commit(fd, partial, path);
	if (!good)
		(void)unlink(partial);
	buf_fini(&name);
	return good;
}

/* Only an attempt shows a quota or a lack of inodes. */
bool directory_lacks_room(const char *directory, uint64_t size)
{
	struct buf path = { 0 };
	struct statvfs disk;
	bool lacks;
	int fd;

	buf_printf(&path, "%s/probe" FILE_PARTIAL, directory);
	fd = open(buf_cstr(&path),
		  O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, 0600);
	if (fd >= 0 && fallocate(fd, 0, 0, (off_t)size) == 0)
		lacks = false;
	else
		lacks = errno == ENOSPC || errno == EDQUOT ||
			(statvfs(directory, &disk) == 0 && disk.f_blocks > 0 &&
			 (uint64_t)disk.f_bavail * disk.f_frsize < size);
	if (fd >= 0) {
		close(fd);
		(void)unlink(buf_cstr(&path));
	}
	buf_fini(&path);
	return lacks;
}

bool file_overwrite(const char *path, struct slice bytes)
{
	int fd = open(path, O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
	bool good;

	if (fd < 0)
		return tell_errno("open", path);
	good = file_write(fd, bytes, path);
	if (good && (ftruncate(fd, (off_t)bytes.len) != 0 || fsync(fd) != 0))
		good = tell_errno("write", path);
	close(fd);
	return good;
}

bool directory_make(const char *path)
{
	return mkdir(path, 0700) == 0 || errno == EEXIST ||
	       tell_errno("create", path);
}

json_t *directory_list(const char *path, const char *suffix)
{
	struct dirent **entries;
	int count = scandir(path, &entries, NULL, alphasort);
	json_t *names;

	if (count < 0 && errno == ENOENT)
		return json_array();
	if (count < 0) {
		(void)tell_errno("read", path);
		return NULL;
	}
	names = json_array();
	for (int i = 0; i < count; i++) {
		const char *name = entries[i]->d_name;

		if (strcmp(name, ".") != 0 && strcmp(name, "..") != 0 &&
		    slice_has_suffix(slice_str(name), slice_str(suffix)))
			json_array_append_new(names, json_string_nocheck(name));
		free(entries[i]); /* tidy: allow free: scandir's memory */
	}
	free(entries); /* tidy: allow free: scandir's memory */
	return names;
}

bool directory_is_empty(const char *path, const char *except)
{
	json_t *names = directory_list(path, "");
	bool empty = names != NULL;
	const json_t *name;

	FIELD_EACH (names, name)
		if (strcmp(json_string_value(name), "lost+found") != 0 &&
		    strcmp(json_string_value(name), except) != 0)
			empty = false;
	json_decref(names);
	return empty;
}
