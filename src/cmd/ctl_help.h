/*
 * murderctl's help and shell completion, made from the table of commands.
 */
#ifndef CMD_CTL_HELP_H
#define CMD_CTL_HELP_H

#include <stdio.h>

#include "cmd/ctl.h"

/* Prints the list of all commands and the general options. */
void ctl_help_overview(FILE *to);

/*
 * Prints the help of the command that `words` start with. A first word alone,
 * such as "user", lists its commands; no words give the overview. CTL_USAGE:
 * there is no such command, and the nearest ones were printed.
 */
enum ctl_status ctl_help(int count, char *const *words);

/*
 * `murderctl --complete WORD...`, for etc/bash-completion/murderctl. The words
 * are the command line up to the cursor, split as bash does; the last one is
 * being typed. Prints the line "files" if that is a path. Otherwise prints the
 * line "words" and a line for each candidate. Does not contact the daemon.
 */
void ctl_complete(int count, char *const *words);

#endif
