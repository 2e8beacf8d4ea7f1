/*
 * The paths of the account page: constant files, and its actions.
 *
 * Credentials travel only in the body of an action. A browser adds none by
 * itself, so another site cannot act for the user.
 */
#include "server/web/account/account_site.h"

#include "base/mem.h"
#include "server/web/account/account_call.h"
#include "server/admin/backup/fields.h"
#include "server/web/page/page_files.h"

#define ROOT "/account"

#define POLICY                                                      \
	"default-src 'none'; script-src 'self'; style-src 'self'; " \
	"connect-src 'self'; img-src data:; base-uri 'none'; "      \
	"form-action 'none'; frame-ancestors 'none'; "              \
	"require-trusted-types-for 'script'"

static const struct {
	const char *name;
	const char *type;
	const unsigned char *text;
} files[] = {
	{ "", "text/html; charset=utf-8", account_site_file_html },
	{ "account.css", "text/css; charset=utf-8", account_site_file_css },
	{ "account.js", "text/javascript; charset=utf-8",
	  account_site_file_js },
	{ "clicks.js", "text/javascript; charset=utf-8",
	  page_files_file_clicks },
	{ "ending.js", "text/javascript; charset=utf-8",
	  page_files_file_ending },
	{ "server.js", "text/javascript; charset=utf-8",
	  page_files_file_server },
	{ "two-factor.js", "text/javascript; charset=utf-8",
	  factor_request_file_two_factor },
};

/* clang-format off */
static const struct account_action actions[] = {
	{ "state", .table = &account_state },
	{ "sign-in", .table = &account_sign_in },
	{ "sign-out", .table = &account_sign_out },
	{ "overview", .table = &account_overview },
	{ "connections", .table = &account_connections },
	{ "password", .table = &account_change_password },
	{ "two-factor-setup", .table = &account_factor },
	{ "two-factor-on", .table = &account_factor },
	{ "two-factor-renew", .table = &account_factor },
	{ "two-factor-off", .table = &account_factor },
	{ "deleted", .table = &account_deleted },
	{ "restore-messages", .table = &account_restore_messages },
	{ "restore-folder", .table = &account_restore_folder },
	{ "app-passwords", &account_forward, "app-password.list", { NULL } },
	{ "app-password-add", &account_confirm_and_forward, "app-password.add",
	  { "label", "protocols" } },
	{ "app-password-remove", &account_forward, "app-password.remove",
	  { "label" } },
	{ "vacation", &account_forward, "vacation.show", { NULL } },
	{ "vacation-set", &account_forward, "vacation.set",
	  { "subject", "text", "first_day", "last_day", "begins_ms",
	    "ends_ms" } },
	{ "vacation-off", &account_forward, "vacation.off", { NULL } },
	{ "calendar-list", &account_sharing, "calendar.list", { NULL } },
	{ "calendar-share", &account_sharing, "calendar.share",
	  { "name", "identifier", "rights" } },
	{ "calendar-unshare", &account_sharing, "calendar.unshare",
	  { "name", "identifier" } },
	{ "calendar-deleted", &account_sharing, "calendar.deleted",
	  { "name" } },
	{ "calendar-undelete", &account_sharing, "calendar.undelete",
	  { "name", "entry" } },
	{ "addressbook-list", &account_sharing, "addressbook.list", { NULL } },
	{ "addressbook-share", &account_sharing, "addressbook.share",
	  { "name", "identifier", "rights" } },
	{ "addressbook-unshare", &account_sharing, "addressbook.unshare",
	  { "name", "identifier" } },
	{ "addressbook-deleted", &account_sharing, "addressbook.deleted",
	  { "name" } },
	{ "addressbook-undelete", &account_sharing, "addressbook.undelete",
	  { "name", "entry" } },
	{ "calendar-delegates", &account_sharing, "calendar.delegates",
	  { NULL } },
	{ "calendar-delegate", &account_sharing, "calendar.delegate",
	  { "identifier", "rights" } },
	{ "calendar-undelegate", &account_sharing, "calendar.undelegate",
	  { "identifier" } },
	{ "calendar-publish", &account_sharing, "calendar.publish",
	  { "name" } },
	{ "calendar-unpublish", &account_sharing, "calendar.unpublish",
	  { "name" } },
	{ "dav-leave", &account_sharing, "dav.leave",
	  { "kind", "owner", "name", "returns" } },
};
/* clang-format on */

/* ---- responses ---- */

static void respond(struct http_page_request *request, unsigned status,
		    const char *type, struct slice body)
{
	const struct http_field fields[] = {
		{ SLICE_LIT("Content-Security-Policy"), SLICE_LIT(POLICY) },
		{ SLICE_LIT("X-Content-Type-Options"), SLICE_LIT("nosniff") },
		{ SLICE_LIT("Referrer-Policy"), SLICE_LIT("no-referrer") },
		{ SLICE_LIT("Cross-Origin-Opener-Policy"),
		  SLICE_LIT("same-origin") },
	};
	const struct http_response response = {
		.status = status,
		.fields = fields,
		.field_count = ARRAY_LEN(fields),
		.type = type,
		.body = body,
	};

	http_page_respond(request, &response);
}

static void refuse(struct http_page_request *request, unsigned status,
		   const char *why)
{
	respond(request, status, NULL, slice_str(why));
}

static void respond_failure(struct account_call *call)
{
	struct http_page_request *request = call->request;
	enum err err = call->flow.err;

	if (call->flow.unknown)
		refuse(request, 500,
		       "The server cannot tell whether this was done. Check "
		       "before you try again.");
	else if (call->status)
		refuse(request, call->status, buf_cstr(&call->why));
	else if (err == ERR_EXPIRED || err == ERR_AUTH || err == ERR_DENIED ||
		 err == ERR_NONEXISTENT_PARENT)
		refuse(request, 401, "Your session has ended. Sign in again.");
	else if (err == ERR_LOCKED)
		refuse(request, 429,
		       "Too many failed logins. Try again later.");
	else if (err == ERR_CANNOT && call->login.why)
		refuse(request, 403, call->login.why);
	else
		refuse(request, 503,
		       "The server cannot do this now. Try again later.");
}

/* Frees an object whose strings may be passwords. */
static void wipe(json_t *object)
{
	FIELD_EACH_KEY (object, it) {
		const json_t *text = json_object_iter_value(it);

		if (json_is_string(text))
			secret_wipe((void *)(uintptr_t)json_string_value(text),
				    json_string_length(text));
	}
	json_decref(object);
}

static void finish(struct flow *flow)
{
	struct account_call *call = flow->owner;
	struct buf text = { 0 };

	if (call->result)
		field_dump(call->result, &text);
	else
		buf_add_str(&text, "{}");
	if (flow->err)
		respond_failure(call);
	else
		respond(call->request, 200, "application/json",
			buf_slice(&text));
	secret_fini(&text);
	wipe(call->input);
	wipe(call->result);
	json_decref(call->answer);
	json_decref(call->chosen);
	factor_request_fini(&call->factor);
	buf_fini(&call->proof.name);
	buf_fini(&call->user);
	buf_fini(&call->why);
	secret_wipe(&call->keys, sizeof(call->keys));
	mem_free(call);
}

/* ---- requests ---- */

/*
 * Another site must not make a browser guess passwords either. It cannot send
 * JSON without a preflight request, which is refused.
 */
static bool is_from_page(const struct http_request *http)
{
	struct slice site;
	struct slice type;

	if (http_request_field(http, "Sec-Fetch-Site", &site) &&
	    !slice_eq(site, SLICE_LIT("same-origin")))
		return false;
	return slice_eq(http->method, SLICE_LIT("POST")) &&
	       http_request_field(http, "Content-Type", &type) &&
	       slice_eq_nocase(slice_trim(slice_cut(&type, ';')),
			       SLICE_LIT("application/json"));
}

static bool needs_session(const struct account_action *action)
{
	return action->table != &account_state &&
	       action->table != &account_sign_in;
}

static void start(struct http_page_request *request,
		  const struct account_action *action)
{
	struct server_loop *loop = request->gate->dialog->head.loop;
	json_t *input =
		json_loadb((const char *)request->body.data, request->body.len,
			   JSON_REJECT_DUPLICATES, NULL);

	if (!is_from_page(request->http)) {
		refuse(request, 403, "Only the account page may send this.");
	} else if (!json_is_object(input)) {
		refuse(request, 400, "The request is not a valid JSON object.");
	} else {
		struct account_call *call = mem_zalloc(1, sizeof(*call));

		call->request = request;
		call->action = action;
		call->input = input;
		flow_init(&call->flow, loop->node, loop->io, call);
		flow_start(&call->flow,
			   needs_session(action) ? &account_with_session
						 : action->table,
			   finish);
		return;
	}
	wipe(input);
}

static bool has_path(struct http_host *host, struct slice path)
{
	return http_link_settings(host)->account_page &&
	       (slice_eq(path, SLICE_LIT(ROOT)) ||
		slice_has_prefix(path, SLICE_LIT(ROOT "/")));
}

static void serve(struct http_page_request *request)
{
	const struct http_request *http = request->http;
	struct slice name = slice_from(http->path, strlen(ROOT));
	bool reads = slice_eq(http->method, SLICE_LIT("GET")) ||
		     slice_eq(http->method, SLICE_LIT("HEAD"));

	(void)slice_cut(&name, '/');
	if (!request->is_private) {
		refuse(request, 403, HTTP_NOT_ENCRYPTED);
		return;
	}
	for (size_t i = 0; reads && i < ARRAY_LEN(files); i++) {
		if (slice_eq(name, slice_str(files[i].name))) {
			respond(request, 200, files[i].type,
				slice_str((const char *)files[i].text));
			return;
		}
	}
	for (size_t i = 0; i < ARRAY_LEN(actions); i++) {
		if (slice_eq(name, slice_str(actions[i].name))) {
			start(request, &actions[i]);
			return;
		}
	}
	refuse(request, 404, "");
}

const struct http_page account_page = HTTP_PAGE(has_path, serve);
