/*
 * A job takes the oldest events of one queue, hands them to their receiver, and
 * removes them. If it fails in between, a later job finds them again.
 */
#ifndef SERVER_EVENTS_EVENT_JOB_H
#define SERVER_EVENTS_EVENT_JOB_H

#include "cluster/directory/directory.h"
#include "cluster/events/event_queue.h"
#include "io/net/http_client.h"
#include "server/mail/query/query_bodies.h"

#define EVENT_JOB_EVENTS_MAX 100

struct event_receiver {
	struct event_subscription wants;
	const struct flow_table
		*table; /* NULL: this node has no settings for it */
	size_t batch;   /* events that `table` takes at once */
	const struct settings *settings;
	const struct settings_endpoint *endpoint; /* of webhook_table */
	const char *url;                          /* of rspamd_table */
};

/* The flow's owner is the job. They succeed if the events may be removed. */
extern const struct flow_table webhook_table;
extern const struct flow_table rspamd_table;
extern const struct flow_table quota_warning_table;

struct event_job {
	/* set by the sender */
	struct flow flow;
	struct io_http *http;
	struct event_receiver receiver;
	uint32_t group;
	bool subscribes; /* it only creates or changes the queue */
	bool probes;     /* if a later event succeeds, the first is dropped */

	/* results */
	enum err err;    /* of the receiver */
	const char *why; /* of a failure; may be NULL */
	bool suspects;   /* the failure may be due to this event */
	bool has_more;
	uint64_t drops;
	struct events_command command;

	/* for the receiver */
	struct arena arena;
	struct queued_event events[EVENT_JOB_EVENTS_MAX];
	size_t count;
	struct body_piece body; /* the hash of the first event's kept message */
	struct bodies_read body_read;
	struct buf file; /* of event_job_read_file */
	struct buf text; /* what is sent */
	struct io_http_request request;
	struct io_http_call call;
	struct save *save;
	void *state; /* in the arena */
};

void event_job_start(struct event_job *job, flow_done *done);
void event_job_fini(struct event_job *job);

/* ---- for receivers ---- */

/* On a worker. `key` names the setting in `why`. A NULL path reads nothing. */
must_use enum err event_job_read_file(struct event_job *job, const char *key,
				      const char *path);

/* The first line of that file, without its end. */
const char *event_job_secret(struct event_job *job);

/* Sends `request` with `text`. It fails unless there is a response. */
must_use struct flow_next event_job_post(struct event_job *job, unsigned next);

/*
 * Finds the mailbox of an event, and its owner, who is empty for a shared one.
 * False: it was deleted or has another owner now.
 */
bool event_job_find(struct event_job *job, struct store_txn *directory,
		    const struct queued_event *event,
		    struct directory_mailbox *mailbox_r, struct slice *owner_r);

/* Unique in the cluster, and the same in each attempt. */
const char *event_job_id(struct event_job *job,
			 const struct queued_event *event);

#endif
