/*
 * What murderctl says to a command line that it cannot run. The commands are
 * read from the text of --help, in which each has a line that begins with two
 * spaces and its words in lower case.
 */
#ifndef CMD_CTL_SUGGEST_H
#define CMD_CTL_SUGGEST_H

#include <stdbool.h>

#include "base/buf.h"
#include "base/slice.h"

/* Whether the `count` words, at least one, begin with a command of `help`. */
bool ctl_is_command(struct slice help, int count, char *const *words);

/* Whether the usage of that command shows `--name`. */
bool ctl_has_option(struct slice help, int count, char *const *words,
		    const char *name);

/*
 * Appends the message: for a command, that its arguments are wrong, and its
 * usage; otherwise that it is unknown, and the usage of the nearest ones.
 */
void ctl_suggest(struct slice help, int count, char *const *words,
		 struct buf *out);

#endif
