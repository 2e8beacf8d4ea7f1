/*
 * An operator who runs `murderctl objects`.
 */
#ifndef TEST_SIM_OPERATOR_H
#define TEST_SIM_OPERATOR_H

#include "../world.h"

#define OPERATOR_AFTER_MS 200 /* the setting objects.after */

/* Gives commands at random nodes, one at a time, and ignores their results. */
void operator_begin(struct world *world, struct random *random);
void operator_stop(void);

/* ---- in a whole cluster with a healthy store; they wait ---- */

/* `objects verify`: the messages that it reports as lost. The caller's. */
struct json_t *operator_verify(struct world *world);

/* The run fails unless the command has a result that lists no problem. */
void operator_expect(struct world *world, const char *cmd);

/* Lets all mail become old, and moves it to the bucket. */
void operator_flush(struct world *world);

#endif
