/*
 * The handler takes no lock of ours and allocates nothing. Afterwards the
 * signal has the effect that it would have had without it.
 */
#include "io/crash/handler.h"

#include <execinfo.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <time.h>
#include <unistd.h>

#include "base/crash/blame.h"
#include "base/crash/record.h"
#include "base/panic.h"
#include "io/sys.h"

#define FRAMES_MAX 48
#define PATIENCE_S 3 /* for the disk and the unwinder */

static const int fatal[] = { SIGSEGV, SIGBUS, SIGFPE, SIGILL,
			     SIGABRT, SIGSYS, SIGXCPU };

/* tidy: allow globals: signal handlers belong to the process */
static struct {
	char path[PATH_MAX];
	struct sigaction previous[NSIG];
	void *main_stack;
	atomic_bool has_begun;
	atomic_bool has_ended;
} handler;

static struct slice text_or_empty(const char *text)
{
	return slice_str(text ? text : "");
}

/* The head comes first, as unwinding a damaged stack may fail. */
static void write_record(int fd, int number, const struct in_hand *work)
{
	char thread[SYS_THREAD_NAME_SIZE] = "";
	struct crash_record record = {
		.time_s = (uint64_t)time(NULL),
		.release = SLICE_LIT(PACKAGE_VERSION),
		.signal = text_or_empty(sigabbrev_np(number)),
		.task = text_or_empty(work->task),
		.step = text_or_empty(work->step),
		.subject = work->subject,
	};
	char head[CRASH_HEAD_MAX];
	void *frames[FRAMES_MAX];
	size_t len;

	(void)prctl(PR_GET_NAME, thread);
	record.thread = slice_str(thread);
	len = crash_record_write_head(&record, head);
	if (fd < 0 || write(fd, head, len) != (ssize_t)len) {
		fd = STDERR_FILENO;
		(void)!write(fd, head, len);
	}
	backtrace_symbols_fd(frames, backtrace(frames, FRAMES_MAX), fd);
}

/* Of threads that crash together, one writes and the others wait for it. */
static void record_once(int number, bool is_from_outside)
{
	struct in_hand work = in_hand_get();
	char line[BLAME_LINE_MAX];
	int fd;

	if (atomic_exchange(&handler.has_begun, true)) {
		while (!atomic_load(&handler.has_ended))
			(void)sched_yield();
		return;
	}
	(void)alarm(PATIENCE_S);
	fd = open(handler.path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC,
		  0600);
	if (is_from_outside)
		work = (struct in_hand){ .task = "a signal from outside" };
	else if (fd >= 0)
		(void)!write(fd, line, blame_write_line(line));
	if (!work.is_fail_stop)
		write_record(fd, number, &work);
	(void)alarm(0);
	atomic_store(&handler.has_ended, true);
}

static void on_crash(int number, siginfo_t *info, void *context unused_arg)
{
	bool is_fault = info->si_code > 0 && number != SIGXCPU;
	sigset_t own;

	/* The store's guard raises these two again, as if they were ours. */
	record_once(number,
		    !is_fault && (info->si_pid != getpid() ||
				  number == SIGSEGV || number == SIGBUS));
	(void)sigaction(number, &handler.previous[number], NULL);
	if (is_fault && number != SIGSYS)
		return; /* the instruction runs again */
	(void)sigemptyset(&own);
	(void)sigaddset(&own, number);
	(void)pthread_sigmask(SIG_UNBLOCK, &own, NULL);
	(void)raise(number);
	/* tidy: allow _exit: process 1 of a container ignores the signal */
	_exit(EXIT_FAILURE);
}

void crash_handler_install(const char *path)
{
	struct sigaction action = { .sa_sigaction = on_crash,
				    .sa_flags = SA_SIGINFO | SA_ONSTACK };
	void *frame;

	if (strlen(path) < sizeof(handler.path))
		memcpy(handler.path, path, strlen(path) + 1);
	(void)backtrace(&frame, 1); /* the first call loads a library */
	handler.main_stack = sys_signal_stack_begin();
	MUST(sigfillset(&action.sa_mask) == 0);
	MUST(sigdelset(&action.sa_mask, SIGALRM) == 0);
	for (size_t i = 0; i < ARRAY_LEN(fatal); i++)
		MUST(sigaction(fatal[i], &action,
			       &handler.previous[fatal[i]]) == 0);
}
