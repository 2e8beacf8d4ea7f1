/*
 * Reads the requests of autoconfig.h, and chooses their documents.
 */
#include "server/web/autoconfig/autoconfig.h"

#include "cluster/directory/mailboxes/name_rules.h"
#include "dav/xml.h"
#include "node/core/node.h"
#include "server/web/autoconfig/documents.h"

#define XML_TYPE "text/xml; charset=utf-8"
#define OUTLOOK_PATH "/autodiscover/autodiscover.xml"
#define POINTER_PATH "/autodiscover/autodiscover.json"

struct query {
	const struct settings *settings;
	const struct http_request *request;
	struct slice body;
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
		if (http_percent_decode(value, &plain))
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

static unsigned outlook(struct query *query)
{
	struct xml_parser *parser = xml_parser_new(&query->arena);
	const struct xml_node *node = xml_parser_feed(parser, query->body)
					      ? xml_parser_end(parser)
					      : NULL;

	xml_parser_free(&parser);
	if (!node)
		return refuse(query, 400, "The body is not valid XML.");
	node = xml_child(node, NS_OUTLOOK_REQUEST, "Request");
	if (!node)
		return refuse(query, 404,
			      "Only Outlook's request schema is supported, not "
			      "ActiveSync.");
	node = xml_child(node, NS_OUTLOOK_REQUEST, "EMailAddress");
	if (!set_address(query, node ? slice_trim(node->text) : SLICE_NONE))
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

static void serve(struct http_page_request *request)
{
	const struct settings *settings =
		request->gate->dialog->head.loop->node->settings;
	const struct page *page = find_page(settings, request->http->path);
	const struct http_field fields[] = {
		{ SLICE_LIT("X-Content-Type-Options"), SLICE_LIT("nosniff") },
		{ SLICE_LIT("Allow"),
		  slice_str(page && page->is_post ? "POST" : "GET, HEAD") },
	};
	struct buf body = { 0 };
	struct http_response response = autoconfig_answer(
		settings, request->http, request->body, &body);

	response.fields = fields;
	response.field_count = ARRAY_LEN(fields);
	http_page_respond(request, &response);
	buf_fini(&body);
}

const struct http_page autoconfig_page = HTTP_PAGE(has_path, serve);
