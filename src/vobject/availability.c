/*
 * Reads a free-busy request and writes its replies (availability.h).
 */
#include "vobject/availability.h"

#include "vobject/calendar.h"

#define INVALID "valid-scheduling-message"

static bool read_attendees(const struct vcomp *comp,
			   struct availability_request *request,
			   struct vobject_problem *problem)
{
	for (const struct vprop *p = comp->props; p != NULL; p = p->next) {
		if (!VNAME_IS(p->name, "ATTENDEE"))
			continue;
		if (request->count == AVAILABILITY_ATTENDEES_MAX)
			return vproblem(problem, "max-attendees-per-instance",
					p->line, "more than %d attendees",
					AVAILABILITY_ATTENDEES_MAX);
		request->attendees[request->count++] = slice_trim(p->value);
	}
	return request->count > 0 || vproblem(problem, INVALID, comp->line,
					      "VFREEBUSY has no ATTENDEE");
}

static bool read_request(struct vcal *cal, struct availability_request *request)
{
	const struct vitem *item = cal->items;
	struct vobject_range *range = &request->range;

	if (!VNAME_IS(vcomp_value(cal->root, "METHOD"), "REQUEST") ||
	    item == NULL || item->kind != VOBJECT_FREEBUSY || item->next)
		return vproblem(&cal->problem, INVALID, cal->root->line,
				"expected METHOD:REQUEST and one VFREEBUSY");
	if (!vcal_prop_utc(cal, item->comp, "DTSTART", &range->start) ||
	    !vcal_prop_utc(cal, item->comp, "DTEND", &range->end) ||
	    range->start >= range->end)
		return vproblem(&cal->problem, INVALID, item->comp->line,
				"VFREEBUSY needs a DTSTART before its DTEND");
	request->uid = vcomp_value(item->comp, "UID");
	request->organizer = vcomp_value(item->comp, "ORGANIZER");
	if (request->uid.len > VOBJECT_UID_MAX)
		return vproblem(&cal->problem, INVALID, item->comp->line,
				"the UID is longer than %d bytes",
				VOBJECT_UID_MAX);
	return read_attendees(item->comp, request, &cal->problem);
}

enum err availability_read(struct arena *arena, struct slice text,
			   struct availability_request *request_r,
			   struct vobject_problem *problem_r)
{
	const struct vcomp *root;
	struct vcal cal;
	bool valid;

	request_r->count = 0;
	vcal_init(&cal, NULL);
	root = vcomp_parse(arena, text, VCAL_INVALID, &cal.problem);
	valid = root && vcal_load(&cal, root) && read_request(&cal, request_r);
	*problem_r = cal.problem;
	vcal_fini(&cal);
	return valid ? ERR_NONE : ERR_INVALID;
}

static void write_line(const char *name, struct slice value, struct buf *out)
{
	struct buf line = { 0 };

	buf_printf(&line, "%s:%.*s", name, SLICE_FMT(value));
	if (value.len > 0)
		vline_write(buf_slice(&line), out);
	buf_fini(&line);
}

void availability_write(struct vobject_query *query,
			const struct availability_request *request,
			size_t attendee, int64_t now_s, struct buf *out)
{
	buf_add_str(out,
		    "BEGIN:VCALENDAR\r\nVERSION:2.0\r\nPRODID:" VOBJECT_PRODID
		    "\r\nMETHOD:REPLY\r\nBEGIN:VFREEBUSY\r\n");
	write_line("UID", request->uid, out);
	write_line("ORGANIZER", request->organizer, out);
	write_line("ATTENDEE", request->attendees[attendee], out);
	vobject_freebusy_finish(query, request->range, now_s, out);
}
