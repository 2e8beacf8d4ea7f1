/*
 * Reads the requests of autoconfig.h, and chooses their documents.
 */
#include "server/web/autoconfig/autoconfig.h"

#include "base/mem.h"
#include "base/text/percent.h"
#include "cluster/directory/mailboxes/name_rules.h"
#include "io/pool.h"
#include "io/sandbox/sandbox.h"
#include "node/core/node.h"
#include "server/web/autoconfig/discover_job.h"
#include "server/web/autoconfig/documents.h"

#define XML_TYPE "text/xml; charset=utf-8"
#define OUTLOOK_PATH "/autodiscover/autodiscover.xml"
#define POINTER_PATH "/autodiscover/autodiscover.json"

/* All requests together get the share of one user at the pool. */
#define POOL_SHARE (UINT64_C(1) << 63)

/* UTF-8 can be longer than the UTF-16 of a request. */
#define DISCOVERED_MAX ((size_t)2 * HTTP_PAGE_BODY_MAX)

struct query {
	const struct settings *settings;
	const struct http_request *request;
	struct slice body;
	struct slice discovered; /* the result of the job */
	struct arena arena;
	struct autoconfig_account account;
	struct buf *out;
};

static unsigned refuse(struct query *query, unsigned status, const char *why)
{
	buf_printf(query->out, "%s\n", why);
	return status;
}

/* A '+' stays, as addresses have no spaces. A bad escape stays too. */
static struct slice parameter(struct query *query, const char *name)
{
	for (struct slice rest = query->request->query; rest.len > 0;) {
		struct slice value = slice_cut(&rest, '&');
		struct buf plain = { 0 };

		if (!slice_eq_nocase(slice_cut(&value, '='), slice_str(name)))
			continue;
		if (percent_decode(value, &plain))
			value = arena_slice(&query->arena, buf_slice(&plain));
		buf_fini(&plain);
		return value;
	}
	return SLICE_NONE;
}

/* False: it is no address, and the reason is in the output. */
static bool set_address(struct query *query, struct slice address)
{
	struct autoconfig_account *account = &query->account;
	struct slice local;

	buf_add_str(query->out, "The mail address ");
	if (name_rules_user(address, query->out))
		return false;
	names_split_user(address, &local, &account->domain);
	if (account->domain.len == 0) {
		buf_add_str(query->out, "has no domain");
		return false;
	}
	buf_clear(query->out);
	account->address = address;
	account->login = account->logs_in_with_address ? address : local;
	if (!query->settings->autoconfig_name)
		account->provider = account->domain;
	return true;
}

static bool set_optional_address(struct query *query)
{
	struct slice address = parameter(query, "emailaddress");

	return address.len == 0 || set_address(query, address);
}

/* ---- the paths: each returns the status ---- */

static unsigned thunderbird(struct query *query)
{
	if (!set_optional_address(query))
		return refuse(query, 400, ".");
	autoconfig_write_thunderbird(&query->account, query->out);
	return 200;
}

static unsigned apple(struct query *query)
{
	if (!set_optional_address(query))
		return refuse(query, 400, ".");
	autoconfig_write_apple(&query->account, query->out);
	return 200;
}

static bool take_discovered(void *arg, struct slice result)
{
	struct query *query = arg;

	query->discovered = arena_slice(&query->arena, result);
	return result.len > 0 && result.data[0] <= DISCOVER_OUTLOOK;
}

static unsigned outlook(struct query *query)
{
	const struct sandbox_call call = { .kind = &autoconfig_discover_job,
					   .input = query->body,
					   .result_max = DISCOVERED_MAX,
					   .take = take_discovered,
					   .arg = query };
	enum err err = sandbox_run(&call);

	if (err)
		return refuse(query, err == ERR_CANNOT ? 500 : 503,
			      "The server could not read the request.");
	if (query->discovered.data[0] == DISCOVER_MALFORMED)
		return refuse(query, 400, "The body is not valid XML.");
	if (query->discovered.data[0] == DISCOVER_OTHER_SCHEMA)
		return refuse(query, 404,
			      "Only Outlook's request schema is supported, not "
			      "ActiveSync.");
	if (!set_address(query, slice_from(query->discovered, 1)))
		return refuse(query, 400, ".");
	autoconfig_write_outlook(&query->account, query->out);
	return 200;
}

/* Newer releases of Outlook first ask where the XML is. */
static unsigned outlook_pointer(struct query *query)
{
	const struct autoconfig_server *web =
		autoconfig_find(&query->account.servers, AUTOCONFIG_HTTPS);

	if (!slice_eq_nocase(parameter(query, "Protocol"),
			     SLICE_LIT("AutodiscoverV1")))
		return refuse(query, 404,
			      "The only protocol is AutodiscoverV1.");
	if (!web)
		return refuse(query, 404,
			      "autoconfig.servers has no https URL.");
	buf_printf(query->out,
		   "{\"Protocol\":\"AutodiscoverV1\","
		   "\"Url\":\"https://%.*s:%u" OUTLOOK_PATH "\"}\n",
		   SLICE_FMT(web->host), web->port);
	return 200;
}

static const struct page {
	const char *path;
	bool is_post;
	const char *type;
	unsigned (*write)(struct query *query);
} pages[] = {
	{ "/mail/config-v1.1.xml", false, XML_TYPE, thunderbird },
	{ "/.well-known/autoconfig/mail/config-v1.1.xml", false, XML_TYPE,
	  thunderbird },
	{ OUTLOOK_PATH, true, XML_TYPE, outlook },
	{ POINTER_PATH, false, "application/json", outlook_pointer },
	{ "/mail.mobileconfig", false, "application/x-apple-aspen-config",
	  apple },
};

/* Clients spell Outlook's paths in any case, and may append the address. */
static const struct page *find_page(const struct settings *settings,
				    struct slice path)
{
	if (settings->autoconfig_servers.count == 0)
		return NULL;
	if (slice_has_prefix_nocase(path, SLICE_LIT(POINTER_PATH "/v1.0/")))
		path = SLICE_LIT(POINTER_PATH);
	for (size_t i = 0; i < ARRAY_LEN(pages); i++)
		if (slice_eq_nocase(path, slice_str(pages[i].path)))
			return &pages[i];
	return NULL;
}

static bool takes_method(const struct page *page, struct slice method)
{
	if (page->is_post)
		return slice_eq(method, SLICE_LIT("POST"));
	return slice_eq(method, SLICE_LIT("GET")) ||
	       slice_eq(method, SLICE_LIT("HEAD"));
}

struct http_response autoconfig_answer(const struct settings *settings,
				       const struct http_request *request,
				       struct slice body, struct buf *out)
{
	const struct page *page = find_page(settings, request->path);
	struct query query = { settings, request, body, .out = out };
	struct autoconfig_account *account = &query.account;
	struct http_response response = { .status = page ? 405 : 404 };

	if (!page || !takes_method(page, request->method))
		return response;
	account->servers = autoconfig_servers(settings);
	account->logs_in_with_address =
		settings->autoconfig_login == AUTOCONFIG_LOGIN_ADDRESS;
	account->provider = settings->autoconfig_name
				    ? slice_str(settings->autoconfig_name)
				    : account->servers.at->host;
	response.status = page->write(&query);
	response.type = response.status == 200 ? page->type : NULL;
	response.body = buf_slice(out);
	arena_fini(&query.arena);
	return response;
}

/* ---- the service ---- */

static bool has_path(struct http_host *host, struct slice path)
{
	return find_page(http_link_settings(host), path) != NULL;
}

struct visit {
	struct http_page_request *request;
	const struct settings *settings;
	struct executor *home;
	struct task task;
	struct http_response response;
	struct buf body;
};

static void respond(struct task *task)
{
	struct visit *visit = container_of(task, struct visit, task);
	const struct page *page =
		find_page(visit->settings, visit->request->http->path);
	const struct http_field fields[] = {
		{ SLICE_LIT("X-Content-Type-Options"), SLICE_LIT("nosniff") },
		{ SLICE_LIT("Allow"),
		  slice_str(page && page->is_post ? "POST" : "GET, HEAD") },
	};
	struct http_response response = visit->response;

	response.fields = fields;
	response.field_count = ARRAY_LEN(fields);
	http_page_respond(visit->request, &response);
	buf_fini(&visit->body);
	mem_free(visit);
}

static void answer(struct task *task)
{
	struct visit *visit = container_of(task, struct visit, task);

	visit->response =
		autoconfig_answer(visit->settings, visit->request->http,
				  visit->request->body, &visit->body);
	task_post(visit->home, task, respond);
}

static void serve(struct http_page_request *request)
{
	const struct server_loop *loop = request->gate->dialog->head.loop;
	struct visit *visit = mem_zalloc(1, sizeof(*visit));

	visit->request = request;
	visit->settings = loop->node->settings;
	visit->home = loop->executor;
	io_pool_post_bulk(loop->node->pool, POOL_SHARE, &visit->task, answer);
}

const struct http_page autoconfig_page = HTTP_PAGE(has_path, serve);
