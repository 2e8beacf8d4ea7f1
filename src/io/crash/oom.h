/*
 * Finds out whether the OOM killer has ended the last process, which can record
 * nothing itself (docs/design/crashes.md). All calls block.
 */
#ifndef IO_CRASH_OOM_H
#define IO_CRASH_OOM_H

#include <stdbool.h>

/* Writes the file `running`. Returns a descriptor for oom_unmark, or -1. */
int oom_mark(const char *data);

/* At an orderly end. */
void oom_unmark(const char *data, int fd);

/* Removes a dead process's mark. True: the OOM killer has acted since. */
bool oom_take_mark(const char *data);

#endif
