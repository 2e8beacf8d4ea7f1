/*
 * Posts a message that a user has moved into or out of Junk to rspamd's
 * controller. rspamd recognises a message that it has learned before.
 */
#include <jansson.h>

#include "base/log_event.h"
#include "server/mail/events/event_job.h"

/* A message is held in memory, so a longer one is cut. Its text comes first. */
#define LEARN_SIZE_MAX (8ULL * 1024 * 1024)

#define UNIX_PREFIX "unix:"

enum {
	HEADER_USER,
	HEADER_PASSWORD
};

static void log_result(const struct event_job *job, const char *result)
{
	const char *user = job->request.headers[HEADER_USER].value;
	struct log_event event;

	log_event_begin(&event, "spam_training");
	log_event_str(&event, "class",
		      job->events->type == EVENT_JUNK ? "spam" : "ham");
	log_event_str(&event, "result", result);
	log_event_str(&event, "user", user ? user : "");
	log_event_str(&event, "reason", job->why);
	log_event_str(&event, "receiver", job->receiver.wants.name);
	log_event_write(&event, LOG_LEVEL_INFO);
}

/* Statistics by user go by the address. */
static enum err add_user(struct flow *flow, struct store_txn *txn)
{
	struct event_job *job = flow->owner;
	const char *domain = job->receiver.settings->default_domain;
	struct directory_mailbox mailbox;
	struct slice user;

	(void)event_job_find(job, txn, job->events, &mailbox, &user);
	if (slice_has(user, '@'))
		domain = NULL;
	if (user.len > 0)
		job->request.headers[HEADER_USER].value =
			arena_printf(&job->arena, "%.*s%s%s", SLICE_FMT(user),
				     domain ? "@" : "", domain ? domain : "");
	return ERR_NONE;
}

static enum err compose_request(struct flow *flow)
{
	struct event_job *job = flow->owner;
	const struct settings_events *settings =
		&job->receiver.settings->events;
	struct slice base = slice_str(job->receiver.url);
	enum err err = event_job_read_file(job, "rspamd.password_file",
					   settings->rspamd_password_file);

	job->request = (struct io_http_request){
		.content_type = "application/octet-stream",
		.headers[HEADER_USER] = { "Deliver-To", NULL },
		.headers[HEADER_PASSWORD] = { "Password",
					      event_job_secret(job) },
	};
	if (slice_has_prefix(base, SLICE_LIT(UNIX_PREFIX))) {
		job->request.socket_path =
			job->receiver.url + strlen(UNIX_PREFIX);
		base = SLICE_LIT("http://localhost");
	}
	(void)slice_cut_end(&base, '/');
	job->request.url =
		arena_printf(&job->arena, "%.*s/learn%s", SLICE_FMT(base),
			     job->events->type == EVENT_JUNK ? "spam" : "ham");
	return err ? err : flow_read(flow, 0, add_user);
}

enum {
	COMPOSE,
	READ,
	POST,
	JUDGE
};

static struct flow_next compose(struct flow *flow)
{
	return flow_on_pool(flow, compose_request, READ);
}

static void body_arrived(struct bodies_read *read)
{
	flow_resume(read->owner, read->err);
}

static struct flow_next read_body(struct flow *flow)
{
	struct event_job *job = flow->owner;

	job->body.len =
		(size_t)(job->events->size < LEARN_SIZE_MAX ? job->events->size
							    : LEARN_SIZE_MAX);
	job->body.out = buf_reserve(&job->text, job->body.len);
	job->body_read = (struct bodies_read){
		.node = flow->node,
		.home = flow->home,
		.owner = flow,
		.group = job->group,
		.pieces = &job->body,
		.count = 1,
	};
	bodies_read_start(&job->body_read, body_arrived);
	return flow_wait(POST);
}

static struct flow_next post(struct flow *flow)
{
	struct event_job *job = flow->owner;

	if (job->body.err) {
		job->suspects = true;
		return flow_end(flow, job->body.err);
	}
	job->text.len = job->body.len;
	return event_job_post(job, JUDGE);
}

/* Adds rspamd's own reason to `why`. False: the reply has none. */
static bool add_reason(struct event_job *job)
{
	json_t *reply = json_loads(buf_cstr(&job->call.response.body), 0, NULL);
	const char *reason = json_string_value(json_object_get(reply, "error"));
	bool found = reason != NULL;

	if (found)
		job->why = arena_printf(&job->arena, "%s: %.200s", job->why,
					reason);
	json_decref(reply);
	return found;
}

/*
 * rspamd declines a message that is short or already known with 204 or 208, and
 * in some versions with 400 or 404. A wrong URL also gives 404.
 */
static struct flow_next judge(struct flow *flow)
{
	struct event_job *job = flow->owner;
	unsigned status = job->call.response.status;
	bool declined =
		add_reason(job) &&
		(status == 400 ||
		 (status == 404 && strstr(job->why, "already learned")));

	if (flow->err || (status / 100 != 2 && !declined)) {
		job->suspects = flow->err == ERR_TIMEOUT ||
				(!flow->err && status != 401 && status != 403);
		return flow_end(flow, ERR_UNAVAILABLE);
	}
	log_result(job, status == 200 ? "learned" : "skipped");
	return flow_end(flow, ERR_NONE);
}

static const struct flow_step steps[] = {
	[COMPOSE] = { "compose the request", compose, THEN(READ) },
	[READ] = { "read the message", read_body, THEN(POST) },
	[POST] = { "send it", post, THEN(JUDGE), WAITS_LONG },
	[JUDGE] = { "read the response", judge, THEN_END, TAKES_ERRORS },
};

const struct flow_table rspamd_table = FLOW_TABLE("spam training", steps);
