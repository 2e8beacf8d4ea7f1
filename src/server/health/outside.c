/*
 * Schedules the probes of outside services, and keeps their results
 * (outside.h).
 */
#include "server/health/outside.h"

#include "base/fault.h"
#include "base/panic.h"
#include "base/timer_repeat.h"
#include "node/flow/job.h"
#include "server/health/outside_probe.h"

#define TICK_MS 500
#define REFUSED_INTERVALS 4 /* until the next probe, after a refused login */
#define DOWN_MS 3000 /* the interval while a service is down, or seems so */

#define OUTSIDE_SERVICES(X) \
	X(ldap)             \
	X(sql)              \
	X(passwd_file)      \
	X(http_lookup)      \
	X(pam) X(oauth) X(kerberos) X(relay) X(master) X(backends)

#define SERVICE_INDEX(name) INDEX_##name,
#define SERVICE_ROW(name) &outside_##name,

enum {
	OUTSIDE_SERVICES(SERVICE_INDEX) SERVICE_COUNT
};

struct outside {
	struct job job;
	struct outside_probe probes[SERVICE_COUNT];
};

/* ---- one run ---- */

void outside_probe_fail(struct outside_probe *probe, const char *fmt, ...)
{
	va_list args;

	if (probe->found.len > 0)
		buf_add_str(&probe->found, "; ");
	va_start(args, fmt);
	buf_vprintf(&probe->found, fmt, args);
	va_end(args);
}

/* RFC 4954 section 6 */
void outside_probe_note_smtp(struct outside_probe *probe, const char *text)
{
	probe->login_refused |= strstr(text, ": 535") != NULL;
}

enum {
	WORK,
	CONNECT
};

static enum err work(struct flow *flow)
{
	struct outside_probe *probe = flow->owner;

	probe->service->work(probe);
	return ERR_NONE;
}

static struct flow_next begin(struct flow *flow)
{
	struct outside_probe *probe = flow->owner;

	probe->settings = probe->node->settings;
	probe->is_due = false;
	probe->login_refused = false;
	if (probe->service->begin)
		probe->service->begin(probe);
	if (!probe->service->work)
		return flow_go(flow, CONNECT);
	if (!probe->thread)
		probe->thread = io_pool_new("probe", 1);
	return flow_on(flow, io_pool_executor(probe->thread), work, CONNECT);
}

static void cancel_if_stopped(struct outside_probe *probe)
{
	if (probe->stopped && probe->connects && probe->service->cancel)
		probe->service->cancel(probe);
}

static struct flow_next connect_to(struct flow *flow)
{
	struct outside_probe *probe = flow->owner;

	if (!probe->service->connect)
		return flow_end(flow, ERR_NONE);
	probe->connects = true;
	probe->service->connect(probe);
	cancel_if_stopped(probe);
	return flow_wait(FLOW_DONE);
}

void outside_probe_end(struct outside_probe *probe)
{
	MUST(probe->connects);
	probe->connects = false;
	flow_resume(&probe->flow, ERR_NONE);
}

static const struct flow_step steps[] = {
	[WORK] = { "prepare", begin, THEN(CONNECT), WAITS_LONG },
	[CONNECT] = { "connect", connect_to, THEN_END, TAKES_ERRORS,
		      WAITS_LONG },
};

static const struct flow_table table = FLOW_TABLE("a probe", steps);

static struct outside *outside_of(const struct node *node)
{
	return job_state(node, &outside_job);
}

static void ended(struct flow *flow)
{
	struct outside_probe *probe = flow->owner;

	buf_fini(&probe->failures);
	probe->failures = probe->found;
	probe->found = (struct buf){ 0 };
	probe->state = NULL;
	probe->ended_ms = job_now_ms(&outside_of(probe->node)->job);
}

/* ---- the schedule ---- */

static uint64_t interval_ms(const struct outside_probe *probe)
{
	uint64_t ms = TUNED(probe_ms, probe->node->settings->probe_interval_ms);

	if (probe->login_refused)
		return ms * REFUSED_INTERVALS;
	if (ms > DOWN_MS &&
	    (probe->is_down || outside_sources_seem_down(probe)))
		return DOWN_MS;
	return ms;
}

/* ERR_END: no service is configured. */
static enum err start_due(struct flow *flow, struct store_txn *txn)
{
	struct outside *outside = flow->owner;
	enum err err = ERR_END;

	for (size_t i = 0; i < SERVICE_COUNT; i++) {
		struct outside_probe *probe = &outside->probes[i];
		const struct outside_service *service = probe->service;

		if (flow_is_active(&probe->flow)) {
			err = ERR_NONE;
		} else if (interval_ms(probe) == 0 ||
			   (service->is_outbound && flow->node->outbound_off) ||
			   !service->is_wanted(probe, txn)) {
			buf_clear(&probe->failures);
			probe->is_down = false;
			probe->is_due = true;
		} else {
			err = ERR_NONE;
			if (probe->is_due ||
			    outside->job.began_ms - probe->ended_ms >=
				    interval_ms(probe))
				flow_start(&probe->flow, &table, ended);
		}
	}
	return err;
}

static enum err tick(struct job *job)
{
	enum err err = flow_read(&job->flow, 0, start_due);

	if (err != ERR_END)
		job_run_within(job, timer_repeat_ms(job->began_ms, TICK_MS));
	return err;
}

static void on_reloaded(void *arg, const struct node_event *event unused_arg)
{
	struct outside *outside = arg;

	for (size_t i = 0; i < SERVICE_COUNT; i++)
		outside->probes[i].is_due = true;
}

/* ---- results ---- */

static void describe(const struct outside_probe *probe, struct buf *out)
{
	if (probe->failures.len > 0)
		buf_printf(out, "%s (%.*s)", probe->service->problem,
			   SLICE_FMT(buf_slice(&probe->failures)));
}

#define SERVICE_CHECK(name)                                                 \
	void outside_check_##name(const struct node *node, struct buf *out) \
	{                                                                   \
		describe(&outside_of(node)->probes[INDEX_##name], out);     \
	}

OUTSIDE_SERVICES(SERVICE_CHECK)

#define SERVICE_KIND(name) #name,

const char *outside_next_down(const struct node *node, size_t *at)
{
	static const char *const kinds[] = { OUTSIDE_SERVICES(SERVICE_KIND) };

	for (; *at < SERVICE_COUNT; ++*at)
		if (outside_of(node)->probes[*at].is_down)
			return kinds[(*at)++];
	return NULL;
}

/* ---- the job ---- */

static void outside_init(struct job *job)
{
	static const struct outside_service *const services[] = {
		OUTSIDE_SERVICES(SERVICE_ROW)
	};
	struct outside *outside = job->state;
	struct node *node = job->node;

	for (size_t i = 0; i < SERVICE_COUNT; i++) {
		struct outside_probe *probe = &outside->probes[i];

		probe->node = node;
		probe->service = services[i];
		probe->is_due = true;
		flow_init(&probe->flow, node, node->main, probe);
	}
	node_subscribe(&node->events, NODE_EVENT_RELOADED, on_reloaded,
		       outside);
}

static void stop_probes(struct job *job)
{
	struct outside *outside = job->state;

	for (size_t i = 0; i < SERVICE_COUNT; i++) {
		outside->probes[i].stopped = true;
		cancel_if_stopped(&outside->probes[i]);
	}
}

static bool is_probing(struct job *job)
{
	const struct outside *outside = job->state;

	for (size_t i = 0; i < SERVICE_COUNT; i++)
		if (flow_is_active(&outside->probes[i].flow))
			return true;
	return false;
}

static void outside_fini(struct job *job)
{
	struct outside *outside = job->state;

	for (size_t i = 0; i < SERVICE_COUNT; i++) {
		if (outside->probes[i].thread)
			io_pool_free(&outside->probes[i].thread);
		buf_fini(&outside->probes[i].failures);
	}
}

const struct job_type outside_job = {
	.name = "outside-probes",
	JOB_STATE(struct outside),
	.run = tick,
	.wakes = JOB_ON(RELOADED) | JOB_ON(SETTINGS_CHANGED) |
		 JOB_ON(DIRECTORY_ADVANCED) | JOB_ON(OUTBOUND_CHANGED),
	.gather_ms = TICK_MS,
	.init = outside_init,
	.stop = stop_probes,
	.is_busy = is_probing,
	.fini = outside_fini,
};
