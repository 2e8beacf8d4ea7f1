/*
 * One job of the event sender (event_job.h).
 */
#include "server/mail/events/event_job.h"

#include <errno.h>
#include <inttypes.h>
#include <unistd.h>

#include "base/fault.h"
#include "cluster/mailgroup/mailgroup_outbox.h"
#include "io/text_file.h"
#include "node/jobs/save.h"
#include "server/mail/events/event_sender.h"

#define FILE_MAX ((size_t)8 * 1024)
#define BATCH_TEXT_MAX ((size_t)128 * 1024) /* bytes of UIDs and names */
#define PROBE_DISTANCE_MAX 2000             /* events */

/* ---- for receivers ---- */

enum err event_job_read_file(struct event_job *job, const char *key,
			     const char *path)
{
	struct text_fault fault;

	if (!path)
		return ERR_NONE;
	buf_clear(&job->file);
	fault = text_file_read(path, FILE_MAX, &job->file);
	if (!fault.errnum)
		return ERR_NONE;
	buf_clear(&job->file);
	job->why =
		arena_printf(&job->arena, "%s: cannot read %s: %s", key, path,
			     fault.errnum == EFBIG || fault.errnum == EISDIR
				     ? "not a file of at most 8 KiB"
				     : fault.why);
	return ERR_INVALID;
}

const char *event_job_secret(struct event_job *job)
{
	const char *text = buf_cstr(&job->file);
	size_t len = strcspn(text, "\r\n");

	if (len < job->file.len)
		job->file.data[len] = 0;
	return text;
}

static void posted(struct task *task)
{
	struct event_job *job = container_of(task, struct event_job, call.task);

	job->why = job->call.response.why;
	flow_resume(&job->flow, job->call.response.err);
}

struct flow_next event_job_post(struct event_job *job, unsigned next)
{
	job->request.body = buf_slice(&job->text);
	job->request.ca = job->receiver.settings->events.ca;
	job->request.timeout_ms = job->receiver.settings->events.timeout_ms;
	io_http_start(job->http, &job->request, &job->call, job->flow.home,
		      posted);
	return flow_wait(next);
}

bool event_job_find(struct event_job *job, struct store_txn *directory,
		    const struct queued_event *event,
		    struct directory_mailbox *mailbox_r, struct slice *owner_r)
{
	struct buf owner = { 0 };

	*owner_r = SLICE_NONE;
	if (!directory_mailbox_find_id(directory, event->mailbox, mailbox_r) ||
	    mailbox_r->root != event->root)
		return false;
	if (names_add_owner(mailbox_r->name, &owner))
		*owner_r = arena_slice(&job->arena, buf_slice(&owner));
	buf_fini(&owner);
	return true;
}

/* The time tells apart the serials of a recovered or restored cluster. */
const char *event_job_id(struct event_job *job,
			 const struct queued_event *event)
{
	return arena_printf(&job->arena, "%" PRIu32 "-%" PRIu64 "-%" PRIu64,
			    job->group, event->serial, event->time_ms);
}

/* ---- the steps ---- */

enum {
	REFRESH,
	READ,
	TAKE,
	SEND,
	COMMIT,
	FAIL
};

/* A queue must reach the log before the first mail of a new group. */
static struct flow_next refresh(struct flow *flow)
{
	const struct event_job *job = flow->owner;

	if (job->subscribes)
		return flow_go(flow, COMMIT);
	return flow_read_index(flow, job->group, READ);
}

static bool take_expired(struct event_job *job, const struct event_table *table)
{
	struct events_command *command = &job->command;
	struct queued_event event;

	for (;
	     job->drops < EVENT_BATCH_MAX &&
	     event_next(table, command->queue.name, command->serial, &event) &&
	     event_has_expired(job->flow.node, &event);
	     job->drops++)
		command->serial = event.serial;
	if (command->serial == 0)
		return false;
	command->action = EVENTS_DROP;
	job->why = "not sent within events.queue_lifetime";
	job->has_more = true;
	return true;
}

/*
 * A probe sends a much later event, as several bad ones may be in a row. That
 * event stays, and is sent again in its turn. Returns the serial before it.
 */
static uint64_t prepare_probe(struct event_job *job,
			      const struct event_table *table)
{
	const char *name = job->command.queue.name;
	struct queued_event event;
	uint64_t after;

	(void)event_next(table, name, 0, &event);
	job->command.action = EVENTS_DROP;
	job->command.serial = after = event.serial;
	for (unsigned i = 0; i < PROBE_DISTANCE_MAX &&
			     event_next(table, name, event.serial, &event);
	     i++)
		after = event.serial - 1;
	return after;
}

static void take_batch(struct event_job *job, const struct event_table *table)
{
	struct queued_event event = { .serial = 0 };
	const char *name = job->command.queue.name;
	size_t bytes = 0;

	job->command.action = EVENTS_SENT;
	if (job->probes)
		event.serial = prepare_probe(job, table);
	while ((job->has_more =
			event_next(table, name, event.serial, &event)) &&
	       job->count < job->receiver.batch && bytes < BATCH_TEXT_MAX) {
		event.uids = arena_slice(&job->arena, event.uids);
		event.user = arena_slice(&job->arena, event.user);
		event.old_name = arena_slice(&job->arena, event.old_name);
		bytes += event.uids.len + event.user.len + event.old_name.len;
		job->events[job->count++] = event;
		if (!job->probes)
			job->command.serial = event.serial;
	}
}

static enum err read_events(struct flow *flow, struct store_txn *txn)
{
	struct event_job *job = flow->owner;
	const struct event_table table = event_table_of(job->group, txn);
	struct mailgroup_row row;

	if (take_expired(job, &table))
		return ERR_NONE;
	take_batch(job, &table);
	if (job->events[0].kept_uid != 0 &&
	    mailgroup_row_find(txn, OUTBOX_MAILBOX, 0, job->events[0].kept_uid,
			       MAILGROUP_FIXED, &row))
		job->body.hash = row.hash;
	job->has_more &= job->count > 0;
	return job->count > 0 ? ERR_NONE : ERR_END;
}

/* The directory must know the mailboxes that the events name. */
static struct flow_next read_queue(struct flow *flow)
{
	const struct event_job *job = flow->owner;
	enum err err = flow_read(flow, job->group, read_events);

	if (err)
		return flow_end(flow, err == ERR_END ? ERR_NONE : err);
	return job->count > 0 ? flow_read_index(flow, 0, TAKE)
			      : flow_go(flow, COMMIT);
}

/* The mark tells `events drop` that it has come too late for these. */
static struct flow_next mark(struct flow *flow, enum events_action action,
			     unsigned next)
{
	const struct event_job *job = flow->owner;
	const struct events_command command = { action, job->command.queue,
						job->events[0].serial };

	if (!node_has(flow->node, FEATURE_EVENTS_TAKE) ||
	    (action == EVENTS_RELEASE && flow->node->stopping))
		return flow_go(flow, next);
	return events_propose(flow, job->group, &command, next);
}

static struct flow_next take(struct flow *flow)
{
	return mark(flow, EVENTS_TAKE, SEND);
}

static struct flow_next send_events(struct flow *flow)
{
	struct event_job *job = flow->owner;

	if (flow->err == ERR_NOTFOUND) { /* they were dropped meanwhile */
		job->count = 0;
		return flow_end(flow, ERR_NONE);
	}
	if (flow->err)
		return flow_end(flow, flow->err);
	return flow_call(flow, job->receiver.table, COMMIT);
}

static struct flow_next commit(struct flow *flow)
{
	struct event_job *job = flow->owner;

	save_free(&job->save);
	if (flow->err) {
		job->err = flow->err;
		return mark(flow, EVENTS_RELEASE, FAIL);
	}
	if (job->count > 0) {
		CRASH_POINT("events_sent");
		job->drops = job->probes;
		job->has_more |= job->probes;
		job->why = job->probes ? "only this one keeps failing" : NULL;
	}
	return events_propose(flow, job->group, &job->command, FLOW_DONE);
}

static struct flow_next fail(struct flow *flow)
{
	return flow_end(flow, ((const struct event_job *)flow->owner)->err);
}

static const struct flow_step steps[] = {
	[REFRESH] = { "refresh the queue", refresh, THEN(READ, COMMIT) },
	[READ] = { "read the events", read_queue, THEN(TAKE, COMMIT) },
	[TAKE] = { "mark the queue", take, THEN(SEND) },
	[SEND] = { "send them", send_events, THEN(COMMIT), TAKES_ERRORS,
		   WAITS_LONG },
	[COMMIT] = { "update the queue", commit, THEN(FAIL), TAKES_ERRORS },
	[FAIL] = { "report the failure", fail, THEN_END, TAKES_ERRORS },
};

static const struct flow_table job_table = FLOW_TABLE("events", steps);

void event_job_start(struct event_job *job, flow_done *done)
{
	job->command = (struct events_command){ .action = EVENTS_SUBSCRIBE,
						.queue = job->receiver.wants };
	flow_start(&job->flow, &job_table, done);
}

void event_job_fini(struct event_job *job)
{
	save_free(&job->save);
	secret_fini(&job->file);
	buf_fini(&job->text);
	buf_fini(&job->call.response.body);
	arena_fini(&job->arena);
}
