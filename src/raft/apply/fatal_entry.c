/*
 * The file is {level u32, entry}. The entry has its own checksum.
 */
#include "raft/apply/fatal_entry.h"

#include "base/mem.h"
#include "raft/apply/entry.h"
#include "store/flag_file.h"

#define FILE_NAME "fatal"
#define FILE_MAX (2 * COMMAND_ENTRY_MAX)

static enum err open_file(struct disk *disk, const char *directory,
			  enum disk_open how, int *fd_r)
{
	struct buf path = { 0 };
	enum err err;

	buf_printf(&path, "%s/" FILE_NAME, directory);
	err = disk->open(disk, buf_cstr(&path), how, fd_r);
	buf_fini(&path);
	return err;
}

enum err fatal_entry_write(struct disk *disk, const char *directory,
			   uint32_t level, struct slice bytes)
{
	struct buf head = { 0 };
	int fd;
	enum err err = open_file(disk, directory, DISK_CREATE, &fd);

	if (err)
		return err;
	pack_u32(&head, level);
	err = disk->write(disk, fd, 0,
			  (struct slice[]){ buf_slice(&head), bytes }, 2);
	if (!err)
		err = disk->sync(disk, fd);
	disk->close(disk, fd);
	buf_fini(&head);
	return err ? err : disk->sync_dir(disk, directory);
}

static enum err parse(struct slice bytes, struct fatal_entry *fatal)
{
	struct unpack in = unpack_of(bytes);
	struct entry entry;

	fatal->level = unpack_u32(&in);
	if (!unpack_ok(&in) || entry_decode(in.rest, &entry))
		return ERR_CORRUPT;
	fatal->id = (struct entry_id){ entry.index, entry.term };
	buf_add_slice(&fatal->bytes, in.rest);
	return ERR_NONE;
}

enum err fatal_entry_read(struct disk *disk, const char *directory,
			  struct fatal_entry *fatal)
{
	uint64_t size;
	int fd;
	enum err err = open_file(disk, directory, DISK_READ, &fd);

	if (err)
		return err;
	err = disk->size(disk, fd, &size);
	if (!err && (size == 0 || size > FILE_MAX))
		err = ERR_CORRUPT;
	if (!err) {
		void *bytes = mem_alloc(size);

		err = disk->read(disk, fd, 0, bytes, size);
		if (!err)
			err = parse(slice_of(bytes, size), fatal);
		mem_free(bytes);
	}
	disk->close(disk, fd);
	return err;
}

enum err fatal_entry_remove(struct disk *disk, const char *directory)
{
	return flag_file_clear(disk, directory, FILE_NAME);
}
