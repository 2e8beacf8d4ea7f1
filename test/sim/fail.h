/*
 * What a run says: the log of all nodes in virtual time, and the end of a seed
 * that has found something.
 */
#ifndef TEST_SIM_FAIL_H
#define TEST_SIM_FAIL_H

#include <stdbool.h>
#include <stdint.h>

#include "base/attr.h"

/*
 * Takes the log of the nodes. With `all` each line is printed as it comes, else
 * the last ones are kept for a failure.
 */
void trace_begin(uint64_t seed, bool all);
bool is_tracing(void);

/* A line of the simulator's own. */
void trace(const char *fmt, ...) printf_like(1, 2);

/* Says what was violated, with seed and time, and ends the run. */
_Noreturn void fail(const char *fmt, ...) printf_like(1, 2);

#define FAIL_STATUS 3 /* exit status of a run that has found something */

#endif
