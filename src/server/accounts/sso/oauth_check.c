/*
 * The flow runs on the main loop, which owns the provider's keys. Files are
 * read and signatures are verified on workers. No verdict is remembered.
 */
#include "server/accounts/sso/oauth_check.h"

#include "base/digest.h"
#include "base/mem.h"
#include "base/text/ascii.h"
#include "io/text_file.h"
#include "node/core/cluster_clock.h"
#include "node/core/node.h"
#include "node/settings/sso_settings.h"
#include "server/core/conn/server.h"
#include "server/accounts/external/external_job.h"
#include "server/accounts/external/token.h"
#include "server/accounts/sso/oauth.h"

#define PROBE_TOKEN "murder-health-check"

struct token_request {
	struct flow flow;
	struct task task;
	struct executor *home;
	oauth_done *done;
	void *owner;

	uint64_t client; /* as for io_pool_post_login */
	struct slice token;
	bool is_probe;
	struct buf header; /* of a probe: see oauth_probe */
	bool lacks_key;    /* oauth.keys_file may be out of date */
	const struct settings_oauth *settings;
	bool is_local; /* its signature is checked here */
	enum oauth_need need;
	struct oauth_waiter waiter;
	uint64_t now_s;
	struct buf keys;
	struct buf url;
	struct buf secret; /* of the client, percent-encoded */
	struct buf sent;   /* the form or header with the token */
	struct io_http_call call;
	bool is_active; /* as introspection has said */
	bool is_inactive;
	struct buf text; /* the result */
};

enum {
	CHOOSE,
	TAKE_DOCUMENTS,
	VERIFY,
	RECONSIDER,
	PREPARE,
	ASK,
	JUDGE,
	WEIGH,
	COMPARE
};

static struct oauth *oauth_of(const struct token_request *request)
{
	return request->flow.node->server->oauth;
}

static enum err fail(struct token_request *request, enum err err,
		     const char *object, const char *why)
{
	buf_clear(&request->text);
	if (object && err == ERR_UNAVAILABLE)
		buf_printf(&request->text, "%s: ", object);
	buf_add_str(&request->text, why);
	return err;
}

static struct flow_next unavailable(struct flow *flow, const char *why)
{
	return flow_end(flow, fail(flow->owner, ERR_UNAVAILABLE, NULL, why));
}

static struct flow_next choose(struct flow *flow)
{
	struct token_request *request = flow->owner;
	const struct settings_oauth *settings = &flow->node->settings->oauth;
	bool has_keys = settings->keys_file || settings->keys_url;
	bool downloads_keys =
		settings->keys_url || sso_discovers_keys(settings);

	if (!sso_has_oauth(settings))
		return unavailable(flow, "OAuth is off");
	request->settings = settings;
	request->now_s = node_time_ms(flow->node) / 1000;
	request->is_local = !sso_asks_provider(settings) ||
			    (has_keys && (request->is_probe ||
					  token_is_signed(request->token)));
	if ((request->is_local && downloads_keys) ||
	    ((!request->is_local || request->is_probe) &&
	     sso_discovers_endpoint(settings)))
		return oauth_refresh(oauth_of(request), &request->waiter,
				     request->need, TAKE_DOCUMENTS);
	return flow_go(flow, request->is_local ? VERIFY : PREPARE);
}

static struct flow_next take_documents(struct flow *flow)
{
	struct token_request *request = flow->owner;
	const struct oauth_documents *documents =
		oauth_documents(oauth_of(request), request->settings);

	if (flow->err == ERR_CLOSED)
		return unavailable(flow, "the node is stopping");
	if (request->settings != &flow->node->settings->oauth)
		return flow_go(flow, CHOOSE);
	if (!documents || (flow->err && request->need != OAUTH_NEED_USABLE))
		return unavailable(
			flow, flow->err == ERR_BUSY
				      ? "too many logins wait for OAuth keys"
				      : oauth_failure(oauth_of(request)));
	buf_set(&request->keys, buf_slice(&documents->keys));
	buf_set(&request->url, buf_slice(&documents->introspection_url));
	return flow_go(flow, request->is_local ? VERIFY : PREPARE);
}

/* ---- by its signature ---- */

/* Downloaded keys can be shown to be the newest, but those of a file cannot. */
static bool file_lacks_key(const struct token_request *request)
{
	struct slice token = request->token;
	struct slice keys = buf_slice(&request->keys);

	if (!request->settings->keys_file)
		return false;
	if (request->is_probe)
		return token_key_is_missing(keys, buf_slice(&request->header));
	return token_key_is_missing(keys, slice_cut(&token, '.')) &&
	       token_is_plausible(request->settings, request->token,
				  request->now_s);
}

/* A keys file is read each time, so new keys need no reload. */
static enum err check_signature(struct flow *flow)
{
	struct token_request *request = flow->owner;
	const char *path = request->settings->keys_file;
	const char *why = "has no RSA or EC key for signatures";
	enum err err = ERR_NONE;
	struct text_fault fault = { 0 };

	if (path) {
		buf_clear(&request->keys);
		fault = text_file_read(path, EXTERNAL_FILE_MAX, &request->keys);
	}
	if (fault.errnum)
		return fail(request, ERR_UNAVAILABLE, path, fault.why);
	buf_clear(&request->text);
	if (!request->is_probe)
		err = token_check(request->settings, buf_slice(&request->keys),
				  request->token, request->now_s,
				  &request->text, &why);
	else if (!token_has_usable_key(buf_slice(&request->keys)))
		err = ERR_UNAVAILABLE;
	request->lacks_key = (request->is_probe ? !err : err == ERR_STALE) &&
			     file_lacks_key(request);
	if (request->lacks_key)
		return fail(request, ERR_UNAVAILABLE, path,
			    "lacks the key of a token; copy the provider's "
			    "current keys");
	if (err)
		return fail(request, err,
			    path ? path : "the downloaded key set", why);
	return ERR_NONE;
}

static struct flow_next verify(struct flow *flow)
{
	const struct token_request *request = flow->owner;

	return flow_on_login_worker(flow, request->client, check_signature,
				    RECONSIDER);
}

/* A token is refused for its key only after a look at the newest keys. */
static struct flow_next reconsider(struct flow *flow)
{
	struct token_request *request = flow->owner;

	if (request->lacks_key)
		return flow_end(flow, ERR_STALE);
	if ((flow->err == ERR_STALE || flow->err == ERR_UNAVAILABLE) &&
	    !request->settings->keys_file &&
	    request->need != OAUTH_NEED_NEWEST) {
		request->need = OAUTH_NEED_NEWEST;
		return flow_go(flow, CHOOSE);
	}
	if (!flow->err && request->is_probe &&
	    sso_asks_provider(request->settings))
		return flow_go(flow, PREPARE);
	return flow_end(flow, flow->err == ERR_STALE ? ERR_AUTH : flow->err);
}

/* ---- by asking the provider ---- */

static enum err read_secret(struct flow *flow)
{
	struct token_request *request = flow->owner;
	const char *path = request->settings->client_secret_file;
	struct buf secret = { 0 };
	struct text_fault fault = text_file_read_secret(path, &secret);

	io_http_escape(buf_slice(&secret), &request->secret);
	secret_fini(&secret);
	if (fault.errnum)
		return fail(request, ERR_UNAVAILABLE, path, fault.why);
	return ERR_NONE;
}

static struct flow_next prepare(struct flow *flow)
{
	struct token_request *request = flow->owner;
	const struct settings_oauth *settings = request->settings;
	const char *url = settings->userinfo_url ? settings->userinfo_url
						 : settings->introspection_url;

	if (!ascii_is_word(request->token, ""))
		return flow_end(flow, fail(request, ERR_AUTH, NULL,
					   "it is not a bearer token"));
	if (url) {
		buf_clear(&request->url);
		buf_add_str(&request->url, url);
	}
	if (!settings->client_secret_file)
		return flow_go(flow, ASK);
	return flow_on_login_worker(flow, request->client, read_secret, ASK);
}

static void answered(struct task *task)
{
	flow_resume(&container_of(task, struct token_request, call.task)->flow,
		    ERR_NONE);
}

/* RFC 7662 section 2.1, and RFC 6749 section 2.3.1 for the credentials. */
static struct flow_next ask(struct flow *flow)
{
	struct token_request *request = flow->owner;
	const struct settings_oauth *settings = request->settings;
	struct io_http_request http =
		oauth_request(settings, buf_cstr(&request->url));
	struct buf *sent = &request->sent;
	struct buf client = { 0 };

	if (settings->client_id)
		io_http_escape(slice_str(settings->client_id), &client);
	if (settings->client_secret_file) {
		http.user = buf_cstr(&client);
		http.password = buf_cstr(&request->secret);
	} else if (settings->client_id) {
		buf_printf(sent, "client_id=%s&", buf_cstr(&client));
	}
	if (settings->userinfo_url) {
		buf_printf(sent, "Bearer %.*s", SLICE_FMT(request->token));
		http.headers[1].name = "Authorization";
		http.headers[1].value = buf_cstr(sent);
	} else {
		buf_add_str(sent, "token_type_hint=access_token&token=");
		io_http_escape(request->token, sent);
		http.content_type = "application/x-www-form-urlencoded";
		http.body = buf_slice(sent);
	}
	http.body_max = TOKEN_DOCUMENT_MAX;
	io_http_start(oauth_http(oauth_of(request)), &http, &request->call,
		      flow->home, answered);
	buf_fini(&client);
	return flow_wait(JUDGE);
}

static bool is_refusal(const struct io_http_response *response)
{
	return response->status == 400 || response->status == 401 ||
	       response->status == 403;
}

static enum err read_answer(struct flow *flow)
{
	struct token_request *request = flow->owner;
	const struct io_http_response *response = &request->call.response;
	const char *why = response->why;
	enum err err = ERR_UNAVAILABLE;

	buf_clear(&request->text);
	if (response->status == 200) {
		err = token_check_answer(request->settings,
					 buf_slice(&response->body),
					 request->now_s, &request->text, &why);
		request->is_inactive =
			token_answer_is_inactive(buf_slice(&response->body));
		request->is_active =
			err != ERR_UNAVAILABLE && !request->is_inactive;
	} else if (is_refusal(response) && request->settings->userinfo_url) {
		err = ERR_AUTH;
		why = "the provider does not accept it";
	} else if (is_refusal(response)) {
		buf_printf(&request->text,
			   "%s: HTTP status %d; check oauth.client_id and its "
			   "secret",
			   buf_cstr(&request->url), (int)response->status);
		return ERR_UNAVAILABLE;
	}
	if (!err || (err == ERR_AUTH && request->is_probe))
		return ERR_NONE;
	return fail(request, err, buf_cstr(&request->url), why);
}

static struct flow_next judge(struct flow *flow)
{
	const struct token_request *request = flow->owner;

	return flow_on_login_worker(flow, request->client, read_answer, WEIGH);
}

/* ---- "not active" may be meant for the node's own secret ---- */

static struct oauth_standing *standing_of(const struct token_request *request)
{
	const struct slice client[] = {
		buf_slice(&request->url),
		slice_str(request->settings->client_id),
		buf_slice(&request->secret),
	};

	return oauth_standing(oauth_of(request),
			      xxh3_pieces(client, ARRAY_LEN(client)));
}

/* As a client that does not exist, so that none is locked. */
static struct flow_next ask_as_stranger(struct token_request *request)
{
	struct io_http_request http =
		oauth_request(request->settings, buf_cstr(&request->url));

	http.user = http.password = PROBE_TOKEN;
	http.content_type = "application/x-www-form-urlencoded";
	http.body = SLICE_LIT("token=" PROBE_TOKEN);
	http.body_max = TOKEN_DOCUMENT_MAX;
	buf_fini(&request->call.response.body);
	io_http_start(oauth_http(oauth_of(request)), &http, &request->call,
		      request->flow.home, answered);
	return flow_wait(COMPARE);
}

static struct flow_next conclude(struct token_request *request,
				 const struct oauth_standing *standing)
{
	if (standing->strangers == OAUTH_STRANGERS_REFUSED)
		return flow_end(&request->flow,
				request->is_probe ? ERR_NONE : ERR_AUTH);
	(void)fail(request, ERR_UNAVAILABLE, buf_cstr(&request->url),
		   "no token is active, which it also tells unknown clients; "
		   "check oauth.client_id and its secret");
	return flow_end(&request->flow, ERR_STALE);
}

/* A probe's own token is never active, so it looks only after a real one. */
static struct flow_next weigh(struct flow *flow)
{
	struct token_request *request = flow->owner;
	const struct settings_oauth *settings = request->settings;
	struct oauth_standing *standing;

	if (settings->userinfo_url || !settings->client_id)
		return flow_end(flow, flow->err);
	standing = standing_of(request);
	if (request->is_active && !request->is_probe)
		accepted_add(&standing->tokens, request->token, 0);
	if (!request->is_inactive ||
	    (request->is_probe && request->header.len == 0))
		return flow_end(flow, flow->err);
	(void)accepted_note_refusal(&standing->tokens, request->token, 0);
	if (standing->tokens.slots && !accepted_all_fail(&standing->tokens))
		return flow_end(flow, flow->err);
	if (standing->strangers == OAUTH_STRANGERS_UNKNOWN)
		return ask_as_stranger(request);
	return conclude(request, standing);
}

static struct flow_next compare(struct flow *flow)
{
	struct token_request *request = flow->owner;
	struct oauth_standing *standing = standing_of(request);
	const struct io_http_response *response = &request->call.response;

	if (response->err || response->status == 429 || response->status > 501)
		return flow_end(flow,
				fail(request, ERR_UNAVAILABLE,
				     buf_cstr(&request->url), response->why));
	if (response->status == 200)
		standing->strangers = OAUTH_STRANGERS_ANSWERED;
	else
		standing->strangers = OAUTH_STRANGERS_REFUSED;
	return conclude(request, standing);
}

/* ---- the request ---- */

static const struct flow_step steps[] = {
	[CHOOSE] = { "wait for the provider's documents", choose,
		     THEN(TAKE_DOCUMENTS, VERIFY, PREPARE), WAITS_LONG },
	[TAKE_DOCUMENTS] = { "copy them", take_documents,
			     THEN(CHOOSE, VERIFY, PREPARE), TAKES_ERRORS },
	[VERIFY] = { "verify the signature", verify, THEN(RECONSIDER) },
	[RECONSIDER] = { "check a refusal", reconsider, THEN(CHOOSE, PREPARE),
			 TAKES_ERRORS },
	[PREPARE] = { "read the client's secret", prepare, THEN(ASK) },
	[ASK] = { "ask the provider", ask, THEN(JUDGE), WAITS_LONG },
	[JUDGE] = { "read its answer", judge, THEN(WEIGH) },
	[WEIGH] = { "weigh a refusal", weigh, THEN(COMPARE), TAKES_ERRORS,
		    WAITS_LONG },
	[COMPARE] = { "read a stranger's answer", compare, THEN_END },
};

static const struct flow_table table = FLOW_TABLE("an OAuth token", steps);

static void report(struct task *task)
{
	struct token_request *request =
		container_of(task, struct token_request, task);

	request->done(request->owner, request->flow.err,
		      buf_cstr(&request->text));
	buf_fini(&request->header);
	buf_fini(&request->keys);
	buf_fini(&request->url);
	secret_fini(&request->secret);
	secret_fini(&request->sent);
	buf_fini(&request->call.response.body);
	buf_fini(&request->text);
	mem_free(request);
}

static void ended(struct flow *flow)
{
	struct token_request *request = flow->owner;

	task_post(request->home, &request->task, report);
}

static void begin(struct task *task)
{
	flow_start(&container_of(task, struct token_request, task)->flow,
		   &table, ended);
}

static struct token_request *request_new(struct node *node, struct slice token,
					 oauth_done *done, void *owner)
{
	struct token_request *request = mem_zalloc(1, sizeof(*request));

	flow_init(&request->flow, node, node->main, request);
	request->waiter.flow = &request->flow;
	request->token = token;
	request->done = done;
	request->owner = owner;
	return request;
}

void oauth_check(struct node *node, uint64_t client, struct slice token,
		 struct executor *home, oauth_done *done, void *owner)
{
	struct token_request *request = request_new(node, token, done, owner);

	request->client = client;
	request->home = home;
	request->need = OAUTH_NEED_USABLE;
	task_post(request->flow.home, &request->task, begin);
}

void oauth_probe(struct node *node, struct slice header, oauth_done *done,
		 void *owner)
{
	struct token_request *request =
		request_new(node, SLICE_LIT(PROBE_TOKEN), done, owner);

	request->home = request->flow.home;
	request->is_probe = true;
	buf_add_slice(&request->header, header);
	request->need = OAUTH_NEED_HEALTH;
	begin(&request->task);
}
