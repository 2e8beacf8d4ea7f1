/*
 * The DATE, DATE-TIME and DURATION values.
 *
 * A local time is a count of seconds: the Unix time that the same reading of
 * the clock would have in UTC.
 */
#ifndef VOBJECT_VTIME_H
#define VOBJECT_VTIME_H

#include "base/buf.h"
#include "base/compare.h"
#include "base/time/calendar.h"
#include "vobject/vobject.h"

#define VDAY INT64_C(86400)
#define VYEAR (366 * VDAY)                /* at least a year */
#define VTIME_FIRST INT64_C(-62167219200) /* 0000-01-01 00:00:00 */
#define VTIME_LAST INT64_C(253402300799)  /* 9999-12-31 23:59:59 */

/* Division and remainder that round down; `b` is positive. */
static inline int64_t vfloor(int64_t a, int64_t b)
{
	return a / b - (a % b < 0);
}

static inline int64_t vmod(int64_t a, int64_t b)
{
	return a - vfloor(a, b) * b;
}

/* Brings an open side of a range so near that arithmetic cannot overflow. */
static inline int64_t vtime_finite(int64_t time)
{
	return max_i64(min_i64(time, 16 * VTIME_LAST), -16 * VTIME_LAST);
}

/* What is left of VOBJECT_STEPS_MAX. Negative: results are incomplete. */
struct vwork {
	int64_t left;
};

static inline bool vwork_spend(struct vwork *work, int64_t steps)
{
	work->left -= steps;
	return work->left >= 0;
}

enum vtime_form {
	VTIME_NONE,
	VTIME_DATE,
	VTIME_LOCAL, /* in `zone`, or floating without one */
	VTIME_UTC,
};

struct vzone;

struct vtime {
	enum vtime_form form;
	int64_t local;
	struct vzone *zone;
};

/* A DATE or a DATE-TIME, told apart by its form. Sets no zone. */
bool vtime_parse(struct slice text, struct vtime *time_r);
void vtime_write(enum vtime_form form, int64_t local, struct buf *out);

/* Days follow the local clock; seconds are exact (RFC 5545 3.3.6). */
struct vduration {
	int64_t days, seconds;
};

bool vduration_parse(struct slice text, struct vduration *duration_r);

static inline int64_t vduration_seconds(struct vduration duration)
{
	return duration.days * VDAY + duration.seconds;
}

#endif
