/*
 * The state of a report, and what can be said of a filter without an object.
 */
#include "vobject/query_state.h"

#include "base/mem.h"
#include "vobject/check.h"

struct vobject_query *vobject_query_new(struct slice timezone)
{
	struct vobject_query *query = mem_zalloc(1, sizeof(*query));
	struct vobject_problem problem = { 0 };

	query->work.left = VOBJECT_QUERY_STEPS_MAX;
	if (timezone.len > 0)
		query->floating =
			vcheck_timezone(&query->arena, timezone, &problem);
	return query;
}

void vobject_query_free(struct vobject_query **queryp)
{
	struct vobject_query *query = *queryp;

	if (query == NULL)
		return;
	*queryp = NULL;
	buf_fini(&query->periods);
	buf_fini(&query->text);
	buf_fini(&query->folded);
	buf_fini(&query->needle);
	arena_fini(&query->arena);
	mem_free(query);
}

enum err vquery_open(struct vobject_query *query, struct slice text,
		     struct vcal *cal_r)
{
	const struct vcomp *root;

	vcal_init(cal_r, query->floating);
	if (query->work.left < 0)
		return ERR_LIMIT;
	root = vcomp_parse(&cal_r->arena, text, VCAL_INVALID, &cal_r->problem);
	return root != NULL && vcal_load(cal_r, root) ? ERR_NONE : ERR_INVALID;
}

enum err vquery_close(struct vobject_query *query, struct vcal *cal,
		      enum err err)
{
	bool within =
		vwork_spend(&query->work, VOBJECT_STEPS_MAX - cal->work.left);

	vcal_fini(cal);
	return within ? err : ERR_LIMIT;
}

bool vquery_names(struct slice name, const struct vprop *prop)
{
	if (slice_eq_nocase(name, prop->name))
		return true;
	return prop->group.len > 0 &&
	       slice_eq_nocase(name,
			       slice_first(prop->text, prop->group.len + 1 +
							       prop->name.len));
}

bool vobject_collation_of(struct slice name,
			  enum vobject_collation *collation_r)
{
	if (VNAME_IS(name, "default"))
		*collation_r = VOBJECT_COLLATE_DEFAULT;
	else if (VNAME_IS(name, "i;octet"))
		*collation_r = VOBJECT_COLLATE_OCTET;
	else if (VNAME_IS(name, "i;ascii-casemap"))
		*collation_r = VOBJECT_COLLATE_ASCII;
	else if (VNAME_IS(name, "i;unicode-casemap"))
		*collation_r = VOBJECT_COLLATE_UNICODE;
	else
		return false;
	return true;
}

bool vobject_match_type_of(struct slice name, enum vobject_match_type *type_r)
{
	if (VNAME_IS(name, "contains"))
		*type_r = VOBJECT_CONTAINS;
	else if (VNAME_IS(name, "equals"))
		*type_r = VOBJECT_EQUALS;
	else if (VNAME_IS(name, "starts-with"))
		*type_r = VOBJECT_STARTS_WITH;
	else if (VNAME_IS(name, "ends-with"))
		*type_r = VOBJECT_ENDS_WITH;
	else
		return false;
	return true;
}

struct filter_check {
	struct vobject_problem *problem;
	unsigned nodes;
};

static bool can_nest(struct slice parent, struct slice child)
{
	enum vobject_kind kind = vobject_kind_of(parent);

	if (vobject_kind_of(child) != VOBJECT_NONE ||
	    VNAME_IS(child, "VTIMEZONE"))
		return VNAME_IS(parent, "VCALENDAR");
	if (VNAME_IS(child, "VALARM"))
		return kind == VOBJECT_EVENT || kind == VOBJECT_TODO;
	return !VNAME_IS(child, "VCALENDAR");
}

static bool has_time(struct slice name)
{
	return vname_in(name, "VEVENT VTODO VJOURNAL VFREEBUSY VALARM "
			      "COMPLETED CREATED DTEND DTSTAMP DTSTART DUE "
			      "LAST-MODIFIED TRIGGER ACKNOWLEDGED "
			      "RECURRENCE-ID X-*");
}

static bool check_node(struct filter_check *check,
		       const struct vobject_filter *node)
{
	const struct vobject_filter *const lists[] = { node->comps, node->props,
						       node->params };

	for (const struct vobject_text_match *t = node->texts; t != NULL;
	     t = t->next)
		check->nodes++;
	if (++check->nodes > VOBJECT_FILTER_NODES_MAX)
		return vproblem(check->problem, "supported-filter", 0,
				"the filter has more than %d elements",
				VOBJECT_FILTER_NODES_MAX);
	if (node->has_range && !has_time(node->name))
		return vproblem(check->problem, "valid-filter", 0,
				"%.*s has no time for a time-range to test",
				VQUOTE(node->name));
	if (node->has_range && node->range.end <= node->range.start)
		return vproblem(check->problem, "valid-filter", 0,
				"a time-range must end after its start");
	for (size_t i = 0; i < 3; i++) {
		for (const struct vobject_filter *f = lists[i]; f != NULL;
		     f = f->next) {
			if (f->name.len == 0 ||
			    (i == 0 && !can_nest(node->name, f->name)))
				return vproblem(
					check->problem, "valid-filter", 0,
					"\"%.*s\" cannot occur in \"%.*s\"",
					VQUOTE(f->name), VQUOTE(node->name));
			if (!check_node(check, f))
				return false;
		}
	}
	return true;
}

enum err vobject_filter_check(const struct vobject_filter *filter, bool card,
			      struct vobject_problem *problem_r)
{
	struct filter_check check = { .problem = problem_r };

	*problem_r = (struct vobject_problem){ 0 };
	if (!card && !VNAME_IS(filter->name, "VCALENDAR")) {
		vproblem(problem_r, "valid-filter", 0,
			 "the outer comp-filter must name VCALENDAR");
		return ERR_INVALID;
	}
	return check_node(&check, filter) ? ERR_NONE : ERR_INVALID;
}

struct vobject_scope vobject_filter_scope(const struct vobject_filter *filter)
{
	struct vobject_scope scope = { .range = VOBJECT_ALWAYS };
	const struct vobject_filter *f = filter->comps;

	if (filter->not_defined || (filter->any_of && f != NULL &&
				    (f->next != NULL || filter->props != NULL)))
		return scope;
	scope.complete = filter->props == NULL && f == NULL;
	for (; f != NULL; f = f->next) {
		bool plain = f->props == NULL && f->comps == NULL;

		if (f->not_defined || vobject_kind_of(f->name) == VOBJECT_NONE)
			continue;
		scope.kind = vobject_kind_of(f->name);
		scope.has_range = f->has_range;
		if (f->has_range)
			scope.range = f->range;
		scope.complete = plain && filter->props == NULL &&
				 f == filter->comps && f->next == NULL;
		break;
	}
	return scope;
}

enum vobject_verdict vobject_scope_decide_stored(struct vobject_scope scope,
						 enum vobject_kind kind,
						 struct vobject_span span)
{
	struct vobject_scope wide = scope, narrow = scope;
	enum vobject_verdict verdict;

	wide.range = vobject_range_widen(scope.range, VOBJECT_SPAN_SLACK);
	narrow.range = vobject_range_widen(scope.range, -VOBJECT_SPAN_SLACK);
	verdict = vobject_scope_decide(wide, kind, span);
	return verdict == vobject_scope_decide(narrow, kind, span)
		       ? verdict
		       : VOBJECT_MAYBE;
}
