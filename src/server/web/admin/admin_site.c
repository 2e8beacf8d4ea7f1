/*
 * Serves the files of the administrator's page (admin_site.h).
 */
#include "server/web/admin/admin_site.h"

#include "node/core/node.h"
#include "server/web/factor/factor_request.h"
#include "server/web/monitor/access.h"
#include "server/web/monitor/readiness.h"
#include "server/web/page/page_files.h"

#define ROOT "/admin"

#define POLICY                                                      \
	"default-src 'none'; script-src 'self'; style-src 'self'; " \
	"connect-src 'self'; img-src data:; base-uri 'none'; "      \
	"form-action 'none'; frame-ancestors 'none'; "              \
	"require-trusted-types-for 'script'"

#define HTML "text/html; charset=utf-8"
#define SCRIPT "text/javascript; charset=utf-8"

static const struct file {
	const char *path;
	const char *type;
	const unsigned char *text; /* NULL: the node's state */
} files[] = {
	{ ROOT, HTML, admin_site_file_html },
	{ ROOT "/", HTML, admin_site_file_html },
	{ ROOT "/state", "application/json", NULL },
	{ ROOT "/admin.css", "text/css; charset=utf-8", admin_site_file_css },
	{ ROOT "/admin.js", SCRIPT, admin_site_file_js },
	{ ROOT "/modules/accounts.js", SCRIPT, admin_site_file_accounts },
	{ ROOT "/modules/api.js", SCRIPT, admin_site_file_api },
	{ ROOT "/modules/certificate.js", SCRIPT, admin_site_file_certificate },
	{ ROOT "/modules/clicks.js", SCRIPT, page_files_file_clicks },
	{ ROOT "/modules/cluster.js", SCRIPT, admin_site_file_cluster },
	{ ROOT "/modules/dns.js", SCRIPT, admin_site_file_dns },
	{ ROOT "/modules/ending.js", SCRIPT, page_files_file_ending },
	{ ROOT "/modules/erasures.js", SCRIPT, admin_site_file_erasures },
	{ ROOT "/modules/helpdesk.js", SCRIPT, admin_site_file_helpdesk },
	{ ROOT "/modules/history.js", SCRIPT, admin_site_file_history },
	{ ROOT "/modules/lock.js", SCRIPT, admin_site_file_lock },
	{ ROOT "/modules/own_login.js", SCRIPT, admin_site_file_own_login },
	{ ROOT "/modules/queue.js", SCRIPT, admin_site_file_queue },
	{ ROOT "/modules/server.js", SCRIPT, page_files_file_server },
	{ ROOT "/modules/two_factor.js", SCRIPT,
	  factor_request_file_two_factor },
	{ ROOT "/modules/ui.js", SCRIPT, admin_site_file_ui },
	{ ROOT "/modules/users.js", SCRIPT, admin_site_file_users },
	{ ROOT "/modules/words.js", SCRIPT, admin_site_file_words },
};

static const struct file *find_file(struct slice path)
{
	for (size_t i = 0; i < ARRAY_LEN(files); i++)
		if (slice_eq(path, slice_str(files[i].path)))
			return &files[i];
	return NULL;
}

/* A browser cannot use a socket, or a listener that expects a PROXY header. */
static void add_status_pages(const struct settings_listen *listen,
			     struct buf *out)
{
	const char *comma = "";

	for (unsigned i = 0; i < listen->count; i++) {
		const char *colon = strrchr(listen->addresses[i], ':');
		uint64_t port;

		if (!colon || (listen->options[i] & SETTINGS_PROXY_PROTOCOL) ||
		    !slice_to_u64(slice_str(colon + 1), UINT16_MAX, &port))
			continue;
		buf_printf(out, "%s{\"port\":%u,\"tls\":%s}", comma,
			   (unsigned)port,
			   listen->options[i] & SETTINGS_TLS ? "true"
							     : "false");
		comma = ",";
	}
}

/* It needs no login, as there is none without a majority. */
static void add_state(const struct node *node, struct buf *out)
{
	if (!node->serving || node->stopping ||
	    !readiness_lacks_majority(node)) {
		buf_add_str(out, "{}");
		return;
	}
	buf_add_str(out, "{\"no_majority\":true,\"status_pages\":[");
	add_status_pages(&node->settings->monitor, out);
	buf_add_str(out, "]}");
}

static void send_file(struct monitor_link *link, const struct file *file)
{
	const struct http_field fields[] = {
		{ SLICE_LIT("Content-Security-Policy"), SLICE_LIT(POLICY) },
		{ SLICE_LIT("X-Content-Type-Options"), SLICE_LIT("nosniff") },
		{ SLICE_LIT("Referrer-Policy"), SLICE_LIT("no-referrer") },
		{ SLICE_LIT("Cross-Origin-Opener-Policy"),
		  SLICE_LIT("same-origin") },
	};
	struct http_response response = {
		.status = 200,
		.fields = fields,
		.field_count = ARRAY_LEN(fields),
		.type = file->type,
	};
	struct buf state = { 0 };

	if (!file->text)
		add_state(link->monitor->node, &state);
	response.body = file->text ? slice_str((const char *)file->text)
				   : buf_slice(&state);
	monitor_link_respond(link, &response);
	buf_fini(&state);
}

static void refuse_method(struct monitor_link *link)
{
	const struct http_field allow = { SLICE_LIT("Allow"),
					  SLICE_LIT("GET, HEAD") };
	const struct http_response response = { .status = 405,
						.fields = &allow,
						.field_count = 1 };

	monitor_link_respond(link, &response);
}

/* Without encryption there is no form, so that no password is typed. */
static void on_head(void *owner, const struct http_request *request)
{
	struct monitor_link *link = owner;
	const struct file *file = find_file(request->path);
	struct io_addr client;

	if (!file)
		monitor_link_respond_text(link, 404, "Not found.\n");
	else if (!slice_eq(request->method, SLICE_LIT("GET")) &&
		 !slice_eq(request->method, SLICE_LIT("HEAD")))
		refuse_method(link);
	else if (!link->monitor->node->settings->admin_page)
		monitor_link_respond_text(
			link, 404,
			"This page is turned off. Set "
			"admin_page = true in murderd.conf.\n");
	else if (!access_takes_secrets(link, request, &client))
		monitor_link_respond_text(
			link, 403,
			"This page needs a login, and the connection is not "
			"encrypted. Use listen.apis, or open it as "
			"http://localhost through an SSH tunnel.\n");
	else
		send_file(link, file);
}

static bool has_path(struct http_host *host unused_arg, struct slice path)
{
	return find_file(path) != NULL;
}

static const struct http_exchange_ops requests = { .head = on_head };
static const struct http_service_ops ops = { .http = &requests,
					     .open = monitor_link_of };

const struct http_service admin_site = { .ops = &ops, .has = has_path };
