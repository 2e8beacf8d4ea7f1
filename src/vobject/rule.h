/*
 * Recurrence rules (RFC 5545 3.3.10), in local time.
 *
 * libical parses a rule, but its iterator is not used. One call of it can take
 * many seconds (FREQ=SECONDLY;BYMONTH=12) and cannot be interrupted, and
 * version 3.0 gets BYWEEKNO and the BYSETPOS of weekly rules wrong. This
 * iterator pays for every date that it tries, and can start at any date.
 */
#ifndef VOBJECT_RULE_H
#define VOBJECT_RULE_H

#include "base/arena.h"
#include "vobject/vtime.h"

enum vfreq {
	VFREQ_SECONDLY,
	VFREQ_MINUTELY,
	VFREQ_HOURLY,
	VFREQ_DAILY,
	VFREQ_WEEKLY,
	VFREQ_MONTHLY,
	VFREQ_YEARLY,
};

/* Positions from 1 to 366, counted from the start or from the end. */
struct vordinals {
	bool any;
	uint64_t bits[2][6];
};

struct vrule {
	struct vrule *next;
	int64_t start; /* DTSTART */
	enum vfreq freq;
	int64_t interval;
	int64_t count;      /* 0: none */
	struct vtime until; /* the caller applies it */
	bool other_scale;   /* RFC 7529, which the iterator cannot follow */

	int week_start;  /* 0 is Monday */
	unsigned months; /* bit 1 is January */
	bool by_weekday;
	uint64_t weekdays[7][2]; /* bit 0: every; bit n: n-th, n-th last */
	bool nth_in_month;
	struct vordinals month_days, year_days, weeks, positions;
	uint64_t clock[3]; /* hours, minutes, seconds */
};

/* NULL: malformed. */
struct vrule *vrule_parse(struct arena *arena, struct slice text,
			  struct vtime start);

struct vrule_iter {
	const struct vrule *rule;
	struct vwork *work;
	int64_t from, to;
	int64_t left;   /* of COUNT */
	int64_t after;  /* earlier candidates are not occurrences */
	int64_t period; /* the next one to load */

	/* The candidates of a period: each of `days` at each time of `clock`.
	 */
	int32_t days[366];
	unsigned day_count;
	uint8_t clock[3][60];
	unsigned clock_count[3];
	int64_t size, index;
};

/*
 * Prepares for the occurrences from `from` to `to`, inclusive. `after_start`:
 * DTSTART counts as the first one but is not returned, as for an RRULE.
 */
void vrule_begin(struct vrule_iter *iter, const struct vrule *rule,
		 bool after_start, int64_t from, int64_t to,
		 struct vwork *work);

/* In ascending order. VOBJECT_TIME_MAX: no more, or the work is used up. */
int64_t vrule_next(struct vrule_iter *iter);

#endif
