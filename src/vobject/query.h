/*
 * The reports of CalDAV and CardDAV, one object at a time: filters, partial
 * retrieval, expansion of recurrences, and free-busy time.
 *
 * The caller builds the trees from the request's XML, in its own memory. A
 * zeroed node has the defaults of the RFCs, except where noted. Names are
 * compared without regard to case.
 */
#ifndef VOBJECT_QUERY_H
#define VOBJECT_QUERY_H

#include "base/buf.h"
#include "vobject/vobject.h"

#define VOBJECT_FILTER_NODES_MAX 256 /* filters and text-matches of a query */
#define VOBJECT_QUERY_STEPS_MAX 200000000 /* dates tried for one report */
#define VOBJECT_OUTPUT_MAX (16u << 20)    /* bytes of one expanded object */
#define VOBJECT_PERIODS_MAX 100000        /* busy periods before merging */

enum vobject_collation {
	VOBJECT_COLLATE_DEFAULT, /* ASCII for calendars, Unicode for cards */
	VOBJECT_COLLATE_OCTET,   /* i;octet */
	VOBJECT_COLLATE_ASCII,   /* i;ascii-casemap */
	VOBJECT_COLLATE_UNICODE, /* i;unicode-casemap */
};

/* False: refuse the request with supported-collation. */
bool vobject_collation_of(struct slice name,
			  enum vobject_collation *collation_r);

enum vobject_match_type {
	VOBJECT_CONTAINS,
	VOBJECT_EQUALS,
	VOBJECT_STARTS_WITH,
	VOBJECT_ENDS_WITH,
};

/* The match-type attribute. False: an unknown one. */
bool vobject_match_type_of(struct slice name, enum vobject_match_type *type_r);

struct vobject_text_match {
	struct vobject_text_match *next;
	struct slice text;
	enum vobject_collation collation;
	enum vobject_match_type type;
	bool negate;
};

/*
 * A comp-filter, prop-filter or param-filter.
 *
 * The root for calendars is the comp-filter named VCALENDAR. The root for cards
 * is the filter element: it has no name, only `props` and `any_of`.
 */
struct vobject_filter {
	struct vobject_filter *next; /* sibling of the same sort */
	struct slice name;
	bool not_defined;
	bool any_of; /* set it for CardDAV unless test="allof" */
	bool has_range;
	struct vobject_range range;
	struct vobject_text_match *texts;
	struct vobject_filter *comps, *props, *params;
};

/*
 * Call it once for a request. ERR_INVALID, with valid-filter (impossible
 * nesting, a misplaced or empty time range) or supported-filter (too large).
 */
must_use enum err vobject_filter_check(const struct vobject_filter *filter,
				       bool card,
				       struct vobject_problem *problem_r);

/*
 * What an index can do for a calendar filter. Every match is of `kind` (unless
 * that is VOBJECT_NONE) and, if `has_range`, has an instance in `range`. If
 * `complete`, the filter tests nothing else.
 */
struct vobject_scope {
	enum vobject_kind kind;
	bool has_range;
	struct vobject_range range; /* VOBJECT_ALWAYS without has_range */
	bool complete;
};

struct vobject_scope vobject_filter_scope(const struct vobject_filter *filter);

/* After VOBJECT_MAYBE, read the body and call vobject_match. */
static inline enum vobject_verdict
vobject_scope_decide(struct vobject_scope scope, enum vobject_kind kind,
		     struct vobject_span span)
{
	enum vobject_verdict verdict = VOBJECT_YES;

	if (scope.kind != VOBJECT_NONE && scope.kind != kind)
		return VOBJECT_NO;
	if (scope.has_range)
		verdict = vobject_span_decide(span, scope.range);
	return verdict == VOBJECT_YES && !scope.complete ? VOBJECT_MAYBE
							 : verdict;
}

/* The same for a stored span, which may be off by VOBJECT_SPAN_SLACK. */
enum vobject_verdict vobject_scope_decide_stored(struct vobject_scope scope,
						 enum vobject_kind kind,
						 struct vobject_span span);

/* A comp or prop element of calendar-data, or a prop of address-data. */
struct vobject_part {
	struct vobject_part *next;
	struct slice name;
	bool no_value;
	bool all_props, all_comps;
	struct vobject_part *props, *comps;
};

/* What to return of an object. A zeroed one returns the stored bytes. */
struct vobject_select {
	/* The comp VCALENDAR; for cards a nameless node with `props`. */
	struct vobject_part *part;
	bool expand, limit_recurrences; /* at most one, for `range` */
	struct vobject_range range;
	bool limit_freebusy;
	struct vobject_range freebusy_range;
	unsigned card_version; /* 3 or 4; 0: as it is stored */
};

/* The state of one report. One thread at a time may use it. */
struct vobject_query;

/*
 * `timezone` is the zone of floating times and dates: the request's timezone
 * element, else the collection's calendar-timezone. It is copied. If it is
 * empty or fails vobject_check_timezone, the zone is UTC.
 */
struct vobject_query *vobject_query_new(struct slice timezone);
void vobject_query_free(struct vobject_query **queryp);

/*
 * Tests a stored calendar object or card against a checked filter. A recurrence
 * that cannot be decided within VOBJECT_STEPS_MAX counts as a match.
 *
 * The errors of this function and the next two:
 * ERR_LIMIT: refuse the report with DAV:number-of-matches-within-limits.
 * ERR_INVALID: `text` was never validated and cannot be parsed.
 */
must_use enum err vobject_match(struct vobject_query *query,
				const struct vobject_filter *filter,
				struct slice text, bool *match_r);

/* Appends the selected data, not escaped for XML; after an error, nothing. */
must_use enum err vobject_render(struct vobject_query *query,
				 const struct vobject_select *select,
				 struct slice text, struct buf *out);

/* Collects the object's busy time within `range` (RFC 4791 7.10). */
must_use enum err vobject_freebusy_add(struct vobject_query *query,
				       struct vobject_range range,
				       struct slice text);

/* Appends a VCALENDAR with one VFREEBUSY: what was collected, merged. */
void vobject_freebusy_write(struct vobject_query *query,
			    struct vobject_range range, int64_t now_s,
			    struct buf *out);

#endif
