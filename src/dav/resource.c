/*
 * GET, HEAD, PUT, DELETE, COPY and MOVE, and their conditions (RFC 9110 section
 * 13).
 */
#include "dav/negotiate.h"
#include "dav/request.h"
#include "dav/sharing.h"

/* ---- conditions ---- */

/* A tag without quotes is taken as it is: some clients strip them. */
static bool read_list(struct slice list, bool weak_counts, struct slice *etags,
		      struct dav_etags *result)
{
	while (list.len > 0) {
		struct slice tag = slice_trim(slice_cut(&list, ','));

		if (slice_eq(tag, SLICE_LIT("*"))) {
			result->any = true;
			continue;
		}
		if (result->count == DAV_ETAGS_MAX)
			return false;
		if (weak_counts && slice_has_prefix(tag, SLICE_LIT("W/")))
			tag = slice_from(tag, 2);
		if (slice_has_prefix(tag, SLICE_LIT("\"")) &&
		    slice_cut_end(&tag, '"') && tag.len > 0)
			tag = slice_from(tag, 1);
		etags[result->count++] = tag;
	}
	return true;
}

static bool read_etags(struct dav_request *request, const char *name,
		       bool weak_counts, struct dav_etags *result)
{
	const struct http_request *http = request->http;
	struct slice *etags =
		arena_zalloc(&request->arena, DAV_ETAGS_MAX, sizeof(*etags));

	for (size_t i = 0; i < http->field_count; i++) {
		struct slice list = http->fields[i].value;

		if (!slice_eq_nocase(http->fields[i].name, slice_str(name)))
			continue;
		result->etags = etags;
		/* An empty list is a condition too: nothing matches it. */
		if (!read_list(list.len ? list : SLICE_LIT("\"\""), weak_counts,
			       etags, result))
			return false;
	}
	return true;
}

/* False: refused. */
static bool read_condition(struct dav_request *request,
			   struct dav_condition *condition)
{
	struct dav_etags schedule = { 0 };

	*condition = (struct dav_condition){ 0 };
	if (read_etags(request, "If-Match", false, &condition->match) &&
	    read_etags(request, "If-None-Match", true,
		       &condition->none_match) &&
	    read_etags(request, "If-Schedule-Tag-Match", false, &schedule)) {
		if (schedule.etags)
			condition->schedule_tag = schedule.any
							  ? SLICE_LIT("*")
							  : schedule.etags[0];
		return true;
	}
	dav_refuse(request, 400, "A condition has too many entity tags.");
	return false;
}

static bool has_etag(const struct dav_etags *etags, struct slice etag)
{
	for (size_t i = 0; i < etags->count; i++)
		if (slice_eq(etags->etags[i], etag))
			return true;
	return etags->any;
}

static void add_etag(struct dav_request *request, struct slice etag)
{
	dav_add_field(request, "ETag",
		      slice_str(arena_printf(&request->arena, "\"%.*s\"",
					     SLICE_FMT(etag))));
}

static void add_schedule_tag(struct dav_request *request, struct slice tag)
{
	if (tag.len > 0)
		dav_add_field(
			request, "Schedule-Tag",
			slice_str(arena_printf(&request->arena, "\"%.*s\"",
					       SLICE_FMT(tag))));
}

/* A collection has no entity tag. False: refused. */
static bool check_collection_condition(struct dav_request *request)
{
	struct dav_condition condition;

	if (!read_condition(request, &condition))
		return false;
	if (!condition.none_match.any &&
	    (condition.match.any || condition.match.count == 0))
		return true;
	dav_refuse(request, 412, NULL);
	return false;
}

/* ---- GET and HEAD ---- */

static void send_resource(struct dav_request *request,
			  const struct dav_resource *resource)
{
	struct buf date = { 0 };

	http_add_date(resource->modified_s, &date);
	add_etag(request, resource->etag);
	add_schedule_tag(request, resource->schedule_tag);
	dav_add_field(request, "Last-Modified", buf_slice(&date));
	dav_add_field(request, "X-Content-Type-Options", SLICE_LIT("nosniff"));
	buf_fini(&date);
	buf_add_slice(&request->body, resource->data);
	dav_reply(request, 200, dav_media_type(request->url.place.kind));
}

static void got(struct dav_request *request)
{
	const struct dav_resource *resource = request->ask.get.page.resources;
	struct dav_condition condition;

	if (dav_failed(request) || !read_condition(request, &condition))
		return;
	if (request->url.place.kind == DAV_ADDRESSBOOK)
		dav_add_field(request, "Vary", SLICE_LIT("Accept, User-Agent"));
	if (resource->missing) {
		dav_refuse(request, 404, NULL);
	} else if (condition.match.etags &&
		   !has_etag(&condition.match, resource->etag)) {
		dav_refuse(request, 412, NULL);
	} else if (has_etag(&condition.none_match, resource->etag)) {
		add_etag(request, resource->etag);
		dav_reply(request, 304, NULL);
	} else if (resource->data_err) {
		dav_refuse(request, 503, err_text(resource->data_err));
	} else {
		send_resource(request, resource);
	}
}

bool dav_check_weak_etag(struct dav_request *request, struct slice etag)
{
	struct dav_condition condition;

	if (!read_condition(request, &condition))
		return false;
	dav_add_field(request, "ETag",
		      slice_str(arena_printf(&request->arena, "W/\"%.*s\"",
					     SLICE_FMT(etag))));
	if (condition.match.etags && !condition.match.any)
		dav_refuse(request, 412, NULL);
	else if (has_etag(&condition.none_match, etag))
		dav_reply(request, 304, NULL);
	return !request->finished;
}

static void explain(struct dav_request *request)
{
	buf_add_str(&request->body,
		    "This is a CalDAV and CardDAV server. Enter this address "
		    "in a calendar or contacts application.\n");
	dav_reply(request, 200, NULL);
}

void dav_get(struct dav_request *request)
{
	if (request->url.type == DAV_COLLECTION) {
		dav_get_collection(request);
		return;
	}
	if (request->url.type != DAV_RESOURCE) {
		dav_resolve(request, explain);
		return;
	}
	request->ask.get = (struct dav_ask_get){
		.names = &request->url.name,
		.count = 1,
		.page.with_data = true,
		.page.select = dav_negotiate(request, NULL),
	};
	dav_ask(request, DAV_ASK_GET, &request->url.place, got);
}

/* ---- PUT ---- */

static bool is_supported_type(const struct dav_request *request)
{
	struct slice field = dav_field(request, "Content-Type");
	struct slice type = slice_trim(slice_cut(&field, ';'));

	if (type.len == 0 ||
	    slice_eq_nocase(type, SLICE_LIT("application/octet-stream")))
		return true;
	if (request->url.place.kind == DAV_CALENDAR)
		return slice_eq_nocase(type, SLICE_LIT("text/calendar"));
	return slice_eq_nocase(type, SLICE_LIT("text/vcard")) ||
	       slice_eq_nocase(type, SLICE_LIT("text/x-vcard")) ||
	       slice_eq_nocase(type, SLICE_LIT("text/directory"));
}

bool dav_put_check(struct dav_request *request)
{
	struct slice coding = dav_field(request, "Content-Encoding");

	if (request->url.type != DAV_RESOURCE)
		dav_refuse(request, 403,
			   "Resources are stored in a calendar or an address "
			   "book.");
	else if (dav_field(request, "Content-Range").len > 0)
		dav_refuse(request, 400, "A PUT must have the whole resource.");
	else if (coding.len > 0 &&
		 !slice_eq_nocase(coding, SLICE_LIT("identity")))
		dav_refuse(request, 415, "The body must not be compressed.");
	else if (!is_supported_type(request))
		dav_refuse_for(
			request, 403,
			dav_element(request, "supported-calendar-data",
				    "supported-address-data"),
			arena_printf(&request->arena,
				     "The Content-Type must be %s.",
				     dav_media_type(request->url.place.kind)));
	return !request->finished;
}

static void put_done(struct dav_request *request)
{
	if (dav_failed(request))
		return;
	if (request->ask.put.etag.len > 0)
		add_etag(request, request->ask.put.etag);
	add_schedule_tag(request, request->ask.put.schedule_tag);
	dav_reply(request, request->ask.put.created ? 201 : 204, NULL);
}

void dav_put(struct dav_request *request)
{
	request->ask.put = (struct dav_ask_put){
		.name = request->url.name,
		.data = buf_slice(&request->data),
	};
	if (read_condition(request, &request->ask.put.condition))
		dav_ask(request, DAV_ASK_PUT, &request->url.place, put_done);
}

/* ---- DELETE ---- */

static void deleted(struct dav_request *request)
{
	if (!dav_failed(request))
		dav_reply(request, 204, NULL);
}

/*
 * A client that removes a shared calendar from its list sends DELETE. Whatever
 * the user's rights, that must not delete it for the owner.
 */
void dav_delete(struct dav_request *request)
{
	const struct dav_url *url = &request->url;

	if (url->type == DAV_RESOURCE) {
		request->ask.delete = (struct dav_ask_delete){
			.name = url->name,
			.no_reply = slice_eq_nocase(
				dav_field(request, "Schedule-Reply"),
				SLICE_LIT("F")),
		};
		if (read_condition(request, &request->ask.delete.condition))
			dav_ask(request, DAV_ASK_DELETE, &url->place, deleted);
	} else if (url->type != DAV_COLLECTION) {
		dav_refuse(request, 403, "This cannot be deleted.");
	} else if (url->is_alias) {
		if (check_collection_condition(request))
			dav_resolve(request, dav_leave);
	} else if (check_collection_condition(request)) {
		dav_ask(request, DAV_ASK_DESTROY, &url->place, deleted);
	}
}

/* ---- COPY and MOVE ---- */

static void copied(struct dav_request *request)
{
	bool created = request->ask.head.kind == DAV_ASK_RENAME ||
		       request->ask.copy.created;

	if (dav_failed(request))
		return;
	if (request->ask.head.kind == DAV_ASK_COPY)
		add_schedule_tag(request, request->ask.copy.schedule_tag);
	dav_reply(request, created ? 201 : 204, NULL);
}

static void move_collection(struct dav_request *request,
			    const struct dav_url *to)
{
	const struct dav_url *from = &request->url;

	if (request->method == DAV_COPY || from->is_alias || to->is_alias ||
	    !slice_eq(from->place.owner, to->place.owner)) {
		dav_refuse(request, 403,
			   "A collection can only be moved within its owner's "
			   "home set.");
	} else if (check_collection_condition(request)) {
		request->ask.rename =
			(struct dav_ask_rename){ .name = to->place.name };
		dav_ask(request, DAV_ASK_RENAME, &from->place, copied);
	}
}

static void copy_resource(struct dav_request *request, const struct dav_url *to)
{
	request->ask.copy = (struct dav_ask_copy){
		.name = request->url.name,
		.to = to->place,
		.to_name = to->name,
		.move = request->method == DAV_MOVE,
		.overwrite = !slice_eq_nocase(dav_field(request, "Overwrite"),
					      SLICE_LIT("F")),
	};
	if (read_condition(request, &request->ask.copy.condition))
		dav_ask(request, DAV_ASK_COPY, &request->url.place, copied);
}

/* The host in the Destination is ignored: a proxy may have another name. */
void dav_copy(struct dav_request *request)
{
	struct slice destination = dav_field(request, "Destination");
	struct dav_url *to = ARENA_NEW(&request->arena, struct dav_url);
	const struct dav_url *from = &request->url;

	*to = dav_url_parse(destination, &request->arena);
	request->destination = to;
	if (destination.len == 0)
		dav_refuse(request, 400, "The Destination field is missing.");
	else if (to->type == DAV_NOWHERE)
		dav_refuse(request, to->fault ? 403 : 409, to->fault);
	else if (!(from->type & (DAV_COLLECTION | DAV_RESOURCE)) ||
		 to->type != from->type || to->place.kind != from->place.kind)
		dav_refuse(request, 403,
			   "This cannot be put at that destination.");
	else if (dav_place_eq(&from->place, &to->place) &&
		 slice_eq(from->name, to->name))
		dav_refuse(request, 403, "The destination is the source.");
	else if (from->type == DAV_COLLECTION)
		move_collection(request, to);
	else
		copy_resource(request, to);
}
