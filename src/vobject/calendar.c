/*
 * Reads the times, zones and recurrence properties of a calendar object.
 */
#include "vobject/calendar.h"

#include <stdlib.h>

#include "base/compare.h"

void vcal_init(struct vcal *cal, struct vzone *floating)
{
	*cal = (struct vcal){ .floating = floating,
			      .work = { VOBJECT_STEPS_MAX } };
}

void vcal_fini(struct vcal *cal)
{
	buf_fini(&cal->dates);
	buf_fini(&cal->excluded);
	arena_fini(&cal->arena);
}

bool vcal_defines(const struct vcomp *vtimezone, struct slice tzid)
{
	struct slice id = vcomp_value(vtimezone, "TZID");
	struct buf plain = { 0 };
	bool same;

	if (slice_eq(id, tzid))
		return true;
	if (!slice_has(id, '\\'))
		return false;
	vtext_unescape(id, &plain);
	same = slice_eq(buf_slice(&plain), tzid);
	buf_fini(&plain);
	return same;
}

static struct vzone *own_zone(struct vcal *cal, struct slice tzid)
{
	for (const struct vcomp *c = cal->root->comps; c != NULL; c = c->next) {
		if (VNAME_IS(c->name, "VTIMEZONE") && vcal_defines(c, tzid))
			return vzone_parse(&cal->arena, c, &cal->work,
					   &cal->problem);
	}
	return NULL;
}

static struct vzone *system_zone(struct vcal *cal, struct slice tzid)
{
	const struct vcomp *comp = vzone_system(tzid);
	struct vobject_problem not_the_clients = { 0 };

	cal->approximate = true;
	cal->work.left -= 1000;
	return comp != NULL ? vzone_parse(&cal->arena, comp, &cal->work,
					  &not_the_clients)
			    : NULL;
}

/*
 * The system's zone stands in for a VTIMEZONE that is missing or that starts
 * too late. NULL if there is neither: the time then counts as floating.
 */
static struct vzone *find_zone(struct vcal *cal, const struct vprop *prop,
			       int64_t local)
{
	struct slice tzid = vprop_param(prop, "TZID");
	struct vcal_zone *known = cal->zones, *end = known + cal->zone_count;

	if (tzid.len == 0)
		return NULL;
	while (known < end && !slice_eq(known->tzid, tzid))
		known++;
	if (known == end && cal->zone_count == VOBJECT_ZONES_MAX) {
		vproblem(&cal->problem, VCAL_INVALID, prop->line,
			 "more than %d time zones", VOBJECT_ZONES_MAX);
		return NULL;
	}
	if (known == end)
		cal->zones[cal->zone_count++] =
			(struct vcal_zone){ .tzid = tzid,
					    .own = own_zone(cal, tzid) };
	if (known->own != NULL && vzone_covers(known->own, local))
		return known->own;
	if (!known->has_system)
		known->system = system_zone(cal, tzid);
	known->has_system = true;
	return known->system != NULL ? known->system : known->own;
}

bool vcal_time(struct vcal *cal, const struct vprop *prop, struct slice value,
	       struct vtime *time_r)
{
	if (!vtime_parse(value, time_r))
		return false;
	/* The parameters are read again for each value of a list. */
	if (time_r->form == VTIME_LOCAL &&
	    vwork_spend(&cal->work, (int64_t)prop->params.len / 32))
		time_r->zone = find_zone(cal, prop, time_r->local);
	return true;
}

int64_t vcal_utc(struct vcal *cal, struct vtime time)
{
	if (time.form == VTIME_UTC)
		return time.local;
	if (time.zone != NULL)
		return vzone_to_utc(time.zone, time.local, &cal->work);
	cal->approximate = true;
	return vzone_to_utc(cal->floating, time.local, &cal->work);
}

bool vcal_prop_utc(struct vcal *cal, const struct vcomp *comp, const char *name,
		   int64_t *time_r)
{
	const struct vprop *prop = vcomp_prop(comp, name);
	struct vtime time;

	if (prop == NULL || !vcal_time(cal, prop, prop->value, &time))
		return false;
	*time_r = vcal_utc(cal, time);
	return true;
}

bool vcal_period(struct vcal *cal, const struct vprop *prop, struct slice value,
		 struct vtime *start_r, struct vobject_range *range_r)
{
	struct vduration length;
	struct vtime end;

	if (!vcal_time(cal, prop, slice_cut(&value, '/'), start_r))
		return false;
	range_r->start = vcal_utc(cal, *start_r);
	if (vduration_parse(value, &length))
		range_r->end = range_r->start + vduration_seconds(length);
	else if (vcal_time(cal, prop, value, &end))
		range_r->end = vcal_utc(cal, end);
	else
		return false;
	range_r->end = max_i64(range_r->end, range_r->start);
	return true;
}

static bool bad_value(struct vcal *cal, const struct vprop *prop,
		      struct slice value)
{
	return vproblem(&cal->problem, VCAL_INVALID, prop->line,
			"%.*s has the invalid value \"%.*s\"",
			VQUOTE(prop->name), VQUOTE(value));
}

static bool read_time(struct vcal *cal, const struct vcomp *comp,
		      const char *name, struct vtime *time_r)
{
	const struct vprop *prop = vcomp_prop(comp, name);

	return prop == NULL || vcal_time(cal, prop, prop->value, time_r) ||
	       bad_value(cal, prop, prop->value);
}

/* An end before the start is accepted, and counts as no length. */
static bool read_length(struct vcal *cal, struct vitem *item)
{
	const struct vprop *prop = vcomp_prop(item->comp, "DURATION");
	struct vduration *length = &item->length;

	if (item->kind == VOBJECT_JOURNAL) {
		item->end.form = VTIME_NONE;
	} else if (item->end.form == VTIME_DATE &&
		   item->start.form == VTIME_DATE) {
		length->days = (item->end.local - item->start.local) / VDAY;
	} else if (item->end.form != VTIME_NONE) {
		length->seconds =
			vcal_utc(cal, item->end) - vcal_utc(cal, item->start);
	} else if (prop != NULL) {
		if (!vduration_parse(prop->value, length))
			return bad_value(cal, prop, prop->value);
		item->has_duration = true;
	}
	if (vduration_seconds(*length) <= 0)
		*length = (struct vduration){
			.days = item->start.form == VTIME_DATE &&
				item->kind != VOBJECT_TODO
		};
	return true;
}

static bool read_item(struct vcal *cal, struct vitem *item)
{
	const struct vcomp *comp = item->comp;
	const struct vprop *id = vcomp_prop(comp, "RECURRENCE-ID");
	bool todo = item->kind == VOBJECT_TODO;

	if (!read_time(cal, comp, "DTSTART", &item->start) ||
	    !read_time(cal, comp, todo ? "DUE" : "DTEND", &item->end) ||
	    !read_time(cal, comp, "RECURRENCE-ID", &item->id))
		return false;
	item->and_future = id != NULL &&
			   VNAME_IS(vprop_param(id, "RANGE"), "THISANDFUTURE");
	if (item->start.form == VTIME_NONE) {
		item->due_only = todo && item->end.form != VTIME_NONE;
		item->start = item->due_only ? item->end : item->id;
	}
	if (item->start.form != VTIME_NONE)
		return read_length(cal, item);
	/* A scheduling message need not have one (RFC 5545 3.6.1). */
	return item->kind != VOBJECT_EVENT || cal->is_message ||
	       vproblem(&cal->problem, VCAL_INVALID, comp->line,
			"VEVENT has no DTSTART");
}

/*
 * A time that names an instance should have the form of the master's DTSTART.
 * Clients often write another one; this finds the instance that they mean.
 */
static struct vtime like_master(const struct vcal *cal, struct vtime time)
{
	struct vtime start = cal->master->start;
	int64_t midnight = time.local - vmod(time.local, VDAY);

	if (start.form == VTIME_DATE || time.form == VTIME_DATE)
		start.local = midnight + vmod(start.local, VDAY);
	else if ((time.form == VTIME_LOCAL && time.zone == NULL) ||
		 (start.form == VTIME_LOCAL && start.zone == NULL))
		start.local = time.local;
	else
		return time;
	return start;
}

static int64_t add_date(struct vcal *cal, struct buf *list, struct vtime time,
			int64_t seconds)
{
	struct vdated date = { .time = like_master(cal, time),
			       .seconds = seconds };

	date.key = vcal_utc(cal, date.time);
	if (vwork_spend(&cal->work, 8))
		buf_add(list, &date, sizeof(date));
	return date.key;
}

static bool read_dates(struct vcal *cal, const struct vprop *prop,
		       struct buf *list)
{
	struct slice values = slice_trim(prop->value);

	while (values.len > 0 && cal->work.left >= 0) {
		struct slice value = slice_cut(&values, ',');
		struct vobject_range period;
		struct vtime time;

		if (vcal_time(cal, prop, value, &time))
			add_date(cal, list, time, -1);
		else if (vcal_period(cal, prop, value, &time, &period))
			add_date(cal, list, time, period.end - period.start);
		else
			return bad_value(cal, prop, value);
	}
	return true;
}

static bool read_rule(struct vcal *cal, const struct vprop *prop,
		      struct vrule **list)
{
	struct vrule *rule;

	if (slice_trim(prop->value).len == 0)
		return true;
	if (++cal->rule_count > VOBJECT_RULES_MAX)
		return vproblem(&cal->problem, VCAL_INVALID, prop->line,
				"more than %d recurrence rules",
				VOBJECT_RULES_MAX);
	rule = vrule_parse(&cal->arena, prop->value, cal->master->start);
	if (rule == NULL)
		return bad_value(cal, prop, prop->value);
	rule->next = *list;
	*list = rule;
	cal->other_scale |= rule->other_scale;
	cal->endless |= list == &cal->rules && rule->count == 0 &&
			rule->until.form == VTIME_NONE;
	return true;
}

static int compare_dates(const void *a, const void *b)
{
	const struct vdated *x = a, *y = b;

	if (x->key != y->key)
		return x->key < y->key ? -1 : 1;
	return (x->seconds < y->seconds) - (x->seconds > y->seconds);
}

static void sort_dates(struct buf *list)
{
	if (list->len > 0)
		qsort(list->data, list->len / sizeof(struct vdated),
		      sizeof(struct vdated), compare_dates);
}

static bool read_series(struct vcal *cal)
{
	bool valid = true;

	for (const struct vprop *p = cal->master->comp->props;
	     p != NULL && valid; p = p->next) {
		if (VNAME_IS(p->name, "RRULE"))
			valid = read_rule(cal, p, &cal->rules);
		else if (VNAME_IS(p->name, "EXRULE"))
			valid = read_rule(cal, p, &cal->exrules);
		else if (VNAME_IS(p->name, "RDATE"))
			valid = read_dates(cal, p, &cal->dates);
		else if (VNAME_IS(p->name, "EXDATE"))
			valid = read_dates(cal, p, &cal->excluded);
	}
	cal->recurs = cal->rules != NULL || cal->dates.len > 0;
	add_date(cal, &cal->dates, cal->master->start, -1);
	for (struct vitem *item = cal->items; item != NULL; item = item->next) {
		if (item->id.form != VTIME_NONE)
			item->key = add_date(cal, &cal->excluded, item->id, -1);
	}
	sort_dates(&cal->dates);
	sort_dates(&cal->excluded);
	return valid;
}

bool vcal_load(struct vcal *cal, const struct vcomp *root)
{
	struct vitem **end = &cal->items;

	cal->root = root;
	cal->is_message = vcomp_prop(root, "METHOD") != NULL;
	for (const struct vcomp *c = root->comps; c != NULL; c = c->next) {
		enum vobject_kind kind = vobject_kind_of(c->name);
		struct vitem *item;

		if (kind == VOBJECT_NONE || kind == VOBJECT_CARD)
			continue;
		item = ARENA_NEW(&cal->arena, struct vitem);
		item->comp = c;
		item->kind = kind;
		if (!read_item(cal, item))
			return false;
		if (item->id.form == VTIME_NONE && cal->master == NULL &&
		    item->start.form != VTIME_NONE && kind != VOBJECT_FREEBUSY)
			cal->master = item;
		*end = item;
		end = &item->next;
	}
	if (cal->master != NULL && !read_series(cal))
		return false;
	return cal->problem.precondition == NULL;
}
