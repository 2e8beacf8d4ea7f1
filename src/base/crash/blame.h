/*
 * Which thread ended an earlier process (docs/design/crashes.md).
 */
#ifndef BASE_CRASH_BLAME_H
#define BASE_CRASH_BLAME_H

#include <stdbool.h>
#include <stdint.h>

#include "base/slice.h"

#define BLAME_LINE_MAX 32 /* bytes */

/*
 * Call it before any other thread runs. `process` is random. `lines` has the
 * lines of earlier processes among other text, and is borrowed.
 */
void blame_init(uint32_t process, struct slice lines);

/* The id of this thread in this process; 0 without blame_init. */
uint64_t blame_thread(void);

/* Says that this thread ends the process. Returns the length. */
size_t blame_write_line(char out[BLAME_LINE_MAX]);

/* True only if another thread is known to have ended the thread's process. */
bool blame_was_bystander(uint64_t thread);

#endif
