/*
 * Responses, and the statuses and preconditions for the port's errors
 * (request.h).
 */
#include "base/panic.h"
#include "dav/request.h"

#define REALM "realm=\"Murder\""

void dav_add_field(struct dav_request *request, const char *name,
		   struct slice value)
{
	MUST(request->field_count < DAV_FIELDS_MAX);
	request->fields[request->field_count++] = (struct http_field){
		slice_str(name),
		arena_slice(&request->arena, value),
	};
}

static void finish(struct dav_request *request, unsigned status,
		   const char *why)
{
	const struct dav_outcome outcome = {
		.method = request->method,
		.path = request->path,
		.status = status,
		.why = why,
	};

	request->finished = true;
	request->paused = false;
	request->http = NULL;
	request->port->ended(request->port, &outcome);
}

void dav_abandon(struct dav_request *request, const char *why)
{
	http_exchange_abort(request->exchange);
	finish(request, 0, why);
}

static void respond(struct dav_request *request, unsigned status,
		    const char *type, const char *why)
{
	const struct http_response response = {
		.status = status,
		.fields = request->fields,
		.field_count = request->field_count,
		.type = type,
		.body = buf_slice(&request->body),
		.is_empty = status < 400,
	};

	if (request->streaming) {
		dav_abandon(request, why);
		return;
	}
	http_exchange_respond(request->exchange, &response);
	finish(request, status, why);
}

void dav_reply(struct dav_request *request, unsigned status, const char *type)
{
	respond(request, status, type, NULL);
}

/* ---- streamed responses ---- */

void dav_stream_begin(struct dav_request *request, unsigned status,
		      const char *type)
{
	request->head = (struct http_response){
		.status = status,
		.fields = request->fields,
		.field_count = request->field_count,
		.type = type,
	};
}

static void send_body(struct dav_request *request)
{
	if (!request->streaming)
		http_exchange_begin(request->exchange, &request->head);
	request->streaming = true;
	http_exchange_write(request->exchange, buf_slice(&request->body));
	buf_clear(&request->body);
}

bool dav_pause(struct dav_request *request, dav_step *again)
{
	if (request->body.len < DAV_CHUNK)
		return false;
	send_body(request);
	request->paused = true;
	request->next = again;
	return true;
}

void dav_stream_end(struct dav_request *request)
{
	if (!request->streaming) {
		dav_reply(request, request->head.status, request->head.type);
		return;
	}
	send_body(request);
	http_exchange_end(request->exchange);
	finish(request, request->head.status, NULL);
}

void dav_stream_head(struct dav_request *request)
{
	send_body(request);
	dav_stream_end(request);
}

void dav_multistatus_begin(struct dav_request *request)
{
	dav_stream_begin(request, 207, DAV_XML_TYPE);
	XML_ADD(&request->body, XML_PROLOG "<D:multistatus" XML_PREFIXES ">\n");
}

void dav_multistatus_end(struct dav_request *request)
{
	XML_ADD(&request->body, "</D:multistatus>\n");
	dav_stream_end(request);
}

/* ---- errors ---- */

void dav_refuse(struct dav_request *request, unsigned status, const char *why)
{
	buf_clear(&request->body);
	if (why)
		buf_printf(&request->body, "%s\n", why);
	if (status == 503 || status == 429)
		dav_add_field(request, "Retry-After",
			      SLICE_LIT(HTTP_RETRY_AFTER_S));
	respond(request, status, NULL, why);
}

static struct buf *begin_error(struct dav_request *request)
{
	buf_clear(&request->body);
	XML_ADD(&request->body, XML_PROLOG "<D:error" XML_PREFIXES ">");
	return &request->body;
}

static void end_error(struct dav_request *request, unsigned status,
		      const char *why)
{
	struct buf *out = &request->body;

	if (why) {
		XML_ADD(out, "<D:responsedescription>");
		xml_add_text(slice_str(why), out);
		XML_ADD(out, "</D:responsedescription>");
	}
	XML_ADD(out, "</D:error>\n");
	respond(request, status, DAV_XML_TYPE, why);
}

void dav_refuse_for(struct dav_request *request, unsigned status,
		    const char *element, const char *why)
{
	buf_printf(begin_error(request), "<%s/>", element);
	end_error(request, status, why ? why : element);
}

const char *dav_element(struct dav_request *request, const char *calendar,
			const char *addressbook)
{
	if (request->url.place.kind == DAV_CALENDAR)
		return arena_printf(&request->arena, "C:%s", calendar);
	return arena_printf(&request->arena, "CR:%s",
			    addressbook ? addressbook : calendar);
}

static void refuse_uid(struct dav_request *request)
{
	const struct dav_ask *ask = &request->ask.head;
	const char *element = dav_element(request, "no-uid-conflict", NULL);
	struct dav_url url =
		request->destination ? *request->destination : request->url;
	struct buf *out = begin_error(request);

	if (ask->conflict.len > 0)
		url.name = ask->conflict;
	buf_printf(out, "<%s>", element);
	dav_add_href(&url, out);
	buf_printf(out, "</%s>", element);
	end_error(request, 409,
		  ask->why ? ask->why : "The UID conflicts with a stored one.");
}

/* The port does not say which right it has missed: this is the likeliest. */
static const char *needed_privilege(const struct dav_request *request)
{
	enum dav_ask_kind kind = request->ask.head.kind;

	if (kind == DAV_ASK_PUT)
		return request->ask.put.condition.match.count > 0
			       ? "write-content"
			       : "bind";
	if (kind == DAV_ASK_CREATE || kind == DAV_ASK_COPY)
		return "bind";
	if (kind == DAV_ASK_SET_PROPERTIES)
		return "write-properties";
	if (kind == DAV_ASK_SET_ACL)
		return "write-acl";
	return dav_ask_writes(kind) ? "unbind" : "read";
}

static void refuse_rights(struct dav_request *request)
{
	struct buf *out = begin_error(request);
	const char *why = request->ask.head.why;

	XML_ADD(out, "<D:need-privileges><D:resource>");
	dav_add_href(&request->url, out);
	buf_printf(out,
		   "<D:privilege><D:%s/></D:privilege></D:resource>"
		   "</D:need-privileges>",
		   needed_privilege(request));
	end_error(request, 403, why ? why : "Permission denied.");
}

static void challenge(struct dav_request *request)
{
	dav_add_field(request, "WWW-Authenticate",
		      SLICE_LIT("Basic " REALM ", charset=\"UTF-8\""));
	if (request->login.http.offers_bearer)
		dav_add_field(request, "WWW-Authenticate",
			      SLICE_LIT("Bearer " REALM));
	dav_refuse(request, 401, NULL);
}

/* NULL: the refusal has no empty precondition element. */
static const char *element_of(struct dav_request *request)
{
	switch (request->ask.head.refusal) {
	case DAV_REFUSED_DATA:
	case DAV_REFUSED_TIMEZONE:
		return dav_element(request, "valid-calendar-data",
				   "valid-address-data");
	case DAV_REFUSED_OBJECT:
		return dav_element(request, "valid-calendar-object-resource",
				   "valid-address-data");
	case DAV_REFUSED_VERSION:
		return dav_element(request, "supported-calendar-data",
				   "supported-address-data");
	case DAV_REFUSED_COMPONENT:
		return "C:supported-calendar-component";
	case DAV_REFUSED_INSTANCES:
		return dav_ask_writes(request->ask.head.kind)
			       ? "C:max-instances"
			       : "D:number-of-matches-within-limits";
	case DAV_REFUSED_TOKEN:
		return "D:valid-sync-token";
	case DAV_REFUSED_PRINCIPAL:
		return "D:recognized-principal";
	case DAV_REFUSED_SCHEDULING:
		return dav_element(request, request->ask.head.precondition,
				   NULL);
	case DAV_REFUSED_NONE:
	case DAV_REFUSED_CONDITION:
	case DAV_REFUSED_NO_RESOURCE:
	case DAV_REFUSED_NO_TARGET:
	case DAV_REFUSED_UID:
		break;
	}
	return NULL;
}

/* RFC 4918: to create something in a missing collection is a conflict. */
static unsigned status_of_missing(const struct dav_ask *ask)
{
	return ask->refusal == DAV_REFUSED_NO_TARGET ||
			       ask->kind == DAV_ASK_PUT ||
			       ask->kind == DAV_ASK_CREATE
		       ? 409
		       : 404;
}

static void refuse_limit(struct dav_request *request, const char *why)
{
	enum dav_ask_kind kind = request->ask.head.kind;

	if (kind == DAV_ASK_SET_ACL)
		dav_refuse_for(request, 403, "D:limited-number-of-aces", why);
	else if (dav_ask_writes(kind))
		dav_refuse(request, 507, why);
	else
		dav_refuse_for(request, 403,
			       "D:number-of-matches-within-limits", why);
}

static void refuse_error(struct dav_request *request)
{
	const struct dav_ask *ask = &request->ask.head;
	const char *why = ask->why ? ask->why : err_text(ask->err);
	enum err err = ask->err;

	if (err == ERR_AUTH)
		challenge(request);
	else if (err == ERR_NOTFOUND || err == ERR_GONE)
		dav_refuse(request, status_of_missing(ask), ask->why);
	else if (err == ERR_DENIED)
		refuse_rights(request);
	else if (err == ERR_EXISTS)
		dav_refuse_for(request, ask->kind == DAV_ASK_CREATE ? 405 : 412,
			       "D:resource-must-be-null", why);
	else if (err == ERR_OVERQUOTA)
		dav_refuse_for(request, 507, "D:quota-not-exceeded", why);
	else if (err == ERR_FULL || err == ERR_HELD)
		dav_refuse_for(request, 507, "D:sufficient-disk-space", why);
	else if (err == ERR_TOO_BIG)
		dav_refuse_for(request, 403,
			       dav_element(request, "max-resource-size", NULL),
			       why);
	else if (err == ERR_LIMIT)
		refuse_limit(request, why);
	else if (err == ERR_INVALID || err == ERR_SYNTAX || err == ERR_CANNOT)
		dav_refuse(request, 403, why);
	else
		dav_refuse(request, err == ERR_CORRUPT ? 500 : 503, why);
}

/*
 * Thunderbird's address book drops an invalid sync token only after a 400.
 * After the standard 403 it sends the same token for ever.
 */
static unsigned status_of_precondition(const struct dav_request *request)
{
	return request->ask.head.refusal == DAV_REFUSED_TOKEN &&
			       dav_is_thunderbird(request)
		       ? 400
		       : 403;
}

bool dav_failed(struct dav_request *request)
{
	const struct dav_ask *ask = &request->ask.head;
	const char *element;

	if (!ask->err)
		return false;
	element = element_of(request);
	if (element)
		dav_refuse_for(request, status_of_precondition(request),
			       element, ask->why);
	else if (ask->refusal == DAV_REFUSED_CONDITION)
		dav_refuse(request, 412, NULL);
	else if (ask->refusal == DAV_REFUSED_UID)
		refuse_uid(request);
	else if (ask->refusal != DAV_REFUSED_NONE)
		dav_refuse(request, status_of_missing(ask), ask->why);
	else
		refuse_error(request);
	return true;
}
