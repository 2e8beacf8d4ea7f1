/*
 * The read check: a replica reads all bodies of its group before another copy
 * is given up (model step B26 of test/model/bodies.c). Damage goes to the
 * audit, which owns this job.
 *
 * A request is a group and a token that the asker chooses. The asker repeats it
 * until it is done, so nothing is stored, and a restart only costs time. All
 * calls are made on the main loop.
 */
#ifndef NODE_JOBS_READ_CHECK_H
#define NODE_JOBS_READ_CHECK_H

#include <stdbool.h>
#include <stdint.h>

struct node;
struct node_group;
struct read_check;

/* `lacks`: the store has no entry for some body that the group refers to. */
typedef void read_check_ended(void *arg, struct node_group *group, bool lacks);

/* Stop it, and free it when it is not busy. */
struct read_check *read_check_new(struct node *node, read_check_ended *ended,
				  void *arg);
void read_check_stop(struct read_check *check);
bool read_check_is_busy(const struct read_check *check);
void read_check_free(struct read_check **checkp);

/*
 * Returns the log index up to which the bodies were read, in a pass that began
 * after the first call with this token. 0: no such pass has ended yet.
 */
uint64_t read_check_ask(struct read_check *check, struct node_group *group,
			uint64_t token);

/* False: no pass over the group is running or waiting. */
bool read_check_progress(const struct read_check *check,
			 const struct node_group *group, unsigned *permille_r);

#endif
