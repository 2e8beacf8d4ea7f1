/*
 * Posts events to an endpoint as JSON, signed as in Standard Webhooks
 * (docs/events.md).
 */
#include <inttypes.h>

#include "base/text/base64.h"
#include "base/text/json.h"
#include "cluster/directory/mailboxes/namespace.h"
#include "node/core/cluster_clock.h"
#include "node/settings/user_names.h"
#include "server/mail/events/event_job.h"

#define SECRET_MIN 16 /* bytes */
#define BASE64_PREFIX "whsec_"

static void add_names(struct event_job *job, struct store_txn *txn,
		      const struct queued_event *event)
{
	struct directory_mailbox mailbox;
	struct namespace_view view;
	struct buf folder = { 0 };
	struct slice owner;

	if (!event_job_find(job, txn, event, &mailbox, &owner))
		return;
	json_text(&job->text, "mailbox", mailbox.name);
	json_number(&job->text, "uidvalidity", mailbox.uidvalidity);
	if (owner.len == 0)
		return;
	json_text(&job->text, "user", owner);
	user_names_view(job->receiver.settings, owner, &view);
	if (namespace_to_client(&view, mailbox.name, &folder))
		json_text(&job->text, "folder", buf_slice(&folder));
	buf_fini(&folder);
}

static void add_event(struct event_job *job, struct store_txn *txn,
		      const struct queued_event *event)
{
	struct buf *out = &job->text;

	json_object_begin(out, NULL);
	json_text(out, "id", slice_str(event_job_id(job, event)));
	json_text(out, "type", slice_str(event_type_name(event->type)));
	json_number(out, "time_ms", event->time_ms);
	json_number(out, "owner_id", event->root);
	if (event->mailbox != 0) {
		json_number(out, "mailbox_id", event->mailbox);
		add_names(job, txn, event);
	} else {
		json_text(out, "user", event->user);
	}
	if (event->uids.len > 0)
		json_text(out, "uids", event->uids);
	if (event->type == EVENT_DELIVERED)
		json_number(out, "size", event->size);
	if (event->type == EVENT_USER_RENAMED)
		json_text(out, "old_name", event->old_name);
	if (event->type == EVENT_QUOTA) {
		json_number(out, "percent", event->percent);
		json_text(out, "unit",
			  slice_str(event->counts_messages ? "messages"
							   : "bytes"));
		json_number(out, "used", event->used);
		json_number(out, "limit", event->limit);
	}
	json_object_end(out);
}

static enum err add_events(struct flow *flow, struct store_txn *txn)
{
	struct event_job *job = flow->owner;

	json_object_begin(&job->text, NULL);
	json_array_begin(&job->text, "events");
	for (size_t i = 0; i < job->count; i++)
		add_event(job, txn, &job->events[i]);
	json_array_end(&job->text);
	json_object_end(&job->text);
	return ERR_NONE;
}

static enum err read_key(struct event_job *job, struct buf *key)
{
	const char *path = job->receiver.endpoint->secret_file;
	enum err err = event_job_read_file(job, "secret_file", path);
	struct slice secret = slice_str(event_job_secret(job));

	if (err)
		return err;
	if (slice_has_prefix(secret, SLICE_LIT(BASE64_PREFIX)))
		err = base64_decode(slice_from(secret, strlen(BASE64_PREFIX)),
				    key);
	else
		buf_add_slice(key, secret);
	if (!err && key->len >= SECRET_MIN)
		return ERR_NONE;
	job->why = arena_printf(&job->arena,
				"secret_file: %s needs a secret of at least %d "
				"bytes, as text or as " BASE64_PREFIX "BASE64",
				path, SECRET_MIN);
	return ERR_INVALID;
}

/* A retry with more events has another id, so that it is not discarded. */
static void sign(struct event_job *job, struct slice key)
{
	const char *id =
		arena_printf(&job->arena, "%s-%zu",
			     event_job_id(job, job->events), job->count);
	const char *now = arena_printf(&job->arena, "%" PRIu64,
				       node_time_ms(job->flow.node) / 1000);
	struct buf text = { 0 };
	struct sha256 mac;

	buf_printf(&text, "%s.%s.", id, now);
	buf_add_slice(&text, buf_slice(&job->text));
	hmac_sha256(key, buf_slice(&text), &mac);
	buf_clear(&text);
	base64_encode(sha256_slice(&mac), &text);
	job->request = (struct io_http_request){
		.url = job->receiver.endpoint->url,
		.content_type = "application/json",
		.headers = { { "webhook-id", id },
			     { "webhook-timestamp", now },
			     { "webhook-signature",
			       arena_printf(&job->arena, "v1,%s",
					    buf_cstr(&text)) } },
	};
	buf_fini(&text);
}

static enum err compose_request(struct flow *flow)
{
	struct buf key = { 0 };
	enum err err = read_key(flow->owner, &key);

	if (!err)
		err = flow_read(flow, 0, add_events);
	if (!err)
		sign(flow->owner, buf_slice(&key));
	secret_fini(&key);
	return err;
}

enum {
	COMPOSE,
	POST,
	JUDGE
};

static struct flow_next compose(struct flow *flow)
{
	return flow_on_pool(flow, compose_request, POST);
}

static struct flow_next post(struct flow *flow)
{
	return event_job_post(flow->owner, JUDGE);
}

static struct flow_next judge(struct flow *flow)
{
	const struct event_job *job = flow->owner;

	return flow_end(flow, job->call.response.status / 100 == 2
				      ? ERR_NONE
				      : ERR_UNAVAILABLE);
}

static const struct flow_step steps[] = {
	[COMPOSE] = { "compose the request", compose, THEN(POST) },
	[POST] = { "send it", post, THEN(JUDGE), WAITS_LONG },
	[JUDGE] = { "read the response", judge, THEN_END },
};

const struct flow_table webhook_table = FLOW_TABLE("a webhook", steps);
