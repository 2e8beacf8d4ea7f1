#include "folder.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/panic.h"

#define PIECE 65536 /* octets copied at once */

typedef void each_name(const char *from, const char *to);

void folder_make(const char *path)
{
	if (mkdir(path, 0700) != 0 && errno != EEXIST)
		PANIC("%s: %s", path, strerror(errno));
}

static void each(const char *from, const char *to, each_name *call)
{
	DIR *dir = opendir(from);
	struct dirent *entry;
	char below[PATH_MAX];
	char other[PATH_MAX];

	if (!dir)
		return;
	while ((entry = readdir(dir))) {
		if (strcmp(entry->d_name, ".") == 0 ||
		    strcmp(entry->d_name, "..") == 0)
			continue;
		(void)snprintf(below, sizeof(below), "%s/%s", from,
			       entry->d_name);
		(void)snprintf(other, sizeof(other), "%s/%s", to,
			       entry->d_name);
		call(below, other);
	}
	(void)closedir(dir);
}

/* What the file holds from here on, up to the next hole. */
static off_t copy_piece(int in, int out, off_t at)
{
	char piece[PIECE];
	off_t end = lseek(in, at, SEEK_HOLE);

	while (at < end) {
		size_t len = end - at < PIECE ? (size_t)(end - at) : PIECE;

		MUST(pread(in, piece, len, at) == (ssize_t)len);
		MUST(pwrite(out, piece, len, at) == (ssize_t)len);
		at += (off_t)len;
	}
	return at;
}

static void copy_file(const char *from, const char *to, off_t size)
{
	int in = open(from, O_RDONLY | O_CLOEXEC);
	int out = open(to, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
	off_t at = 0;

	MUST(in >= 0 && out >= 0);
	MUST(ftruncate(out, size) == 0);
	while ((at = lseek(in, at, SEEK_DATA)) >= 0)
		at = copy_piece(in, out, at);
	MUST(errno == ENXIO); /* no more data */
	(void)close(in);
	(void)close(out);
}

static void copy_one(const char *from, const char *to)
{
	struct stat st;

	MUST(lstat(from, &st) == 0);
	if (S_ISDIR(st.st_mode))
		folder_copy(from, to);
	else if (S_ISREG(st.st_mode))
		copy_file(from, to, st.st_size);
}

void folder_copy(const char *from, const char *to)
{
	folder_make(to);
	each(from, to, copy_one);
}

static void remove_one(const char *path, const char *other unused_arg)
{
	if (unlink(path) != 0)
		folder_remove(path);
}

void folder_remove(const char *path)
{
	each(path, "", remove_one);
	(void)rmdir(path);
}
