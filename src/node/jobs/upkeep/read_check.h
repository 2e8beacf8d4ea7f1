/*
 * The read check: a replica reads all bodies of its group before another copy
 * is given up (model step B26 of test/model/bodies.c). Damage goes to the
 * audit.
 *
 * A request is a group and a token that the asker chooses. The asker repeats it
 * until it is done, so nothing is stored, and a restart only costs time. All
 * calls are made on the main loop.
 */
#ifndef NODE_JOBS_READ_CHECK_H
#define NODE_JOBS_READ_CHECK_H

#include <stdbool.h>
#include <stdint.h>

struct node_group;

/*
 * Returns the log index up to which the bodies were read, in a pass that began
 * after the first call with this token. 0: no such pass has ended yet.
 */
uint64_t read_check_ask(struct node_group *group, uint64_t token);

/* False: no pass over the group is running or waiting. */
bool read_check_progress(const struct node_group *group, unsigned *permille_r);

#endif
