/*
 * The methods that set properties: PROPPATCH, MKCALENDAR and extended MKCOL
 * (RFC 5689). They set all or none.
 *
 * What a user sets on another's collection is personal: the owner's name and
 * colour stay as they are.
 */
#include "dav/request.h"
#include "dav/scheduling.h"
#include "dav/sharing.h"
#include "vobject/vobject.h"

#define PROTECTED "D:cannot-modify-protected-property"

struct change {
	struct dav_wanted name;
	struct dav_property property;
	bool is_stored;
	unsigned status;     /* 0: no reason against it */
	const char *element; /* the precondition that fails, or NULL */
};

struct patch {
	struct change changes[DAV_WANTED_MAX];
	size_t count;
	size_t bytes;
	bool failed;
	struct slice timezone;
};

static bool creates(const struct dav_request *request)
{
	return request->method != DAV_PROPPATCH;
}

static void reject(struct change *change, unsigned status, const char *element)
{
	change->status = status;
	change->element = element;
}

/* ---- reading the body ---- */

static void check_resourcetype(const struct dav_request *request,
			       const struct xml_node *node,
			       struct change *change)
{
	bool is_calendar = request->url.place.kind == DAV_CALENDAR;

	XML_FOREACH (node, type)
		if (!xml_is(type, NS_DAV, "collection") &&
		    !(is_calendar ? xml_is(type, NS_CALDAV, "calendar")
				  : xml_is(type, NS_CARDDAV, "addressbook")))
			reject(change, 403, "D:valid-resourcetype");
}

void dav_read_components(const struct xml_node *node, struct buf *value)
{
	unsigned seen = 0;

	XML_FOREACH (node, comp) {
		enum vobject_kind kind =
			vobject_kind_of(xml_attribute(comp, "name"));

		if (kind == VOBJECT_NONE || kind == VOBJECT_CARD ||
		    (seen & (1U << kind)))
			continue;
		seen |= 1U << kind;
		buf_printf(value, "%s%s", value->len ? "," : "",
			   vobject_kind_name(kind));
	}
}

static void read_components(const struct xml_node *node, struct change *change,
			    struct buf *value)
{
	dav_read_components(node, value);
	change->is_stored = value->len > 0;
	if (!change->is_stored && node->children)
		reject(change, 403, "C:supported-calendar-component");
}

static void read_value(struct dav_request *request, const struct xml_node *node,
		       struct change *change)
{
	const struct dav_live *live = change->name.live;
	struct patch *patch = request->state;
	struct slice key = change->name.key;
	struct buf value = { 0 };

	if (creates(request) && xml_is(node, NS_DAV, "resourcetype")) {
		check_resourcetype(request, node, change);
	} else if (creates(request) &&
		   slice_eq(key, SLICE_LIT(DAV_COMPONENTS))) {
		read_components(node, change, &value);
	} else if (dav_url_is(&request->url, DAV_INBOX) &&
		   slice_eq(key, SLICE_LIT(DAV_DEFAULT_CALENDAR))) {
		buf_add_slice(&value, dav_read_default_calendar(request, node));
		change->is_stored = true;
		if (value.len == 0 && !change->property.remove)
			reject(change, 403,
			       "C:valid-schedule-default-calendar-URL");
	} else if (live && !(live->flags & DAV_WRITABLE)) {
		reject(change, 403, PROTECTED);
	} else if (!(request->url.type & (DAV_HOME | DAV_COLLECTION))) {
		if (!change->property.remove)
			reject(change, 403, NULL);
	} else {
		change->is_stored = true;
		if (!change->property.remove &&
		    patch->bytes <= DAV_PROPERTIES_MAX)
			xml_add_content(node, DAV_PROPERTIES_MAX, &value);
	}
	patch->bytes += key.len + value.len;
	if (patch->bytes > DAV_PROPERTIES_MAX)
		reject(change, 507, NULL);
	if (slice_eq(key, SLICE_LIT(DAV_TIMEZONE)))
		patch->timezone = change->property.remove
					  ? SLICE_NONE
					  : slice_trim(node->text);
	change->property.value = arena_take(&request->arena, &value);
}

/* The last instruction for a property counts. False: there are too many. */
static bool read_change(struct dav_request *request,
			const struct xml_node *node, bool is_removal)
{
	struct dav_wanted name =
		dav_wanted_of(node->ns, node->name, &request->arena);
	struct patch *patch = request->state;
	size_t i = 0;

	while (i < patch->count &&
	       !slice_eq(patch->changes[i].name.key, name.key))
		i++;
	if (++request->index > DAV_WANTED_MAX)
		return false;
	if (i == patch->count)
		patch->count++;
	else if (patch->changes[i].status)
		return true;
	patch->changes[i] = (struct change){
		.name = name,
		.property = { .name = name.key, .remove = is_removal },
	};
	read_value(request, node, &patch->changes[i]);
	patch->failed |= patch->changes[i].status != 0;
	return true;
}

/* False: refused. */
static bool read_patch(struct dav_request *request)
{
	request->state = ARENA_NEW(&request->arena, struct patch);
	if (!request->xml)
		return true;
	XML_FOREACH (request->xml, instruction) {
		const struct xml_node *list =
			xml_child(instruction, NS_DAV, "prop");
		bool is_removal = xml_is(instruction, NS_DAV, "remove") &&
				  !creates(request);

		if (!list ||
		    !(is_removal || xml_is(instruction, NS_DAV, "set")))
			continue;
		XML_FOREACH (list, node) {
			if (read_change(request, node, is_removal))
				continue;
			dav_refuse(request, 413,
				   "The request names too many properties.");
			return false;
		}
	}
	return true;
}

/* ---- the response ---- */

static void add_propstats(const struct patch *patch, struct buf *out)
{
	for (size_t i = 0; i < patch->count; i++) {
		const struct change *change = &patch->changes[i];
		unsigned others = patch->failed ? 424 : 200;

		XML_ADD(out, "<D:propstat><D:prop>");
		buf_add_slice(out, change->name.start);
		XML_ADD(out, "/></D:prop>");
		dav_add_status(change->status ? change->status : others, out);
		if (change->element)
			buf_printf(out, "<D:error><%s/></D:error>",
				   change->element);
		XML_ADD(out, "</D:propstat>");
	}
}

static void reply(struct dav_request *request)
{
	const struct patch *patch = request->state;
	const char *root = request->method == DAV_MKCOL
				   ? "D:mkcol-response"
				   : "C:mkcalendar-response";
	struct buf *out = &request->body;

	if (!creates(request)) {
		dav_multistatus_begin(request);
		XML_ADD(out, "<D:response>");
		dav_add_href(&request->url, out);
		add_propstats(patch, out);
		if (patch->count == 0)
			dav_add_status(200, out);
		XML_ADD(out, "</D:response>\n");
		dav_multistatus_end(request);
	} else if (patch->failed) {
		buf_printf(out, XML_PROLOG "<%s" XML_PREFIXES ">", root);
		add_propstats(patch, out);
		buf_printf(out, "</%s>\n", root);
		dav_reply(request, 403, DAV_XML_TYPE);
	} else {
		dav_reply(request, 201, NULL);
	}
}

static void stored(struct dav_request *request)
{
	const struct dav_ask *ask = &request->ask.head;
	struct patch *patch = request->state;

	for (size_t i = 0; i < patch->count && !creates(request); i++) {
		struct change *change = &patch->changes[i];

		if (ask->refusal == DAV_REFUSED_TIMEZONE &&
		    slice_eq(change->name.key, SLICE_LIT(DAV_TIMEZONE)))
			reject(change, 403, "C:valid-calendar-data");
		else if (ask->err == ERR_LIMIT && !change->property.remove)
			reject(change, 507, NULL);
		patch->failed |= change->status != 0;
	}
	if (patch->failed || !dav_failed(request))
		reply(request);
}

static void store(struct dav_request *request)
{
	const struct patch *patch = request->state;
	struct dav_ask_properties *ask = &request->ask.properties;
	struct dav_property *properties = arena_zalloc(
		&request->arena, patch->count + 1, sizeof(*properties));

	*ask = (struct dav_ask_properties){
		.properties = properties,
		.timezone = patch->timezone,
		.personal = !creates(request) &&
			    request->url.type == DAV_COLLECTION &&
			    (!dav_is_own(request->target.collection,
					 request->user) ||
			     dav_is_users_book(&request->url.place)),
	};
	for (size_t i = 0; i < patch->count; i++)
		if (patch->changes[i].is_stored)
			properties[ask->count++] = patch->changes[i].property;
	if (patch->failed || (ask->count == 0 && !creates(request)))
		reply(request);
	else
		dav_ask(request,
			creates(request) ? DAV_ASK_CREATE
					 : DAV_ASK_SET_PROPERTIES,
			&request->url.place, stored);
}

/* ---- the methods ---- */

static void found_resource(struct dav_request *request)
{
	if (dav_failed(request))
		return;
	if (request->ask.get.page.resources->missing)
		dav_refuse(request, 404, NULL);
	else
		store(request);
}

static void find_target(struct dav_request *request)
{
	if (request->url.type != DAV_RESOURCE) {
		dav_resolve(request, store);
		return;
	}
	request->ask.get =
		(struct dav_ask_get){ .names = &request->url.name, .count = 1 };
	dav_ask(request, DAV_ASK_GET, &request->url.place, found_resource);
}

void dav_proppatch(struct dav_request *request)
{
	if (!xml_is(request->xml, NS_DAV, "propertyupdate"))
		dav_refuse(request, 400,
			   "The body must be a DAV:propertyupdate element.");
	else if (request->url.type == DAV_PROXY)
		dav_resolve(request, dav_set_delegates);
	else if (read_patch(request))
		find_target(request);
}

void dav_mkcol(struct dav_request *request)
{
	bool is_calendar = request->method == DAV_MKCALENDAR;
	const struct dav_url *url = &request->url;
	const char *misplaced =
		is_calendar ? "C:calendar-collection-location-ok"
			    : dav_element(request,
					  "calendar-collection-location-ok",
					  "addressbook-collection-location-ok");

	if (request->xml &&
	    !(is_calendar ? xml_is(request->xml, NS_CALDAV, "mkcalendar")
			  : xml_is(request->xml, NS_DAV, "mkcol")))
		dav_refuse(request, 415,
			   "The body must be a mkcol or mkcalendar element.");
	else if (!(url->type & (DAV_COLLECTION | DAV_RESOURCE)))
		dav_refuse_for(request, 405, "D:resource-must-be-null", NULL);
	else if (url->type == DAV_RESOURCE ||
		 (is_calendar && url->place.kind != DAV_CALENDAR))
		dav_refuse_for(request, 403, misplaced,
			       "Create it directly in your home set.");
	else if (url->is_alias)
		dav_refuse_for(request, 403, misplaced,
			       "A collection's name cannot contain '~'.");
	else if (read_patch(request))
		store(request);
}
