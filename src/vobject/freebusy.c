/*
 * The free-busy-query report (RFC 4791 7.10).
 */
#include "vobject/query_state.h"

#include <stdlib.h>

#include "base/compare.h"
#include "base/digest.h"
#include "base/pack.h"
#include "vobject/availability.h"

enum busy {
	BUSY,
	BUSY_TENTATIVE,
	BUSY_UNAVAILABLE,
};

static const char *const busy_names[] = { "BUSY", "BUSY-TENTATIVE",
					  "BUSY-UNAVAILABLE" };

struct period {
	struct vobject_range time;
	int64_t type; /* enum busy; no padding, since the list is hashed */
};

struct collector {
	struct buf *periods;
	struct vobject_range range;
	enum busy type;
	const struct itip_context *owner;
};

static bool add_period(struct collector *c, struct vobject_range time)
{
	struct period period = { { max_i64(time.start, c->range.start),
				   min_i64(time.end, c->range.end) },
				 c->type };

	if (period.time.start >= period.time.end)
		return true;
	if (c->periods->len / sizeof(period) == VOBJECT_PERIODS_MAX)
		return false;
	buf_add(c->periods, &period, sizeof(period));
	return true;
}

static bool add_instance(void *arg, const struct vinstance *instance)
{
	return add_period(arg, instance->time);
}

static bool add_event(struct collector *c, struct vcal *cal,
		      const struct vitem *item)
{
	enum itip_busy busy = itip_busy_in(c->owner, item->comp);

	if (busy == ITIP_FREE)
		return true;
	c->type = busy == ITIP_BUSY_TENTATIVE ? BUSY_TENTATIVE : BUSY;
	return vcal_walk(cal, item, c->range, add_instance, c);
}

static bool add_published(struct collector *c, struct vcal *cal,
			  const struct vitem *item)
{
	for (const struct vprop *p = item->comp->props; p != NULL;
	     p = p->next) {
		struct slice type = vprop_param(p, "FBTYPE"), list = p->value;
		struct vobject_range time;
		struct vtime start;

		if (!VNAME_IS(p->name, "FREEBUSY") || VNAME_IS(type, "FREE"))
			continue;
		c->type = VNAME_IS(type, "BUSY-TENTATIVE") ? BUSY_TENTATIVE
			  : VNAME_IS(type, "BUSY-UNAVAILABLE")
				  ? BUSY_UNAVAILABLE
				  : BUSY;
		while (list.len > 0) {
			if (vcal_period(cal, p, slice_cut(&list, ','), &start,
					&time) &&
			    !add_period(c, time))
				return false;
		}
	}
	return true;
}

enum err vobject_freebusy_add(struct vobject_query *query,
			      struct vobject_range range, struct slice text)
{
	struct collector c = { .periods = &query->periods,
			       .range = range,
			       .owner = query->owner };
	struct vcal cal;
	enum err err = vquery_open(query, text, &cal);

	for (const struct vitem *i = cal.items; i != NULL && err == ERR_NONE;
	     i = i->next) {
		if ((i->kind == VOBJECT_EVENT && !add_event(&c, &cal, i)) ||
		    (i->kind == VOBJECT_FREEBUSY &&
		     !add_published(&c, &cal, i)) ||
		    cal.work.left < 0)
			err = ERR_LIMIT;
	}
	return vquery_close(query, &cal, err);
}

void vobject_freebusy_set_owner(struct vobject_query *query,
				const struct itip_context *context)
{
	query->owner = context;
}

enum err vobject_freebusy_add_time(struct vobject_query *query,
				   struct vobject_range range,
				   struct vobject_range time, bool tentative)
{
	struct collector c = { &query->periods, range,
			       tentative ? BUSY_TENTATIVE : BUSY, NULL };

	return add_period(&c, time) ? ERR_NONE : ERR_LIMIT;
}

static int compare_periods(const void *a, const void *b)
{
	const struct period *x = a, *y = b;

	if (x->time.start != y->time.start)
		return x->time.start < y->time.start ? -1 : 1;
	return (x->type > y->type) - (x->type < y->type);
}

/* Sorts, and joins periods of one type that touch. Returns how many remain. */
static size_t merge(struct buf *list)
{
	struct period *periods = (void *)list->data;
	size_t count = list->len / sizeof(*periods);
	struct period *last[BUSY_UNAVAILABLE + 1] = { 0 };
	size_t kept = 0;

	if (count > 1)
		qsort(periods, count, sizeof(*periods), compare_periods);
	for (size_t i = 0; i < count; i++) {
		struct period period = periods[i], *open = last[period.type];

		if (open != NULL && period.time.start <= open->time.end) {
			open->time.end =
				max_i64(open->time.end, period.time.end);
		} else {
			periods[kept] = period;
			last[period.type] = &periods[kept++];
		}
	}
	list->len = kept * sizeof(*periods);
	return kept;
}

void vobject_freebusy_pack(struct vobject_query *query, struct buf *out)
{
	const struct period *periods = (void *)query->periods.data;
	size_t count = merge(&query->periods);

	for (size_t i = 0; i < count; i++) {
		pack_u8(out, (uint8_t)periods[i].type);
		pack_u64(out, (uint64_t)periods[i].time.start);
		pack_u64(out, (uint64_t)periods[i].time.end);
	}
}

enum err vobject_freebusy_unpack(struct vobject_query *query,
				 struct slice bytes)
{
	struct collector c = { &query->periods, VOBJECT_ALWAYS, BUSY, NULL };
	struct unpack in = unpack_of(bytes);
	struct vobject_range time;

	merge(&query->periods);
	while (in.rest.len > 0) {
		c.type = (enum busy)unpack_u8(&in);
		time.start = (int64_t)unpack_u64(&in);
		time.end = (int64_t)unpack_u64(&in);
		if (!unpack_ok(&in) || c.type > BUSY_UNAVAILABLE)
			return ERR_SYNTAX;
		if (!add_period(&c, time))
			return ERR_LIMIT;
	}
	return ERR_NONE;
}

static void write_utc(const char *name, int64_t time, struct buf *out)
{
	buf_printf(out, "%s:", name);
	vtime_write(VTIME_UTC, time, out);
	buf_add_str(out, "\r\n");
}

void vobject_freebusy_write(struct vobject_query *query,
			    struct vobject_range range, int64_t now_s,
			    struct buf *out)
{
	merge(&query->periods);
	buf_printf(out,
		   "BEGIN:VCALENDAR\r\nVERSION:2.0\r\nPRODID:" VOBJECT_PRODID
		   "\r\nBEGIN:VFREEBUSY\r\nUID:%llx-%llx\r\n",
		   (unsigned long long)now_s,
		   (unsigned long long)xxh3(buf_slice(&query->periods)));
	vobject_freebusy_finish(query, range, now_s, out);
}

void vobject_freebusy_finish(struct vobject_query *query,
			     struct vobject_range range, int64_t now_s,
			     struct buf *out)
{
	const struct period *periods = (void *)query->periods.data;
	size_t count = merge(&query->periods);

	write_utc("DTSTAMP", now_s, out);
	if (range.start != VOBJECT_TIME_MIN)
		write_utc("DTSTART", range.start, out);
	if (range.end != VOBJECT_TIME_MAX)
		write_utc("DTEND", range.end, out);
	for (size_t i = 0; i < count; i++) {
		buf_printf(out,
			   "FREEBUSY;FBTYPE=%s:", busy_names[periods[i].type]);
		vtime_write(VTIME_UTC, periods[i].time.start, out);
		buf_add_octet(out, '/');
		vtime_write(VTIME_UTC, periods[i].time.end, out);
		buf_add_str(out, "\r\n");
	}
	buf_add_str(out, "END:VFREEBUSY\r\nEND:VCALENDAR\r\n");
}
