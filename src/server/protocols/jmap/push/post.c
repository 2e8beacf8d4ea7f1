/*
 * The requests to a subscription (push.h). It has one at a time, and each has
 * all states that its client does not know yet, so nothing is queued.
 */
#include "base/fault.h"
#include "base/mem.h"
#include "base/panic.h"
#include "io/net/web_push.h"
#include "jmap/push/url.h"
#include "jmap/steps.h"
#include "node/core/node.h"
#include "server/protocols/jmap/push/identity.h"
#include "server/protocols/jmap/push/push.h"

#define PARALLEL_MAX 64 /* requests to one host */
#define TIMEOUT_MS 10000
#define RESPONSE_MAX 65536 /* bytes */
#define TTL_S "86400"

/* Between two requests. A failure doubles it, and a success halves it. */
#define GAP_MIN_MS 1000
#define GAP_MAX_MS (15 * 60000ull)

#define STATE_CHANGE "{\"@type\":\"StateChange\",\"changed\":"

/* ---- hosts: each has its own client, so a slow one delays no other ---- */

struct push_host {
	struct list link;
	char *name;
	struct io_http *http;
};

static struct push_host *host_named(struct jmap_pusher *pusher,
				    const char *name)
{
	struct push_host *host;

	LIST_FOREACH (&pusher->hosts, it) {
		host = LIST_ENTRY(it, struct push_host, link);
		if (strcmp(host->name, name) == 0)
			return host;
	}
	host = mem_zalloc(1, sizeof(*host));
	host->name = mem_dup(name, strlen(name));
	host->http = io_http_new("jmap-push", PARALLEL_MAX);
	list_append(&pusher->hosts, &host->link);
	return host;
}

void push_hosts_stop(struct jmap_pusher *pusher)
{
	LIST_FOREACH (&pusher->hosts, it)
		io_http_stop(LIST_ENTRY(it, struct push_host, link)->http);
}

void push_hosts_free(struct jmap_pusher *pusher)
{
	struct list *link;

	while ((link = list_take(&pusher->hosts))) {
		struct push_host *host =
			LIST_ENTRY(link, struct push_host, link);

		io_http_free(&host->http);
		mem_free(host->name);
		mem_free(host);
	}
}

/* ---- subscriptions ---- */

struct push_subscription *push_subscription_of(struct push_user *user,
					       struct slice id)
{
	struct push_subscription *s;
	uint64_t number = 0;

	LIST_FOREACH (&user->subscriptions, it) {
		s = LIST_ENTRY(it, struct push_subscription, link);
		if (slice_eq(slice_str(s->id.text), id))
			return s;
	}
	MUST(jmap_number_of(JMAP_PUSH_LETTER, id, &number));
	s = mem_alloc(sizeof(*s));
	*s = (struct push_subscription){
		.pusher = user->pusher,
		.user = user,
		.id = jmap_number_id(JMAP_PUSH_LETTER, number),
		.known = json_object(),
		.gap_ms = TUNED(push_gap_ms, GAP_MIN_MS),
	};
	list_append(&user->subscriptions, &s->link);
	return s;
}

void push_subscription_free(struct push_subscription *s)
{
	if (s->user)
		list_remove(&s->link);
	s->user = NULL;
	if (s->is_posting)
		return;
	json_decref(s->record);
	json_decref(s->known);
	json_decref(s->sending);
	mem_free(s);
}

/* ---- what is sent ---- */

static struct jmap_id id_of(const struct push_account *account)
{
	return jmap_number_id(JMAP_ACCOUNT_LETTER, account->root);
}

/* The states that the client wants and does not have. */
static json_t *news_of(const struct push_subscription *s,
		       const struct push_account *account)
{
	const json_t *known = json_object_get(s->known, id_of(account).text);
	json_t *news = json_object(), *state;
	const char *type;

	JMAP_EACH_MEMBER (account->states, type, state)
		if (jmap_push_wants(s->record, type) &&
		    !json_equal(json_object_get(known, type), state))
			json_object_set(news, type, state);
	return news;
}

/* Those of as many accounts as fit into one message; NULL: there are none. */
static json_t *changes_of(const struct push_subscription *s)
{
	json_t *changed = json_object();

	LIST_FOREACH (&s->user->accounts, it) {
		const struct push_account *account =
			LIST_ENTRY(it, struct push_account, link);
		json_t *news = news_of(s, account);

		if (json_object_size(news) > 0)
			json_object_set(changed, id_of(account).text, news);
		json_decref(news);
		if (json_object_size(changed) > 1 &&
		    json_dumpb(changed, NULL, 0, JSON_COMPACT) >
			    WEB_PUSH_PLAIN_MAX - sizeof(STATE_CHANGE)) {
			json_object_del(changed, id_of(account).text);
			break;
		}
	}
	if (json_object_size(changed) > 0)
		return changed;
	json_decref(changed);
	return NULL;
}

/* The first StateChange reports what has changed after this message. */
static void add_verification(struct push_subscription *s, struct buf *out)
{
	json_t *message =
		json_pack("{ss ss sO?}", "@type", "PushVerification",
			  "pushSubscriptionId", s->id.text, "verificationCode",
			  json_object_get(s->record, "code"));

	jmap_add_json(message, out);
	json_decref(message);
	LIST_FOREACH (&s->user->accounts, it) {
		const struct push_account *account =
			LIST_ENTRY(it, struct push_account, link);

		json_object_set_new(s->known, id_of(account).text,
				    json_copy(account->states));
	}
}

static enum err encrypt_body(struct push_subscription *s)
{
	struct buf key = { 0 }, auth = { 0 }, plain = s->body;
	enum err err = ERR_INVALID;

	s->body = (struct buf){ 0 };
	if (jmap_push_key(s->record, "p256dh", &key) &&
	    jmap_push_key(s->record, "auth", &auth))
		err = web_push_encrypt(buf_slice(&key), buf_slice(&auth), NULL,
				       buf_slice(&plain), &s->body);
	buf_fini(&key);
	secret_fini(&auth);
	secret_fini(&plain);
	return err;
}

/* ---- the result ---- */

static void log_failure(const struct push_subscription *s, const char *why)
{
	struct log_event event;

	log_event_begin(&event, "push_failed");
	log_event_str(&event, "subscription", s->id.text);
	if (s->host)
		log_event_str(&event, "host", s->host);
	log_event_text(&event, "user", buf_slice(&s->user->name));
	log_event_str(&event, "reason", why);
	client_refusals_log(&s->pusher->failures, push_now_ms(s->pusher),
			    &event);
}

/* `why` is that of a failure, or NULL. */
static void conclude(struct push_subscription *s, const char *why)
{
	const uint64_t min_ms = TUNED(push_gap_ms, GAP_MIN_MS);
	json_t *more;

	if (why)
		log_failure(s, why);
	else if (s->sending)
		json_object_update_recursive(s->known, s->sending);
	s->gap_ms = why ? s->gap_ms * 2 : s->gap_ms / 2;
	s->gap_ms = s->gap_ms < min_ms ? min_ms : s->gap_ms;
	s->gap_ms = s->gap_ms > GAP_MAX_MS ? GAP_MAX_MS : s->gap_ms;
	s->not_before_ms =
		push_now_ms(s->pusher) + (why || s->sending ? s->gap_ms : 0);
	json_decref(s->sending);
	s->sending = NULL;
	more = jmap_push_is_verified(s->record) ? changes_of(s) : NULL;
	if (s->is_gone || s->needs_verification || more)
		push_schedule(s->user, s->is_gone ? 0 : s->gap_ms);
	json_decref(more);
}

static void posted(struct task *task)
{
	struct push_subscription *s =
		container_of(task, struct push_subscription, call.task);
	struct io_http_response *response = &s->call.response;
	unsigned status = response->err ? 0 : response->status;
	struct jmap_pusher *pusher = s->pusher;

	s->is_posting = false;
	s->is_gone = status == 404 || status == 410;
	/* Only a verification that has never left is tried again. */
	s->needs_verification = !s->sending && response->err == ERR_BUSY;
	buf_fini(&response->body);
	secret_fini(&s->body);
	if (s->user)
		conclude(s, status / 100 == 2 ? NULL : response->why);
	else
		push_subscription_free(s);
	atomic_fetch_sub(&pusher->pending, 1);
}

/* ---- the request ---- */

/* Sends `s->body`. Returns why it cannot, or NULL. */
static const char *start_request(struct push_subscription *s,
				 struct buf *authorization)
{
	struct slice identity = buf_slice(&s->pusher->identity);
	const struct settings *settings = s->pusher->node->settings;
	const json_t *url = json_object_get(s->record, "url");
	const char *allowed =
		jmap_push_host_of(jmap_slice(url), settings->jmap_push_hosts.at,
				  settings->jmap_push_hosts.count);
	bool has_keys = jmap_member(s->record, "keys") != NULL;
	struct io_http_request request = {
		.url = json_string_value(url),
		.content_type = "application/json",
		.headers = { { "TTL", TTL_S },
			     { "Content-Encoding",
			       has_keys ? "aes128gcm" : NULL },
			     { "Authorization", NULL } },
		.ca = settings->jmap_push_ca,
		.timeout_ms = TUNED(push_timeout_ms, TIMEOUT_MS),
		.body_max = RESPONSE_MAX,
	};
	struct push_host *host;

	if (!allowed)
		return "its host is not in jmap.push_hosts";
	if (has_keys && encrypt_body(s))
		return "the message cannot be encrypted";
	if (identity.len > 0 &&
	    push_authorize(s->pusher->node, identity, allowed, authorization))
		return "the message cannot be signed";
	request.headers[2].value = (const char *)authorization->data;
	host = host_named(s->pusher, allowed);
	request.body = buf_slice(&s->body);
	s->host = host->name;
	s->is_posting = true;
	atomic_fetch_add(&s->pusher->pending, 1);
	io_http_start(host->http, &request, &s->call, s->pusher->loop->executor,
		      posted);
	return NULL;
}

void push_post(struct push_subscription *s)
{
	uint64_t now_ms = push_now_ms(s->pusher);
	struct buf authorization = { 0 };
	const char *why;

	if (s->is_posting || s->is_gone)
		return;
	if (now_ms < s->not_before_ms) {
		push_schedule(s->user, s->not_before_ms - now_ms);
		return;
	}
	if (jmap_push_is_verified(s->record)) {
		s->sending = changes_of(s);
		if (!s->sending)
			return;
		buf_add_str(&s->body, STATE_CHANGE);
		jmap_add_json(s->sending, &s->body);
		buf_add_octet(&s->body, '}');
	} else if (s->needs_verification) {
		add_verification(s, &s->body);
	} else {
		return;
	}
	s->needs_verification = false;
	why = start_request(s, &authorization);
	buf_fini(&authorization);
	if (why) {
		secret_fini(&s->body);
		conclude(s, why);
	}
}
