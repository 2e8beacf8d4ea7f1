/*
 * Paths, queries and CORS (route.h).
 */
#include "jmap/route.h"

#include "base/text/ascii.h"
#include "base/text/json.h"
#include "base/text/percent.h"
#include "http/sender.h"

bool jmap_has_path(struct slice path)
{
	return slice_has_prefix(path, SLICE_LIT(JMAP_ROOT)) ||
	       slice_eq(path, SLICE_LIT("/jmap")) ||
	       slice_has_prefix(path, SLICE_LIT(JMAP_WELL_KNOWN));
}

/* A stray "%" stands for itself: some clients fill templates in unescaped. */
static struct slice decoded(struct slice text, struct arena *arena)
{
	struct buf out = { 0 };

	if (percent_decode(text, &out))
		text = buf_slice(&out);
	text = arena_slice(arena, text);
	buf_fini(&out);
	return text;
}

static struct slice parameter(struct slice query, const char *name,
			      struct arena *arena)
{
	while (query.len > 0) {
		struct slice value = slice_cut(&query, '&');

		if (slice_eq(slice_cut(&value, '='), slice_str(name)))
			return decoded(value, arena);
	}
	return SLICE_NONE;
}

static struct slice field(const struct http_request *request, const char *name,
			  struct arena *arena)
{
	struct slice value;

	(void)http_request_field(request, name, &value);
	return arena_slice(arena, value);
}

static enum jmap_endpoint endpoint_of(struct slice *path)
{
	static const char *const names[] = {
		[JMAP_SESSION] = "session", [JMAP_API] = "api",
		[JMAP_UPLOAD] = "upload",   [JMAP_DOWNLOAD] = "download",
		[JMAP_EVENTS] = "events",
	};
	struct slice name;

	(void)slice_cut_end(path, '/');
	if (slice_eq(*path, SLICE_LIT(JMAP_WELL_KNOWN)) ||
	    slice_eq(*path, SLICE_LIT("/jmap")))
		return JMAP_SESSION;
	if (!slice_cut_prefix(path, SLICE_LIT(JMAP_ROOT)))
		return JMAP_NOWHERE;
	name = slice_cut(path, '/');
	for (unsigned i = JMAP_SESSION; i < ARRAY_LEN(names); i++)
		if (slice_eq(name, slice_str(names[i])) &&
		    (path->len > 0) == (i == JMAP_UPLOAD || i == JMAP_DOWNLOAD))
			return (enum jmap_endpoint)i;
	return JMAP_NOWHERE;
}

struct jmap_route jmap_route_of(const struct http_request *request,
				struct arena *arena)
{
	struct slice path = request->path, query = request->query;
	struct jmap_route route = { .endpoint = endpoint_of(&path) };
	bool posts =
		route.endpoint == JMAP_API || route.endpoint == JMAP_UPLOAD;

	route.head_only = slice_eq(request->method, SLICE_LIT("HEAD"));
	route.allow = posts ? "OPTIONS, POST" : "OPTIONS, GET, HEAD";
	route.allows_method =
		posts ? slice_eq(request->method, SLICE_LIT("POST"))
		      : route.head_only ||
				slice_eq(request->method, SLICE_LIT("GET"));
	route.type = posts ? field(request, "Content-Type", arena)
			   : parameter(query, "type", arena);
	route.account = decoded(slice_cut(&path, '/'), arena);
	route.blob = decoded(slice_cut(&path, '/'), arena);
	route.name = decoded(path, arena);
	route.types = parameter(query, "types", arena);
	route.close_after = parameter(query, "closeafter", arena);
	route.ping = parameter(query, "ping", arena);
	route.range = field(request, "Range", arena);
	route.if_range = field(request, "If-Range", arena);
	route.last_event = field(request, "Last-Event-ID", arena);
	return route;
}

struct slice jmap_base_url(const struct http_request *request, bool has_tls,
			   struct arena *arena)
{
	struct slice host;

	if (http_sender_host(request).len == 0 ||
	    !http_request_field(request, "Host", &host))
		return SLICE_NONE;
	if (!ascii_is_word(host, "/?#@\\\"{}"))
		return SLICE_NONE;
	return slice_str(arena_printf(arena, "http%s://%.*s",
				      has_tls ? "s" : "", SLICE_FMT(host)));
}

/* Browsers do not add a user's stored credentials: none are allowed. */
size_t jmap_cors_fields(const struct http_request *request,
			char *const *origins, size_t count,
			struct http_field *fields_r)
{
	struct slice origin;
	bool allowed = false;
	size_t n = 0;

	if (count == 0)
		return 0;
	fields_r[n++] =
		(struct http_field){ SLICE_LIT("Vary"), SLICE_LIT("Origin") };
	if (!http_request_field(request, "Origin", &origin))
		return n;
	for (size_t i = 0; i < count; i++)
		allowed |= strcmp(origins[i], "*") == 0 ||
			   slice_eq_nocase(origin, slice_str(origins[i]));
	if (!allowed)
		return n;
	fields_r[n++] =
		(struct http_field){ SLICE_LIT("Access-Control-Allow-Origin"),
				     origin };
	if (!slice_eq(request->method, SLICE_LIT("OPTIONS")))
		return n;
	fields_r[n++] =
		(struct http_field){ SLICE_LIT("Access-Control-Allow-Methods"),
				     SLICE_LIT("GET, HEAD, POST") };
	fields_r[n++] = (struct http_field){
		SLICE_LIT("Access-Control-Allow-Headers"),
		SLICE_LIT("Authorization, Content-Type, Accept, Cache-Control, "
			  "Last-Event-ID, X-Requested-With, User-Agent, Range, "
			  "If-Range")
	};
	fields_r[n++] =
		(struct http_field){ SLICE_LIT("Access-Control-Max-Age"),
				     SLICE_LIT("3600") };
	return n;
}

void jmap_add_problem(unsigned status, const char *type, const char *limit,
		      const char *detail, struct buf *out)
{
	struct buf urn = { 0 };

	buf_printf(&urn, "%s%s",
		   type ? "urn:ietf:params:jmap:error:" : "about:blank",
		   type ? type : "");
	json_object_begin(out, NULL);
	json_text(out, "type", buf_slice(&urn));
	json_number(out, "status", status);
	if (limit)
		json_text(out, "limit", slice_str(limit));
	json_text(out, "detail",
		  slice_str(detail ? detail : http_phrase(status)));
	json_object_end(out);
	buf_fini(&urn);
}
