/*
 * Schedules the probes of outside services, and keeps their results
 * (outside.h).
 */
#include "server/health/outside.h"

#include "base/fault.h"
#include "base/mem.h"
#include "base/timer_repeat.h"
#include "node/core/node_read.h"
#include "server/health/outside_probe.h"
#include "server/core/conn/server.h"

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
	struct node *node;
	struct timer timer;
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

void outside_probe_end(struct outside_probe *probe)
{
	buf_fini(&probe->failures);
	probe->failures = probe->found;
	probe->found = (struct buf){ 0 };
	probe->state = NULL;
	probe->step = PROBE_IDLE;
	probe->ended_ms = clock_mono_ms(io_loop_clock(probe->node->main));
}

static void cancel_if_stopped(struct outside_probe *probe)
{
	if (probe->stopped && probe->step == PROBE_CONNECTING)
		probe->service->cancel(probe);
}

static void worked(struct task *task)
{
	struct outside_probe *probe =
		container_of(task, struct outside_probe, task);

	probe->step = PROBE_CONNECTING;
	if (probe->service->connect)
		probe->service->connect(probe);
	else
		outside_probe_end(probe);
	cancel_if_stopped(probe);
}

static void work(struct task *task)
{
	struct outside_probe *probe =
		container_of(task, struct outside_probe, task);

	probe->service->work(probe);
	task_post(io_loop_executor(probe->node->main), task, worked);
}

static void start(struct outside_probe *probe)
{
	probe->settings = probe->node->settings;
	probe->is_due = false;
	probe->login_refused = false;
	probe->step = PROBE_WORKING;
	if (probe->service->begin)
		probe->service->begin(probe);
	if (!probe->service->work) {
		worked(&probe->task);
		return;
	}
	if (!probe->thread)
		probe->thread = io_pool_new("probe", 1);
	task_post(io_pool_executor(probe->thread), &probe->task, work);
}

/* ---- the schedule ---- */

static void start_if_due(struct outside_probe *probe, struct store_txn *txn)
{
	const struct node *node = probe->node;
	uint64_t wait_ms = TUNED(probe_ms, node->settings->probe_interval_ms);
	uint64_t now_ms = clock_mono_ms(io_loop_clock(node->main));

	if (probe->step != PROBE_IDLE)
		return;
	if (probe->login_refused)
		wait_ms *= REFUSED_INTERVALS;
	else if (wait_ms > DOWN_MS &&
		 (probe->is_down || (probe->service->seems_down &&
				     probe->service->seems_down(node))))
		wait_ms = DOWN_MS;
	if (wait_ms == 0 ||
	    (probe->service->is_outbound && node->outbound_off) ||
	    !probe->service->is_wanted(node, txn)) {
		buf_clear(&probe->failures);
		probe->is_down = false;
		probe->is_due = true;
	} else if (probe->is_due || now_ms - probe->ended_ms >= wait_ms) {
		start(probe);
	}
}

static void tick(struct timer *timer)
{
	struct outside *outside = container_of(timer, struct outside, timer);
	struct store_txn *txn;

	timer_repeat(io_loop_timers(outside->node->main), timer, TICK_MS);
	if (!node_read_begin(outside->node, 0, &txn))
		return;
	for (size_t i = 0; i < SERVICE_COUNT; i++)
		start_if_due(&outside->probes[i], txn);
	store_end(&txn);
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

#define SERVICE_CHECK(name)                                                    \
	void outside_check_##name(                                             \
		const struct node *node,                                       \
		const struct trouble_facts *facts unused_arg, struct buf *out) \
	{                                                                      \
		describe(&node->server->outside->probes[INDEX_##name], out);   \
	}

OUTSIDE_SERVICES(SERVICE_CHECK)

#define SERVICE_KIND(name) #name,

const char *outside_next_down(const struct outside *outside, size_t *at)
{
	static const char *const kinds[] = { OUTSIDE_SERVICES(SERVICE_KIND) };

	for (; *at < SERVICE_COUNT; ++*at)
		if (outside->probes[*at].is_down)
			return kinds[(*at)++];
	return NULL;
}

/* ---- the service ---- */

struct outside *outside_new(struct node *node)
{
	static const struct outside_service *const services[] = {
		OUTSIDE_SERVICES(SERVICE_ROW)
	};
	struct outside *outside = mem_zalloc(1, sizeof(*outside));

	outside->node = node;
	for (size_t i = 0; i < SERVICE_COUNT; i++) {
		outside->probes[i].node = node;
		outside->probes[i].service = services[i];
		outside->probes[i].is_due = true;
	}
	timer_init(&outside->timer, tick);
	timer_set(io_loop_timers(node->main), &outside->timer, 0);
	node_subscribe(&node->events, NODE_EVENT_RELOADED, on_reloaded,
		       outside);
	return outside;
}

void outside_stop(struct outside *outside)
{
	timer_stop(io_loop_timers(outside->node->main), &outside->timer);
	for (size_t i = 0; i < SERVICE_COUNT; i++) {
		outside->probes[i].stopped = true;
		cancel_if_stopped(&outside->probes[i]);
	}
}

bool outside_is_busy(const struct outside *outside)
{
	for (size_t i = 0; i < SERVICE_COUNT; i++)
		if (outside->probes[i].step != PROBE_IDLE)
			return true;
	return false;
}

void outside_free(struct outside **outsidep)
{
	struct outside *outside = *outsidep;

	*outsidep = NULL;
	for (size_t i = 0; i < SERVICE_COUNT; i++) {
		if (outside->probes[i].thread)
			io_pool_free(&outside->probes[i].thread);
		buf_fini(&outside->probes[i].failures);
	}
	mem_free(outside);
}
