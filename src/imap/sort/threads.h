/*
 * The threading algorithms of RFC 5256, in steps and without recursion.
 */
#ifndef IMAP_SORT_THREADS_H
#define IMAP_SORT_THREADS_H

#include "imap/sort/keys.h"
#include "imap/sort/merge.h"

/* All of it is borrowed and must not change. */
struct threads_input {
	enum sort_method method;
	const struct sort_keys *keys;
	const uint32_t *entries;          /* their numbers, by rising UID */
	const struct merge_item *by_date; /* the values index `entries` */
	uint32_t count;
};

struct threads;

/* `result` has zeroed room for all messages, and is filled by threads_run. */
struct threads *threads_new(const struct threads_input *input,
			    struct sort_result *result);
void threads_free(struct threads **threadsp);

/* Takes about `budget` steps. True: the result is complete. */
bool threads_run(struct threads *threads, size_t budget);

#endif
