/*
 * Reads a collection's properties and shares from the old server, in the form
 * in which they are stored here.
 */
#include "base/text/unicode.h"
#include "cmd/dav/migrate.h"
#include "dav/properties.h"
#include "dav/xml_write.h"
#include "vobject/content.h"
#include "vobject/file.h"

#define VALUE_MAX (DAV_PROPERTIES_MAX / 2) /* bytes of one property */

/* Servers leave these out of allprop. */
#define NAMED_PROPERTIES                                                     \
	"<D:displayname/><D:acl/><CS:invite/><CS:publish-url/>"              \
	"<C:calendar-description/><CR:addressbook-description/>"             \
	"<C:calendar-timezone/><C:calendar-timezone-id/>"                    \
	"<C:supported-calendar-component-set/><C:schedule-calendar-transp/>" \
	"<C:default-alarm-vevent-datetime/><C:default-alarm-vevent-date/>"   \
	"<calendar-color xmlns='http://apple.com/ns/ical/'/>"                \
	"<calendar-order xmlns='http://apple.com/ns/ical/'/>"

/* ---- properties ---- */

/* Whether a client has set it, as opposed to the server computing it. */
static bool is_clients(const struct xml_node *prop)
{
	if (vname_in(slice_str(prop->ns), NS_DAV " " NS_CALDAV " " NS_CARDDAV))
		return vname_in(
			slice_str(prop->name),
			"displayname calendar-description "
			"addressbook-description schedule-calendar-transp "
			"default-alarm-vevent-datetime "
			"default-alarm-vevent-date");
	return !vname_in(slice_str(prop->ns), NS_CALENDARSERVER
			 " " NS_CYRUS
			 " http://sabredav.org/ns http://me.com/_namespace/");
}

static void keep(struct dav_transfer *transfer, const char *key,
		 struct buf *value)
{
	if (value->len > VALUE_MAX)
		dav_migration_note(transfer->migration, SEVERITY_LOSS,
				   "the property %s is larger than %d bytes",
				   key, VALUE_MAX);
	else if (value->len > 0)
		field_set(transfer->old[PART_PROPERTIES], key,
			  json_string(buf_cstr(value)));
	buf_fini(value);
}

static void take_properties(struct dav_transfer *transfer,
			    const struct xml_node *response)
{
	XML_FOREACH (response, propstat) {
		const struct xml_node *found = multistatus_found(propstat);

		if (!found)
			continue;
		XML_FOREACH (found, prop) {
			struct buf value = { 0 };

			if (is_clients(prop))
				xml_add_content(prop, VALUE_MAX, &value);
			keep(transfer,
			     arena_printf(transfer->migration->remote.arena,
					  "{%s}%s", prop->ns, prop->name),
			     &value);
		}
	}
}

static void take_components(struct dav_transfer *transfer,
			    const struct xml_node *response)
{
	const struct xml_node *set = multistatus_prop(
		response, NS_CALDAV, "supported-calendar-component-set");
	struct buf value = { 0 };

	if (set)
		dav_read_components(set, &value);
	keep(transfer, DAV_COMPONENTS, &value);
}

static void take_zone(struct dav_transfer *transfer,
		      const struct xml_node *response)
{
	const struct xml_node *zone =
		multistatus_prop(response, NS_CALDAV, "calendar-timezone");
	const struct xml_node *id =
		multistatus_prop(response, NS_CALDAV, "calendar-timezone-id");
	struct buf system = { 0 }, value = { 0 };
	struct vobject_problem problem;

	if (zone && !vobject_check_timezone(zone->text, &problem))
		xml_add_text(zone->text, &value);
	else if (id && vobject_timezone_write(slice_trim(id->text), &system))
		xml_add_text(buf_slice(&system), &value);
	else if ((zone && zone->text.len > 0) || (id && id->text.len > 0))
		dav_migration_note(transfer->migration, SEVERITY_LOSS,
				   "its time zone is invalid or unknown");
	keep(transfer, DAV_TIMEZONE, &value);
	buf_fini(&system);
}

/* ---- shares ---- */

static void add_entry(struct dav_migration *migration, json_t *acl,
		      struct dav_ace ace)
{
	const char *key = arena_printf(migration->remote.arena, "%s%.*s",
				       ace.negative ? "-" : "",
				       SLICE_FMT(ace.identifier));

	field_set(acl, key, ctl_number(acl, key) | ace.rights);
}

/* False: without this denial, the other entries would grant too much. */
static bool leave_out(struct dav_migration *migration, struct dav_ace ace)
{
	dav_migration_note(
		migration,
		migration->dry_run ? SEVERITY_WARNING : SEVERITY_LOSS,
		"%s %.*s: there is no such user or ACL group here",
		ace.negative ? "cannot copy any share, as it denies access to"
			     : "cannot share it with",
		SLICE_FMT(ace.identifier));
	return !ace.negative;
}

/* Adds the entries under the old server's names. False: as for leave_out. */
static bool read_acl(struct dav_migration *migration,
		     const struct xml_node *list, json_t *acl)
{
	bool safe = true;

	XML_FOREACH (list, node) {
		struct dav_ace ace;
		enum multistatus_ace kind =
			multistatus_ace(migration->remote.arena, node,
					&migration->principal, &ace);

		if (kind == MULTISTATUS_ACE_SHARE && utf8_valid(ace.identifier))
			add_entry(migration, acl, ace);
		else if (kind != MULTISTATUS_ACE_NONE)
			safe &= leave_out(migration, ace);
	}
	return safe;
}

/* In Cyrus, "anyone" ends at the border of the owner's domain. */
static bool may_grant(struct dav_migration *migration, struct dav_ace ace,
		      const json_t *names)
{
	if (ace.negative || !slice_eq(ace.identifier, SLICE_LIT("anyone")) ||
	    !field_flag(names, "open"))
		return true;
	return dav_migration_note(
		migration,
		migration->options->verifies ? SEVERITY_WARNING
					     : SEVERITY_WIDER,
		"its share with \"anyone\" opens it to all domains until you "
		"run `murderctl domain add`");
}

static bool take_shares(struct dav_transfer *transfer,
			const struct xml_node *list)
{
	struct dav_migration *migration = transfer->migration;
	json_t *acl = json_object(), *rights;
	bool safe = read_acl(migration, list, acl);
	json_t *names =
		dav_migration_call(migration, "dav.resolve",
				   json_pack("{s:O}", "acl", acl), SLICE_NONE);
	const char *key;

	if (!names) {
		json_decref(acl);
		return false;
	}
	json_object_foreach(acl, key, rights)
	{
		const char *known =
			ctl_text(json_object_get(names, "known"), key);
		struct dav_ace ace = {
			slice_str(*known ? known : key + (*key == '-')),
			*key == '-', (uint32_t)json_integer_value(rights)
		};

		if (!*known)
			safe &= leave_out(migration, ace);
		else if (strcmp(known, migration->user) != 0 &&
			 may_grant(migration, ace, names))
			add_entry(migration, transfer->old[PART_SHARES], ace);
	}
	if (!safe)
		json_object_clear(transfer->old[PART_SHARES]);
	json_decref(names);
	json_decref(acl);
	return true;
}

static bool names_a_sharee(struct dav_migration *migration,
			   const struct xml_node *list)
{
	struct dav_ace ace;

	XML_FOREACH (list, node) {
		if (multistatus_ace(migration->remote.arena, node,
				    &migration->principal,
				    &ace) == MULTISTATUS_ACE_SHARE &&
		    (ace.rights & DAV_RIGHT_READ))
			return true;
	}
	return false;
}

/* Some servers list sharees only by their addresses, outside the ACL. */
static void report_other_sharing(struct dav_migration *migration,
				 const struct xml_node *response,
				 const struct xml_node *acl)
{
	const struct xml_node *invite =
		multistatus_prop(response, NS_CALENDARSERVER, "invite");

	if (!acl)
		dav_migration_note(
			migration, SEVERITY_WARNING,
			"the old server shows no ACL, so no shares are copied");
	if (xml_child(multistatus_prop(response, NS_CALENDARSERVER,
				       "publish-url"),
		      NS_DAV, "href"))
		dav_migration_note(migration, SEVERITY_WARNING,
				   "its public link is not copied");
	if (!invite || (acl && names_a_sharee(migration, acl)))
		return;
	XML_FOREACH (invite, user) {
		const struct xml_node *href = xml_child(user, NS_DAV, "href");

		if (href && xml_is(user, NS_CALENDARSERVER, "user") &&
		    xml_child(user, NS_CALENDARSERVER, "invite-accepted"))
			dav_migration_note(migration, SEVERITY_LOSS,
					   "cannot share it with %.*s, whom "
					   "its ACL does not name",
					   SLICE_FMT(href->text));
	}
}

bool dav_transfer_fetch_settings(struct dav_transfer *transfer)
{
	struct dav_migration *migration = transfer->migration;
	const char *path = transfer->href.path;
	const struct xml_node *named =
		remote_describe(&migration->remote, path, NAMED_PROPERTIES);
	const struct xml_node *acl = multistatus_prop(named, NS_DAV, "acl");
	const struct xml_node *all;

	if (!named)
		return dav_migration_unreadable(migration);
	all = remote_describe(&migration->remote, path, NULL);
	if (all)
		take_properties(transfer, all);
	else
		dav_migration_note(
			migration, SEVERITY_WARNING,
			"only its standard properties are copied: %s",
			migration->remote.why);
	take_properties(transfer, named);
	if (migration->kind == DAV_CALENDAR) {
		take_components(transfer, named);
		take_zone(transfer, named);
	}
	report_other_sharing(migration, named, acl);
	return !acl || take_shares(transfer, acl);
}
