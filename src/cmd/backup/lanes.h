/*
 * Runs several `backup.read` requests at a time, each on its own connection to
 * the daemon. Answers are handled in the order of the requests.
 *
 * Nothing is repeated or printed. The caller sends a request that has failed
 * again with the functions of requests.h, which do both.
 */
#ifndef CMD_BACKUP_LANES_H
#define CMD_BACKUP_LANES_H

#include "cmd/ctl.h"

#define LANES_MAX 8

/* `answer` is borrowed, and empty after a failure. It must not use the lanes.
 */
typedef void lane_done(void *arg, struct slice answer);

struct lanes {
	struct lane {
		struct ctl ctl;
		lane_done *done; /* NULL: it is idle */
		void *arg;
	} at[LANES_MAX];
	size_t next; /* the lane with the oldest request */
	struct buf answer;
};

/* Connections are opened when they are needed. */
void lanes_init(struct lanes *lanes, const struct ctl *ctl);
void lanes_fini(struct lanes *lanes);

/* Takes over `args`. If all lanes are busy, it first handles one answer. */
void lanes_send(struct lanes *lanes, json_t *args, lane_done *done, void *arg);

/* Handles all outstanding answers. */
void lanes_wait(struct lanes *lanes);

#endif
