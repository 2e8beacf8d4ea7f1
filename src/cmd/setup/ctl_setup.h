/*
 * The questions of `murderctl setup`.
 */
#ifndef CMD_SETUP_CTL_SETUP_H
#define CMD_SETUP_CTL_SETUP_H

#include "cmd/ctl_command.h"
#include "setup/answers.h"

/*
 * Takes each answer from its option, or else from the terminal if `asks`, or
 * else from its default. The answers live in `arena`. On a failure the reason
 * was printed.
 */
enum ctl_status ctl_setup_ask(const struct ctl_invocation *line, bool asks,
			      struct arena *arena, struct answers *answers_r);

/* Asks at the terminal; anything but a yes is a no. */
bool ctl_setup_confirm(const char *question);

/* Appends the options that give a joining node the same shared settings. */
void ctl_setup_shared_options(const struct answers *answers, struct buf *out);

#endif
