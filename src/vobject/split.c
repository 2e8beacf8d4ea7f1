/*
 * Cuts an exported file into resources.
 *
 * The whole file is read first, because overrides and VTIMEZONEs may be
 * anywhere in it. A broken component costs only itself.
 */
#include "vobject/file.h"

#include <stdlib.h>

#include "base/text/base64.h"
#include "base/digest.h"
#include "vobject/calendar.h"
#include "vobject/check.h"
#include "vobject/fix.h"
#include "vobject/personal.h"
#include "vobject/repair.h"

#define WARNED_ZONES_MAX 32 /* unknown TZIDs that are reported once each */

/* A VCALENDAR of the file. */
struct container {
	struct container *next;
	struct vcomp *zones;
	struct slice prodid;
	bool obsolete; /* vCalendar 1.0 */
	bool is_private;
};

struct entry {
	struct vcomp *comp;
	const struct container *container; /* NULL: a card */
	struct slice uid, recurrence;
	uint64_t sequence;
	struct entry *next; /* with the same UID */
	bool leads;         /* it is the first with its UID */
};

struct split {
	const struct vobject_file_handler *handler;
	struct arena arena;
	struct vrepair repair;
	struct container *containers, *open;
	struct buf entries; /* struct entry */
	struct buf out;
	struct slice zone; /* the first X-WR-TIMEZONE */

	/* The component that is being read. */
	struct vparser parser;
	struct vobject_problem problem;
	bool skipping; /* after an error, until something begins */
	unsigned open_line;

	struct slice used[VOBJECT_ZONES_MAX], warned[WARNED_ZONES_MAX];
	unsigned used_count, warned_count;
	const struct entry *writing;
};

static void report(struct split *s, bool lost)
{
	s->handler->problem(s->handler->arg, s->problem.line, s->problem.text,
			    lost);
	s->problem = (struct vobject_problem){ 0 };
}

#define REPORT(s, lost, line, ...)                                 \
	(vproblem(&(s)->problem, VCAL_INVALID, line, __VA_ARGS__), \
	 report(s, lost))

static void add_uid(struct split *s, struct vcomp *comp)
{
	struct sha256 hash;
	struct buf hex = { 0 };
	const char *h;

	vfix_remove_props(comp, "UID");
	hash = vfix_fingerprint(comp);
	/* A UUID of version 8 (RFC 9562). */
	hash.octets[6] = (uint8_t)((hash.octets[6] & 0x0f) | 0x80);
	hash.octets[8] = (uint8_t)((hash.octets[8] & 0x3f) | 0x80);
	hex_encode(sha256_slice(&hash), &hex);
	h = buf_cstr(&hex);
	vfix_insert_prop(
		&s->arena, comp,
		arena_printf(&s->arena, "UID:%s%.8s-%.4s-%.4s-%.4s-%.12s",
			     VNAME_IS(vcomp_value(comp, "VERSION"), "4.0")
				     ? "urn:uuid:"
				     : "",
			     h, h + 8, h + 12, h + 16, h + 20));
	buf_fini(&hex);
}

static void keep(struct split *s, struct vcomp *comp)
{
	struct entry entry = { .comp = comp, .container = s->open };

	if (VNAME_IS(comp->name, "VCARD")) {
		entry.container = NULL;
		vfix_complete_card(&s->arena, comp);
	} else if (s->open->obsolete) {
		return;
	} else if (VNAME_IS(comp->name, "VTIMEZONE")) {
		comp->next = s->open->zones;
		s->open->zones = comp;
		return;
	} else if (vobject_kind_of(comp->name) == VOBJECT_NONE) {
		REPORT(s, !slice_has_prefix_nocase(comp->name, SLICE_LIT("X-")),
		       comp->line, "%.*s is not supported", VQUOTE(comp->name));
		return;
	}
	vfix_remove_empty_times(comp);
	if (vcomp_value(comp, "UID").len == 0)
		add_uid(s, comp);
	entry.uid = vcomp_value(comp, "UID");
	entry.recurrence = vcomp_value(comp, "RECURRENCE-ID");
	if (!slice_to_u64(vcomp_value(comp, "SEQUENCE"), INT32_MAX,
			  &entry.sequence))
		entry.sequence = 0;
	buf_add(&s->entries, &entry, sizeof(entry));
}

static void abandon(struct split *s)
{
	if (s->parser.depth > 0)
		REPORT(s, true, s->parser.root->line, "BEGIN:%.*s has no END",
		       VQUOTE(s->parser.root->name));
	s->parser.depth = 0;
	s->repair.old_card = false;
}

/* In vCard 2.1 a whole card may follow "AGENT:". In 3.0 it is the value. */
static struct slice embed_agent(struct split *s, struct slice text)
{
	unsigned line;

	if (!slice_has_prefix_nocase(slice_trim(s->repair.reader.rest),
				     SLICE_LIT("BEGIN:VCARD")))
		return text;
	buf_set(&s->out, text);
	while (!VNAME_IS(text, "END:VCARD") &&
	       vrepair_next(&s->repair, &text, &line)) {
		vtext_escape(text, &s->out);
		buf_add_str(&s->out, "\\n");
	}
	return arena_slice(&s->arena, buf_slice(&s->out));
}

static void feed(struct split *s, struct slice text, unsigned line)
{
	if (VNAME_IS(slice_trim(text), "VERSION:2.1"))
		s->repair.old_card = true;
	if (s->repair.old_card && VNAME_IS(text, "AGENT:"))
		text = embed_agent(s, text);
	if (!vparser_line(&s->parser, text, line)) {
		report(s, true);
		s->parser.depth = 0;
		s->skipping = true;
	} else if (s->parser.depth == 0) {
		keep(s, s->parser.root);
	}
	if (s->parser.depth == 0)
		s->repair.old_card = false;
}

static void begin(struct split *s, struct slice text, unsigned line)
{
	abandon(s);
	s->skipping = false;
	s->parser = (struct vparser){ .arena = &s->arena,
				      .invalid = VCAL_INVALID,
				      .problem = &s->problem };
	feed(s, text, line);
}

static void open_container(struct split *s, unsigned line)
{
	abandon(s);
	s->skipping = false;
	s->open = ARENA_NEW(&s->arena, struct container);
	s->open->next = s->containers;
	s->containers = s->open;
	s->open_line = line;
}

static void take_zone(struct split *s, struct slice tzid, unsigned line)
{
	if (s->zone.len == 0)
		s->zone = tzid;
	else if (!slice_eq(s->zone, tzid))
		REPORT(s, false, line,
		       "X-WR-TIMEZONE \"%.*s\" is ignored: the file names "
		       "another time zone first",
		       VQUOTE(tzid));
}

static void take_header(struct split *s, struct vprop *prop, unsigned line)
{
	s->open->is_private |=
		vobject_is_private(&(struct vcomp){ .props = prop });
	if (VNAME_IS(prop->name, "X-WR-TIMEZONE"))
		take_zone(s, slice_trim(prop->value), line);
	if (VNAME_IS(prop->name, "END"))
		REPORT(s, true, line, "END:%.*s has no BEGIN",
		       VQUOTE(prop->value));
	if (VNAME_IS(prop->name, "PRODID"))
		s->open->prodid = prop->text;
	if (VNAME_IS(prop->name, "VERSION") &&
	    VNAME_IS(slice_trim(prop->value), "1.0")) {
		s->open->obsolete = true;
		REPORT(s, true, line,
		       "vCalendar 1.0 is not supported; export as iCalendar");
	}
}

static void take_line(struct split *s, struct slice text, unsigned line)
{
	struct vprop prop = { 0 };
	bool valid = vprop_parse(text, &prop);
	bool begins = valid && VNAME_IS(prop.name, "BEGIN");
	struct slice name = slice_trim(prop.value);
	enum vobject_kind kind = vobject_kind_of(name);

	if (begins && VNAME_IS(name, "VCALENDAR")) {
		open_container(s, line);
	} else if (VNAME_IS(prop.name, "END") && VNAME_IS(name, "VCALENDAR")) {
		abandon(s);
		s->open = NULL;
	} else if (begins &&
		   (kind == VOBJECT_CARD ||
		    (s->open != NULL &&
		     (kind != VOBJECT_NONE || VNAME_IS(name, "VTIMEZONE") ||
		      (s->parser.depth == 0 && !s->skipping))))) {
		begin(s, text, line);
	} else if (s->parser.depth > 0) {
		feed(s, text, line);
	} else if (!s->skipping && s->open != NULL && valid) {
		take_header(s, &prop, line);
	} else if (!s->skipping) {
		REPORT(s, true, line, "not iCalendar or vCard data: \"%.*s\"",
		       VQUOTE(text));
		s->skipping = true;
	}
}

/* ---- writing the resources ---- */

static int compare_keys(const struct entry *x, const struct entry *y)
{
	int order = (x->container == NULL) - (y->container == NULL);

	return order != 0 ? order : slice_cmp(x->uid, y->uid);
}

static int compare_entries(const void *a, const void *b)
{
	const struct entry *x = *(struct entry *const *)a;
	const struct entry *y = *(struct entry *const *)b;
	int order = compare_keys(x, y);

	if (order == 0)
		order = slice_cmp(x->recurrence, y->recurrence);
	if (order == 0)
		order = (x->sequence < y->sequence) -
			(x->sequence > y->sequence);
	return order != 0 ? order : (x > y) - (x < y);
}

/* Chains the entries of each UID, the master first. Returns the chains. */
static size_t link_entries(struct split *s, struct entry *entries, size_t count)
{
	struct entry **sorted =
		arena_zalloc(&s->arena, count + 1, sizeof(*sorted));
	struct entry *last = NULL;
	size_t chains = 0;

	for (size_t i = 0; i < count; i++)
		sorted[i] = &entries[i];
	qsort(sorted, count, sizeof(*sorted), compare_entries);
	for (size_t i = 0; i < count; i++) {
		struct entry *e = sorted[i];

		if (last == NULL || compare_keys(last, e) != 0) {
			e->leads = true;
			chains++;
		} else if (!slice_eq(last->recurrence, e->recurrence)) {
			last->next = e;
		} else if (e->sequence < last->sequence) {
			REPORT(s, false, e->comp->line,
			       VOBJECT_SUPERSEDED
			       "line %u has a later revision of this "
			       "%.*s",
			       last->comp->line, VQUOTE(e->comp->name));
			continue;
		} else {
			if (!vfix_same(last->comp, e->comp))
				REPORT(s, true, e->comp->line,
				       "another %.*s, on line %u, has the "
				       "same UID \"%.*s\"",
				       VQUOTE(last->comp->name),
				       last->comp->line, VQUOTE(e->uid));
			continue;
		}
		last = e;
	}
	return chains;
}

static bool add_name(struct slice *names, unsigned *count, unsigned max,
		     struct slice name)
{
	for (unsigned i = 0; i < *count; i++) {
		if (slice_eq(names[i], name))
			return false;
	}
	if (*count < max)
		names[(*count)++] = name;
	return true;
}

static const struct vcomp *zone_in(const struct container *container,
				   struct slice tzid)
{
	const struct vcomp *zone = container->zones;

	while (zone != NULL &&
	       (zone->comps == NULL || !vcal_defines(zone, tzid)))
		zone = zone->next;
	return zone;
}

static void add_zone(void *arg, struct vprop *prop, struct slice tzid)
{
	struct split *s = arg;
	const struct vcomp *zone;

	if (s->used_count == VOBJECT_ZONES_MAX ||
	    !add_name(s->used, &s->used_count, VOBJECT_ZONES_MAX, tzid))
		return;
	zone = zone_in(s->writing->container, tzid);
	if (zone != NULL) {
		vcomp_write(zone, &s->out);
		return;
	}
	zone = vzone_system(tzid);
	for (const struct container *c = s->containers;
	     c != NULL && zone == NULL; c = c->next)
		zone = zone_in(c, tzid);
	if (zone != NULL)
		vzone_write(zone, tzid, &s->out);
	else if (add_name(s->warned, &s->warned_count, WARNED_ZONES_MAX, tzid))
		REPORT(s, false, prop->line,
		       "the time zone \"%.*s\" is unknown; its times count as "
		       "local time",
		       VQUOTE(tzid));
}

static void write_calendar(struct split *s, const struct entry *first)
{
	struct slice prodid = first->container->prodid;
	const struct entry *e;

	buf_add_str(&s->out, "BEGIN:VCALENDAR\r\nVERSION:2.0\r\n");
	vline_write(prodid.len > 0 ? prodid
				   : SLICE_LIT("PRODID:" VOBJECT_PRODID),
		    &s->out);
	s->used_count = 0;
	for (e = first; e != NULL; e = e->next) {
		s->writing = e;
		vcomp_each_tzid(e->comp, add_zone, s);
	}
	for (e = first; e != NULL; e = e->next)
		vcomp_write(e->comp, &s->out);
	buf_add_str(&s->out, "END:VCALENDAR\r\n");
}

/* Checks the components as they were read, to find the line of a problem. */
static void locate_problem(struct split *s, struct entry *first)
{
	struct vcomp root = { .name = SLICE_LIT("VCALENDAR"),
			      .comps = first->comp };
	struct vobject_problem found = { 0 };
	struct vobject_summary summary;

	for (struct entry *e = first; e != NULL; e = e->next)
		e->comp->next = e->next != NULL ? e->next->comp
				: first->container != NULL
					? first->container->zones
					: NULL;
	if (first->container != NULL)
		vcheck_calendar(&root, &summary, &found);
	else
		vcheck_card(first->comp, &summary, &found);
	if (found.line > 0)
		s->problem = found;
	else
		s->problem.line = first->comp->line;
}

static bool deliver(struct split *s, struct entry *first, size_t total)
{
	struct vobject_summary summary;
	enum err err;

	buf_clear(&s->out);
	if (first->container != NULL) {
		write_calendar(s, first);
		err = vobject_check_calendar(buf_slice(&s->out), &summary,
					     &s->problem);
	} else {
		vcomp_write(first->comp, &s->out);
		err = vobject_check_card(buf_slice(&s->out), &summary,
					 &s->problem);
	}
	if (err == ERR_NONE)
		return s->handler->object(s->handler->arg, buf_slice(&s->out),
					  &summary, first->comp->line, total);
	locate_problem(s, first);
	report(s, true);
	return true;
}

void vobject_file_split(struct slice file,
			const struct vobject_file_handler *handler)
{
	struct split s = { .handler = handler };
	struct entry *entries;
	size_t count, total;
	struct slice text;
	unsigned line;

	vrepair_init(&s.repair, &s.arena, file);
	while (vrepair_next(&s.repair, &text, &line)) {
		if (s.repair.doubt != NULL)
			REPORT(&s, s.repair.damaged, line, "%s",
			       s.repair.doubt);
		take_line(&s, text, line);
	}
	abandon(&s);
	if (s.open != NULL)
		REPORT(&s, true, s.open_line,
		       "BEGIN:VCALENDAR has no END; the file may be cut short");
	entries = (void *)s.entries.data;
	count = s.entries.len / sizeof(*entries);
	for (size_t i = 0; i < count; i++) {
		if (entries[i].container != NULL &&
		    entries[i].container->is_private)
			vfix_make_private(&s.arena, entries[i].comp);
	}
	total = link_entries(&s, entries, count);
	for (size_t i = 0; i < count; i++) {
		if (entries[i].leads && !deliver(&s, &entries[i], total))
			break;
	}
	vrepair_fini(&s.repair);
	buf_fini(&s.entries);
	buf_fini(&s.out);
	arena_fini(&s.arena);
}
