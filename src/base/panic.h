/*
 * Clean death: own bugs, lack of memory and I/O errors end the process.
 *
 * The cluster handles a dead node; nothing handles a confused one. All of this
 * stays on in production.
 */
#ifndef BASE_PANIC_H
#define BASE_PANIC_H

#include "base/attr.h"

/* Logs "PANIC file:line: text" and aborts. */
#define PANIC(...) panic_at(__FILE__, __LINE__, __VA_ARGS__)

/* Asserts one condition; its text is the message. */
#define MUST(cond)        \
	((cond) ? (void)0 \
		: panic_at(__FILE__, __LINE__, "assertion failed: %s", #cond))

/*
 * For a failure of the machine, mostly of a disk. Logs the text and ends with
 * SIGABRT, so that a service manager restarts the daemon. There is no core.
 */
_Noreturn void fail_stop(const char *fmt, ...) printf_like(1, 2);

/* Ends a requested stop with status 0. On disk it looks like a crash. */
_Noreturn void exit_at_once(void);

/* What the macros call; use them. */
_Noreturn void panic_at(const char *file, int line, const char *fmt, ...)
	printf_like(3, 4);

#endif
