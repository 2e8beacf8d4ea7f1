/*
 * Requests for the link of a published calendar (sharing.h).
 *
 * The secret is in the query, which is not logged even if the path is mistyped.
 */
#include "dav/sharing.h"

void dav_read_link(struct dav_request *request)
{
	struct slice file = slice_from(request->path, strlen(DAV_PUBLISHED));
	struct slice query = request->http->query;
	struct dav_login *login = &request->login;

	login->by_link = true;
	if (!slice_to_u64(slice_cut(&file, '.'), INT64_MAX,
			  &login->link.calendar) ||
	    !slice_eq(file, SLICE_LIT("ics")))
		login->link.calendar = 0;
	while (query.len > 0) {
		struct slice value = slice_cut(&query, '&');

		if (slice_eq(slice_cut(&value, '='), SLICE_LIT("key")))
			login->link.secret = value;
	}
	/* A client may have escaped the '?'. */
	request->path = SLICE_LIT(DAV_PUBLISHED);
	/* The connection counts as a reader's from now on. */
	http_exchange_finish(request->exchange);
}

void dav_get_published(struct dav_request *request)
{
	const struct dav_place *place = &request->login.published;

	if (request->method != DAV_GET && request->method != DAV_HEAD) {
		dav_add_field(request, "Allow", SLICE_LIT("GET, HEAD"));
		dav_refuse(request, 405, "A published calendar is read-only.");
		return;
	}
	request->url = dav_url_home(DAV_CALENDAR, place->owner);
	request->url.type = DAV_COLLECTION;
	request->url.place = *place;
	dav_get_collection(request);
}
