/*
 * The reports on principals (RFC 3744 section 9).
 *
 * A search for a display name or an address looks at both, and at the user's
 * name.
 */
#include "base/text/unicode.h"
#include "dav/request.h"

#define TERM_MAX 256 /* bytes */

/* Principals that are still to be written. */
struct found {
	struct dav_url *urls;
	const struct dav_principal *principals; /* of each; or NULL */
	size_t count;
	bool is_truncated;
};

static void write_found(struct dav_request *request)
{
	const struct found *found = request->state;

	for (; request->index < found->count; request->index++) {
		const struct dav_subject subject = {
			.url = found->urls[request->index],
			.principal =
				found->principals
					? &found->principals[request->index]
					: NULL,
		};

		if (dav_pause(request, write_found))
			return;
		dav_add_response(&request->selection, &subject, SLICE_NONE,
				 &request->body);
	}
	if (found->is_truncated)
		dav_add_truncation(request);
	dav_multistatus_end(request);
}

static struct found *begin_found(struct dav_request *request, size_t max)
{
	struct found *found = ARENA_NEW(&request->arena, struct found);

	found->urls =
		arena_zalloc(&request->arena, max + 1, sizeof(*found->urls));
	request->state = found;
	request->index = 0;
	dav_multistatus_begin(request);
	return found;
}

/* ---- principal-property-search ---- */

/* False: it searches only properties that no principal has. */
static bool read_term(const struct xml_node *search, struct slice *text_r)
{
	const struct xml_node *match = xml_child(search, NS_DAV, "match");
	const struct xml_node *list = xml_child(search, NS_DAV, "prop");

	*text_r = match ? slice_trim(match->text) : SLICE_NONE;
	(void)slice_cut_prefix_nocase(text_r, SLICE_LIT("mailto:"));
	return text_r->len <= TERM_MAX &&
	       (xml_child(list, NS_DAV, "displayname") ||
		xml_child(list, NS_CALDAV, "calendar-user-address-set") ||
		xml_child(list, NS_CALENDARSERVER, "email-address-set"));
}

static bool contains(struct slice name, struct slice text)
{
	struct buf whole = { 0 };
	struct buf part = { 0 };
	bool found = false;

	unicode_casemap(name, &whole);
	unicode_casemap(text, &part);
	for (size_t i = 0; i <= whole.len && !found; i++)
		found = slice_has_prefix(slice_from(buf_slice(&whole), i),
					 buf_slice(&part));
	buf_fini(&whole);
	buf_fini(&part);
	return found;
}

static bool is_any_of(const struct dav_request *request)
{
	return slice_eq(xml_attribute(request->xml, "test"),
			SLICE_LIT("anyof"));
}

static bool has_term(const struct dav_principal *one,
		     const struct xml_node *search)
{
	struct slice text;

	if (read_term(search, &text))
		return contains(one->name, text) ||
		       contains(one->full_name, text) ||
		       (one->address_count > 0 &&
			contains(one->addresses[0], text));
	return xml_child(xml_child(search, NS_DAV, "prop"), NS_CALDAV,
			 "calendar-user-type") &&
	       slice_eq_nocase(text, dav_user_type(one));
}

static bool matches(const struct dav_request *request,
		    const struct dav_principal *one)
{
	bool any_of = is_any_of(request);
	bool has_terms = false;

	XML_FOREACH (request->xml, search) {
		if (!xml_is(search, NS_DAV, "property-search"))
			continue;
		has_terms = true;
		if (has_term(one, search) == any_of)
			return any_of;
	}
	return !any_of || !has_terms;
}

static void searched(struct dav_request *request)
{
	const struct dav_ask_principals *ask = &request->ask.principals;
	struct found *found;

	if (dav_failed(request))
		return;
	found = begin_found(request, ask->count);
	found->is_truncated = ask->count == DAV_PAGE_COUNT;
	found->principals = ask->principals;
	for (size_t i = 0; i < ask->count; i++) {
		struct dav_principal one = ask->principals[i];

		if (!matches(request, &one))
			continue;
		ask->principals[found->count] = one;
		found->urls[found->count++] =
			dav_url_principal(one.name, one.is_group);
	}
	write_found(request);
}

/* A text that every match contains, for the port to search; may be empty. */
static struct slice common_text(const struct dav_request *request)
{
	struct slice common = SLICE_NONE;
	bool is_first = true;

	XML_FOREACH (request->xml, search) {
		struct slice text;

		if (!xml_is(search, NS_DAV, "property-search") ||
		    !read_term(search, &text))
			continue;
		if (!is_first && is_any_of(request) && !slice_eq(text, common))
			return SLICE_NONE;
		if (text.len > common.len)
			common = text;
		is_first = false;
	}
	return common;
}

/* The Python caldav library puts the properties after an empty prop element. */
static void adopt_stray_properties(struct dav_request *request)
{
	struct xml_node *list = request->xml->children;

	while (list && !xml_is(list, NS_DAV, "prop"))
		list = list->next;
	if (list && !list->children &&
	    !xml_is(list->next, NS_DAV, "property-search")) {
		list->children = list->next;
		list->next = NULL;
	}
}

void dav_report_principal_search(struct dav_request *request)
{
	adopt_stray_properties(request);
	if (xml_count(request->xml) > DAV_TERMS_MAX + 2) {
		dav_refuse(request, 413, "The search has too many terms.");
	} else if (dav_read_selection(request)) {
		request->ask.principals = (struct dav_ask_principals){
			.text = common_text(request),
		};
		dav_ask(request, DAV_ASK_PRINCIPALS, &request->url.place,
			searched);
	}
}

void dav_report_searchable(struct dav_request *request)
{
	XML_ADD(&request->body,
		XML_PROLOG "<D:principal-search-property-set" XML_PREFIXES ">"
			   "<D:principal-search-property>"
			   "<D:prop><D:displayname/></D:prop>"
			   "<D:description xml:lang=\"en\">Name</D:description>"
			   "</D:principal-search-property>"
			   "</D:principal-search-property-set>\n");
	dav_reply(request, 200, DAV_XML_TYPE);
}

/* ---- principal-match ---- */

static void got_self(struct dav_request *request)
{
	const struct dav_principal *self = request->ask.principals.principals;
	struct found *found;

	if (dav_failed(request))
		return;
	found = begin_found(request, self->related_count + 1);
	found->urls[found->count++] = dav_url_principal(request->user, false);
	for (size_t i = 0; i < self->related_count; i++)
		found->urls[found->count++] =
			dav_url_principal(self->related[i], true);
	write_found(request);
}

void dav_report_principal_match(struct dav_request *request)
{
	if (!xml_child(request->xml, NS_DAV, "self")) {
		dav_refuse_for(request, 403, "D:supported-report",
			       "Only DAV:self can be matched.");
	} else if (dav_read_selection(request)) {
		request->ask.principals = (struct dav_ask_principals){
			.text = request->user,
			.exact = true,
		};
		dav_ask(request, DAV_ASK_PRINCIPALS, &request->url.place,
			got_self);
	}
}

/* ---- acl-principal-prop-set ---- */

static bool has_url(const struct found *found, const struct dav_url *url)
{
	for (size_t i = 0; i < found->count; i++)
		if (found->urls[i].type == url->type &&
		    slice_eq(found->urls[i].user, url->user))
			return true;
	return false;
}

static void got_acl(struct dav_request *request)
{
	const struct dav_collection *collection = request->target.collection;
	struct found *found;

	if (!(collection->rights & DAV_RIGHT_ADMIN)) {
		dav_refuse_for(request, 403, "D:need-privileges",
			       "You may not read this ACL.");
		return;
	}
	found = begin_found(request, collection->ace_count);
	for (size_t i = 0; i < collection->ace_count; i++) {
		struct dav_url url = dav_principal_of(
			collection->acl[i].identifier, collection->place.owner);

		if (url.type != DAV_NOWHERE && !has_url(found, &url))
			found->urls[found->count++] = url;
	}
	write_found(request);
}

void dav_report_acl_principals(struct dav_request *request)
{
	if (dav_read_selection(request))
		dav_resolve(request, got_acl);
}
