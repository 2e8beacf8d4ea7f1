/*
 * A murderctl that the daemon runs on the bucket of the setting `backup`. Its
 * results are lines of JSON, and its errors go to the log. On the main loop.
 */
#ifndef SERVER_OFFSITE_CHILD_H
#define SERVER_OFFSITE_CHILD_H

#include <jansson.h>

#include "node/core/node.h"

#define OFFSITE_WORDS_MAX 20     /* of a command line */
#define OFFSITE_LINE_MAX 16384   /* bytes of output; a longer line is cut */
#define OFFSITE_PROBLEM_MAX 500  /* bytes of errors that status shows */
#define OFFSITE_LOG_LINES_MAX 16 /* different ones in an hour */

/* Zeroed, with the first three members set: idle. */
struct offsite_child {
	struct node *node;
	const char *name; /* for the log */
	/* `errors` has what the child wrote before this result. May be NULL. */
	void (*on_result)(struct offsite_child *child, const json_t *result);

	struct buf errors; /* on one line; the owner clears it */
	bool is_killed;

	/* private */
	struct io_child *process;
	struct io_pool *thread; /* the child dies with it */
	struct task task;
	bool is_starting;
	struct io_child *started; /* by the thread, with the next two */
	char *words[OFFSITE_WORDS_MAX + 1];
	struct buf why;
	const char *const *secrets; /* the variables that it inherits */
	bool is_active;
	struct buf partial_out;
	struct buf partial_errors;
	uint64_t logged[OFFSITE_LOG_LINES_MAX];
	unsigned logged_count;
	uint64_t logged_since_ms;
};

/* `command` ends with NULL. The bucket's address and files are appended. */
void offsite_child_start(struct offsite_child *child,
			 const char *const *command);

/* From offsite_child_start until offsite_child_poll has reported the end. */
static inline bool offsite_child_is_active(const struct offsite_child *child)
{
	return child->is_active;
}

enum offsite_outcome {
	OFFSITE_NO_END, /* it is idle, or still runs */
	OFFSITE_SUCCEEDED,
	OFFSITE_FAILED, /* `errors` has the reason */
	OFFSITE_KILLED, /* by offsite_child_kill */
};

/* Handles the new output. */
enum offsite_outcome offsite_child_poll(struct offsite_child *child);

/* Nothing happens if it is idle. Later results are dropped. */
void offsite_child_kill(struct offsite_child *child);

/* While this is true, it must not be freed. */
static inline bool offsite_child_is_busy(const struct offsite_child *child)
{
	return child->is_starting;
}

void offsite_child_fini(struct offsite_child *child);

#endif
