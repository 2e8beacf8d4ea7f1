/*
 * Compares a booking with a room's other events (booking.h).
 */
#include "vobject/booking.h"

#include <stdlib.h>

#include "base/mem.h"
#include "vobject/itip_object.h"
#include "vobject/query_state.h"

struct booking {
	const struct itip_context *context;
	struct vobject_query *query;
	struct slice text;
	struct vobject_range range;
};

static struct vobject_range span_of(struct slice text)
{
	struct vobject_problem problem = { 0 };
	struct vobject_summary summary;

	return vobject_check_calendar(text, &summary, &problem)
		       ? VOBJECT_ALWAYS
		       : summary.span.range;
}

struct booking *booking_new(const struct itip_context *context,
			    struct slice text, struct slice timezone)
{
	struct booking *booking = mem_zalloc(1, sizeof(*booking));

	*booking = (struct booking){ context, vobject_query_new(timezone), text,
				     span_of(text) };
	/* A span may be two days too long, for the sake of time zones. */
	if (booking->range.end > context->now_s + (int64_t)2 * VDAY)
		booking->range.start =
			vmax(booking->range.start, context->now_s);
	return booking;
}

void booking_free(struct booking **bookingp)
{
	vobject_query_free(&(*bookingp)->query);
	mem_free(*bookingp);
	*bookingp = NULL;
}

static bool leaves_room_free(const struct booking *booking,
			     const struct vcomp *event)
{
	struct itip_call call;
	bool declined = false;

	if (!vcomp_prop(event, "ORGANIZER"))
		return VNAME_IS(vcomp_value(event, "TRANSP"), "TRANSPARENT");
	itip_call_init(&call, booking->context);
	for (const struct vprop *p = event->props; p && !declined; p = p->next)
		declined = VNAME_IS(p->name, "ATTENDEE") &&
			   VNAME_IS(vprop_param(p, "PARTSTAT"), "DECLINED") &&
			   itip_person(&call, p->value) == &call.owner;
	itip_call_fini(&call);
	return declined;
}

static bool add_time(void *arg, const struct vinstance *instance)
{
	struct buf *times = arg;

	if (instance->time.start < instance->time.end)
		buf_add(times, &instance->time, sizeof(instance->time));
	return times->len / sizeof(instance->time) <= VOBJECT_PERIODS_MAX;
}

static int by_start(const void *a, const void *b)
{
	const struct vobject_range *left = a;
	const struct vobject_range *right = b;

	return (left->start > right->start) - (left->start < right->start);
}

/* Sorted. The room's earlier answer to the booking itself does not count. */
static bool list_times(struct booking *booking, struct slice text,
		       struct vobject_range range, struct buf *times)
{
	bool is_other = text.data != booking->text.data;
	struct vcal cal;
	enum err err = vquery_open(booking->query, text, &cal);

	for (const struct vitem *i = cal.items; i && !err; i = i->next) {
		if (i->kind != VOBJECT_EVENT ||
		    VNAME_IS(vcomp_value(i->comp, "STATUS"), "CANCELLED") ||
		    (is_other && leaves_room_free(booking, i->comp)))
			continue;
		if (!vcal_walk(&cal, i, range, add_time, times) ||
		    cal.work.left < 0)
			err = ERR_LIMIT;
	}
	if (times->len > 0)
		qsort(times->data, times->len / sizeof(range), sizeof(range),
		      by_start);
	return !vquery_close(booking->query, &cal, err);
}

static bool collide(const struct buf *one, const struct buf *other)
{
	const struct vobject_range *a = (const void *)one->data;
	const struct vobject_range *b = (const void *)other->data;
	size_t i = 0;
	size_t k = 0;

	while (i < one->len / sizeof(*a) && k < other->len / sizeof(*b)) {
		if (vobject_overlap(a[i], b[k]))
			return true;
		if (a[i].end <= b[k].start)
			i++;
		else
			k++;
	}
	return false;
}

bool booking_fits(struct booking *booking, struct slice other)
{
	struct vobject_range range = span_of(other);
	struct buf theirs = { 0 };
	struct buf ours = { 0 };
	bool fits;

	range.start = vmax(range.start, booking->range.start);
	range.end = vmin(range.end, booking->range.end);
	if (range.start >= range.end)
		return true;
	range.end = vmin(range.end, vmax(range.start, booking->context->now_s) +
					    BOOKING_HORIZON_S);
	fits = list_times(booking, other, range, &theirs) &&
	       (theirs.len == 0 ||
		list_times(booking, booking->text, range, &ours)) &&
	       !collide(&ours, &theirs);
	buf_fini(&theirs);
	buf_fini(&ours);
	return fits;
}
