#include "rot.h"

#include <dirent.h>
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
#include "raft/wal/wal_record.h"
#include "raft/wal/wal_segment.h"

#define LINE 32     /* octets that are used or not, as one */
#define BITS_MAX 16 /* of a file that rots */

struct file {
	int fd;
	uint8_t *octets;
	size_t len;
};

static void file_open(struct file *file, const char *folder, const char *name)
{
	char path[PATH_MAX];
	struct stat st;

	(void)snprintf(path, sizeof(path), "%s/%s", folder, name);
	file->fd = open(path, O_RDWR | O_CLOEXEC);
	MUST(file->fd >= 0 && fstat(file->fd, &st) == 0);
	file->len = (size_t)st.st_size;
	file->octets = mem_zalloc(file->len, 1);
	MUST(pread(file->fd, file->octets, file->len, 0) == st.st_size);
}

static void file_close(struct file *file)
{
	mem_free(file->octets);
	(void)close(file->fd);
}

/* ---- how far a log says that it is durable ---- */

static void raise_synced(const struct file *file, uint64_t *synced)
{
	struct slice all = slice_of(file->octets, file->len);
	struct wal_segment_head head;
	struct wal_record record;
	size_t size;

	if (wal_segment_decode(all, &head))
		return;
	for (size_t at = WAL_BLOCK; at < all.len; at += sizeof(uint64_t)) {
		struct slice rest = slice_from(all, at);
		uint64_t lsn = head.start + at;

		if (wal_record_plausible(rest, lsn) &&
		    !wal_record_decode(rest, head.log_id, lsn, &record,
				       &size) &&
		    record.synced > *synced)
			*synced = record.synced;
	}
}

/* Octets from the beginning of the first of these files. */
static uint64_t durable_len(const char *folder, struct dirent **names,
			    int count)
{
	uint64_t start;
	uint64_t synced;
	struct file file;

	if (!wal_segment_parse_name(names[0]->d_name, &start))
		return 0;
	synced = start;
	for (int i = 0; i < count; i++) {
		file_open(&file, folder, names[i]->d_name);
		raise_synced(&file, &synced);
		file_close(&file);
	}
	return synced - start;
}

/* ---- which bits ---- */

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

/* Within its first `most` octets. */
static bool file_rot(struct file *file, uint64_t most, uint64_t chance)
{
	size_t len = most < file->len ? (size_t)most : file->len;
	size_t at = 0;

	for (uint64_t left = 1 + chance % BITS_MAX; left > 0; left--) {
		chance = chance * 0x9e3779b97f4a7c15u + 1;
		at = find_octet(file->octets, len, chance >> 32);
		if (at == len)
			break;
		file->octets[at] ^= (uint8_t)(1u << (chance >> 29) % 8);
		/* Not by disk.c: it happens to disks that are full, too. */
		MUST(syscall(SYS_pwrite64, file->fd, &file->octets[at], 1,
			     at) == 1);
	}
	return at < len;
}

static int is_file(const struct dirent *entry)
{
	return entry->d_name[0] != '.';
}

static int is_segment(const struct dirent *entry)
{
	return strstr(entry->d_name, ".seg") != NULL;
}

bool rot_folder(const char *path, bool is_log, uint64_t chance)
{
	struct dirent **names;
	int count =
		scandir(path, &names, is_log ? is_file : is_segment, alphasort);
	int choices = is_log ? count - 1 : count;
	bool rots = false;

	if (count < 0) {
		MUST(!is_log); /* no segment has moved there yet */
		return false;
	}
	if (choices > 0) {
		int at = (int)(chance % (uint64_t)choices);
		uint64_t most =
			is_log ? durable_len(path, names + at, count - at)
			       : UINT64_MAX;
		struct file file;

		file_open(&file, path, names[at]->d_name);
		rots = file_rot(&file, most, chance);
		file_close(&file);
	}
	for (int i = 0; i < count; i++)
		free(names[i]);
	free(names);
	return rots;
}
