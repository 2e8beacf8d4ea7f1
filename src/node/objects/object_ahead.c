/*
 * The read-ahead of object_ahead.h. A streak is a series of reads that lie
 * close together in one object and in time.
 */
#include "node/objects/object_ahead.h"

#include "base/fault.h"

/* Beyond so many windows, nothing reads ahead. */
#define WINDOWS_MAX 32

#define STREAK_MS TUNED(object_streak_ms, 2000)
#define STREAK_GAP (64u << 10) /* bytes between its records */

void object_ahead_init(struct object_ahead *ahead)
{
	*ahead = (struct object_ahead){ 0 };
	list_init(&ahead->windows);
}

bool object_ahead_is_on(void)
{
	return STREAK_MS != 0;
}

/* ---- windows ---- */

static bool is_near(const struct object_window *a,
		    const struct object_window *b, uint64_t gap)
{
	return a->group == b->group && object_id_eq(&a->object, &b->object) &&
	       a->from < b->to + gap && b->from < a->to + gap;
}

void object_ahead_add(struct object_ahead *ahead, struct ahead_window *entry,
		      const struct object_window *window)
{
	entry->window = window;
	list_init(&entry->link);
	list_append(&ahead->windows, &entry->link);
	ahead->window_count++;
}

void object_ahead_remove(struct object_ahead *ahead, struct ahead_window *entry)
{
	list_remove(&entry->link);
	ahead->window_count--;
}

struct ahead_window *object_ahead_find(struct object_ahead *ahead,
				       const struct object_window *window)
{
	LIST_FOREACH (&ahead->windows, it) {
		struct ahead_window *entry =
			LIST_ENTRY(it, struct ahead_window, link);

		if (is_near(entry->window, window, 0))
			return entry;
	}
	return NULL;
}

bool object_ahead_admits(struct object_ahead *ahead,
			 const struct object_window *window)
{
	return ahead->window_count < WINDOWS_MAX &&
	       !object_ahead_find(ahead, window);
}

/* Cuts off what other windows, on either side of `offset`, are reading. */
static void avoid_windows(struct object_ahead *ahead,
			  struct object_window *window, uint64_t offset)
{
	LIST_FOREACH (&ahead->windows, it) {
		const struct object_window *other =
			LIST_ENTRY(it, struct ahead_window, link)->window;

		if (!is_near(other, window, 0))
			continue;
		if (other->from > offset)
			window->to = other->from;
		else if (other->to <= offset)
			window->from = other->to;
	}
}

/* ---- streaks ---- */

/* The streak that the window continues, or else a new one with no time. */
static struct object_streak *find_streak(struct object_ahead *ahead,
					 const struct object_window *window,
					 uint64_t now_ms)
{
	struct object_streak *oldest = ahead->streaks;

	for (size_t i = 0; i < OBJECT_STREAKS_MAX; i++) {
		struct object_streak *streak = &ahead->streaks[i];

		if (now_ms - streak->at_ms < STREAK_MS &&
		    is_near(&streak->window, window, STREAK_GAP))
			return streak;
		if (streak->at_ms < oldest->at_ms)
			oldest = streak;
	}
	oldest->at_ms = 0;
	return oldest;
}

void object_ahead_follow(struct object_ahead *ahead,
			 struct object_window *window, uint64_t length,
			 uint64_t ahead_max, uint64_t now_ms)
{
	struct object_window record = { .group = window->group,
					.object = window->object,
					.from = window->from,
					.to = window->from + length };
	struct object_streak *streak = find_streak(ahead, &record, now_ms);
	const struct object_window *last = &streak->window;
	uint64_t size = object_window_next_size(last, ahead_max);

	if (streak->at_ms && window->from != last->from &&
	    ahead->window_count < WINDOWS_MAX) {
		window->goes_back = window->from < last->from;
		if (window->goes_back) {
			window->to = last->from;
			window->from -=
				window->from < size ? window->from : size;
		} else {
			window->to = record.to + size;
		}
		avoid_windows(ahead, window, record.from);
		record = *window;
	}
	*streak = (struct object_streak){ record, now_ms };
}

void object_ahead_continue(struct object_ahead *ahead,
			   const struct object_window *window, uint64_t now_ms)
{
	*find_streak(ahead, window, now_ms) =
		(struct object_streak){ *window, now_ms };
}
