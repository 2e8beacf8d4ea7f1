/*
 * Replacing a small file on a full disk (spare_file.h).
 */
#include "store/spare_file.h"

#include "base/buf.h"

#define SPARE_FORMAT "%s.spare"

void spare_file_prepare(struct disk *disk, const char *path, uint64_t size)
{
	struct buf spare = { 0 };
	uint64_t present = 0;
	int fd;

	if (!disk->exchange || size == 0)
		return;
	buf_printf(&spare, SPARE_FORMAT, path);
	if (!disk->open(disk, buf_cstr(&spare), DISK_CREATE, &fd)) {
		if (!disk->size(disk, fd, &present) && present < size)
			(void)!disk->allocate(disk, fd, size);
		disk->close(disk, fd);
	}
	buf_fini(&spare);
}

static enum err overwrite(struct disk *disk, const char *path,
			  struct slice content)
{
	int fd;
	enum err err = disk->open(disk, path, DISK_CREATE, &fd);

	if (err)
		return err;
	err = disk->write(disk, fd, 0, &content, 1);
	if (!err)
		err = disk->truncate(disk, fd, content.len);
	if (!err)
		err = disk->sync(disk, fd);
	disk->close(disk, fd);
	return err;
}

enum err spare_file_replace(struct disk *disk, const char *directory,
			    const char *path, struct slice content)
{
	struct buf spare = { 0 };
	enum err err;

	if (!disk->exchange)
		return ERR_FULL;
	buf_printf(&spare, SPARE_FORMAT, path);
	/* Until the previous swap is durable, the spare may be the real file.
	 */
	err = disk->sync_dir(disk, directory);
	if (!err)
		err = overwrite(disk, buf_cstr(&spare), content);
	if (!err)
		err = disk->exchange(disk, buf_cstr(&spare), path);
	buf_fini(&spare);
	return err;
}
