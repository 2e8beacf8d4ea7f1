/*
 * An organizer's change (RFC 6638 3.2.1).
 *
 * A user always gets all instances to which that user is invited, so the last
 * message alone determines the copy. Mail has only the changed ones if it can.
 */
#include "vobject/itip_object.h"
#include "vobject/personal.h"

#define NOT_CONTENT                                                      \
	"ATTENDEE ORGANIZER DTSTAMP CREATED LAST-MODIFIED SEQUENCE "     \
	"RECURRENCE-ID DTSTART DTEND DURATION DUE TRANSP COLOR X-LIC-* " \
	"CATEGORIES " ITIP_PERSONAL

/* What has changed in a part; each includes the earlier ones. */
enum difference {
	SAME,
	ANSWERS,
	ATTENDEES,
	CONTENT,
};

struct change {
	struct itip_object *before, *after;
	bool merge;
	uint8_t differences[ITIP_COMPONENTS_MAX]; /* of the parts of `after` */
};

/* ---- what is stored ---- */

static bool has_answered(const struct itip_attendee *attendee)
{
	return !slice_eq_nocase(itip_answer_of(attendee), ITIP_UNANSWERED);
}

/*
 * A user's answer is changed only by that user. For other attendees the
 * organizer may record an answer, which may have come by telephone.
 */
static void settle_answer(const struct change *change,
			  struct itip_attendee *attendee,
			  const struct itip_attendee *old, bool rescheduled)
{
	bool is_user = attendee->person->party.user != 0;

	if (old != NULL && !rescheduled && (old->by_server || !is_user)) {
		if (is_user || (change->merge && has_answered(old)))
			itip_copy_answer(attendee, old);
	} else if ((is_user || old != NULL) && has_answered(attendee)) {
		itip_set_attendee(attendee, "PARTSTAT", ITIP_UNANSWERED);
		itip_set_attendee(attendee, "RSVP", SLICE_LIT("TRUE"));
	}
}

static void settle_params(struct itip_attendee *attendee,
			  const struct itip_attendee *old)
{
	if (VNAME_IS(vprop_param(attendee->prop, "SCHEDULE-FORCE-SEND"),
		     "REQUEST"))
		attendee->person->forced = true;
	itip_set_attendee(attendee, "SCHEDULE-FORCE-SEND", SLICE_NONE);
	if (old == NULL)
		return;
	itip_set_attendee(attendee, "SCHEDULE-STATUS",
			  vprop_param(old->prop, "SCHEDULE-STATUS"));
	itip_set_attendee(attendee, ITIP_REPLIED,
			  vprop_param(old->prop, ITIP_REPLIED));
}

static void settle(const struct change *change, struct itip_part *part)
{
	const struct itip_part *was = itip_instance(change->before, part->key);
	bool rescheduled = itip_is_rescheduled(was, part);
	bool schedules = false;
	uint64_t least;

	/* An instance that returns to its series has the series' answers. */
	if (part->omitted && rescheduled)
		return;
	for (struct itip_attendee *a = part->attendees; a; a = a->next) {
		if (a->by_server && a->person != change->after->organizer)
			settle_answer(change, a, itip_attendee(was, a->person),
				      rescheduled);
	}
	for (struct itip_attendee *a = part->attendees; a; a = a->next) {
		if (part->omitted || !a->by_server ||
		    a->person == change->after->organizer)
			continue;
		settle_params(a, itip_attendee(was, a->person));
		schedules = true;
	}
	if (was == NULL || !schedules)
		return;
	least = was->sequence +
		(rescheduled || was->cancelled != part->cancelled ||
		 itip_digest(was->comp, ITIP_RECURRENCE, false) !=
			 itip_digest(part->comp, ITIP_RECURRENCE, false));
	if (part->sequence < least)
		itip_set_sequence(part, least);
}

/*
 * An instance that returns to its series takes the master's SEQUENCE. That must
 * outdate the replies to what the instance was.
 */
static void outdate_overrides(const struct change *change)
{
	struct itip_part *master = change->after->master;
	int64_t length = master->time.end - master->time.start;
	uint64_t sequence = master->sequence;

	ITIP_EACH_PART (change->before, was) {
		bool moved = was->time.start != was->key ||
			     was->time.end != was->key + length ||
			     was->cancelled;

		if (!itip_part(change->after, was->key) &&
		    was->sequence + moved > sequence)
			sequence = was->sequence + moved;
	}
	if (master->attendees != NULL)
		itip_set_sequence(master, sequence);
}

static bool is_optional(const struct itip_attendee *attendee)
{
	return itip_name_in(vprop_param(attendee->prop, "ROLE"),
			    "OPT-PARTICIPANT NON-PARTICIPANT");
}

/* Whether a mark on the whole object or on the series covers the part. */
static bool inherits_privacy(const struct itip_part *part)
{
	const struct itip_object *object = part->object;

	return vobject_is_private(object->root) ||
	       (object->master && vobject_is_private(object->master->comp));
}

static enum difference compare(const struct itip_part *was,
			       const struct itip_part *part)
{
	enum difference difference = SAME;

	if (was == NULL || was->sequence != part->sequence ||
	    was->time.start != part->time.start ||
	    was->time.end != part->time.end ||
	    inherits_privacy(was) != inherits_privacy(part) ||
	    itip_digest(was->comp, NOT_CONTENT, true) !=
		    itip_digest(part->comp, NOT_CONTENT, true))
		return CONTENT;
	if (was->by_person.count != part->by_person.count)
		return ATTENDEES;
	for (const struct itip_attendee *a = part->attendees; a; a = a->next) {
		const struct itip_attendee *old = itip_attendee(was, a->person);

		if (old == NULL || is_optional(old) != is_optional(a))
			return ATTENDEES;
		if (!slice_eq_nocase(itip_answer_of(old), itip_answer_of(a)))
			difference = ANSWERS;
	}
	return difference;
}

/* ---- what is sent ---- */

static const struct itip_attendee *invited(const struct itip_part *part,
					   const struct itip_person *person)
{
	const struct itip_attendee *attendee = itip_attendee(part, person);

	return attendee != NULL && attendee->by_server ? attendee : NULL;
}

/* Prepares a REQUEST of all that the person may see. False: nothing. */
static bool draft_view(const struct itip_object *object,
		       const struct itip_person *person,
		       struct itip_draft *draft_r)
{
	*draft_r =
		(struct itip_draft){ .method = ITIP_REQUEST, .object = object };
	TREE_FOREACH (&object->by_key, node) {
		const struct itip_part *part = (const struct itip_part *)node;
		const struct itip_attendee *attendee = invited(part, person);

		if (part->omitted)
			continue;
		draft_r->choices[part->index] =
			attendee != NULL ? ITIP_INCLUDE : ITIP_EXCLUDE;
		if (draft_r->attendee == NULL)
			draft_r->attendee = attendee;
	}
	return draft_r->attendee != NULL;
}

/* Cancels what no series covers any more. True: that includes the master. */
static bool cancel_lost(const struct change *change,
			const struct itip_person *person)
{
	struct itip_draft draft;
	bool any = false;

	if (invited(change->after->master, person) ||
	    !draft_view(change->before, person, &draft))
		return false;
	ITIP_EACH_PART (change->before, was) {
		if (draft.choices[was->index] != ITIP_INCLUDE)
			continue;
		if (was->cancelled ||
		    invited(itip_part(change->after, was->key), person))
			draft.choices[was->index] = ITIP_LEAVE;
		else
			any = true;
	}
	draft.method = ITIP_CANCEL;
	draft.raise = 1;
	draft.alone = change->after->parts != NULL;
	if (any)
		itip_send(&draft);
	return invited(change->before->master, person);
}

static enum difference difference_for(const struct change *change,
				      const struct itip_part *part,
				      const struct itip_person *person)
{
	bool was_invited =
		invited(itip_part(change->before, part->key), person);

	if (invited(part, person))
		return was_invited ? change->differences[part->index] : CONTENT;
	return was_invited && invited(change->after->master, person) ? CONTENT
								     : SAME;
}

/* Whether the person loses an override that the series does not replace. */
static bool drops_override(const struct change *change,
			   const struct itip_person *person)
{
	ITIP_EACH_PART (change->before, was) {
		if (invited(was, person) && !itip_part(change->after, was->key))
			return invited(change->after->master, person);
	}
	return false;
}

static bool is_all_cancelled(const struct itip_draft *draft)
{
	ITIP_EACH_PART (draft->object, part) {
		if (draft->choices[part->index] == ITIP_INCLUDE &&
		    !part->cancelled)
			return false;
	}
	return true;
}

static void notify(const struct change *change,
		   const struct itip_person *person)
{
	bool whole = cancel_lost(change, person) || person->forced ||
		     drops_override(change, person);
	enum difference most = whole ? CONTENT : SAME;
	bool is_user = person->party.user != 0;
	struct itip_draft draft;
	const char *status;

	if (!draft_view(change->after, person, &draft))
		return;
	ITIP_EACH_PART (change->after, part) {
		enum difference one = difference_for(change, part, person);

		most = one > most ? one : most;
		whole |= one == CONTENT &&
			 (part->key == ITIP_MASTER ||
			  draft.choices[part->index] != ITIP_INCLUDE);
	}
	if (most < (is_user ? ANSWERS : CONTENT))
		return;
	ITIP_EACH_PART (change->after, part) {
		if (!is_user && !whole &&
		    difference_for(change, part, person) != CONTENT)
			draft.choices[part->index] = ITIP_LEAVE;
	}
	draft.refresh = most == ANSWERS;
	if (!draft.refresh && is_all_cancelled(&draft))
		draft.method = ITIP_CANCEL;
	if (draft.method == ITIP_CANCEL && change->before->parts == NULL)
		return;
	status = itip_send(&draft);
	if (!draft.refresh)
		itip_note_status(change->after, person, status);
}

void itip_organizer_change(struct itip_object *before,
			   struct itip_object *after, bool merge)
{
	struct change change = { before, after, merge, { SAME } };
	struct itip_call *call = after->call;

	/* The master comes first, because instances are derived from it. */
	if (after->master != NULL) {
		settle(&change, after->master);
		outdate_overrides(&change);
	}
	itip_align(after, before);
	ITIP_EACH_PART (after, part) {
		if (part != after->master)
			settle(&change, part);
		change.differences[part->index] =
			(uint8_t)compare(itip_part(before, part->key), part);
	}
	for (const struct itip_person *person = call->owner.next;
	     person != NULL && !itip_failed(call); person = person->next)
		notify(&change, person);
}

void itip_refresh(struct itip_object *object, const struct itip_person *except)
{
	struct itip_draft draft;

	if (itip_count_attendees(object) > ITIP_REFRESHED_MAX)
		return;
	for (const struct itip_person *person = object->call->owner.next;
	     person != NULL; person = person->next) {
		if (person == except || person->party.user == 0 ||
		    !draft_view(object, person, &draft))
			continue;
		draft.refresh = true;
		itip_send(&draft);
	}
}
