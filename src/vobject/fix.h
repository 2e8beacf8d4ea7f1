/*
 * Repairs and comparisons of parsed components, for imports and for PUT.
 */
#ifndef VOBJECT_FIX_H
#define VOBJECT_FIX_H

#include "base/digest.h"
#include "vobject/content.h"

/* Puts a property first, or after VERSION. `text` is borrowed. */
void vfix_insert_prop(struct arena *arena, struct vcomp *comp,
		      const char *text);

/* Gives a property another text. `params` is empty or starts with ';'. */
void vfix_set_prop(struct arena *arena, struct vprop *prop, struct slice name,
		   struct slice params, struct slice value);

/* A UTC offset in seconds, also from "+01:00", "-5" or "0530". */
bool vfix_read_offset(struct slice text, int64_t *offset_r);
void vfix_write_offset(int64_t offset, struct buf *out);

/* Removes all properties of that name. */
void vfix_remove_props(struct vcomp *comp, const char *name);

/* Removes dates, durations and rules that have no value. */
void vfix_remove_empty_times(struct vcomp *comp);

/* Labels a vCard 2.1 as 3.0, and adds the properties that are then required. */
void vfix_complete_card(struct arena *arena, struct vcomp *card);

/* Turns the components inside a card into text values, as vCard 3.0 has. */
void vfix_flatten_card(struct arena *arena, struct vcomp *card);

/*
 * A hash of the component's own properties, without those that change with each
 * export. Missing UIDs are derived from it, so it must stay as it is.
 */
struct sha256 vfix_fingerprint(const struct vcomp *comp);

/* Compares fingerprints at all depths, except of VCALENDAR and VTIMEZONE. */
bool vfix_same(const struct vcomp *a, const struct vcomp *b);

/* For a component that is taken out of a private VCALENDAR. */
void vfix_make_private(struct arena *arena, struct vcomp *comp);

#endif
