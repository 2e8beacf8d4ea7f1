/*
 * One download runs at a time, and all requests that wait share the next one.
 * There is no schedule: logins and the health probe find that one is due.
 */
#include "server/accounts/sso/oauth.h"

#include <jansson.h>

#include "base/fault.h"
#include "base/mem.h"
#include "base/pools/fixed_pool.h"
#include "node/core/node.h"
#include "node/settings/sso_settings.h"
#include "server/accounts/external/token.h"

struct oauth {
	struct node *node;
	struct io_http *downloads; /* apart, lest tokens crowd them out */
	struct io_http *questions;
	bool stopped;
	struct oauth_standing standing;

	struct oauth_documents documents;
	const struct settings_oauth *source; /* of `documents`; NULL: none */
	uint64_t fetched_ms;

	struct timer timer; /* starts the next download */
	uint64_t next_ms;   /* the earliest time for that */
	struct list waiting;
	unsigned waiter_count;
	struct buf failure;

	/* the current or last download */
	const struct settings_oauth *settings;
	struct flow flow;
	struct list served;
	struct io_http_call call;
	struct buf url;
	struct buf keys_url;
	struct oauth_documents fresh;
};

static uint64_t now_ms(const struct oauth *oauth)
{
	return clock_mono_ms(io_loop_clock(oauth->node->main));
}

static void documents_fini(struct oauth_documents *documents)
{
	buf_fini(&documents->keys);
	buf_fini(&documents->introspection_url);
}

struct io_http_request oauth_request(const struct settings_oauth *settings,
				     const char *url)
{
	return (struct io_http_request){
		.url = url,
		.headers = { { "Accept", "application/json, */*;q=0.5" } },
		.ca = settings->ca,
		.timeout_ms = settings->timeout_ms,
	};
}

/* ---- a download ---- */

enum {
	DISCOVER,
	READ_DISCOVERY,
	FETCH_KEYS,
	READ_KEYS
};

static enum err fail(struct oauth *oauth, const char *why)
{
	buf_clear(&oauth->failure);
	buf_printf(&oauth->failure, "%s: %s", buf_cstr(&oauth->url), why);
	return ERR_UNAVAILABLE;
}

static void fetched(struct task *task)
{
	struct oauth *oauth = container_of(task, struct oauth, call.task);
	const struct io_http_response *response = &oauth->call.response;

	flow_resume(&oauth->flow, response->err || response->status != 200
					  ? fail(oauth, response->why)
					  : ERR_NONE);
}

static struct flow_next fetch(struct oauth *oauth, unsigned next)
{
	struct io_http_request request =
		oauth_request(oauth->settings, buf_cstr(&oauth->url));

	request.body_max = TOKEN_DOCUMENT_MAX;
	buf_fini(&oauth->call.response.body);
	io_http_start(oauth->downloads, &request, &oauth->call,
		      oauth->flow.home, fetched);
	return flow_wait(next);
}

static json_t *parse_response(const struct oauth *oauth)
{
	const struct buf *body = &oauth->call.response.body;

	return json_loadb((const char *)body->data, body->len, 0, NULL);
}

static struct flow_next discover(struct flow *flow)
{
	struct oauth *oauth = flow->owner;
	const struct settings_oauth *settings = oauth->settings;
	struct slice issuer;

	buf_clear(&oauth->keys_url);
	if (settings->keys_url)
		buf_add_str(&oauth->keys_url, settings->keys_url);
	if (!sso_discovers_keys(settings) && !sso_discovers_endpoint(settings))
		return flow_go(flow, FETCH_KEYS);
	issuer = slice_str(settings->issuer);
	(void)slice_cut_end(&issuer, '/');
	buf_clear(&oauth->url);
	buf_printf(&oauth->url, "%.*s/.well-known/openid-configuration",
		   SLICE_FMT(issuer));
	return fetch(oauth, READ_DISCOVERY);
}

/* A provider that is reached by TLS may not lead to plain HTTP, even here. */
static bool take_url(const struct settings_oauth *settings, const json_t *value,
		     struct buf *out)
{
	const struct slice tls = SLICE_LIT("https:");
	const char *url = json_string_value(value);

	if (!url || sso_url_fault(settings, url) ||
	    (!settings->allow_http &&
	     slice_has_prefix_nocase(slice_str(settings->issuer), tls) &&
	     !slice_has_prefix_nocase(slice_str(url), tls)))
		return false;
	buf_add_str(out, url);
	return true;
}

static struct flow_next read_discovery(struct flow *flow)
{
	struct oauth *oauth = flow->owner;
	const struct settings_oauth *settings = oauth->settings;
	json_t *found = parse_response(oauth);
	const char *issuer =
		json_string_value(json_object_get(found, "issuer"));
	enum err err = ERR_NONE;

	if (!issuer)
		err = fail(oauth, "not a discovery document");
	else if (strcmp(issuer, settings->issuer) != 0)
		err = fail(oauth, "its issuer is not exactly oauth.issuer");
	else if (sso_discovers_keys(settings) &&
		 !take_url(settings, json_object_get(found, "jwks_uri"),
			   &oauth->keys_url))
		err = fail(oauth, "jwks_uri is not an https:// URL");
	else if (sso_discovers_endpoint(settings) &&
		 !take_url(settings,
			   json_object_get(found, "introspection_endpoint"),
			   &oauth->fresh.introspection_url))
		err = fail(oauth,
			   "introspection_endpoint is not an https:// URL");
	json_decref(found);
	return flow_check(flow, err, FETCH_KEYS);
}

static struct flow_next fetch_keys(struct flow *flow)
{
	struct oauth *oauth = flow->owner;

	if (oauth->keys_url.len == 0)
		return flow_end(flow, ERR_NONE);
	buf_set(&oauth->url, buf_slice(&oauth->keys_url));
	return fetch(oauth, READ_KEYS);
}

/* An error page leaves the old keys in use; an empty set withdraws them. */
static struct flow_next read_keys(struct flow *flow)
{
	struct oauth *oauth = flow->owner;
	json_t *set = parse_response(oauth);
	bool is_set = json_is_array(json_object_get(set, "keys"));

	json_decref(set);
	if (!is_set)
		return flow_end(flow, fail(oauth, "not a JWK set"));
	buf_add_slice(&oauth->fresh.keys,
		      buf_slice(&oauth->call.response.body));
	return flow_end(flow, ERR_NONE);
}

static const struct flow_step steps[] = {
	[DISCOVER] = { "fetch the discovery document", discover,
		       THEN(READ_DISCOVERY, FETCH_KEYS), WAITS_LONG },
	[READ_DISCOVERY] = { "read it", read_discovery, THEN(FETCH_KEYS) },
	[FETCH_KEYS] = { "fetch the keys", fetch_keys, THEN(READ_KEYS),
			 WAITS_LONG },
	[READ_KEYS] = { "read them", read_keys, THEN_END },
};

static const struct flow_table table = FLOW_TABLE("an OAuth download", steps);

/* ---- when to download ---- */

/* A reload ends the gap. After a stop, a download fails at once. */
static uint64_t gap_left_ms(const struct oauth *oauth)
{
	if (oauth->stopped || oauth->next_ms <= now_ms(oauth) ||
	    oauth->settings != &oauth->node->settings->oauth)
		return 0;
	return oauth->next_ms - now_ms(oauth);
}

static void schedule(struct oauth *oauth)
{
	if (!flow_is_active(&oauth->flow))
		timer_set(io_loop_timers(oauth->node->main), &oauth->timer,
			  gap_left_ms(oauth));
}

static void downloaded(struct flow *flow)
{
	struct oauth *oauth = flow->owner;
	struct list *link;

	if (flow->err) {
		documents_fini(&oauth->fresh);
	} else {
		documents_fini(&oauth->documents);
		oauth->documents = oauth->fresh;
		oauth->fresh = (struct oauth_documents){ 0 };
		oauth->source = oauth->settings;
		oauth->fetched_ms = now_ms(oauth);
		buf_clear(&oauth->failure);
	}
	buf_fini(&oauth->call.response.body);
	oauth->next_ms =
		now_ms(oauth) + TUNED(oauth_gap_ms, OAUTH_DOWNLOAD_GAP_MS);
	while ((link = list_take(&oauth->served))) {
		oauth->waiter_count--;
		flow_resume(LIST_ENTRY(link, struct oauth_waiter, link)->flow,
			    flow->err);
	}
	if (!list_empty(&oauth->waiting))
		schedule(oauth);
}

static void download(struct timer *timer)
{
	struct oauth *oauth = container_of(timer, struct oauth, timer);

	oauth->settings = &oauth->node->settings->oauth;
	list_splice(&oauth->served, &oauth->waiting);
	flow_start(&oauth->flow, &table, downloaded);
}

struct flow_next oauth_refresh(struct oauth *oauth, struct oauth_waiter *waiter,
			       enum oauth_need need, unsigned next)
{
	const struct settings_oauth *settings = &oauth->node->settings->oauth;
	bool is_current = oauth->settings == settings;
	bool has_failed = is_current && oauth->failure.len > 0;
	bool is_due =
		has_failed || oauth->source != settings ||
		now_ms(oauth) - oauth->fetched_ms >= settings->keys_refresh_ms;
	bool joins = need != OAUTH_NEED_NEWEST && is_current &&
		     flow_is_active(&oauth->flow);

	if (oauth->stopped)
		return flow_check(waiter->flow, ERR_CLOSED, next);
	if (!is_due && need != OAUTH_NEED_NEWEST)
		return flow_go(waiter->flow, next);
	schedule(oauth);
	if (has_failed && need == OAUTH_NEED_USABLE &&
	    oauth_documents(oauth, settings))
		return flow_go(waiter->flow, next);
	if (!fixed_pool_admits(POOL_OAUTH_WAITERS, oauth->waiter_count,
			       OAUTH_WAITING_MAX))
		return flow_check(waiter->flow, ERR_BUSY, next);
	oauth->waiter_count++;
	list_append(joins ? &oauth->served : &oauth->waiting, &waiter->link);
	return flow_wait(next);
}

static bool is_same(const char *a, const char *b)
{
	return a && b ? strcmp(a, b) == 0 : a == b;
}

const struct oauth_documents *
oauth_documents(const struct oauth *oauth,
		const struct settings_oauth *settings)
{
	const struct settings_oauth *source = oauth->source;

	if (!source || now_ms(oauth) - oauth->fetched_ms > OAUTH_STALE_MAX_MS ||
	    !is_same(source->issuer, settings->issuer) ||
	    !is_same(source->keys_url, settings->keys_url) ||
	    !is_same(source->ca, settings->ca) ||
	    source->allow_http != settings->allow_http ||
	    sso_discovers_keys(source) != sso_discovers_keys(settings) ||
	    sso_discovers_endpoint(source) != sso_discovers_endpoint(settings))
		return NULL;
	return &oauth->documents;
}

struct oauth_standing *oauth_standing(struct oauth *oauth, uint64_t client)
{
	if (oauth->standing.client != client) {
		accepted_fini(&oauth->standing.tokens);
		oauth->standing = (struct oauth_standing){ .client = client };
	}
	return &oauth->standing;
}

const char *oauth_failure(struct oauth *oauth)
{
	return buf_cstr(&oauth->failure);
}

/* ---- the service ---- */

struct io_http *oauth_http(struct oauth *oauth)
{
	return oauth->questions;
}

struct oauth *oauth_new(struct node *node)
{
	struct oauth *oauth = mem_zalloc(1, sizeof(*oauth));

	oauth->node = node;
	oauth->downloads = io_http_new("oauth-keys", 1);
	oauth->questions = io_http_new("oauth", OAUTH_CONNECTIONS);
	list_init(&oauth->waiting);
	list_init(&oauth->served);
	timer_init(&oauth->timer, download);
	flow_init(&oauth->flow, node, node->main, oauth);
	return oauth;
}

void oauth_stop(struct oauth *oauth)
{
	oauth->stopped = true;
	io_http_stop(oauth->downloads);
	io_http_stop(oauth->questions);
	if (timer_is_set(&oauth->timer))
		schedule(oauth);
}

bool oauth_is_busy(const struct oauth *oauth)
{
	return flow_is_active(&oauth->flow) || timer_is_set(&oauth->timer);
}

void oauth_free(struct oauth **oauthp)
{
	struct oauth *oauth = *oauthp;

	*oauthp = NULL;
	io_http_free(&oauth->downloads);
	io_http_free(&oauth->questions);
	accepted_fini(&oauth->standing.tokens);
	documents_fini(&oauth->documents);
	buf_fini(&oauth->failure);
	buf_fini(&oauth->url);
	buf_fini(&oauth->keys_url);
	mem_free(oauth);
}
