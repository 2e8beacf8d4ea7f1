/*
 * The HTTP requests of a migration (remote.h).
 */
#include "cmd/dav/remote.h"

#include "base/panic.h"
#include "dav/xml_write.h"

#define TIMEOUT_MS 300000
#define REDIRECTS_MAX 5

/* Cyrus uses CY in ACLs, but declares it only if the request has. */
#define PREFIXES XML_PREFIXES " xmlns:CY=\"" NS_CYRUS "\""

/* "https://host:port" of a valid URL. */
static struct slice origin_of(const char *url)
{
	size_t scheme = strcspn(url, "/") + 2;

	return slice_of(url, scheme + strcspn(url + scheme, "/?#"));
}

const char *remote_url(struct remote *remote, const char *path)
{
	return arena_printf(remote->arena, "%.*s%s",
			    SLICE_FMT(origin_of(remote->url)), path);
}

static struct io_http_request request_for(struct remote *remote,
					  const char *path)
{
	return (struct io_http_request){
		.url = remote_url(remote, path),
		.headers = { { "Authorize-As", remote->acts_for } },
		.user = remote->login,
		.password = remote->password,
		.ca = remote->ca,
		.timeout_ms = TIMEOUT_MS,
		.body_max = DAV_RESOURCE_MAX,
	};
}

static void follow(struct remote *remote, struct io_http_request *request,
		   struct io_http_response *response_r)
{
	struct slice root = slice_str(remote_url(remote, "/"));

	for (unsigned count = 0;; count++) {
		io_http_wait(remote->http, request, response_r);
		if (count == REDIRECTS_MAX ||
		    !slice_has_prefix_nocase(slice_str(response_r->location),
					     root))
			return;
		request->url =
			arena_printf(remote->arena, "%s", response_r->location);
		buf_fini(&response_r->body);
	}
}

const struct xml_node *remote_find(struct remote *remote, const char *path,
				   bool members, const char *props)
{
	struct io_http_request request = request_for(remote, path);
	const struct xml_node *root = NULL;
	struct io_http_response response;
	const char *why = response.why;

	request.method = "PROPFIND";
	request.content_type = "application/xml; charset=utf-8";
	request.headers[1] =
		(struct io_http_header){ "Depth", members ? "1" : "0" };
	request.body_max = XML_TREE_MAX;
	props = props ? arena_printf(remote->arena, "<D:prop>%s</D:prop>",
				     props)
		      : "<D:allprop/>";
	request.body = slice_str(arena_printf(
		remote->arena,
		XML_PROLOG "<D:propfind" PREFIXES ">%s</D:propfind>", props));
	follow(remote, &request, &response);
	remote->status = response.status;
	if (response.status == 207)
		root = multistatus_parse(remote->arena,
					 buf_slice(&response.body), &why);
	else if (response.status == 401 && remote->acts_for)
		why = "the login is refused; a single Cyrus server needs the "
		      "settings in docs/calendar-migration.md";
	else if (response.status == 401)
		why = "the login is refused";
	else if (*response.location)
		why = arena_printf(remote->arena, "it redirects to %s",
				   response.location);
	if (!root)
		remote->why = arena_printf(remote->arena, "cannot read %s: %s",
					   request.url, why);
	buf_fini(&response.body);
	return root;
}

const struct xml_node *remote_describe(struct remote *remote, const char *path,
				       const char *props)
{
	const struct xml_node *root = remote_find(remote, path, false, props);
	const struct xml_node *response = xml_child(root, NS_DAV, "response");

	if (xml_child(response, NS_DAV, "propstat"))
		return response;
	if (root)
		remote->why = arena_printf(
			remote->arena,
			"cannot read %s: the response has no properties",
			remote_url(remote, path));
	return NULL;
}

/* A server may add or omit its default domain. */
static bool is_same_user(struct slice a, struct slice b)
{
	return slice_eq_nocase(slice_cut(&a, '@'), slice_cut(&b, '@')) &&
	       (a.len == 0 || b.len == 0 || slice_eq_nocase(a, b));
}

/* A server that ignores Authorize-As shows the proxy user's own data. */
static bool check_principal(struct remote *remote, struct slice name)
{
	if (!remote->acts_for ||
	    slice_eq_nocase(name, slice_str(remote->acts_for)) ||
	    (is_same_user(name, slice_str(remote->acts_for)) &&
	     !is_same_user(name, slice_str(remote->login))))
		return true;
	remote->why = arena_printf(
		remote->arena, "%s does not let %s act for %s; use --passwords",
		remote->url, remote->login, remote->acts_for);
	return false;
}

bool remote_principal(struct remote *remote, struct dav_href *principal_r)
{
	const char *const paths[] = { remote->url + origin_of(remote->url).len,
				      "/.well-known/caldav",
				      "/.well-known/carddav" };
	const char *first = NULL;

	for (size_t i = 0; i < ARRAY_LEN(paths); i++) {
		const struct xml_node *response = remote_describe(
			remote, paths[i], "<D:current-user-principal/>");

		*principal_r = multistatus_href(
			remote->arena,
			multistatus_prop(response, NS_DAV,
					 "current-user-principal"));
		if (principal_r->name.len > 0)
			return check_principal(remote, principal_r->name);
		if (remote->status == 401 ||
		    (remote->status == 500 && remote->acts_for))
			return false;
		if (!first)
			first = response ? "the URL of --dav leads to no "
					   "principal"
					 : remote->why;
	}
	remote->why = first;
	return false;
}

void remote_get(struct remote *remote, const struct dav_href *hrefs,
		size_t count, struct io_http_call *calls)
{
	struct io_http_request requests[REMOTE_GETS_MAX] = { 0 };

	MUST(count <= REMOTE_GETS_MAX);
	for (size_t i = 0; i < count; i++)
		requests[i] = request_for(remote, hrefs[i].path);
	io_http_wait_all(remote->http, requests, count, calls);
}
