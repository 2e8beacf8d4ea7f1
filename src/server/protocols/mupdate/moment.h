/*
 * Moments of the directory: snapshots that outlive a turn of their loop, so
 * that a client hears all names as they were at one index of the log.
 *
 * An open snapshot pins every page that is freed meanwhile. So a moment ends
 * after MOMENT_MS, whoever still reads; those who come at once share one; and a
 * loop has only some. Everything is on the loop's thread.
 */
#ifndef SERVER_MOMENT_H
#define SERVER_MOMENT_H

#include <stdbool.h>
#include <stdint.h>

#include "base/list.h"
#include "base/task.h"
#include "base/timer.h"

struct moment;
struct name_order;
struct server_loop;
struct store_txn;

/* A list of 1,000,000 names is 90 MB: 12 Mbit/s are enough. */
#define MOMENT_MS 60000

/* An older moment is not shared: who joins would have too little time. */
#define MOMENT_YOUNG_MS 10000

/* Open ones of a loop: a reader of the store each. Who finds none waits. */
#define MOMENTS_MAX 4

/*
 * Who reads at once in a loop; the others wait. With 500 clients that have lost
 * another node each would get its 90 MB too slowly, and begin anew for ever.
 */
#define MOMENT_READERS_MAX 32

struct moment_reader;

typedef void moment_done(struct moment_reader *reader);

/* Embedded in its owner; zeroed before the first use. */
struct moment_reader {
	void *owner;       /* the caller's, as the next one */
	moment_done *over; /* its time is over: the reader has no moment now */

	/* for moment.c */
	struct moment *moment;
	uint64_t index;
	moment_done *ready;
	struct list link; /* in the moment, or among those who wait */
};

/* Of a loop. */
struct moments {
	struct server_loop *loop;
	struct list open;
	struct list waiting;
	unsigned count;   /* of open ones */
	unsigned readers; /* of all of them */
	bool serving;     /* the task is under way */
	struct task task;
};

void moments_init(struct moments *moments, struct server_loop *loop);

/* The snapshots of this loop. */
struct moments *moments_of(const struct server_loop *loop);

/*
 * Gives the reader a moment that has log index `index`. `ready` runs inside the
 * call, or in a later turn. The reader has none by then if the directory cannot
 * be read.
 */
void moment_take(struct server_loop *loop, struct moment_reader *reader,
		 uint64_t index, moment_done *ready);

/* Borrowed until the turn ends; NULL: the reader has no moment (any more). */
struct store_txn *moment_txn(const struct moment_reader *reader);

/* Likewise: the order of its names, which all readers complete together. */
struct name_order *moment_order(const struct moment_reader *reader);

/* Ends it, unless others share it. Nothing happens without a moment. */
void moment_give(struct moment_reader *reader);

#endif
