/*
 * The repairs of PUT. None drops anything that a user has entered.
 */
#include "vobject/accept.h"

#include "base/time/calendar.h"
#include "vobject/calendar.h"
#include "vobject/check.h"
#include "vobject/fix.h"
#include "vobject/lenient.h"
#include "vobject/vcalendar.h"

#define NO_START "DTSTART;X-MURDER-UNDATED=TRUE:19700101T000000Z"

/*
 * Appends a time in its standard form, and any other word as it is. Separators
 * are dropped, and fields carry over: T240000 is the next midnight.
 */
static void add_time(struct slice word, struct buf *out)
{
	struct slice rest = word;
	bool utc = slice_cut_end(&rest, 'Z');
	int fields[6] = { 0 };
	size_t count = 0;
	int64_t month, days;

	for (; count < ARRAY_LEN(fields) && rest.len > 0; count++) {
		size_t width = count == 0 ? 4 : 2;
		uint64_t number;

		if (rest.data[0] == (uint8_t) " --T::"[count])
			rest = slice_from(rest, 1);
		if (rest.len < width ||
		    !slice_to_u64(slice_first(rest, width), 9999, &number))
			break;
		fields[count] = (int)number;
		rest = slice_from(rest, width);
	}
	if (rest.len > 0 || (count != 3 && count != 6) || fields[1] == 0) {
		buf_add_slice(out, word);
		return;
	}
	month = fields[0] * INT64_C(12) + fields[1] - 1;
	days = calendar_days((struct calendar_date){
		(int)(month / 12), (int)(month % 12) + 1, fields[2] });
	vtime_write(count == 3 ? VTIME_DATE
		    : utc      ? VTIME_UTC
			       : VTIME_LOCAL,
		    ((days * 24 + fields[3]) * 60 + fields[4]) * 60 + fields[5],
		    out);
}

static void repair_times(struct arena *arena, struct vprop *prop)
{
	size_t head = prop->text.len - prop->value.len;
	bool is_rule = vname_in(prop->name, "RRULE EXRULE");
	uint8_t separator = is_rule ? ';' : ',';
	struct buf text = { 0 };

	buf_add(&text, prop->text.data, head);
	for (struct slice rest = prop->value; rest.len > 0;) {
		struct slice word = slice_cut(&rest, separator);

		if (slice_has_prefix_nocase(word, SLICE_LIT("UNTIL="))) {
			buf_add_str(&text, "UNTIL=");
			slice_cut(&word, '=');
		}
		add_time(word, &text);
		if (rest.len > 0)
			buf_add_octet(&text, separator);
	}
	prop->text = arena_slice(arena, buf_slice(&text));
	prop->value = slice_from(prop->text, head);
	buf_fini(&text);
}

/*
 * A stored event needs a start. Without any date it gets one that is marked,
 * and that lies before all that users look at. Its rule is put aside, because
 * the instances would be invented.
 */
static void add_start(struct arena *arena, struct vcomp *item)
{
	const struct vprop *from = vcomp_prop(item, "DTEND");
	struct slice value, tzid;

	if (from != NULL) {
		vfix_insert_prop(arena, item,
				 arena_printf(arena, "DTSTART%.*s:%.*s",
					      SLICE_FMT(from->params),
					      SLICE_FMT(from->value)));
		return;
	}
	if (vobject_kind_of(item->name) != VOBJECT_EVENT)
		return;
	for (struct vprop *p = item->props; p != NULL; p = p->next) {
		if (VNAME_IS(p->name, "RRULE"))
			vfix_set_prop(arena, p, SLICE_LIT("X-RRULE"), p->params,
				      p->value);
	}
	from = vcomp_prop(item, "RDATE");
	if (from == NULL) {
		vfix_insert_prop(arena, item, NO_START);
		return;
	}
	value = slice_first(from->value, slice_find(from->value, ','));
	value = slice_trim(slice_first(value, slice_find(value, '/')));
	tzid = vprop_param(from, "TZID");
	vfix_insert_prop(
		arena, item,
		tzid.len > 0 ? arena_printf(arena, "DTSTART;TZID=\"%.*s\":%.*s",
					    SLICE_FMT(tzid), SLICE_FMT(value))
			     : arena_printf(arena, "DTSTART%s:%.*s",
					    value.len == 8 ? ";VALUE=DATE" : "",
					    SLICE_FMT(value)));
}

static void repair_item(struct arena *arena, struct vcomp *item)
{
	vfix_remove_empty_times(item);
	for (struct vprop *p = item->props; p != NULL; p = p->next) {
		if (vname_in(p->name, "DTSTART DTEND DUE RECURRENCE-ID RDATE "
				      "EXDATE RRULE EXRULE"))
			repair_times(arena, p);
	}
	if (vcomp_prop(item, "DTSTART") == NULL &&
	    vcomp_prop(item, "RECURRENCE-ID") == NULL)
		add_start(arena, item);
}

static void mark_foreign(struct arena *arena, struct vcomp *comp)
{
	comp->name =
		slice_str(arena_printf(arena, "X-%.*s", SLICE_FMT(comp->name)));
}

static bool is_malformed(struct arena *arena, const struct vcomp *zone)
{
	struct vobject_problem problem = { 0 };
	struct vwork work = { VOBJECT_STEPS_MAX };

	return vzone_parse(arena, zone, &work, &problem) == NULL &&
	       problem.precondition != NULL;
}

/* The only offset of a zone holds at all times, so it needs no start. */
static void repair_observance(struct arena *arena, struct vcomp *comp,
			      bool alone)
{
	struct buf text = { 0 };
	int64_t offset;

	vfix_remove_empty_times(comp);
	for (struct vprop *p = comp->props; p != NULL; p = p->next) {
		if (vname_in(p->name, "DTSTART RDATE RRULE"))
			repair_times(arena, p);
		if (!vname_in(p->name, "TZOFFSETFROM TZOFFSETTO") ||
		    !vfix_read_offset(p->value, &offset))
			continue;
		buf_clear(&text);
		vfix_write_offset(offset, &text);
		vfix_set_prop(arena, p, p->name, p->params, buf_slice(&text));
	}
	if (alone && vcomp_prop(comp, "DTSTART") == NULL)
		vfix_insert_prop(arena, comp, "DTSTART:16010101T000000");
	buf_fini(&text);
}

/*
 * A malformed definition of a zone that the system knows gets its rules. One
 * that cannot be read at all is put aside, which leaves its times as they are.
 */
static void repair_zone(struct arena *arena, struct vcomp *zone)
{
	struct vobject_problem problem = { 0 };
	struct vwork work = { VOBJECT_STEPS_MAX };
	const struct vcomp *system;
	unsigned count = 0;

	if (vzone_parse(arena, zone, &work, &problem) != NULL)
		return;
	system = vzone_system(vcomp_value(zone, "TZID"));
	if (system == NULL)
		system = vzone_system(vcomp_value(zone, "X-LIC-LOCATION"));
	if (system != NULL) {
		zone->comps = system->comps;
		return;
	}
	for (struct vcomp *c = zone->comps; c != NULL; c = c->next, count++)
		repair_observance(arena, c, zone->comps->next == NULL);
	if (count <= VOBJECT_OBSERVANCES_MAX && is_malformed(arena, zone))
		mark_foreign(arena, zone);
}

static bool has_item(const struct vcomp *root)
{
	const struct vcomp *c = root->comps;

	while (c != NULL && vobject_kind_of(c->name) == VOBJECT_NONE)
		c = c->next;
	return c != NULL;
}

static bool repair_calendar(struct arena *arena, struct vcomp *root)
{
	bool is_object = has_item(root);
	unsigned zones = 0;

	if (VNAME_IS(vcomp_value(root, "VERSION"), "1.0") &&
	    !vcalendar_upgrade(arena, root))
		return false;
	vfix_remove_props(root, "METHOD");
	for (struct vcomp *c = root->comps; c != NULL; c = c->next) {
		if (VNAME_IS(c->name, "VTIMEZONE")) {
			if (++zones <= VOBJECT_ZONES_MAX)
				repair_zone(arena, c);
			continue;
		}
		if (is_object && vobject_kind_of(c->name) == VOBJECT_NONE &&
		    !slice_has_prefix_nocase(c->name, SLICE_LIT("X-")))
			mark_foreign(arena, c);
		if (c->next != NULL && vfix_same(c, c->next))
			c->next = c->next->next;
		repair_item(arena, c);
	}
	return true;
}

static bool repair(struct arena *arena, bool card, struct vcomp *root)
{
	if (!card)
		return repair_calendar(arena, root);
	vfix_flatten_card(arena, root);
	vfix_complete_card(arena, root);
	return true;
}

static enum err check(bool card, struct slice text,
		      struct vobject_summary *summary_r,
		      struct vobject_problem *problem_r)
{
	return card ? vobject_check_card(text, summary_r, problem_r)
		    : vobject_check_calendar(text, summary_r, problem_r);
}

enum err vobject_accept(struct arena *arena, bool card, struct slice *text,
			struct vobject_summary *summary_r,
			struct vobject_problem *problem_r)
{
	enum err err = check(card, *text, summary_r, problem_r);
	struct arena scratch = { 0 };
	struct buf repaired = { 0 };
	struct vcomp *root =
		err ? vcomp_parse_leniently(&scratch, *text) : NULL;

	if (root != NULL && repair(&scratch, card, root)) {
		/* The tree has the line numbers of the client's text. */
		*problem_r = (struct vobject_problem){ 0 };
		if ((card ? vcheck_card : vcheck_calendar)(root, summary_r,
							   problem_r)) {
			vcomp_write(root, &repaired);
			err = check(card, buf_slice(&repaired), summary_r,
				    problem_r);
		}
		if (!err)
			*text = arena_slice(arena, buf_slice(&repaired));
	}
	buf_fini(&repaired);
	arena_fini(&scratch);
	return err;
}

bool vobject_same(struct slice a, struct slice b)
{
	struct arena arena = { 0 };
	const struct vcomp *left, *right;
	bool same;

	if (slice_eq(a, b))
		return true;
	left = vcomp_parse_leniently(&arena, a);
	right = vcomp_parse_leniently(&arena, b);
	same = left != NULL && right != NULL && vfix_same(left, right);
	arena_fini(&arena);
	return same;
}

bool vobject_lacks_master(struct slice text)
{
	struct vobject_problem problem = { 0 };
	struct arena arena = { 0 };
	const struct vcomp *root =
		vcomp_parse(&arena, text, VCAL_INVALID, &problem);
	const struct vcomp *c = root != NULL ? root->comps : NULL;
	bool lacks = c != NULL;

	for (; c != NULL; c = c->next) {
		if (vobject_kind_of(c->name) != VOBJECT_NONE &&
		    vcomp_prop(c, "RECURRENCE-ID") == NULL)
			lacks = false;
	}
	arena_fini(&arena);
	return lacks;
}

bool vobject_has_organizer(struct slice text)
{
	struct vreader reader = vreader_of(text);
	struct arena arena = { 0 };
	struct vprop prop;
	bool found = false;
	unsigned line;

	while (!found && vreader_next(&reader, &text, &line))
		found = slice_has_prefix_nocase(text, SLICE_LIT("O")) &&
			vprop_parse(vline_unfold(&arena, text), &prop) &&
			VNAME_IS(prop.name, "ORGANIZER");
	arena_fini(&arena);
	return found;
}

bool vobject_has_managed_attachment(struct slice text)
{
	struct vreader reader = vreader_of(text);
	struct arena arena = { 0 };
	struct vprop prop;
	bool found = false;
	unsigned line;

	while (!found && vreader_next(&reader, &text, &line))
		found = slice_has_prefix_nocase(text, SLICE_LIT("ATTACH")) &&
			vprop_parse(vline_unfold(&arena, text), &prop) &&
			vprop_param(&prop, "MANAGED-ID").len > 0;
	arena_fini(&arena);
	return found;
}
