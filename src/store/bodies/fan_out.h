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

#include "store/bodies/body.h"
#include "store/bodies/segment_tree.h"

/* With this flag file, a start lists all directories. */
#define FAN_OUT_RELIST_NAME "relist"

/* The content of the file `round`. Zeroed: unknown. */
struct round_file {
	uint64_t round;
	uint64_t moved_below; /* no new segment gets a lower number */
};

/* Appends both numbers and a checksum. */
void round_file_encode(const struct round_file *file, struct buf *out);

/* Zeroed if the bytes are damaged, which only costs a full listing. */
struct round_file round_file_decode(struct slice bytes);

struct fan_out {
	_Atomic bool allowed;
	bool running; /* under the store's lock; that round owns the rest */

	struct round_file file;
	uint64_t listed_at;          /* next_segment at the last listing */
	size_t left;                 /* files that it left in place */
	struct segment_list backlog; /* files that it found to move */
	size_t taken;                /* of the backlog */
};

/*
 * From now on files may move. A program that does not know the tree must no
 * longer open the store: it would miss them, and reuse their numbers. Any
 * thread.
 */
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
