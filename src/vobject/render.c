/*
 * The calendar-data and address-data of a report: RFC 4791 9.6, RFC 6352 10.4.
 */
#include "vobject/query_state.h"

#include <inttypes.h>
#include <stdlib.h>

#include "vobject/card_version.h"

/* What the instances of one item have in common is worked out once. */
struct series {
	const struct vobject_part *part;
	const struct vprop *duration;
	size_t rest_at,
		rest_len; /* in the output: all that follows the times */
};

struct occurrence {
	struct vinstance instance; /* first, for compare_instances */
	struct series *series;     /* NULL: the component is not selected */
};

struct render {
	struct vobject_query *query;
	const struct vobject_select *select;
	struct vcal cal;
	struct buf *out;
	struct buf instances;  /* struct occurrence */
	struct series *series; /* whose instances are being collected */
};

/* NULL stands for everything, as does a comp element without children. */
static const struct vobject_part *or_all(const struct vobject_part *part)
{
	return part == NULL || (part->props == NULL && part->comps == NULL &&
				!part->all_props && !part->all_comps)
		       ? NULL
		       : part;
}

static bool wants_comp(struct render *r, const struct vobject_part *parent,
		       struct slice name, const struct vobject_part **part_r)
{
	*part_r = NULL;
	if (parent == NULL || parent->all_comps)
		return true;
	for (const struct vobject_part *p = parent->comps;
	     p != NULL && vwork_spend(&r->query->work, 1); p = p->next) {
		if (slice_eq_nocase(p->name, name)) {
			*part_r = or_all(p);
			return true;
		}
	}
	return false;
}

static void write_prop(struct render *r, const struct vobject_part *part,
		       const struct vprop *prop)
{
	if (part == NULL || part->all_props) {
		vline_write(prop->text, r->out);
		return;
	}
	for (const struct vobject_part *p = part->props;
	     p != NULL && vwork_spend(&r->query->work, 1); p = p->next) {
		if (vquery_names(p->name, prop)) {
			size_t omit = p->no_value ? prop->value.len : 0;

			vline_write(
				slice_first(prop->text, prop->text.len - omit),
				r->out);
			return;
		}
	}
}

/* Writes the line that was put together in query->text. */
static void write_built(struct render *r, const struct vobject_part *part)
{
	struct vprop prop;

	if (vwork_spend(&r->query->work, (int64_t)r->query->text.len / 8) &&
	    vprop_parse(buf_slice(&r->query->text), &prop))
		write_prop(r, part, &prop);
}

/* Dates and floating times stay what they are; the rest becomes UTC. */
static void write_time(struct render *r, const struct vobject_part *part,
		       struct slice name, struct vtime time)
{
	struct buf *line = &r->query->text;

	if (time.zone != NULL)
		time = (struct vtime){ .form = VTIME_UTC,
				       .local = vcal_utc(&r->cal, time) };
	buf_set(line, name);
	buf_add_str(line, time.form == VTIME_DATE ? ";VALUE=DATE:" : ":");
	vtime_write(time.form, time.local, line);
	write_built(r, part);
}

static void write_end(struct render *r, const struct series *series,
		      const struct vinstance *instance)
{
	const struct vobject_part *part = series->part;
	const struct vitem *item = instance->item;
	struct vtime end = instance->start;
	int64_t seconds = instance->time.end - instance->time.start;

	if (end.form == VTIME_DATE && !instance->own_length)
		seconds = vduration_seconds(item->length);
	if (item->has_duration) {
		buf_clear(&r->query->text);
		if (seconds == vduration_seconds(item->length))
			buf_add_slice(&r->query->text, series->duration->text);
		else
			buf_printf(&r->query->text, "DURATION:PT%" PRId64 "S",
				   seconds);
		write_built(r, part);
	} else if (item->end.form != VTIME_NONE || instance->own_length) {
		if (end.zone != NULL)
			end = (struct vtime){ .form = VTIME_UTC,
					      .local = instance->time.start };
		end.local += seconds;
		write_time(
			r, part,
			slice_str(item->kind == VOBJECT_TODO ? "DUE" : "DTEND"),
			end);
	}
}

static bool is_replaced(struct slice name)
{
	return vname_in(name, "DTSTART DTEND DUE DURATION RRULE RDATE EXRULE "
			      "EXDATE RECURRENCE-ID");
}

static void write_freebusy(struct render *r, const struct vobject_part *part,
			   const struct vprop *prop)
{
	struct buf *line = &r->query->text;
	size_t head = prop->text.len - prop->value.len;
	struct slice list = prop->value;

	buf_clear(line);
	buf_add(line, prop->text.data, head);
	while (list.len > 0) {
		struct slice value = slice_cut(&list, ',');
		struct vobject_range period;
		struct vtime start;

		if (!vcal_period(&r->cal, prop, value, &start, &period) ||
		    !vobject_overlap(period, r->select->freebusy_range))
			continue;
		if (line->len > head)
			buf_add_octet(line, ',');
		buf_add_slice(line, value);
	}
	if (line->len > head)
		write_built(r, part);
}

static void write_props(struct render *r, const struct vobject_part *part,
			const struct vcomp *comp, bool dated)
{
	for (const struct vprop *p = comp->props; p != NULL; p = p->next) {
		struct vtime time;

		if (dated && is_replaced(p->name))
			continue;
		if (r->select->limit_freebusy && VNAME_IS(p->name, "FREEBUSY"))
			write_freebusy(r, part, p);
		else if (r->select->expand && p->params.len > 0 &&
			 vcal_time(&r->cal, p, p->value, &time) &&
			 time.zone != NULL)
			write_time(r, part, p->name, time);
		else
			write_prop(r, part, p);
	}
}

/* All after the line BEGIN. With `dated`, the times are left out. */
static void write_rest(struct render *r, const struct vobject_part *part,
		       const struct vcomp *comp, bool dated);

static void write_comp(struct render *r, const struct vobject_part *parent,
		       const struct vcomp *comp)
{
	const struct vobject_part *part;

	if (!wants_comp(r, parent, comp->name, &part))
		return;
	vcomp_write_begin(comp, r->out);
	write_rest(r, part, comp, false);
}

static void write_rest(struct render *r, const struct vobject_part *part,
		       const struct vcomp *comp, bool dated)
{
	write_props(r, part, comp, dated);
	for (const struct vcomp *c = comp->comps; c != NULL; c = c->next)
		write_comp(r, part, c);
	vcomp_write_end(comp, r->out);
}

static void write_instance(struct render *r, struct series *series,
			   const struct vinstance *instance)
{
	const struct vobject_part *part = series->part;
	bool dated = instance->start.form != VTIME_NONE;
	struct buf *out = r->out;

	vcomp_write_begin(instance->item->comp, out);
	if (dated) {
		if (!instance->item->due_only)
			write_time(r, part, SLICE_LIT("DTSTART"),
				   instance->start);
		write_end(r, series, instance);
		if (instance->id.form != VTIME_NONE)
			write_time(r, part, SLICE_LIT("RECURRENCE-ID"),
				   instance->id);
	}
	if (series->rest_len > 0) {
		uint8_t *to = buf_reserve(out, series->rest_len);

		memcpy(to, out->data + series->rest_at, series->rest_len);
		out->len += series->rest_len;
		return;
	}
	series->rest_at = out->len;
	write_rest(r, part, instance->item->comp, dated);
	series->rest_len = out->len - series->rest_at;
}

static bool collect(void *arg, const struct vinstance *instance)
{
	struct render *r = arg;
	const struct occurrence found = { *instance, r->series };

	buf_add(&r->instances, &found, sizeof(found));
	return r->instances.len / sizeof(found) <= VOBJECT_INSTANCES_MAX;
}

static bool collect_series(struct render *r, const struct vobject_part *parent,
			   const struct vitem *item)
{
	r->series = ARENA_NEW(&r->cal.arena, struct series);
	r->series->duration = vcomp_prop(item->comp, "DURATION");
	if (!wants_comp(r, parent, item->comp->name, &r->series->part))
		r->series = NULL;
	return vcal_walk(&r->cal, item, r->select->range, collect, r);
}

static int compare_instances(const void *a, const void *b)
{
	const struct vinstance *x = a, *y = b;

	if (x->time.start != y->time.start)
		return x->time.start < y->time.start ? -1 : 1;
	return (x->id.local > y->id.local) - (x->id.local < y->id.local);
}

static enum err write_expanded(struct render *r,
			       const struct vobject_part *part)
{
	const struct occurrence *list;
	size_t count, start = r->out->len;

	for (const struct vitem *i = r->cal.items; i != NULL; i = i->next) {
		if (i->kind == VOBJECT_FREEBUSY)
			write_comp(r, part, i->comp);
		else if (!collect_series(r, part, i))
			return ERR_LIMIT;
	}
	count = r->instances.len / sizeof(*list);
	if (count > 1)
		qsort(r->instances.data, count, sizeof(*list),
		      compare_instances);
	list = (const void *)r->instances.data;
	for (size_t i = 0; i < count; i++) {
		size_t before = r->out->len;

		if (list[i].series != NULL)
			write_instance(r, list[i].series, &list[i].instance);
		r->query->work.left -= (int64_t)(r->out->len - before) / 8;
		if (r->out->len - start > VOBJECT_OUTPUT_MAX ||
		    r->query->work.left < 0)
			return ERR_LIMIT;
	}
	return r->cal.work.left < 0 ? ERR_LIMIT : ERR_NONE;
}

/* Whether an override matters to the range: RFC 4791 9.6.6. */
static bool has_impact(struct render *r, const struct vitem *item)
{
	const struct vitem *master = r->cal.master;
	struct vobject_range range = r->select->range;
	struct vinstance original;

	if (item->id.form == VTIME_NONE || vcal_occurs(&r->cal, item, range))
		return true;
	original = vcal_instance(&r->cal, master != NULL ? master : item,
				 item->id);
	if (item->and_future)
		original.reach.end = VOBJECT_TIME_MAX;
	return vobject_overlap(original.reach, range) || r->cal.work.left < 0;
}

static void write_stored(struct render *r, const struct vobject_part *part)
{
	const struct vitem *item = r->cal.items;

	for (const struct vcomp *c = r->cal.root->comps; c != NULL;
	     c = c->next) {
		bool wanted = true;

		if (item != NULL && item->comp == c) {
			wanted = !r->select->limit_recurrences ||
				 has_impact(r, item);
			item = item->next;
		}
		if (wanted)
			write_comp(r, part, c);
	}
}

static enum err render(struct vobject_query *query,
		       const struct vobject_select *select, struct slice text,
		       struct buf *out)
{
	const struct vobject_part *part = or_all(select->part);
	struct render r = { .query = query, .select = select, .out = out };
	size_t start = out->len;
	enum err err;

	if (part == NULL && !select->expand && !select->limit_recurrences &&
	    !select->limit_freebusy) {
		buf_add_slice(out, text);
		return ERR_NONE;
	}
	err = vquery_open(query, text, &r.cal);
	if (err == ERR_NONE) {
		vcomp_write_begin(r.cal.root, out);
		write_props(&r, part, r.cal.root, false);
		/* A rule of another calendar scale is left to the client. */
		if (select->expand && !r.cal.other_scale)
			err = write_expanded(&r, part);
		else
			write_stored(&r, part);
		vcomp_write_end(r.cal.root, out);
	}
	buf_fini(&r.instances);
	err = vquery_close(query, &r.cal, err);
	if (err != ERR_NONE)
		out->len = start;
	return err;
}

enum err vobject_render(struct vobject_query *query,
			const struct vobject_select *select, struct slice text,
			struct buf *out)
{
	struct buf converted = { 0 };
	enum err err;

	if (select->card_version != 0 &&
	    vcard_convert(text, select->card_version, &converted))
		text = buf_slice(&converted);
	err = render(query, select, text, out);
	buf_fini(&converted);
	return err;
}
