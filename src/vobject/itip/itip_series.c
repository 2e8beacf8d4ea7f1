/*
 * Single instances of a series, and the comparison of two (itip_object.h).
 */
#include <stdlib.h>

#include "base/compare.h"
#include "base/digest.h"
#include "vobject/itip/itip_object.h"

/* Two series are compared up to the first of these bounds. */
#define COMPARED_INSTANCES 5000
#define COMPARED_S (30 * VYEAR)

/* ---- deriving an instance ---- */

struct search {
	struct vcal *cal;
	int64_t key;
	struct vinstance found;
};

static bool keep_searching(void *arg, const struct vinstance *instance)
{
	struct search *search = arg;

	search->found = *instance;
	return instance->id.form == VTIME_NONE ||
	       vcal_utc(search->cal, instance->id) != search->key;
}

/* The instance comes from the master, or from an earlier THISANDFUTURE. */
static bool find_instance(struct search *search)
{
	struct vcal *cal = search->cal;
	const struct vitem *source = cal->master;
	struct vobject_range near = { search->key - 1, search->key + 1 };

	for (const struct vitem *i = cal->items; i != NULL; i = i->next) {
		if (i->and_future && i->key < search->key &&
		    (source == cal->master || i->key > source->key))
			source = i;
	}
	if (source != cal->master) {
		int64_t shift = vcal_utc(cal, source->start) - source->key;

		near.start += shift - VDAY;
		near.end += shift + VDAY;
	}
	return !vcal_walk(cal, source, near, keep_searching, search);
}

static void add_time(struct itip_object *object, struct vcomp *comp,
		     const char *name, struct vtime time)
{
	const struct vcal *cal = &object->cal;
	struct itip_call *call = object->call;
	struct buf line = { 0 };

	buf_add_str(&line, name);
	if (time.form == VTIME_DATE)
		buf_add_str(&line, ";VALUE=DATE");
	for (unsigned i = 0; time.zone != NULL && i < cal->zone_count; i++) {
		const struct vcal_zone *zone = &cal->zones[i];

		if (zone->own == time.zone || zone->system == time.zone)
			itip_write_param("TZID", zone->tzid, &line);
	}
	buf_add_octet(&line, ':');
	vtime_write(time.form, time.local, &line);
	itip_add_line(call, comp, arena_slice(&call->arena, buf_slice(&line)));
	buf_fini(&line);
}

static struct vcomp *derive(struct itip_object *object,
			    const struct vinstance *instance)
{
	struct vcomp *comp = ARENA_NEW(&object->call->arena, struct vcomp);
	const struct vitem *item = instance->item;
	struct vtime end = instance->start;

	comp->name = item->comp->name;
	itip_copy(object->call, comp, item->comp, "*");
	itip_remove(comp, ITIP_RECURRENCE " RECURRENCE-ID DTSTART DTEND DUE");
	add_time(object, comp, "RECURRENCE-ID", instance->id);
	if (!item->due_only)
		add_time(object, comp, "DTSTART", instance->start);
	if (item->end.form == VTIME_NONE && !instance->own_length)
		return comp;
	end.local += instance->time.end - instance->time.start;
	if (vcal_utc(&object->cal, end) != instance->time.end)
		end = (struct vtime){ VTIME_UTC, instance->time.end, NULL };
	itip_remove(comp, "DURATION");
	add_time(object, comp, item->kind == VOBJECT_TODO ? "DUE" : "DTEND",
		 end);
	return comp;
}

struct itip_part *itip_instance(struct itip_object *object, int64_t key)
{
	struct search search = { .cal = &object->cal, .key = key };
	struct itip_part *part = itip_part(object, key);

	if (part != NULL || key == ITIP_MASTER || !object->cal.recurs ||
	    !itip_spend(object->call, object->part_count / 8))
		return part;
	if (find_instance(&search))
		part = itip_add_part(object, derive(object, &search.found), key,
				     search.found.time);
	else if (object->cal.work.left < 0)
		vproblem(&object->call->problem, "max-instances", 0,
			 "the recurrence takes more than %d steps to evaluate",
			 VOBJECT_STEPS_MAX);
	if (part != NULL)
		part->omitted = true;
	return part;
}

void itip_align(struct itip_object *object, const struct itip_object *other)
{
	ITIP_EACH_PART (other, part)
		itip_instance(object, part->key);
}

/* ---- exclusions ---- */

bool itip_has_key(const struct buf *list, size_t size, int64_t key)
{
	return list->len > 0 &&
	       bsearch(&key, list->data, list->len / size, size, compare_i64);
}

bool itip_excludes(const struct itip_object *object, int64_t key)
{
	return itip_has_key(&object->cal.excluded, sizeof(struct vdated), key);
}

struct slice itip_exdate(const struct itip_part *part)
{
	struct vprop id = *vcomp_prop(part->comp, "RECURRENCE-ID");
	struct buf line = { 0 };

	id.name = SLICE_LIT("EXDATE");
	itip_write_head(&id, "RANGE", &line);
	buf_add_octet(&line, ':');
	buf_add_slice(&line, id.value);
	return arena_take(&part->object->call->arena, &line);
}

/* Rewrites an EXDATE without this key. False: it does not have the key. */
static bool cut_date(struct itip_object *object, struct vprop *prop,
		     int64_t key)
{
	struct slice values = prop->value;
	struct buf line = { 0 };
	struct vprop edited;
	bool found = false;
	uint8_t mark = ':';

	itip_write_head(prop, "", &line);
	while (values.len > 0) {
		struct slice value = slice_cut(&values, ',');
		struct vtime time;

		if (vcal_time(&object->cal, prop, value, &time) &&
		    vcal_utc(&object->cal, time) == key) {
			found = true;
			continue;
		}
		buf_add_octet(&line, mark);
		buf_add_slice(&line, value);
		mark = ',';
	}
	if (found && mark == ':') {
		prop->value = SLICE_NONE;
	} else if (found && vprop_parse(arena_slice(&object->call->arena,
						    buf_slice(&line)),
					&edited)) {
		edited.next = prop->next;
		*prop = edited;
	}
	buf_fini(&line);
	return found;
}

bool itip_include(struct itip_object *object, int64_t key)
{
	bool found = false;

	for (struct vprop **at = &object->master->comp->props; *at != NULL;) {
		bool is_cut = VNAME_IS((*at)->name, "EXDATE") &&
			      itip_spend(object->call, (*at)->value.len / 4) &&
			      cut_date(object, *at, key);

		found |= is_cut;
		if (is_cut && (*at)->value.len == 0)
			*at = (*at)->next;
		else
			at = &(*at)->next;
	}
	return found;
}

void itip_exclude(struct itip_part *part)
{
	struct itip_object *object = part->object;

	if (!part->omitted)
		(void)itip_include(object, part->key);
	itip_add_line(object->call, object->master->comp, itip_exdate(part));
	part->omitted = true;
}

/* ---- comparing ---- */

static uint64_t digest_of_rule(const struct vprop *prop)
{
	struct slice rest = slice_trim(prop->value);
	uint64_t sum = VNAME_IS(prop->name, "RRULE");

	while (rest.len > 0) {
		struct slice piece = slice_cut(&rest, ';');

		if (!vname_in(piece, "WKST=MO INTERVAL=1"))
			sum += xxh3(piece);
	}
	return xxh3(slice_of(&sum, sizeof(sum)));
}

static uint64_t digest_of_dates(struct vcal *cal, const struct vprop *prop)
{
	struct slice rest = slice_trim(prop->value);
	uint64_t sum = 0;

	while (rest.len > 0) {
		struct slice value = slice_cut(&rest, ',');
		int64_t date[] = { VNAME_IS(prop->name, "RDATE"), 0 };
		struct vtime time;

		if (vcal_time(cal, prop, value, &time))
			date[1] = vcal_utc(cal, time);
		else
			sum += xxh3(value);
		sum += xxh3(slice_of(date, sizeof(date)));
	}
	return sum;
}

uint64_t itip_recurrence(const struct itip_part *part)
{
	struct vcal *cal = &part->object->cal;
	struct vwork saved = cal->work;
	uint64_t sum = 0;

	for (const struct vprop *p = part->comp->props;
	     p != NULL && part->key == ITIP_MASTER; p = p->next) {
		if (vname_in(p->name, "RRULE EXRULE"))
			sum += digest_of_rule(p);
		else if (vname_in(p->name, "RDATE EXDATE"))
			sum += digest_of_dates(cal, p);
	}
	cal->work = saved;
	return sum;
}

/* Whether the series would have the same time without the override. */
static bool keeps_its_time(const struct itip_part *part)
{
	struct vcal *cal = &part->object->cal;
	struct search search = { .cal = cal, .key = part->key };
	const struct vdated *dates = (const void *)cal->excluded.data;
	size_t len = cal->excluded.len;
	unsigned exclusions = 0;
	bool found;

	for (size_t i = 0; i < len / sizeof(*dates); i++)
		exclusions += dates[i].key == part->key;
	cal->excluded.len = 0;
	found = exclusions == 1 && find_instance(&search);
	cal->excluded.len = len;
	return found && search.found.item == cal->master &&
	       search.found.time.start == part->time.start &&
	       search.found.time.end == part->time.end;
}

static bool has_same_attendees(const struct itip_part *part,
			       const struct itip_part *master)
{
	for (const struct itip_attendee *a = part->attendees; a; a = a->next) {
		const struct itip_attendee *b =
			itip_attendee(master, a->person);

		if (b == NULL || b->by_server != a->by_server)
			return false;
	}
	return part->by_person.count == master->by_person.count;
}

size_t itip_mark_plain(struct itip_object *object)
{
	const struct itip_part *master = object->master;
	struct vwork saved = object->cal.work;
	size_t count = 0;
	uint64_t content;

	if (master == NULL || !object->cal.recurs)
		return 0;
	content = itip_digest(master->comp, ITIP_NOT_CONTENT, true);
	ITIP_EACH_PART (object, part) {
		const struct vprop *id =
			vcomp_prop(part->comp, "RECURRENCE-ID");

		part->is_plain = id != NULL && !part->omitted &&
				 vprop_param(id, "RANGE").len == 0 &&
				 part->sequence <= master->sequence &&
				 itip_digest(part->comp, ITIP_NOT_CONTENT,
					     true) == content &&
				 has_same_attendees(part, master) &&
				 object->cal.work.left >= 0 &&
				 keeps_its_time(part);
		count += part->is_plain;
	}
	object->cal.work = saved;
	return count;
}

static bool add_start(void *list, const struct vinstance *instance)
{
	buf_add(list, &instance->time.start, sizeof(int64_t));
	return ((struct buf *)list)->len < COMPARED_INSTANCES * sizeof(int64_t);
}

/* Returns the time up to which the list is complete. */
static int64_t list_starts(const struct itip_part *master, struct buf *list)
{
	struct vobject_range range = { VOBJECT_TIME_MIN,
				       master->time.start + COMPARED_S };
	struct vcal *cal = &master->object->cal;
	struct vwork saved = cal->work;

	cal->work.left = VOBJECT_STEPS_MAX;
	if (cal->master != NULL &&
	    (!vcal_walk(cal, cal->master, range, add_start, list) ||
	     cal->work.left < 0) &&
	    list->len > 0)
		memcpy(&range.end, list->data + list->len - sizeof(int64_t),
		       sizeof(int64_t));
	cal->work = saved;
	return range.end;
}

static bool adds_instances(const struct itip_part *was,
			   const struct itip_part *master)
{
	struct buf old = { 0 }, now = { 0 };
	int64_t until =
		min_i64(list_starts(was, &old), list_starts(master, &now));
	const int64_t *starts = (const void *)now.data;
	bool adds = false;

	for (size_t i = 0; !adds && i < now.len / sizeof(*starts); i++)
		adds = starts[i] <= until &&
		       !itip_has_key(&old, sizeof(*starts), starts[i]) &&
		       !itip_part(was->object, starts[i]);
	buf_fini(&old);
	buf_fini(&now);
	return adds;
}

bool itip_is_rescheduled(const struct itip_part *was,
			 const struct itip_part *part)
{
	if (was == NULL || was->time.start != part->time.start ||
	    was->time.end != part->time.end ||
	    (was->cancelled && !part->cancelled))
		return true;
	return part == part->object->master && part->object->cal.recurs &&
	       itip_digest(was->comp, ITIP_RECURRENCE " DTSTART", false) !=
		       itip_digest(part->comp, ITIP_RECURRENCE " DTSTART",
				   false) &&
	       adds_instances(was, part);
}
