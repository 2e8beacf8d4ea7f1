/*
 * Reads one object line by line, and finds a place for each stray line: one
 * that is not NAME:VALUE. Most come from a fold that has lost its blank, or
 * from a line break that was not escaped.
 */
#include "vobject/lenient.h"

#include "vobject/calendar.h"
#include "vobject/repair.h"

#define STRAY "X-MURDER-LINE"

#define FREE_TEXT                                                       \
	"SUMMARY DESCRIPTION LOCATION COMMENT CONTACT X-ALT-DESC NOTE " \
	"LABEL ADR " STRAY

#define TIMES "DTSTART DTEND DUE DURATION RECURRENCE-ID RRULE RDATE EXDATE"

/* Properties that must not become the rest of a line before them. */
#define NO_CONTINUATION \
	TIMES " " FREE_TEXT " UID CLASS STATUS ORGANIZER ATTENDEE"

struct lenient {
	struct vparser parser;
	struct vrepair repair;
	bool old_card[VOBJECT_DEPTH_MAX + 1]; /* by depth */

	/* The last property, which the next line may continue. */
	struct buf held;
	unsigned first_line, last_line;
	bool is_text;
	bool lacks_value; /* it has no colon yet */
	bool was_full;    /* its last line has the width of a folded one */
};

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
	return vprop_parse(slice_of(copy, text.len), &prop) ? prop.text : text;
}

/* A nested card may have another version than the one around it. */
static bool feed(struct lenient *l, struct slice text, unsigned line)
{
	struct vparser *parser = &l->parser;
	unsigned depth = parser->depth;

	if (!vparser_line(parser, text, line))
		return false;
	if (parser->depth > depth)
		l->old_card[parser->depth] = l->old_card[depth];
	if (slice_has_prefix_nocase(text, SLICE_LIT("VERSION:")))
		l->old_card[depth] = VNAME_IS(slice_trim(text), "VERSION:2.1");
	l->repair.old_card = l->old_card[parser->depth];
	l->repair.old_calendar |=
		depth == 1 && VNAME_IS(slice_trim(text), "VERSION:1.0");
	return true;
}

/* A date that cannot be read must not become mere text. */
static bool release(struct lenient *l)
{
	struct arena *arena = l->parser.arena;
	struct slice text = buf_slice(&l->held);
	struct vprop prop;

	if (text.len == 0)
		return true;
	if (vprop_parse(text, &prop))
		text = arena_slice(arena, text);
	else if (vname_in(slice_first(text, slice_find(text, ';')), TIMES))
		return false;
	else
		text = slice_str(
			arena_printf(arena, STRAY ":%.*s", SLICE_FMT(text)));
	buf_clear(&l->held);
	l->is_text = l->lacks_value = l->was_full = false;
	return feed(l, text, l->first_line);
}

static void hold(struct lenient *l, struct slice text, unsigned line)
{
	if (l->held.len == 0)
		l->first_line = line;
	buf_add_slice(&l->held, text);
	l->last_line = l->repair.reader.lines;
	l->was_full = vrepair_was_full(&l->repair);
}

/* NAME;PARAMETER=..., whose colon is on a later line. */
static bool begins_property(struct slice text)
{
	size_t name = slice_find(text, ';');

	for (size_t i = 0; i < name; i++) {
		uint8_t c = text.data[i];

		if ((c < 'A' || c > 'Z') && c != '-')
			return false;
	}
	return name > 0 && name < text.len && slice_has(text, '=');
}

static bool take_stray(struct lenient *l, struct slice text, unsigned line)
{
	if (begins_property(text)) {
		if (!release(l))
			return false;
		l->lacks_value = true;
	} else if (l->was_full && line == l->last_line + 1) {
		/* It is joined as it is. */
	} else if (l->is_text) {
		for (unsigned i = l->last_line; i < line; i++)
			buf_add_str(&l->held, "\\n");
	} else {
		if (!release(l))
			return false;
		buf_add_str(&l->held, STRAY ":");
		l->first_line = line;
		l->is_text = true;
	}
	hold(l, text, line);
	return true;
}

static bool take_line(struct lenient *l, struct slice text, unsigned line)
{
	struct vprop prop;
	bool valid;

	if (l->parser.depth == 0)
		return !slice_has(text, ':') || feed(l, slice_trim(text), line);
	text = repair_line(&l->parser, text);
	if (VNAME_IS(slice_trim(text), "AGENT:BEGIN:VCARD"))
		return release(l) && feed(l, SLICE_LIT("AGENT:"), line) &&
		       feed(l, SLICE_LIT("BEGIN:VCARD"), line);
	valid = vprop_parse(text, &prop);
	if (valid && vname_in(prop.name, "BEGIN END VERSION"))
		return release(l) && feed(l, text, line);
	if (l->lacks_value && l->was_full &&
	    !(valid && vname_in(prop.name, NO_CONTINUATION))) {
		l->lacks_value = !slice_has(text, ':');
		hold(l, text, line);
		return true;
	}
	if (!valid)
		return take_stray(l, text, line);
	if (!release(l))
		return false;
	l->is_text = vname_in(prop.name, FREE_TEXT);
	hold(l, text, line);
	return true;
}

struct vcomp *vcomp_parse_leniently(struct arena *arena, struct slice text)
{
	struct vobject_problem problem = { 0 };
	struct lenient l = { .parser = { .arena = arena,
					 .invalid = VCAL_INVALID,
					 .problem = &problem } };
	struct vparser *parser = &l.parser;
	unsigned line, count = 0;
	bool good = true;

	vrepair_init(&l.repair, arena, text);
	while (good && vrepair_next(&l.repair, &text, &line))
		good = ++count <= VOBJECT_LINES_MAX &&
		       take_line(&l, text, line);
	good = good && release(&l);
	vrepair_fini(&l.repair);
	buf_fini(&l.held);
	if (parser->depth == 1 && VNAME_IS(parser->root->name, "VCALENDAR"))
		parser->depth = 0;
	return good && parser->depth == 0 ? parser->root : NULL;
}
