/*
 * Tests an object against a filter: RFC 4791 9.7 and RFC 6352 10.5.
 */
#include "vobject/query_state.h"

#include "base/compare.h"
#include "base/text/unicode.h"

#define BYTES_PER_STEP 8 /* of text that is folded and searched */

struct match {
	struct vobject_query *query;
	struct vcal cal;
	bool card;
};

/* Collects the results of a node's tests, for allof or anyof. */
struct outcome_so_far {
	bool any_of, tested, result;
};

static bool is_settled(const struct outcome_so_far *o)
{
	return o->tested && o->result == o->any_of;
}

static void add_result(struct outcome_so_far *o, bool result)
{
	o->tested = true;
	o->result = result;
}

static bool spend(struct match *m, size_t bytes)
{
	return vwork_spend(&m->query->work,
			   1 + (int64_t)bytes / BYTES_PER_STEP);
}

struct slice vquery_fold(enum vobject_collation collation, bool is_card,
			 struct slice text, struct buf *out)
{
	if (collation == VOBJECT_COLLATE_OCTET || text.len == 0)
		return text;
	buf_clear(out);
	if (collation == VOBJECT_COLLATE_UNICODE ||
	    (collation == VOBJECT_COLLATE_DEFAULT && is_card)) {
		unicode_casemap(text, out);
		return buf_slice(out);
	}
	buf_add_slice(out, text);
	for (size_t i = 0; i < out->len; i++) {
		if (out->data[i] >= 'a' && out->data[i] <= 'z')
			out->data[i] -= 'a' - 'A';
	}
	return buf_slice(out);
}

/* Without regard to `negate`. */
static bool text_matches(struct match *m, const struct vobject_text_match *test,
			 struct slice value)
{
	struct slice needle;

	if (!spend(m, value.len + test->text.len))
		return false;
	value = vquery_fold(test->collation, m->card, value, &m->query->folded);
	needle = vquery_fold(test->collation, m->card, test->text,
			     &m->query->needle);
	switch (test->type) {
	case VOBJECT_EQUALS:
		return slice_eq(value, needle);
	case VOBJECT_STARTS_WITH:
		return slice_has_prefix(value, needle);
	case VOBJECT_ENDS_WITH:
		return slice_has_suffix(value, needle);
	case VOBJECT_CONTAINS:
		break;
	}
	return needle.len == 0 ||
	       (needle.len <= value.len &&
		memmem(value.data, value.len, needle.data, needle.len) != NULL);
}

/* The whole value, or one of a list such as TYPE="work,voice". */
static bool list_matches(struct match *m, const struct vobject_text_match *test,
			 struct slice value)
{
	struct buf *text = &m->query->text;
	struct slice list;

	buf_clear(text);
	for (size_t i = 0; i < value.len; i++) {
		uint8_t c = value.data[i];
		uint8_t next = i + 1 < value.len ? value.data[i + 1] : 0;

		if (c == '^' && (next == 'n' || next == '\'' || next == '^')) {
			/* RFC 6868 */
			buf_add_octet(text, next == 'n'    ? '\n'
					    : next == '\'' ? '"'
							   : '^');
			i++;
		} else if (c != '"') {
			buf_add_octet(text, c);
		}
	}
	list = buf_slice(text);
	if (text_matches(m, test, list))
		return true;
	while (list.len > 0) {
		if (text_matches(m, test, slice_cut(&list, ',')))
			return true;
	}
	return false;
}

static bool param_matches(struct match *m, const struct vobject_filter *filter,
			  const struct vprop *prop)
{
	struct slice params = prop->params, name, value;
	bool defined = false, found = false;

	if (!spend(m, params.len))
		return false;
	while (!found && vparam_next(&params, &name, &value)) {
		if (!slice_eq_nocase(name, filter->name))
			continue;
		defined = true;
		found = filter->texts == NULL ||
			list_matches(m, filter->texts, value);
	}
	if (filter->not_defined || !defined)
		return filter->not_defined && !defined;
	return found != (filter->texts != NULL && filter->texts->negate);
}

static bool in_range(int64_t time, struct vobject_range range)
{
	return range.start <= time && time < range.end;
}

static bool prop_matches(struct match *m, const struct vobject_filter *filter,
			 const struct vprop *prop)
{
	struct outcome_so_far o = { .any_of = filter->any_of, .result = true };
	struct buf *text = &m->query->text;
	struct vtime time;

	if (filter->has_range)
		add_result(&o, vcal_time(&m->cal, prop, prop->value, &time) &&
				       in_range(vcal_utc(&m->cal, time),
						filter->range));
	for (const struct vobject_text_match *t = filter->texts;
	     t != NULL && !is_settled(&o); t = t->next) {
		buf_clear(text);
		vtext_unescape(prop->value, text);
		add_result(&o,
			   text_matches(m, t, buf_slice(text)) != t->negate);
	}
	for (const struct vobject_filter *f = filter->params;
	     f != NULL && !is_settled(&o); f = f->next)
		add_result(&o, param_matches(m, f, prop));
	return o.result;
}

/* Looks for an instance with a trigger, a start or an end in the range. */
struct point_search {
	struct vobject_range range;
	bool from_end;
	int64_t offset, repeat, pause;
};

static bool point_in_range(const struct point_search *s, int64_t time)
{
	int64_t early = vtime_finite(s->range.start) - time;

	if (early > 0 && s->repeat > 0)
		time += min_i64((early + s->pause - 1) / s->pause, s->repeat) *
			s->pause;
	return in_range(time, s->range);
}

static bool misses_point(void *arg, const struct vinstance *instance)
{
	const struct point_search *s = arg;

	return instance->start.form == VTIME_NONE ||
	       !point_in_range(s, s->offset + (s->from_end
						       ? instance->time.end
						       : instance->time.start));
}

static bool has_point(struct match *m, const struct vitem *item,
		      struct point_search *s)
{
	struct vobject_range near = {
		vtime_finite(s->range.start) - s->offset -
			s->repeat * s->pause - 1,
		vtime_finite(s->range.end) - s->offset + 1,
	};

	return !vcal_walk(&m->cal, item, near, misses_point, s) ||
	       m->cal.other_scale;
}

static bool alarm_in_range(struct match *m, const struct vitem *item,
			   const struct vcomp *alarm,
			   struct vobject_range range)
{
	const struct vprop *trigger = vcomp_prop(alarm, "TRIGGER");
	struct point_search s = { .range = range };
	struct vduration duration;
	uint64_t repeat;
	int64_t time;

	if (slice_to_u64(vcomp_value(alarm, "REPEAT"), INT32_MAX, &repeat) &&
	    vduration_parse(vcomp_value(alarm, "DURATION"), &duration) &&
	    vduration_seconds(duration) > 0) {
		s.pause = vduration_seconds(duration);
		s.repeat = min_i64((int64_t)repeat, VTIME_LAST / s.pause);
	}
	if (vcal_prop_utc(&m->cal, alarm, "TRIGGER", &time))
		return point_in_range(&s, time);
	if (trigger == NULL || !vduration_parse(trigger->value, &duration))
		return false;
	s.offset = vduration_seconds(duration);
	s.from_end = VNAME_IS(vprop_param(trigger, "RELATED"), "END");
	return has_point(m, item, &s);
}

/* `item` is the component itself, or NULL if it is not an item. */
static bool props_match(struct match *m, const struct vobject_filter *filter,
			const struct vcomp *comp, const struct vitem *item)
{
	/* These are tested for every instance, even if DURATION implies them.
	 */
	if (item != NULL && filter->has_range && filter->params == NULL) {
		struct point_search s = { .range = filter->range };

		s.from_end = slice_eq_nocase(
			filter->name,
			slice_str(item->kind == VOBJECT_TODO ? "DUE"
							     : "DTEND"));
		if (s.from_end
			    ? item->has_duration || item->end.form != VTIME_NONE
			    : VNAME_IS(filter->name, "DTSTART") &&
				      !item->due_only)
			return has_point(m, item, &s);
	}
	for (const struct vprop *p = comp->props; p != NULL && spend(m, 0);
	     p = p->next) {
		if (!vquery_names(filter->name, p))
			continue;
		if (filter->not_defined || prop_matches(m, filter, p))
			return !filter->not_defined;
	}
	return filter->not_defined;
}

static bool comps_match(struct match *m, const struct vobject_filter *filter,
			const struct vcomp *parent, const struct vitem *item);

/* `item` is the item that is or that contains `comp`, if there is one. */
static bool comp_matches(struct match *m, const struct vobject_filter *filter,
			 const struct vcomp *comp, const struct vitem *item)
{
	struct outcome_so_far o = { .any_of = filter->any_of, .result = true };
	bool is_item = item != NULL && item->comp == comp;
	const struct vobject_filter *f;

	for (f = filter->props; f != NULL && !is_settled(&o); f = f->next)
		add_result(&o, props_match(m, f, comp, is_item ? item : NULL));
	for (f = filter->comps; f != NULL && !is_settled(&o); f = f->next)
		add_result(&o, comps_match(m, f, comp, item));
	if (!o.result || !filter->has_range)
		return o.result;
	if (is_item)
		return vcal_occurs(&m->cal, item, filter->range) ||
		       (m->cal.other_scale && item == m->cal.master &&
			filter->range.end > vcal_utc(&m->cal, item->start));
	return item != NULL && VNAME_IS(comp->name, "VALARM") &&
	       alarm_in_range(m, item, comp, filter->range);
}

static bool comps_match(struct match *m, const struct vobject_filter *filter,
			const struct vcomp *parent, const struct vitem *item)
{
	const struct vitem *next = parent == m->cal.root ? m->cal.items : NULL;

	for (const struct vcomp *c = parent->comps; c != NULL && spend(m, 0);
	     c = c->next) {
		const struct vitem *owner = item;

		if (next != NULL && next->comp == c) {
			owner = next;
			next = next->next;
		}
		if (!slice_eq_nocase(c->name, filter->name))
			continue;
		if (filter->not_defined || comp_matches(m, filter, c, owner))
			return !filter->not_defined;
	}
	return filter->not_defined;
}

enum err vobject_match(struct vobject_query *query,
		       const struct vobject_filter *filter, struct slice text,
		       bool *match_r)
{
	struct match m = { .query = query };
	enum err err = vquery_open(query, text, &m.cal);

	*match_r = false;
	if (err == ERR_NONE && !filter->not_defined) {
		m.card = VNAME_IS(m.cal.root->name, "VCARD");
		*match_r = comp_matches(&m, filter, m.cal.root, NULL) ||
			   m.cal.work.left < 0;
	}
	return vquery_close(query, &m.cal, err);
}
