/*
 * The child that opens files as root (root_files.h).
 */
#include "io/root_files.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sys/stat.h>
#include <unistd.h>

#include "io/opener.h"
#include "io/sys.h"

#define LINK_DEPTH_MAX 8 /* symbolic links that lead to symbolic links */

/* tidy: allow globals: privileges belong to the whole process */
static struct io_opener child = IO_OPENER_INIT;

struct listed {
	const char *const *paths;
	size_t count;
	uid_t uid;
};

/* ---- the child ---- */

static bool is_shared_folder(const struct stat *file)
{
	return S_ISDIR(file->st_mode) && !(file->st_mode & S_ISVTX) &&
	       ((file->st_mode & S_IWOTH) ||
		((file->st_mode & S_IWGRP) && file->st_gid != 0));
}

/*
 * Whether `uid` can replace no part of `path`, which is absolute. If it could,
 * a link to /etc/shadow would be opened for it.
 */
static bool is_protected(const char *path, uid_t uid, unsigned depth)
{
	char part[2 * PATH_MAX];
	size_t len = strlen(path), name = 0;

	if (depth > LINK_DEPTH_MAX || len >= PATH_MAX || path[0] != '/')
		return false;
	for (size_t end = 1; end <= len; end++) {
		char target[PATH_MAX] = "";
		struct stat file;

		if (path[end - 1] == '/')
			name = end;
		if (path[end] != '/' && path[end] != '\0')
			continue;
		memcpy(part, path, end);
		part[end] = '\0';
		if (lstat(part, &file) != 0 || file.st_uid == uid ||
		    is_shared_folder(&file))
			return false;
		if (!S_ISLNK(file.st_mode))
			continue;
		if (readlink(part, target, sizeof(target) - 1) < 0)
			return false;
		memcpy(part + (target[0] == '/' ? 0 : name), target,
		       strlen(target) + 1);
		if (!is_protected(part, uid, depth + 1))
			return false;
	}
	return true;
}

static int open_listed(void *arg, struct slice request)
{
	const struct listed *listed = arg;

	for (size_t i = 0; i < listed->count; i++) {
		const char *path = listed->paths[i];

		if (!slice_eq(request, slice_str(path)))
			continue;
		if (access(path, F_OK) != 0)
			return -1;
		if (is_protected(path, listed->uid, 0))
			return open(path, O_RDONLY | O_NOCTTY | O_NONBLOCK);
	}
	errno = EACCES;
	return -1;
}

/* ---- the parent ---- */

enum err io_root_files_start(const char *const *paths, size_t count,
			     const struct io_user *user, struct buf *why)
{
	struct listed listed = { paths, count, user->uid };

	if (io_opener_start(&child, "murderd-keys", open_listed, &listed))
		return ERR_NONE;
	buf_printf(why, "cannot start the process that reads TLS keys: %s",
		   sys_text(errno));
	return ERR_IO;
}

int io_root_files_open(const char *path)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC);

	if (fd >= 0 || errno != EACCES)
		return fd;
	fd = io_opener_ask(&child, slice_str(path));
	if (fd < 0 && errno == ECHILD)
		errno = EACCES;
	return fd;
}
