/*
 * The event sender (event_sender.h). A lane is this node's state for one queue
 * of one group. It runs one job at a time, which keeps the events in order.
 */
#include "server/mail/events/event_sender.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/backoff.h"
#include "base/fault.h"
#include "base/log_event.h"
#include "base/mem.h"
#include "cluster/directory/members/closed_group.h"
#include "cluster/directory/directory_command.h"
#include "cluster/directory/directory_row.h"
#include "cluster/mailgroup/mailgroup_row.h"
#include "node/control/reports.h"
#include "node/core/cluster_clock.h"
#include "node/core/node_read.h"
#include "node/flow/job.h"
#include "server/core/conn/server.h"
#include "server/mail/events/event_job.h"

#define RECEIVERS_MAX (SETTINGS_ENDPOINTS_MAX + SETTINGS_TEXTS_MAX + 1)
#define RECEIVER_JOBS_MAX 4 /* at once, each for another group */

#define SCAN_MS 200

/* Delays double from the first to the last. */
#define RETRY_FIRST_MS 500
#define RETRY_LAST_MS 32000

#define FAILURES_TO_REPORT 3
#define FAILURES_TO_PROBE 4
#define DROPS_REPORTED_MS (3600ULL * 1000)
#define DROPS_LOG_INTERVAL_MS 10000

struct lane {
	struct list link;
	struct event_sender *sender;
	uint32_t group;
	struct event_queue queue; /* as of the last scan */
	uint64_t scan;            /* the last one that has needed the lane */
	bool has_receiver;
	struct lane_job *running;
	unsigned failures;   /* in a row */
	unsigned suspicions; /* that the first event is their cause */
	struct buf error;
	uint64_t retry_ms; /* monotonic */
	uint64_t logged_drops;
	uint64_t next_log_ms;
};

struct lane_job {
	struct event_job job;
	struct lane *lane;
};

struct event_sender {
	struct job job;
	struct io_http *http; /* made for the first job */
	bool starved;         /* a lane waits for RECEIVER_JOBS_MAX */
	uint64_t scans;
	struct list lanes;
	struct event_receiver receivers[RECEIVERS_MAX];
	size_t receiver_count;
	_Atomic uint64_t sent;
	_Atomic uint64_t queued;
	_Atomic uint64_t dropped;
};

struct event_table event_table_of(uint32_t group, struct store_txn *txn)
{
	return (struct event_table){
		.txn = txn,
		.table = group == 0 ? (unsigned)DIRECTORY_TABLE_EVENT
				    : (unsigned)MAILGROUP_TABLE_EVENT,
	};
}

struct flow_next events_propose(struct flow *flow, uint32_t group,
				const struct events_command *command,
				unsigned next)
{
	return flow_propose(flow, group,
			    group == 0 ? (uint16_t)DIRECTORY_EVENTS
				       : (uint16_t)MAILGROUP_EVENTS,
			    events_command_encode(command, flow_command(flow)),
			    next);
}

bool event_has_expired(struct node *node, const struct queued_event *event)
{
	return node_expiry_time_ms(node) >=
	       event->time_ms + node->settings->events.lifetime_ms;
}

/* ---- receivers ---- */

static struct event_receiver *add_receiver(struct event_sender *sender,
					   const char *name, uint32_t types,
					   const struct flow_table *table)
{
	const struct settings *settings = sender->job.node->settings;
	struct event_receiver *added =
		&sender->receivers[sender->receiver_count++];

	*added = (struct event_receiver){
		.wants = { .types = types,
			   .capacity = settings->events.queue_max },
		.table = table,
		.batch = 1,
		.settings = settings,
	};
	(void)snprintf(added->wants.name, sizeof(added->wants.name), "%s",
		       name);
	memcpy(added->wants.thresholds, settings->quota.warn_at,
	       sizeof(added->wants.thresholds));
	return added;
}

static void configure(void *arg, const struct node_event *event unused_arg)
{
	struct event_sender *sender = arg;
	const struct settings *settings = sender->job.node->settings;
	struct event_receiver *added;

	sender->receiver_count = 0;
	for (unsigned i = 0; i < settings->events.endpoints.count; i++) {
		const struct settings_endpoint *endpoint =
			&settings->events.endpoints.at[i];

		added = add_receiver(sender, endpoint->name, endpoint->types,
				     &webhook_table);
		added->endpoint = endpoint;
		added->batch = EVENT_JOB_EVENTS_MAX;
	}
	for (unsigned i = 0; i < settings->events.rspamd_urls.count; i++) {
		added = add_receiver(sender, event_settings_rspamd_queue(i),
				     EVENT_BIT(EVENT_JUNK) |
					     EVENT_BIT(EVENT_NOT_JUNK),
				     &rspamd_table);
		added->url = settings->events.rspamd_urls.at[i];
		added->wants.keeps_bodies = true;
	}
	if (settings->quota.warn_at[0] > 0)
		(void)add_receiver(sender, SETTINGS_QUEUE_WARNINGS,
				   EVENT_BIT(EVENT_QUOTA),
				   &quota_warning_table);
	LIST_FOREACH (&sender->lanes, at)
		LIST_ENTRY(at, struct lane, link)->retry_ms = 0;
	job_run_within(&sender->job, 0);
}

static bool has_receiver(const struct event_sender *sender, const char *name)
{
	for (size_t i = 0; i < sender->receiver_count; i++)
		if (strcmp(sender->receivers[i].wants.name, name) == 0)
			return true;
	return false;
}

/* ---- lanes ---- */

static struct lane *lane_get(struct event_sender *sender, uint32_t group,
			     const struct event_queue *queue)
{
	struct lane *lane;

	LIST_FOREACH (&sender->lanes, at) {
		lane = LIST_ENTRY(at, struct lane, link);
		if (lane->group == group &&
		    strcmp(lane->queue.wants.name, queue->wants.name) == 0)
			return lane;
	}
	lane = mem_zalloc(1, sizeof(*lane));
	lane->sender = sender;
	lane->group = group;
	lane->logged_drops = queue->dropped;
	lane->retry_ms =
		job_now_ms(&sender->job) + TUNED(event_first_job_ms, 0);
	list_init(&lane->link);
	list_append(&sender->lanes, &lane->link);
	return lane;
}

static void lane_free(struct lane *lane)
{
	list_remove(&lane->link);
	buf_fini(&lane->error);
	mem_free(lane);
}

static void lane_log(const struct lane *lane, const char *name, uint64_t count,
		     const char *reason)
{
	struct log_event event;

	log_event_begin(&event, name);
	log_event_str(&event, "receiver", lane->queue.wants.name);
	log_event_number(&event, "group", lane->group);
	log_event_number(&event, "count", count);
	log_event_str(&event, "reason", reason);
	log_event_write(&event, LOG_LEVEL_WARN);
}

static void log_overflow(struct lane *lane)
{
	uint64_t now_ms = job_now_ms(&lane->sender->job);

	if (now_ms < lane->next_log_ms)
		return;
	if (lane->queue.dropped > lane->logged_drops) {
		lane_log(lane, "events_dropped",
			 lane->queue.dropped - lane->logged_drops,
			 "the queue or a user's share of it is full; see "
			 "events.queue_max");
		lane->next_log_ms = now_ms + DROPS_LOG_INTERVAL_MS;
	}
	lane->logged_drops = lane->queue.dropped;
}

static void note_failure(struct lane *lane, const struct event_job *job)
{
	const char *why = job->why ? job->why : err_text(job->flow.err);

	if (!lane->sender->job.is_stopped && !job->subscribes)
		lane_log(lane, "events_deferred", lane->queue.load.events, why);
	buf_clear(&lane->error);
	buf_add_str(&lane->error, why);
	lane->failures++;
	lane->suspicions =
		job->suspects && !job->probes ? lane->suspicions + 1 : 0;
	/* The probe follows at once, so that the receiver is in the same state.
	 */
	if (lane->suspicions != FAILURES_TO_PROBE)
		lane->retry_ms = job_now_ms(&lane->sender->job) +
				 backoff_ms(lane->failures, RETRY_FIRST_MS,
					    RETRY_LAST_MS);
}

static void note_success(struct lane *lane, const struct event_job *job)
{
	if (job->drops > 0)
		lane_log(lane, "events_dropped", job->drops, job->why);
	else
		atomic_fetch_add(&lane->sender->sent, job->count);
	lane->logged_drops += job->drops;
	lane->suspicions = 0;
	if (job->count > 0)
		lane->failures = 0;
}

static void job_ended(struct flow *flow)
{
	struct lane_job *running =
		container_of(flow, struct lane_job, job.flow);
	struct lane *lane = running->lane;

	if (flow->err)
		note_failure(lane, &running->job);
	else
		note_success(lane, &running->job);
	if (running->job.has_more || lane->sender->starved)
		job_run_within(&lane->sender->job, 0);
	lane->running = NULL;
	event_job_fini(&running->job);
	mem_free(running);
}

static unsigned count_jobs(const struct event_sender *sender, const char *name)
{
	unsigned count = 0;

	LIST_FOREACH (&sender->lanes, at) {
		const struct lane *lane = LIST_ENTRY(at, struct lane, link);

		count += lane->running &&
			 (!name || strcmp(lane->queue.wants.name, name) == 0);
	}
	return count;
}

static void start_job(struct lane *lane, const struct event_receiver *receiver,
		      bool subscribes)
{
	struct event_sender *sender = lane->sender;
	struct event_job *job;

	if (!subscribes &&
	    count_jobs(sender, receiver->wants.name) >= RECEIVER_JOBS_MAX) {
		sender->starved = true;
		return;
	}
	if (!sender->http)
		sender->http = io_http_new("events",
					   RECEIVERS_MAX * RECEIVER_JOBS_MAX);
	lane->running = mem_zalloc(1, sizeof(*lane->running));
	lane->running->lane = lane;
	job = &lane->running->job;
	job->http = sender->http;
	job->receiver = *receiver;
	job->group = lane->group;
	job->subscribes = subscribes;
	job->probes = lane->suspicions == FAILURES_TO_PROBE;
	flow_init(&job->flow, sender->job.node, sender->job.node->main, job);
	event_job_start(job, job_ended);
}

/* ---- finding work ---- */

static uint32_t types_of(uint32_t group)
{
	return group == 0 ? EVENTS_OF_DIRECTORY : EVENTS_OF_MAIL;
}

/*
 * Any replica creates a missing queue, so that a leader without the settings
 * loses no events. Only the leader changes one, or two nodes would take turns.
 */
static void scan_queue(struct event_sender *sender, uint32_t group, bool leads,
		       const struct event_table *table,
		       struct event_receiver receiver)
{
	struct event_queue queue = { .wants = receiver.wants };
	bool exists = event_queue_find(table, receiver.wants.name, &queue);
	struct queued_event first;
	struct lane *lane;

	receiver.wants.types &= types_of(group);
	if (exists ? !leads : receiver.wants.types == 0)
		return;
	lane = lane_get(sender, group, &queue);
	lane->queue = queue;
	lane->scan = sender->scans;
	lane->has_receiver = receiver.table != NULL;
	if (lane->running)
		return;
	log_overflow(lane);
	if (exists && queue.load.events == 0)
		lane->failures = 0;
	if (job_now_ms(&sender->job) < lane->retry_ms)
		return;
	if (!exists || !event_subscription_eq(&queue.wants, &receiver.wants))
		start_job(lane, &receiver, true);
	else if (!sender->job.node->outbound_off &&
		 event_next(table, queue.wants.name, 0, &first) &&
		 (receiver.table ||
		  event_has_expired(sender->job.node, &first)))
		start_job(lane, &receiver, false);
}

/* False: the replica cannot tell yet. */
static bool scan_group(struct event_sender *sender, struct node_group *group)
{
	struct event_queue queues[EVENT_QUEUES_MAX];
	struct replica *replica = group->replica;
	struct replica_status status;
	struct event_table table;
	struct store_txn *txn;
	size_t count;

	if (!replica || !replica_is_whole(replica))
		return false;
	replica_get_status(replica, &status);
	if ((!status.leader && status.leader_id == 0) ||
	    !node_read_replica(replica, &txn))
		return false;
	table = event_table_of(group->number, txn);
	for (size_t i = 0; i < sender->receiver_count; i++)
		scan_queue(sender, group->number, status.leader, &table,
			   sender->receivers[i]);
	count = status.leader ? event_queues_get(&table, queues) : 0;
	for (size_t i = 0; i < count; i++)
		if (!has_receiver(sender, queues[i].wants.name))
			scan_queue(sender, group->number, true, &table,
				   (struct event_receiver){
					   .wants = queues[i].wants });
	return node_read_end(&txn);
}

static bool is_at_rest(const struct lane *lane)
{
	return !lane->running && lane->queue.load.events == 0 &&
	       lane->queue.dropped == lane->logged_drops &&
	       lane->retry_ms <= lane->sender->job.began_ms;
}

/* Each scan begins at another group, so that none can take all jobs. */
static enum err scan(struct job *job)
{
	struct event_sender *sender = job->state;
	struct node *node = job->node;
	unsigned count = node->is_witness ? 0 : node->group_count;
	struct event_counts totals = { 0 };
	bool may_rest = true;

	sender->scans++;
	sender->starved = false;
	for (unsigned i = 0; i < count; i++)
		may_rest &=
			scan_group(sender,
				   node_group(node,
					      (unsigned)((sender->scans + i) %
							 count))) ||
			sender->receiver_count == 0;
	LIST_FOREACH_SAFE (&sender->lanes, at) {
		struct lane *lane = LIST_ENTRY(at, struct lane, link);

		may_rest &= is_at_rest(lane);
		if (lane->scan == sender->scans) {
			totals.queued += lane->queue.load.events;
			totals.dropped += lane->queue.dropped;
		} else if (!lane->running) {
			lane_free(lane);
		}
	}
	atomic_store(&sender->queued, totals.queued);
	atomic_store(&sender->dropped, totals.dropped);
	if (!may_rest)
		job_run_within(job, TUNED(event_scan_ms, SCAN_MS));
	return ERR_NONE;
}

/* ---- new groups ---- */

bool event_queues_are_missing(const struct node_group *group)
{
	const struct event_sender *sender = group->node->server->event_sender;
	struct event_table table;
	struct event_queue queue;
	struct store_txn *txn;
	bool missing = false;

	if (!sender || sender->receiver_count == 0)
		return false;
	/* Also a provisional replica, which gets its queues first. */
	if (!node_read_replica(group->replica, &txn))
		return true;
	table = event_table_of(group->number, txn);
	for (size_t i = 0; !missing && i < sender->receiver_count; i++) {
		const struct event_subscription *wants =
			&sender->receivers[i].wants;

		missing = (wants->types & types_of(group->number)) &&
			  !event_queue_find(&table, wants->name, &queue);
	}
	store_end(&txn);
	return missing;
}

/* A group that serves already is never held up by its events. */
static bool holds_new_group(const struct node_group *group)
{
	struct directory_group row;
	struct store_txn *txn;
	bool is_new;

	if (!event_queues_are_missing(group) ||
	    !node_read_replica(node_directory(group->node), &txn))
		return false;
	is_new = directory_group_find(txn, group->number, &row) &&
		 !group_is_serving(&row);
	store_end(&txn);
	return is_new;
}

/* ---- the job ---- */

static void init(struct job *job)
{
	struct event_sender *sender = job->state;
	struct node *node = job->node;

	list_init(&sender->lanes);
	configure(sender, NULL);
	reports_set_hold(node->reports, holds_new_group);
	node_subscribe(&node->events, NODE_EVENT_RELOADED, configure, sender);
	node_subscribe(&node->events, NODE_EVENT_SETTINGS_CHANGED, configure,
		       sender);
	node->server->event_sender = sender;
}

static void stop(struct job *job)
{
	struct event_sender *sender = job->state;

	if (sender->http)
		io_http_stop(sender->http);
}

static bool is_sending(struct job *job)
{
	return count_jobs(job->state, NULL) > 0;
}

static void fini(struct job *job)
{
	struct event_sender *sender = job->state;

	io_http_free(&sender->http);
	LIST_FOREACH_SAFE (&sender->lanes, at)
		lane_free(LIST_ENTRY(at, struct lane, link));
}

const struct job_type event_sender_job = {
	.name = "events",
	JOB_STATE(struct event_sender),
	.run = scan,
	.wakes = JOB_ON(MAIL_ADVANCED) | JOB_ON(DIRECTORY_ADVANCED) |
		 JOB_ON(GROUPS_CHANGED) | JOB_ON(OWN_ROW),
	.gather_ms = SCAN_MS / 2,
	.init = init,
	.stop = stop,
	.is_busy = is_sending,
	.fini = fini,
};

static void describe_lane(const struct lane *lane, struct buf *out)
{
	const struct event_queue *queue = &lane->queue;

	if (!lane->has_receiver && queue->load.events > 0)
		buf_printf(out,
			   "events wait for %s, which is not in this node's "
			   "settings",
			   queue->wants.name);
	else if (lane->failures >= FAILURES_TO_REPORT)
		buf_printf(out, "events cannot be sent to %s: %.*s",
			   queue->wants.name,
			   SLICE_FMT(buf_slice(&lane->error)));
	if (queue->dropped > 0 &&
	    clock_apart_ms(node_time_ms(lane->sender->job.node),
			   queue->dropped_ms) < DROPS_REPORTED_MS)
		buf_printf(out, "%sevents for %s were dropped in the last hour",
			   out->len > 0 ? "; " : "", queue->wants.name);
}

void event_sender_describe_trouble(const struct event_sender *sender,
				   struct buf *out)
{
	struct buf text = { 0 };

	LIST_FOREACH (&sender->lanes, at) {
		buf_clear(&text);
		describe_lane(LIST_ENTRY(at, struct lane, link), &text);
		if (text.len > 0 && !strstr(buf_cstr(out), buf_cstr(&text)))
			buf_printf(out, "%s%s", out->len > 0 ? "; " : "",
				   buf_cstr(&text));
	}
	buf_fini(&text);
}

struct event_counts event_sender_counts(const struct event_sender *sender)
{
	return (struct event_counts){ atomic_load(&sender->sent),
				      atomic_load(&sender->queued),
				      atomic_load(&sender->dropped) };
}
