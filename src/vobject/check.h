/*
 * Validation of what is already parsed, for imports, whose problems must name
 * the lines of the original file.
 */
#ifndef VOBJECT_CHECK_H
#define VOBJECT_CHECK_H

#include "vobject/content.h"

/* vobject_check_calendar and vobject_check_card, without the characters. */
bool vcheck_calendar(const struct vcomp *root,
		     struct vobject_summary *summary_r,
		     struct vobject_problem *problem);
bool vcheck_card(const struct vcomp *root, struct vobject_summary *summary_r,
		 struct vobject_problem *problem);

/* The length of the first character; 0 if it is not UTF-8 or not for XML. */
size_t vcheck_character(struct slice text);

/* The zone of a calendar-timezone, in the arena. NULL with a problem. */
struct vzone *vcheck_timezone(struct arena *arena, struct slice text,
			      struct vobject_problem *problem);

#endif
