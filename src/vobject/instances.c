/*
 * The recurrence set of a calendar object, and the tables of RFC 4791 9.9.
 *
 * Each row of those tables is written as one range, the instance's reach, that
 * a time range must overlap. With whole seconds, "start <= X" is a reach that
 * ends at X + 1, and "end >= X" is one that starts at X - 1.
 */
#include "vobject/calendar.h"

#include <stdlib.h>

#include "base/compare.h"
#include "base/mem.h"

static struct vobject_range reach_of(const struct vitem *item,
				     struct vobject_range time)
{
	struct vobject_range reach = { time.start,
				       max_i64(time.end, time.start + 1) };

	if (item->kind != VOBJECT_TODO)
		return reach;
	if (item->due_only)
		return (struct vobject_range){ time.start - 1, time.start };
	if (item->has_duration)
		reach.end = time.end + 1;
	if (item->has_duration || item->end.form != VTIME_NONE)
		reach.start = min_i64(time.start, time.end - 1);
	return reach;
}

struct vinstance vcal_instance(struct vcal *cal, const struct vitem *item,
			       struct vtime start)
{
	struct vinstance instance = { .item = item,
				      .start = start,
				      .id = item->id };
	struct vtime end = start;

	end.local += item->length.days * VDAY;
	instance.time.start = vcal_utc(cal, start);
	instance.time.end = vcal_utc(cal, end) + item->length.seconds;
	instance.reach = reach_of(item, instance.time);
	return instance;
}

static struct vobject_range undated_todo(struct vcal *cal,
					 const struct vcomp *comp)
{
	int64_t created, completed;
	bool has_created = vcal_prop_utc(cal, comp, "CREATED", &created);

	if (!vcal_prop_utc(cal, comp, "COMPLETED", &completed))
		return (struct vobject_range){ has_created ? created
							   : VOBJECT_TIME_MIN,
					       VOBJECT_TIME_MAX };
	if (!has_created)
		created = completed;
	return (struct vobject_range){ min_i64(created, completed) - 1,
				       max_i64(created, completed) + 1 };
}

struct walk {
	struct vcal *cal;
	const struct vitem *item;
	struct vobject_range range;
	vcal_visit_fn *visit;
	void *arg;

	/* A series only: */
	int64_t first, last; /* the keys of the instances to look at */
	int64_t shift;       /* by which THISANDFUTURE moves them */
	int64_t least, most; /* offsets of the master's zone */
	struct source {
		struct vrule_iter iter;
		bool excludes;
		int64_t until; /* Unix time */
		struct vdated head;
	} * sources;
	unsigned source_count;
};

static bool offer(struct walk *walk, const struct vinstance *instance)
{
	return !vobject_overlap(instance->reach, walk->range) ||
	       walk->visit(walk->arg, instance);
}

static bool walk_freebusy(struct walk *walk)
{
	const struct vitem *item = walk->item;
	struct vinstance instance = { .item = item };
	struct vtime start;

	if (item->start.form != VTIME_NONE && item->end.form != VTIME_NONE) {
		instance = vcal_instance(walk->cal, item, item->start);
		instance.reach.end = instance.time.end + 1;
		return offer(walk, &instance);
	}
	for (const struct vprop *p = item->comp->props; p != NULL;
	     p = p->next) {
		struct slice list = p->value;

		while (VNAME_IS(p->name, "FREEBUSY") && list.len > 0 &&
		       vwork_spend(&walk->cal->work, 4)) {
			if (vcal_period(walk->cal, p, slice_cut(&list, ','),
					&start, &instance.reach) &&
			    !offer(walk, &instance))
				return false;
		}
	}
	return true;
}

static void advance(struct walk *walk, struct source *source)
{
	struct vdated *head = &source->head;

	head->time.local = vrule_next(&source->iter);
	head->key = head->time.local == VOBJECT_TIME_MAX
			    ? VOBJECT_TIME_MAX
			    : vcal_utc(walk->cal, head->time);
	if (head->key > source->until)
		head->key = VOBJECT_TIME_MAX;
}

static void add_sources(struct walk *walk, const struct vrule *rule,
			bool excludes)
{
	struct vtime start = walk->cal->master->start;

	for (; rule != NULL; rule = rule->next) {
		struct source *source = &walk->sources[walk->source_count++];
		int64_t to = walk->last + walk->most;

		source->excludes = excludes;
		source->until = VOBJECT_TIME_MAX;
		source->head = (struct vdated){ .time = start, .seconds = -1 };
		if (rule->until.form == VTIME_UTC && start.zone != NULL) {
			source->until = rule->until.local;
			to = min_i64(to, source->until + walk->most);
		} else if (rule->until.form == VTIME_DATE) {
			to = min_i64(to, rule->until.local + VDAY - 1);
		} else if (rule->until.form != VTIME_NONE) {
			to = min_i64(to, rule->until.local);
		}
		vrule_begin(&source->iter, rule, !excludes,
			    walk->first + walk->least, to, &walk->cal->work);
		advance(walk, source);
	}
}

static bool is_excluded(struct walk *walk, int64_t key)
{
	const struct vdated *dates = (const void *)walk->cal->excluded.data;
	size_t count = walk->cal->excluded.len / sizeof(*dates);

	_Static_assert(offsetof(struct vdated, key) == 0, "the key");
	if (count > 0 &&
	    bsearch(&key, dates, count, sizeof(*dates), compare_i64))
		return true;
	for (unsigned i = 0; i < walk->source_count; i++) {
		struct source *source = &walk->sources[i];

		while (source->excludes && source->head.key < key)
			advance(walk, source);
		if (source->excludes && source->head.key == key)
			return true;
	}
	return false;
}

static bool offer_date(struct walk *walk, struct vdated date)
{
	const struct vitem *item = walk->item;
	struct vtime start = date.time;
	struct vinstance instance;

	if (item != walk->cal->master) {
		/* The clock is kept if the override stays in the same zone. */
		if (item->start.form == start.form &&
		    item->start.zone == start.zone &&
		    item->id.zone == start.zone && item->id.form == start.form)
			start.local += item->start.local - item->id.local;
		else
			start = (struct vtime){ .form = VTIME_UTC,
						.local = date.key +
							 walk->shift };
	}
	instance = vcal_instance(walk->cal, item, start);
	if (walk->cal->recurs)
		instance.id = date.time;
	if (date.seconds >= 0) {
		instance.own_length = true;
		instance.time.end = instance.time.start + date.seconds;
		instance.reach = reach_of(item, instance.time);
	}
	return offer(walk, &instance);
}

/* Merges the dates and the rules, in order and without duplicates. */
static bool merge(struct walk *walk, int64_t after)
{
	const struct vdated *dates = (const void *)walk->cal->dates.data;
	size_t at = 0, count = walk->cal->dates.len / sizeof(*dates);

	while (vwork_spend(&walk->cal->work, 2)) {
		struct vdated next = { .key = VOBJECT_TIME_MAX };
		struct source *from = NULL;

		if (at < count)
			next = dates[at];
		for (unsigned i = 0; i < walk->source_count; i++) {
			struct source *source = &walk->sources[i];

			if (!source->excludes && source->head.key < next.key) {
				next = source->head;
				from = source;
			}
		}
		if (next.key > walk->last)
			break;
		if (next.key > after && !is_excluded(walk, next.key) &&
		    !offer_date(walk, next))
			return false;
		after = max_i64(after, next.key);
		if (from != NULL)
			advance(walk, from);
		else
			at++;
	}
	return true;
}

/* The master's instances after the key `after`, up to the next THISANDFUTURE.
 */
static bool walk_series(struct walk *walk, int64_t after)
{
	struct vcal *cal = walk->cal;
	struct vtime start = cal->master->start;
	int64_t slack;
	bool more;

	if (start.form != VTIME_UTC)
		vzone_offsets(start.zone != NULL ? start.zone : cal->floating,
			      &walk->least, &walk->most);
	slack = 2 * (walk->most - walk->least) + 1;
	walk->first = vtime_finite(walk->range.start) - walk->shift - slack -
		      vduration_seconds(walk->item->length);
	walk->first = max_i64(walk->first, vtime_finite(after));
	walk->last = vtime_finite(walk->range.end) - walk->shift + slack;
	for (const struct vitem *i = cal->items;
	     i != NULL && vwork_spend(&cal->work, 1); i = i->next) {
		if (i->and_future && i->key > after)
			walk->last = min_i64(walk->last, i->key);
	}
	if (cal->rule_count > 0)
		walk->sources =
			mem_alloc(cal->rule_count * sizeof(*walk->sources));
	add_sources(walk, cal->rules, false);
	add_sources(walk, cal->exrules, true);
	more = merge(walk, after);
	mem_free(walk->sources);
	return more;
}

bool vcal_walk(struct vcal *cal, const struct vitem *item,
	       struct vobject_range range, vcal_visit_fn *visit, void *arg)
{
	struct walk walk = { .cal = cal,
			     .item = item,
			     .range = range,
			     .visit = visit,
			     .arg = arg };
	struct vinstance instance = { .item = item };

	if (!vwork_spend(&cal->work, 1))
		return true;
	if (item->kind == VOBJECT_FREEBUSY)
		return walk_freebusy(&walk);
	if (item == cal->master)
		return walk_series(&walk, VOBJECT_TIME_MIN);
	if (item->start.form == VTIME_NONE) {
		if (item->kind != VOBJECT_TODO)
			return true;
		instance.reach = undated_todo(cal, item->comp);
		return offer(&walk, &instance);
	}
	instance = vcal_instance(cal, item, item->start);
	if (!offer(&walk, &instance))
		return false;
	if (!item->and_future || cal->master == NULL)
		return true;
	walk.shift = instance.time.start - item->key;
	return walk_series(&walk, item->key);
}

static bool stop(void *arg, const struct vinstance *instance)
{
	(void)arg;
	(void)instance;
	return false;
}

bool vcal_occurs(struct vcal *cal, const struct vitem *item,
		 struct vobject_range range)
{
	return !vcal_walk(cal, item, range, stop, NULL);
}
