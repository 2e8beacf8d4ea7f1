/*
 * Read-ahead within objects, for object_reads.c: follows readers, and keeps the
 * windows that are being read from overlapping. It does no I/O. One thread.
 */
#ifndef NODE_OBJECT_AHEAD_H
#define NODE_OBJECT_AHEAD_H

#include "node/objects/object_range.h"

#define OBJECT_STREAKS_MAX 64 /* readers that are followed */

/* A window that is planned, queued or read. */
struct ahead_window {
	struct list link;
	const struct object_window *window;
};

struct object_streak {
	struct object_window window; /* that was last read */
	uint64_t at_ms;
};

struct object_ahead {
	struct list windows;
	unsigned window_count;
	struct object_streak streaks[OBJECT_STREAKS_MAX];
};

void object_ahead_init(struct object_ahead *ahead);

/* False only in tests that count requests. Any thread. */
bool object_ahead_is_on(void);

/* `window` is borrowed until the entry is removed. */
void object_ahead_add(struct object_ahead *ahead, struct ahead_window *entry,
		      const struct object_window *window);
void object_ahead_remove(struct object_ahead *ahead,
			 struct ahead_window *entry);

/* A window under way that overlaps this one; or NULL. */
struct ahead_window *object_ahead_find(struct object_ahead *ahead,
				       const struct object_window *window);

/* True: there is room for the window, and no other overlaps it. */
bool object_ahead_admits(struct object_ahead *ahead,
			 const struct object_window *window);

/*
 * A reader wants the record of `length` bytes at window->from. If that
 * continues a streak, the window is widened, for bodies of up to `ahead_max`.
 */
void object_ahead_follow(struct object_ahead *ahead,
			 struct object_window *window, uint64_t length,
			 uint64_t ahead_max, uint64_t now_ms);

/* A streak goes on with this window, which no reader waits for yet. */
void object_ahead_continue(struct object_ahead *ahead,
			   const struct object_window *window, uint64_t now_ms);

#endif
