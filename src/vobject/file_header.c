/*
 * What an exported file says about its calendar as a whole.
 */
#include "vobject/file.h"
#include "vobject/repair.h"
#include "vobject/zone.h"

#define HEADER_MAX 65536 /* bytes that are searched */

void vobject_file_property(struct slice file, const char *names,
			   struct buf *out)
{
	struct arena arena = { 0 };
	struct vrepair repair;
	struct slice text;
	struct vprop prop;
	unsigned line;
	int depth = 0;

	vrepair_init(&repair, &arena, slice_first(file, HEADER_MAX));
	while (vrepair_next(&repair, &text, &line)) {
		if (!vprop_parse(text, &prop))
			continue;
		if (VNAME_IS(text, "BEGIN:VCARD"))
			break;
		depth += VNAME_IS(prop.name, "BEGIN") -
			 VNAME_IS(prop.name, "END");
		if (depth == 1 && vname_in(prop.name, names)) {
			vtext_unescape(slice_trim(prop.value), out);
			break;
		}
	}
	vrepair_fini(&repair);
	arena_fini(&arena);
}

void vobject_file_title(struct slice file, struct buf *out)
{
	vobject_file_property(file, "X-WR-CALNAME NAME", out);
}

bool vobject_timezone_write(struct slice tzid, struct buf *out)
{
	const struct vcomp *zone = vzone_system(tzid);

	if (zone == NULL)
		return false;
	buf_add_str(out,
		    "BEGIN:VCALENDAR\r\nVERSION:2.0\r\nPRODID:" VOBJECT_PRODID
		    "\r\n");
	vzone_write(zone, tzid, out);
	buf_add_str(out, "END:VCALENDAR\r\n");
	return true;
}

void vobject_timezone_name(struct slice timezone, struct buf *out)
{
	struct vobject_problem problem = { 0 };
	struct arena arena = { 0 };
	const struct vcomp *root = vcomp_parse(&arena, slice_trim(timezone),
					       "valid-calendar-data", &problem);

	if (root != NULL && root->comps != NULL)
		vtext_unescape(vcomp_value(root->comps, "TZID"), out);
	arena_fini(&arena);
}
