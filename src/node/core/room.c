/*
 * Room on a full disk (room.h).
 */
#include "node/core/room.h"

#include "io/disk.h"
#include "node/core/node.h"
#include "raft/wal/wal.h"
#include "store/reserve.h"

bool node_make_room(const struct node *node, enum err err)
{
	const char *data = node->settings->data;
	struct disk *disk = io_disk();
	struct buf path = { 0 };
	bool made;

	if (err != ERR_FULL)
		return false;
	buf_printf(&path, "%s/" NODE_RESERVE_NAME, data);
	made = reserve_release(disk, buf_cstr(&path), 0);
	buf_clear(&path);
	buf_printf(&path, "%s/wal/" WAL_BALLAST_NAME, data);
	made = made || !disk->unlink(disk, buf_cstr(&path));
	buf_fini(&path);
	return made;
}

void node_take_back_room(const struct node *node)
{
	struct buf path = { 0 };

	buf_printf(&path, "%s/" NODE_RESERVE_NAME, node->settings->data);
	reserve_take_back(io_disk(), buf_cstr(&path));
	buf_fini(&path);
}
