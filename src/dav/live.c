/*
 * The properties that the server computes (properties.h).
 */
#include "dav/properties.h"
#include "dav/sharing.h"
#include "dav/xml_write.h"
#include "http/response.h"
#include "vobject/vobject.h"

#define STORAGE (DAV_HOME | DAV_COLLECTION)

const char *dav_media_type(enum dav_kind kind)
{
	return kind == DAV_CALENDAR ? "text/calendar; charset=utf-8"
				    : "text/vcard; charset=utf-8";
}

static unsigned add_literal(const struct dav_value *value, const char *xml)
{
	buf_add_str(value->out, xml);
	return 200;
}

static unsigned add_number(const struct dav_value *value, uint64_t number)
{
	buf_add_u64(value->out, number);
	return 200;
}

unsigned dav_add_link(const struct dav_value *value, struct dav_url url)
{
	const struct dav_subject subject = { .url = url };

	if (value->nested)
		dav_add_response(value->nested, &subject, SLICE_NONE,
				 value->out);
	else
		dav_add_href(&url, value->out);
	return 200;
}

/* ---- any subject ---- */

static unsigned resourcetype(const struct dav_value *value)
{
	const struct dav_url *url = &value->subject->url;

	if (url->type == DAV_RESOURCE)
		return 200;
	add_literal(value, "<D:collection/>");
	if (url->type & DAV_PRINCIPAL)
		add_literal(value, "<D:principal/>");
	if (dav_url_is_box(url))
		return add_literal(value, dav_url_is(url, DAV_INBOX)
						  ? "<C:schedule-inbox/>"
						  : "<C:schedule-outbox/>");
	if (url->type == DAV_COLLECTION)
		add_literal(value, url->place.kind == DAV_CALENDAR
					   ? "<C:calendar/>"
					   : "<CR:addressbook/>");
	dav_add_sharing_type(value);
	return 200;
}

static unsigned displayname(const struct dav_value *value)
{
	const struct dav_url *url = &value->subject->url;
	const struct dav_principal *principal = value->subject->principal;
	struct slice name = url->user;

	if (url->type == DAV_COLLECTION)
		name = url->place.name;
	else if (url->type == DAV_USER && principal && principal->full_name.len)
		name = principal->full_name;
	xml_add_text(name, value->out);
	dav_add_owner_suffix(url, value->out);
	return 200;
}

static unsigned current_user_principal(const struct dav_value *value)
{
	return dav_add_link(value,
			    dav_url_principal(value->selection->user, false));
}

static unsigned principal_collection_set(const struct dav_value *value)
{
	return dav_add_link(value,
			    (struct dav_url){ .type = DAV_FOLDER,
					      .folder = DAV_PRINCIPALS });
}

static unsigned owner(const struct dav_value *value)
{
	const struct dav_subject *subject = value->subject;

	return dav_add_link(
		value,
		dav_url_principal(subject->collection
					  ? subject->collection->place.owner
					  : subject->url.place.owner,
				  false));
}

static unsigned acl_restrictions(const struct dav_value *value)
{
	return add_literal(value, "<D:no-invert/><D:deny-before-grant/>");
}

static unsigned empty(const struct dav_value *value unused_arg)
{
	return 200;
}

/* ---- principals ---- */

static unsigned principal_url(const struct dav_value *value)
{
	return dav_add_link(value, value->subject->url);
}

static unsigned add_related(const struct dav_value *value, bool are_groups)
{
	const struct dav_principal *principal = value->subject->principal;

	for (size_t i = 0; principal && i < principal->related_count; i++)
		dav_add_link(value, dav_url_principal(principal->related[i],
						      are_groups));
	return 200;
}

static unsigned group_member_set(const struct dav_value *value)
{
	if (value->subject->url.type == DAV_PROXY)
		return dav_add_proxy_members(value);
	return add_related(value, false);
}

static unsigned group_membership(const struct dav_value *value)
{
	if (value->subject->url.type != DAV_USER)
		return 200;
	add_related(value, true);
	return dav_add_proxy_memberships(value);
}

static unsigned calendar_home_set(const struct dav_value *value)
{
	return dav_add_link(
		value, dav_url_home(DAV_CALENDAR, value->subject->url.user));
}

static unsigned addressbook_home_set(const struct dav_value *value)
{
	return dav_add_link(
		value, dav_url_home(DAV_ADDRESSBOOK, value->subject->url.user));
}

static unsigned add_addresses(const struct dav_value *value, const char *start,
			      const char *end)
{
	const struct dav_principal *principal = value->subject->principal;
	const struct slice *name = &value->subject->url.user;
	bool known = principal && principal->address_count > 0;
	const struct slice *all = known ? principal->addresses : name;
	size_t count = known ? principal->address_count
			     : slice_find(*name, '@') < name->len;

	if (principal && principal->lacks_addresses)
		return 503;
	for (size_t i = 0; i < count; i++) {
		add_literal(value, start);
		xml_add_text(all[i], value->out);
		add_literal(value, end);
	}
	return 200;
}

/* Apple's Calendar needs it also without scheduling. */
static unsigned calendar_user_address_set(const struct dav_value *value)
{
	unsigned status = add_addresses(value, "<D:href>mailto:", "</D:href>");

	dav_add_href(&value->subject->url, value->out);
	return status;
}

static unsigned email_address_set(const struct dav_value *value)
{
	return add_addresses(value, "<CS:email-address>",
			     "</CS:email-address>");
}

/* ---- scheduling ---- */

struct slice dav_user_type(const struct dav_principal *principal)
{
	if (principal->user_type.len > 0)
		return principal->user_type;
	return slice_str(principal->is_group ? "GROUP" : "INDIVIDUAL");
}

static unsigned calendar_user_type(const struct dav_value *value)
{
	const struct dav_principal *principal = value->subject->principal;

	if (!principal)
		return 404;
	xml_add_text(dav_user_type(principal), value->out);
	return 200;
}

static unsigned add_calendar(const struct dav_value *value, struct slice name)
{
	struct dav_url url = dav_url_calendar(value->subject->url.user, name);

	dav_add_href(&url, value->out);
	return 200;
}

static unsigned inbox_url(const struct dav_value *value)
{
	return add_calendar(value, SLICE_LIT(DAV_INBOX));
}

static unsigned outbox_url(const struct dav_value *value)
{
	return add_calendar(value, SLICE_LIT(DAV_OUTBOX));
}

static unsigned default_calendar(const struct dav_value *value)
{
	const struct dav_property *stored = dav_stored(
		value->subject->collection, SLICE_LIT(DAV_DEFAULT_CALENDAR));

	if (!dav_url_is(&value->subject->url, DAV_INBOX))
		return 404;
	return add_calendar(value,
			    stored ? stored->value : SLICE_LIT("Default"));
}

/* A calendar counts only for the busy time of its owner. */
static unsigned calendar_transp(const struct dav_value *value)
{
	const struct dav_url *url = &value->subject->url;

	if (dav_url_is_box(url) || !value->selection->scheduling)
		return 404;
	return add_literal(value,
			   url->is_alias ? "<C:transparent/>" : "<C:opaque/>");
}

/* ---- collections ---- */

static unsigned ctag(const struct dav_value *value)
{
	struct slice token = value->subject->collection->token;

	if (dav_url_is(&value->subject->url, DAV_OUTBOX))
		return 404;
	xml_add_text(token, value->out);
	return token.len > 0 ? 200 : 503;
}

static unsigned sync_token(const struct dav_value *value)
{
	return dav_is_users_book(&value->subject->url.place) ? 404
							     : ctag(value);
}

static unsigned component_set(const struct dav_value *value)
{
	const struct dav_property *stored = dav_stored(
		value->subject->collection, SLICE_LIT(DAV_COMPONENTS));
	struct slice names =
		stored ? stored->value : SLICE_LIT("VEVENT,VTODO,VJOURNAL");

	while (names.len > 0) {
		enum vobject_kind kind =
			vobject_kind_of(slice_cut(&names, ','));

		if (kind != VOBJECT_NONE)
			buf_printf(value->out, "<C:comp name=\"%s\"/>",
				   vobject_kind_name(kind));
	}
	return 200;
}

static unsigned calendar_data_types(const struct dav_value *value)
{
	return add_literal(value, "<C:calendar-data content-type="
				  "\"text/calendar\" version=\"2.0\"/>");
}

static unsigned address_data_types(const struct dav_value *value)
{
	return add_literal(value, "<CR:address-data-type content-type="
				  "\"text/vcard\" version=\"3.0\"/>"
				  "<CR:address-data-type content-type="
				  "\"text/vcard\" version=\"4.0\"/>");
}

static unsigned collation_set(const struct dav_value *value)
{
	static const char *const names[] = { "i;ascii-casemap", "i;octet",
					     "i;unicode-casemap" };
	const char *prefix =
		value->subject->url.place.kind == DAV_CALENDAR ? "C" : "CR";

	for (size_t i = 0; i < ARRAY_LEN(names); i++)
		buf_printf(
			value->out,
			"<%s:supported-collation>%s</%s:supported-collation>",
			prefix, names[i], prefix);
	return 200;
}

static unsigned max_resource_size(const struct dav_value *value)
{
	return add_number(value, DAV_RESOURCE_MAX);
}

static bool has_quota(const struct dav_value *value)
{
	return value->selection->has_quota &&
	       dav_is_own(value->subject->collection, value->selection->user);
}

static unsigned quota_used(const struct dav_value *value)
{
	return has_quota(value)
		       ? add_number(value, value->selection->quota_used)
		       : 404;
}

static unsigned quota_available(const struct dav_value *value)
{
	uint64_t limit = value->selection->quota_limit;
	uint64_t used = value->selection->quota_used;

	if (!has_quota(value) || limit == UINT64_MAX)
		return 404;
	return add_number(value, limit > used ? limit - used : 0);
}

/* ---- resources ---- */

static unsigned add_tag(const struct dav_value *value, struct slice tag)
{
	XML_ADD(value->out, "\"");
	xml_add_text(tag, value->out);
	return add_literal(value, "\"");
}

static unsigned etag(const struct dav_value *value)
{
	return add_tag(value, value->subject->resource->etag);
}

static unsigned schedule_tag(const struct dav_value *value)
{
	struct slice tag = value->subject->resource->schedule_tag;

	return tag.len > 0 ? add_tag(value, tag) : 404;
}

static unsigned content_type(const struct dav_value *value)
{
	return add_literal(value,
			   dav_media_type(value->subject->url.place.kind));
}

static unsigned content_length(const struct dav_value *value)
{
	return add_number(value, value->subject->resource->size);
}

static unsigned last_modified(const struct dav_value *value)
{
	if (dav_is_users_book(&value->subject->url.place))
		return 404;
	http_add_date(value->subject->resource->modified_s, value->out);
	return 200;
}

static unsigned data(const struct dav_value *value)
{
	const struct dav_resource *resource = value->subject->resource;

	if (resource->data_err)
		return resource->data_err == ERR_LIMIT ? 507 : 503;
	*value->subject->gap =
		(struct dav_gap){ value->out->len, resource->data };
	return 200;
}

/* clang-format off */
const struct dav_live dav_live_table[] = {
	{ NS_DAV, "resourcetype", DAV_ANYWHERE, DAV_IN_ALLPROP, resourcetype },
	{ NS_DAV, "displayname", DAV_PRINCIPAL | DAV_PROXY | STORAGE,
	  DAV_IN_ALLPROP | DAV_WRITABLE, displayname },
	{ NS_DAV, "getetag", DAV_RESOURCE, DAV_IN_ALLPROP, etag },
	{ NS_DAV, "getcontenttype", DAV_RESOURCE, DAV_IN_ALLPROP,
	  content_type },
	{ NS_DAV, "getcontentlength", DAV_RESOURCE, DAV_IN_ALLPROP,
	  content_length },
	{ NS_DAV, "getlastmodified", DAV_RESOURCE, DAV_IN_ALLPROP,
	  last_modified },
	{ NS_DAV, "supported-report-set", DAV_ANYWHERE, 0,
	  dav_add_supported_report_set },
	{ NS_DAV, "sync-token", DAV_COLLECTION, 0, sync_token },
	{ NS_CALENDARSERVER, "getctag", DAV_COLLECTION, DAV_IN_ALLPROP, ctag },
	{ NS_DAV, "quota-used-bytes", STORAGE, DAV_IS_QUOTA, quota_used },
	{ NS_DAV, "quota-available-bytes", STORAGE, DAV_IS_QUOTA,
	  quota_available },

	/* A client that follows a redirect may have dropped its body. */
	{ NS_DAV, "current-user-principal", DAV_ANYWHERE, DAV_IN_ALLPROP,
	  current_user_principal },
	{ NS_DAV, "principal-collection-set", DAV_ANYWHERE, 0,
	  principal_collection_set },
	{ NS_DAV, "owner", STORAGE | DAV_RESOURCE, 0, owner },
	{ NS_DAV, "current-user-privilege-set", DAV_ANYWHERE,
	  DAV_NEEDS_COLLECTION, dav_add_current_user_privilege_set },
	{ NS_DAV, "supported-privilege-set", DAV_ANYWHERE, 0,
	  dav_add_supported_privilege_set },
	{ NS_DAV, "acl", DAV_COLLECTION | DAV_RESOURCE, DAV_NEEDS_COLLECTION,
	  dav_add_acl },
	{ NS_DAV, "acl-restrictions", DAV_COLLECTION, 0, acl_restrictions },
	{ NS_DAV, "inherited-acl-set", DAV_COLLECTION, 0, empty },
	{ NS_DAV, "principal-URL", DAV_PRINCIPAL | DAV_PROXY, 0,
	  principal_url },
	{ NS_DAV, "alternate-URI-set", DAV_PRINCIPAL, 0, empty },
	{ NS_DAV, "group-member-set", DAV_GROUP | DAV_PROXY, DAV_IS_DELEGATION,
	  group_member_set },
	{ NS_DAV, "group-membership", DAV_PRINCIPAL, DAV_IS_DELEGATION,
	  group_membership },

	{ NS_CALENDARSERVER, "calendar-proxy-read-for", DAV_USER,
	  DAV_IS_DELEGATION, dav_add_proxy_read_for },
	{ NS_CALENDARSERVER, "calendar-proxy-write-for", DAV_USER,
	  DAV_IS_DELEGATION, dav_add_proxy_write_for },
	{ NS_CALENDARSERVER, "invite", DAV_COLLECTION, 0, dav_add_invite },
	{ NS_CALENDARSERVER, "allowed-sharing-modes", DAV_COLLECTION, 0,
	  dav_add_allowed_sharing_modes },
	{ NS_CALENDARSERVER, "shared-url", DAV_COLLECTION, 0,
	  dav_add_shared_url },

	{ NS_CALDAV, "calendar-home-set", DAV_USER, 0, calendar_home_set },
	{ NS_CALDAV, "calendar-user-address-set", DAV_USER, 0,
	  calendar_user_address_set },
	{ NS_CALDAV, "supported-calendar-component-set", DAV_COLLECTION,
	  DAV_ONLY_CALENDAR, component_set },
	{ NS_CALDAV, "supported-calendar-data", DAV_COLLECTION,
	  DAV_ONLY_CALENDAR, calendar_data_types },
	{ NS_CALDAV, "supported-collation-set", DAV_COLLECTION,
	  DAV_ONLY_CALENDAR, collation_set },
	{ NS_CALDAV, "max-resource-size", DAV_COLLECTION, DAV_ONLY_CALENDAR,
	  max_resource_size },
	{ NS_CALDAV, "calendar-data", DAV_RESOURCE,
	  DAV_ONLY_CALENDAR | DAV_IS_DATA, data },

	{ NS_CALENDARSERVER, "email-address-set", DAV_USER, 0,
	  email_address_set },
	{ NS_CALDAV, "calendar-user-type", DAV_PRINCIPAL, DAV_IS_SCHEDULING,
	  calendar_user_type },
	{ NS_CALDAV, "schedule-inbox-URL", DAV_USER, DAV_IS_SCHEDULING,
	  inbox_url },
	{ NS_CALDAV, "schedule-outbox-URL", DAV_USER, DAV_IS_SCHEDULING,
	  outbox_url },
	{ NS_CALDAV, "schedule-default-calendar-URL", DAV_COLLECTION,
	  DAV_IS_SCHEDULING, default_calendar },
	{ NS_CALDAV, "schedule-calendar-transp", DAV_COLLECTION,
	  DAV_ONLY_CALENDAR | DAV_IN_ALLPROP | DAV_WRITABLE, calendar_transp },
	{ NS_CALDAV, "schedule-tag", DAV_RESOURCE, DAV_IS_SCHEDULING,
	  schedule_tag },

	{ NS_CARDDAV, "addressbook-home-set", DAV_USER, 0,
	  addressbook_home_set },
	{ NS_CARDDAV, "supported-address-data", DAV_COLLECTION,
	  DAV_ONLY_ADDRESSBOOK, address_data_types },
	{ NS_CARDDAV, "supported-collation-set", DAV_COLLECTION,
	  DAV_ONLY_ADDRESSBOOK, collation_set },
	{ NS_CARDDAV, "max-resource-size", DAV_COLLECTION,
	  DAV_ONLY_ADDRESSBOOK, max_resource_size },
	{ NS_CARDDAV, "address-data", DAV_RESOURCE,
	  DAV_ONLY_ADDRESSBOOK | DAV_IS_DATA, data },
	{ 0 },
};
/* clang-format on */

_Static_assert(ARRAY_LEN(dav_live_table) <= DAV_LIVE_MAX, "DAV_LIVE_MAX");
