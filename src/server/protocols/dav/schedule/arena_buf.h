/*
 * Moves what was built in a buffer into an arena.
 */
#ifndef SERVER_DAV_SCHEDULE_ARENA_BUF_H
#define SERVER_DAV_SCHEDULE_ARENA_BUF_H

#include "base/arena.h"
#include "base/buf.h"

/* Returns the copy, and frees the buffer. */
static inline struct slice arena_take(struct arena *arena, struct buf *buf)
{
	struct slice copy = arena_slice(arena, buf_slice(buf));

	buf_fini(buf);
	return copy;
}

#endif
