/*
 * What the owner of a calendar does with a scheduling object (itip.h).
 */
#include "vobject/itip/itip_object.h"

/* The name may be folded, so line ends and blanks are passed over. */
bool itip_may_schedule(struct slice text)
{
	static const char name[] = "organizer";
	size_t matched = 0;

	for (size_t i = 0; i < text.len && name[matched] != '\0'; i++) {
		int c = text.data[i] | 0x20;

		if (matched == 0 && c != name[0])
			continue;
		if (text.data[i] > ' ')
			matched =
				c == name[matched] ? matched + 1 : c == name[0];
	}
	return name[matched] == '\0';
}

static bool is_history(struct itip_object *object)
{
	struct vobject_range recent = {
		object->call->context->now_s - ITIP_HISTORY_DAYS * VDAY,
		VOBJECT_TIME_MAX,
	};
	struct vcal *cal = &object->cal;
	struct vwork saved = cal->work;
	bool past = !cal->endless && !cal->other_scale;

	for (const struct vitem *i = cal->items; past && i; i = i->next)
		past = i->kind == VOBJECT_EVENT &&
		       !vcal_occurs(cal, i, recent) && cal->work.left >= 0;
	cal->work = saved;
	return past;
}

static struct itip_object *load_meeting(struct itip_call *call,
					struct slice text)
{
	return itip_load(call, itip_may_schedule(text) ? text : SLICE_NONE,
			 NULL);
}

static void check_size(const struct itip_object *object)
{
	if (object->role == ITIP_ORGANIZER &&
	    itip_count_attendees(object) > ITIP_ATTENDEES_MAX)
		vproblem(&object->call->problem, "max-attendees-per-instance",
			 0, "more than %d attendees", ITIP_ATTENDEES_MAX);
}

/* A client cannot change the record, and need not keep it. */
static void load_record(struct itip_call *call,
			const struct itip_change *change,
			const struct itip_object *before)
{
	struct itip_record held = { .arena = &call->arena };
	const struct itip_entry *mailed;

	itip_record_read(&call->record, before->root);
	itip_record_read_held(&held, change->held);
	mailed = itip_record_find(&held, ITIP_MAILED, ITIP_MASTER);
	if (mailed != NULL)
		(void)itip_record_note(&call->record, *mailed);
	mailed = itip_record_find(&call->record, ITIP_MAILED, ITIP_MASTER);
	if (mailed != NULL)
		call->mailed = mailed->version;
}

static enum err finish(struct itip_call *call, const struct itip_object *object,
		       struct slice text, struct itip_plan *plan_r,
		       struct vobject_problem *problem_r)
{
	enum err err = itip_failed(call) ? ERR_INVALID : ERR_NONE;

	*problem_r = call->problem;
	*plan_r = (struct itip_plan){ .role = object->role, .text = text };
	if (!err) {
		plan_r->text = object->edited ? itip_write(object) : text;
		plan_r->messages = call->messages;
		plan_r->count = call->message_count;
		plan_r->has_forgotten = call->record.has_forgotten;
		if (text.len == 0)
			plan_r->held = itip_record_held(&call->record,
							call->context->arena);
	}
	itip_call_fini(call);
	return err;
}

/* The owner's role ends: the object is deleted, or becomes another's. */
static void leave(struct itip_object *before, const struct itip_object *after,
		  bool no_reply)
{
	struct itip_object *none = itip_load(before->call, SLICE_NONE, NULL);
	bool is_taken_over = after->organizer != NULL &&
			     after->organizer != before->organizer;

	if (before->role == ITIP_ORGANIZER)
		itip_organizer_change(before, none, false);
	if (before->role != ITIP_ATTENDEE)
		return;
	if (!is_taken_over && !no_reply)
		itip_attendee_change(before, none, false);
	else if (is_taken_over && before->organizer->party.user != 0)
		vproblem(&before->call->problem, ITIP_NOT_FOR_ATTENDEES,
			 after->organizer_prop->line,
			 "an attendee cannot change the organizer");
}

/* The deletion may have sent a CANCEL, with the next SEQUENCE. */
static void announce(struct itip_object *object)
{
	struct itip_call *call = object->call;
	uint64_t least = itip_highest_sequence(object) + 2;

	call->has_returned = true;
	call->is_history = is_history(object);
	if (object->role == ITIP_ATTENDEE)
		itip_reply_anew(object);
	if (object->role != ITIP_ORGANIZER)
		return;
	if (call->mailed.sequence < least && least < INT32_MAX)
		call->mailed.sequence = least;
	itip_organizer_change(itip_load(call, SLICE_NONE, NULL), object, false);
	itip_write_rolls(object);
	object->edited |= itip_record_write(&call->record, object->root);
}

enum err itip_plan(const struct itip_context *context,
		   const struct itip_change *change, struct itip_plan *plan_r,
		   struct vobject_problem *problem_r)
{
	struct itip_object *before, *after;
	struct itip_call call;

	itip_call_init(&call, context);
	before = load_meeting(&call, change->before);
	check_size(before);
	/* Such an object was imported, and has never invited anyone. */
	if (itip_failed(&call)) {
		itip_call_fini(&call);
		itip_call_init(&call, context);
		before = itip_load(&call, SLICE_NONE, NULL);
	}
	load_record(&call, change, before);
	if (change->has_returned) {
		announce(before);
		return finish(&call, before, change->after, plan_r, problem_r);
	}
	after = itip_understand(change, before,
				load_meeting(&call, change->after));
	check_size(after);
	if (after->role == ITIP_ORGANIZER && change->attendees_max > 0 &&
	    itip_count_listed(after) > change->attendees_max &&
	    (before->role != ITIP_ORGANIZER ||
	     itip_count_listed(after) > itip_count_listed(before)))
		vproblem(&call.problem, "max-attendees-per-instance", 0,
			 "more than %u attendees (dav.max_attendees)",
			 change->attendees_max);
	if (before->role == ITIP_ORGANIZER)
		itip_add_former_members(before);
	call.is_history = is_history(before) && is_history(after);
	if (before->role != after->role ||
	    before->organizer != after->organizer) {
		leave(before, after, change->no_reply);
		before = itip_load(&call, SLICE_NONE, NULL);
	}
	if (after->role == ITIP_ORGANIZER) {
		itip_organizer_change(before, after, change->merge);
		itip_write_rolls(after);
	}
	if (after->role == ITIP_ATTENDEE) {
		itip_note_skipped(before, after);
		itip_attendee_change(before, after, change->merge);
	}
	if (after->role != ITIP_NO_ROLE)
		after->edited |= itip_record_write(&call.record, after->root);
	return finish(&call, after, change->after, plan_r, problem_r);
}

enum err itip_answer(const struct itip_context *context, struct slice copy,
		     bool accepts, struct slice collisions,
		     struct itip_plan *plan_r,
		     struct vobject_problem *problem_r)
{
	struct itip_object *object;
	struct itip_call call;

	itip_call_init(&call, context);
	object = itip_load(&call, copy, NULL);
	if (object->role == ITIP_ATTENDEE)
		itip_answer_all(object, accepts, collisions);
	if (object->edited)
		itip_reply_all(object);
	/* A booking takes the room, so free-busy must show it. */
	ITIP_EACH_PART (object, part) {
		object->edited |= vcomp_prop(part->comp, "TRANSP") != NULL;
		itip_remove(part->comp, "TRANSP");
	}
	return finish(&call, object, copy, plan_r, problem_r);
}

static bool is_under_way(const struct vprop *prop)
{
	return slice_has_prefix(vprop_param(prop, "SCHEDULE-STATUS"),
				SLICE_LIT("1."));
}

/* A team shows the first failure of a member. */
static void set_team_status(struct itip_part *part, uint64_t user,
			    const char *status)
{
	for (struct itip_attendee *a = part->attendees; a; a = a->next) {
		const struct itip_party *team = &a->person->party;

		if (team->members.len > 0 && is_under_way(a->prop) &&
		    (status[0] != '1' || team->has_all_members) &&
		    itip_member_address(a->person, user).len > 0)
			itip_set_attendee(a, "SCHEDULE-STATUS",
					  slice_str(status));
	}
}

static void set_status(struct itip_object *object, bool has_teams,
		       const struct itip_status *result)
{
	struct itip_person *person = itip_person(object->call, result->address);

	if (person == NULL)
		return;
	if (person == object->organizer && is_under_way(object->organizer_prop))
		itip_note_status(object, person, result->status);
	ITIP_EACH_PART (object, part) {
		struct itip_attendee *attendee = itip_attendee(part, person);

		if (attendee != NULL && is_under_way(attendee->prop))
			itip_set_attendee(attendee, "SCHEDULE-STATUS",
					  slice_str(result->status));
		if (has_teams)
			set_team_status(part, person->party.user,
					result->status);
	}
}

struct slice itip_set_status(const struct itip_context *context,
			     struct slice copy,
			     const struct itip_status *statuses, size_t count)
{
	struct itip_object *object;
	struct itip_call call;
	bool has_teams = false;

	itip_call_init(&call, context);
	object = itip_load(&call, copy, NULL);
	for (const struct itip_person *p = &call.owner; p; p = p->next)
		has_teams |= p->party.members.len > 0;
	for (size_t i = 0; i < count; i++)
		set_status(object, has_teams && object->role == ITIP_ORGANIZER,
			   &statuses[i]);
	if (object->edited)
		copy = itip_write(object);
	itip_call_fini(&call);
	return copy;
}

static void mark_attendees(struct itip_object *object)
{
	ITIP_EACH_PART (object, part) {
		for (struct itip_attendee *a = part->attendees; a;
		     a = a->next) {
			if (a->by_server && a->person != object->organizer)
				itip_set_attendee(a, "SCHEDULE-STATUS",
						  SLICE_LIT(ITIP_NO_PRIVILEGE));
		}
	}
}

struct slice itip_mark_unsent(const struct itip_context *context,
			      struct slice text, uint64_t writer,
			      bool is_duplicate)
{
	struct itip_object *object;
	struct itip_call call;

	if ((writer == context->owner && !is_duplicate) ||
	    !itip_may_schedule(text))
		return text;
	itip_call_init(&call, context);
	object = itip_load(&call, text, NULL);
	if (object->role == ITIP_ORGANIZER
		    ? is_duplicate
		    : object->organizer &&
			      object->organizer->party.user == writer)
		mark_attendees(object);
	else if (is_duplicate && object->role == ITIP_ATTENDEE &&
		 itip_by_server(object->organizer_prop))
		itip_note_status(object, object->organizer, ITIP_NO_PRIVILEGE);
	if (object->edited && !itip_failed(&call))
		text = itip_write(object);
	itip_call_fini(&call);
	return text;
}

bool itip_has_role(const struct itip_context *context, struct slice text)
{
	struct itip_call call;
	bool has_role;

	itip_call_init(&call, context);
	has_role = itip_load(&call, text, NULL)->role != ITIP_NO_ROLE;
	itip_call_fini(&call);
	return has_role;
}

/* If another user is the organizer, the owner was an attendee. */
struct slice itip_mark_orphan(const struct itip_context *context,
			      struct slice text)
{
	struct itip_object *object;
	struct itip_call call;

	itip_call_init(&call, context);
	object = itip_load(&call, text, NULL);
	if (object->organizer && object->organizer->party.user != 0)
		itip_note_status(object, object->organizer, ITIP_NO_PRIVILEGE);
	else if (object->organizer)
		mark_attendees(object);
	if (object->edited && !itip_failed(&call))
		text = itip_write(object);
	itip_call_fini(&call);
	return text;
}

/* ---- availability ---- */

static bool is_owner(const struct itip_context *context, struct slice uri)
{
	struct arena arena = { 0 };
	struct itip_party party =
		context->look_up(context->arg, itip_address(&arena, uri));

	arena_fini(&arena);
	return party.user != 0 && party.user == context->owner;
}

enum itip_busy itip_busy_in(const struct itip_context *context,
			    const struct vcomp *event)
{
	struct slice status = vcomp_value(event, "STATUS");
	struct slice organizer = vcomp_value(event, "ORGANIZER");
	unsigned tried = 0;

	if (VNAME_IS(vcomp_value(event, "TRANSP"), "TRANSPARENT") ||
	    VNAME_IS(status, "CANCELLED"))
		return ITIP_FREE;
	for (const struct vprop *p = event->props;
	     context != NULL && p != NULL && tried < ITIP_ATTENDEES_MAX;
	     p = p->next) {
		struct slice answer = vprop_param(p, "PARTSTAT");

		if (!VNAME_IS(p->name, "ATTENDEE") ||
		    VNAME_IS(answer, "ACCEPTED"))
			continue;
		tried++;
		if (!is_owner(context, p->value))
			continue;
		if (vname_in(answer, "DECLINED DELEGATED"))
			return ITIP_FREE;
		if (organizer.len > 0 && !is_owner(context, organizer))
			return ITIP_BUSY_TENTATIVE;
		break;
	}
	return VNAME_IS(status, "TENTATIVE") ? ITIP_BUSY_TENTATIVE : ITIP_BUSY;
}

enum itip_busy itip_busy_of(const struct itip_context *context,
			    struct slice text)
{
	struct vobject_problem problem = { 0 };
	struct arena arena = { 0 };
	const struct vcomp *root =
		vcomp_parse(&arena, text, VCAL_INVALID, &problem);
	enum itip_busy busy = root != NULL ? ITIP_FREE : ITIP_BUSY_UNKNOWN;
	unsigned events = 0;

	for (const struct vcomp *c = root != NULL ? root->comps : NULL;
	     c != NULL && busy != ITIP_BUSY_UNKNOWN; c = c->next) {
		if (VNAME_IS(c->name, "VEVENT") && events++ == 0)
			busy = itip_busy_in(context, c);
		else if (vname_in(c->name, "VEVENT VFREEBUSY"))
			busy = ITIP_BUSY_UNKNOWN;
	}
	arena_fini(&arena);
	return busy;
}
