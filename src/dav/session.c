/*
 * Takes each request through its login and its body to its method (session.h).
 *
 * No DAV body is read before the login has succeeded.
 */
#include "dav/session.h"

#include "base/mem.h"
#include "base/panic.h"
#include "dav/request.h"
#include "dav/scheduling.h"
#include "dav/sharing.h"

#define COMPLIANCE                                                             \
	"1, 3, access-control, calendar-access, addressbook, extended-mkcol, " \
	"calendarserver-sharing, calendar-proxy"
#define METHODS                                                              \
	"OPTIONS, GET, HEAD, PUT, DELETE, COPY, MOVE, PROPFIND, PROPPATCH, " \
	"MKCOL, MKCALENDAR, REPORT, ACL, POST"

struct dav_session {
	struct dav_port *port;
	struct http_exchange *exchange;
	struct dav_request *request; /* NULL: none is under way */
};

const char *dav_method_name(enum dav_method method)
{
	static const char *const names[] = {
#define X(name) #name,
		DAV_METHOD_TABLE(X)
#undef X
	};

	return names[method];
}

bool dav_ask_writes(enum dav_ask_kind kind)
{
	static const bool table[] = {
#define X(name, writes) writes,
		DAV_ASK_TABLE(X)
#undef X
	};

	return table[kind];
}

/* ---- the end of a request ---- */

static void free_request(struct dav_session *session)
{
	struct dav_request *request = session->request;

	session->request = NULL;
	xml_parser_free(&request->parser);
	if (request->wanted.join)
		buf_fini(request->wanted.join);
	arena_fini(&request->arena);
	arena_fini(&request->page);
	arena_fini(&request->names);
	buf_fini(&request->data);
	buf_fini(&request->body);
	buf_fini(&request->cursor);
	buf_fini(&request->after_data);
	mem_free(request);
}

/* After each call that may have run steps. */
static void settle(struct dav_session *session)
{
	struct dav_request *request = session->request;

	if (!request || request->busy)
		return;
	if (request->ending && !request->finished)
		dav_refuse(request, 503, "The connection is being closed.");
	if (request->finished)
		free_request(session);
}

/* ---- methods ---- */

static void options(struct dav_request *request)
{
	dav_add_field(request, "DAV",
		      request->selection.scheduling
			      ? SLICE_LIT(COMPLIANCE ", calendar-auto-schedule")
			      : SLICE_LIT(COMPLIANCE));
	dav_add_field(request, "Allow", SLICE_LIT(METHODS));
	dav_reply(request, 200, NULL);
}

static void not_implemented(struct dav_request *request)
{
	dav_add_field(request, "Allow", SLICE_LIT(METHODS));
	dav_refuse(request, 405, NULL);
}

static const struct {
	dav_step *run;
	bool takes_xml;
	bool writes;
} methods[DAV_METHODS] = {
	[DAV_OPTIONS] = { options, false, false },
	[DAV_GET] = { dav_get, false, false },
	[DAV_HEAD] = { dav_get, false, false },
	[DAV_PUT] = { dav_put, false, true },
	[DAV_DELETE] = { dav_delete, false, true },
	[DAV_COPY] = { dav_copy, false, true },
	[DAV_MOVE] = { dav_copy, false, true },
	[DAV_PROPFIND] = { dav_propfind, true, false },
	[DAV_PROPPATCH] = { dav_proppatch, true, true },
	[DAV_MKCOL] = { dav_mkcol, true, true },
	[DAV_MKCALENDAR] = { dav_mkcol, true, true },
	[DAV_REPORT] = { dav_report, true, false },
	[DAV_ACL] = { dav_acl, true, true },
	[DAV_POST] = { dav_share, true, true },
	[DAV_OTHER] = { not_implemented, false, false },
};

/* ---- the body ---- */

static bool is_for_outbox(const struct dav_request *request,
			  enum dav_method method)
{
	return request->method == method &&
	       dav_url_is(&request->url, DAV_OUTBOX);
}

static void refuse_xml(struct dav_request *request)
{
	struct slice type = dav_field(request, "Content-Type");
	bool too_large;
	const char *why = xml_parser_fault(request->parser, &too_large);

	type = slice_trim(slice_cut(&type, ';'));
	if (too_large)
		dav_refuse(request, 413, why);
	else if (request->method == DAV_MKCOL &&
		 !slice_has_suffix(type, SLICE_LIT("/xml")))
		dav_refuse(request, 415, why);
	else
		dav_refuse(request, 400, why);
}

static void on_data(void *owner, struct slice data)
{
	struct dav_request *request = ((struct dav_session *)owner)->request;

	if (request->method == DAV_PUT || is_for_outbox(request, DAV_POST)) {
		buf_add_slice(&request->data, data);
		return;
	}
	if (!request->parser)
		request->parser = xml_parser_new(&request->arena);
	if (!xml_parser_feed(request->parser, data))
		refuse_xml(request);
	settle(owner);
}

static void run_with_body(struct dav_request *request)
{
	if (request->parser) {
		request->xml = xml_parser_end(request->parser);
		if (!request->xml) {
			refuse_xml(request);
			return;
		}
		xml_parser_free(&request->parser);
	}
	if (is_for_outbox(request, DAV_POST))
		dav_post_outbox(request);
	else if (is_for_outbox(request, DAV_REPORT))
		dav_report_outbox(request);
	else
		methods[request->method].run(request);
}

static void on_end(void *owner)
{
	run_with_body(((struct dav_session *)owner)->request);
	settle(owner);
}

static void on_failed(void *owner, unsigned status)
{
	struct dav_request *request = ((struct dav_session *)owner)->request;
	bool is_put = request->method == DAV_PUT;
	const char *too_large = arena_printf(
		&request->arena, "The body is larger than %zu MiB.",
		(is_put ? DAV_RESOURCE_MAX : XML_BODY_MAX) >> 20);

	if (status != 413)
		dav_refuse(request, status, NULL);
	else if (is_put)
		dav_refuse_for(request, 403,
			       dav_element(request, "max-resource-size", NULL),
			       too_large);
	else
		dav_refuse(request, 413, too_large);
	settle(owner);
}

/* ---- the head ---- */

static void refuse_url(struct dav_request *request)
{
	bool creates = request->method == DAV_PUT ||
		       request->method == DAV_MKCOL ||
		       request->method == DAV_MKCALENDAR;

	if (!creates)
		dav_refuse(request, 404, request->url.fault);
	else
		dav_refuse(request, request->url.fault ? 403 : 409,
			   request->url.fault);
}

static void logged_in(struct dav_request *request)
{
	const struct http_login *login = &request->login.http;

	request->ask.head.err = login->err;
	request->ask.head.why = login->why;
	if (login->err == ERR_LOCKED) {
		dav_refuse(request, 429,
			   "Too many failed logins. Try again later.");
		return;
	}
	if (dav_failed(request))
		return;
	if (request->login.by_link) {
		dav_get_published(request);
		return;
	}
	request->user = arena_slice(&request->arena, login->user);
	request->url = dav_url_parse(request->path, &request->arena);
	if (!dav_box_check(request))
		return;
	if (request->url.type == DAV_NOWHERE && request->method != DAV_OPTIONS)
		refuse_url(request);
	else if (methods[request->method].writes &&
		 dav_field(request, "If").len > 0)
		dav_refuse(request, 412,
			   "The If field is not supported. Use If-Match.");
	else if (methods[request->method].takes_xml)
		http_exchange_read(request->exchange, XML_BODY_MAX);
	else if (request->method != DAV_PUT)
		methods[request->method].run(request);
	else if (dav_put_check(request))
		http_exchange_read(request->exchange, DAV_RESOURCE_MAX);
}

static bool is_well_known(struct slice path)
{
	(void)slice_cut_end(&path, '/');
	return slice_eq(path, SLICE_LIT("/.well-known/caldav")) ||
	       slice_eq(path, SLICE_LIT("/.well-known/carddav"));
}

static void on_head(void *owner, const struct http_request *http)
{
	struct dav_session *session = owner;
	struct dav_request *request = mem_zalloc(1, sizeof(*request));

	MUST(!session->request);
	session->request = request;
	request->port = session->port;
	request->exchange = session->exchange;
	request->http = request->login.http.request = http;
	request->path = arena_slice(&request->arena, http->path);
	request->room = UINT64_MAX;
	request->selection.scheduling = session->port->schedules &&
					session->port->schedules(session->port);
	while (request->method != DAV_OTHER &&
	       !slice_eq(http->method,
			 slice_str(dav_method_name(request->method))))
		request->method++;
	if (slice_has_prefix(request->path, SLICE_LIT(DAV_PUBLISHED)))
		dav_read_link(request);
	if (is_well_known(request->path)) {
		/* Relative, as only the client knows a proxy's host name. */
		dav_add_field(request, "Location", SLICE_LIT(DAV_ROOT));
		dav_reply(request, 301, NULL);
	} else if (request->method == DAV_OPTIONS &&
		   dav_field(request, "Authorization").len == 0) {
		options(request);
	} else if (session->port->login(session->port, &request->login)) {
		logged_in(request);
	} else {
		request->busy = true;
	}
	settle(session);
}

const struct http_exchange_ops dav_session_http = { on_head, on_data, on_end,
						    on_failed };

/* ---- for the driver ---- */

struct dav_session *dav_session_new(struct dav_port *port,
				    struct http_exchange *exchange)
{
	struct dav_session *session = mem_zalloc(1, sizeof(*session));

	session->port = port;
	session->exchange = exchange;
	return session;
}

struct dav_port *dav_session_port(const struct dav_session *session)
{
	return session->port;
}

void dav_session_free(struct dav_session **sessionp)
{
	struct dav_session *session = *sessionp;

	*sessionp = NULL;
	MUST(!dav_session_busy(session));
	if (session->request)
		free_request(session);
	mem_free(session);
}

void dav_session_logged_in(struct dav_session *session)
{
	session->request->busy = false;
	logged_in(session->request);
	settle(session);
}

void dav_session_answer(struct dav_session *session)
{
	struct dav_request *request = session->request;
	const struct dav_ask *ask = &request->ask.head;

	request->busy = false;
	if (dav_ask_writes(ask->kind) &&
	    err_outcome(ask->err) == OUTCOME_UNKNOWN)
		dav_abandon(request, "The outcome is unknown.");
	else
		request->next(request);
	settle(session);
}

void dav_session_sent(struct dav_session *session)
{
	struct dav_request *request = session->request;

	if (!request || !request->paused)
		return;
	request->paused = false;
	request->next(request);
	settle(session);
}

bool dav_session_busy(const struct dav_session *session)
{
	return session->request && session->request->busy;
}

size_t dav_session_memory(const struct dav_session *session)
{
	const struct dav_request *request = session->request;
	size_t bytes = 0;

	if (!request)
		return 0;
	if (request->parser)
		bytes += xml_parser_pending(request->parser);
	return bytes + arena_used(&request->arena) +
	       arena_used(&request->page) + arena_used(&request->names) +
	       request->data.cap + request->body.cap + request->after_data.cap;
}

void dav_session_end(struct dav_session *session)
{
	if (session->request)
		session->request->ending = true;
	settle(session);
}
