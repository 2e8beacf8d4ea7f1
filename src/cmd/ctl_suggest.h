/*
 * murderctl's error message for a command line that it cannot run.
 */
#ifndef CMD_CTL_SUGGEST_H
#define CMD_CTL_SUGGEST_H

#include "cmd/ctl.h"

/*
 * `words`, at least one, fit no command. If they start with a command's name,
 * prints its usage; otherwise the usage of the nearest commands. Returns
 * CTL_USAGE.
 */
enum ctl_status ctl_suggest(int count, char *const *words);

#endif
