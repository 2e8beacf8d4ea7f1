/*
 * What each thread is working on, for the record of a crash:
 *
 *	struct in_hand outer = in_hand_set((struct in_hand){ .task = "x" });
 *	...
 *	(void)in_hand_set(outer);
 */
#ifndef BASE_CRASH_IN_HAND_H
#define BASE_CRASH_IN_HAND_H

#include <stdbool.h>
#include <stdint.h>

#include "base/digest.h"

/* What the work is about. 0 stands for none. */
struct work_subject {
	uint64_t key;     /* of work that can be set aside: in_hand_key */
	uint64_t mailbox; /* its id */
	uint64_t uid;
	uint64_t group; /* with `index`: a log entry */
	uint64_t index;
};

struct in_hand {
	const char *task; /* a string literal; or NULL */
	const char *step; /* likewise */
	struct work_subject subject;
	bool is_fail_stop; /* the process ends on purpose */
};

/* Returns what this thread had in hand before. */
struct in_hand in_hand_set(struct in_hand work);

/* Safe in a signal handler. */
struct in_hand in_hand_get(void);

/* The key of the message with this hash; never 0. */
uint64_t in_hand_key(const struct sha256 *message);

#endif
