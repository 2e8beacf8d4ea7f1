/*
 * What a worker may do: compute, allocate, and talk to its node.
 */
#ifndef IO_SANDBOX_JAIL_H
#define IO_SANDBOX_JAIL_H

#include "base/buf.h"

/*
 * For good. If the kernel lacks a means, `warning` says only that. With
 * `traps_open`, an attempt to open a file raises SIGSYS.
 */
void jail_enter(bool traps_open, struct buf *warning);

#define JAIL_EXIT_UNSTARTED 127 /* also that of the dynamic loader */

/* Whether the kernel has the means for jail_execute. */
bool jail_holds_programs(void);

/*
 * Replaces the process with a program that reads and writes standard input, and
 * can open only the system's libraries and poppler's data. If it cannot be
 * confined so, it does not run.
 */
_Noreturn void jail_execute(const char *const *program);

#endif
