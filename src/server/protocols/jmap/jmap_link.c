/*
 * Takes each JMAP request through its login and its body to its job:
 *
 *   head -> login (a flow) -> body -> the user's turn -> job (a flow) ->
 * response
 *
 * No body is read before the login has succeeded.
 */
#include "server/protocols/jmap/jmap_link.h"

#include "base/mem.h"
#include "cluster/directory/accounts/profile.h"
#include "io/clock.h"
#include "jmap/limits.h"
#include "node/core/account_bounds.h"
#include "node/core/node.h"
#include "node/core/node_read.h"
#include "server/core/conn/capacity.h"
#include "server/core/conn/dialog_limits.h"
#include "server/core/conn/meters.h"
#include "server/core/conn/trace.h"
#include "server/protocols/jmap/push/identity.h"
#include "server/protocols/jmap/request.h"
#include "server/accounts/login/client_login.h"

#define FIELDS_MAX 16 /* of a response */

static struct server_loop *loop_of(const struct jmap_request *request)
{
	return request->link->dialog->head.loop;
}

static const struct settings *settings_of(const struct jmap_request *request)
{
	return loop_of(request)->node->settings;
}

/* ---- the end of a request ---- */

static void free_request(struct jmap_request *request)
{
	struct jmap_link *link = request->link;

	link->request = NULL;
	if (request->has_turn)
		memory_shares_end_read(loop_of(request)->capacity->memory,
				       &request->turn);
	if (request->route.endpoint == JMAP_UPLOAD && link->dialog->limits)
		dialog_limits_upload_end(link->dialog);
	jmap_watch_free(request);
	jmap_job_free(&request->job);
	save_free(&request->save);
	buf_fini(&request->body);
	arena_fini(&request->scratch);
	arena_fini(&request->arena);
	mem_free(request);
}

/* `status` 0: the connection is closed without a complete response. */
static void account_for(struct jmap_request *request, unsigned status,
			const char *why)
{
	struct client *client = client_of(request);
	enum meters_dav result =
		status < 500 ? METERS_DAV_REFUSED : METERS_DAV_FAILED;
	struct server_link *head = &request->link->dialog->head;
	struct log_event event;
	bool is_refused;

	if (status < 400)
		result = status ? METERS_DAV_OK : METERS_DAV_UNKNOWN;
	meter_add(&loop_of(request)->meters->jmap_requests[result], 1);
	client->commands++;
	is_refused = result != METERS_DAV_OK && status != 401 && status != 404;
	if (!is_refused && !trace_is_on(head))
		return;
	client_event(client, is_refused ? "refused" : "request", &event);
	log_event_number(&event, "status", status);
	if (is_refused)
		log_event_str(&event, "reason",
			      why ? why : http_phrase(status));
	client_add_user(client, &event);
	log_event_text(&event, "path", request->path);
	if (is_refused)
		client_log_own_refusal(head, &event);
	else
		log_event_tap(&event);
}

void jmap_request_respond(struct jmap_request *request,
			  const struct http_response *response, bool streams)
{
	const struct settings_texts *origins =
		&settings_of(request)->jmap_origins;
	struct http_response whole = *response;
	struct http_field fields[FIELDS_MAX];

	whole.fields = fields;
	whole.field_count = jmap_cors_fields(request->http, origins->at,
					     origins->count, fields);
	for (size_t i = 0; i < response->field_count; i++)
		fields[whole.field_count++] = response->fields[i];
	(streams ? http_exchange_begin
		 : http_exchange_respond)(request->link->exchange, &whole);
}

/* These end the request. `limit` names one that it is above, or is NULL. */
static void refuse_for(struct jmap_request *request, unsigned status,
		       const char *limit, const char *why)
{
	struct http_field fields[2] = {
		{ SLICE_LIT("WWW-Authenticate"),
		  SLICE_LIT("Basic realm=\"JMAP\", charset=\"UTF-8\"") },
		{ SLICE_LIT("WWW-Authenticate"),
		  SLICE_LIT("Bearer realm=\"JMAP\"") },
	};
	struct http_response response = { .status = status,
					  .fields = fields,
					  .field_count = status == 401 ? 2 : 0,
					  .type = JMAP_PROBLEM_TYPE };
	struct buf body = { 0 };

	if (status == 405)
		fields[response.field_count++] =
			(struct http_field){ SLICE_LIT("Allow"),
					     slice_str(request->route.allow) };
	jmap_add_problem(status, limit ? "limit" : NULL, limit, why, &body);
	response.body = buf_slice(&body);
	jmap_request_respond(request, &response, false);
	account_for(request, status, why);
	buf_fini(&body);
	free_request(request);
}

static void refuse(struct jmap_request *request, unsigned status,
		   const char *why)
{
	refuse_for(request, status, NULL, why);
}

static void abandon(struct jmap_request *request, unsigned status,
		    const char *why)
{
	http_exchange_abort(request->link->exchange);
	account_for(request, status, why);
	free_request(request);
}

static void answer(struct jmap_request *request)
{
	const struct http_response *response = jmap_job_response(request->job);

	if (request->is_streaming && response->status / 100 != 2) {
		abandon(request, response->status,
			jmap_job_refusal(request->job));
		return;
	}
	if (request->is_streaming)
		http_exchange_end(request->link->exchange);
	else
		jmap_request_respond(request, response, false);
	account_for(request, response->status, jmap_job_refusal(request->job));
	free_request(request);
}

/* A client repeats a request after 503, so that is only for one without effect.
 */
static void job_ended(struct flow *flow)
{
	struct jmap_request *request = flow->owner;
	struct dialog *dialog = request->link->dialog;
	const char *why =
		flow->err == ERR_LIMIT
			? "The requests of this user take too much memory."
			: err_text(flow->err);

	if (!flow->err)
		answer(request);
	else if (flow->err == ERR_CLOSED && request->is_streaming)
		abandon(request, 200,
			NULL); /* the usual end of an EventSource */
	else if (request->has_written || request->is_streaming ||
		 request->is_cut_off)
		abandon(request, 0, why);
	else
		refuse(request, 503, why);
	dialog_answer(dialog, NULL);
}

/* ---- the body ---- */

static void upload_event(struct save *save, void *arg)
{
	struct jmap_request *request = arg;

	request->awaits_room = !save_has_room(save);
	if (!request->awaits_room)
		dialog_settle(request->link->dialog);
}

static void on_data(void *owner, struct slice data)
{
	struct jmap_request *request = ((struct jmap_link *)owner)->request;

	if (request->route.endpoint != JMAP_UPLOAD)
		buf_add_slice(&request->body, data);
	else if (save_err(request->save))
		refuse(request, 503, err_text(save_err(request->save)));
	else
		request->awaits_room = !save_add(request->staged, data) &&
				       !save_has_room(request->save);
}

static void on_end(void *owner)
{
	struct jmap_request *request = ((struct jmap_link *)owner)->request;

	if (request->save) {
		save_listen(request->save, NULL, NULL);
		save_end(request->staged);
		request->awaits_room = false;
		dialog_limits_upload_end(request->link->dialog);
	}
	request->job = jmap_job_new(&request->context, &request->route,
				    buf_slice(&request->body));
	flow_start(&request->flow, &jmap_run, job_ended);
}

static void on_failed(void *owner, unsigned status)
{
	struct jmap_request *request = ((struct jmap_link *)owner)->request;
	bool is_upload = request->route.endpoint == JMAP_UPLOAD;

	if (status != 413)
		refuse(request, status, NULL);
	else
		refuse_for(request, is_upload ? 413 : 400,
			   is_upload ? "maxSizeUpload" : "maxSizeRequest",
			   "The body is too large.");
}

static void read_upload(struct jmap_request *request)
{
	struct jmap_link *link = request->link;
	uint64_t max = jmap_upload_max(&request->context), size = 0;
	struct slice length;

	if (http_request_field(request->http, "Content-Length", &length) &&
	    !slice_to_u64(length, max, &size)) {
		on_failed(link, 413);
	} else if (!dialog_limits_upload_begin(link->dialog,
					       request->context.user_id)) {
		refuse_for(request, 429, "maxConcurrentUpload",
			   "Too many uploads.");
	} else {
		jmap_begin_body(request, link->access.user.group, size);
		save_listen(request->save, upload_event, request);
		http_exchange_read(link->exchange, max);
	}
}

/* ---- the login ---- */

static void set_context(struct jmap_request *request)
{
	const struct settings *settings = settings_of(request);
	const struct client *client = client_of(request);
	struct arena *arena = &request->arena;

	request->credential = client->credential;
	request->key_version = client->key_version;
	request->has_actor = client->actor != NULL;
	request->by_oauth = client->by_oauth;
	request->context = (struct jmap_context){
		.user = arena_slice(arena, buf_slice(&client->user)),
		.user_id = client->user_id,
		.base_url =
			settings->jmap_url
				? arena_slice(arena,
					      slice_str(settings->jmap_url))
				: jmap_base_url(request->http,
						request->link->gate->has_tls ||
							client->proxied.tls,
						arena),
		.hostname = arena_slice(arena, slice_str(settings->hostname)),
		.message_max = settings->message_max,
		.upload_quota = settings->jmap_upload_quota,
		.random = loop_of(request)->node->random,
		.shelf = &jmap_port_shelf,
	};
}

static void bound_uploads(struct jmap_request *request, struct store_txn *txn)
{
	struct jmap_context *context = &request->context;
	struct buf inbox = { 0 };
	uint64_t most;

	names_add_inbox(context->user, &inbox);
	most = account_limits(request->flow.node->settings, txn,
			      buf_slice(&inbox))
		       .bytes;
	buf_fini(&inbox);
	if (most < UPLOAD_QUOTA_MIN)
		most = UPLOAD_QUOTA_MIN;
	if (most < context->upload_quota)
		context->upload_quota = most;
}

/* JMAP shows a user's own view, also to an administrator. */
static enum err find_user(struct flow *flow, struct store_txn *txn)
{
	struct jmap_request *request = flow->owner;
	struct mail_access *access = &request->link->access;
	struct slice name = request->context.user;
	struct directory_backend backend;
	struct directory_user user;

	if (!directory_user_find(txn, name, &user) ||
	    user.id != request->context.user_id ||
	    directory_user_home(txn, name, &backend) != DIRECTORY_HOME_LOCAL) {
		request->login.why =
			"The mail of this user is on another server, "
			"which JMAP does not reach. Use IMAP.";
		return ERR_CANNOT;
	}
	request->context.push_key =
		push_public_key(flow->node, txn, &request->arena);
	bound_uploads(request, txn);
	mail_access_set_plain_user(access,
				   &(struct login_user){ .name = name,
							 .id = user.id,
							 .group = user.group });
	emails_names_view(flow->node->settings, buf_slice(&access->user.name),
			  &access->user.ns);
	return ERR_NONE;
}

enum {
	CHECK,
	REFRESH,
	FIND,
	FIND_AGAIN
};

static struct flow_next check(struct flow *flow)
{
	struct jmap_request *request = flow->owner;

	request->login.request = request->http;
	return http_gate_await(request->link->gate, &request->login,
			       PROTOCOL_IMAP, flow, REFRESH);
}

/* A login can do without a majority. Accounts and identities cannot. */
static struct flow_next refresh(struct flow *flow)
{
	const struct jmap_request *request = flow->owner;

	if (request->link->gate->refreshed_until_ms != 0)
		return flow_go(flow, FIND);
	return flow_read_index(flow, 0, FIND);
}

static struct flow_next find(struct flow *flow)
{
	struct jmap_request *request = flow->owner;
	enum err err;

	set_context(request);
	err = flow_read(flow, 0, find_user);
	if (!err && request->route.endpoint == JMAP_SESSION &&
	    request->context.push_key.len == 0 &&
	    push_wants_identity(flow->node))
		return push_propose_identity(flow, FIND_AGAIN);
	return flow_end(flow, err);
}

/* A session works without the key. Its state changes once there is one. */
static struct flow_next find_again(struct flow *flow)
{
	return flow->err ? flow_end(flow, ERR_NONE)
			 : flow_read_directory(flow, find_user, FLOW_DONE);
}

static const struct flow_step login_steps[] = {
	[CHECK] = { "check the credentials", check, THEN(REFRESH), WAITS_LONG },
	[REFRESH] = { "refresh the directory", refresh, THEN(FIND) },
	[FIND] = { "find the user", find, THEN(FIND_AGAIN) },
	[FIND_AGAIN] = { "read the new push key", find_again, THEN_END,
			 TAKES_ERRORS },
};

static const struct flow_table login_table =
	FLOW_TABLE("a JMAP login", login_steps);

static void logged_in(struct flow *flow)
{
	struct jmap_request *request = flow->owner;
	struct jmap_link *link = request->link;
	const char *why = request->login.why;

	if (request->is_cut_off)
		abandon(request, 0, "The connection is being closed.");
	else if (flow->err == ERR_AUTH)
		refuse(request, 401, NULL);
	else if (flow->err == ERR_LOCKED)
		refuse(request, 429,
		       "Too many failed logins. Try again later.");
	else if (flow->err)
		refuse(request, flow->err == ERR_CANNOT ? 403 : 503, why);
	else if (request->route.endpoint == JMAP_UPLOAD)
		read_upload(request);
	else
		http_exchange_read(link->exchange,
				   request->route.endpoint == JMAP_API
					   ? JMAP_REQUEST_MAX
					   : 0);
	dialog_answer(link->dialog, NULL);
}

/* A download's name is that of an attachment, or a message's subject. */
static struct slice logged_path(struct slice path,
				const struct jmap_route *route)
{
	struct slice name = slice_from(path, strlen(JMAP_ROOT "download/"));

	if (route->endpoint != JMAP_DOWNLOAD)
		return path;
	(void)slice_cut(&name, '/');
	(void)slice_cut(&name, '/');
	return slice_first(path, path.len - name.len);
}

static void on_head(void *owner, const struct http_request *http)
{
	struct jmap_link *link = owner;
	struct jmap_request *request = link->request =
		mem_zalloc(1, sizeof(*request));
	struct server_loop *loop = link->dialog->head.loop;

	request->link = link;
	request->http = http;
	request->route = jmap_route_of(http, &request->arena);
	request->path = arena_slice(&request->arena,
				    logged_path(http->path, &request->route));
	flow_init(&request->flow, loop->node, loop->io, request);
	if (request->route.endpoint == JMAP_NOWHERE) {
		refuse(request, 404, "JMAP starts at " JMAP_WELL_KNOWN ".");
	} else if (slice_eq(http->method, SLICE_LIT("OPTIONS"))) {
		jmap_request_respond(request,
				     &(struct http_response){ .status = 204 },
				     false);
		account_for(request, 204, NULL);
		free_request(request);
	} else if (!request->route.allows_method) {
		refuse(request, 405, NULL);
	} else {
		flow_start(&request->flow, &login_table, logged_in);
	}
}

/* ---- the connection ---- */

static struct jmap_link *link_of(struct mail_access *access)
{
	return container_of(access, struct jmap_link, access);
}

static void on_closed(struct mail_handle *handle)
{
	struct jmap_link *link = link_of(handle->access);
	struct http_host *host = link->host;

	mail_access_logout(&link->access);
	arena_fini(&link->accounts.arena);
	buf_fini(&link->accounts.list);
	mem_free(link);
	http_host_closed(host);
}

static bool is_deserted(struct mail_access *access)
{
	return !link_of(access)->dialog->head.stream;
}

static void *open_link(struct http_host *host)
{
	static const struct mail_hooks hooks = { .answered = jmap_imap_answered,
						 .closed = on_closed,
						 .is_deserted = is_deserted };
	struct jmap_link *link = mem_zalloc(1, sizeof(*link));

	link->host = host;
	link->gate = &http_link_of(host)->gate;
	link->dialog = link->gate->dialog;
	link->exchange = host->exchange;
	mail_access_init(&link->access, link->dialog->head.loop, &hooks);
	link->access.client = &link->dialog->head.client;
	mail_handle_init(&link->handle, &link->access);
	return link;
}

static const struct jmap_request *request_of(const void *link)
{
	return ((const struct jmap_link *)link)->request;
}

static bool is_busy(const void *link)
{
	return request_of(link) && flow_is_active(&request_of(link)->flow);
}

static enum http_input input(const void *link)
{
	const struct jmap_request *request = request_of(link);

	if (request && request->is_streaming &&
	    request->route.endpoint == JMAP_EVENTS)
		return HTTP_INPUT_DISCARDED;
	return request && request->awaits_room ? HTTP_INPUT_PAUSED
					       : HTTP_INPUT_AS_USUAL;
}

static size_t memory(const void *link)
{
	const struct jmap_request *request = request_of(link);

	return request ? request->body.cap + request->memory : 0;
}

static void on_sent(void *visit)
{
	struct jmap_link *link = visit;
	struct jmap_request *request = link->request;

	if (request && request->is_asleep &&
	    request->ask->kind == JMAP_ASK_SEND &&
	    http_exchange_output(link->exchange)->len == 0)
		jmap_request_wake(request);
}

static void stop(void *visit, bool at_once)
{
	struct jmap_request *request = ((struct jmap_link *)visit)->request;

	if (!request)
		return;
	if (!flow_is_active(&request->flow)) {
		refuse(request, 503, "The connection is being closed.");
		return;
	}
	request->is_ending = request->sync.is_abandoned = true;
	request->is_cut_off |= at_once;
	jmap_request_wake(request);
}

static void close_link(void *link)
{
	mail_handle_close(&((struct jmap_link *)link)->handle);
}

static bool has_path(struct http_host *host unused_arg, struct slice path)
{
	return jmap_has_path(path);
}

static const struct http_exchange_ops requests = { on_head, on_data, on_end,
						   on_failed };

static const struct http_service_ops ops = {
	.http = &requests,
	.open = open_link,
	.sent = on_sent,
	.is_busy = is_busy,
	.input = input,
	.memory = memory,
	.stop = stop,
	.close = close_link,
};

const struct http_service jmap_service = { &ops, has_path, "jmap" };
