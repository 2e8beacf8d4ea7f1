/*
 * Walks a user's home sets on the old server. What is not one of the user's own
 * calendars or address books is reported.
 */
#include "cmd/dav/layout.h"
#include "cmd/dav/migrate.h"

/* A property of the home set here: JSON with the record of each collection. */
#define RECORDS "{urn:murder:dav}migrated"

#define NS_OWNCLOUD "http://owncloud.org/ns"

static const struct {
	const char *ns, *home, *type;
} kinds[CTL_DAV_KINDS] = {
	[DAV_CALENDAR] = { NS_CALDAV, "calendar-home-set", "calendar" },
	[DAV_ADDRESSBOOK] = { NS_CARDDAV, "addressbook-home-set",
			      "addressbook" },
};

/* NULL: a reported failure. */
static json_t *read_records(struct dav_migration *migration)
{
	json_t *home, *records;

	if (migration->dry_run)
		return json_object();
	home = dav_migration_call(migration, "dav.describe", json_object(),
				  SLICE_NONE);
	if (!home)
		return NULL;
	records = json_loads(
		ctl_text(json_object_get(home, "properties"), RECORDS),
		JSON_REJECT_DUPLICATES, NULL);
	json_decref(home);
	if (json_is_object(records))
		return records;
	json_decref(records);
	return json_object();
}

static void write_records(struct dav_migration *migration,
			  const json_t *records)
{
	size_t size = json_dumpb(records, NULL, 0, JSON_COMPACT);
	char *text = arena_alloc(migration->remote.arena, size);

	json_dumpb(records, text, size, JSON_COMPACT);
	dav_migration_do(
		migration, "dav.set",
		json_pack("{s:{s:s%}}", "properties", RECORDS, text, size));
}

/* It keeps its name if it can, so that clients find it at the same path. */
static void choose_name(struct dav_migration *migration, struct dav_href href,
			struct slice_set *taken)
{
	json_t *args = json_object();
	bool kept;

	layout_set_name(args, href.name);
	kept = slice_eq(href.name, slice_str(ctl_text(args, "name"))) &&
	       slice_set_add(taken, href.name);
	if (!kept)
		layout_distinguish(args, href.plain);
	migration->name = arena_printf(migration->remote.arena, "%s",
				       ctl_text(args, "name"));
	if (!kept)
		dav_migration_note(migration, SEVERITY_WARNING,
				   "renamed from \"%.*s\"",
				   SLICE_FMT(href.name));
	json_decref(args);
}

/* The calendar for invitations is a property of the scheduling inbox. */
static void find_default(struct dav_migration *migration,
			 const struct xml_node *principal)
{
	struct remote *remote = &migration->remote;
	struct dav_href inbox = multistatus_href(
		remote->arena,
		multistatus_prop(principal, NS_CALDAV, "schedule-inbox-URL"));
	const struct xml_node *response;

	if (inbox.name.len == 0)
		return;
	response = remote_describe(remote, inbox.path,
				   "<C:schedule-default-calendar-URL/>");
	if (!response && remote->status != 404)
		dav_migration_note(
			migration, SEVERITY_WARNING,
			"the choice of a default calendar is not copied: %s",
			remote->why);
	response = multistatus_prop(response, NS_CALDAV,
				    "schedule-default-calendar-URL");
	migration->default_calendar =
		multistatus_href(remote->arena, response).plain;
}

/* A choice that was made here stays. The home set stores it for the inbox. */
static void copy_default(struct dav_migration *migration, const char *name)
{
	json_t *home = dav_migration_call(migration, "dav.describe",
					  json_object(), SLICE_NONE);
	const char *chosen = ctl_text(json_object_get(home, "properties"),
				      DAV_DEFAULT_CALENDAR);
	const char *here = *chosen ? chosen : "Default";
	bool differs = home && strcmp(here, name) != 0;

	if (differs && !*chosen && migration->writes)
		dav_migration_do(migration, "dav.set",
				 json_pack("{s:{s:s}}", "properties",
					   DAV_DEFAULT_CALENDAR, name));
	else if (differs)
		dav_migration_note(migration, SEVERITY_WARNING,
				   "the default calendar is %s here, and %s on "
				   "the old server",
				   here, name);
	json_decref(home);
}

static void migrate_one(struct dav_migration *migration, struct dav_href href,
			json_t *records)
{
	struct arena *outer = migration->remote.arena, arena = { 0 };
	json_t *url =
		json_string_nocheck(remote_url(&migration->remote, href.path));
	const char *key = arena_printf(
		&arena, "%llx", (unsigned long long)dav_migrate_digest(url));
	const char *name = migration->name;
	json_t *before = json_object_get(records, key);
	json_t *record = json_array_size(before) == PART_COUNT
				 ? json_deep_copy(before)
				 : json_pack("[i, i, i]", 0, 0, 0);

	migration->remote.arena = &arena;
	migration->collections[migration->kind]++;
	dav_migrate_collection(migration, href, record);
	migration->name = NULL;
	if (migration->writes && !json_equal(before, record)) {
		json_object_set(records, key, record);
		write_records(migration, records);
	}
	if (slice_eq(href.plain, migration->default_calendar) &&
	    json_integer_value(json_array_get(record, PART_OBJECTS)) != 0) {
		copy_default(migration, name);
		migration->default_calendar = SLICE_NONE;
	}
	migration->remote.arena = outer;
	json_decref(record);
	json_decref(url);
	arena_fini(&arena);
}

/* Nextcloud names the real owner of a shared collection in its own property. */
static bool is_anothers(struct dav_migration *migration,
			const struct xml_node *response,
			const struct xml_node *type)
{
	struct dav_href owner =
		multistatus_href(migration->remote.arena,
				 multistatus_prop(response, NS_DAV, "owner"));
	const struct xml_node *real =
		multistatus_prop(response, NS_OWNCLOUD, "owner-principal");

	return xml_child(type, NS_CALENDARSERVER, "shared") ||
	       (owner.name.len > 0 &&
		!slice_eq_nocase(owner.name, migration->principal.name)) ||
	       (real && !slice_has_suffix(migration->principal.plain,
					  slice_trim(real->text)));
}

/* Such as the scheduling inbox, attachments, or a subscription to a feed. */
static void report_other(struct dav_migration *migration, struct dav_href href,
			 const struct xml_node *type)
{
	const struct xml_node *list;

	if (xml_child(type, NS_CALDAV, "schedule-outbox") ||
	    xml_child(type, NS_CALDAV, "calendar") ||
	    xml_child(type, NS_CARDDAV, "addressbook"))
		return;
	list = remote_find(&migration->remote, href.path, true, "<D:getetag/>");
	if (list && xml_count(list) <= 1 &&
	    !xml_child(type, NS_CALENDARSERVER, "subscribed"))
		return;
	dav_migration_note(
		migration, SEVERITY_WARNING, "%.*s is not copied: %s",
		SLICE_FMT(href.plain),
		xml_child(type, NS_CALDAV, "schedule-inbox")
			? "it has notices of invitations, whose events are in "
			  "the calendars"
			: "it is not a calendar or address book of this user");
}

static void migrate_home(struct dav_migration *migration, struct dav_href home,
			 struct slice_set *taken)
{
	const struct xml_node *list =
		remote_find(&migration->remote, home.path, true,
			    "<D:resourcetype/><D:owner/>"
			    "<owner-principal xmlns='" NS_OWNCLOUD "'/>");
	json_t *records = list ? read_records(migration) : NULL;

	if (!list)
		dav_migration_unreadable(migration);
	if (!records)
		return;
	XML_FOREACH (list, response) {
		struct dav_href href =
			multistatus_href(migration->remote.arena, response);
		const struct xml_node *type =
			multistatus_prop(response, NS_DAV, "resourcetype");

		if (!xml_is(response, NS_DAV, "response") ||
		    (type && slice_eq(href.plain, home.plain)))
			continue;
		if (!type || href.name.len == 0) {
			dav_migration_note(
				migration, SEVERITY_LOSS,
				"the old server does not describe \"%s\" in %s",
				href.path, home.path);
		} else if (!xml_child(type, kinds[migration->kind].ns,
				      kinds[migration->kind].type)) {
			report_other(migration, href, type);
		} else if (xml_child(type, NS_CARDDAV, "directory") ||
			   slice_eq(href.name, SLICE_LIT(DAV_USERS_BOOK))) {
			dav_migration_note(
				migration, SEVERITY_WARNING,
				"%.*s is not copied: the server generates it",
				SLICE_FMT(href.plain));
		} else if (is_anothers(migration, response, type)) {
			dav_migration_note(
				migration, SEVERITY_WARNING,
				"%.*s is another user's, and is copied with "
				"its owner; this user's own alarms, title and "
				"color for it are not",
				SLICE_FMT(href.plain));
		} else {
			choose_name(migration, href, taken);
			migrate_one(migration, href, records);
		}
	}
	json_decref(records);
}

/* A server without delegation has no such group. */
static void report_delegates(struct dav_migration *migration,
			     const char *access)
{
	struct remote *remote = &migration->remote;
	struct slice principal = slice_str(migration->principal.path);
	const struct xml_node *members;
	const char *path;

	slice_cut_end(&principal, '/');
	path = arena_printf(remote->arena, "%.*s/calendar-proxy-%s/",
			    SLICE_FMT(principal), access);
	members = multistatus_prop(
		remote_describe(remote, path, "<D:group-member-set/>"), NS_DAV,
		"group-member-set");
	if (!members)
		return;
	XML_FOREACH (members, member) {
		struct dav_href delegate =
			multistatus_path(remote->arena, member->text);

		dav_migration_note(migration, SEVERITY_WARNING,
				   "the delegation to %.*s (%s) is not copied",
				   SLICE_FMT(delegate.name), access);
	}
}

void dav_migrate_homes(struct dav_migration *migration)
{
	struct remote *remote = &migration->remote;
	const struct xml_node *principal = remote_describe(
		remote, migration->principal.path,
		"<C:calendar-home-set/><CR:addressbook-home-set/>"
		"<C:schedule-inbox-URL/>");
	unsigned missing = 0;

	if (!principal) {
		dav_migration_unreadable(migration);
		return;
	}
	find_default(migration, principal);
	for (int kind = 0; kind < CTL_DAV_KINDS; kind++) {
		const struct xml_node *homes = multistatus_prop(
			principal, kinds[kind].ns, kinds[kind].home);
		struct slice_set taken = { 0 };

		migration->kind = (enum dav_kind)kind;
		if (!homes || !homes->children) {
			dav_migration_note(migration,
					   ++missing == CTL_DAV_KINDS
						   ? SEVERITY_FAILURE
						   : SEVERITY_WARNING,
					   "%s offers no %ss", remote->url,
					   ctl_dav_kinds[kind].noun);
			continue;
		}
		XML_FOREACH (homes, href)
			migrate_home(
				migration,
				multistatus_path(remote->arena, href->text),
				&taken);
		slice_set_fini(&taken);
	}
	if (migration->default_calendar.len > 0 && migration->writes)
		dav_migration_note(migration, SEVERITY_WARNING,
				   "the choice of %.*s as the default calendar "
				   "is not copied",
				   SLICE_FMT(migration->default_calendar));
	report_delegates(migration, "read");
	report_delegates(migration, "write");
}
