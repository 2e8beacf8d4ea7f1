/*
 * Repairs what clients upload, where it has only one meaning (itip_object.h).
 */
#include <stdlib.h>

#include "base/compare.h"
#include "vobject/imip.h"
#include "vobject/itip/itip_object.h"

/* Dates that an attendee declines by ending a series; each is an override. */
#define REST_MAX 100

/* If there are more, the series is declined, and these are the overrides. */
#define KEPT_MAX 500
#define KEPT_BYTES_MAX (4UL << 20)

#define DECLINED SLICE_LIT("DECLINED")
#define RULES "RRULE RDATE EXRULE"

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
	struct buf keys; /* int64_t */
	size_t count;
};

static bool note_date(void *arg, const struct vinstance *instance)
{
	struct dates *dates = arg;
	int64_t key = vcal_utc(dates->cal, instance->start);

	buf_add(&dates->keys, &key, sizeof(key));
	dates->count++;
	return true;
}

static int64_t key_at(const struct dates *dates, size_t at)
{
	int64_t key;

	memcpy(&key, dates->keys.data + at * sizeof(key), sizeof(key));
	return key;
}

/* Those of the master before `end`, in order. False: they cannot be listed. */
static bool list_dates(struct itip_object *object, int64_t end,
		       struct dates *dates)
{
	const struct vobject_range all = { VOBJECT_TIME_MIN, end };
	struct vcal *cal = &object->cal;
	struct vwork saved = cal->work;
	bool is_whole;

	dates->cal = cal;
	is_whole = (!cal->endless || end < VOBJECT_TIME_MAX) &&
		   !cal->other_scale &&
		   vcal_walk(cal, cal->master, all, note_date, dates) &&
		   cal->work.left >= 0;
	cal->work = saved;
	if (dates->count > 0)
		qsort(dates->keys.data, dates->count, sizeof(int64_t),
		      compare_i64);
	return is_whole;
}

static void exclude_date(struct itip_object *object, int64_t key)
{
	struct itip_part *part = itip_instance(object, key);

	if (part != NULL)
		itip_exclude(part);
}

/* False: there are too many, and nothing is done. */
static bool exclude_others(struct itip_object *whole, const struct dates *kept)
{
	struct dates all = { 0 };
	bool are_few = list_dates(whole, VOBJECT_TIME_MAX, &all) &&
		       all.count <= kept->count + REST_MAX;

	for (size_t i = 0; are_few && i < all.count; i++)
		if (!itip_has_key(&kept->keys, sizeof(int64_t),
				  key_at(&all, i)))
			exclude_date(whole, key_at(&all, i));
	buf_fini(&all.keys);
	return are_few;
}

static void set_own_answer(struct itip_part *part, struct slice answer)
{
	itip_set_attendee(itip_attendee(part, &part->object->call->owner),
			  "PARTSTAT", answer);
}

/*
 * Few clients know RANGE=THISANDFUTURE. So the series gets the answer, and each
 * date that is `kept` has the former one. False: there are too many of those.
 */
static bool answer_series(struct itip_object *whole, const struct dates *kept,
			  struct slice answer)
{
	size_t bytes = 0;

	if (slice_eq_nocase(own_answer(whole->master), answer))
		return true;
	for (const struct vprop *p = whole->master->comp->props; p; p = p->next)
		bytes += p->text.len;
	if (kept->count > KEPT_MAX || kept->count * bytes > KEPT_BYTES_MAX ||
	    own_answer(whole->master).len == 0)
		return false;
	for (size_t i = 0; i < kept->count; i++) {
		struct itip_part *part = itip_instance(whole, key_at(kept, i));

		if (part != NULL)
			part->omitted = false;
	}
	set_own_answer(whole->master, answer);
	return true;
}

/* An override that the client has dropped may have had another time. */
static bool decline_series(struct itip_object *before,
			   struct itip_object *after, struct itip_object *whole,
			   const struct dates *kept)
{
	if (!answer_series(whole, kept, DECLINED))
		return false;
	ITIP_EACH_PART (before, was) {
		if (!was->omitted && itip_instance(after, was->key) == NULL)
			exclude_date(whole, was->key);
	}
	return true;
}

static void refuse_dates(const struct itip_object *after)
{
	vproblem(&after->call->problem, ITIP_NOT_FOR_ATTENDEES,
		 after->master->comp->line,
		 "the organizer cannot be told of so many dates; answer or "
		 "delete the whole series");
}

/* The client has applied a message; a colleague's come by the server. */
static bool is_update(const struct itip_object *before,
		      const struct itip_object *after)
{
	return itip_highest_sequence(after) > itip_highest_sequence(before) &&
	       (after->organizer->party.user == 0 ||
		itip_digest(before->master->comp, "SUMMARY", false) !=
			itip_digest(after->master->comp, "SUMMARY", false));
}

/*
 * Clients delete "this and all later dates" by ending the organizer's rule. The
 * rule comes back, and what it has lost is declined.
 */
static struct itip_object *restore_rules(struct itip_object *before,
					 struct itip_object *after)
{
	struct dates kept = { 0 };
	struct itip_object *whole;
	bool is_told;

	if (before->master == NULL || after->master == NULL ||
	    itip_digest(before->master->comp, RULES, false) ==
		    itip_digest(after->master->comp, RULES, false) ||
	    is_update(before, after) ||
	    itip_is_rescheduled(before->master, after->master))
		return after;
	whole = itip_reload(after);
	if (whole->master == NULL)
		return after;
	itip_remove(whole->master->comp, RULES);
	itip_copy(after->call, whole->master->comp, before->master->comp,
		  RULES);
	whole = itip_reload(whole);
	if (whole->master == NULL ||
	    itip_recurrence(whole->master) == itip_recurrence(after->master))
		return after;
	if (list_dates(after, VOBJECT_TIME_MAX, &kept))
		is_told = exclude_others(whole, &kept) ||
			  decline_series(before, after, whole, &kept);
	else /* only another spelling of the rule needs no message */
		is_told = !after->cal.other_scale &&
			  !itip_is_rescheduled(after->master, whole->master);
	buf_fini(&kept.keys);
	if (!is_told)
		refuse_dates(after);
	return itip_reload(whole);
}

static struct vprop *onward_id(const struct itip_part *part)
{
	for (struct vprop *p = part ? part->comp->props : NULL; p; p = p->next)
		if (VNAME_IS(p->name, "RECURRENCE-ID") &&
		    VNAME_IS(vprop_param(p, "RANGE"), "THISANDFUTURE"))
			return p;
	return NULL;
}

/* The first override with a RANGE of the attendee's own, or NULL. */
static struct itip_part *first_onward(struct itip_object *before,
				      const struct itip_object *after)
{
	struct itip_part *first = NULL;

	ITIP_EACH_PART (after, part) {
		const struct itip_part *was =
			onward_id(part) ? itip_instance(before, part->key)
					: NULL;

		if (was != NULL && !onward_id(was) && !was->cancelled &&
		    part->sequence <= was->sequence &&
		    (first == NULL || part->key < first->key))
			first = part;
	}
	return first;
}

/* An answer to "this and all later dates" becomes one to the series. */
static struct itip_object *spread_onward(struct itip_object *before,
					 struct itip_object *after)
{
	struct itip_part *from =
		after->master ? first_onward(before, after) : NULL;
	struct dates kept = { 0 };
	struct slice answer;
	bool is_told;

	if (from == NULL || own_answer(from).len == 0)
		return after;
	answer = from->cancelled ? DECLINED : own_answer(from);
	itip_set_param(from, onward_id(from), "RANGE", SLICE_NONE);
	ITIP_EACH_PART (after, part) {
		if (!part->omitted && part->key > from->key && !onward_id(part))
			set_own_answer(part, answer);
	}
	is_told = list_dates(after, from->key, &kept) &&
		  answer_series(after, &kept, answer) &&
		  first_onward(before, after) == NULL;
	buf_fini(&kept.keys);
	if (!is_told)
		refuse_dates(after);
	return itip_reload(after);
}

/* Only the organizer can cancel a meeting, and a colleague's has not. */
static void decline_cancelled(const struct itip_object *before,
			      struct itip_object *after)
{
	struct itip_part *master = after->master;

	if (master == NULL || !master->cancelled || before->master == NULL ||
	    before->master->cancelled || after->organizer->party.user == 0 ||
	    master->sequence > before->master->sequence)
		return;
	itip_remove(master->comp, "STATUS");
	itip_copy(after->call, master->comp, before->master->comp, "STATUS");
	master->cancelled = false;
	after->edited = true;
	ITIP_EACH_PART (after, part) {
		if (!part->omitted)
			set_own_answer(part, DECLINED);
	}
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
		after = restore_rules(before, restore_instances(before, after));
		decline_cancelled(before, after);
		return exclude_cancelled(before, spread_onward(before, after));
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
