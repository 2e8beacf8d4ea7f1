/*
 * Edits a scheduling object (itip_object.h). Other lines stay as they are.
 */
#include <inttypes.h>

#include "vobject/itip/itip_object.h"

/* "LOWEST SEQUENCE"; it holds while the part has that SEQUENCE. */
#define OLDEST_REPLY "X-MURDER-OLDEST-REPLY"

static void touch(struct itip_part *part)
{
	part->omitted = false;
	part->object->edited = true;
}

static struct vprop **props_end(struct vcomp *comp)
{
	struct vprop **end = &comp->props;

	while (*end != NULL)
		end = &(*end)->next;
	return end;
}

/* ---- parameters ---- */

static bool has_unpaired_quote(struct slice text)
{
	return slice_count(text, '"') % 2 != 0;
}

void itip_write_head(const struct vprop *prop, const char *without,
		     struct buf *out)
{
	struct slice params = prop->params, rest = params, name, value;

	buf_add_slice(out, prop->name);
	for (; vparam_next(&rest, &name, &value); params = rest) {
		struct slice whole = slice_first(params, params.len - rest.len);

		/* An open quote would swallow the parameters that follow. */
		if (!vname_in(name, without) && !has_unpaired_quote(whole))
			buf_add_slice(out, whole);
	}
}

void itip_write_param(const char *name, struct slice value, struct buf *out)
{
	bool quoted = slice_has(value, ':') || slice_has(value, ';') ||
		      slice_has(value, ',');

	buf_printf(out, quoted ? ";%s=\"%.*s\"" : ";%s=%.*s", name,
		   SLICE_FMT(value));
}

void itip_set_param(struct itip_part *part, struct vprop *prop,
		    const char *name, struct slice value)
{
	struct itip_call *call = part->object->call;
	struct buf line = { 0 };
	struct vprop edited;

	/* Of a list of quoted values, the first is taken. */
	value = slice_first(value, slice_find(value, '"'));
	if (slice_eq(vprop_param(prop, name), value) ||
	    !itip_spend(call, prop->text.len + value.len))
		return;
	itip_write_head(prop, name, &line);
	if (value.len > 0)
		itip_write_param(name, value, &line);
	buf_add_octet(&line, ':');
	buf_add_slice(&line, prop->value);
	if (vprop_parse(arena_slice(&call->arena, buf_slice(&line)), &edited)) {
		edited.next = prop->next;
		*prop = edited;
		touch(part);
	}
	buf_fini(&line);
}

void itip_set_attendee(struct itip_attendee *attendee, const char *name,
		       struct slice value)
{
	if (attendee != NULL && attendee->is_hidden) {
		if (strcmp(name, "PARTSTAT") != 0 ||
		    slice_eq_nocase(value, ITIP_UNANSWERED))
			return;
		*props_end(attendee->part->comp) = attendee->prop;
		attendee->is_hidden = false;
	}
	for (; attendee != NULL; attendee = attendee->twin)
		itip_set_param(attendee->part, attendee->prop, name, value);
}

void itip_set_organizer(struct itip_object *object, const char *name,
			struct slice value)
{
	ITIP_EACH_PART (object, part) {
		for (struct vprop *p = part->comp->props; p; p = p->next) {
			if (!part->omitted && VNAME_IS(p->name, "ORGANIZER"))
				itip_set_param(part, p, name, value);
		}
	}
}

void itip_note_status(struct itip_object *object,
		      const struct itip_person *person, const char *status)
{
	if (status == NULL)
		return;
	if (person == object->organizer) {
		itip_set_organizer(object, "SCHEDULE-STATUS",
				   slice_str(status));
		return;
	}
	ITIP_EACH_PART (object, part) {
		struct itip_attendee *attendee = itip_attendee(part, person);

		if (attendee && attendee->by_server && !part->omitted)
			itip_set_attendee(attendee, "SCHEDULE-STATUS",
					  slice_str(status));
	}
}

void itip_copy_answer(struct itip_attendee *to,
		      const struct itip_attendee *from)
{
	if (slice_eq_nocase(itip_answer_of(to), itip_answer_of(from)))
		return;
	itip_set_attendee(to, "PARTSTAT", itip_answer_of(from));
	itip_set_attendee(to, "RSVP", vprop_param(from->prop, "RSVP"));
	itip_set_attendee(to, "DELEGATED-TO",
			  vprop_param(from->prop, "DELEGATED-TO"));
}

static void copy_answers(struct itip_part *to, const struct itip_part *from)
{
	for (struct itip_attendee *a = to->attendees; a != NULL; a = a->next) {
		const struct itip_attendee *source =
			itip_attendee(from, a->person);

		if (source != NULL && a->person != &to->object->call->owner)
			itip_copy_answer(a, source);
	}
}

void itip_copy_answers(struct itip_object *to, struct itip_object *from)
{
	if (to->master != NULL)
		copy_answers(to->master, from->master);
	itip_align(to, from);
	ITIP_EACH_PART (to, part)
		copy_answers(part, itip_instance(from, part->key));
}

/* ---- lines and components ---- */

void itip_add_line(struct itip_call *call, struct vcomp *comp,
		   struct slice line)
{
	struct vprop *prop = ARENA_NEW(&call->arena, struct vprop);

	if (vprop_parse(line, prop))
		*props_end(comp) = prop;
}

static void remove_some(struct vcomp *comp, const char *names, bool others)
{
	for (struct vprop **p = &comp->props; *p != NULL;) {
		if (vname_in((*p)->name, names) != others)
			*p = (*p)->next;
		else
			p = &(*p)->next;
	}
	for (struct vcomp **c = &comp->comps; *c != NULL;) {
		if (vname_in((*c)->name, names) != others)
			*c = (*c)->next;
		else
			c = &(*c)->next;
	}
}

void itip_remove(struct vcomp *comp, const char *names)
{
	remove_some(comp, names, false);
}

static void copy_some(struct itip_call *call, struct vcomp *to,
		      const struct vcomp *from, const char *names, bool others)
{
	struct vprop **props = props_end(to);
	struct vcomp **comps = &to->comps;

	for (const struct vprop *p = from->props;
	     p != NULL && itip_spend(call, 1); p = p->next) {
		if (vname_in(p->name, names) == others ||
		    !itip_spend(call, sizeof(*p) + p->text.len))
			continue;
		*props = ARENA_NEW(&call->arena, struct vprop);
		**props = *p;
		props = &(*props)->next;
		*props = NULL;
	}
	while (*comps != NULL)
		comps = &(*comps)->next;
	for (const struct vcomp *c = from->comps;
	     c != NULL && itip_spend(call, 1); c = c->next) {
		if (vname_in(c->name, names) == others ||
		    !itip_spend(call, sizeof(*c) + 2 * c->name.len))
			continue;
		*comps = ARENA_NEW(&call->arena, struct vcomp);
		(*comps)->name = c->name;
		itip_copy(call, *comps, c, "*");
		comps = &(*comps)->next;
	}
}

void itip_copy(struct itip_call *call, struct vcomp *to,
	       const struct vcomp *from, const char *names)
{
	copy_some(call, to, from, names, false);
}

void itip_copy_others(struct itip_part *to, const struct itip_part *from,
		      const char *names)
{
	remove_some(to->comp, names, true);
	copy_some(to->object->call, to->comp, from->comp, names, true);
	to->cancelled = VNAME_IS(vcomp_value(to->comp, "STATUS"), "CANCELLED");
	touch(to);
}

void itip_copy_zones(struct itip_object *to, const struct itip_object *from)
{
	for (const struct vcomp *c = from->root ? from->root->comps : NULL; c;
	     c = c->next) {
		struct slice tzid = vcomp_value(c, "TZID");
		struct vcomp *known = to->root->comps;

		if (!VNAME_IS(c->name, "VTIMEZONE"))
			continue;
		while (known != NULL && itip_spend(to->call, 64) &&
		       !(VNAME_IS(known->name, "VTIMEZONE") &&
			 vcal_defines(known, tzid)))
			known = known->next;
		if (known != NULL)
			continue;
		known = ARENA_NEW(&to->call->arena, struct vcomp);
		*known = *c;
		known->next = to->root->comps;
		to->root->comps = known;
	}
}

uint64_t itip_oldest_reply(const struct itip_part *part)
{
	struct slice value = vcomp_value(part->comp, OLDEST_REPLY);
	uint64_t sequence;
	uint64_t oldest;

	if (slice_to_u64(slice_cut(&value, ' '), INT64_MAX, &oldest) &&
	    slice_to_u64(value, INT64_MAX, &sequence) &&
	    sequence == part->sequence && oldest < sequence)
		return oldest;
	return part->sequence;
}

void itip_set_oldest_reply(struct itip_part *part, uint64_t sequence)
{
	struct itip_call *call = part->object->call;

	if (sequence < part->sequence ? itip_oldest_reply(part) == sequence
				      : !vcomp_prop(part->comp, OLDEST_REPLY))
		return;
	itip_remove(part->comp, OLDEST_REPLY);
	if (sequence < part->sequence)
		itip_add_line(call, part->comp,
			      slice_str(arena_printf(
				      &call->arena,
				      OLDEST_REPLY ":%" PRIu64 " %" PRIu64,
				      sequence, part->sequence)));
	touch(part);
}

void itip_set_sequence(struct itip_part *part, uint64_t sequence)
{
	struct itip_call *call = part->object->call;

	if (part->sequence == sequence)
		return;
	part->sequence = sequence;
	itip_remove(part->comp, "SEQUENCE");
	itip_add_line(call, part->comp,
		      slice_str(arena_printf(&call->arena, "SEQUENCE:%" PRIu64,
					     sequence)));
	touch(part);
}

void itip_set_cancelled(struct itip_part *part)
{
	if (part->cancelled)
		return;
	part->cancelled = true;
	itip_remove(part->comp, "STATUS");
	itip_add_line(part->object->call, part->comp,
		      SLICE_LIT("STATUS:CANCELLED"));
	touch(part);
}

struct slice itip_write(const struct itip_object *object)
{
	const struct vcomp *root = object->root;
	struct buf out = { 0 };
	struct slice text;

	vcomp_write_begin(root, &out);
	for (const struct vprop *p = root->props; p != NULL; p = p->next)
		vline_write(p->text, &out);
	for (const struct vcomp *c = root->comps; c != NULL; c = c->next) {
		if (!vname_in(c->name, "VEVENT VTODO"))
			vcomp_write(c, &out);
	}
	ITIP_EACH_PART (object, part) {
		if (!part->omitted)
			vcomp_write(part->comp, &out);
	}
	vcomp_write_end(root, &out);
	text = arena_take(object->call->context->arena, &out);
	return text;
}
