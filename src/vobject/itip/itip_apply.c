/*
 * Applies a message to its recipient's copy (itip.h, RFC 6638 section 4).
 *
 * The messages of a user arrive in order. Mail may not: see itip_order.c.
 */
#include "vobject/itip/itip_object.h"
#include "vobject/personal.h"

#define ANSWERS                                                         \
	"NEEDS-ACTION ACCEPTED DECLINED TENTATIVE DELEGATED COMPLETED " \
	"IN-PROCESS"
#define KEPT ITIP_PERSONAL " " ITIP_PREFERENCES

struct arrival {
	struct itip_call call;
	enum itip_method method;
	struct itip_object *message, *copy;
	const struct itip_person *sender;
	bool by_mail;
	struct itip_mail mail;
	bool answer_differs; /* from what the organizer has */
};

/* ---- reading a message ---- */

/* The message as a resource: without METHOD, and each event with a DTSTART. */
static struct slice as_resource(struct itip_call *call, struct slice text,
				enum itip_method *method_r,
				struct vobject_summary *summary_r)
{
	struct vcomp *root =
		vcomp_parse(&call->arena, text, VCAL_INVALID, &call->problem);
	struct buf out = { 0 };

	if (root == NULL)
		return SLICE_NONE;
	*method_r = ITIP_REQUEST;
	while (!vname_in(vcomp_value(root, "METHOD"),
			 itip_method_name(*method_r))) {
		if (*method_r == ITIP_CANCEL) {
			vproblem(&call->problem, "valid-scheduling-message", 0,
				 "METHOD is not REQUEST, REPLY or CANCEL");
			return SLICE_NONE;
		}
		++*method_r;
	}
	itip_remove(root, "METHOD X-*");
	for (struct vcomp *c = root->comps; c != NULL; c = c->next) {
		itip_remove(c, ITIP_PERSONAL);
		if (*method_r != ITIP_REQUEST && VNAME_IS(c->name, "VEVENT") &&
		    !vcomp_prop(c, "DTSTART"))
			itip_add_line(call, c,
				      SLICE_LIT("DTSTART:19700101T000000Z"));
	}
	vcomp_write(root, &out);
	text = arena_take(&call->arena, &out);
	return vobject_check_calendar(text, summary_r, &call->problem)
		       ? SLICE_NONE
		       : text;
}

enum err itip_check_message(struct slice text, enum itip_method *method_r,
			    struct vobject_summary *summary_r,
			    struct vobject_problem *problem_r)
{
	struct itip_call call = { 0 };

	as_resource(&call, text, method_r, summary_r);
	*problem_r = call.problem;
	itip_call_fini(&call);
	return problem_r->precondition != NULL ? ERR_INVALID : ERR_NONE;
}

/* NULL if the sender may send this. */
static const char *why_refused(struct arrival *a, bool has_copy,
			       struct slice held)
{
	const struct itip_object *message = a->message, *copy = a->copy;

	if (message->organizer == NULL)
		return "the message has no organizer";
	if (has_copy && (copy->organizer != message->organizer ||
			 !slice_eq_nocase(copy->parts->comp->name,
					  message->parts->comp->name) ||
			 !slice_eq(vcomp_value(copy->parts->comp, "UID"),
				   vcomp_value(message->parts->comp, "UID"))))
		return "the stored object is not this organizer's";
	if (a->sender == &a->call.owner)
		return "the sender is the recipient";
	if (a->method == ITIP_REPLY)
		return message->role != ITIP_ORGANIZER
			       ? "the recipient is not the organizer"
			       : NULL;
	if (a->by_mail ? !itip_mail_open(&a->mail, held)
		       : a->sender != message->organizer)
		return "the sender is not the organizer";
	if (a->by_mail && a->method == ITIP_REQUEST)
		itip_join_teams(a->message);
	if (a->method == ITIP_REQUEST && message->role != ITIP_ATTENDEE)
		return "the recipient is not an attendee";
	return NULL;
}

/* ---- REPLY ---- */

/* False: a later reply has been applied. */
static bool note_stamp(const struct arrival *a, struct itip_attendee *attendee,
		       const struct itip_part *reply)
{
	struct slice stamp = vcomp_value(reply->comp, "DTSTAMP");
	int64_t sent_s, last_s;

	if (!vobject_parse_utc(stamp, &sent_s) ||
	    sent_s > a->call.context->now_s + VDAY)
		return true;
	if (vobject_parse_utc(vprop_param(attendee->prop, ITIP_REPLIED),
			      &last_s) &&
	    sent_s < last_s)
		return false;
	itip_set_attendee(attendee, ITIP_REPLIED, stamp);
	return true;
}

static struct slice request_status(const struct itip_part *reply)
{
	struct slice value = vcomp_value(reply->comp, "REQUEST-STATUS");
	struct slice code = slice_cut(&value, ';'), minor = code;
	uint64_t number;

	if (code.len <= 4 && slice_to_u64(slice_cut(&minor, '.'), 5, &number) &&
	    number >= 2 && slice_to_u64(minor, 99, &number))
		return code;
	return SLICE_LIT("2.0");
}

static bool record_answer(struct arrival *a, struct itip_part *part,
			  const struct itip_part *reply)
{
	const struct itip_attendee *given = itip_attendee(reply, a->sender);
	struct itip_attendee *stored = itip_attendee(part, a->sender);
	bool differs;

	if (given == NULL || stored == NULL ||
	    reply->sequence < itip_oldest_reply(part) ||
	    !vname_in(itip_answer_of(given), ANSWERS))
		return false;
	differs =
		!slice_eq_nocase(itip_answer_of(given), itip_answer_of(stored));
	if ((part->omitted && !differs) ||
	    (a->by_mail && !note_stamp(a, stored, reply)))
		return false;
	a->answer_differs |= differs;
	itip_copy_answer(stored, given);
	itip_set_attendee(stored, "RSVP", SLICE_NONE);
	itip_set_attendee(stored, "SCHEDULE-STATUS", request_status(reply));
	return true;
}

/* The sender may not know the overrides that the answers of others caused. */
static void answer_series(struct arrival *a)
{
	const struct itip_attendee *series =
		itip_attendee(a->copy->master, a->sender);
	struct slice old = series ? itip_answer_of(series) : SLICE_NONE;

	if (!record_answer(a, a->copy->master, a->message->master))
		return;
	ITIP_EACH_PART (a->copy, part) {
		const struct itip_attendee *one =
			itip_attendee(part, a->sender);

		if (one != NULL && part->time.start == part->key &&
		    !itip_part(a->message, part->key) &&
		    slice_eq_nocase(itip_answer_of(one), old))
			record_answer(a, part, a->message->master);
	}
}

static void apply_reply(struct arrival *a)
{
	answer_series(a);
	ITIP_EACH_PART (a->message, reply) {
		if (reply->key != ITIP_MASTER &&
		    itip_attendee(reply, a->sender))
			record_answer(a, itip_instance(a->copy, reply->key),
				      reply);
	}
	if (a->answer_differs)
		itip_refresh(a->copy, a->sender);
}

/* The sender's copy is cancelled if the meeting has no place for it. */
static void correct_sender(struct arrival *a)
{
	struct itip_draft draft = { .method = ITIP_CANCEL,
				    .object = a->message,
				    .alone = true };

	if (itip_send_view(a->copy, a->sender))
		return;
	ITIP_EACH_PART (a->message, part) {
		if (itip_attendee(part, a->sender) == NULL)
			continue;
		draft.choices[part->index] = ITIP_INCLUDE;
		draft.attendee = itip_attendee(part, a->sender);
	}
	if (draft.attendee != NULL && a->message->organizer_prop != NULL)
		(void)itip_send(&draft);
}

/* Has the sender answered to a version that the organizer never had? */
static bool is_ahead(const struct arrival *a)
{
	ITIP_EACH_PART (a->message, reply) {
		const struct itip_part *own = itip_part(a->copy, reply->key);

		own = own ? own : a->copy->master;
		if (own != NULL && reply->sequence > own->sequence)
			return true;
	}
	return false;
}

/* ---- CANCEL ---- */

static void apply_cancel(struct arrival *a)
{
	ITIP_EACH_PART (a->message, order) {
		struct itip_part *named = itip_instance(a->copy, order->key);
		const struct vprop *id =
			vcomp_prop(order->comp, "RECURRENCE-ID");
		struct slice range = id ? vprop_param(id, "RANGE") : SLICE_NONE;
		bool onward = id == NULL || VNAME_IS(range, "THISANDFUTURE");

		ITIP_EACH_PART (a->copy, part) {
			if (part->key == order->key ||
			    (onward && part->key > order->key))
				itip_set_cancelled(part);
		}
		for (struct vprop *p = named ? named->comp->props : NULL;
		     onward && p != NULL; p = p->next) {
			if (VNAME_IS(p->name, "RECURRENCE-ID"))
				itip_set_param(named, p, "RANGE", range);
		}
	}
}

/* ---- REQUEST: the message becomes the new copy ---- */

static void keep_personal(struct itip_part *part, const struct itip_part *was)
{
	struct itip_call *call = part->object->call;
	struct slice class = vcomp_value(was->comp, "CLASS");
	const char *names = class.len > 0 && !VNAME_IS(class, "PUBLIC") ? KEPT
				    " CLASS"
									: KEPT;

	if (part->omitted && itip_digest(part->comp, names, false) ==
				     itip_digest(was->comp, names, false))
		return;
	itip_remove(part->comp, names);
	itip_copy(call, part->comp, was->comp, names);
	part->omitted = false;
}

/*
 * Only the owner gives the owner's answer, but COPY and import can put any into
 * the organizer's event. An owner who has no copy may have declined by DELETE.
 */
static void reset_answer(struct arrival *a, struct itip_attendee *own,
			 bool has_copy)
{
	struct slice answer = itip_answer_of(own);

	if (slice_eq_nocase(answer, ITIP_UNANSWERED) ||
	    (!has_copy && VNAME_IS(answer, "DECLINED")))
		return;
	itip_set_attendee(own, "PARTSTAT", ITIP_UNANSWERED);
	itip_set_attendee(own, "RSVP", SLICE_LIT("TRUE"));
	a->answer_differs = true;
}

/*
 * The line with the owner's answer. An alias may have become a team since, or
 * have come to the owner with the answer of its former user.
 */
static const struct itip_attendee *
answered_line(const struct itip_part *was, const struct itip_attendee *own)
{
	const struct itip_attendee *first = itip_attendee(was, own->person);
	const struct itip_attendee *line;

	for (line = first; line != NULL; line = line->twin)
		if (slice_eq_nocase(itip_answer_of(line), itip_answer_of(own)))
			return line;
	if (first != NULL || was == NULL)
		return first;
	for (line = was->attendees; line != NULL; line = line->next)
		if (itip_member_address(line->person, own->person->party.user)
			    .len > 0)
			break;
	return line;
}

/*
 * A colleague resets the answers when a meeting moves. So a series that is
 * still declined has only regained dates that the owner had deleted from it.
 */
static bool stays_declined(const struct arrival *a,
			   const struct itip_attendee *own,
			   const struct itip_attendee *old)
{
	return !a->by_mail && VNAME_IS(itip_answer_of(own), "DECLINED") &&
	       VNAME_IS(itip_answer_of(old), "DECLINED");
}

/* Takes over what belongs to the owner. */
static void keep_own(struct arrival *a, struct itip_part *part)
{
	const struct itip_part *was = itip_instance(a->copy, part->key);
	struct itip_attendee *own = itip_attendee(part, &a->call.owner);
	const struct itip_attendee *old = own ? answered_line(was, own) : NULL;
	bool is_derived = part->omitted;

	if (was != NULL || a->copy->parts != NULL)
		keep_personal(part, was               ? was
				    : a->copy->master ? a->copy->master
						      : a->copy->parts);
	if (own == NULL)
		return;
	if (old != NULL &&
	    (stays_declined(a, own, old) || !itip_is_rescheduled(was, part))) {
		a->answer_differs |= !slice_eq_nocase(itip_answer_of(own),
						      itip_answer_of(old));
		itip_copy_answer(own, old);
	} else if (was == NULL && a->message->master != NULL &&
		   itip_excludes(a->copy, part->key) &&
		   VNAME_IS(itip_answer_of(own), "DECLINED")) {
		itip_add_line(&a->call, a->message->master->comp,
			      itip_exdate(part));
		part->omitted = true;
	} else if (a->by_mail && !part->omitted) {
		itip_set_attendee(own, "PARTSTAT", ITIP_UNANSWERED);
	} else if (!is_derived) {
		reset_answer(a, own, old != NULL);
	}
}

/* An update may drop the mark, or the master, that hides a part from sharees.
 */
static void keep_private(struct arrival *a)
{
	bool loses_master = !a->message->master && a->copy->master &&
			    vobject_is_private(a->copy->master->comp);

	ITIP_EACH_PART (a->message, part) {
		const struct itip_part *was = itip_part(a->copy, part->key);
		bool was_private =
			was && !was->omitted && vobject_is_private(was->comp);

		if (!(loses_master || was_private) ||
		    vobject_is_private(part->comp))
			continue;
		itip_remove(part->comp, "CLASS");
		itip_add_line(&a->call, part->comp, SLICE_LIT("CLASS:PRIVATE"));
		part->omitted &= !was_private;
	}
}

static void apply_request(struct arrival *a)
{
	struct itip_object *message = a->message;

	message->edited = true;
	if (message->master != NULL)
		keep_own(a, message->master);
	itip_align(message, a->copy);
	ITIP_EACH_PART (message, part) {
		if (part != message->master)
			keep_own(a, part);
	}
	itip_set_organizer(message, "SCHEDULE-FORCE-SEND", SLICE_NONE);
	if (a->copy->root != NULL) {
		keep_private(a);
		itip_copy(&a->call, message->root, a->copy->root, "X-*");
		itip_set_organizer(
			message, "SCHEDULE-AGENT",
			vprop_param(a->copy->organizer_prop, "SCHEDULE-AGENT"));
	}
	/* The organizer has another answer: a reply may have crossed this. */
	if (!a->by_mail && a->answer_differs &&
	    (a->copy->root == NULL || itip_by_server(a->copy->organizer_prop)))
		itip_reply_all(message);
}

/* ---- any message ---- */

/* Returns the object that has the result. */
static struct itip_object *apply_mail(struct arrival *a, bool refresh)
{
	struct itip_object *merged = NULL;
	bool is_noted = false;

	if (a->method == ITIP_CANCEL)
		is_noted = itip_mail_cancel(&a->mail);
	else if (!refresh)
		merged = itip_mail_request(&a->mail);
	if (merged != NULL && merged->root != NULL) {
		a->message = merged;
		apply_request(a);
	} else {
		merged = a->copy;
		itip_apply_cancellations(merged);
		merged->edited |= is_noted;
	}
	if (merged->edited && merged->root != NULL)
		(void)itip_record_write(&a->call.record, merged->root);
	return merged;
}

static void apply(struct arrival *a, bool refresh, struct slice copy,
		  struct itip_applied *applied)
{
	const struct itip_object *result = a->copy;
	struct vobject_summary summary;

	if (a->method == ITIP_REPLY) {
		apply_reply(a);
		if (refresh && !a->by_mail)
			correct_sender(a);
		else if (!a->by_mail && is_ahead(a))
			(void)itip_send_view(a->copy, a->sender);
	} else if (a->by_mail) {
		result = apply_mail(a, refresh);
	} else if (a->method == ITIP_CANCEL) {
		apply_cancel(a);
	} else if (refresh) {
		itip_copy_answers(a->copy, a->message);
	} else {
		apply_request(a);
		result = a->message;
	}
	if (itip_failed(&a->call))
		return;
	if (result->edited && result->root == NULL) {
		applied->outcome = ITIP_HELD;
		applied->text =
			itip_record_held(&a->mail.held, a->call.context->arena);
		return;
	}
	applied->text = result->edited ? itip_write(result) : copy;
	if (!result->edited) {
		applied->outcome = ITIP_IGNORED;
		applied->why = "it is outdated, or changes nothing";
	} else if (vobject_check_calendar(applied->text, &summary,
					  &a->call.problem)) {
		return;
	} else {
		applied->outcome =
			a->method == ITIP_REPLY || (refresh && !a->by_mail)
				? ITIP_ANSWERED
				: ITIP_CHANGED;
	}
	applied->messages = a->call.messages;
	applied->count = a->call.message_count;
}

void itip_apply(const struct itip_context *context,
		const struct itip_message *message, struct slice copy,
		struct slice held, struct itip_applied *applied_r)
{
	struct vobject_summary summary;
	struct arrival a = { 0 };
	struct slice text;

	*applied_r = (struct itip_applied){ .outcome = ITIP_REFUSED };
	itip_call_init(&a.call, context);
	a.sender = itip_person(&a.call, message->from);
	a.by_mail = a.sender->party.user == 0;
	text = a.by_mail ? message->text
			 : itip_text_for(message, &a.call.arena);
	text = as_resource(&a.call, text, &a.method, &summary);
	a.copy = itip_load(&a.call, copy, NULL);
	a.message = itip_load(&a.call, text, a.copy);
	/* Outlook omits ORGANIZER from replies. */
	if (a.method == ITIP_REPLY && a.message->parts &&
	    !a.message->organizer) {
		a.message->organizer = &a.call.owner;
		a.message->role = ITIP_ORGANIZER;
	}
	a.mail = (struct itip_mail){
		.message = a.message,
		.copy = a.copy,
		.sender = itip_address(&a.call.arena, message->from),
	};
	applied_r->why = why_refused(&a, copy.len > 0, held);
	if (applied_r->why == NULL)
		apply(&a, message->refresh, copy, applied_r);
	applied_r->has_forgotten =
		a.call.record.has_forgotten || a.mail.held.has_forgotten;
	if (itip_failed(&a.call))
		applied_r->why =
			arena_printf(context->arena, "%s", a.call.problem.text);
	itip_call_fini(&a.call);
}
