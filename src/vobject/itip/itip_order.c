/*
 * Merges mail into an attendee's copy (itip_object.h).
 *
 * The record has the version of each part and of each cancellation. The newest
 * of each wins, so the result does not depend on the order of arrival. An
 * override without an entry is the owner's, or stands for a cancellation; it
 * has the version of its series.
 */
#include "base/compare.h"
#include "base/digest.h"
#include "vobject/imip.h"
#include "vobject/itip/itip_object.h"

static struct itip_record *record_of(const struct itip_mail *mail)
{
	return &mail->message->call->record;
}

static struct itip_entry *requested(const struct itip_record *record,
				    int64_t key)
{
	return itip_record_find(record, ITIP_REQUESTED, key);
}

static bool is_cancellation(const struct itip_entry *entry)
{
	return entry->fact == ITIP_CANCELLED || entry->fact == ITIP_CUT_OFF;
}

/* The digest of the group that the owner's line names, or 0. */
static uint64_t group_of(const struct itip_part *part)
{
	struct itip_call *call = part->object->call;
	const struct itip_attendee *own = itip_attendee(part, &call->owner);
	struct slice group =
		own ? vprop_param(own->prop, "MEMBER") : SLICE_NONE;

	if (group.len == 0)
		return 0;
	group = slice_first(group, slice_find(group, '"'));
	return xxh3(itip_address(&call->arena, group));
}

static struct itip_entry entry_for(const struct itip_mail *mail,
				   enum itip_fact fact,
				   const struct itip_part *part)
{
	return (struct itip_entry){
		.fact = fact,
		.key = part->key,
		.version = { part->sequence, mail->stamp_s },
		.sender = mail->author,
		.group = fact == ITIP_REQUESTED ? group_of(part) : 0,
	};
}

/* ---- the record, and who may add to it ---- */

/* Mail without a usable DTSTAMP is ordered by its arrival. */
static int64_t stamp_of(const struct itip_object *message)
{
	int64_t now_s = message->call->context->now_s;
	int64_t latest_s = 0;
	int64_t stamp_s;

	ITIP_EACH_PART (message, part) {
		if (vobject_parse_utc(vcomp_value(part->comp, "DTSTAMP"),
				      &stamp_s))
			latest_s = max_i64(latest_s, stamp_s);
	}
	return latest_s > 0 && latest_s <= now_s + VDAY ? latest_s : now_s;
}

/* The copy may be older than its record, or a client has applied an update. */
static void complete_record(const struct itip_mail *mail)
{
	struct itip_record *record = record_of(mail);
	const struct itip_part *master = mail->copy->master;
	bool has_cancellations = false;

	ITIP_EACH_ENTRY (record, entry)
		has_cancellations |= is_cancellation(entry);
	ITIP_EACH_PART (mail->copy, part) {
		struct itip_entry *known = requested(record, part->key);
		struct itip_entry entry = entry_for(mail, ITIP_REQUESTED, part);

		if (part->cancelled && has_cancellations)
			continue;
		if (known ? known->version.sequence == part->sequence
			  : master != NULL && part != master &&
				    !part->cancelled &&
				    part->sequence == master->sequence)
			continue;
		itip_record_forget(record, known);
		entry.version.stamp_s = 0;
		(void)itip_record_note(record, entry);
	}
}

/* What another sender has said in the organizer's name binds nobody. */
static void take_over(struct itip_mail *mail, struct slice organizer)
{
	struct itip_record *record = record_of(mail);

	ITIP_EACH_ENTRY (record, entry) {
		if (entry->sender.len > 0)
			itip_record_forget(record, entry);
	}
	ITIP_EACH_PART (mail->copy, part)
		itip_set_sequence(part, 0);
	itip_set_organizer(mail->copy, "SENT-BY", SLICE_NONE);
	mail->author = organizer;
}

/*
 * Google's shared calendars and booking services name an organizer who is not
 * the sender. The sender of the invitation then speaks for the meeting, until
 * the organizer does.
 */
static bool choose_author(struct itip_mail *mail, struct slice organizer)
{
	const struct itip_party *party = &mail->message->organizer->party;
	struct itip_call *call = mail->message->call;
	const struct itip_object *copy = mail->copy;

	mail->author = copy->parts != NULL ? organizer : mail->sender;
	ITIP_EACH_ENTRY (&mail->held, entry) {
		if (entry->fact == ITIP_REQUESTED &&
		    slice_eq(entry->sender, organizer))
			mail->author = organizer;
	}
	ITIP_EACH_ENTRY (&call->record, entry) {
		if (entry->fact == ITIP_REQUESTED && entry->sender.len > 0)
			mail->author = entry->sender;
	}
	if (slice_eq(mail->sender, organizer)) {
		if (!slice_eq(mail->author, organizer))
			take_over(mail, organizer);
		return true;
	}
	if (party->user != 0 || party->is_hosted || !imip_is_address(organizer))
		return false;
	return slice_eq(mail->sender, mail->author) ||
	       (slice_eq(mail->author, organizer) && copy->parts != NULL &&
		slice_eq(mail->sender,
			 itip_address(&call->arena,
				      vprop_param(copy->organizer_prop,
						  "SENT-BY"))));
}

bool itip_mail_open(struct itip_mail *mail, struct slice held)
{
	struct itip_call *call = mail->message->call;
	struct slice organizer = itip_address(
		&call->arena, mail->message->organizer_prop->value);

	mail->stamp_s = stamp_of(mail->message);
	mail->held.arena = &call->arena;
	itip_record_read_held(&mail->held, held);
	itip_record_read(&call->record, mail->copy->root);
	if (!choose_author(mail, organizer))
		return false;
	complete_record(mail);
	ITIP_EACH_ENTRY (&mail->held, entry) {
		struct itip_entry taken = *entry;
		bool counts = slice_eq(entry->sender, organizer) ||
			      slice_eq(entry->sender, mail->author);

		taken.sender = counts ? mail->author : SLICE_NONE;
		if (entry->fact == ITIP_MAILED ||
		    (counts &&
		     (is_cancellation(entry) || mail->copy->parts == NULL)))
			(void)itip_record_note(&call->record, taken);
	}
	return true;
}

/* ---- CANCEL ---- */

static const struct itip_entry *invitation_at(const struct itip_record *record,
					      int64_t key)
{
	const struct itip_entry *known = requested(record, key);

	return known != NULL ? known : requested(record, ITIP_MASTER);
}

static struct itip_version version_at(const struct itip_record *record,
				      int64_t key)
{
	const struct itip_entry *known = invitation_at(record, key);

	return known ? known->version : (struct itip_version){ 0, 0 };
}

static bool has_owner(const struct itip_call *call,
		      const struct itip_person *team)
{
	return itip_member_address(team, call->context->owner).len > 0;
}

/*
 * Nothing marks a mailing list in an event that a client has stored. Such an
 * event lacks the owner, or the client has appended the owner's answer.
 */
static bool may_be_list(const struct itip_attendee *guest)
{
	const struct itip_part *part = guest->part;
	const struct itip_attendee *own =
		itip_attendee(part, &part->object->call->owner);
	const struct itip_attendee *last = part->attendees;

	return own == NULL ||
	       (own == last &&
		!slice_eq_nocase(itip_answer_of(own), ITIP_UNANSWERED) &&
		slice_eq_nocase(itip_answer_of(guest), ITIP_UNANSWERED));
}

/* Whether a cancellation is for the owner in this part, which may be NULL. */
static bool binds(const struct itip_entry *order, const struct itip_part *part)
{
	const struct itip_entry *invitation;
	const struct itip_call *call;

	if (order->group == 0 || part == NULL)
		return order->group == 0;
	call = part->object->call;
	invitation = invitation_at(&call->record, part->key);
	if (invitation != NULL && invitation->version.stamp_s > 0)
		return invitation->group == order->group;
	if (group_of(part) != 0)
		return group_of(part) == order->group;
	for (const struct itip_attendee *a = part->attendees; a; a = a->next)
		if (a->person->digest == order->group)
			return has_owner(call, a->person) || may_be_list(a);
	return false;
}

/* RFC 5546 3.2.5: without STATUS:CANCELLED it removes the attendees it lists.
 */
static bool is_for_owner(const struct itip_part *order)
{
	const struct itip_object *message = order->object;
	size_t organizers = itip_attendee(order, message->organizer) != NULL;

	return order->cancelled || order->by_person.count == organizers ||
	       itip_attendee(order, &message->call->owner);
}

static bool note_cancellation(struct itip_mail *mail,
			      const struct itip_part *order,
			      const struct itip_person *group)
{
	const struct vprop *id = vcomp_prop(order->comp, "RECURRENCE-ID");
	bool onward = id != NULL &&
		      VNAME_IS(vprop_param(id, "RANGE"), "THISANDFUTURE");
	struct itip_entry entry =
		entry_for(mail, onward ? ITIP_CUT_OFF : ITIP_CANCELLED, order);
	const struct itip_object *copy = mail->copy;
	const struct itip_part *part = itip_part(copy, order->key);

	entry.group = group != NULL ? group->digest : 0;
	if (itip_is_older(entry.version,
			  version_at(record_of(mail), order->key)))
		return false;
	/* The invitation will show which attendee is a group of the owner's. */
	if (copy->parts == NULL)
		return itip_record_note(&mail->held, entry);
	if (part == NULL)
		part = copy->master != NULL ? copy->master : copy->parts;
	return (binds(&entry, part) || has_owner(copy->call, group)) &&
	       itip_record_note(record_of(mail), entry);
}

bool itip_mail_cancel(struct itip_mail *mail)
{
	const struct itip_part *series = mail->message->master;
	bool is_new = false;

	if (series != NULL && is_for_owner(series))
		return note_cancellation(mail, series, NULL);
	ITIP_EACH_PART (mail->message, order) {
		if (is_for_owner(order)) {
			is_new |= note_cancellation(mail, order, NULL);
			continue;
		}
		for (const struct itip_attendee *a = order->attendees; a;
		     a = a->next)
			if (a->person->party.user == 0 &&
			    (order == series ||
			     !itip_attendee(series, a->person)))
				is_new |= note_cancellation(mail, order,
							    a->person);
	}
	return is_new;
}

static void cancel(struct itip_part *part, const struct itip_entry *order)
{
	if (order->version.sequence > part->sequence)
		itip_set_sequence(part, order->version.sequence);
	itip_set_cancelled(part);
}

static void apply_cancellation(struct itip_object *object,
			       const struct itip_entry *order)
{
	const struct itip_record *record = &object->call->record;
	struct itip_part *named;

	if (itip_is_older(order->version, version_at(record, order->key)))
		return;
	named = itip_instance(object, order->key);
	if (!binds(order, named))
		named = NULL;
	if (named != NULL)
		cancel(named, order);
	if (order->key != ITIP_MASTER && order->fact != ITIP_CUT_OFF)
		return;
	/* An instance may count its SEQUENCE apart from its series. */
	ITIP_EACH_PART (object, part) {
		struct itip_version version = version_at(record, part->key);

		if (part->key > order->key && binds(order, part) &&
		    (!itip_is_older(order->version, version) ||
		     order->version.stamp_s > version.stamp_s))
			cancel(part, order);
	}
	for (struct vprop *p = named ? named->comp->props : NULL; p;
	     p = p->next)
		if (VNAME_IS(p->name, "RECURRENCE-ID"))
			itip_set_param(named, p, "RANGE",
				       SLICE_LIT("THISANDFUTURE"));
}

void itip_apply_cancellations(struct itip_object *object)
{
	ITIP_EACH_ENTRY (&object->call->record, entry) {
		if (is_cancellation(entry))
			apply_cancellation(object, entry);
	}
}

/* ---- REQUEST ---- */

/* Whether an override holds beside the recorded master, which `series` has. */
static bool outlives(struct itip_object *series, int64_t key,
		     struct itip_version version)
{
	const struct itip_record *record = &series->call->record;
	const struct itip_entry *master = requested(record, ITIP_MASTER);

	if (master == NULL)
		return true;
	if (itip_is_older(version, master->version))
		return false;
	ITIP_EACH_ENTRY (record, end) {
		if (end->fact == ITIP_CANCELLED && end->key == ITIP_MASTER &&
		    (end->group == 0 || end->group == master->group) &&
		    itip_is_older(end->version, master->version) &&
		    version.stamp_s < end->version.stamp_s)
			return false;
	}
	return version.stamp_s >= master->version.stamp_s ||
	       itip_instance(series, key) != NULL;
}

/* Some senders keep both numbers, so a copy takes its own version again. */
static bool is_news(const struct itip_mail *mail, const struct itip_part *part,
		    bool has_series)
{
	const struct itip_entry *known = requested(record_of(mail), part->key);
	struct itip_version version = { part->sequence, mail->stamp_s };

	if (known != NULL)
		return mail->copy->parts != NULL
			       ? !itip_is_older(version, known->version)
			       : itip_is_older(known->version, version);
	return part->key == ITIP_MASTER || has_series ||
	       outlives(mail->copy, part->key, version);
}

static bool is_taken(const struct itip_object *message, int64_t key)
{
	const struct itip_part *part = itip_part(message, key);

	return part != NULL && !part->omitted;
}

/* Omits the outdated parts of the message. False: none is left. */
static bool take_news(struct itip_mail *mail)
{
	struct itip_object *message = mail->message;
	struct itip_record *record = record_of(mail);
	bool has_series =
		message->master && is_news(mail, message->master, false);
	bool any = false;

	ITIP_EACH_PART (message, part)
		part->omitted = !is_news(mail, part, has_series);
	ITIP_EACH_ENTRY (record, entry) {
		if (entry->fact == ITIP_REQUESTED && mail->copy->parts == NULL)
			itip_record_forget(record, entry);
	}
	ITIP_EACH_PART (message, part) {
		if (!part->omitted)
			(void)itip_record_note(
				record, entry_for(mail, ITIP_REQUESTED, part));
		any |= !part->omitted;
	}
	return any;
}

/* Mail may have only some instances, or lack a master's later overrides. */
static void keep_others(const struct itip_mail *mail)
{
	struct itip_object *message = mail->message;
	struct itip_record *record = record_of(mail);
	bool has_series = is_taken(message, ITIP_MASTER);

	ITIP_EACH_PART (mail->copy, was) {
		struct itip_entry *known = requested(record, was->key);

		if (was->omitted || is_taken(message, was->key))
			continue;
		if (!has_series ||
		    (known && (itip_part(message, was->key) ||
			       outlives(message, was->key, known->version))))
			itip_add_part(message, was->comp, was->key, was->time);
		else
			itip_record_forget(record, known);
	}
}

/*
 * A date that the owner has deleted stays so until it is moved. An invitation
 * to a date outdates an EXDATE. False: nothing has changed.
 */
static bool settle_exclusions(struct itip_object *object)
{
	struct itip_record *record = &object->call->record;
	int64_t series_s = version_at(record, ITIP_MASTER).stamp_s;
	bool changed = false;

	ITIP_EACH_ENTRY (record, entry) {
		struct itip_part *part = NULL;

		if (entry->fact == ITIP_REQUESTED &&
		    entry->key != ITIP_MASTER &&
		    entry->version.stamp_s > series_s &&
		    itip_part(object, entry->key) &&
		    !itip_record_find(record, ITIP_SKIPPED, entry->key))
			changed |= itip_include(object, entry->key);
		if (entry->fact != ITIP_SKIPPED || entry->key == ITIP_MASTER)
			continue;
		part = itip_instance(object, entry->key);
		if (part != NULL &&
		    part->time.start == entry->version.stamp_s) {
			itip_exclude(part);
			changed = true;
		} else if (part != NULL || !itip_excludes(object, entry->key)) {
			changed |= itip_include(object, entry->key);
			itip_record_forget(record, entry);
		}
	}
	return changed;
}

struct itip_object *itip_mail_request(struct itip_mail *mail)
{
	struct itip_object *message = mail->message;
	struct arena *arena = &message->call->arena;
	struct itip_object *merged;

	if (!take_news(mail))
		return NULL;
	if (!slice_eq(mail->sender,
		      itip_address(arena, message->organizer_prop->value)))
		itip_set_organizer(
			message, "SENT-BY",
			slice_str(arena_printf(arena, "mailto:%.*s",
					       SLICE_FMT(mail->sender))));
	keep_others(mail);
	itip_copy_zones(message, mail->copy);
	merged = itip_reload(message);
	if (merged->master != NULL && settle_exclusions(merged))
		merged = itip_reload(merged);
	itip_apply_cancellations(merged);
	return merged;
}
