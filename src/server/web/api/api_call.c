/*
 * The steps of a request (api_call.h). The token is checked before the body is
 * read, and again after it, as it may have been revoked meanwhile.
 */
#include "server/web/api/api_call.h"

#include "base/mem.h"
#include "base/pools/fixed_pool.h"
#include "cluster/access/domain_bounds.h"
#include "node/core/admin_string.h"
#include "node/core/account_bounds.h"
#include "node/core/node.h"
#include "node/settings/user_names.h"
#include "server/admin/accounts/admin_user_name.h"
#include "server/admin/admin_audit.h"
#include "server/admin/admin_command.h"
#include "server/core/json/json_fields.h"
#include "server/web/api/api_call_impl.h"
#include "server/web/api/api_openapi.h"
#include "server/web/api/api_parse.h"
#include "server/web/api/api_scope.h"
#include "server/web/api/api_secret.h"
#include "server/core/conn/server.h"
#include "server/web/monitor/access.h"

#define JSON_TYPE "application/json"

enum {
	ROUTE,
	CONFIRM,
	READ_BODY,
	AUTHORIZE,
	BOUND,
	RUN
};

/* ---- responses ---- */

static void respond(struct api_call *call, unsigned status, struct slice body)
{
	struct http_field fields[2] = { { SLICE_LIT("X-Content-Type-Options"),
					  SLICE_LIT("nosniff") } };
	struct http_response response = { .status = status,
					  .fields = fields,
					  .type = JSON_TYPE,
					  .body = body };

	if (status == 401)
		fields[1] = (struct http_field){
			SLICE_LIT("WWW-Authenticate"),
			SLICE_LIT("Bearer realm=\"Murder\"")
		};
	else if (status == 405)
		fields[1] = (struct http_field){ SLICE_LIT("Allow"),
						 buf_slice(&call->allow) };
	response.field_count = fields[1].name.len > 0 ? 2 : 1;
	if (call->link)
		monitor_link_respond(call->link, &response);
	call->link = NULL;
}

/* Takes `value` over. */
static void dump(json_t *value, struct buf *out)
{
	(void)json_dump_callback(value, buf_add_piece, out, JSON_COMPACT);
	buf_add_octet(out, '\n');
	json_decref(value);
}

static void respond_json(struct api_call *call, unsigned status, json_t *body)
{
	struct buf text = { 0 };

	dump(body, &text);
	respond(call, status, buf_slice(&text));
	secret_fini(&text);
}

/* fail2ban counts "api_token". Logins end by themselves, which is no attack. */
static const char *reason_of(const struct api_call *call, unsigned status)
{
	if (status == 403)
		return "api_denied";
	return call->login.is_offered ? "api_login" : "api_token";
}

static void log_refusal(struct api_call *call, unsigned status)
{
	struct log_event event;

	client_event(&call->client, "refused", &event);
	log_event_str(&event, "reason", reason_of(call, status));
	if (call->name.len > 0)
		log_event_text(&event, "caller", buf_slice(&call->name));
	log_event_str(&event, "command", call->route->command);
	client_refusals_log(&call->api->refusals,
			    clock_mono_ms(io_loop_clock(call->flow.loop)),
			    &event);
}

/* Responds with `call->why` followed by `text`, and returns `err`. */
static enum err refuse(struct api_call *call, unsigned status, enum err err,
		       const char *text)
{
	if (status == 401 || status == 403)
		log_refusal(call, status);
	buf_add_str(&call->why, text);
	respond_json(call, status,
		     json_pack("{s:s, s:o}", "error", err_name(err), "text",
			       admin_string(buf_slice(&call->why))));
	return err;
}

static unsigned status_of(const struct api_call *call,
			  const struct admin_reply *reply)
{
	static const struct {
		enum err err;
		unsigned status;
	} statuses[] = {
		{ ERR_DENIED, 403 },
		{ ERR_NOTFOUND, 404 },
		{ ERR_NONEXISTENT_PARENT, 404 },
		{ ERR_EXISTS, 409 },
		{ ERR_INUSE, 409 },
		{ ERR_CANNOT, 409 },
		{ ERR_STALE, 409 },
		{ ERR_HELD, 409 },
		{ ERR_OVERQUOTA, 409 },
		{ ERR_SYNTAX, 422 },
		{ ERR_INVALID, 422 },
		{ ERR_LIMIT, 422 },
		{ ERR_TOO_BIG, 422 },
		{ ERR_FULL, 507 },
	};

	if (reply->unknown || err_outcome(reply->err) == OUTCOME_UNKNOWN)
		return api_route_only_reads(call->route) ? 503 : 504;
	for (size_t i = 0; i < ARRAY_LEN(statuses); i++)
		if (statuses[i].err == reply->err)
			return statuses[i].status;
	return 503;
}

/* What is only read is of use in part. A change is not done until it is whole.
 */
static enum err respond_incomplete(struct api_call *call,
				   const struct admin_reply *reply,
				   json_t *body)
{
	field_set(body, "complete", json_false());
	field_set(body, "shortfall", reply->text);
	if (api_route_only_reads(call->route) ||
	    json_object_get(call->args, "dry")) {
		respond_json(call, 200, body);
		return ERR_NONE;
	}
	respond_json(call, reply->unknown ? 504 : 503,
		     FIELDS("error", err_name(ERR_UNAVAILABLE), "text",
			    reply->text, "result", body));
	return ERR_UNAVAILABLE;
}

static enum err respond_with_reply(struct api_call *call,
				   const struct admin_reply *reply)
{
	const struct api_route *route = call->route;
	json_t *body;

	if (reply->err) {
		buf_add_slice(&call->why, reply->text);
		return refuse(call, status_of(call, reply), reply->err, "");
	}
	body = api_result_finish(&call->result, reply->result);
	if (!body)
		return refuse(call, 404, ERR_NOTFOUND,
			      "the name does not exist");
	if (reply->shortfall.count > 0)
		return respond_incomplete(call, reply, body);
	respond_json(call, route->flags & API_CREATES ? 201 : 200, body);
	return ERR_NONE;
}

/* ---- the token ---- */

static enum err check_token(struct api_call *call, struct store_txn *txn,
			    struct api_scope *scope_r)
{
	struct actor *actor = &scope_r->actor;
	struct api_token token;
	enum err err = ERR_NONE;

	*scope_r = (struct api_scope){
		.settings = call->flow.node->settings,
		.txn = txn,
		.route = call->route,
		.why = &call->why,
	};
	if (!call->link)
		return ERR_CLOSED;
	if (call->login.is_offered)
		err = api_login_verify(call, txn, actor);
	else if (api_secret_verify(txn, api_secret_of(call->request), &token))
		*actor =
			actor_token(user_names_site(scope_r->settings), &token);
	else
		err = ERR_AUTH;
	if (err)
		return err;
	buf_clear(&call->name);
	buf_printf(&call->name, "%s:%.*s",
		   call->login.is_offered ? "admin" : "api",
		   SLICE_FMT(actor->name));
	/* An administrator's rights may have changed since the first check. */
	buf_set(&call->domain, actor->domain);
	return api_scope_allows_route(scope_r) ? ERR_NONE : ERR_DENIED;
}

static enum err check_route(struct flow *flow, struct store_txn *txn)
{
	struct api_scope scope;

	return check_token(flow->owner, txn, &scope);
}

static enum err check_args(struct flow *flow, struct store_txn *txn)
{
	struct api_call *call = flow->owner;
	const struct admin_command *command =
		admin_command_find(call->route->command);
	struct api_scope scope;
	enum err err = check_token(call, txn, &scope);

	if (err)
		return err;
	if (command)
		admin_user_name_follow(flow->node->settings, txn, command,
				       call->args);
	if (!api_scope_allows_args(&scope, call->args))
		return ERR_DENIED;
	call->caller = (struct admin_caller){
		.node = flow->node,
		.name = buf_cstr(&call->name),
		.client = &call->client,
		.actor = actor_copy(&scope.actor, &call->arena),
		.action = call->route->action,
		.permit = permit_for_realm(txn, &scope.actor),
	};
	return ERR_NONE;
}

static unsigned calls_of_token(const struct api_call *call)
{
	unsigned count = 0;

	LIST_FOREACH (&call->api->calls, it)
		count += slice_eq(
			buf_slice(&call->name),
			buf_slice(
				&LIST_ENTRY(it, struct api_call, entry)->name));
	return count;
}

/* ---- the steps ---- */

struct flow_next api_call_succeed(struct api_call *call, json_t *body)
{
	respond_json(call, 200, body);
	return flow_end(&call->flow, ERR_NONE);
}

struct flow_next api_call_fail(struct api_call *call, unsigned status,
			       enum err err, const char *text)
{
	return flow_end(&call->flow, refuse(call, status, err, text));
}

static struct flow_next send_openapi(struct api_call *call)
{
	struct slice method = call->request->method;

	buf_add_str(&call->allow, "GET, HEAD");
	if (!slice_eq(method, SLICE_LIT("GET")) &&
	    !slice_eq(method, SLICE_LIT("HEAD")))
		return api_call_fail(call, 405, ERR_CANNOT,
				     "the path does not have this method");
	if (call->api->openapi.len == 0)
		dump(api_openapi(), &call->api->openapi);
	respond(call, 200, buf_slice(&call->api->openapi));
	return flow_end(&call->flow, ERR_NONE);
}

static bool opens_login(const struct api_call *call)
{
	return call->route->login == API_LOGIN_OPEN;
}

/*
 * A second defence. A browser adds no token by itself, and sends no JSON to
 * another site without a preflight request, which is refused.
 */
static bool is_from_another_site(const struct http_request *request)
{
	struct slice site;

	return http_request_field(request, "Sec-Fetch-Site", &site) &&
	       !slice_eq(site, SLICE_LIT("same-origin"));
}

static struct flow_next find_route(struct flow *flow)
{
	struct api_call *call = flow->owner;
	const struct http_request *request = call->request;
	const struct node *node = flow->node;

	if (slice_eq(request->path, SLICE_LIT(API_PREFIX "/openapi.json")))
		return send_openapi(call);
	call->route =
		api_route_find(request->method, request->path, &call->allow);
	if (!call->route && call->allow.len > 0)
		return api_call_fail(call, 405, ERR_CANNOT,
				     "the path does not have this method");
	if (!call->route)
		return api_call_fail(call, 404, ERR_NOTFOUND,
				     "unknown path; see " API_PREFIX
				     "/openapi.json");
	if (!access_takes_secrets(call->link, request, &call->client.addr))
		return api_call_fail(
			call, 403, ERR_DENIED,
			"the connection is not encrypted; use listen.apis");
	api_login_read(call);
	if ((opens_login(call) || call->login.is_offered) &&
	    is_from_another_site(request))
		return api_call_fail(call, 403, ERR_DENIED,
				     "another site's page cannot use a login");
	if (api_secret_of(request).len == 0 && !opens_login(call))
		return flow_end(flow, ERR_AUTH);
	if (!node->serving || !node->identity.ready || node->awaits_upgrade ||
	    node->stopping)
		return api_call_fail(call, 503, ERR_UNAVAILABLE,
				     "this node is not initialised, awaits an "
				     "upgrade, or is stopping");
	if (!fixed_pool_admits(POOL_API_CALLS, call->api->call_count,
			       API_CALLS_MAX + 1))
		return api_call_fail(
			call, 503, ERR_BUSY,
			"this node has too many requests in progress");
	if (opens_login(call))
		return api_login_admit(call, READ_BODY);
	return flow_read_directory(flow, check_route, CONFIRM);
}

static struct flow_next confirm(struct flow *flow)
{
	const struct api_call *call = flow->owner;

	return call->login.needs_source
		       ? flow_call(flow, &api_login_confirm, READ_BODY)
		       : flow_go(flow, READ_BODY);
}

static bool is_json(const struct http_request *request)
{
	struct slice type;

	return http_request_field(request, "Content-Type", &type) &&
	       slice_eq_nocase(slice_trim(slice_cut(&type, ';')),
			       SLICE_LIT(JSON_TYPE));
}

static unsigned body_max(const struct api_call *call)
{
	return opens_login(call) ? API_LOGIN_BODY_MAX : API_BODY_MAX;
}

static struct flow_next read_body(struct flow *flow)
{
	struct api_call *call = flow->owner;

	if (!call->link)
		return flow_end(flow, ERR_CLOSED);
	if (calls_of_token(call) > API_CALLS_PER_TOKEN_MAX) {
		buf_printf(&call->why,
			   "a token may have %d requests in progress on a node",
			   API_CALLS_PER_TOKEN_MAX);
		return api_call_fail(call, 429, ERR_BUSY, "");
	}
	if (!call->request->has_body)
		return flow_go(flow, AUTHORIZE);
	if (api_route_has_body(call->route) && !is_json(call->request))
		return api_call_fail(call, 415, ERR_SYNTAX,
				     "the Content-Type must be " JSON_TYPE);
	call->awaits_body = true;
	monitor_link_read(call->link, body_max(call));
	return flow_wait(AUTHORIZE);
}

static struct flow_next authorize(struct flow *flow)
{
	struct api_call *call = flow->owner;
	enum err err;

	if (!call->link)
		return flow_end(flow, ERR_CLOSED);
	err = api_parse(call->route, call->request, buf_slice(&call->body),
			call->args, &call->why);
	secret_fini(&call->body);
	if (err)
		return api_call_fail(call, err == ERR_SYNTAX ? 400 : 422, err,
				     "");
	if (opens_login(call))
		return flow_go(flow, RUN);
	if (call->request->has_body)
		return flow_read_directory(flow, check_args, BOUND);
	return flow_check(flow, flow_read(flow, 0, check_args), BOUND);
}

static enum err check_bounds(struct flow *flow, struct store_txn *txn)
{
	struct api_call *call = flow->owner;
	const struct settings *settings = flow->node->settings;
	unsigned flags = call->route->flags;
	struct domain_request request = {
		.domain = buf_slice(&call->domain),
		.users_max = settings->domain_users,
		.adds_tree = (flags & API_ADDS_USER) != 0,
		.members = field_length(call->args, "users") +
			   field_length(call->args, "outside") +
			   (json_object_get(call->args, "shared") != NULL) +
			   (json_object_get(call->args, "from") != NULL) +
			   field_is(call->args, "list", "yes"),
	};
	struct directory_user user;

	if ((flags & API_RENAMES_USER) &&
	    user_names_resolve(settings, txn,
			       field_slice(json_object_get(call->args, "name")),
			       &user))
		request.renamed = user.name;
	return domain_bounds_allow(txn, &request, &call->why) ? ERR_NONE
							      : ERR_DENIED;
}

static enum err check_removal(struct flow *flow, struct store_txn *txn)
{
	struct api_call *call = flow->owner;

	if (!domain_has_excess(flow->node->settings, txn,
			       buf_slice(&call->domain), DOMAIN_EXCESS_DELETED))
		return ERR_NONE;
	buf_add_str(&call->why, DOMAIN_DELETED_REFUSAL);
	return ERR_DENIED;
}

/* Folders return whole, whatever the quota. */
static enum err check_room(struct flow *flow, struct store_txn *txn)
{
	struct api_call *call = flow->owner;

	if (!domain_quota_refuses(txn, buf_slice(&call->domain)))
		return ERR_NONE;
	buf_add_str(&call->why, "the domain's quota is used up");
	return ERR_DENIED;
}

static struct flow_next bound(struct flow *flow)
{
	const struct api_call *call = flow->owner;

	if (call->domain.len > 0 && (call->route->flags & API_REMOVES_USER))
		return flow_check(flow, flow_read(flow, 0, check_removal), RUN);
	if (call->domain.len > 0 && (call->route->flags & API_RESTORES))
		return flow_check(flow, flow_read(flow, 0, check_room), RUN);
	if (call->domain.len > 0 &&
	    (call->route->flags &
	     (API_ADDS_USER | API_ADDS_MEMBERS | API_RENAMES_USER)))
		return flow_read_on_pool(flow, 0, check_bounds, RUN);
	return flow_go(flow, RUN);
}

static bool on_items(struct admin_sink *sink, const char *key unused_arg,
		     json_t *items)
{
	api_result_add(&container_of(sink, struct api_call, sink)->result,
		       items);
	return true;
}

static void on_reply(struct admin_sink *sink, struct admin_reply *reply)
{
	struct api_call *call = container_of(sink, struct api_call, sink);

	flow_resume(&call->flow, respond_with_reply(call, reply));
}

static struct flow_next run_command(struct flow *flow)
{
	struct api_call *call = flow->owner;
	bool previews = (call->route->flags & API_DRY_RUN) &&
			json_object_get(call->args, "dry");
	struct buf name = { 0 };

	if (!call->link)
		return flow_end(flow, ERR_CLOSED);
	if (call->route->login)
		return flow_call(flow, api_login_table(call->route->login),
				 FLOW_DONE);
	call->sink = (struct admin_sink){ .items = on_items, .end = on_reply };
	api_result_init(&call->result, call->route, buf_slice(&call->domain),
			call->args);
	buf_printf(&name, "%s%s", call->route->command,
		   previews ? ADMIN_PREVIEW_SUFFIX : "");
	admin_run(&call->caller, buf_cstr(&name), call->args, &call->sink);
	buf_fini(&name);
	return flow_wait(FLOW_DONE);
}

static const struct flow_step steps[] = {
	[ROUTE] = { "find the route and the token", find_route,
		    THEN(CONFIRM, READ_BODY) },
	[CONFIRM] = { "confirm a login", confirm, THEN(READ_BODY), WAITS_LONG },
	[READ_BODY] = { "read the body", read_body, THEN(AUTHORIZE),
			WAITS_LONG },
	[AUTHORIZE] = { "check the arguments", authorize, THEN(BOUND, RUN) },
	[BOUND] = { "check the domain's bounds", bound, THEN(RUN) },
	[RUN] = { "run the command", run_command, THEN_END, WAITS_LONG },
};

static const struct flow_table table = FLOW_TABLE("an API request", steps);

/* For a check of the token that has failed. No command has run. */
static void refuse_token(struct api_call *call, enum err err)
{
	if (err != ERR_DENIED)
		buf_clear(&call->why);
	if (err == ERR_AUTH && call->login.is_offered)
		(void)refuse(call, 401, err,
			     "the login has ended; log in again");
	else if (err == ERR_AUTH)
		(void)refuse(call, 401, err,
			     "the Bearer token is missing, wrong or revoked; "
			     "see `murderctl api-token`");
	else if (err == ERR_DENIED)
		(void)refuse(call, 403, err, "");
	else
		(void)refuse(
			call, 503, ERR_UNAVAILABLE,
			"this node cannot reach a majority of the cluster, "
			"or has not caught up, so it cannot check logins "
			"or tokens; try another node, or see the status "
			"page; `murderctl status` also says what to do");
}

static void ended(struct flow *flow)
{
	struct api_call *call = flow->owner;

	if (call->link)
		refuse_token(call, flow->err);
	list_remove(&call->entry);
	call->api->call_count--;
	api_result_fini(&call->result);
	api_login_fini(&call->login);
	json_decref(call->args);
	secret_fini(&call->body);
	buf_fini(&call->allow);
	buf_fini(&call->name);
	buf_fini(&call->domain);
	buf_fini(&call->why);
	arena_fini(&call->arena);
	mem_free(call);
}

/* ---- the connection ---- */

static struct api_call *call_of(void *owner)
{
	return ((struct monitor_link *)owner)->abandon_arg;
}

static void body_ended(struct api_call *call, enum err err)
{
	call->awaits_body = false;
	flow_resume(&call->flow, err);
}

static void on_closed(void *arg)
{
	struct api_call *call = arg;

	call->link = NULL;
	if (call->awaits_body)
		body_ended(call, ERR_CLOSED);
	else if (call->login.attempt)
		api_login_abandon(&call->login);
	else if (call->sink.call && (!(call->route->flags & API_OUTLIVES) ||
				     json_object_get(call->args, "dry")))
		admin_hang_up(call->sink.call);
}

static void on_head(void *owner, const struct http_request *request)
{
	struct monitor_link *link = owner;
	struct node *node = link->monitor->node;
	struct api *api = node->server->api;
	struct api_call *call = mem_zalloc(1, sizeof(*call));

	call->api = api;
	call->link = link;
	call->request = request;
	call->args = json_object();
	admin_audit_init(&call->client, node, "api", ++api->serial,
			 io_stream_peer(link->stream));
	list_append(&api->calls, &call->entry);
	api->call_count++;
	link->abandon = on_closed;
	link->abandon_arg = call;
	flow_init(&call->flow, node, node->main, call);
	flow_start(&call->flow, &table, ended);
}

static void on_data(void *owner, struct slice data)
{
	buf_add_slice(&call_of(owner)->body, data);
}

static void on_end(void *owner)
{
	body_ended(call_of(owner), ERR_NONE);
}

static void on_failed(void *owner, unsigned status)
{
	struct api_call *call = call_of(owner);

	if (status == 413)
		buf_printf(&call->why, "the body is larger than %u bytes",
			   body_max(call));
	else
		buf_add_str(&call->why, "the body is malformed or incomplete");
	body_ended(call, refuse(call, status,
				status == 413 ? ERR_LIMIT : ERR_SYNTAX, ""));
}

const struct http_exchange_ops api_call_ops = {
	.head = on_head,
	.data = on_data,
	.end = on_end,
	.failed = on_failed,
};
