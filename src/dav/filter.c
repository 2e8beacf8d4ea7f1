/*
 * The XML of RFC 4791 section 9 and RFC 6352 section 10 (filter.h).
 */
#include "dav/filter.h"

static void fail(struct dav_reader *reader, const char *precondition,
		 const char *why)
{
	if (reader->why)
		return;
	reader->precondition = precondition;
	reader->why = why;
}

static void fail_filter(struct dav_reader *reader, const char *why)
{
	fail(reader,
	     reader->kind == DAV_CALENDAR ? "valid-filter" : "supported-filter",
	     why);
}

static bool is(const struct dav_reader *reader, const struct xml_node *node,
	       const char *name)
{
	return xml_is(node,
		      reader->kind == DAV_CALENDAR ? NS_CALDAV : NS_CARDDAV,
		      name);
}

static bool says(const struct xml_node *node, const char *attribute,
		 const char *value)
{
	return slice_eq(xml_attribute(node, attribute), slice_str(value));
}

/* False: there are too many, or `text` is too long. */
static bool count_node(struct dav_reader *reader, struct slice text)
{
	if (++reader->nodes > VOBJECT_FILTER_NODES_MAX ||
	    text.len > DAV_MATCH_MAX)
		fail(reader, "supported-filter", "The query is too large.");
	return !reader->why;
}

/* False: a time is malformed, or there is none. */
static bool read_range(const struct xml_node *node,
		       struct vobject_range *range_r)
{
	struct slice start = xml_attribute(node, "start");
	struct slice end = xml_attribute(node, "end");

	*range_r = VOBJECT_ALWAYS;
	return start.len + end.len > 0 &&
	       (start.len == 0 || vobject_parse_utc(start, &range_r->start)) &&
	       (end.len == 0 || vobject_parse_utc(end, &range_r->end));
}

struct vobject_range dav_read_period(struct dav_reader *reader,
				     const struct xml_node *node)
{
	struct vobject_range range = VOBJECT_ALWAYS;

	if (!node || !read_range(node, &range) ||
	    range.start == VOBJECT_TIME_MIN || range.end == VOBJECT_TIME_MAX ||
	    range.start >= range.end)
		fail(reader, NULL,
		     "A start and a later end are needed, written as "
		     "20260104T000000Z.");
	return range;
}

/* ---- filters ---- */

static void read_text(struct dav_reader *reader, const struct xml_node *node,
		      struct vobject_filter *filter)
{
	struct vobject_text_match *match =
		ARENA_NEW(reader->arena, struct vobject_text_match);
	struct slice collation = xml_attribute(node, "collation");
	struct slice type = xml_attribute(node, "match-type");

	(void)count_node(reader, node->text);
	match->text = node->text;
	match->negate = says(node, "negate-condition", "yes");
	if (collation.len > 0 &&
	    !vobject_collation_of(collation, &match->collation))
		fail(reader, "supported-collation",
		     "This collation is not supported.");
	if (type.len > 0 && !vobject_match_type_of(type, &match->type))
		fail(reader, "supported-filter",
		     "This match-type is not supported.");
	match->next = filter->texts;
	filter->texts = match;
}

static void read_children(struct dav_reader *reader,
			  const struct xml_node *node,
			  struct vobject_filter *filter);

static void read_nested(struct dav_reader *reader, const struct xml_node *node,
			struct vobject_filter **list)
{
	struct vobject_filter *filter =
		ARENA_NEW(reader->arena, struct vobject_filter);

	filter->name = xml_attribute(node, "name");
	if (filter->name.len == 0)
		fail_filter(reader, "A filter has no name.");
	if (count_node(reader, filter->name))
		read_children(reader, node, filter);
	while (*list)
		list = &(*list)->next;
	*list = filter;
}

static void read_children(struct dav_reader *reader,
			  const struct xml_node *node,
			  struct vobject_filter *filter)
{
	filter->any_of = reader->kind == DAV_CALENDAR
				 ? says(node, "test", "anyof")
				 : !says(node, "test", "allof");
	XML_FOREACH (node, child) {
		if (reader->why)
			return;
		if (is(reader, child, "comp-filter")) {
			read_nested(reader, child, &filter->comps);
		} else if (is(reader, child, "prop-filter")) {
			read_nested(reader, child, &filter->props);
		} else if (is(reader, child, "param-filter")) {
			read_nested(reader, child, &filter->params);
		} else if (is(reader, child, "text-match")) {
			read_text(reader, child, filter);
		} else if (is(reader, child, "is-not-defined")) {
			filter->not_defined = true;
		} else if (is(reader, child, "time-range")) {
			if (filter->has_range ||
			    !read_range(child, &filter->range))
				fail_filter(reader,
					    "A filter can have one time-range, "
					    "written as 20260104T000000Z.");
			filter->has_range = true;
		}
	}
}

const struct vobject_filter *dav_read_filter(struct dav_reader *reader,
					     const struct xml_node *node)
{
	struct vobject_filter *filter =
		ARENA_NEW(reader->arena, struct vobject_filter);
	bool is_card = reader->kind == DAV_ADDRESSBOOK;
	struct vobject_problem problem;

	reader->nodes = 0;
	if (!node || !node->children)
		return NULL;
	read_children(reader, node, filter);
	if (!is_card &&
	    (!filter->comps || filter->comps->next || filter->props))
		fail_filter(reader, "A filter has one comp-filter, VCALENDAR.");
	if (reader->why)
		return NULL;
	if (!is_card)
		filter = filter->comps;
	if (vobject_filter_check(filter, is_card, &problem))
		fail(reader, problem.precondition,
		     arena_printf(reader->arena, "%s", problem.text));
	return filter;
}

/* ---- partial retrieval ---- */

static struct vobject_part *read_part(struct dav_reader *reader,
				      const struct xml_node *node)
{
	struct vobject_part *part =
		ARENA_NEW(reader->arena, struct vobject_part);

	part->name = xml_attribute(node, "name");
	part->no_value = says(node, "novalue", "yes");
	/* RFC 4791 section 7.8.1 returns all of <comp name="VTIMEZONE"/>. */
	part->all_props = part->all_comps = !node->children;
	XML_FOREACH (node, child) {
		struct vobject_part **list =
			is(reader, child, "comp") ? &part->comps : &part->props;
		struct vobject_part *inner;

		part->all_props |= is(reader, child, "allprop");
		part->all_comps |= is(reader, child, "allcomp");
		if (!is(reader, child, "comp") && !is(reader, child, "prop"))
			continue;
		if (!count_node(reader, xml_attribute(child, "name")))
			break;
		inner = read_part(reader, child);
		inner->next = *list;
		*list = inner;
	}
	return part;
}

static void check_type(struct dav_reader *reader, const struct xml_node *node)
{
	struct slice type = xml_attribute(node, "content-type");

	type = slice_trim(slice_cut(&type, ';'));
	if (type.len == 0)
		return;
	if (reader->kind == DAV_CALENDAR &&
	    !slice_eq_nocase(type, SLICE_LIT("text/calendar")))
		fail(reader, "supported-calendar-data",
		     "Only text/calendar is supported.");
	if (reader->kind == DAV_ADDRESSBOOK &&
	    !slice_eq_nocase(type, SLICE_LIT("text/vcard")) &&
	    !slice_eq_nocase(type, SLICE_LIT("text/x-vcard")))
		fail(reader, "supported-address-data",
		     "Only text/vcard is supported.");
}

const struct vobject_select *dav_read_select(struct dav_reader *reader,
					     const struct xml_node *node)
{
	struct vobject_select *select =
		ARENA_NEW(reader->arena, struct vobject_select);

	reader->nodes = 0;
	if (!node)
		return NULL;
	check_type(reader, node);
	if (reader->kind == DAV_ADDRESSBOOK) {
		select->part = read_part(reader, node);
		return select->part->props && !select->part->all_props ? select
								       : NULL;
	}
	XML_FOREACH (node, child) {
		if (is(reader, child, "comp") && !select->part) {
			select->part = read_part(reader, child);
		} else if (is(reader, child, "limit-freebusy-set")) {
			select->limit_freebusy = true;
			select->freebusy_range = dav_read_period(reader, child);
		} else if (is(reader, child, "expand") ||
			   is(reader, child, "limit-recurrence-set")) {
			select->expand = is(reader, child, "expand");
			select->limit_recurrences = !select->expand;
			select->range = dav_read_period(reader, child);
		}
	}
	return node->children ? select : NULL;
}
