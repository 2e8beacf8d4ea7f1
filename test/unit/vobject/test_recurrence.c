/*
 * Recurrence rules, exceptions and time zones.
 */
#include "samples.h"

#include <stdio.h>

#define ALWAYS VOBJECT_ALWAYS

/* RFC 5545 3.8.5.3: DTSTART, the rule, and the first days. */
static const char *const examples[][3] = {
	{ "19970902", "DAILY;INTERVAL=10;COUNT=5",
	  "19970902 19970912 19970922 19971002 19971012" },
	{ "19970902", "WEEKLY;UNTIL=19970912;WKST=SU;BYDAY=TU,TH",
	  "19970902 19970904 19970909 19970911" },
	{ "19970805", "WEEKLY;INTERVAL=2;COUNT=4;BYDAY=TU,SU;WKST=MO",
	  "19970805 19970810 19970819 19970824" },
	{ "19970805", "WEEKLY;INTERVAL=2;COUNT=4;BYDAY=TU,SU;WKST=SU",
	  "19970805 19970817 19970819 19970831" },
	{ "19970907", "MONTHLY;INTERVAL=2;COUNT=4;BYDAY=1SU,-1SU",
	  "19970907 19970928 19971102 19971130" },
	{ "19970928", "MONTHLY;BYMONTHDAY=-3;COUNT=3",
	  "19970928 19971029 19971128" },
	{ "19970101", "YEARLY;INTERVAL=3;COUNT=5;BYYEARDAY=1,100,200",
	  "19970101 19970410 19970719 20000101 20000409" },
	{ "19970519", "YEARLY;BYDAY=20MO;COUNT=3",
	  "19970519 19980518 19990517" },
	{ "19970512", "YEARLY;BYWEEKNO=20;BYDAY=MO;COUNT=3",
	  "19970512 19980511 19990517" },
	{ "19980213", "MONTHLY;BYDAY=FR;BYMONTHDAY=13;COUNT=4",
	  "19980213 19980313 19981113 19990813" },
	{ "19961105",
	  "YEARLY;INTERVAL=4;BYMONTH=11;BYDAY=TU;BYMONTHDAY=2,3,4,5,6,7,8;"
	  "COUNT=3",
	  "19961105 20001107 20041102" },
	{ "19970904", "MONTHLY;COUNT=3;BYDAY=TU,WE,TH;BYSETPOS=3",
	  "19970904 19971007 19971106" },
	{ "19970929", "MONTHLY;BYDAY=MO,TU,WE,TH,FR;BYSETPOS=-2;COUNT=3",
	  "19970929 19971030 19971127" },
	{ "20070115", "MONTHLY;BYMONTHDAY=15,30;COUNT=5",
	  "20070115 20070130 20070215 20070315 20070330" },
	/* Not from the RFC. */
	{ "20000229", "YEARLY;COUNT=2", "20000229 20040229" },
	{ "20260107", "WEEKLY;BYDAY=MO,TU,WE;BYSETPOS=-1;COUNT=2",
	  "20260107 20260114" },
	{ "20260106", "WEEKLY;BYDAY=MO;COUNT=2;", "20260106 20260112" },
	{ "20260101", "DAILY;UNTIL=20260102;COUNT=-1", "20260101 20260102" },
	{ "20260101", "DAILY;INTERVAL=70000;COUNT=2", "20260101 22170828" },
};

Test(recurrence, examples_of_the_rfc)
{
	for (size_t i = 0; i < sizeof(examples) / sizeof(*examples); i++) {
		char text[400];

		snprintf(text, sizeof(text),
			 CALENDAR(EVENT(
				 "DTSTART;VALUE=DATE:%s\nRRULE:FREQ=%s\n")),
			 examples[i][0], examples[i][1]);
		cr_expect_str_eq(expanded(text, "DTSTART", ALWAYS),
				 examples[i][2]);
	}
}

Test(recurrence, within_a_day)
{
	const char *text = CALENDAR(
		EVENT("DTSTART:19970902T090000Z\n"
		      "RRULE:FREQ=MINUTELY;INTERVAL=20;BYHOUR=9,16\n"));

	cr_assert_str_eq(expanded(text, "DTSTART",
				  range_of("20300101T1620", "20300102T0901")),
			 "20300101T162000Z 20300101T164000Z 20300102T090000Z");
}

Test(recurrence, follows_the_clock_across_a_change)
{
	const char *text = CALENDAR(
		EASTERN EVENT("DTSTART;TZID=E:20060401T090000\nDURATION:P1D\n"
			      "RRULE:FREQ=DAILY;UNTIL=20060402T130000Z\n"));

	cr_assert_str_eq(expanded(text, "DTSTART", ALWAYS),
			 "20060401T140000Z 20060402T130000Z");
	cr_assert_str_eq(expanded(text, "DURATION", ALWAYS), "PT82800S P1D");
}

Test(recurrence, skipped_and_repeated_times_use_the_earlier_offset)
{
	cr_assert_str_eq(expanded(CALENDAR(EASTERN EVENT(
					  "DTSTART;TZID=E:20060402T023000\n"
					  "RDATE;TZID=E:20061029T013000\n")),
				  "DTSTART", ALWAYS),
			 "20060402T073000Z 20061029T053000Z");
}

Test(recurrence, zones_by_name)
{
	static const char *const names[] = {
		"Europe/Berlin", "W. Europe Standard Time",
		"/mozilla.org/20050126_1/Europe/Berlin", "\"Europe/Berlin\""
	};

	for (size_t i = 0; i < 4; i++) {
		char text[200];

		snprintf(text, sizeof(text),
			 CALENDAR(EVENT("DTSTART;TZID=%s:20260701T120000\n")),
			 names[i]);
		cr_expect_str_eq(expanded(text, "DTSTART", ALWAYS),
				 "20260701T100000Z");
	}
	cr_assert_str_eq(
		expanded(CALENDAR(EVENT(
				 "DTSTART;TZID=Europe/..:20260701T120000\n")),
			 "DTSTART", ALWAYS),
		"20260701T120000");
}

Test(recurrence, a_zone_that_starts_too_late)
{
	cr_assert(occurs(
		CALENDAR(
			"BEGIN:VTIMEZONE\nTZID:Europe/Berlin\nBEGIN:STANDARD\n"
			"DTSTART:20181028T030000\nTZOFFSETFROM:+0200\n"
			"TZOFFSETTO:+0100\nEND:STANDARD\nEND:VTIMEZONE\n" EVENT(
				"DTSTART;TZID=Europe/"
				"Berlin:20161203T140000\n")),
		"20161203T13", "20161203T14"));
}

Test(recurrence, exceptions_in_any_form)
{
	const char *text = CALENDAR(EASTERN EVENT(
		"DTSTART;TZID=E:20060102T120000\nRRULE:FREQ=DAILY;COUNT=7\n"
		"EXDATE;TZID=E:20060102T120000\nEXDATE:20060103T170000Z\n"
		"EXDATE;VALUE=DATE:20060104\nEXDATE:20060105T120000\n"
		"EXRULE:FREQ=WEEKLY;BYDAY=SA\nRDATE:20060106T170000Z\n"
		"RDATE;VALUE=PERIOD:20060120T080000Z/PT2H\n"));

	cr_assert_str_eq(expanded(text, "DTSTART", ALWAYS),
			 "20060106T170000Z 20060108T170000Z 20060120T080000Z");
	cr_assert(occurs(text, "20060120T09", "20060120T10"));
	cr_assert_not(occurs(text, NULL, "20060106"));
}

Test(recurrence, this_and_future_moves_later_instances)
{
	const char *text = CALENDAR(
		EVENT("DTSTART:20260101T100000Z\nRRULE:FREQ=DAILY;COUNT=4\n")
			EVENT("RECURRENCE-ID;RANGE=THISANDFUTURE:"
			      "20260102T100000Z\n"
			      "DTSTART:20260102T150000Z\n")
				EVENT("RECURRENCE-ID:20260103T100000Z\nDTSTART:"
				      "20260103T080000Z\n"));

	cr_assert_str_eq(expanded(text, "DTSTART", ALWAYS),
			 "20260101T100000Z 20260102T150000Z 20260103T080000Z "
			 "20260104T150000Z");
	cr_assert(occurs(text, "20260104T15", "20260104T16"));
	cr_assert_not(occurs(text, "20260104T10", "20260104T11"));
}

Test(recurrence, a_rule_that_never_matches_ends)
{
	const char *text =
		CALENDAR(EVENT("DTSTART:20260101T100000Z\n"
			       "RRULE:FREQ=MONTHLY;BYDAY=MO;BYSETPOS=9\n"));

	cr_assert_not(occurs(text, "20270101", "20280101"));
	cr_assert(occurs(text, "20270101", NULL),
		  "undecided counts as a match");
}

Test(recurrence, an_endless_expansion_is_refused)
{
	const char *text =
		CALENDAR(EVENT("DTSTART:20260101T100000Z\nRRULE:FREQ=DAILY\n"));

	cr_assert_null(
		rendered(text, (struct vobject_select){ .expand = true,
							.range = ALWAYS }));
	cr_assert(occurs(text, "90000101", "90000102"));
}

Test(recurrence, another_calendar_scale_is_left_to_the_client)
{
	const char *text = CALENDAR(EVENT("DTSTART;VALUE=DATE:20130210\nRRULE:"
					  "RSCALE=CHINESE;FREQ=YEARLY\n"));

	cr_assert(occurs(text, "20140131", "20140201"));
	cr_assert_str_eq(
		expanded(text, "RRULE", range_of("20140131", "20140201")),
		"RSCALE=CHINESE;FREQ=YEARLY");
}
