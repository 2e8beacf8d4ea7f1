/*
 * An organizer's change (RFC 6638 3.2.1).
 *
 * A user always gets all instances to which that user is invited, so the last
 * message alone determines the copy. Mail has only the changed ones if it can.
 */
#include "base/compare.h"
#include "vobject/itip/itip_object.h"
#include "vobject/personal.h"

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

static const struct itip_attendee *invited(const struct itip_part *part,
					   const struct itip_person *person)
{
	const struct itip_attendee *attendee = itip_attendee(part, person);

	return attendee != NULL && attendee->by_server ? attendee : NULL;
}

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
	bool has_returned = change->after->call->has_returned;

	if (has_returned && VNAME_IS(itip_answer_of(attendee), "DECLINED"))
		return;
	if (old != NULL && !rescheduled && (old->by_server || !is_user)) {
		if (is_user || (change->merge && has_answered(old)))
			itip_copy_answer(attendee, old);
	} else if ((is_user || old != NULL || has_returned) &&
		   has_answered(attendee)) {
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

/* A guest's REQUEST must be newer than any CANCEL that the guest has got. */
static uint64_t above_cancellations(const struct change *change,
				    const struct itip_part *was,
				    const struct itip_person *person)
{
	const struct itip_part *series = change->before->master;
	uint64_t least = change->after->call->mailed.sequence;

	if (person->party.user != 0)
		return 0;
	if (invited(series, person) && !invited(change->after->master, person))
		return max_u64(least, series->sequence + 2);
	return invited(was, person) || invited(series, person) ? 0 : least;
}

static void settle(const struct change *change, struct itip_part *part)
{
	const struct itip_part *was = itip_instance(change->before, part->key);
	bool rescheduled = itip_is_rescheduled(was, part);
	bool schedules = false;
	uint64_t least = 0;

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
		least = max_u64(least,
				above_cancellations(change, was, a->person));
		schedules = true;
	}
	if (was != NULL && schedules)
		least = max_u64(least,
				was->sequence +
					(rescheduled ||
					 was->cancelled != part->cancelled ||
					 itip_recurrence(was) !=
						 itip_recurrence(part)));
	if (part->sequence < least)
		itip_set_sequence(part, least);
}

/*
 * An instance that returns to its series takes the master's SEQUENCE. That must
 * outdate the replies to what the instance was. True: there are such replies.
 */
static bool outdate_overrides(const struct change *change)
{
	struct itip_part *master = change->after->master;
	const struct itip_part *series = change->before->master;
	int64_t length = master->time.end - master->time.start;
	uint64_t sequence = master->sequence;
	uint64_t oldest = 0;

	ITIP_EACH_PART (change->before, was) {
		bool moved = was->time.start != was->key ||
			     was->time.end != was->key + length ||
			     was->cancelled;

		if (itip_part(change->after, was->key))
			continue;
		sequence = max_u64(sequence, was->sequence + moved);
		oldest = max_u64(oldest, moved ? was->sequence + 1
					       : itip_oldest_reply(was));
	}
	if (master->attendees != NULL)
		itip_set_sequence(master, sequence);
	return series != NULL && oldest > itip_oldest_reply(series);
}

static bool is_optional(const struct itip_attendee *attendee)
{
	return vname_in(vprop_param(attendee->prop, "ROLE"),
			"OPT-PARTICIPANT NON-PARTICIPANT");
}

/* Whether a mark on the whole object or on the series covers the part. */
static bool inherits_privacy(const struct itip_part *part)
{
	const struct itip_object *object = part->object;

	return vobject_is_private(object->root) ||
	       (object->master && vobject_is_private(object->master->comp));
}

static uint64_t content_of(const struct itip_part *part)
{
	return itip_digest(part->comp, ITIP_NOT_CONTENT, true);
}

static enum difference compare(const struct itip_part *was,
			       const struct itip_part *part)
{
	enum difference difference = SAME;

	if (was == NULL || was->time.start != part->time.start ||
	    was->time.end != part->time.end ||
	    inherits_privacy(was) != inherits_privacy(part) ||
	    content_of(was) != content_of(part) ||
	    itip_recurrence(was) != itip_recurrence(part) ||
	    (part->key == ITIP_MASTER && part->sequence != was->sequence &&
	     itip_is_rescheduled(was, part)))
		return CONTENT;
	if (was->by_person.count != part->by_person.count)
		difference = ATTENDEES;
	for (const struct itip_attendee *a = part->attendees; a; a = a->next) {
		const struct itip_attendee *old = itip_attendee(was, a->person);

		if (old == NULL || is_optional(old) != is_optional(a))
			difference = ATTENDEES;
		else if (part->sequence != was->sequence && has_answered(old) &&
			 !has_answered(a))
			return CONTENT; /* the organizer asks again */
		else if (difference == SAME &&
			 !slice_eq_nocase(itip_answer_of(old),
					  itip_answer_of(a)))
			difference = ANSWERS;
	}
	return difference;
}

/* A higher SEQUENCE alone, as DAVx5 sends with each upload, is no change. */
static void note_difference(struct change *change, struct itip_part *part,
			    bool outdates)
{
	const struct itip_part *was = itip_part(change->before, part->key);
	enum difference difference = outdates ? CONTENT : compare(was, part);

	change->differences[part->index] = (uint8_t)difference;
	if (part->omitted || part->attendees == NULL)
		return;
	outdates |= was == NULL ||
		    (difference == CONTENT && part->sequence != was->sequence);
	itip_set_oldest_reply(part, outdates ? part->sequence
					     : itip_oldest_reply(was));
}

/* An override that only an answer has caused is still a date of its series. */
static void follow_series(const struct change *change)
{
	const struct itip_part *series = change->before->master;
	const struct itip_part *master = change->after->master;

	if (itip_mark_plain(change->before) == 0 ||
	    itip_is_rescheduled(series, master) ||
	    content_of(series) == content_of(master))
		return;
	ITIP_EACH_PART (change->after, part) {
		const struct itip_part *was =
			itip_part(change->before, part->key);

		if (was != NULL && was->is_plain &&
		    compare(was, part) != CONTENT)
			itip_copy_others(part, master, ITIP_NOT_CONTENT);
	}
}

/* ---- what is sent ---- */

/*
 * Each absence repeats all attendees in each copy. Leaves `is_plain` set only
 * where that is too much. `before` has been marked, or is the same object.
 */
static void hide_absences(struct itip_object *object,
			  const struct itip_object *before)
{
	size_t absences = itip_mark_plain(object);
	size_t count = absences > 0 ? object->master->by_person.count : 0;
	bool is_much = absences * count * count > ITIP_ABSENCE_LINES_MAX;

	ITIP_EACH_PART (object, part) {
		const struct itip_part *was = itip_part(before, part->key);

		part->is_plain &= is_much && (was == NULL || was->omitted ||
					      was->is_plain);
	}
}

static bool concerns(const struct itip_part *part,
		     const struct itip_attendee *attendee)
{
	const struct itip_attendee *series;

	if (!part->is_plain)
		return true;
	series = attendee
			 ? itip_attendee(part->object->master, attendee->person)
			 : NULL;
	return series != NULL && !slice_eq_nocase(itip_answer_of(attendee),
						  itip_answer_of(series));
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

		if (part->omitted || !concerns(part, attendee))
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
	draft.alone = change->after->parts != NULL || draft.attendee->is_hidden;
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

/* Then the person's series has an EXDATE for the part. */
static bool was_excluded(const struct change *change,
			 const struct itip_part *part,
			 const struct itip_person *person)
{
	return invited(change->before->master, person) &&
	       !invited(itip_part(change->before, part->key), person);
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

static void notify(const struct change *change, struct itip_person *person)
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
			  draft.choices[part->index] != ITIP_INCLUDE ||
			  was_excluded(change, part, person));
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
	person->awaits_members =
		!is_user && status != NULL && strcmp(status, ITIP_PENDING) == 0;
}

/* A team's status is that of its members, who may need no message. */
static void settle_team(struct itip_object *object,
			const struct itip_person *team)
{
	for (const struct itip_person *p = &object->call->owner; p; p = p->next)
		if (p->is_notified &&
		    itip_member_address(team, p->party.user).len > 0)
			return;
	itip_note_status(object, team, ITIP_DELIVERED);
}

void itip_organizer_change(struct itip_object *before,
			   struct itip_object *after, bool merge)
{
	struct change change = { before, after, merge, { SAME } };
	struct itip_call *call = after->call;

	/* The master comes first, because instances are derived from it. */
	if (after->master != NULL) {
		follow_series(&change);
		settle(&change, after->master);
		note_difference(&change, after->master,
				outdate_overrides(&change));
	}
	itip_align(after, before);
	ITIP_EACH_PART (after, part) {
		if (part == after->master)
			continue;
		settle(&change, part);
		note_difference(&change, part, false);
	}
	hide_absences(after, before);
	ITIP_EACH_PART (before, was)
		was->is_plain = false;
	for (struct itip_person *person = call->owner.next;
	     person != NULL && !itip_failed(call); person = person->next)
		notify(&change, person);
	for (const struct itip_person *p = call->owner.next; p; p = p->next)
		if (p->awaits_members)
			settle_team(after, p);
}

void itip_refresh(struct itip_object *object, const struct itip_person *except)
{
	struct itip_draft draft;

	if (itip_count_attendees(object) > ITIP_REFRESHED_MAX)
		return;
	hide_absences(object, object);
	for (const struct itip_person *person = object->call->owner.next;
	     person != NULL; person = person->next) {
		if (person == except || person->party.user == 0 ||
		    !draft_view(object, person, &draft))
			continue;
		draft.refresh = true;
		itip_send(&draft);
	}
}

bool itip_send_view(struct itip_object *object,
		    const struct itip_person *person)
{
	struct itip_draft draft;

	hide_absences(object, object);
	if (!draft_view(object, person, &draft))
		return false;
	if (is_all_cancelled(&draft))
		draft.method = ITIP_CANCEL;
	itip_send(&draft);
	return true;
}
