/*
 * The offset of a VTIMEZONE at a local time (RFC 5545 3.6.5).
 *
 * Some clients write only the changes around an event's start. If the system
 * knows the zone's name, its later changes continue such a definition.
 */
#include "vobject/zone.h"

#include "base/compare.h"
#include "vobject/rule.h"

#define INVALID "valid-calendar-data"
#define KNOWN_MAX 64 /* stretches of one offset that a zone remembers */

/* Of the system's offset from the last one. An event's end can move twice. */
#define DEVIATION_MAX (VOBJECT_SPAN_SLACK / 2)

struct observance {
	struct observance *next; /* the one before it in the text */
	int64_t from, to;        /* offsets */
	int64_t start;           /* local, like the other onsets */
	struct vrule *rule;
	int64_t until;
	int64_t *dates;
	size_t date_count;
};

/* From `start` to before `end`, in local time, the zone has this offset. */
struct stretch {
	int64_t start, end, offset;
};

struct vzone {
	struct observance *observances;
	int64_t first, first_offset; /* onset, and the offset before it */
	int64_t least, most;

	int64_t last;      /* no onset is later */
	struct slice tzid; /* empty: the system does not continue this zone */
	struct arena *arena;
	struct vzone *system; /* loaded when it is needed; may be NULL */
	bool looked_up;

	struct stretch known[KNOWN_MAX];
	unsigned known_count;
};

static bool parse_offset(struct slice text, int64_t *offset_r)
{
	uint64_t n;

	if ((text.len != 5 && text.len != 7) ||
	    (text.data[0] != '+' && text.data[0] != '-') ||
	    !slice_to_u64(slice_from(text, 1), 999999, &n))
		return false;
	if (text.len == 5)
		n *= 100;
	*offset_r = (int64_t)(n / 10000 * 3600 + n / 100 % 100 * 60 + n % 100);
	if (*offset_r >= VDAY)
		return false;
	if (text.data[0] == '-')
		*offset_r = -*offset_r;
	return true;
}

static int64_t onset_of(const struct observance *o, struct vtime time)
{
	return time.local + (time.form == VTIME_UTC ? o->from : 0);
}

static void parse_dates(struct arena *arena, const struct vcomp *comp,
			struct observance *o)
{
	struct buf dates = { 0 };

	buf_add(&dates, &o->start, sizeof(o->start));
	for (const struct vprop *p = comp->props; p != NULL; p = p->next) {
		struct slice list = p->value;

		while (VNAME_IS(p->name, "RDATE") && list.len > 0) {
			struct slice period = slice_cut(&list, ',');
			struct vtime time;
			int64_t onset;

			if (!vtime_parse(slice_cut(&period, '/'), &time))
				continue;
			onset = onset_of(o, time);
			if (time.form == VTIME_DATE)
				onset += vmod(o->start, VDAY);
			buf_add(&dates, &onset, sizeof(onset));
		}
	}
	o->date_count = dates.len / sizeof(int64_t);
	o->dates = memcpy(arena_alloc(arena, dates.len), dates.data, dates.len);
	buf_fini(&dates);
}

static bool parse_observance(struct arena *arena, const struct vcomp *comp,
			     struct observance *o,
			     struct vobject_problem *problem)
{
	const struct vprop *rrule = vcomp_prop(comp, "RRULE");
	struct vtime start;

	if (!parse_offset(vcomp_value(comp, "TZOFFSETTO"), &o->to) ||
	    !vtime_parse(vcomp_value(comp, "DTSTART"), &start))
		return vproblem(problem, INVALID, comp->line,
				"%.*s needs a valid DTSTART and TZOFFSETTO",
				VQUOTE(comp->name));
	if (!parse_offset(vcomp_value(comp, "TZOFFSETFROM"), &o->from))
		o->from = o->to;
	o->start = start.local;
	parse_dates(arena, comp, o);
	if (rrule == NULL || rrule->value.len == 0)
		return true;
	o->rule = vrule_parse(arena, rrule->value, start);
	if (o->rule == NULL || o->rule->freq < VFREQ_MONTHLY)
		return vproblem(problem, INVALID, rrule->line,
				"not a rule for a time zone: \"%.*s\"",
				VQUOTE(rrule->value));
	o->until = VTIME_LAST;
	/* Some writers give UNTIL in the wrong offset; onsets are far apart. */
	if (o->rule->until.form != VTIME_NONE)
		o->until = onset_of(o, o->rule->until) + VDAY;
	return true;
}

static int64_t last_onset(const struct observance *o)
{
	int64_t last = o->rule != NULL ? o->until : o->start;

	for (size_t i = 0; i < o->date_count; i++)
		last = max_i64(last, o->dates[i]);
	return last;
}

struct vzone *vzone_parse(struct arena *arena, const struct vcomp *vtimezone,
			  struct vwork *work, struct vobject_problem *problem)
{
	struct vzone *zone = ARENA_NEW(arena, struct vzone);
	unsigned count = 0;

	zone->first = VOBJECT_TIME_MAX;
	zone->last = VTIME_FIRST;
	zone->arena = arena;
	zone->least = VDAY;
	zone->most = -VDAY;
	for (const struct vcomp *c = vtimezone->comps; c != NULL; c = c->next) {
		struct observance *o;

		if (!VNAME_IS(c->name, "STANDARD") &&
		    !VNAME_IS(c->name, "DAYLIGHT"))
			continue;
		if (++count > VOBJECT_OBSERVANCES_MAX) {
			vproblem(problem, INVALID, c->line,
				 "a time zone has more than %d observances",
				 VOBJECT_OBSERVANCES_MAX);
			return NULL;
		}
		o = ARENA_NEW(arena, struct observance);
		if (!parse_observance(arena, c, o, problem))
			return NULL;
		work->left -= o->rule != NULL ? 100 : 10;
		o->next = zone->observances;
		zone->observances = o;
		zone->least = min_i64(zone->least, min_i64(o->from, o->to));
		zone->most = max_i64(zone->most, max_i64(o->from, o->to));
		zone->last = max_i64(zone->last, last_onset(o));
		if (o->start < zone->first) {
			zone->first = o->start;
			zone->first_offset = o->from;
		}
	}
	if (zone->last < VTIME_LAST)
		zone->tzid = arena_slice(arena, vcomp_value(vtimezone, "TZID"));
	return count > 0 ? zone : NULL;
}

/* The local times that a change skips keep the old offset. */
static int64_t delay(const struct observance *o)
{
	return max_i64(o->to - o->from, 0);
}

/* Narrows the stretch around `local` by one onset. True: it was before. */
static bool narrow(struct stretch *s, const struct observance *o, int64_t onset,
		   int64_t local)
{
	onset += delay(o);
	if (onset > local) {
		s->end = min_i64(s->end, onset);
		return false;
	}
	if (onset > s->start) {
		s->start = onset;
		s->offset = o->to;
	}
	return true;
}

static void narrow_by_rule(struct stretch *s, const struct observance *o,
			   int64_t local, struct vwork *work)
{
	int64_t to = min_i64(o->until, s->end), from = min_i64(local, to);
	struct vrule_iter iter;

	/* Look back a year; further only for a rule that skips years. */
	for (int64_t back = VYEAR + 7 * VDAY; work->left >= 0; back *= 8) {
		int64_t since = max_i64(from - back, s->start - delay(o)),
			onset;
		bool found = false;

		vrule_begin(&iter, o->rule, true, since, to, work);
		while ((onset = vrule_next(&iter)) != VOBJECT_TIME_MAX &&
		       narrow(s, o, onset, local))
			found = true;
		if (found || since <= max_i64(o->start, s->start))
			return;
	}
}

static struct stretch find_stretch(const struct vzone *zone, int64_t local,
				   struct vwork *work)
{
	struct stretch s = { vtime_finite(VOBJECT_TIME_MIN), local + VYEAR,
			     zone->first_offset };
	const struct observance *o;

	for (o = zone->observances; o != NULL; o = o->next) {
		if (!vwork_spend(work, 1 + (int64_t)o->date_count / 4))
			return s;
		for (size_t i = 0; i < o->date_count; i++)
			narrow(&s, o, o->dates[i], local);
	}
	for (o = zone->observances; o != NULL; o = o->next) {
		if (o->rule != NULL && o->start < s.end &&
		    o->until + delay(o) > s.start)
			narrow_by_rule(&s, o, local, work);
	}
	return s;
}

/* Corrects the stretch around `local` after the zone's last onset. */
static void continue_by_system(struct vzone *zone, struct stretch *s,
			       int64_t local, struct vwork *work)
{
	/* Writers disagree by hours about when the same change happens. */
	int64_t horizon = zone->last + VDAY;
	struct stretch later;

	if (local < horizon) {
		s->end = min_i64(s->end, horizon);
		return;
	}
	if (!zone->looked_up) {
		const struct vcomp *comp = vzone_system(zone->tzid);
		struct vobject_problem ignored = { 0 };

		zone->looked_up = true;
		if (comp != NULL)
			zone->system =
				vzone_parse(zone->arena, comp, work, &ignored);
	}
	if (zone->system == NULL)
		return;
	later = find_stretch(zone->system, local, work);
	s->start = max_i64(s->start, later.start);
	s->end = min_i64(s->end, later.end);
	if (later.start >= horizon &&
	    later.offset >= s->offset - DEVIATION_MAX &&
	    later.offset <= s->offset + DEVIATION_MAX)
		s->offset = later.offset;
}

int64_t vzone_to_utc(struct vzone *zone, int64_t local, struct vwork *work)
{
	struct stretch s;

	if (zone == NULL)
		return local;
	for (unsigned i = 1; i <= zone->known_count && i <= KNOWN_MAX; i++) {
		s = zone->known[(zone->known_count - i) % KNOWN_MAX];
		if (s.start <= local && local < s.end)
			return local - s.offset;
	}
	s = find_stretch(zone, local, work);
	if (zone->tzid.len > 0)
		continue_by_system(zone, &s, local, work);
	if (work->left >= 0)
		zone->known[zone->known_count++ % KNOWN_MAX] = s;
	return local - s.offset;
}

bool vzone_covers(const struct vzone *zone, int64_t local)
{
	return local >= zone->first;
}

void vzone_offsets(const struct vzone *zone, int64_t *least_r, int64_t *most_r)
{
	*least_r = zone != NULL ? zone->least : 0;
	*most_r = zone != NULL ? zone->most : 0;
	if (zone != NULL && zone->tzid.len > 0) {
		*least_r -= DEVIATION_MAX;
		*most_r += DEVIATION_MAX;
	}
}

void vzone_write(const struct vcomp *vtimezone, struct slice tzid,
		 struct buf *out)
{
	struct buf line = { 0 };

	buf_add_str(&line, "TZID:");
	vtext_escape(tzid, &line);
	vcomp_write_begin(vtimezone, out);
	vline_write(buf_slice(&line), out);
	for (const struct vcomp *c = vtimezone->comps; c != NULL; c = c->next)
		vcomp_write(c, out);
	vcomp_write_end(vtimezone, out);
	buf_fini(&line);
}
