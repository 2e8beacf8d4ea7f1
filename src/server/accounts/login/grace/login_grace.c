/*
 * Requests a read index regularly, so that an outage counts from its start and
 * not from the last client's command (login_grace.h).
 *
 * The file has the boot (u64) and the monotonic time (u64) of the last success.
 * One that is old, missing or damaged only shortens the grace.
 */
#include "server/accounts/login/grace/login_grace.h"

#include "base/log.h"
#include "base/pack.h"
#include "io/clock.h"
#include "io/disk.h"
#include "io/machine.h"
#include "node/core/small_file.h"
#include "node/flow/job.h"
#include "server/accounts/login/client_login.h"

#define GRACE_FILE "last_majority"
#define GRACE_FILE_SIZE 16

#define PROBES_PER_LIMIT 10
#define PAUSE_SHORTEST_MS 100
#define PAUSE_LONGEST_MS 30000
#define PAUSE_AFTER_FAILURE_MS 1000

struct login_grace {
	struct job job;
	_Atomic uint64_t current_ms; /* as in the file; 0: unknown */
	uint64_t boot;               /* 0: the file is yet to be read */
	uint64_t asked_ms;
	bool had_majority; /* ever, so the node is not just being set up */
	atomic_bool has_expired;
};

enum {
	LOAD,
	PROBE,
	JUDGE
};

bool login_grace_is_over(const struct login_grace *grace)
{
	uint64_t limit_ms = grace->job.node->settings->login_stale_max_ms;
	uint64_t current_ms = atomic_load(&grace->current_ms);
	struct replica *directory = node_directory(grace->job.node);

	if (limit_ms == 0 ||
	    (directory && replica_is_fresh(directory, (uint32_t)limit_ms)))
		return false;
	return current_ms == 0 ||
	       clock_mono_ms(io_clock()) >= current_ms + limit_ms;
}

bool login_grace_is_trouble(const struct login_grace *grace)
{
	return atomic_load(&grace->has_expired) && login_grace_is_over(grace);
}

/* ---- the file, on a worker ---- */

static enum err read_file(struct flow *flow)
{
	struct login_grace *grace = flow->owner;
	const char *data = flow->node->settings->data;
	struct buf file = { 0 };
	struct io_spot spot;

	(void)io_machine_locate(data, &spot);
	grace->boot = spot.boot;
	if (!small_file_read(io_disk(), data, GRACE_FILE, GRACE_FILE_SIZE,
			     &file)) {
		struct unpack in = unpack_of(buf_slice(&file));
		uint64_t boot = unpack_u64(&in);
		uint64_t current_ms = unpack_u64(&in);

		grace->had_majority = true;
		if (unpack_ok(&in) && boot == grace->boot &&
		    current_ms <= clock_mono_ms(io_clock()))
			atomic_store(&grace->current_ms, current_ms);
	}
	buf_fini(&file);
	return ERR_NONE;
}

static enum err write_file(struct flow *flow)
{
	struct login_grace *grace = flow->owner;
	struct buf file = { 0 };
	enum err err;

	pack_u64(&file, grace->boot);
	pack_u64(&file, atomic_load(&grace->current_ms));
	err = small_file_replace(io_disk(), flow->node->settings->data,
				 GRACE_FILE, buf_slice(&file));
	if (err)
		LOG_DEBUG("cannot write " GRACE_FILE ": %s", err_text(err));
	buf_fini(&file);
	return ERR_NONE;
}

/* ---- a round ---- */

static struct flow_next load(struct flow *flow)
{
	const struct login_grace *grace = flow->owner;

	return grace->boot ? flow_go(flow, PROBE)
			   : flow_on_pool(flow, read_file, PROBE);
}

static struct flow_next probe(struct flow *flow)
{
	struct login_grace *grace = flow->owner;

	grace->asked_ms = clock_mono_ms(io_clock());
	return flow_read_index(flow, 0, JUDGE);
}

/* Only a failed read ends sessions, so a new limit or a pause does not. */
static struct flow_next judge(struct flow *flow)
{
	struct login_grace *grace = flow->owner;

	if (grace->job.is_stopped)
		return flow_end(flow, ERR_NONE);
	if (!flow->err) {
		atomic_store(&grace->current_ms, grace->asked_ms);
		atomic_store(&grace->has_expired, false);
		grace->had_majority = true;
		return flow_on_pool(flow, write_file, FLOW_DONE);
	}
	if (!login_grace_is_over(grace))
		return flow_end(flow, flow->err);
	if (grace->had_majority && !atomic_exchange(&grace->has_expired, true))
		LOG_WARN("no majority within login.stale_max, or since the "
			 "machine started: users are logged out, and logins "
			 "are refused until the node reaches a majority");
	client_logins_expire(flow->node);
	return flow_end(flow, flow->err);
}

static const struct flow_step steps[] = {
	[LOAD] = { "read the file", load, THEN(PROBE) },
	[PROBE] = { "ask for a read index", probe, THEN(JUDGE), WAITS_LONG },
	[JUDGE] = { "reach a majority", judge, THEN_END, TAKES_ERRORS },
};

static const struct flow_table table = FLOW_TABLE("a probe for logins", steps);

static void plan_next(struct job *job)
{
	uint64_t limit_ms = job->node->settings->login_stale_max_ms;
	uint64_t longest_ms =
		job->err ? PAUSE_AFTER_FAILURE_MS : PAUSE_LONGEST_MS;
	uint64_t pause_ms = limit_ms / PROBES_PER_LIMIT;

	if (pause_ms > longest_ms)
		pause_ms = longest_ms;
	if (pause_ms < PAUSE_SHORTEST_MS)
		pause_ms = PAUSE_SHORTEST_MS;
	job_run_within(job, pause_ms);
}

static bool has_limit(struct job *job)
{
	return job->node->settings->login_stale_max_ms > 0;
}

const struct job_type login_grace_job = {
	.name = "login-majority",
	JOB_STATE(struct login_grace),
	.table = &table,
	.is_wanted = has_limit,
	.wakes = JOB_ON(RELOADED),
	.end = plan_next,
};
