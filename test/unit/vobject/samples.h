/*
 * Pieces of iCalendar text, and shortcuts for the tests.
 */
#ifndef TEST_UNIT_VOBJECT_SAMPLES_H
#define TEST_UNIT_VOBJECT_SAMPLES_H

#include <criterion/criterion.h>

#include "vobject/query.h"

#define CALENDAR(body) "BEGIN:VCALENDAR\nVERSION:2.0\n" body "END:VCALENDAR\n"
#define EVENT(body) "BEGIN:VEVENT\nUID:u\n" body "END:VEVENT\n"
#define TODO(body) "BEGIN:VTODO\nUID:u\n" body "END:VTODO\n"
#define CARD(body) "BEGIN:VCARD\nVERSION:3.0\nUID:u\n" body "END:VCARD\n"

/* New York until 2006, as in the examples of RFC 4791 and RFC 5545. */
#define EASTERN                                                \
	"BEGIN:VTIMEZONE\nTZID:E\n"                            \
	"BEGIN:DAYLIGHT\nDTSTART:19870405T020000\n"            \
	"RRULE:FREQ=YEARLY;BYDAY=1SU;BYMONTH=4\n"              \
	"TZOFFSETFROM:-0500\nTZOFFSETTO:-0400\nEND:DAYLIGHT\n" \
	"BEGIN:STANDARD\nDTSTART:19671029T020000\n"            \
	"RRULE:FREQ=YEARLY;BYDAY=-1SU;BYMONTH=10\n"            \
	"TZOFFSETFROM:-0400\nTZOFFSETTO:-0500\nEND:STANDARD\n" \
	"END:VTIMEZONE\n"

/* "20060104", "20060104T12" and so on, in UTC. NULL is an open side. */
struct vobject_range range_of(const char *start, const char *end);

/* The rendered text with LF line ends, until the next call; NULL: ERR_LIMIT. */
const char *rendered(const char *text, struct vobject_select select);

/* The values of one property in the expansion, separated by spaces. */
const char *expanded(const char *text, const char *name,
		     struct vobject_range range);

/* Also checks that the stored span never contradicts the result. */
bool matches(const char *text, const struct vobject_filter *filter);

/* A filter with one time-range on the object's own component. */
bool occurs(const char *text, const char *start, const char *end);

#endif
