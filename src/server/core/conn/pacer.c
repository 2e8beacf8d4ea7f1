/*
 * The pacer (pacer.h). The end of a turn resets the counts; a timer is set only
 * while steps wait, so a user within the bound causes no extra turn.
 */
#include "server/core/conn/pacer.h"

#include "base/attr.h"
#include "base/panic.h"

static void leave_list(struct list *link)
{
	if (link->next)
		list_remove(link);
	*link = (struct list){ 0 };
}

static void turn_ended(struct io_hook *hook)
{
	struct pacer *pacer = container_of(hook, struct pacer, turn_end);

	LIST_FOREACH_SAFE (&pacer->active, it) {
		struct pacer_lane *lane =
			LIST_ENTRY(it, struct pacer_lane, link);

		lane->steps = 0;
		if (list_empty(&lane->waiting))
			leave_list(&lane->link);
	}
	if (!list_empty(&pacer->active))
		timer_set(io_loop_timers(pacer->loop), &pacer->next_turn, 0);
}

/* A step can add lanes to `active`, but only the end of a turn removes any. */
static void run_waiting(struct timer *timer)
{
	struct pacer *pacer = container_of(timer, struct pacer, next_turn);

	io_loop_at_turn_end(pacer->loop, &pacer->turn_end);
	LIST_FOREACH (&pacer->active, it) {
		struct pacer_lane *lane =
			LIST_ENTRY(it, struct pacer_lane, link);

		while (lane->steps < PACER_STEPS_PER_TURN &&
		       !list_empty(&lane->waiting)) {
			struct pacer_step *step = LIST_ENTRY(
				lane->waiting.next, struct pacer_step, link);

			leave_list(&step->link);
			lane->steps++;
			step->run(step);
		}
	}
}

void pacer_run(struct pacer *pacer, struct pacer_step *step, uint64_t user_id)
{
	struct pacer_lane *lane = &pacer->lanes[user_id % PACER_LANES];

	if (step->link.next)
		return;
	if (!lane->link.next)
		list_append(&pacer->active, &lane->link);
	io_loop_at_turn_end(pacer->loop, &pacer->turn_end);
	if (lane->steps == PACER_STEPS_PER_TURN ||
	    !list_empty(&lane->waiting)) {
		list_append(&lane->waiting, &step->link);
		return;
	}
	lane->steps++;
	step->run(step);
}

void pacer_cancel(struct pacer_step *step)
{
	leave_list(&step->link);
}

void pacer_init(struct pacer *pacer, struct io_loop *loop)
{
	*pacer = (struct pacer){ .loop = loop };
	list_init(&pacer->active);
	io_hook_init(&pacer->turn_end, turn_ended);
	timer_init(&pacer->next_turn, run_waiting);
	for (unsigned i = 0; i < PACER_LANES; i++)
		list_init(&pacer->lanes[i].waiting);
}

void pacer_fini(struct pacer *pacer)
{
	for (unsigned i = 0; i < PACER_LANES; i++)
		MUST(list_empty(&pacer->lanes[i].waiting));
	io_hook_cancel(&pacer->turn_end);
	if (timer_is_set(&pacer->next_turn))
		timer_stop(io_loop_timers(pacer->loop), &pacer->next_turn);
}
