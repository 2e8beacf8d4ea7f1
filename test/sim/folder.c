#include "folder.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/panic.h"

#define PIECE 65536 /* octets copied at once */
#define LINE 32     /* octets that are used or not, as one */
#define BITS_MAX 16 /* of a file that rots */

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

/*
 * Files are full of room. What is used is told by lines, not by octets: keys
 * and salts are others in each template, and so are the zeroes among them.
 */
static bool is_used(const uint8_t *octets, size_t line)
{
	static const uint8_t room[LINE];

	return memcmp(octets + line * LINE, room, LINE) != 0;
}

/* The place of one that is used. `len`: there is none. */
static size_t find_octet(const uint8_t *octets, size_t len, uint64_t chance)
{
	size_t count = 0;
	size_t line = 0;

	for (size_t i = 0; i < len / LINE; i++)
		count += is_used(octets, i);
	if (count == 0)
		return len;
	for (count = chance / LINE % count; !is_used(octets, line) || count > 0;
	     line++)
		count -= is_used(octets, line);
	return line * LINE + chance % LINE;
}

/* Where the octets that were written end. */
static size_t end_of(const uint8_t *octets, size_t len)
{
	size_t lines = len / LINE;

	while (lines > 0 && !is_used(octets, lines - 1))
		lines--;
	return lines * LINE;
}

/* `half`: of what was written, the first one only. */
static bool file_rot(const char *path, bool half, uint64_t chance)
{
	struct stat st;
	uint8_t *octets;
	size_t len;
	size_t at = 0;
	int fd = open(path, O_RDWR | O_CLOEXEC);

	MUST(fd >= 0 && fstat(fd, &st) == 0);
	len = (size_t)st.st_size;
	octets = mem_zalloc(len, 1);
	MUST(pread(fd, octets, len, 0) == st.st_size);
	if (half)
		len = end_of(octets, len) / 2;
	for (uint64_t left = 1 + chance % BITS_MAX; left > 0; left--) {
		chance = chance * 0x9e3779b97f4a7c15u + 1;
		at = find_octet(octets, len, chance >> 32);
		if (at == len)
			break;
		octets[at] ^= (uint8_t)(1u << (chance >> 29) % 8);
		/* Not by disk.c: it happens to disks that are full, too. */
		MUST(syscall(SYS_pwrite64, fd, &octets[at], 1, at) == 1);
	}
	mem_free(octets);
	(void)close(fd);
	return at < len;
}

bool folder_rot(const char *path, bool ends, uint64_t chance)
{
	struct dirent **names;
	int count = scandir(path, &names, NULL, alphasort);
	int old = count - 3;
	char file[PATH_MAX];
	bool rots = false;

	MUST(count >= 2); /* "." and "..": before all others */
	if (old > 0) {
		int at = (int)(chance % (uint64_t)old);

		(void)snprintf(file, sizeof(file), "%s/%s", path,
			       names[2 + at]->d_name);
		rots = file_rot(file, ends && at == old - 1, chance);
	}
	for (int i = 0; i < count; i++)
		free(names[i]);
	free(names);
	return rots;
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
