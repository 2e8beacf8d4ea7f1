/*
 * The repairs of PUT. None drops anything that a user has entered.
 */
#include "vobject/accept.h"

#include "vobject/calendar.h"
#include "vobject/check.h"
#include "vobject/fix.h"
#include "vobject/repair.h"

/* Blanks in a name become hyphens, and an END closes what is open. */
static struct slice repair_line(const struct vparser *parser, struct slice text)
{
	struct vprop prop;
	char *copy;

	if (parser->depth > 1 && !VNAME_IS(slice_trim(text), "END:VCALENDAR") &&
	    slice_has_prefix_nocase(text, SLICE_LIT("END:")))
		return slice_str(arena_printf(
			parser->arena, "END:%.*s",
			SLICE_FMT(parser->open[parser->depth - 1].comp->name)));
	if (!slice_has_prefix_nocase(text, SLICE_LIT("X-")) ||
	    vprop_parse(text, &prop))
		return text;
	copy = arena_dup(parser->arena, text.data, text.len);
	for (size_t i = strcspn(copy, ":;"); i-- > 0;) {
		if (copy[i] == ' ')
			copy[i] = '-';
	}
	return slice_of(copy, text.len);
}

/* NULL: the lines do not make one component. Only END:VCALENDAR may be missing.
 */
static struct vcomp *parse_leniently(struct arena *arena, struct slice text)
{
	struct vobject_problem problem = { 0 };
	struct vparser parser = { .arena = arena,
				  .invalid = VCAL_INVALID,
				  .problem = &problem };
	struct vrepair repair;
	unsigned line, count = 0;
	bool good = true;

	vrepair_init(&repair, arena, text);
	while (good && vrepair_next(&repair, &text, &line)) {
		bool outside = parser.depth == 0;

		repair.old_card |= VNAME_IS(slice_trim(text), "VERSION:2.1");
		good = ++count <= VOBJECT_LINES_MAX;
		if (outside && slice_find(text, ':') == text.len)
			continue;
		text = outside ? slice_trim(text) : repair_line(&parser, text);
		good = good && vparser_line(&parser, text, line);
	}
	vrepair_fini(&repair);
	if (parser.depth == 1 && VNAME_IS(parser.root->name, "VCALENDAR"))
		parser.depth = 0;
	return good && parser.depth == 0 ? parser.root : NULL;
}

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
	days = vdate_days((struct vdate){ (int)(month / 12),
					  (int)(month % 12) + 1, fields[2] });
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

static void repair_item(struct arena *arena, struct vcomp *item)
{
	const struct vprop *end;

	vfix_remove_empty_times(item);
	for (struct vprop *p = item->props; p != NULL; p = p->next) {
		if (vname_in(p->name, "DTSTART DTEND DUE RECURRENCE-ID RDATE "
				      "EXDATE RRULE EXRULE"))
			repair_times(arena, p);
	}
	end = vcomp_prop(item, "DTEND");
	if (end != NULL && vcomp_prop(item, "DTSTART") == NULL &&
	    vcomp_prop(item, "RECURRENCE-ID") == NULL)
		vfix_insert_prop(arena, item,
				 arena_printf(arena, "DTSTART%.*s:%.*s",
					      SLICE_FMT(end->params),
					      SLICE_FMT(end->value)));
}

/* A malformed definition of a zone that the system knows gets its rules. */
static void repair_zone(struct arena *arena, struct vcomp *zone)
{
	struct vobject_problem problem = { 0 };
	struct vwork work = { VOBJECT_STEPS_MAX };
	const struct vcomp *system;

	if (vzone_parse(arena, zone, &work, &problem) != NULL)
		return;
	system = vzone_system(vcomp_value(zone, "TZID"));
	if (system != NULL)
		zone->comps = system->comps;
}

static void repair_calendar(struct arena *arena, struct vcomp *root)
{
	unsigned zones = 0;

	vfix_remove_props(root, "METHOD");
	for (struct vcomp *c = root->comps; c != NULL; c = c->next) {
		if (VNAME_IS(c->name, "VTIMEZONE")) {
			if (++zones <= VOBJECT_ZONES_MAX)
				repair_zone(arena, c);
			continue;
		}
		if (vname_in(c->name, "VVENUE VLOCATION VALARM"))
			c->name = slice_str(arena_printf(arena, "X-%.*s",
							 SLICE_FMT(c->name)));
		if (c->next != NULL && vfix_same(c, c->next))
			c->next = c->next->next;
		repair_item(arena, c);
	}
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
	struct vcomp *root = err ? parse_leniently(&scratch, *text) : NULL;

	if (root != NULL) {
		if (card)
			vfix_complete_card(&scratch, root);
		else
			repair_calendar(&scratch, root);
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
	left = parse_leniently(&arena, a);
	right = parse_leniently(&arena, b);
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
