/*
 * Removes what a job has left on the stack and in the registers. The C library
 * overwrites the heap as it is freed (workers.c).
 */
#ifndef IO_SANDBOX_WIPE_H
#define IO_SANDBOX_WIPE_H

#include <stdint.h>

/* Before the jail. Limits the stack, and returns its lowest address. */
uintptr_t wipe_prepare(void);

/* Wipes from the caller's frame down to `stack_end`. */
void wipe_after_job(uintptr_t stack_end);

#endif
