/*
 * Validates what a client stores, and repairs it if need be. A phone stops
 * synchronizing at the first object that the server refuses.
 */
#ifndef VOBJECT_ACCEPT_H
#define VOBJECT_ACCEPT_H

#include "base/arena.h"
#include "vobject/vobject.h"

/*
 * Like vobject_check_calendar, or with `card` vobject_check_card. A valid text
 * stays as it is. One that can be repaired is replaced by a copy in `arena`,
 * which may be longer.
 */
must_use enum err vobject_accept(struct arena *arena, bool card,
				 struct slice *text,
				 struct vobject_summary *summary_r,
				 struct vobject_problem *problem_r);

/* Whether two objects differ at most in time stamps and VTIMEZONEs. */
bool vobject_same(struct slice a, struct slice b);

/* Whether a calendar object has instances of a series, but not the series. */
bool vobject_lacks_master(struct slice text);

/* Whether it is a meeting: an event or task with an ORGANIZER. */
bool vobject_has_organizer(struct slice text);

/* Whether it links to a file that its server stores for it (RFC 8607). */
bool vobject_has_managed_attachment(struct slice text);

#endif
