/*
 * Deferred wake-ups (handoff.h): a small set for each thread.
 *
 * Each entry of a set counts in its sleeper's `wakers`, which keeps the sleeper
 * from being freed.
 */
#include "io/handoff.h"

#include <sched.h>
#include <stddef.h>

#include "io/crew.h"

/* tidy: allow globals: task_post has no argument for the posting thread */
static _Thread_local struct handoff *collecting;

void handoff_collect(struct handoff *handoff)
{
	collecting = handoff;
}

/* Takes over one count of `wakers`. False: the set is full. */
static bool add(struct handoff *handoff, struct io_sleeper *sleeper)
{
	for (unsigned i = 0; i < handoff->count; i++) {
		if (handoff->sleepers[i] == sleeper) {
			atomic_fetch_sub(&sleeper->wakers, 1);
			return true;
		}
	}
	if (handoff->count == HANDOFF_MAX)
		return false;
	handoff->sleepers[handoff->count++] = sleeper;
	return true;
}

static struct io_sleeper *take(struct handoff *handoff, unsigned at)
{
	struct io_sleeper *sleeper = handoff->sleepers[at];

	handoff->sleepers[at] = handoff->sleepers[--handoff->count];
	return sleeper;
}

bool handoff_defer(struct io_sleeper *sleeper)
{
	atomic_fetch_add(&sleeper->wakers, 1);
	return collecting && sleeper->deferrable && add(collecting, sleeper);
}

void handoff_wake(struct io_sleeper *sleeper)
{
	sleeper->wake(sleeper);
	atomic_fetch_sub(&sleeper->wakers, 1);
}

void handoff_move(struct handoff *to, struct handoff *from)
{
	while (from->count > 0 && add(to, from->sleepers[from->count - 1]))
		from->count--;
}

static void visit(struct handoff *handoff, struct io_sleeper *host)
{
	bool visits_early = handoff->visits_early;

	handoff->visits_early = false;
	host->visit(host);
	handoff->visits_early = visits_early;
	atomic_fetch_sub(&host->wakers, 1);
}

/*
 * One loop is visited. Others that admit guests are woken first, so that they
 * do not wait for it. The rest follow: the visit posts to them too.
 */
void handoff_settle(struct handoff *handoff, bool idle)
{
	struct io_sleeper *host = NULL;

	for (unsigned i = handoff->count; idle && i-- > 0;) {
		if (!handoff->sleepers[i]->visit)
			continue;
		if (host)
			handoff_wake(host);
		host = take(handoff, i);
	}
	if (host)
		visit(handoff, host);
	while (handoff->count > 0)
		handoff_wake(take(handoff, 0));
}

void io_hand_over(void)
{
	if (collecting)
		handoff_settle(collecting, collecting->visits_early);
}

void handoff_await(struct io_sleeper *sleeper)
{
	while (atomic_load(&sleeper->wakers) > 0)
		sched_yield();
}
