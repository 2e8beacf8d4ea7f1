/*
 * Invitations, answers and updates.
 */
#include "meetings.h"

#include "vobject/imip.h"

TestSuite(itip, .fini = clean);

static void invite_and_accept(void)
{
	sends(put(A, MEETING(WITH(b) WITH(c) WITH(x) ALARM("-PT1M"))),
	      "b:REQUEST c:REQUEST x:REQUEST");
	sends(edit(B, WITH(b), SAYS(b, ACCEPTED) ALARM("-PT2M")),
	      "a:REPLY c:refresh");
}

Test(itip, answers_spread_and_alarms_do_not)
{
	invite_and_accept();
	HAS(A, "PARTSTAT=ACCEPTED;SCHEDULE-STATUS=2.0:mailto:b@e");
	HAS(A, "SCHEDULE-STATUS=1.1:mailto:x@e");
	HAS(C, SAYS(b, ACCEPTED));
	LACKS(X, "VALARM");
	sends(edit(A, "-PT1M", "-PT3M"), "");
	sends(edit(A, "Board", "Lunch"), "b:REQUEST c:REQUEST x:REQUEST");
	LACKS(X, "SCHEDULE-");
	HAS(B, "Lunch");
	HAS(B, SAYS(b, ACCEPTED));
	HAS(B, "-PT2M");
	LACKS(B, "-PT3M");
	sends(put(A, ""), "b:CANCEL c:CANCEL x:CANCEL");
	HAS(B, "STATUS:CANCELLED");
	sends(put(B, ""), "");
}

Test(itip, only_new_time_resets_answers)
{
	invite_and_accept();
	sends(edit(A, "COUNT=9", "COUNT=5"), "b:REQUEST c:REQUEST x:REQUEST");
	HAS(A, "ACCEPTED");
	HAS(B, "ACCEPTED");
	sends(edit(A, "COUNT=5", "COUNT=6"), "b:REQUEST c:REQUEST x:REQUEST");
	LACKS(A, "ACCEPTED");
	LACKS(B, "ACCEPTED");
	HAS(B, "SEQUENCE:2");
}

Test(itip, each_sees_only_its_instances)
{
	sends(put(A, MEETING(WITH(b) WITH(x))), "b:REQUEST x:REQUEST");
	sends(edit(A, END, EVENT(MOVED BY(a) WITH(c) WITH(x)) END),
	      "b:REQUEST x:REQUEST c:REQUEST");
	HAS(B, "EXDATE;TZID=E:20270308T090000");
	LACKS(B, "Moved");
	LACKS(C, "Board");
	LACKS(X, "Board");
	sends(put(A, MEETING(WITH(b) WITH(x))), "b:REQUEST x:REQUEST c:CANCEL");
	LACKS(A, "RECURRENCE-ID");
	HAS(X, "SEQUENCE:2");
	LACKS(B, "EXDATE");
	HAS(C, "CANCELLED");
}

Test(itip, a_removed_instance_is_declined_and_stays_so)
{
	invite_and_accept();
	sends(edit(B, "SUMMARY", "EXDATE:20270308T140000Z\nSUMMARY"),
	      "a:REPLY c:refresh");
	HAS(A, SECOND "DTSTART;TZID=E:20270308T090000\n"
		      "DTEND;TZID=E:20270308T100000\n");
	HAS(C, SAYS(b, DECLINED));
	/* The organizer's client has seen none of the answers. */
	sends(put(A, MEETING(WITH(b) WITH(c) WITH(x) "LOCATION:Here\n")),
	      "b:REQUEST c:REQUEST x:REQUEST");
	HAS(A, "ACCEPTED");
	HAS(A, "DECLINED");
	HAS(B, "EXDATE");
	LACKS(B, "RECURRENCE-ID");
}

Test(itip, a_reply_that_crosses_an_update)
{
	sends(put(A, MEETING(WITH(b))), "b:REQUEST");
	cr_assert(edit(B, WITH(b), SAYS(b, ACCEPTED)));
	sends(edit(A, "Board", "Lunch\nSEQUENCE:1"),
	      "a:REPLY b:REQUEST a:REPLY");
	HAS(A, "ACCEPTED");
	cr_assert(edit(B, "ACCEPTED", "TENTATIVE"));
	sends(edit(A, "T090000", "T080000"), "a:REPLY b:REQUEST");
	HAS(A, "NEEDS-ACTION");
	HAS(B, "NEEDS-ACTION");
}

Test(itip, agents_and_forced_messages)
{
	sends(put(A,
		  MEETING(WITH(a) SAYS(b, ACCEPTED) WITH(
			  b2) "ATTENDEE;SCHEDULE-AGENT=CLIENT:mailto:c@e\n")),
	      "b:REQUEST");
	LACKS(B, "ACCEPTED");
	sends(edit(A, ":mailto:b@", ";SCHEDULE-FORCE-SEND=REQUEST:mailto:b@"),
	      "b:REQUEST");
	LACKS(A, "FORCE");
	sends(edit(B, ":mailto:a@", ";SCHEDULE-FORCE-SEND=REPLY:mailto:a@"),
	      "a:REPLY");
	sends(edit(A, ":mailto:b@", ";SCHEDULE-AGENT=NONE:mailto:b@"),
	      "b:CANCEL");
	sends(edit(A, "CLIENT", "CLIENT;PARTSTAT=ACCEPTED"), "");
	sends(edit(A, "CLIENT", "SERVER"), "c:REQUEST");
	LACKS(C, "ACCEPTED");
}

Test(itip, what_an_attendee_may_do)
{
	invite_and_accept();
	cr_assert(!edit(B, "T090000", "T080000"));
	cr_assert(!edit(B, "Board", "Mine"));
	cr_assert(!edit(B, "mailto:a@", "mailto:b@"));
	cr_assert(!edit(B, END, EVENT(MOVED BY(c)) END));
	sends(edit(B, WITH(c), SAYS(c, DECLINED)), "");
	cr_assert_eq(itip_busy_of(as(B), slice_str(copies[B])), ITIP_BUSY);
	sends(put(B, ""), "a:REPLY c:refresh");
	cr_assert_eq(itip_busy_of(as(B), slice_str(copies[A])), ITIP_FREE);
	cr_assert_eq(itip_busy_of(as(C), slice_str(copies[C])),
		     ITIP_BUSY_TENTATIVE);
}

Test(itip, mail_speaks_only_for_its_sender)
{
	const char *yes =
		MESSAGE(REPLY, "DTSTAMP:20261202T000000Z\n" BY(a)
				       SAYS(x, TENTATIVE) SAYS(c, DECLINED));

	invite_and_accept();
	cr_assert_eq(mail("y@e", A, yes), ITIP_IGNORED);
	cr_assert_eq(mail("x@e", B, yes), ITIP_REFUSED);
	cr_assert_eq(mail("x@e", A, yes), ITIP_ANSWERED);
	cr_assert_eq(mail("x@e", A, yes), ITIP_IGNORED);
	cr_assert_eq(mail("x@e", A,
			  replaced(replaced(yes, "1202", "1201"), "TENTATIVE",
				   "DECLINED")),
		     ITIP_IGNORED);
	LACKS(A, "DECLINED");
	cr_assert_eq(mail("x@e", B, MESSAGE(CANCEL, BY(a))), ITIP_REFUSED);
	cr_assert_eq(mail("x@e", B, MESSAGE(REQUEST, WEEKLY BY(x) WITH(b))),
		     ITIP_REFUSED);
}

Test(itip, invitations_by_mail)
{
	mail("x@e", B,
	     MESSAGE(REQUEST, WEEKLY BY(x) SAYS(b, ACCEPTED) ALARM("PT0S")));
	LACKS(B, "ACCEPTED");
	LACKS(B, "VALARM");
	mail("x@e", B, MESSAGE(REQUEST, MOVED "SEQUENCE:1\n" BY(x) WITH(b)));
	HAS(B, "Board");
	mail("x@e", B, MESSAGE(REQUEST, WEEKLY BY(x) WITH(b)));
	HAS(B, "Moved");
	cr_assert_eq(mail("x@e", B, MESSAGE(CANCEL, SECOND BY(x))),
		     ITIP_IGNORED);
	mail("x@e", B,
	     MESSAGE(CANCEL, "RECURRENCE-ID:20270315T140000Z\n" BY(x)));
	HAS(B, "DTEND;TZID=E:20270315T100000\nSTATUS:CANCELLED");
}

Test(itip, an_old_event_causes_no_mail)
{
	sends(put(A, CALENDAR(EVENT("DTSTART:20200101T000000Z\n" BY(a) WITH(b)
					    WITH(x)))),
	      "b:REQUEST");
}

Test(itip, text_stays_text_in_mail)
{
	struct buf out = { 0 };

	cr_assert(
		put(A, replaced(MEETING(WITH(x) "ATTENDEE:mailto:y@e>,<z@e\n"),
				"Board", "a\\nBcc: z@e")));
	HAS(A, "SCHEDULE-STATUS=5.2:mailto:y");
	cr_assert(!imip_write(queue, 0, &out) && queue->next == NULL);
	cr_assert(
		strstr(buf_cstr(&out), "Subject: Invitation: a Bcc: z@e\r\n"));
	buf_fini(&out);
}

/* ---- random histories ---- */

static const int64_t keys[] = { ITIP_MASTER, 1804514400, 1805119200 };

static void set_line(struct itip_part *part, const char *name,
		     const char *value)
{
	itip_remove(part->comp, name);
	itip_add_line(part->object->call, part->comp,
		      slice_str(arena_printf(&arena, "%s:%s", name, value)));
	part->omitted = false;
}

static void edit_as_organizer(struct itip_part *part)
{
	unsigned what = draw(4);

	if (what == 0)
		set_line(part, "DURATION", draw(2) ? "PT1H" : "PT2H");
	else if (what == 1)
		set_line(part, "SUMMARY", draw(2) ? "One" : "Two");
	else if (what == 2)
		itip_set_sequence(part, part->sequence + 1);
	else
		part->omitted = part->key != ITIP_MASTER;
}

static void edit_at_random(unsigned user)
{
	struct itip_object *object;
	struct itip_part *part;
	struct itip_call call;

	itip_call_init(&call, as(user));
	object = itip_load(&call, slice_str(copies[user]), NULL);
	part = itip_instance(object, keys[draw(ARRAY_LEN(keys))]);
	if (user == A)
		edit_as_organizer(part);
	else
		itip_set_attendee(itip_attendee(part, &call.owner), "PARTSTAT",
				  slice_str(draw(2) ? "ACCEPTED" : "DECLINED"));
	cr_assert(put(user, unfolded(itip_write(object))), "%s", problem.text);
	itip_call_fini(&call);
}

/* Only the messages between two users keep their order. */
static void deliver_one(unsigned from, unsigned to)
{
	for (struct itip_message **at = &queue; *at; at = &(*at)->next) {
		struct itip_message *m = *at;

		if (m->user == to && look_up(NULL, m->from).user == from) {
			*at = m->next;
			cr_assert_neq(receive(m), ITIP_REFUSED);
			return;
		}
	}
}

static const char *state_of(unsigned user)
{
	struct itip_object *object;
	struct itip_call call;
	const char *text = "";

	itip_call_init(&call, as(user));
	object = itip_load(&call, slice_str(copies[user]), NULL);
	for (size_t i = 0; i < ARRAY_LEN(keys); i++) {
		struct itip_part *part = itip_instance(object, keys[i]);

		text = arena_printf(
			&arena, "%s\n%.*s %d", text,
			SLICE_FMT(vcomp_value(part->comp, "SUMMARY")),
			(int)(part->time.end - part->time.start));
		for (struct itip_attendee *a = part->attendees; a; a = a->next)
			text = arena_printf(&arena, "%s %.*s", text,
					    SLICE_FMT(itip_answer_of(a)));
	}
	itip_call_fini(&call);
	return text;
}

Test(itip, copies_converge)
{
	for (unsigned run = 0; run < 200; run++) {
		clean();
		sends(put(A, CALENDAR(EVENT(
				     "DTSTART:20270301T140000Z\nDURATION:PT1H\n"
				     "RRULE:FREQ=WEEKLY;COUNT=3\n" BY(a) WITH(b)
					     WITH(c)))),
		      "b:REQUEST c:REQUEST");
		for (unsigned step = 0; step < 12; step++) {
			edit_at_random(A + draw(3));
			while (draw(4) > 0)
				deliver_one(A + draw(3), A + draw(3));
		}
		deliver();
		for (unsigned user = B; user <= C; user++)
			cr_assert_str_eq(state_of(user), state_of(A),
					 "run %u, user %u: %s\norganizer: %s",
					 run, user, state_of(user),
					 state_of(A));
	}
}
