/*
 * Finds out whether the OOM killer has ended the last process, which can record
 * nothing itself (docs/design/crashes.md). All calls block.
 */
#ifndef IO_CRASH_OOM_H
#define IO_CRASH_OOM_H

#include <stdbool.h>

/* Writes the file `running`. */
void oom_mark(const char *data);

/* Discounts the kills that this process has survived. One thread at a time. */
void oom_renew_mark(void);

/* At an orderly end. */
void oom_unmark(const char *data);

/* Has the OOM killer acted since a dead process's mark? That removes it. */
bool oom_take_mark(const char *data);

#endif
