/*
 * The scheduling inbox and outbox (scheduling.h). Only the server adds to the
 * inbox. The outbox is always empty, and is not stored.
 */
#include "dav/scheduling.h"

static bool is_allowed(const struct dav_request *request)
{
	const struct dav_url *url = &request->url;
	enum dav_method method = request->method;

	if (method == DAV_OPTIONS || method == DAV_PROPFIND ||
	    method == DAV_REPORT)
		return true;
	if (dav_url_is(url, DAV_OUTBOX))
		return method == DAV_POST;
	if (url->type == DAV_COLLECTION)
		return method == DAV_PROPPATCH;
	return method == DAV_GET || method == DAV_HEAD || method == DAV_DELETE;
}

bool dav_box_check(struct dav_request *request)
{
	struct slice destination = dav_field(request, "Destination");
	struct dav_url to = dav_url_parse(destination, &request->arena);
	const struct dav_url *url = &request->url;

	if (!dav_url_is_box(url) && !dav_url_is_box(&to))
		return true;
	if (dav_url_is_box(url) && !request->selection.scheduling)
		dav_refuse(request, 404, "Scheduling is off (dav.scheduling).");
	else if (dav_url_is_box(&to) || !is_allowed(request))
		dav_refuse(
			request, 403,
			"The scheduling inbox and outbox do not allow this.");
	else if (dav_url_is(url, DAV_OUTBOX) && url->type == DAV_RESOURCE)
		dav_refuse(request, 404, NULL);
	return !request->finished;
}

void dav_box_hide_acl(struct dav_collection *inbox)
{
	inbox->rights &= ~(uint32_t)DAV_RIGHT_ADMIN;
	inbox->ace_count = 0;
}

static void report_nothing(struct dav_request *request)
{
	dav_multistatus_begin(request);
	if (xml_is(request->xml, NS_DAV, "sync-collection"))
		XML_ADD(&request->body, "<D:sync-token>data:,0</D:sync-token>");
	dav_multistatus_end(request);
}

void dav_report_outbox(struct dav_request *request)
{
	dav_resolve(request, report_nothing);
}

/* ---- POST ---- */

static void add_availability(const struct dav_availability *one,
			     struct buf *out)
{
	XML_ADD(out, "<C:response><C:recipient><D:href>");
	xml_add_text(one->recipient, out);
	buf_printf(out,
		   "</D:href></C:recipient><C:request-status>%s"
		   "</C:request-status>",
		   one->status);
	if (one->data.len > 0) {
		XML_ADD(out, "<C:calendar-data>");
		xml_add_text(one->data, out);
		XML_ADD(out, "</C:calendar-data>");
	}
	XML_ADD(out, "</C:response>\n");
}

static void write_availability(struct dav_request *request)
{
	const struct dav_ask_availability *ask = &request->ask.availability;

	for (; request->index < ask->count; request->index++) {
		if (dav_pause(request, write_availability))
			return;
		add_availability(&ask->answers[request->index], &request->body);
	}
	XML_ADD(&request->body, "</C:schedule-response>\n");
	dav_stream_end(request);
}

static void got_availability(struct dav_request *request)
{
	if (dav_failed(request))
		return;
	dav_stream_begin(request, 200, DAV_XML_TYPE);
	XML_ADD(&request->body,
		XML_PROLOG "<C:schedule-response" XML_PREFIXES ">\n");
	write_availability(request);
}

void dav_post_outbox(struct dav_request *request)
{
	struct dav_url home = dav_url_home(DAV_CALENDAR, request->url.user);
	struct slice type = dav_field(request, "Content-Type");

	if (!slice_eq_nocase(slice_trim(slice_cut(&type, ';')),
			     SLICE_LIT("text/calendar"))) {
		dav_refuse_for(request, 400, "C:supported-calendar-data",
			       "The Content-Type must be text/calendar.");
		return;
	}
	request->ask.availability = (struct dav_ask_availability){
		.data = buf_slice(&request->data),
	};
	dav_ask(request, DAV_ASK_AVAILABILITY, &home.place, got_availability);
}

/* ---- in the home set ---- */

static void got_inbox(struct dav_request *request)
{
	struct dav_collection *inbox = &request->ask.collection.collection;
	const struct dav_subject boxes[] = {
		{ .url = dav_url_calendar(request->url.user,
					  SLICE_LIT(DAV_INBOX)),
		  .collection = inbox },
		{ .url = dav_url_calendar(request->url.user,
					  SLICE_LIT(DAV_OUTBOX)),
		  .collection = inbox },
	};
	/* An account without an INBOX has no collections at all. */
	bool exist = request->ask.head.err != ERR_NOTFOUND;

	if (exist && dav_failed(request))
		return;
	dav_box_hide_acl(inbox);
	for (size_t i = 0; exist && i < ARRAY_LEN(boxes); i++)
		dav_add_response(&request->selection, &boxes[i], SLICE_NONE,
				 &request->body);
	dav_multistatus_end(request);
}

void dav_list_boxes(struct dav_request *request)
{
	struct dav_url inbox =
		dav_url_calendar(request->url.user, SLICE_LIT(DAV_INBOX));

	if (!request->selection.scheduling ||
	    request->url.place.kind != DAV_CALENDAR ||
	    !dav_is_own(request->target.collection, request->user)) {
		dav_multistatus_end(request);
		return;
	}
	request->ask.collection = (struct dav_ask_collection){ 0 };
	dav_ask(request, DAV_ASK_COLLECTION, &inbox.place, got_inbox);
}

struct slice dav_read_default_calendar(struct dav_request *request,
				       const struct xml_node *property)
{
	const struct xml_node *href = xml_child(property, NS_DAV, "href");
	struct dav_url url = dav_url_parse(
		href ? slice_trim(href->text) : SLICE_LIT(""), &request->arena);

	if (url.type != DAV_COLLECTION || url.place.kind != DAV_CALENDAR ||
	    dav_url_is_box(&url) ||
	    !slice_eq(url.place.owner, request->url.place.owner))
		return SLICE_NONE;
	return url.place.name;
}
