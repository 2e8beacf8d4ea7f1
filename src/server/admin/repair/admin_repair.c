/*
 * repair.run: fetches this node's missing bodies now, and answers when each has
 * been tried.
 *
 *   wait for the audit -> wake the repair -> wait for a whole round
 */
#include "base/mem.h"
#include "node/bodies/repair.h"
#include "node/jobs/upkeep/body_audit.h"
#include "server/admin/admin_call.h"

#define POLL_MS 100

/* The audit of a group that has no majority, or is parked, never begins. */
#define AUDIT_IDLE_MAX_MS 10000

struct repair_run {
	struct admin_call *call;
	struct timer timer;
	uint64_t idle_ms;
	uint64_t rounds; /* that must have ended; 0: it waits for the audit */
};

static void run_fini(struct admin_call *call)
{
	mem_free(call->state);
}

static bool awaits_audit(struct repair_run *run)
{
	struct body_audit *audit = run->call->node->audit;

	if (!body_audit_is_working(audit))
		run->idle_ms += POLL_MS;
	return !body_audit_is_settled(audit) &&
	       run->idle_ms < AUDIT_IDLE_MAX_MS;
}

static void run_poll(struct timer *timer)
{
	struct repair_run *run = container_of(timer, struct repair_run, timer);
	struct admin_call *call = run->call;
	struct repair_status status;

	if (call->node->stopping || admin_is_gone(call)) {
		admin_fail(call, ERR_UNAVAILABLE,
			   "repair: this node is shutting down; it continues "
			   "after its next start");
		return;
	}
	repair_get_status(call->node->repair, &status);
	if (run->rounds == 0 && !awaits_audit(run)) {
		run->rounds =
			status.missing.rounds + status.missing.running + 1;
		repair_wake(call->node->repair);
	}
	if (run->rounds > 0 && status.missing.rounds >= run->rounds) {
		admin_ok(call, json_pack("{s:b}", "failed", status.retrying));
		return;
	}
	if (status.missing.running)
		admin_progress_step(call, SLICE_LIT("fetching bodies"),
				    status.missing.mended,
				    body_audit_count(call->node->audit) +
					    status.missing.mended);
	timer_set(io_loop_timers(call->node->main), timer, POLL_MS);
}

void admin_repair_run(struct admin_call *call)
{
	struct repair_run *run = mem_zalloc(1, sizeof(*run));

	run->call = call;
	call->state = run;
	call->fini = run_fini;
	timer_init(&run->timer, run_poll);
	run_poll(&run->timer);
}
