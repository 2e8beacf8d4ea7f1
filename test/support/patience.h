/*
 * Time limits of tests that hold on a loaded machine. Criterion's `.timeout`
 * counts wall time and does not; ./check stops a test that hangs.
 */
#ifndef TEST_SUPPORT_PATIENCE_H
#define TEST_SUPPORT_PATIENCE_H

#include <stdbool.h>
#include <stdint.h>

/*
 * Whether a wait that has lasted `elapsed_ms` has failed. The limit grows by
 * the time that the test's threads have waited for a CPU, up to tenfold.
 */
bool patience_is_over(uint64_t elapsed_ms, uint64_t limit_ms);

/* For `.init`: the test crashes with SIGXCPU after 5 seconds of CPU time. */
void patience_limit_cpu(void);

#endif
