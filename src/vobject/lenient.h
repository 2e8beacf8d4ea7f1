/*
 * Parses what a client has sent despite faults in its lines.
 */
#ifndef VOBJECT_LENIENT_H
#define VOBJECT_LENIENT_H

#include "vobject/content.h"

/*
 * NULL: the lines do not make one component. Only END:VCALENDAR may be missing.
 * The result has the line numbers of `text`.
 */
struct vcomp *vcomp_parse_leniently(struct arena *arena, struct slice text);

#endif
