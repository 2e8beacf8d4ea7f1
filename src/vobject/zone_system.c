/*
 * Time zones that an object names but does not define, from the tz database.
 *
 * This is the folder's only I/O: libical reads a zone's file the first time it
 * is needed. Its built-in zones are shared objects that change when they are
 * read, so they are not used, and neither is its ring of temporary strings.
 * Each zone is kept in a list that only grows, which threads read without
 * locks.
 */
#include <libical/ical.h>
#include <libical/icaltz-util.h>
#include <stdatomic.h>

#include "base/mem.h"
#include "vobject/zone.h"

#define ZONE_NAME_MAX 64 /* bytes; the longest in the database has 32 */
#define NAME_PARTS_MAX 3 /* America/Argentina/Salta */
#define LABEL_MAX 128    /* bytes of a Windows label */

struct system_zone {
	struct system_zone *next;
	struct arena arena;
	struct slice name, text;
	struct vcomp *comp;
};

static _Atomic(struct system_zone *) loaded;

/* tidy: allow globals: any function that reads a time may need a zone */
static _Thread_local struct {
	vzone_source *read;
	void *arg;
} elsewhere;

void vzone_set_source(vzone_source *source, void *arg)
{
	elsewhere.read = source;
	elsewhere.arg = arg;
}

/*
 * Every part of a zone's name starts with a capital letter. That keeps the name
 * inside the database, and away from its copies in posix/ and right/.
 */
static bool is_zone_name(struct slice name)
{
	unsigned parts = 1;

	if (name.len == 0 || name.len > ZONE_NAME_MAX)
		return false;
	for (size_t i = 0; i < name.len; i++) {
		uint8_t c = name.data[i];

		if (c >= 'A' && c <= 'Z')
			continue;
		if (i == 0 || name.data[i - 1] == '/')
			return false;
		if (c == '/' && i + 1 < name.len)
			parts++;
		else if ((c < 'a' || c > 'z') && (c < '0' || c > '9') &&
			 c != '_' && c != '-' && c != '+')
			return false;
	}
	return parts <= NAME_PARTS_MAX;
}

static void read_file(void *arg unused_arg, struct slice name, struct buf *out)
{
	char *location = mem_dup(name.data, name.len), *text;
	icalcomponent *comp = icaltzutil_fetch_timezone(location);

	mem_free(location);
	if (comp == NULL)
		return;
	text = icalcomponent_as_ical_string_r(comp);
	icalcomponent_free(comp);
	if (text == NULL)
		return;
	buf_add_str(out, text);
	icalmemory_free_buffer(text);
}

static struct system_zone *add(struct slice name, struct slice text)
{
	struct system_zone *zone = mem_zalloc(1, sizeof(*zone));
	struct vobject_problem problem = { 0 };

	zone->name = arena_slice(&zone->arena, name);
	zone->text = arena_slice(&zone->arena, text);
	zone->comp = vcomp_parse(&zone->arena, zone->text,
				 "valid-calendar-data", &problem);
	if (zone->comp != NULL)
		zone->comp->props = NULL;
	zone->next = atomic_load(&loaded);
	while (!atomic_compare_exchange_weak(&loaded, &zone->next, zone))
		continue;
	return zone;
}

/* Two threads may load one zone at once. Both copies then stay. */
static const struct system_zone *load(struct slice name, vzone_source *source)
{
	struct system_zone *zone;
	struct buf text = { 0 };

	if (!is_zone_name(name))
		return NULL;
	for (zone = atomic_load(&loaded); zone != NULL; zone = zone->next) {
		if (slice_eq(zone->name, name))
			return zone;
	}
	source(elsewhere.arg, name, &text);
	if (text.len > 0)
		zone = add(name, buf_slice(&text));
	buf_fini(&text);
	return zone;
}

struct slice vzone_system_text(struct slice name)
{
	const struct system_zone *zone = load(name, read_file);

	return zone != NULL ? zone->text : SLICE_NONE;
}

static const struct vcomp *find(struct slice name)
{
	const struct system_zone *zone =
		load(name, elsewhere.read != NULL ? elsewhere.read : read_file);

	return zone != NULL ? zone->comp : NULL;
}

/* Whether the zone ever has an offset such as "+01:00". Empty means zero. */
static bool has_offset(const struct vcomp *zone, struct slice offset)
{
	if (offset.len == 0)
		offset = SLICE_LIT("+00:00");
	for (const struct vcomp *c = zone->comps; c != NULL; c = c->next) {
		struct slice to = vcomp_value(c, "TZOFFSETTO");

		if (to.len == 5 && offset.len == 6 &&
		    memcmp(to.data, offset.data, 3) == 0 &&
		    memcmp(to.data + 3, offset.data + 4, 2) == 0)
			return true;
	}
	return false;
}

/*
 * "(UTC+01:00) Amsterdam, Berlin" or "(GMT-05:00) Eastern Time (US & Canada)":
 * the first known place with that offset. La Paz is in Bolivia and in Mexico.
 */
static const struct vcomp *find_label(struct slice label)
{
	struct slice offset = slice_from(slice_cut(&label, ')'), 4);

	while (label.len > 0) {
		struct slice place = slice_cut(&label, ',');
		const char *name =
			vzone_windows_place(slice_trim(slice_cut(&place, '(')));
		const struct vcomp *zone =
			name != NULL ? find(slice_str(name)) : NULL;

		if (zone != NULL && has_offset(zone, offset))
			return zone;
	}
	return NULL;
}

const struct vcomp *vzone_system(struct slice tzid)
{
	const char *name = vzone_windows(tzid);

	if (name != NULL)
		return find(slice_str(name));
	if (tzid.len <= LABEL_MAX &&
	    (slice_has_prefix(tzid, SLICE_LIT("(UTC")) ||
	     slice_has_prefix(tzid, SLICE_LIT("(GMT"))))
		return find_label(tzid);
	/* Without a prefix such as /mozilla.org/20050126_1/. */
	while (tzid.len > 0) {
		const struct vcomp *comp = find(tzid);

		if (comp != NULL)
			return comp;
		slice_cut(&tzid, '/');
	}
	return NULL;
}
