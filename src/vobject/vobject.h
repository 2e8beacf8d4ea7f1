/*
 * Calendar objects (iCalendar, RFC 5545) and contacts (vCard 3 and 4): their
 * validation, and the summary that is stored with each.
 *
 * Everything in this folder may run on any thread. The work for one object is
 * bounded by its size and by VOBJECT_STEPS_MAX. murderd parses only in the
 * sandbox (server/protocols/dav/sandbox/). Results depend on the system's time
 * zone database: do not call these functions from apply. The inline ones are
 * safe everywhere.
 */
#ifndef VOBJECT_VOBJECT_H
#define VOBJECT_VOBJECT_H

#include <stdbool.h>
#include <stdint.h>

#include "base/attr.h"
#include "base/err.h"
#include "base/slice.h"

#define VOBJECT_UID_MAX 1024         /* bytes of a UID */
#define VOBJECT_LINES_MAX 200000     /* content lines of one object */
#define VOBJECT_DEPTH_MAX 8          /* nested components */
#define VOBJECT_STEPS_MAX 1000000    /* dates tried for one object */
#define VOBJECT_INSTANCES_MAX 10000  /* in an expansion; in a first year */
#define VOBJECT_RULES_MAX 8          /* RRULE and EXRULE of one component */
#define VOBJECT_ZONES_MAX 64         /* time zones that one object uses */
#define VOBJECT_OBSERVANCES_MAX 1000 /* STANDARD and DAYLIGHT of one zone */

/* The numbers are stored: do not change them. */
enum vobject_kind {
	VOBJECT_NONE = 0,
	VOBJECT_EVENT = 1,
	VOBJECT_TODO = 2,
	VOBJECT_JOURNAL = 3,
	VOBJECT_FREEBUSY = 4,
	VOBJECT_CARD = 5,
};

/* "VEVENT" and so on; "" for VOBJECT_NONE. */
const char *vobject_kind_name(enum vobject_kind kind);

/* Ignores case. VOBJECT_NONE for any other name. */
enum vobject_kind vobject_kind_of(struct slice name);

#define VOBJECT_TIME_MIN INT64_MIN
#define VOBJECT_TIME_MAX INT64_MAX

/* Unix seconds, from start to before end. An open side is _MIN or _MAX. */
struct vobject_range {
	int64_t start, end;
};

#define VOBJECT_ALWAYS \
	((struct vobject_range){ VOBJECT_TIME_MIN, VOBJECT_TIME_MAX })

static inline bool vobject_overlap(struct vobject_range a,
				   struct vobject_range b)
{
	return a.start < b.end && a.end > b.start;
}

/* "20060104T000000Z", as in a time-range element. False: any other form. */
bool vobject_parse_utc(struct slice text, int64_t *time_r);

/*
 * When an object takes place. A time range that does not overlap `range`
 * matches no instance, in any time zone. If `exact`, every other range matches.
 * An object without instances has start = _MAX and end = _MIN.
 */
struct vobject_span {
	struct vobject_range range;
	bool exact;
};

/*
 * A stored span may have been computed with other rules for its time zone: by
 * an earlier release, or from an earlier tz database. Seconds that it may be
 * off.
 */
#define VOBJECT_SPAN_SLACK INT64_C(14400)

/* Moves both sides outwards, or with a negative value inwards. */
static inline struct vobject_range
vobject_range_widen(struct vobject_range range, int64_t seconds)
{
	if (range.start > VOBJECT_TIME_MIN / 2 &&
	    range.start < VOBJECT_TIME_MAX / 2)
		range.start -= seconds;
	if (range.end > VOBJECT_TIME_MIN / 2 &&
	    range.end < VOBJECT_TIME_MAX / 2)
		range.end += seconds;
	return range;
}

enum vobject_verdict {
	VOBJECT_NO,
	VOBJECT_YES,
	VOBJECT_MAYBE, /* only the body can decide */
};

/* Whether an object with this span has an instance in `range`. */
static inline enum vobject_verdict
vobject_span_decide(struct vobject_span span, struct vobject_range range)
{
	if (!vobject_overlap(span.range, range))
		return VOBJECT_NO;
	if (span.exact ||
	    (span.range.end != VOBJECT_TIME_MAX &&
	     range.start <= span.range.start && span.range.end <= range.end))
		return VOBJECT_YES;
	return VOBJECT_MAYBE;
}

struct vobject_summary {
	enum vobject_kind kind;
	struct vobject_span span; /* of a card: always, exact */
	unsigned version;         /* of a card: 3 or 4; else 2 */
	size_t uid_len;
	char uid[VOBJECT_UID_MAX + 1]; /* not empty; ends with a 0 byte */
};

/* Why an object or a request is refused. */
struct vobject_problem {
	/*
	 * The precondition's element, in the CalDAV namespace (RFC 4791
	 * 5.3.2.1, 7.8) or, for cards, that of CardDAV (RFC 6352 6.3.2.1).
	 */
	const char *precondition;
	unsigned line;  /* from 1; 0 if no single line is at fault */
	char text[200]; /* printable ASCII, without the line number */
};

/*
 * Validates a calendar object resource (RFC 4791 4.1). An accepted text is
 * UTF-8 and has only characters that XML can carry.
 *
 * ERR_INVALID, with valid-calendar-data, valid-calendar-object-resource,
 * supported-calendar-data, supported-calendar-component, max-instances or
 * max-resource-size.
 */
must_use enum err vobject_check_calendar(struct slice text,
					 struct vobject_summary *summary_r,
					 struct vobject_problem *problem_r);

/*
 * The same for an address object resource (RFC 6352 5.1): valid-address-data,
 * supported-address-data or max-resource-size.
 */
must_use enum err vobject_check_card(struct slice text,
				     struct vobject_summary *summary_r,
				     struct vobject_problem *problem_r);

/*
 * The value of the calendar-timezone property: a VCALENDAR with one VTIMEZONE.
 * ERR_INVALID, with valid-calendar-data.
 */
must_use enum err vobject_check_timezone(struct slice text,
					 struct vobject_problem *problem_r);

#endif
