/*
 * It counts the ticks of a timer rather than the time: the pause of a virtual
 * machine may be charged to a thread, but is only one tick. The timer runs on
 * until a tick finds nothing to watch, so most calls need no system call.
 */
#include "io/crash/watchdog.h"

#include <errno.h>
#include <signal.h>
#include <time.h>
#include <unistd.h>

#include "base/attr.h"
#include "base/fault.h"
#include "base/panic.h"

#define TICK_NS 100000000
#define TICKS_MAX 50

/* tidy: allow globals: signal handlers belong to the process */
static int ticks_max;

/* tidy: allow globals: a signal handler has no argument */
static _Thread_local struct {
	timer_t timer;
	bool has_timer;
	volatile sig_atomic_t is_set;
	volatile sig_atomic_t is_watching;
	volatile sig_atomic_t ticks;
} watchdog;

static void turn(bool on)
{
	const struct timespec tick = { .tv_nsec = on ? TICK_NS : 0 };

	if (watchdog.has_timer && watchdog.is_set != on &&
	    !timer_settime(watchdog.timer, 0,
			   &(struct itimerspec){ tick, tick }, NULL))
		watchdog.is_set = on;
}

static void on_tick(int number unused_arg)
{
	int saved = errno;

	if (!watchdog.is_watching)
		turn(false);
	else if (++watchdog.ticks > ticks_max)
		(void)raise(SIGXCPU);
	errno = saved;
}

void watchdog_install(void)
{
	const struct sigaction action = { .sa_handler = on_tick,
					  .sa_flags = SA_RESTART };

	ticks_max = (int)TUNED(watchdog_ticks, TICKS_MAX);
	MUST(sigaction(SIGVTALRM, &action, NULL) == 0);
}

/* False: the system has none to give, and the work goes unwatched. */
static bool make_timer(void)
{
	struct sigevent event = { .sigev_notify = SIGEV_THREAD_ID,
				  .sigev_signo = SIGVTALRM,
				  ._sigev_un._tid = gettid() };
	sigset_t own;

	MUST(!sigemptyset(&own) && !sigaddset(&own, SIGVTALRM) &&
	     !sigaddset(&own, SIGXCPU) &&
	     !pthread_sigmask(SIG_UNBLOCK, &own, NULL));
	return !timer_create(CLOCK_THREAD_CPUTIME_ID, &event, &watchdog.timer);
}

void watchdog_set(void)
{
	if (ticks_max > 0 && !watchdog.has_timer)
		watchdog.has_timer = make_timer();
	watchdog.ticks = 0;
	watchdog.is_watching = true;
	turn(true);
}

void watchdog_clear(void)
{
	watchdog.is_watching = false;
}
