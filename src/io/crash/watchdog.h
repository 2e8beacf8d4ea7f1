/*
 * Turns an endless loop into a crash, which is recorded and can be set aside.
 * For loops, which do not block: the thread gets signals meanwhile, and one
 * afterwards.
 */
#ifndef IO_CRASH_WATCHDOG_H
#define IO_CRASH_WATCHDOG_H

/* Before any thread. Without it, the other calls do nothing. */
void watchdog_install(void);

/* This thread has five seconds of CPU time from now. Cheap to repeat. */
void watchdog_set(void);

/* Ends that limit. */
void watchdog_clear(void);

#endif
