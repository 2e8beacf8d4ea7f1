/*
 * Time zones: from a VTIMEZONE, or by name from the system's database.
 *
 * Only the changes of offset around a requested time are computed, so a zone is
 * cheap enough to parse with each object, even if its rules start in 1601.
 */
#ifndef VOBJECT_ZONE_H
#define VOBJECT_ZONE_H

#include "vobject/content.h"
#include "vobject/vtime.h"

/*
 * NULL with a problem: malformed. NULL without: it has no observances. The zone
 * allocates from `arena` later too.
 */
struct vzone *vzone_parse(struct arena *arena, const struct vcomp *vtimezone,
			  struct vwork *work, struct vobject_problem *problem);

/*
 * The Unix time of a local time. One that occurs twice or not at all has the
 * offset from before the change (RFC 5545 3.3.5). A NULL zone is UTC.
 */
int64_t vzone_to_utc(struct vzone *zone, int64_t local, struct vwork *work);

/* False before its first onset, where its offset is only a guess. */
bool vzone_covers(const struct vzone *zone, int64_t local);

/* Bounds of the offsets that the zone ever has. */
void vzone_offsets(const struct vzone *zone, int64_t *least_r, int64_t *most_r);

/*
 * The system's VTIMEZONE for a TZID, or NULL. The TZID may be a name of the tz
 * database, one with a vendor's prefix, or a Windows name or label. The result
 * has no TZID property and lives as long as the process.
 */
const struct vcomp *vzone_system(struct slice tzid);

/* The text of the zone with exactly this name, from the files; or nothing. */
struct slice vzone_system_text(struct slice name);

/* Puts that text into `out`, which is empty. */
typedef void vzone_source(void *arg, struct slice name, struct buf *out);

/* Where vzone_system gets new zones on this thread. NULL: from the files. */
void vzone_set_source(vzone_source *source, void *arg);

/* Appends the observances of `vtimezone` as a VTIMEZONE with this TZID. */
void vzone_write(const struct vcomp *vtimezone, struct slice tzid,
		 struct buf *out);

/* The tz name for a Windows name, or NULL. */
const char *vzone_windows(struct slice name);

/* The same for one place in a label: "Berlin" or "Eastern Time". */
const char *vzone_windows_place(struct slice place);

#endif
