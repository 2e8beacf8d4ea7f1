/*
 * Moves finished segments out of the top directory (segment_tree.h), so that it
 * stays small and a start has to list nothing else.
 *
 * A file moves only when a checkpoint of the index has all its records. Each
 * round of moves has a number, which is durable in the index and then in the
 * file `round` before anything moves. An index that has reached the number in
 * that file therefore knows every file below seg/.
 */
#ifndef STORE_FAN_OUT_H
#define STORE_FAN_OUT_H

#include "store/body.h"
#include "store/segments/segment_tree.h"

#define FAN_OUT_LEVEL 14 /* feature level */

struct fan_out {
	_Atomic bool allowed;
	bool running; /* under the store's lock; that round owns the rest */

	uint64_t round;              /* in the file; 0: unknown */
	uint64_t listed_at;          /* next_segment at the last listing */
	size_t left;                 /* files that it left in place */
	struct segment_list backlog; /* files that it found to move */
	size_t taken;                /* of the backlog */
};

/* The cluster has reached FAN_OUT_LEVEL. Any thread. */
void body_store_allow_fan_out(struct body_store *store);

/*
 * Starts a round if there is work. Call it every few seconds: a round is short,
 * so that it does not delay a stop. Any thread.
 */
void body_store_fan_out(struct body_store *store);

/* Starts a round if many files were created. Any thread. */
void fan_out_keep_up(struct body_store *store);

/* Reads the file `round`, when the store is opened. Blocks. */
void fan_out_load(struct body_store *store);

#endif
