/*
 * The reserve (reserve.h). Its files are named 0, 1, ... and are used from the
 * highest number down. A file gets its number once it is allocated.
 */
#include "store/reserve.h"

#include "base/buf.h"

#define REST_FORMAT "%s/rest"
#define REST_STEP ((uint64_t)4 * DISK_ALIGN)

static enum err remove_rest(struct disk *disk, const char *directory)
{
	struct buf path = { 0 };
	enum err err;

	buf_printf(&path, REST_FORMAT, directory);
	err = disk->unlink(disk, buf_cstr(&path));
	buf_fini(&path);
	return err;
}

static const char *file_path(struct buf *out, const char *directory,
			     unsigned number)
{
	buf_clear(out);
	buf_printf(out, "%s/%u", directory, number);
	return buf_cstr(out);
}

enum err reserve_allocate(struct disk *disk, const char *path, uint64_t size)
{
	int fd;
	enum err err = disk->open(disk, path, DISK_CREATE, &fd);

	if (err)
		return err;
	err = disk->allocate(disk, fd, size);
	disk->close(disk, fd);
	if (err)
		(void)!disk->unlink(disk, path);
	return err;
}

/* The files are not synced, so a power failure may leave a short one. */
static bool is_complete(struct disk *disk, const char *path)
{
	uint64_t size = 0;
	int fd;

	if (disk->open(disk, path, DISK_READ, &fd))
		return false;
	(void)!disk->size(disk, fd, &size);
	disk->close(disk, fd);
	return size == RESERVE_FILE_SIZE;
}

enum err reserve_fill(struct disk *disk, const char *directory, unsigned count)
{
	struct buf fresh = { 0 };
	struct buf path = { 0 };
	enum err err = disk->mkdir(disk, directory);

	if (err == ERR_EXISTS)
		err = ERR_NONE;
	buf_printf(&fresh, "%s/new", directory);
	for (unsigned i = 0; !err && i < count; i++) {
		if (is_complete(disk, file_path(&path, directory, i)))
			continue;
		err = reserve_allocate(disk, buf_cstr(&fresh),
				       RESERVE_FILE_SIZE);
		if (!err)
			err = disk->rename(disk, buf_cstr(&fresh),
					   buf_cstr(&path));
		if (!err)
			(void)remove_rest(disk, directory);
	}
	buf_fini(&fresh);
	buf_fini(&path);
	return err;
}

void reserve_take_back(struct disk *disk, const char *directory)
{
	struct buf rest = { 0 };
	struct buf path = { 0 };
	uint64_t size = RESERVE_FILE_SIZE;
	unsigned number = 0;
	int fd;

	buf_printf(&rest, REST_FORMAT, directory);
	if (disk->open(disk, buf_cstr(&rest), DISK_CREATE, &fd)) {
		size = 0;
	} else {
		while (size > 0 && disk->allocate(disk, fd, size))
			size -= REST_STEP;
		disk->close(disk, fd);
	}
	while (number < RESERVE_FILES_MAX &&
	       is_complete(disk, file_path(&path, directory, number)))
		number++;
	if (size == RESERVE_FILE_SIZE && number < RESERVE_FILES_MAX)
		(void)!disk->rename(disk, buf_cstr(&rest), buf_cstr(&path));
	buf_fini(&rest);
	buf_fini(&path);
}

bool reserve_release(struct disk *disk, const char *directory, unsigned keep)
{
	struct buf path = { 0 };
	enum err err = remove_rest(disk, directory);

	for (unsigned i = RESERVE_FILES_MAX; err == ERR_NOTFOUND && i > keep;
	     i--)
		err = disk->unlink(disk, file_path(&path, directory, i - 1));
	buf_fini(&path);
	return !err;
}

enum err reserve_take(struct disk *disk, const char *directory,
		      const char *path)
{
	struct buf from = { 0 };
	enum err err = ERR_NOTFOUND;

	for (unsigned i = RESERVE_FILES_MAX; err == ERR_NOTFOUND && i > 0; i--)
		err = disk->rename(disk, file_path(&from, directory, i - 1),
				   path);
	buf_fini(&from);
	if (err == ERR_NOTFOUND)
		return ERR_FULL;
	return err ? err : disk->sync_dir(disk, directory);
}

struct holes {
	struct disk *disk;
	const char *directory;
	uint64_t min_free;
};

static void fill_holes(void *arg, const char *name)
{
	const struct holes *holes = arg;
	struct disk *disk = holes->disk;
	struct buf path = { 0 };
	uint64_t room;
	uint64_t size;
	int fd;

	buf_printf(&path, "%s/%s", holes->directory, name);
	if (!disk->open(disk, buf_cstr(&path), DISK_WRITE, &fd)) {
		if (!disk->size(disk, fd, &size) && size > 0 &&
		    !disk->free_space(disk, holes->directory, &room) &&
		    room > holes->min_free + size)
			(void)!disk->allocate(disk, fd, size);
		disk->close(disk, fd);
	}
	buf_fini(&path);
}

void reserve_fill_holes(struct disk *disk, const char *directory,
			uint64_t min_free)
{
	struct holes holes = { disk, directory, min_free };

	(void)!disk->list(disk, directory, fill_holes, &holes);
}

bool reserve_lacks_inodes(struct disk *disk, const char *path)
{
	return disk->free_files &&
	       disk->free_files(disk, path) < RESERVE_INODES;
}
