/*
 * The properties that vCalendar 1.0 writes differently (vcalendar.h). Values
 * that are in the syntax of iCalendar already stay as they are, because some
 * programs only give the wrong version.
 */
#include "vobject/vcalendar.h"

#include <inttypes.h>

#include "base/compare.h"
#include "base/time/calendar.h"
#include "vobject/fix.h"
#include "vobject/vtime.h"

#define TZID "vCalendar"
#define WEEKDAYS "SU MO TU WE TH FR SA"
#define ALARMS_MAX 16 /* that are converted for one event */

/* Parses one component that was written here. */
static struct vcomp *component_of(struct arena *arena, const struct buf *text)
{
	struct vobject_problem problem = { 0 };

	return vcomp_parse(arena, arena_slice(arena, buf_slice(text)), "",
			   &problem);
}

static void set_value(struct arena *arena, struct vprop *prop,
		      struct slice value)
{
	vfix_set_prop(arena, prop, prop->name, prop->params, value);
}

/* ---- recurrence rules ---- */

struct old_rule {
	struct slice kind; /* D, W, MP, MD, YM or YD */
	struct buf list;   /* of the BY part */
	unsigned listed;
	int places[10]; /* MP: the occurrences for the next weekdays */
	unsigned place_count;
	bool places_used;
};

/* "3", "3+", or "3-" for the third from the end. 0: it is none. */
static int ordinal_of(struct slice word)
{
	bool from_end = slice_cut_end(&word, '-');
	uint64_t number;

	if (VNAME_IS(word, "LD"))
		return -1;
	(void)slice_cut_end(&word, '+');
	if (!slice_to_u64(word, 366, &number))
		return 0;
	return from_end ? -(int)number : (int)number;
}

static void add_to_list(struct old_rule *rule, int number, struct slice day)
{
	if (rule->listed++ > 0)
		buf_add_octet(&rule->list, ',');
	if (number != 0)
		buf_printf(&rule->list, "%d", number);
	buf_add_slice(&rule->list, day);
}

static bool take_position(struct old_rule *rule, struct slice word)
{
	int number = ordinal_of(word);

	if (vname_in(word, WEEKDAYS)) {
		for (unsigned i = 0; i < rule->place_count; i++)
			add_to_list(rule, rule->places[i], word);
		rule->places_used = true;
		return rule->place_count > 0;
	}
	if (rule->places_used)
		rule->place_count = 0;
	rule->places_used = false;
	if (number == 0 || rule->place_count == ARRAY_LEN(rule->places))
		return false;
	rule->places[rule->place_count++] = number;
	return true;
}

static bool take_modifier(struct old_rule *rule, struct slice word)
{
	if (VNAME_IS(rule->kind, "MP"))
		return take_position(rule, word);
	if (VNAME_IS(rule->kind, "W")) {
		add_to_list(rule, 0, word);
		return vname_in(word, WEEKDAYS);
	}
	add_to_list(rule, ordinal_of(word), SLICE_LIT(""));
	return !VNAME_IS(rule->kind, "D") && ordinal_of(word) != 0;
}

/* Takes a word such as "MD1". Returns the name of its BY part, or NULL. */
static const char *take_frequency(struct old_rule *rule, struct slice word,
				  struct buf *out)
{
	static const char *const kinds[][3] = {
		{ "D", "DAILY", "" },
		{ "W", "WEEKLY", "BYDAY" },
		{ "MP", "MONTHLY", "BYDAY" },
		{ "MD", "MONTHLY", "BYMONTHDAY" },
		{ "YM", "YEARLY", "BYMONTH" },
		{ "YD", "YEARLY", "BYYEARDAY" },
	};
	uint64_t interval;

	for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
		rule->kind = slice_str(kinds[i][0]);
		if (!slice_has_prefix_nocase(word, rule->kind) ||
		    !slice_to_u64(slice_from(word, rule->kind.len), INT32_MAX,
				  &interval))
			continue;
		buf_printf(out, "FREQ=%s;INTERVAL=%" PRIu64, kinds[i][1],
			   interval);
		return kinds[i][2];
	}
	return NULL;
}

/*
 * "#0" is endless, and a rule without an end counts as "#2". With several days
 * in a period, some programs count the days and others the periods.
 */
static bool add_end(const struct old_rule *rule, struct slice words,
		    struct buf *out)
{
	uint64_t count = words.len > 0 ? 0 : 2;
	struct vtime until = { 0 };

	while (words.len > 0) {
		struct slice word = slice_cut(&words, ' ');

		if (slice_has_prefix(word, SLICE_LIT("#"))
			    ? !slice_to_u64(slice_from(word, 1), INT32_MAX,
					    &count)
			    : word.len > 0 && !vtime_parse(word, &until))
			return false;
	}
	if (count > 0)
		buf_printf(out, ";COUNT=%" PRIu64, count);
	if (until.form != VTIME_NONE) {
		buf_add_str(out, ";UNTIL=");
		vtime_write(until.form, until.local, out);
	}
	return count == 0 || rule->listed <= 1;
}

static bool convert_rule(struct slice words, struct buf *out)
{
	struct old_rule rule = { 0 };
	const char *by = take_frequency(&rule, slice_cut(&words, ' '), out);
	bool good = by != NULL;
	struct vtime time;

	while (good && words.len > 0) {
		struct slice rest = words, word = slice_cut(&rest, ' ');

		if (slice_has_prefix(word, SLICE_LIT("#")) ||
		    vtime_parse(word, &time))
			break;
		good = word.len == 0 || take_modifier(&rule, word);
		words = rest;
	}
	/* Without their lists, these two differ from what DTSTART implies. */
	if (VNAME_IS(rule.kind, "MP")
		    ? !rule.places_used
		    : VNAME_IS(rule.kind, "YD") && rule.listed == 0)
		good = false;
	if (good && rule.listed > 0)
		buf_printf(out, ";%s=%s", by, buf_cstr(&rule.list));
	buf_fini(&rule.list);
	return good && add_end(&rule, words, out);
}

/* ---- the time zone: TZ and DAYLIGHT ---- */

static void add_observance(const char *name, int64_t start, int64_t from,
			   int64_t to, struct buf *out)
{
	buf_printf(out, "BEGIN:%s\nDTSTART:", name);
	vtime_write(VTIME_LOCAL, start, out);
	buf_add_str(out, "\nTZOFFSETFROM:");
	vfix_write_offset(from, out);
	buf_add_str(out, "\nTZOFFSETTO:");
	vfix_write_offset(to, out);
	buf_printf(out, "\nEND:%s\n", name);
}

/* DAYLIGHT:TRUE;offset;start;end;names */
static bool add_summer(struct slice value, int64_t standard, struct buf *out)
{
	struct vtime start, end;
	int64_t offset;

	if (!VNAME_IS(slice_trim(slice_cut(&value, ';')), "TRUE"))
		return true;
	if (!vfix_read_offset(slice_cut(&value, ';'), &offset) ||
	    !vtime_parse(slice_cut(&value, ';'), &start) ||
	    !vtime_parse(slice_cut(&value, ';'), &end))
		return false;
	add_observance("DAYLIGHT",
		       start.local + (start.form == VTIME_UTC ? standard : 0),
		       standard, offset, out);
	add_observance("STANDARD",
		       end.local + (end.form == VTIME_UTC ? offset : 0), offset,
		       standard, out);
	return true;
}

static bool add_zone(struct arena *arena, struct vcomp *root)
{
	struct vcomp *zone = NULL;
	struct buf text = { 0 };
	int64_t offset;
	bool good = true;

	if (!vfix_read_offset(vcomp_value(root, "TZ"), &offset))
		return false;
	buf_add_str(&text, "BEGIN:VTIMEZONE\nTZID:" TZID "\n");
	add_observance("STANDARD",
		       calendar_days((struct calendar_date){ 1601, 1, 1 }) *
			       VDAY,
		       offset, offset, &text);
	for (const struct vprop *p = root->props; p != NULL; p = p->next) {
		if (VNAME_IS(p->name, "DAYLIGHT"))
			good = good && add_summer(p->value, offset, &text);
	}
	buf_add_str(&text, "END:VTIMEZONE\n");
	if (good)
		zone = component_of(arena, &text);
	buf_fini(&text);
	if (zone == NULL)
		return false;
	zone->next = root->comps;
	root->comps = zone;
	return true;
}

static void put_in_zone(struct arena *arena, struct vprop *prop)
{
	struct slice list = prop->value;
	struct vtime time;

	if (vtime_parse(slice_cut(&list, ','), &time) &&
	    time.form == VTIME_LOCAL && vprop_param(prop, "TZID").len == 0)
		vfix_set_prop(arena, prop, prop->name,
			      slice_str(arena_printf(arena, "%.*s;TZID=" TZID,
						     SLICE_FMT(prop->params))),
			      prop->value);
}

/* ---- events and tasks ---- */

/* A time of an alarm as a TRIGGER. One that follows the start can recur. */
static bool add_trigger(const struct vcomp *item, struct slice text,
			struct buf *out)
{
	bool has_start = vcomp_prop(item, "DTSTART") != NULL;
	struct vtime time, base;

	if (!vtime_parse(text, &time))
		return false;
	if (vtime_parse(vcomp_value(item, has_start ? "DTSTART" : "DUE"),
			&base) &&
	    (time.form == VTIME_UTC) == (base.form == VTIME_UTC)) {
		int64_t lead = base.local - time.local;

		buf_printf(out, "TRIGGER%s:%sPT%" PRId64 "S",
			   has_start ? "" : ";RELATED=END", lead > 0 ? "-" : "",
			   max_i64(lead, -lead));
		return true;
	}
	buf_add_str(out, "TRIGGER;VALUE=DATE-TIME:");
	vtime_write(time.form, time.local, out);
	return time.form == VTIME_UTC;
}

static void add_alarm(struct arena *arena, struct vcomp *item,
		      const struct vprop *prop)
{
	struct slice value = prop->value;
	struct vcomp *alarm = NULL;
	struct buf text = { 0 };

	buf_printf(&text, "BEGIN:VALARM\nACTION:%s\n",
		   VNAME_IS(prop->name, "AALARM")
			   ? "AUDIO"
			   : "DISPLAY\nDESCRIPTION:Reminder");
	if (add_trigger(item, slice_cut(&value, ';'), &text)) {
		buf_add_str(&text, "\nEND:VALARM\n");
		alarm = component_of(arena, &text);
	}
	buf_fini(&text);
	if (alarm != NULL) {
		alarm->next = item->comps;
		item->comps = alarm;
	}
}

static void use_commas(struct arena *arena, struct vprop *prop)
{
	char *copy = arena_dup(arena, prop->value.data, prop->value.len);

	for (size_t i = 0; i < prop->value.len; i++) {
		if (copy[i] == ';' && (i == 0 || copy[i - 1] != '\\'))
			copy[i] = ',';
	}
	set_value(arena, prop, slice_of(copy, prop->value.len));
}

static void upgrade_prop(struct arena *arena, struct vprop *prop)
{
	struct slice value = slice_trim(prop->value);
	struct buf rule = { 0 };
	uint64_t level;

	if (vname_in(prop->name, "RRULE EXRULE") && convert_rule(value, &rule))
		set_value(arena, prop, buf_slice(&rule));
	else if (vname_in(prop->name, "RDATE EXDATE CATEGORIES RESOURCES"))
		use_commas(arena, prop);
	else if (VNAME_IS(prop->name, "DCREATED"))
		vfix_set_prop(arena, prop, SLICE_LIT("CREATED"), prop->params,
			      value);
	else if (VNAME_IS(prop->name, "TRANSP") &&
		 slice_to_u64(value, INT32_MAX, &level))
		set_value(arena, prop,
			  slice_str(level == 0 ? "OPAQUE" : "TRANSPARENT"));
	else if (VNAME_IS(prop->name, "STATUS") &&
		 VNAME_IS(value, "NEEDS ACTION"))
		set_value(arena, prop, SLICE_LIT("NEEDS-ACTION"));
	buf_fini(&rule);
}

/* Keeps a property that iCalendar lacks, with all its details. */
static void mark_foreign(struct arena *arena, struct vprop *prop)
{
	vfix_set_prop(
		arena, prop,
		slice_str(arena_printf(arena, "X-%.*s", SLICE_FMT(prop->name))),
		prop->params, prop->value);
}

static void upgrade_item(struct arena *arena, struct vcomp *item, bool has_zone)
{
	unsigned alarms = 0;

	for (struct vprop *p = item->props; p != NULL; p = p->next) {
		upgrade_prop(arena, p);
		if (has_zone &&
		    vname_in(p->name, "DTSTART DTEND DUE RDATE EXDATE"))
			put_in_zone(arena, p);
		if (vname_in(p->name, "AALARM DALARM") &&
		    ++alarms <= ALARMS_MAX)
			add_alarm(arena, item, p);
		if (vname_in(p->name, "AALARM DALARM MALARM PALARM RNUM"))
			mark_foreign(arena, p);
	}
}

bool vcalendar_upgrade(struct arena *arena, struct vcomp *root)
{
	bool has_zone = vcomp_value(root, "TZ").len > 0;

	if (has_zone && !add_zone(arena, root))
		return false;
	for (struct vprop *p = root->props; p != NULL; p = p->next) {
		if (VNAME_IS(p->name, "VERSION"))
			set_value(arena, p, SLICE_LIT("2.0"));
		else if (vname_in(p->name, "TZ DAYLIGHT GEO"))
			mark_foreign(arena, p);
	}
	for (struct vcomp *c = root->comps; c != NULL; c = c->next) {
		if (vobject_kind_of(c->name) != VOBJECT_NONE)
			upgrade_item(arena, c, has_zone);
	}
	return true;
}
