/*
 * Lets a command read its input twice. Standard input and pipes, such as the
 * shell's <(...), would be empty the second time, so they are kept in memory.
 */
#ifndef CMD_CONFIRM_REPLAY_H
#define CMD_CONFIRM_REPLAY_H

#include "base/arena.h"
#include "cmd/ctl_command.h"

#define REPLAY_BYTES_MAX (1ull << 30) /* of one input */

struct replay {
	struct arena arena;
	int input;    /* the copy of standard input; -1: none */
	int terminal; /* the real one, if there is a copy */
};

/*
 * Reads such inputs, and makes `line` name the copies, which last as long as
 * the process. False: the error was printed. Call replay_fini in any case.
 */
must_use bool replay_record(struct replay *replay, struct ctl_invocation *line);

/* Between these, standard input is its copy, from the start. */
void replay_begin(const struct replay *replay);
void replay_end(const struct replay *replay);

void replay_fini(struct replay *replay);

#endif
