/*
 * What the functions of query.h share.
 */
#ifndef VOBJECT_QUERY_STATE_H
#define VOBJECT_QUERY_STATE_H

#include "vobject/calendar.h"
#include "vobject/query.h"

struct vobject_query {
	struct arena arena;
	struct vzone *floating;
	struct vwork work;                /* of VOBJECT_QUERY_STEPS_MAX */
	struct buf periods;               /* see freebusy.c */
	const struct itip_context *owner; /* of their calendar; or NULL */
	struct buf text, folded, needle;  /* scratch */
};

/* Parses a stored object; a card has no items. Always call vquery_close. */
must_use enum err vquery_open(struct vobject_query *query, struct slice text,
			      struct vcal *cal_r);

/* Charges the object's work to the report. Returns `err`, or ERR_LIMIT. */
must_use enum err vquery_close(struct vobject_query *query, struct vcal *cal,
			       enum err err);

/* The text as the collation compares it: itself, or in `out`. */
struct slice vquery_fold(enum vobject_collation collation, bool is_card,
			 struct slice text, struct buf *out);

/* "TEL" also names "item1.TEL" (RFC 6352 10.5.1). */
bool vquery_names(struct slice name, const struct vprop *prop);

#endif
