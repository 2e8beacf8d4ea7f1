/*
 * Flag files (flag_file.h).
 */
#include "store/flag_file.h"

#include "base/buf.h"

static enum err touch(struct disk *disk, const char *directory,
		      const char *name, enum disk_open how)
{
	struct buf path = { 0 };
	enum err err;
	int fd;

	buf_printf(&path, "%s/%s", directory, name);
	err = disk->open(disk, buf_cstr(&path), how, &fd);
	if (err == ERR_NONE)
		disk->close(disk, fd);
	buf_fini(&path);
	return err;
}

enum err flag_file_set(struct disk *disk, const char *directory,
		       const char *name)
{
	enum err err = touch(disk, directory, name, DISK_CREATE);

	return err ? err : disk->sync_dir(disk, directory);
}

enum err flag_file_clear(struct disk *disk, const char *directory,
			 const char *name)
{
	struct buf path = { 0 };
	enum err err;

	buf_printf(&path, "%s/%s", directory, name);
	err = disk->unlink(disk, buf_cstr(&path));
	buf_fini(&path);
	return err && err != ERR_NOTFOUND ? err
					  : disk->sync_dir(disk, directory);
}

enum err flag_file_find(struct disk *disk, const char *directory,
			const char *name)
{
	return touch(disk, directory, name, DISK_READ);
}
