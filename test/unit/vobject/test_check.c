/*
 * Validation, and the span that is stored.
 */
#include "samples.h"

#include <pthread.h>
#include <stdio.h>

#define START "DTSTART:20260101T100000Z\n"
#define DATA "valid-calendar-data"
#define RESOURCE "valid-calendar-object-resource"

static const struct {
	const char *text, *precondition;
	unsigned line;
} refused[] = {
	{ "", DATA, 0 },
	{ "hello\n", DATA, 1 },
	{ CARD(""), DATA, 1 },
	{ "BEGIN:VCALENDAR\nBEGIN:VEVENT\n", DATA, 2 },
	{ CALENDAR(EVENT(START "no colon\n")), DATA, 6 },
	{ CALENDAR(EVENT(START "SUMMARY:a\n b\xe4\n")), DATA, 7 },
	{ CALENDAR(EVENT(START "SUMMARY:\x01\n")), DATA, 6 },
	{ CALENDAR(EVENT("")), DATA, 3 },
	{ CALENDAR(EVENT("DTSTART:20260230T100000Z\n")), DATA, 5 },
	{ CALENDAR(EVENT(START "DURATION:P1M\n")), DATA, 6 },
	{ CALENDAR(EVENT(START "RRULE:FREQ=OFTEN\n")), DATA, 6 },
	{ CALENDAR(EVENT(START "EXDATE:20260101,x\n")), DATA, 6 },
	{ CALENDAR(EVENT(START)) CALENDAR(""), DATA, 8 },
	{ CALENDAR(
		  "BEGIN:VTIMEZONE\nTZID:Z\nBEGIN:STANDARD\nTZOFFSETTO:+0100\n"
		  "DTSTART:00010101T000000\nRRULE:FREQ=SECONDLY\nEND:STANDARD\n"
		  "END:VTIMEZONE\n" EVENT("DTSTART;TZID=Z:20260101T100000\n")),
	  DATA, 8 },
	{ CALENDAR(""), RESOURCE, 1 },
	{ CALENDAR("METHOD:REQUEST\n" EVENT(START)), RESOURCE, 3 },
	{ CALENDAR("BEGIN:VTODO\nEND:VTODO\n"), RESOURCE, 3 },
	{ CALENDAR(EVENT(START) TODO("")), RESOURCE, 7 },
	{ CALENDAR(EVENT(START) EVENT(START)), RESOURCE, 7 },
	{ CALENDAR(TODO("") "BEGIN:VTODO\nUID:v\nEND:VTODO\n"), RESOURCE, 6 },
	{ CALENDAR("BEGIN:VPOLL\nEND:VPOLL\n"), "supported-calendar-component",
	  3 },
	{ "BEGIN:VCALENDAR\nVERSION:1.0\nEND:VCALENDAR\n",
	  "supported-calendar-data", 2 },
	{ CALENDAR(EVENT(START "RRULE:FREQ=SECONDLY;BYMONTH=12\n")),
	  "max-instances", 3 },
	{ CALENDAR(EVENT(START "RRULE:FREQ=SECONDLY;BYSETPOS=2\n")),
	  "max-instances", 0 },
};

Test(check, refusals_name_precondition_and_line)
{
	for (size_t i = 0; i < sizeof(refused) / sizeof(*refused); i++) {
		struct vobject_summary summary;
		struct vobject_problem problem;

		cr_assert_eq(vobject_check_calendar(slice_str(refused[i].text),
						    &summary, &problem),
			     ERR_INVALID, "%s", refused[i].text);
		cr_expect_str_eq(problem.precondition, refused[i].precondition,
				 "%s", refused[i].text);
		cr_expect_eq(problem.line, refused[i].line, "%u: %s",
			     problem.line, refused[i].text);
	}
}

static struct vobject_summary summary_of(const char *text)
{
	struct vobject_summary summary;
	struct vobject_problem problem;

	cr_assert_eq(
		vobject_check_calendar(slice_str(text), &summary, &problem),
		ERR_NONE, "%u: %s", problem.line, problem.text);
	return summary;
}

Test(check, tolerates_what_clients_send)
{
	struct vobject_summary summary = summary_of(
		"\xef\xbb\xbf"
		"begin:vcalendar\r\n\r\nbegin:vtodo\r\nuid:a\r\n\tb\r\n"
		"X-A_B;CN=6\" disk:1\r\nRRULE:\r\nDUE:20260101\r\nend:vtodo\r\n"
		"end:vcalendar");

	cr_assert_eq(summary.kind, VOBJECT_TODO);
	cr_assert_str_eq(summary.uid, "ab");
}

static void expect_span(const char *text, const char *start, const char *end,
			bool exact)
{
	struct vobject_span span = summary_of(text).span;

	cr_expect_eq(span.range.start, range_of(start, end).start, "%s", text);
	cr_expect_eq(span.range.end, range_of(start, end).end, "%s", text);
	cr_expect_eq(span.exact, exact, "%s", text);
}

Test(check, spans)
{
	expect_span(CALENDAR(EVENT(START "DURATION:PT1H\n")), "20260101T10",
		    "20260101T11", true);
	expect_span(CALENDAR(EASTERN EVENT("DTSTART;TZID=E:20060701T100000\n")),
		    "20060701T14", "20060701T140001", true);
	expect_span(CALENDAR(EVENT("DTSTART;VALUE=DATE:20260110\n")),
		    "20260109", "20260112", false);
	expect_span(CALENDAR(EVENT(START "RRULE:FREQ=DAILY;COUNT=3\n")),
		    "20260101T10", "20260103T100001", false);
	expect_span(
		CALENDAR(EVENT(START
			       "RRULE:FREQ=DAILY\nRDATE:20200101T000000Z\n")),
		"20200101", NULL, false);
	expect_span(CALENDAR(EVENT(START "RRULE:FREQ=DAILY;COUNT=2000000\n")),
		    "20260101T10", NULL, false);
	expect_span(CALENDAR(TODO("")), NULL, NULL, true);
}

Test(check, a_series_without_instances_matches_no_range)
{
	const char *text = CALENDAR(EVENT(START "EXDATE:20260101T100000Z\n"));

	cr_assert_eq(vobject_span_decide(summary_of(text).span, VOBJECT_ALWAYS),
		     VOBJECT_NO);
}

static void *check_in_zones(void *starts)
{
	static const char *const zones[] = { "Europe/Rome", "Asia/Tokyo",
					     "Europe", "No/Such" };

	for (size_t i = 0; i < 4; i++) {
		struct vobject_summary summary;
		struct vobject_problem problem;
		char text[200];

		snprintf(text, sizeof(text),
			 CALENDAR(EVENT("DTSTART;TZID=%s:"
					"20260102T100000\nRRULE:FREQ=DAILY\n")),
			 zones[i]);
		if (vobject_check_calendar(slice_str(text), &summary,
					   &problem) == ERR_NONE)
			((int64_t *)starts)[i] = summary.span.range.start;
	}
	return NULL;
}

Test(check, threads_load_the_same_zones)
{
	static const char *const starts[] = { "20260101T09", "20260101T01",
					      "20260101T10", "20260101T10" };
	int64_t found[4][4] = { { 0 } };
	pthread_t threads[4];

	for (size_t i = 0; i < 4; i++)
		cr_assert_eq(pthread_create(&threads[i], NULL, check_in_zones,
					    found[i]),
			     0);
	for (size_t i = 0; i < 4; i++) {
		pthread_join(threads[i], NULL);
		for (size_t k = 0; k < 4; k++)
			cr_expect_eq(found[i][k],
				     range_of(starts[k], NULL).start);
	}
}

Test(check, cards)
{
	struct vobject_summary summary;
	struct vobject_problem problem;

	cr_assert_eq(
		vobject_check_card(SLICE_LIT(CARD("")), &summary, &problem),
		ERR_NONE);
	cr_assert(summary.kind == VOBJECT_CARD && summary.version == 3);
	cr_assert_eq(vobject_check_card(
			     SLICE_LIT("BEGIN:VCARD\nVERSION:2.1\nEND:VCARD"),
			     &summary, &problem),
		     ERR_INVALID);
	cr_assert_str_eq(problem.precondition, "supported-address-data");
	cr_assert_eq(vobject_check_card(
			     SLICE_LIT("BEGIN:VCARD\nVERSION:4.0\nEND:VCARD"),
			     &summary, &problem),
		     ERR_INVALID);
	cr_assert_str_eq(problem.text, "VCARD has no UID");
}

Test(check, timezone_property)
{
	struct vobject_problem problem;

	cr_assert_eq(
		vobject_check_timezone(SLICE_LIT(CALENDAR(EASTERN)), &problem),
		ERR_NONE);
	cr_assert_eq(vobject_check_timezone(SLICE_LIT(CALENDAR(EVENT(START))),
					    &problem),
		     ERR_INVALID);
}
