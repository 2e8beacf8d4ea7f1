/*
 * Guarded reads (guard.h). The signal mask is neither changed by the handler
 * nor saved, so a guard costs no system call.
 */
#include "store/tables/guard.h"

#include <pthread.h>
#include <setjmp.h>
#include <signal.h>
#include <stddef.h>

#include <lmdb.h>

#include "base/panic.h"

/* tidy: allow globals: a signal handler has no argument of ours */
static _Thread_local sigjmp_buf *volatile landing;
/* tidy: allow globals: signal handlers belong to the process */
static struct sigaction previous[2]; /* of SIGSEGV and SIGBUS */
/* tidy: allow globals: as above */
static pthread_once_t installed = PTHREAD_ONCE_INIT;

void store_guard_escape(void)
{
	if (landing != NULL)
		/* tidy: allow siglongjmp: LMDB has no other way out */
		siglongjmp(*landing, 1);
}

static void on_fault(int number, siginfo_t *info, void *context unused_arg)
{
	if (info->si_code > 0) /* not sent by kill */
		store_guard_escape();
	/* The instruction runs again and faults into the previous handler. */
	(void)sigaction(number, &previous[number == SIGBUS], NULL);
	if (info->si_code <= 0)
		(void)raise(number);
}

static void install(void)
{
	struct sigaction action = {
		.sa_sigaction = on_fault,
		.sa_flags = SA_SIGINFO | SA_NODEFER | SA_ONSTACK,
	};

	MUST(sigemptyset(&action.sa_mask) == 0);
	MUST(sigaction(SIGSEGV, &action, &previous[0]) == 0);
	MUST(sigaction(SIGBUS, &action, &previous[1]) == 0);
}

void store_guard_install(void)
{
	MUST(pthread_once(&installed, install) == 0);
}

int store_guard(store_guarded *read, void *arg)
{
	sigjmp_buf here;
	int rc;

	/* tidy: allow sigsetjmp: see store_guard_escape */
	if (sigsetjmp(here, 0) != 0) {
		landing = NULL;
		return MDB_CORRUPTED;
	}
	landing = &here;
	rc = read(arg);
	landing = NULL;
	return rc;
}
