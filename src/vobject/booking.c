/*
 * Compares a booking with a room's other events (booking.h).
 */
#include "vobject/booking.h"

#include <stdlib.h>

#include "base/compare.h"
#include "base/mem.h"
#include "base/pack.h"
#include "vobject/itip/itip_object.h"
#include "vobject/query_state.h"

struct booking {
	const struct itip_context *context;
	struct vobject_query *query;
	struct slice text;
	struct vobject_range range;
	bool collides[ITIP_COMPONENTS_MAX];    /* a whole component */
	int64_t dates[BOOKING_COLLISIONS_MAX]; /* keys, of the series */
	size_t date_count;
	unsigned series; /* its place */
};

struct slot {
	struct vobject_range time; /* first, for by_start */
	unsigned place;            /* of its component */
	int64_t key;               /* ITIP_MASTER: it is not a series' date */
};

struct listing {
	struct vcal cal;
	struct buf *slots;
	unsigned place;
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

	booking->context = context;
	booking->query = vobject_query_new(timezone);
	booking->text = text;
	booking->range = span_of(text);
	/* A span may be two days too long, for the sake of time zones. */
	if (booking->range.end > context->now_s + (int64_t)2 * VDAY)
		booking->range.start =
			max_i64(booking->range.start, context->now_s);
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

/* A key takes floating times as UTC, whatever the room's time zone is. */
static bool add_time(void *arg, const struct vinstance *instance)
{
	struct listing *list = arg;
	struct slot slot = { instance->time, list->place, ITIP_MASTER };

	if (instance->item == list->cal.master && list->cal.recurs &&
	    instance->id.form != VTIME_NONE)
		slot.key = instance->id.zone
				   ? vcal_utc(&list->cal, instance->id)
				   : instance->id.local;
	if (instance->time.start < instance->time.end)
		buf_add(list->slots, &slot, sizeof(slot));
	return list->slots->len / sizeof(slot) <= VOBJECT_PERIODS_MAX;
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
	struct listing list = { .slots = times };
	struct vcal *cal = &list.cal;
	enum err err = vquery_open(booking->query, text, cal);

	for (const struct vitem *i = cal->items; i && !err;
	     i = i->next, list.place++) {
		if (i->kind != VOBJECT_EVENT ||
		    VNAME_IS(vcomp_value(i->comp, "STATUS"), "CANCELLED") ||
		    (is_other && leaves_room_free(booking, i->comp)))
			continue;
		if (!vcal_walk(cal, i, range, add_time, &list) ||
		    cal->work.left < 0 ||
		    (!is_other && list.place >= ITIP_COMPONENTS_MAX))
			err = ERR_LIMIT;
	}
	if (times->len > 0)
		qsort(times->data, times->len / sizeof(struct slot),
		      sizeof(struct slot), by_start);
	return !vquery_close(booking->query, cal, err);
}

static void note_collision(struct booking *booking, const struct slot *slot)
{
	for (size_t i = 0; i < booking->date_count; i++)
		if (booking->dates[i] == slot->key)
			return;
	if (slot->key == ITIP_MASTER ||
	    booking->date_count == BOOKING_COLLISIONS_MAX) {
		booking->collides[slot->place] = true;
		return;
	}
	booking->dates[booking->date_count++] = slot->key;
	booking->series = slot->place;
}

static void collide(struct booking *booking, const struct buf *ours,
		    const struct buf *theirs)
{
	const struct slot *a = (const void *)ours->data;
	const struct slot *b = (const void *)theirs->data;
	size_t i = 0;
	size_t k = 0;

	while (i < ours->len / sizeof(*a) && k < theirs->len / sizeof(*b)) {
		if (b[k].time.end <= a[i].time.start) {
			k++;
			continue;
		}
		if (vobject_overlap(a[i].time, b[k].time))
			note_collision(booking, &a[i]);
		i++;
	}
}

static struct vobject_range within_horizon(const struct booking *booking,
					   struct vobject_range range)
{
	range.end = min_i64(range.end,
			    max_i64(range.start, booking->context->now_s) +
				    BOOKING_HORIZON_S);
	return range;
}

bool booking_compare(struct booking *booking, struct slice other)
{
	struct vobject_range range = span_of(other);
	struct buf theirs = { 0 };
	struct buf ours = { 0 };
	bool is_compared;

	range.start = max_i64(range.start, booking->range.start);
	range.end = min_i64(range.end, booking->range.end);
	if (range.start >= range.end)
		return true;
	range = within_horizon(booking, range);
	is_compared = list_times(booking, other, range, &theirs) &&
		      (theirs.len == 0 ||
		       list_times(booking, booking->text, range, &ours));
	if (is_compared)
		collide(booking, &ours, &theirs);
	buf_fini(&theirs);
	buf_fini(&ours);
	return is_compared;
}

static bool count_down(void *arg, const struct vinstance *instance unused_arg)
{
	size_t *left = arg;

	return --*left > 0;
}

/* Whether at least half of the series' dates are free. */
static bool is_mostly_free(struct booking *booking)
{
	size_t left = 2 * booking->date_count;
	struct vcal cal;
	enum err err = vquery_open(booking->query, booking->text, &cal);

	if (!err && cal.master != NULL)
		(void)vcal_walk(&cal, cal.master, booking->range, count_down,
				&left);
	return !vquery_close(booking->query, &cal, err) && left == 0;
}

void booking_collisions(struct booking *booking, struct buf *out)
{
	bool *series = &booking->collides[booking->series];

	if (booking->date_count > 0 && !*series)
		*series = !is_mostly_free(booking);
	for (size_t i = 0; i < booking->date_count && !*series; i++) {
		pack_var(out, booking->series);
		pack_u64(out, (uint64_t)booking->dates[i]);
	}
	for (unsigned place = 0; place < ITIP_COMPONENTS_MAX; place++) {
		if (!booking->collides[place])
			continue;
		pack_var(out, place);
		pack_u64(out, (uint64_t)ITIP_MASTER);
	}
}
