/*
 * Reads which properties a request wants, and writes response elements
 * (properties.h).
 */
#include "dav/properties.h"

#include "dav/sharing.h"
#include "dav/xml_write.h"
#include "http/response.h"

/* ---- selections ---- */

const struct dav_live *dav_live_find(const char *ns, const char *name)
{
	for (const struct dav_live *at = dav_live_table; at->name; at++)
		if (strcmp(at->name, name) == 0 && strcmp(at->ns, ns) == 0)
			return at;
	return NULL;
}

struct dav_wanted dav_wanted_of(const char *ns, const char *name,
				struct arena *arena)
{
	struct dav_wanted wanted = {
		.live = dav_live_find(ns, name),
		.key = slice_str(arena_printf(arena, "{%s}%s", ns, name)),
	};
	struct buf tag = { 0 };

	xml_add_start(ns, name, &tag);
	wanted.start = arena_slice(arena, buf_slice(&tag));
	buf_clear(&tag);
	xml_add_end(ns, name, &tag);
	wanted.end = arena_take(arena, &tag);
	return wanted;
}

static bool has_key(const struct dav_selection *selection, struct slice key)
{
	for (size_t i = 0; i < selection->count; i++)
		if (slice_eq(selection->wanted[i].key, key))
			return true;
	return false;
}

static void want(struct dav_selection *selection, struct dav_wanted wanted)
{
	if (has_key(selection, wanted.key))
		return;
	selection->wanted[selection->count++] = wanted;
	if (wanted.live && !selection->names_only)
		selection->flags |= wanted.live->flags;
}

bool dav_select(struct dav_selection *selection, const struct xml_node *parent,
		struct arena *arena)
{
	const struct xml_node *list = xml_child(parent, NS_DAV, "prop");
	size_t count;

	selection->all = !list;
	selection->names_only = !list && xml_child(parent, NS_DAV, "propname");
	if (!list)
		list = xml_child(parent, NS_DAV, "include");
	count = list ? xml_count(list) : 0;
	if (count > DAV_WANTED_MAX)
		return false;
	selection->wanted =
		arena_zalloc(arena, count + (selection->all ? DAV_LIVE_MAX : 1),
			     sizeof(*selection->wanted));
	if (list)
		XML_FOREACH (list, child)
			want(selection,
			     dav_wanted_of(child->ns, child->name, arena));
	selection->named = selection->count;
	for (const struct dav_live *at = dav_live_table;
	     selection->all && at->name; at++)
		if (selection->names_only ? !(at->flags & DAV_IS_DATA)
					  : at->flags & DAV_IN_ALLPROP)
			want(selection, dav_wanted_of(at->ns, at->name, arena));
	return true;
}

/* Whether text from outside the XML parser can be used as a name. */
static bool is_valid_name(const struct dav_wanted *wanted, struct slice name)
{
	struct buf element = { 0 };
	bool valid;

	for (size_t i = 0; i < name.len; i++)
		if (name.data[i] <= ' ' || strchr("<>/:=", name.data[i]))
			return false;
	XML_ADD(&element, "<D:prop" XML_PREFIXES ">");
	buf_add_slice(&element, wanted->start);
	XML_ADD(&element, "/></D:prop>");
	valid = xml_is_element(buf_slice(&element));
	buf_fini(&element);
	return valid;
}

/* Only the first level of nesting is expanded. */
static bool select_level(struct dav_selection *selection,
			 const struct xml_node *parent, bool is_top,
			 struct arena *arena)
{
	size_t count = xml_count(parent);

	if (count > (is_top ? DAV_NESTED_MAX * 2 : DAV_NESTED_MAX))
		return false;
	selection->wanted =
		arena_zalloc(arena, count + 1, sizeof(*selection->wanted));
	XML_FOREACH (parent, child) {
		struct slice ns = xml_attribute(child, "namespace");
		struct slice name = xml_attribute(child, "name");
		struct dav_selection *nested;
		struct dav_wanted wanted;

		if (ns.len > XML_NAME_MAX || name.len > XML_NAME_MAX)
			return false;
		wanted = dav_wanted_of(ns.len ? (const char *)ns.data : NS_DAV,
				       (const char *)name.data, arena);
		if (!is_valid_name(&wanted, name))
			return false;
		if (is_top && child->children) {
			nested = ARENA_NEW(arena, struct dav_selection);
			nested->user = selection->user;
			nested->scheduling = selection->scheduling;
			wanted.nested = nested;
			if (!select_level(nested, child, false, arena))
				return false;
		}
		want(selection, wanted);
	}
	selection->named = selection->count;
	return true;
}

bool dav_select_expanded(struct dav_selection *selection,
			 const struct xml_node *report, struct arena *arena)
{
	return select_level(selection, report, true, arena);
}

/* ---- stored properties ---- */

static const struct dav_property *find(const struct dav_property *properties,
				       size_t count, struct slice key)
{
	for (size_t i = 0; i < count; i++)
		if (slice_eq(properties[i].name, key))
			return &properties[i];
	return NULL;
}

const struct dav_property *dav_stored(const struct dav_collection *collection,
				      struct slice key)
{
	const struct dav_property *own;

	if (!collection)
		return NULL;
	own = find(collection->personal, collection->personal_count, key);
	return own ? own
		   : find(collection->properties, collection->property_count,
			  key);
}

bool dav_is_own(const struct dav_collection *collection, struct slice user)
{
	return collection && slice_eq(collection->place.owner, user);
}

/* A value that is not XML content is sent as text. */
static void add_stored_value(struct slice value, struct buf *out)
{
	struct buf trial = { 0 };
	bool is_xml = slice_has(value, '<') || slice_has(value, '&');

	if (is_xml) {
		XML_ADD(&trial, "<value>");
		buf_add_slice(&trial, value);
		XML_ADD(&trial, "</value>");
		is_xml = !slice_has(value, 0) &&
			 xml_is_element(buf_slice(&trial));
	}
	if (is_xml)
		buf_add_slice(out, value);
	else
		xml_add_text(value, out);
	buf_fini(&trial);
}

/* One that only allprop or propname asks for. A damaged name is left out. */
static void add_unnamed(const struct dav_selection *selection,
			const struct dav_property *property, struct buf *out)
{
	struct slice key = property->name;
	struct arena arena = { 0 };
	struct dav_wanted wanted;
	size_t end = key.len;
	const char *name;

	while (end > 0 && key.data[end - 1] != '}')
		end--;
	if (end < 2 || has_key(selection, key))
		return;
	name = arena_dup(&arena, key.data + end, key.len - end);
	wanted = dav_wanted_of(arena_dup(&arena, key.data + 1, end - 2), name,
			       &arena);
	if (!wanted.live && is_valid_name(&wanted, slice_str(name))) {
		buf_add_slice(out, wanted.start);
		XML_ADD(out, ">");
		if (!selection->names_only)
			add_stored_value(property->value, out);
		buf_add_slice(out, wanted.end);
	}
	arena_fini(&arena);
}

static void add_all_stored(const struct dav_selection *selection,
			   const struct dav_collection *collection,
			   struct buf *out)
{
	for (size_t i = 0; i < collection->personal_count; i++)
		add_unnamed(selection, &collection->personal[i], out);
	for (size_t i = 0; i < collection->property_count; i++)
		if (!find(collection->personal, collection->personal_count,
			  collection->properties[i].name))
			add_unnamed(selection, &collection->properties[i], out);
}

/* ---- responses ---- */

void dav_add_href(const struct dav_url *url, struct buf *out)
{
	XML_ADD(out, "<D:href>");
	dav_url_add(url, out);
	XML_ADD(out, "</D:href>");
}

void dav_add_status(unsigned status, struct buf *out)
{
	XML_ADD(out, "<D:status>HTTP/1.1 ");
	buf_add_u64(out, status);
	XML_ADD(out, " ");
	buf_add_str(out, http_phrase(status));
	XML_ADD(out, "</D:status>");
}

static bool applies(const struct dav_live *live, const struct dav_url *url)
{
	unsigned excluded = url->place.kind == DAV_CALENDAR
				    ? DAV_ONLY_ADDRESSBOOK
				    : DAV_ONLY_CALENDAR;

	return (live->types & url->type) && !(live->flags & excluded);
}

static unsigned add_value(const struct dav_wanted *wanted,
			  const struct dav_value *value)
{
	const struct dav_subject *subject = value->subject;
	const struct dav_live *live = wanted->live;
	const struct dav_property *stored = NULL;

	if (live && (live->flags & DAV_IS_SCHEDULING) &&
	    !value->selection->scheduling)
		return 404;
	if (subject->url.type != DAV_RESOURCE &&
	    (!live || (live->flags & DAV_WRITABLE)))
		stored = dav_stored(subject->collection, wanted->key);
	if (stored) {
		add_stored_value(stored->value, value->out);
		if (slice_eq(wanted->key, SLICE_LIT(DAV_DISPLAYNAME)) &&
		    !find(subject->collection->personal,
			  subject->collection->personal_count, wanted->key))
			dav_add_owner_suffix(&subject->url, value->out);
		return 200;
	}
	return live && applies(live, &subject->url) ? live->add(value) : 404;
}

/* Appends nothing unless the status is 200. */
static unsigned add_property(const struct dav_selection *selection,
			     const struct dav_wanted *wanted,
			     const struct dav_subject *subject, struct buf *out)
{
	const struct dav_value value = { subject, selection, wanted->nested,
					 out };
	size_t start = out->len;
	size_t content;
	unsigned status;

	buf_add_slice(out, wanted->start);
	XML_ADD(out, ">");
	content = out->len;
	status = add_value(wanted, &value);
	if (selection->names_only)
		out->len = content;
	buf_add_slice(out, wanted->end);
	if (status != 200)
		out->len = start;
	return status;
}

static void end_propstat(unsigned status, struct buf *out)
{
	XML_ADD(out, "</D:prop>");
	dav_add_status(status, out);
	XML_ADD(out, "</D:propstat>");
}

/* One propstat for each status. Those in `statuses` become 0 when written. */
static void add_failures(const struct dav_selection *selection,
			 uint16_t *statuses, struct buf *out)
{
	for (size_t first = 0; first < selection->named; first++) {
		unsigned status = statuses[first];

		if (status == 0)
			continue;
		XML_ADD(out, "<D:propstat><D:prop>");
		for (size_t i = first; i < selection->named; i++) {
			if (statuses[i] != status)
				continue;
			statuses[i] = 0;
			buf_add_slice(out, selection->wanted[i].start);
			XML_ADD(out, "/>");
		}
		end_propstat(status, out);
	}
}

void dav_add_response(const struct dav_selection *selection,
		      const struct dav_subject *subject, struct slice href,
		      struct buf *out)
{
	uint16_t statuses[DAV_WANTED_MAX];
	bool has_failures = false;
	size_t propstat;
	size_t content;

	XML_ADD(out, "<D:response><D:href>");
	if (href.len > 0)
		xml_add_text(href, out);
	else
		dav_url_add(&subject->url, out);
	XML_ADD(out, "</D:href>");
	propstat = out->len;
	XML_ADD(out, "<D:propstat><D:prop>");
	content = out->len;
	for (size_t i = 0; i < selection->count; i++) {
		unsigned status = add_property(selection, &selection->wanted[i],
					       subject, out);

		if (i >= selection->named)
			continue;
		if (status == 200 || (status == 404 && selection->minimal))
			status = 0;
		statuses[i] = (uint16_t)status;
		has_failures |= status != 0;
	}
	if (selection->all && subject->collection &&
	    subject->url.type != DAV_RESOURCE)
		add_all_stored(selection, subject->collection, out);
	if (out->len == content && has_failures)
		out->len = propstat;
	else
		end_propstat(200, out);
	if (has_failures)
		add_failures(selection, statuses, out);
	XML_ADD(out, "</D:response>\n");
}
