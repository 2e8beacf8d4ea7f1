/*
 * Scheduling mail that arrives late, twice, or from other senders.
 */
#include "meetings.h"

#define AT(day) "DTSTAMP:202612" day "T000000Z\n"
#define INVITATION(day, more) \
	MESSAGE(REQUEST, AT(day) WEEKLY BY(x) WITH(b) more)
#define CANCELLATION(day, more) MESSAGE(CANCEL, AT(day) BY(x) more)
#define MAILS_MAX 16

TestSuite(itip_order, .fini = clean);

Test(itip_order, a_late_update_changes_nothing)
{
	mail("x@e", B, INVITATION("02", "LOCATION:New\n"));
	sends(put(B, CALENDAR(EASTERN EVENT(AT("30") WEEKLY BY(x)
						    SAYS(b, ACCEPTED)))),
	      "x:REPLY");
	cr_assert_eq(mail("x@e", B, INVITATION("01", "LOCATION:Old\n")),
		     ITIP_IGNORED);
	cr_assert_eq(mail("x@e", B, INVITATION("03", "LOCATION:Last\n")),
		     ITIP_CHANGED);
	HAS(B, "ACCEPTED");
}

Test(itip_order, a_cancellation_waits_for_its_invitation)
{
	cr_assert_eq(mail("x@e", B, CANCELLATION("02", "SEQUENCE:1\n")),
		     ITIP_HELD);
	cr_assert_eq(mail("x@e", B, CANCELLATION("02", "SEQUENCE:1\n")),
		     ITIP_IGNORED);
	mail("x@e", B, INVITATION("01", ""));
	HAS(B, "STATUS:CANCELLED");
	mail("x@e", B, INVITATION("03", "SEQUENCE:1\n"));
	LACKS(B, "CANCELLED");
}

Test(itip_order, a_deleted_meeting_returns_only_with_an_update)
{
	mail("x@e", B, INVITATION("01", ""));
	sends(put(B, ""), "x:REPLY");
	cr_assert_eq(mail("x@e", B, INVITATION("01", "")), ITIP_IGNORED);
	cr_assert_eq(mail("x@e", B, INVITATION("02", "")), ITIP_CHANGED);
}

Test(itip_order, the_sender_of_the_invitation_speaks_for_it)
{
	cr_assert_eq(mail("z@e", B, CANCELLATION("05", "SEQUENCE:9\n")),
		     ITIP_HELD);
	cr_assert_eq(mail("y@e", B, INVITATION("01", "")), ITIP_CHANGED);
	HAS(B, "SENT-BY=\"mailto:y@e\"");
	cr_assert_eq(mail("z@e", B, CANCELLATION("05", "SEQUENCE:9\n")),
		     ITIP_REFUSED);
	cr_assert_eq(mail("z@e", B,
			  replaced(INVITATION("05", ""), "ORGANIZER",
				   "ORGANIZER;SENT-BY=\"mailto:z@e\"")),
		     ITIP_REFUSED);
	LACKS(B, "CANCELLED");
	mail("y@e", B, CANCELLATION("02", "SEQUENCE:1\n"));
	HAS(B, "CANCELLED");
}

Test(itip_order, the_organizer_overrules_another_sender)
{
	mail("y@e", B, INVITATION("09", "SEQUENCE:99\nLOCATION:Forged\n"));
	mail("y@e", B, CANCELLATION("10", "SEQUENCE:100\n"));
	cr_assert_eq(mail("x@e", B, INVITATION("01", "")), ITIP_CHANGED);
	LACKS(B, "Forged");
	LACKS(B, "CANCELLED");
	cr_assert_eq(mail("y@e", B, CANCELLATION("11", "SEQUENCE:101\n")),
		     ITIP_REFUSED);
	/* The organizer may name a deputy. */
	mail("x@e", B,
	     replaced(INVITATION("02", ""), "ORGANIZER",
		      "ORGANIZER;SENT-BY=\"mailto:z@e\""));
	cr_assert_eq(mail("z@e", B, CANCELLATION("03", "SEQUENCE:1\n")),
		     ITIP_CHANGED);
}

Test(itip_order, no_stranger_invites_in_the_name_of_the_site)
{
	cr_assert_eq(mail("x@e", B, MESSAGE(REQUEST, WEEKLY BY(a) WITH(b))),
		     ITIP_REFUSED);
	cr_assert_eq(mail("x@e", B, MESSAGE(REQUEST, WEEKLY BY(t) WITH(b))),
		     ITIP_REFUSED);
}

Test(itip_order, a_skipped_date_stays_so_until_it_moves)
{
	mail("x@e", B, INVITATION("01", ""));
	sends(edit(B, "NEEDS-ACTION", "ACCEPTED"), "x:REPLY");
	sends(edit(B, "SUMMARY", "EXDATE:20270308T140000Z\nSUMMARY"),
	      "x:REPLY");
	mail("x@e", B, INVITATION("02", "SEQUENCE:1\nLOCATION:Annex\n"));
	HAS(B, "Annex");
	HAS(B, "ACCEPTED");
	HAS(B, "EXDATE");
	mail("x@e", B,
	     MESSAGE(REQUEST, AT("03") MOVED "SEQUENCE:2\n" BY(x) WITH(b)));
	HAS(B, "Moved");
	HAS(B, "ACCEPTED");
	LACKS(B, "EXDATE");
}

/* ---- cancellations that name attendees ---- */

#define REMOVAL(more) CANCELLATION("05", "SEQUENCE:1\n" more)
#define VIA_LIST "ATTENDEE;MEMBER=\"mailto:list@e\":mailto:b@e\n"

/* Whether the mail cancels any part. Both orders must agree. */
static bool cancels(const char *guests, const char *cancellation)
{
	const char *invitation =
		replaced(INVITATION("01", ""), WITH(b), guests);
	bool results[2];

	for (unsigned i = 0; i < 2; i++) {
		copies[B] = held[B] = "";
		mail("x@e", B, i == 0 ? invitation : cancellation);
		mail("x@e", B, i == 0 ? cancellation : invitation);
		HAS(B, "Board");
		results[i] = strstr(copies[B], "CANCELLED") != NULL;
	}
	cr_assert_eq(results[0], results[1], "%s%s", guests, cancellation);
	return results[0];
}

Test(itip_order, the_removal_of_another_guest_cancels_nothing)
{
	cr_assert(!cancels(WITH(b) WITH(y), REMOVAL(WITH(y))));
	cr_assert(!cancels(WITH(b) WITH(c), REMOVAL(WITH(x) WITH(c))));
	cr_assert(!cancels(WITH(b) WITH(y), REMOVAL(SECOND WITH(y))));
	cr_assert(!cancels(WITH(t) WITH(y), REMOVAL(WITH(y))));
	cr_assert(!cancels(WITH(t) WITH(c), REMOVAL(WITH(c))));
	cr_assert(!cancels(WITH(t) WITH(b), REMOVAL(WITH(t))));
}

Test(itip_order, the_removal_of_another_guest_outdates_nothing)
{
	mail("x@e", B, INVITATION("01", WITH(y)));
	cr_assert_eq(mail("x@e", B, REMOVAL(WITH(y))), ITIP_IGNORED);
	mail("x@e", B, INVITATION("02", "LOCATION:Annex\n"));
	HAS(B, "Annex");
	LACKS(B, "CANCELLED");
	mail("x@e", B, CANCELLATION("03", WITH(b)));
	HAS(B, "CANCELLED");
}

Test(itip_order, a_cancellation_for_the_recipient_holds)
{
	cr_assert(cancels(WITH(b), REMOVAL("")));
	cr_assert(cancels(WITH(b), REMOVAL(WITH(x))));
	cr_assert(cancels(WITH(b), REMOVAL(WITH(y) "STATUS:CANCELLED\n")));
	cr_assert(cancels(WITH(b), REMOVAL(WITH(y) WITH(boss))));
	cr_assert(cancels(WITH(t), REMOVAL(WITH(y) WITH(t))));
	cr_assert(cancels(WITH(t), REMOVAL(SECOND WITH(t))));
	cr_assert(cancels(WITH(list) VIA_LIST, REMOVAL(WITH(list))));
	cr_assert(cancels(WITH(b), replaced(REMOVAL(WITH(y)), END,
					    EVENT(BY(x) SECOND WITH(b)) END)));
	cr_assert_eq(count(copies[B], "CANCELLED"), 1);
}

Test(itip_order, a_phone_may_drop_the_team_from_the_members_line)
{
	mail("x@e", B, MESSAGE(REQUEST, AT("01") WEEKLY BY(x) WITH(t)));
	sends(edit(B, "MEMBER=\"mailto:t@e\";", ""), "");
	mail("x@e", B, REMOVAL(WITH(t)));
	HAS(B, "CANCELLED");
}

Test(itip_order, a_list_cancels_what_a_client_has_stored)
{
	static const struct {
		const char *guests;
		bool is_cancelled;
	} cases[] = {
		{ WITH(list), true },
		{ WITH(list) VIA_LIST, true },
		{ WITH(list) SAYS(b, ACCEPTED), true },
		{ WITH(list) WITH(b), false },
		{ SAYS(b, ACCEPTED) WITH(list), false },
		{ SAYS(list, ACCEPTED) SAYS(b, ACCEPTED), false },
		{ WITH(y), false },
	};

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		copies[B] =
			replaced(CALENDAR(EASTERN EVENT(WEEKLY BY(x) "@\n")),
				 "@\n", cases[i].guests);
		mail("x@e", B, REMOVAL(WITH(list)));
		cr_assert_eq(count(copies[B], "CANCELLED"),
			     cases[i].is_cancelled, "%s", copies[B]);
	}
}

/* ---- a's mail to x, as b at another site gets it in any order ---- */

static const int64_t dates[] = { 1803909600, 1804514400, 1805119200 };

struct plan {
	bool is_deleted, invites;
	unsigned title, hours;
	struct {
		bool exists, invites;
		unsigned title, hours;
	} overrides[ARRAY_LEN(dates)];
};

static const char *part_text(unsigned date, bool is_series, bool invites,
			     unsigned title, unsigned hours)
{
	const char *start =
		arena_printf(&arena, "202703%02uT140000Z", 1 + 7 * date);

	return arena_printf(
		&arena,
		EVENT("%s%s\nDTSTART:%s\nDURATION:PT%uH\nSUMMARY:%u\n" BY(a)
			      WITH(y) "%s"),
		is_series ? "RRULE:FREQ=WEEKLY;COUNT=3" : "RECURRENCE-ID:",
		is_series ? "" : start, start, hours + 1, title,
		invites ? WITH(x) : "");
}

static const char *text_of(const struct plan *plan)
{
	const char *text =
		part_text(0, true, plan->invites, plan->title, plan->hours);

	for (unsigned i = 0; i < ARRAY_LEN(dates); i++)
		if (plan->overrides[i].exists)
			text = arena_printf(
				&arena, "%s%s", text,
				part_text(i, false, plan->overrides[i].invites,
					  plan->overrides[i].title,
					  plan->overrides[i].hours));
	return plan->is_deleted ? ""
				: arena_printf(&arena, CALENDAR("%s"), text);
}

static void change_at_random(struct plan *plan, unsigned step)
{
	unsigned date = draw(ARRAY_LEN(dates));
	unsigned what = plan->is_deleted ? 0 : draw(10);

	if (what == 0)
		plan->is_deleted = !plan->is_deleted;
	else if (what == 1)
		plan->invites = !plan->invites;
	else if (what == 2)
		plan->hours = draw(3);
	else if (what <= 4)
		plan->title = step;
	else if (what == 5)
		plan->overrides[date].exists = false;
	if (what <= 5)
		return;
	plan->overrides[date].exists = true;
	plan->overrides[date].invites = draw(4) > 0;
	plan->overrides[date].title = 100 + step;
	plan->overrides[date].hours = draw(3);
}

static const char *expected_of(const struct plan *plan)
{
	const char *text = "";

	for (unsigned i = 0; i < ARRAY_LEN(dates) && !plan->is_deleted; i++) {
		bool own = plan->overrides[i].exists;

		if (own ? plan->overrides[i].invites : plan->invites)
			text = arena_printf(
				&arena, "%s %u:%u:%u", text, i,
				own ? plan->overrides[i].title : plan->title,
				(own ? plan->overrides[i].hours : plan->hours) +
					1);
	}
	return text;
}

/* The dates that b is to attend. */
static const char *agenda(void)
{
	struct itip_object *object;
	struct itip_call call;
	const char *text = "";

	itip_call_init(&call, as(B));
	object = itip_load(&call, slice_str(copies[B]), NULL);
	for (unsigned i = 0; i < ARRAY_LEN(dates); i++) {
		const struct itip_part *part = itip_instance(object, dates[i]);

		if (part != NULL && !part->cancelled)
			text = arena_printf(
				&arena, "%s %u:%.*s:%u", text, i,
				SLICE_FMT(vcomp_value(part->comp, "SUMMARY")),
				(unsigned)(part->time.end - part->time.start) /
					3600);
	}
	itip_call_fini(&call);
	return text;
}

static const char *abroad(struct slice message)
{
	const char *text = unfolded(message);

	while (strstr(text, "mailto:x@e"))
		text = replaced(text, "mailto:x@e", "mailto:b@e");
	while (strstr(text, "mailto:a@e"))
		text = replaced(text, "mailto:a@e", "mailto:o@e");
	return text;
}

static unsigned write_history(struct plan *plan, const char **mails)
{
	unsigned count = 0;

	for (unsigned step = 0; step < 7; step++) {
		if (step > 0)
			change_at_random(plan, step);
		cr_assert(put(A, text_of(plan)), "%s", problem.text);
		for (; queue != NULL; queue = queue->next)
			if (queue->to.data[0] == 'x')
				mails[count++] = abroad(queue->text);
	}
	return count;
}

static void receive_all(const char **mails, unsigned count,
			const char *expected, unsigned run)
{
	const char *log = "";

	copies[B] = held[B] = "";
	for (unsigned i = 0; i < count; i++) {
		cr_assert_neq(mail("o@e", B, mails[i]), ITIP_REFUSED);
		if (draw(3) == 0)
			mail("o@e", B, mails[draw(i + 1)]);
		if (draw(3) == 0)
			mail("o@e", B,
			     replaced(REMOVAL(WITH(y)), BY(x), BY(o)));
	}
	if (strcmp(agenda(), expected) == 0)
		return;
	for (unsigned i = 0; i < count; i++)
		log = arena_printf(&arena, "%s%s", log,
				   strstr(mails[i], "METHOD"));
	cr_assert_fail("run %u:%s, not%s\n%s\ncopy: %s", run, agenda(),
		       expected, log, copies[B]);
}

Test(itip_order, any_order_gives_the_organizers_dates)
{
	for (unsigned run = 0; run < 150; run++) {
		struct plan plan = { .invites = true };
		const char *mails[MAILS_MAX];
		unsigned count;

		clean();
		count = write_history(&plan, mails);
		for (unsigned order = 0; order < 5; order++) {
			receive_all(mails, count, expected_of(&plan), run);
			for (unsigned i = 1; i < count; i++) {
				unsigned other = draw(i + 1);
				const char *swapped = mails[i];

				mails[i] = mails[other];
				mails[other] = swapped;
			}
		}
	}
}

Test(itip_order, every_order_of_a_strangers_mail_gives_the_same_dates)
{
	static const char *const mails[] = {
		INVITATION("01", ""),
		MESSAGE(REQUEST, AT("02") MOVED
			"DURATION:PT2H\nSEQUENCE:1\n" BY(x) WITH(b)),
		MESSAGE(REQUEST,
			AT("03") "DTSTART:20270301T140000Z\nDURATION:PT1H\n"
				 "RRULE:FREQ=WEEKLY;COUNT=9\nSUMMARY:"
				 "Lunch\n" BY(x) WITH(b)),
		CANCELLATION("04",
			     "RECURRENCE-ID:20270315T140000Z\nSEQUENCE:1\n"),
		MESSAGE(REQUEST, AT("05") MOVED
			"DURATION:PT3H\nSEQUENCE:1\n" BY(x) WITH(b)),
	};

	for (unsigned order = 0; order < 5 * 4 * 3 * 2; order++) {
		const char *shuffled[ARRAY_LEN(mails)];

		for (unsigned i = 0, rest = order; i < ARRAY_LEN(mails);
		     rest /= ++i) {
			shuffled[i] = mails[i];
			shuffled[i] = shuffled[rest % (i + 1)];
			shuffled[rest % (i + 1)] = mails[i];
		}
		clean();
		for (unsigned i = 0; i < ARRAY_LEN(mails); i++) {
			mail("x@e", B, shuffled[i]);
			mail("x@e", B, shuffled[draw(i + 1)]);
		}
		cr_assert_str_eq(agenda(), " 0:Lunch:1 1:Moved:3",
				 "order %u:%s", order, agenda());
	}
}
