/*
 * The end of a process that found itself, or its machine, wrong: one log line,
 * then abort() or _exit().
 *
 * Nothing is unwound and only the log is flushed: what was not durable before
 * is exactly what a power loss would have taken.
 */
#include "base/panic.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/crash/in_hand.h"
#include "base/log.h"

#define PANIC_TEXT_MAX                                         \
	1024 /* octets; on the stack: the heap may be at fault \
	      */

void panic_at(const char *file, int line, const char *fmt, ...)
{
	char text[PANIC_TEXT_MAX];
	va_list args;

	va_start(args, fmt);
	vsnprintf(text, sizeof(text), fmt, args);
	va_end(args);
	log_write(LOG_LEVEL_ERROR, "PANIC %s:%d: %s", file, line, text);
	log_flush();
	abort();
}

void fail_stop(const char *fmt, ...)
{
	sigset_t signals;
	char text[PANIC_TEXT_MAX];
	va_list args;

	va_start(args, fmt);
	vsnprintf(text, sizeof(text), fmt, args);
	va_end(args);
	log_write(LOG_LEVEL_ERROR, "%s; exiting", text);
	log_flush();
	(void)in_hand_set((struct in_hand){ .is_fail_stop = true });
	(void)setrlimit(RLIMIT_CORE, &(struct rlimit){ 0, 0 });
	sigemptyset(&signals);
	sigaddset(&signals, SIGABRT);
	(void)sigprocmask(SIG_UNBLOCK, &signals, NULL);
	(void)raise(SIGABRT);
	_exit(EXIT_FAILURE); /* process 1 of a container ignores the signal */
}

void exit_at_once(void)
{
	log_flush();
	_exit(EXIT_SUCCESS);
}
