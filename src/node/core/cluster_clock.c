/*
 * Collects the members' clocks and publishes the cluster's time
 * (cluster_clock.h).
 *
 * Requests and replies are handled on the log loop, and a request is among the
 * first frames of a new link. A starting node therefore has a peer's time
 * before that peer can commit anything for it.
 */
#include "node/core/cluster_clock.h"

#include "base/log.h"
#include "base/mem.h"
#include "base/panic.h"
#include "base/threads/mutex.h"
#include "base/timer_repeat.h"
#include "io/clock.h"
#include "io/disk.h"
#include "io/file_time.h"
#include "node/settings/expire_settings.h"
#include "node/core/node_peers.h"
#include "node/core/small_file.h"

#define CLOCK_FILE "clock"
#define CLOCK_FILE_MAX 64 /* bytes */

#define TICK_MS 1000
#define SAMPLE_LIFE_MS 5000 /* from the request, so it bounds the error too */
#define SAVE_MS (TIME_RESTART_MS / 3)
#define HOLD_MIN_MS (7ULL * 24 * 3600 * 1000) /* of a jump longer than this */

struct sample {
	uint32_t node;
	uint64_t received_ms; /* monotonic */
	struct time_message reply;
};

struct cluster_clock {
	struct node *node;
	struct clock for_log;
	_Atomic uint64_t offset_ms; /* time.now_ms - monotonic, modulo 2^64 */

	pthread_mutex_t lock;
	struct cluster_time time;
	uint64_t updated_ms; /* monotonic */
	unsigned members;
	struct sample samples[PEERS_MAX];

	/* the main loop's */
	struct timer timer;
	struct task task;
	bool running;
	bool saving;
	uint64_t saved_ms; /* steady time of the last attempt; 0: none */
	struct buf file;   /* the worker's while saving */
};

/* ---- the time ---- */

/* After this long, what was kept before a jump has expired by either time. */
static uint64_t longest_retention_ms(const struct settings *settings)
{
	const uint64_t periods[] = { settings->keep_deleted_ms,
				     settings->keep_expunged_ms,
				     settings->keep_removed_ms,
				     settings->smtp.lifetime_ms };
	uint64_t longest_ms = HOLD_MIN_MS;

	for (size_t i = 0; i < ARRAY_LEN(periods); i++)
		if (periods[i] > longest_ms)
			longest_ms = periods[i];
	return longest_ms;
}

/* With the lock. Returns the reading of the system clock that it used. */
static uint64_t update(struct cluster_clock *clock, bool accept)
{
	uint64_t mono_ms = clock_mono_ms(io_clock());
	uint64_t wall_ms = clock_wall_ms(io_clock());
	uint64_t clocks_ms[1 + PEERS_MAX] = { wall_ms };
	struct time_readings readings = {
		.elapsed_ms = mono_ms - clock->updated_ms,
		.clocks_ms = clocks_ms,
		.count = 1,
		.members = clock->members,
		.hold_max_ms = longest_retention_ms(clock->node->settings),
		.needs_accept = expire_is_on(clock->node->settings),
		.accept = accept,
	};

	for (size_t i = 0; i < PEERS_MAX && clock->samples[i].node; i++) {
		const struct time_message *reply = &clock->samples[i].reply;
		uint64_t age_ms = mono_ms - clock->samples[i].received_ms;

		if (mono_ms - reply->asked_ms > SAMPLE_LIFE_MS)
			continue;
		clocks_ms[readings.count++] = reply->clock_ms + age_ms;
		if (reply->steady_ms != 0)
			readings.peer_steady_ms = reply->steady_ms + age_ms;
	}
	cluster_time_update(&clock->time, &readings);
	clock->updated_ms = mono_ms;
	atomic_store(&clock->offset_ms, clock->time.now_ms - mono_ms);
	return wall_ms;
}

int64_t cluster_clock_get(struct cluster_clock *clock,
			  struct cluster_time *time_r)
{
	uint64_t wall_ms;

	mutex_lock(&clock->lock);
	wall_ms = update(clock, false);
	*time_r = clock->time;
	mutex_unlock(&clock->lock);
	return (int64_t)(wall_ms - time_r->now_ms);
}

/* A system clock that is right is used as it is, without the lock. */
uint64_t node_time_ms(const struct node *node)
{
	uint64_t wall_ms = clock_wall_ms(io_clock());
	uint64_t expected_ms = clock_mono_ms(io_clock()) +
			       atomic_load(&node->clock->offset_ms);
	struct cluster_time time;

	if (clock_apart_ms(wall_ms, expected_ms) <= TICK_MS)
		return wall_ms;
	(void)cluster_clock_get(node->clock, &time);
	return time.now_ms;
}

uint64_t node_expiry_time_ms(const struct node *node)
{
	struct cluster_time time;

	(void)cluster_clock_get(node->clock, &time);
	return time.expiry_ms;
}

bool node_time_has_jumped(const struct node *node)
{
	struct cluster_time time;

	(void)cluster_clock_get(node->clock, &time);
	return time.jump_ms > 0 && cluster_time_has_jumped(&time);
}

uint64_t node_guarded_time_ms(const struct node *node)
{
	struct cluster_time time;

	(void)cluster_clock_get(node->clock, &time);
	return cluster_time_has_jumped(&time) ? time.steady_ms : time.now_ms;
}

static const struct node *node_of(struct clock *for_log)
{
	return container_of(for_log, struct cluster_clock, for_log)->node;
}

static uint64_t log_mono_ms(struct clock *for_log)
{
	return clock_mono_ms(io_loop_clock(node_of(for_log)->log));
}

static uint64_t log_wall_ms(struct clock *for_log)
{
	return node_time_ms(node_of(for_log));
}

struct clock *cluster_clock_for_log(struct cluster_clock *clock)
{
	return &clock->for_log;
}

/* ---- other nodes ---- */

static void send_message(struct cluster_clock *clock, uint32_t peer,
			 const struct time_message *message)
{
	struct buf out = { 0 };

	time_message_encode(message, &out);
	/* The periodic request to all may wait; a reply has a reading. */
	if (peer == 0)
		node_peers_tell_later(clock->node, 0, TOLD_CLOCK,
				      buf_slice(&out));
	else
		node_peers_tell(clock->node, peer, TOLD_CLOCK, buf_slice(&out));
	buf_fini(&out);
}

void cluster_clock_ask(struct cluster_clock *clock, uint32_t peer)
{
	struct time_message request = { .asked_ms = clock_mono_ms(io_clock()) };

	send_message(clock, peer, &request);
}

/* The node's sample, or else a free one, or else the oldest. */
static struct sample *sample_for(struct cluster_clock *clock, uint32_t node)
{
	size_t oldest = 0;

	for (size_t i = 0; i < PEERS_MAX; i++) {
		struct sample *sample = &clock->samples[i];

		if (sample->node == node || sample->node == 0)
			return sample;
		if (sample->received_ms < clock->samples[oldest].received_ms)
			oldest = i;
	}
	return &clock->samples[oldest];
}

void cluster_clock_take(struct cluster_clock *clock, uint32_t from,
			struct slice payload)
{
	struct time_message message;

	if (time_message_decode(payload, &message)) {
		LOG_WARN("node %u: its clock message is malformed", from);
		return;
	}
	mutex_lock(&clock->lock);
	if (message.is_reply)
		*sample_for(clock, from) =
			(struct sample){ from, clock_mono_ms(io_clock()),
					 message };
	message.clock_ms = update(clock, false);
	message.steady_ms = clock->time.confirmed ? clock->time.steady_ms : 0;
	mutex_unlock(&clock->lock);
	if (message.is_reply)
		return;
	message.is_reply = true;
	send_message(clock, from, &message);
}

/* ---- the file ---- */

static void refresh(struct cluster_clock *clock);

static void saved(struct task *task)
{
	struct cluster_clock *clock =
		container_of(task, struct cluster_clock, task);

	clock->saving = false;
	refresh(clock);
}

/* On a worker. An outdated file only delays expiry after the next start. */
static void save(struct task *task)
{
	struct cluster_clock *clock =
		container_of(task, struct cluster_clock, task);
	const char *data = clock->node->settings->data;
	enum err err = small_file_replace(io_disk(), data, CLOCK_FILE,
					  buf_slice(&clock->file));

	if (err)
		LOG_WARN("cannot write %s/" CLOCK_FILE ": %s", data,
			 err_text(err));
	task_post(io_loop_executor(clock->node->main), task, saved);
}

/* Updates the time, and the file if that is due. */
static void refresh(struct cluster_clock *clock)
{
	struct cluster_time time;

	(void)cluster_clock_get(clock, &time);
	if (!clock->running || clock->saving ||
	    clock_apart_ms(time.steady_ms, clock->saved_ms) < SAVE_MS)
		return;
	clock->saving = true;
	clock->saved_ms = time.steady_ms;
	buf_clear(&clock->file);
	cluster_time_encode(&time, &clock->file);
	task_post(io_pool_executor(clock->node->pool), &clock->task, save);
}

/* When the node last stopped or wrote to its log; 0: it has never run. */
static uint64_t last_run_ms(const char *data)
{
	uint64_t stopped_ms = io_file_time_ms(data, "clean");

	return stopped_ms ? stopped_ms : io_file_time_ms(data, "log_end");
}

static void load(struct cluster_clock *clock)
{
	const char *data = clock->node->settings->data;
	enum err err = small_file_read(io_disk(), data, CLOCK_FILE,
				       CLOCK_FILE_MAX, &clock->file);

	if (!err)
		err = cluster_time_decode(buf_slice(&clock->file),
					  &clock->time);
	if (err && err != ERR_NOTFOUND)
		LOG_WARN("cannot read %s/" CLOCK_FILE
			 ": %s; using the dates of other files",
			 data, err_text(err));
	clock->saved_ms = clock->time.steady_ms;
	if (err)
		clock->time.steady_ms = last_run_ms(data);
}

/* ---- the service ---- */

void cluster_clock_set_members(struct cluster_clock *clock, unsigned count)
{
	mutex_lock(&clock->lock);
	clock->members = count;
	mutex_unlock(&clock->lock);
	if (clock->running)
		refresh(clock);
}

bool cluster_clock_accept(struct cluster_clock *clock)
{
	bool agreed;

	mutex_lock(&clock->lock);
	(void)update(clock, true);
	agreed = clock->time.agreed;
	mutex_unlock(&clock->lock);
	clock->saved_ms = 0;
	refresh(clock);
	return agreed;
}

static void tick(struct timer *timer)
{
	struct cluster_clock *clock =
		container_of(timer, struct cluster_clock, timer);

	refresh(clock);
	cluster_clock_ask(clock, 0);
	timer_repeat(io_loop_timers(clock->node->main), timer, TICK_MS);
}

struct cluster_clock *cluster_clock_new(struct node *node)
{
	struct cluster_clock *clock = mem_zalloc(1, sizeof(*clock));

	clock->node = node;
	clock->for_log = (struct clock){ log_mono_ms, log_wall_ms };
	clock->updated_ms = clock_mono_ms(io_clock());
	/* tidy: allow mutex_init: held only for arithmetic */
	mutex_init(&clock->lock);
	timer_init(&clock->timer, tick);
	load(clock);
	(void)update(clock, false);
	return clock;
}

void cluster_clock_start(struct cluster_clock *clock)
{
	mutex_lock(&clock->lock);
	(void)update(clock, false);
	clock->time.uptime_ms = 0; /* no peer could reply until now */
	mutex_unlock(&clock->lock);
	clock->running = true;
	timer_set(io_loop_timers(clock->node->main), &clock->timer, 0);
}

void cluster_clock_stop(struct cluster_clock *clock)
{
	refresh(clock);
	clock->running = false;
	timer_stop(io_loop_timers(clock->node->main), &clock->timer);
}

bool cluster_clock_is_busy(const struct cluster_clock *clock)
{
	return clock->saving;
}

void cluster_clock_free(struct cluster_clock **clockp)
{
	struct cluster_clock *clock = *clockp;

	*clockp = NULL;
	mutex_fini(&clock->lock);
	buf_fini(&clock->file);
	mem_free(clock);
}
