/*
 * A parsed calendar object and its instances.
 */
#ifndef VOBJECT_CALENDAR_H
#define VOBJECT_CALENDAR_H

#include "vobject/content.h"
#include "vobject/rule.h"
#include "vobject/zone.h"

#define VCAL_INVALID "valid-calendar-data"

/* A VEVENT, VTODO, VJOURNAL or VFREEBUSY: the master or an override. */
struct vitem {
	struct vitem *next;
	const struct vcomp *comp;
	enum vobject_kind kind;
	struct vtime start; /* DTSTART; else a to-do's DUE or RECURRENCE-ID */
	bool due_only;      /* `start` is DUE */
	struct vtime end;   /* DTEND or DUE */
	bool has_duration;
	struct vduration length; /* from either; never negative */
	struct vtime id;         /* RECURRENCE-ID */
	bool and_future;         /* RANGE=THISANDFUTURE */
	int64_t key;             /* the Unix time that `id` refers to */
};

/* An RDATE, an EXDATE or the master's DTSTART. */
struct vdated {
	int64_t key; /* Unix time */
	struct vtime time;
	int64_t seconds; /* the length of a PERIOD, else -1 */
};

struct vcal {
	struct arena arena;
	struct vwork work;
	struct vobject_problem problem;
	const struct vcomp *root;
	bool is_message;        /* it has a METHOD */
	struct vzone *floating; /* borrowed; NULL is UTC */

	/* A time depended on `floating` or on the system's database. */
	bool approximate;
	struct vcal_zone {
		struct slice tzid;
		struct vzone *own, *system; /* either may be NULL */
		bool has_system;            /* it was looked up */
	} zones[VOBJECT_ZONES_MAX];
	unsigned zone_count;

	struct vitem *items, *master;
	bool recurs, endless;
	bool other_scale; /* a rule is ignored, so instances are missing */
	struct vrule *rules, *exrules;
	unsigned rule_count;
	struct buf dates;    /* struct vdated, sorted */
	struct buf excluded; /* the same: EXDATEs and overridden instances */
};

/* Prepares `cal` for the component, which may be in cal->arena. */
void vcal_init(struct vcal *cal, struct vzone *floating);
void vcal_fini(struct vcal *cal);

/* Reads the items of a VCALENDAR. False: see cal->problem. */
bool vcal_load(struct vcal *cal, const struct vcomp *root);

/* One value of a property, in the zone of its TZID. False: malformed. */
bool vcal_time(struct vcal *cal, const struct vprop *prop, struct slice value,
	       struct vtime *time_r);
int64_t vcal_utc(struct vcal *cal, struct vtime time);

/* The Unix time of the first property of that name. False: no valid one. */
bool vcal_prop_utc(struct vcal *cal, const struct vcomp *comp, const char *name,
		   int64_t *time_r);

/* A PERIOD value. False: malformed. */
bool vcal_period(struct vcal *cal, const struct vprop *prop, struct slice value,
		 struct vtime *start_r, struct vobject_range *range_r);

/* Whether the VTIMEZONE defines that value of a TZID parameter. */
bool vcal_defines(const struct vcomp *vtimezone, struct slice tzid);

struct vinstance {
	const struct vitem *item;
	struct vtime start;         /* VTIME_NONE: the item has no date */
	struct vtime id;            /* VTIME_NONE: it is not part of a series */
	bool own_length;            /* from the PERIOD of an RDATE */
	struct vobject_range time;  /* start and end */
	struct vobject_range reach; /* overlaps the ranges that it matches */
};

/* The instance that `item` has if it starts at `start`. */
struct vinstance vcal_instance(struct vcal *cal, const struct vitem *item,
			       struct vtime start);

/* Returns false to stop the walk. */
typedef bool vcal_visit_fn(void *arg, const struct vinstance *instance);

/*
 * Visits the instances that `item` describes and that match `range` (RFC 4791
 * 9.9). Returns false if `visit` did. Check cal->work afterwards.
 */
bool vcal_walk(struct vcal *cal, const struct vitem *item,
	       struct vobject_range range, vcal_visit_fn *visit, void *arg);

/* Whether there is such an instance. */
bool vcal_occurs(struct vcal *cal, const struct vitem *item,
		 struct vobject_range range);

#endif
