/*
 * Converts vCalendar 1.0 to iCalendar.
 */
#ifndef VOBJECT_VCALENDAR_H
#define VOBJECT_VCALENDAR_H

#include "vobject/content.h"

/*
 * Changes a parsed VCALENDAR of version 1.0 in place. A recurrence rule without
 * an exact equivalent stays as it is, and so fails the check. False: its time
 * zone cannot be read.
 */
must_use bool vcalendar_upgrade(struct arena *arena, struct vcomp *root);

#endif
