/*
 * Repairs what clients upload, where it has only one meaning (itip_object.h).
 */
#include "vobject/imip.h"
#include "vobject/itip/itip_object.h"

/* Dates that an attendee declines by ending a series; each is an override. */
#define REST_MAX 100

/* ---- an attendee's instances ---- */

static struct slice own_answer(const struct itip_part *part)
{
	const struct itip_attendee *own =
		itip_attendee(part, &part->object->call->owner);

	return own != NULL ? itip_answer_of(own) : SLICE_NONE;
}

static const struct itip_part *instance_meant(const struct itip_object *before,
					      const struct itip_part *single)
{
	ITIP_EACH_PART (before, was) {
		if (was->time.start == single->time.start)
			return was;
	}
	return before->part_count == 1 &&
			       single->sequence <= before->parts->sequence
		       ? before->parts
		       : NULL;
}

/*
 * Android has no instance without a series. DAVx5 therefore uploads the first
 * one without its RECURRENCE-ID, and may repeat it or leave the others out.
 */
static struct itip_object *restore_instances(struct itip_object *before,
					     struct itip_object *after)
{
	struct itip_part *single = after->master;
	const struct itip_part *meant;
	struct itip_part *repeated;

	if (before->master != NULL || single == NULL ||
	    itip_recurrence(single) != 0)
		return after;
	meant = instance_meant(before, single);
	if (meant == NULL)
		return after;
	itip_copy(after->call, single->comp, meant->comp, "RECURRENCE-ID");
	repeated = itip_part(after, meant->key);
	if (repeated != NULL) {
		single->omitted = slice_eq_nocase(own_answer(single),
						  own_answer(meant)) &&
				  !slice_eq_nocase(own_answer(repeated),
						   own_answer(meant));
		repeated->omitted = !single->omitted;
	}
	ITIP_EACH_PART (before, was) {
		if (was != meant && !itip_part(after, was->key))
			itip_add_part(after, was->comp, was->key, was->time);
	}
	itip_copy_zones(after, before);
	return itip_reload(after);
}

/* Android deletes one date by cancelling it, which only an organizer can do. */
static struct itip_object *exclude_cancelled(struct itip_object *before,
					     struct itip_object *after)
{
	bool any = false;

	if (after->master == NULL || after->master->cancelled)
		return after;
	ITIP_EACH_PART (after, part) {
		const struct itip_part *was =
			part->cancelled && part->key != ITIP_MASTER
				? itip_instance(before, part->key)
				: NULL;

		if (was == NULL || was->cancelled ||
		    part->sequence > was->sequence)
			continue;
		itip_exclude(part);
		any = true;
	}
	return any ? itip_reload(after) : after;
}

struct dates {
	struct vcal *cal;
	int64_t end;  /* later dates are the rest */
	int64_t last; /* of the others */
	size_t count, rest_count;
	int64_t rest[REST_MAX];
};

static bool note_date(void *arg, const struct vinstance *instance)
{
	struct dates *dates = arg;
	int64_t key = vcal_utc(dates->cal, instance->start);

	if (key <= dates->end) {
		dates->last = vmax(dates->last, key);
		dates->count++;
		return true;
	}
	if (dates->rest_count == REST_MAX)
		return false;
	dates->rest[dates->rest_count++] = key;
	return true;
}

/* False: there are too many. */
static bool list_dates(struct itip_object *object, int64_t end,
		       struct dates *dates_r)
{
	const struct vobject_range all = { VOBJECT_TIME_MIN, VOBJECT_TIME_MAX };
	struct vcal *cal = &object->cal;
	struct vwork saved = cal->work;
	bool is_whole;

	*dates_r = (struct dates){ .cal = cal,
				   .end = end,
				   .last = VOBJECT_TIME_MIN };
	is_whole = object->master != NULL && !cal->endless &&
		   !cal->other_scale &&
		   vcal_walk(cal, cal->master, all, note_date, dates_r) &&
		   cal->work.left >= 0;
	cal->work = saved;
	return is_whole;
}

/* Clients delete "this and all later dates" by ending the organizer's rule. */
static struct itip_object *exclude_rest(struct itip_object *before,
					struct itip_object *after)
{
	struct itip_object *whole;
	struct dates kept, dates;

	if (before->master == NULL || after->master == NULL ||
	    before->cal.endless || !vcomp_prop(after->master->comp, "RRULE") ||
	    itip_digest(before->master->comp, "RRULE", false) ==
		    itip_digest(after->master->comp, "RRULE", false) ||
	    itip_highest_sequence(after) > itip_highest_sequence(before) ||
	    itip_is_rescheduled(before->master, after->master) ||
	    !list_dates(after, VOBJECT_TIME_MAX, &kept))
		return after;
	whole = itip_reload(after);
	if (whole->master == NULL)
		return after;
	itip_remove(whole->master->comp, "RRULE");
	itip_copy(after->call, whole->master->comp, before->master->comp,
		  "RRULE");
	whole = itip_reload(whole);
	if (!list_dates(whole, kept.last, &dates) ||
	    dates.count != kept.count || dates.rest_count == 0)
		return after;
	for (size_t i = 0; i < dates.rest_count; i++) {
		struct itip_part *part = itip_instance(whole, dates.rest[i]);

		if (part != NULL)
			itip_exclude(part);
	}
	return itip_reload(whole);
}

/* ---- the organizer ---- */

static bool is_mail(struct itip_call *call, const struct vprop *prop)
{
	return imip_is_address(itip_address(&call->arena, prop->value));
}

static bool any_attendee(const struct itip_object *object,
			 bool (*test)(const struct itip_attendee *attendee))
{
	ITIP_EACH_PART (object, part) {
		for (const struct itip_attendee *a = part->attendees; a;
		     a = a->next)
			if (a->by_server && a->person != object->organizer &&
			    test(a))
				return true;
	}
	return false;
}

static bool is_outsider(const struct itip_attendee *attendee)
{
	return attendee->person->party.user == 0;
}

static bool is_guest(const struct itip_attendee *attendee)
{
	return attendee->person != &attendee->part->object->call->owner;
}

static bool is_listed_owner(const struct itip_attendee *attendee)
{
	return !is_guest(attendee) && !attendee->is_hidden;
}

/* Then the object is a copy of a meeting that another calendar has. */
static bool was_invited(const struct itip_attendee *attendee)
{
	struct slice status = vprop_param(attendee->prop, "SCHEDULE-STATUS");

	return status.len > 0 && !VNAME_IS(status, ITIP_NO_PRIVILEGE);
}

/* Clients name their user, also in a team's calendar, or a team's address. */
static bool writer_organizes(const struct itip_change *change,
			     const struct itip_object *before,
			     const struct itip_object *after)
{
	const struct itip_person *organizer = after->organizer;

	if (change->writer == 0 || !itip_by_server(after->organizer_prop) ||
	    (organizer->party.user != change->writer &&
	     itip_member_address(organizer, change->writer).len == 0))
		return false;
	return before->role == ITIP_ORGANIZER ||
	       (before->organizer == NULL && any_attendee(after, is_guest) &&
		!any_attendee(after, is_listed_owner) &&
		!any_attendee(after, was_invited));
}

static void set_address(struct itip_call *call, struct vprop *prop,
			struct slice address, struct slice sent_by)
{
	struct buf line = { 0 };
	struct vprop edited;

	itip_write_head(prop, sent_by.len > 0 ? "CN EMAIL SENT-BY" : "", &line);
	if (imip_is_address(sent_by))
		buf_printf(&line, ";SENT-BY=\"mailto:%.*s\"",
			   SLICE_FMT(sent_by));
	buf_printf(&line, ":mailto:%.*s", SLICE_FMT(address));
	if (vprop_parse(arena_slice(&call->arena, buf_slice(&line)), &edited)) {
		edited.next = prop->next;
		*prop = edited;
	}
	buf_fini(&line);
}

/* `after` itself if the address turns out to be another person's. */
static struct itip_object *name_owner(const struct itip_change *change,
				      struct itip_object *after)
{
	struct itip_call *call = after->call;
	struct itip_object *named = itip_load(call, change->after, NULL);
	struct slice sent_by =
		after->role == ITIP_ORGANIZER
			? SLICE_NONE
			: itip_address(&call->arena,
				       after->organizer_prop->value);

	ITIP_EACH_PART (named, part) {
		const struct itip_attendee *own =
			itip_attendee(part, &call->owner);

		for (struct vprop *p = part->comp->props; p; p = p->next)
			if (VNAME_IS(p->name, "ORGANIZER"))
				set_address(call, p, change->owner_address,
					    sent_by);
		if (own != NULL && !is_mail(call, own->prop))
			set_address(call, own->prop, change->owner_address,
				    SLICE_NONE);
	}
	if (named->root != NULL)
		named = itip_reload(named);
	return named->role == ITIP_ORGANIZER ? named : after;
}

struct itip_object *itip_understand(const struct itip_change *change,
				    struct itip_object *before,
				    struct itip_object *after)
{
	if (after->organizer == NULL)
		return after;
	if (before->role == ITIP_ATTENDEE) {
		if (after->organizer != before->organizer ||
		    !itip_by_server(after->organizer_prop))
			return after;
		after = exclude_rest(before, restore_instances(before, after));
		return exclude_cancelled(before, after);
	}
	if (!imip_is_address(change->owner_address))
		return after;
	/* A client may name the principal, but mail needs an address. */
	if (after->role == ITIP_ORGANIZER
		    ? !is_mail(after->call, after->organizer_prop) &&
			      any_attendee(after, is_outsider)
		    : writer_organizes(change, before, after))
		return name_owner(change, after);
	return after;
}
