/*
 * Which instances of an event collide with the others in a room's calendar.
 *
 * An instance takes the room unless it is cancelled, the room has declined it,
 * or it is transparent and has no organiser. For an event that is not over,
 * only the future counts.
 */
#ifndef VOBJECT_BOOKING_H
#define VOBJECT_BOOKING_H

#include "base/buf.h"
#include "vobject/itip.h"

/* Two series are compared for so long from when both have begun. */
#define BOOKING_HORIZON_S (10 * 366LL * 24 * 3600)

/* A series with more collisions, or with more than half, is declined whole. */
#define BOOKING_COLLISIONS_MAX 50

struct booking;

/*
 * The context's owner is the room. It and `text` are borrowed. `timezone` is as
 * for vobject_query_new.
 */
struct booking *booking_new(const struct itip_context *context,
			    struct slice text, struct slice timezone);
void booking_free(struct booking **bookingp);

/* False: a text is not valid, or a limit prevents the comparison. */
bool booking_compare(struct booking *booking, struct slice other);

/*
 * Appends what has collided: for each, a pack_var of the component's place, and
 * a pack_u64 of the instance's key or, for all of it, of ITIP_MASTER.
 */
void booking_collisions(struct booking *booking, struct buf *out);

#endif
