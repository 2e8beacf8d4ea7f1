/*
 * REPORT: the table of reports, and those on calendars and address books.
 *
 * The Depth field is ignored. Collections have no subcollections, and clients
 * disagree about what to send.
 */
#include "dav/filter.h"
#include "dav/negotiate.h"
#include "dav/request.h"

#define IN_COLLECTION (DAV_COLLECTION | DAV_RESOURCE)
#define NOT_RESOURCE (DAV_ANYWHERE & ~DAV_RESOURCE)

static const char *ns_of(const struct dav_request *request)
{
	return request->url.place.kind == DAV_CALENDAR ? NS_CALDAV : NS_CARDDAV;
}

static struct dav_reader reader_of(struct dav_request *request)
{
	return (struct dav_reader){ .arena = &request->arena,
				    .kind = request->url.place.kind };
}

/* False: refused. */
static bool check_reader(struct dav_request *request,
			 const struct dav_reader *reader)
{
	if (reader->why && reader->precondition)
		dav_refuse_for(request, 403,
			       dav_element(request, reader->precondition, NULL),
			       reader->why);
	else if (reader->why)
		dav_refuse(request, 400, reader->why);
	return !reader->why;
}

/* Reads the properties and the parts of the data. False: refused. */
static bool read_wanted(struct dav_request *request)
{
	const struct xml_node *data = xml_child(
		xml_child(request->xml, NS_DAV, "prop"), ns_of(request),
		request->url.place.kind == DAV_CALENDAR ? "calendar-data"
							: "address-data");
	struct dav_reader reader = reader_of(request);

	request->wanted.with_data = data != NULL;
	request->wanted.select =
		dav_negotiate(request, dav_read_select(&reader, data));
	return check_reader(request, &reader) && dav_read_selection(request);
}

/* False: refused. */
static bool read_limit(struct dav_request *request, const char *ns)
{
	const struct xml_node *count =
		xml_child(xml_child(request->xml, ns, "limit"), ns, "nresults");

	if (!count || (slice_to_u64(slice_trim(count->text), UINT64_MAX,
				    &request->room) &&
		       request->room > 0))
		return true;
	dav_refuse(request, 400, "nresults must be a number above 0.");
	return false;
}

/* The zone of floating times: the request's, else the collection's. */
static struct slice timezone_of(struct dav_request *request)
{
	const struct xml_node *given =
		xml_child(request->xml, NS_CALDAV, "timezone");

	if (given)
		return slice_first(slice_trim(given->text), DAV_PROPERTIES_MAX);
	return dav_stored_text(request, DAV_TIMEZONE);
}

static void begin_listing(struct dav_request *request)
{
	request->wanted.timezone = timezone_of(request);
	dav_multistatus_begin(request);
}

/* Saves a round to the cluster if the report needs nothing of the target. */
static void resolve_if_needed(struct dav_request *request, dav_step *next)
{
	if (request->wanted.select ||
	    (request->selection.flags & DAV_NEEDS_COLLECTION))
		dav_resolve(request, next);
	else
		next(request);
}

/* ---- the reports ---- */

static void run_query(struct dav_request *request)
{
	begin_listing(request);
	dav_list_resources(request);
}

static void query(struct dav_request *request)
{
	struct dav_reader reader = reader_of(request);

	request->filter = dav_read_filter(
		&reader, xml_child(request->xml, ns_of(request), "filter"));
	if (check_reader(request, &reader) && read_wanted(request) &&
	    read_limit(request, NS_CARDDAV))
		dav_resolve(request, run_query);
}

static void run_multiget(struct dav_request *request)
{
	begin_listing(request);
	dav_list_hrefs(request);
}

static void multiget(struct dav_request *request)
{
	if (read_wanted(request))
		resolve_if_needed(request, run_multiget);
}

static void run_sync(struct dav_request *request)
{
	const struct xml_node *token =
		xml_child(request->xml, NS_DAV, "sync-token");

	begin_listing(request);
	dav_list_changes(request, token ? slice_trim(token->text) : SLICE_NONE);
}

static void sync_collection(struct dav_request *request)
{
	if (read_wanted(request) && read_limit(request, NS_DAV))
		resolve_if_needed(request, run_sync);
}

static void got_free_busy(struct dav_request *request)
{
	if (dav_failed(request))
		return;
	buf_add_slice(&request->body, request->ask.free_busy.data);
	dav_reply(request, 200, dav_media_type(DAV_CALENDAR));
}

static void run_free_busy(struct dav_request *request)
{
	struct dav_reader reader = reader_of(request);
	struct vobject_range range = dav_read_period(
		&reader, xml_child(request->xml, NS_CALDAV, "time-range"));

	if (!check_reader(request, &reader))
		return;
	request->ask.free_busy = (struct dav_ask_free_busy){
		.start_s = range.start,
		.end_s = range.end,
		.timezone = timezone_of(request),
	};
	dav_ask(request, DAV_ASK_FREE_BUSY, &request->url.place, got_free_busy);
}

static void free_busy(struct dav_request *request)
{
	dav_resolve(request, run_free_busy);
}

static void expand_property(struct dav_request *request)
{
	request->selection.user = request->user;
	if (dav_select_expanded(&request->selection, request->xml,
				&request->arena))
		dav_describe(request, slice_eq(dav_field(request, "Depth"),
					       SLICE_LIT("1")));
	else
		dav_refuse(
			request, 400,
			"A property name is invalid, or there are too many.");
}

/* ---- the table ---- */

static const struct report {
	const char *ns;
	const char *name;
	unsigned types;
	dav_step *run;
} reports[] = {
	{ NS_CALDAV, "calendar-query", IN_COLLECTION, query },
	{ NS_CALDAV, "calendar-multiget", IN_COLLECTION | DAV_HOME, multiget },
	{ NS_CALDAV, "free-busy-query", DAV_COLLECTION, free_busy },
	{ NS_CARDDAV, "addressbook-query", IN_COLLECTION, query },
	{ NS_CARDDAV, "addressbook-multiget", IN_COLLECTION | DAV_HOME,
	  multiget },
	{ NS_DAV, "sync-collection", DAV_COLLECTION, sync_collection },
	{ NS_DAV, "expand-property", DAV_ANYWHERE, expand_property },
	{ NS_DAV, "principal-property-search", NOT_RESOURCE,
	  dav_report_principal_search },
	{ NS_DAV, "principal-search-property-set", NOT_RESOURCE,
	  dav_report_searchable },
	{ NS_DAV, "principal-match", DAV_FOLDER, dav_report_principal_match },
	{ NS_DAV, "acl-principal-prop-set", DAV_COLLECTION,
	  dav_report_acl_principals },
};

static bool is_offered(const struct report *report, const struct dav_url *url)
{
	const char *other =
		url->place.kind == DAV_CALENDAR ? NS_CARDDAV : NS_CALDAV;

	if (report->run == sync_collection && dav_is_users_book(&url->place))
		return false;
	return (report->types & url->type) && strcmp(report->ns, other) != 0;
}

unsigned dav_add_supported_report_set(const struct dav_value *value)
{
	for (size_t i = 0; i < ARRAY_LEN(reports); i++) {
		if (!is_offered(&reports[i], &value->subject->url))
			continue;
		XML_ADD(value->out, "<D:supported-report><D:report>");
		xml_add_start(reports[i].ns, reports[i].name, value->out);
		XML_ADD(value->out, "/></D:report></D:supported-report>");
	}
	return 200;
}

void dav_report(struct dav_request *request)
{
	for (size_t i = 0; i < ARRAY_LEN(reports); i++) {
		if (xml_is(request->xml, reports[i].ns, reports[i].name) &&
		    is_offered(&reports[i], &request->url)) {
			reports[i].run(request);
			return;
		}
	}
	if (request->xml)
		dav_refuse_for(request, 403, "D:supported-report", NULL);
	else
		dav_refuse(request, 400, "A REPORT needs a body.");
}
