/*
 * PROPFIND (RFC 4918 section 9.1).
 */
#include "dav/negotiate.h"
#include "dav/request.h"
#include "dav/scheduling.h"
#include "dav/sharing.h"

static void add(struct dav_request *request, const struct dav_subject *subject)
{
	dav_add_response(&request->selection, subject, SLICE_NONE,
			 &request->body);
}

/* ---- members ---- */

/* Of all principals and home sets, only the user's own is listed. */
static void list_folder(struct dav_request *request)
{
	const char *folder = request->url.folder;
	struct dav_subject member = { .url.type = DAV_FOLDER };
	const struct dav_url own[] = {
		dav_url_principal(request->user, false),
		dav_url_home(DAV_CALENDAR, request->user),
		dav_url_home(DAV_ADDRESSBOOK, request->user),
	};

	for (size_t i = 0; (member.url.folder = dav_url_subfolder(folder, i));
	     i++)
		add(request, &member);
	for (size_t i = 0; i < ARRAY_LEN(own); i++) {
		member.url = own[i];
		if (strcmp(own[i].folder, folder) == 0)
			add(request, &member);
	}
	dav_multistatus_end(request);
}

static void ask_home(struct dav_request *request, struct slice cursor);

static void write_home(struct dav_request *request)
{
	const struct dav_ask_home *ask = &request->ask.home;
	struct slice owner = request->target.collection->place.owner;

	for (; request->index < ask->count; request->index++) {
		struct dav_subject member = {
			.url = request->url,
			.collection = &ask->collections[request->index],
		};

		if (dav_pause(request, write_home))
			return;
		member.url.type = DAV_COLLECTION;
		member.url.place = member.collection->place;
		member.url.is_alias = !slice_eq(member.url.place.owner, owner);
		/* Clients would try to sync one that shows only free-busy. */
		if (!member.url.is_alias ||
		    ((member.collection->rights & DAV_RIGHT_READ) &&
		     !member.collection->is_left))
			add(request, &member);
	}
	if (ask->more)
		ask_home(request, ask->cursor);
	else
		dav_list_boxes(request);
}

static void home_listed(struct dav_request *request)
{
	if (!dav_failed(request))
		write_home(request);
}

static void ask_home(struct dav_request *request, struct slice cursor)
{
	request->ask.home = (struct dav_ask_home){
		.cursor = dav_keep_cursor(request, cursor),
	};
	dav_ask_page(request, DAV_ASK_HOME, &request->url.place, home_listed);
}

/* ---- the target ---- */

static void write_target(struct dav_request *request)
{
	enum dav_type type = request->url.type;

	dav_multistatus_begin(request);
	if (type == DAV_RESOURCE) {
		dav_list_resources(request);
		return;
	}
	add(request, &request->target);
	if (request->with_members && type == DAV_USER)
		dav_add_proxy_groups(request);
	if (!request->with_members || dav_url_is(&request->url, DAV_OUTBOX) ||
	    (type & (DAV_PRINCIPAL | DAV_PROXY)))
		dav_multistatus_end(request);
	else if (type == DAV_FOLDER)
		list_folder(request);
	else if (type == DAV_HOME)
		ask_home(request, SLICE_NONE);
	else
		dav_list_resources(request);
}

/* Without the quota, the other properties are still worth sending. */
static void got_quota(struct dav_request *request)
{
	const struct dav_ask_quota *ask = &request->ask.quota;

	request->selection.has_quota = !ask->ask.err;
	request->selection.quota_used = ask->used;
	request->selection.quota_limit = ask->limit;
	write_target(request);
}

static void resolved(struct dav_request *request)
{
	if ((request->selection.flags & DAV_IS_DELEGATION) &&
	    dav_is_own_principal(request)) {
		dav_read_delegation(request, write_target);
		return;
	}
	if (!(request->selection.flags & DAV_IS_QUOTA) ||
	    !dav_is_own(request->target.collection, request->user)) {
		write_target(request);
		return;
	}
	request->ask.quota = (struct dav_ask_quota){ 0 };
	dav_ask(request, DAV_ASK_QUOTA, &request->url.place, got_quota);
}

void dav_describe(struct dav_request *request, bool with_members)
{
	request->with_members = with_members;
	request->wanted.with_data = request->selection.flags & DAV_IS_DATA;
	request->wanted.select = dav_negotiate(request, NULL);
	dav_resolve(request, resolved);
}

/* RFC 8144 */
static bool prefers_minimal(const struct dav_request *request)
{
	struct slice list = dav_field(request, "Prefer");

	while (list.len > 0)
		if (slice_eq_nocase(slice_trim(slice_cut(&list, ',')),
				    SLICE_LIT("return=minimal")))
			return true;
	return slice_eq_nocase(dav_field(request, "Brief"), SLICE_LIT("t"));
}

bool dav_read_selection(struct dav_request *request)
{
	request->selection.user = request->user;
	request->selection.minimal = prefers_minimal(request);
	if (dav_select(&request->selection, request->xml, &request->arena))
		return true;
	dav_refuse(request, 413, "The request names too many properties.");
	return false;
}

/*
 * A missing Depth means infinity. In a calendar or an address book that is the
 * same as 1; elsewhere the clients that leave it out mean 0.
 */
void dav_propfind(struct dav_request *request)
{
	struct slice depth = dav_field(request, "Depth");

	if (depth.len == 0)
		depth = request->url.type == DAV_COLLECTION ? SLICE_LIT("1")
							    : SLICE_LIT("0");
	if (slice_eq_nocase(depth, SLICE_LIT("infinity")))
		dav_refuse_for(request, 403, "D:propfind-finite-depth",
			       "Use Depth: 0 or Depth: 1.");
	else if (!slice_eq(depth, SLICE_LIT("0")) &&
		 !slice_eq(depth, SLICE_LIT("1")))
		dav_refuse(request, 400, "The Depth field must be 0 or 1.");
	else if (request->xml && !xml_is(request->xml, NS_DAV, "propfind"))
		dav_refuse(request, 400,
			   "The body must be a DAV:propfind element.");
	else if (dav_read_selection(request))
		dav_describe(request, depth.data[0] == '1');
}
