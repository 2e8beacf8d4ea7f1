/*
 * Filters, partial retrieval and free-busy time, mostly after RFC 4791 7.8.
 */
#include "samples.h"
#include "vobject/query_state.h"

#define FILTER(n, ...) \
	(&(struct vobject_filter){ .name = SLICE_LIT(n), __VA_ARGS__ })
#define TEXT(t, ...) \
	(&(struct vobject_text_match){ .text = SLICE_LIT(t), __VA_ARGS__ })
#define IN_EVENT(...) \
	FILTER("VCALENDAR", .comps = FILTER("VEVENT", __VA_ARGS__))
#define DURING(start, end) .has_range = true, .range = range_of(start, end)

/* abcd2.ics of RFC 4791 appendix B, with an alarm and an attendee. */
static const char series[] = CALENDAR(EASTERN EVENT(
	"DTSTART;TZID=E:20060102T120000\nDURATION:PT1H\n"
	"RRULE:FREQ=DAILY;COUNT=5\nSUMMARY:Event #2\\, daily\n"
	"ATTENDEE;PARTSTAT=NEEDS-ACTION:mailto:lisa@example.com\n"
	"BEGIN:VALARM\nTRIGGER;RELATED=END:-PT10M\nREPEAT:2\nDURATION:PT1H\n"
	"END:VALARM\n") EVENT("DTSTART;TZID=E:20060104T140000\nDURATION:"
			      "PT1H\nSTATUS:TENTATIVE\n"
			      "RECURRENCE-ID;TZID=E:20060104T120000\nSUMMARY:"
			      "Event #2 bis\n"));

Test(query, time_range_follows_overrides)
{
	cr_assert(occurs(series, "20060104T19", "20060104T20"));
	cr_assert_not(occurs(series, "20060104T17", "20060104T19"));
	cr_assert(occurs(series, "20060106T175959", NULL));
	cr_assert_not(occurs(series, "20060106T18", NULL));
	cr_assert_not(occurs(series, NULL, "20060102T17"));
}

Test(query, time_range_of_todos)
{
	const char *due = CALENDAR(TODO("DUE:20060104T120000Z\n"));
	const char *lasting =
		CALENDAR(TODO("DTSTART:20060104T120000Z\nDURATION:PT1H\n"));
	const char *done = CALENDAR(TODO("CREATED:20060101T000000Z\n"
					 "COMPLETED:20060103T000000Z\n"));

	cr_assert(occurs(due, NULL, "20060104T12"));
	cr_assert_not(occurs(due, "20060104T12", NULL));
	cr_assert(occurs(lasting, "20060104T13", NULL));
	cr_assert_not(occurs(lasting, NULL, "20060104T12"));
	cr_assert(occurs(done, "20060103", NULL) &&
		  occurs(done, NULL, "20060101"));
	cr_assert_not(occurs(done, "20060104", NULL));
	cr_assert(occurs(CALENDAR(TODO("")), "20060104", "20060105"));
	cr_assert(occurs(
		CALENDAR(TODO("DUE:20060104T120000Z\nRRULE:FREQ=YEARLY\n")),
		"20100104", "20100105"));
}

Test(query, time_range_of_journals)
{
	cr_assert(occurs(CALENDAR("BEGIN:VJOURNAL\nUID:u\nDTSTART:20060104\n"
				  "END:VJOURNAL\n"),
			 "20060104T23", NULL));
	cr_assert_not(occurs(CALENDAR("BEGIN:VJOURNAL\nUID:u\nEND:VJOURNAL\n"),
			     "20060104", NULL));
}

Test(query, floating_times_use_the_zone_of_the_query)
{
	struct vobject_query *query =
		vobject_query_new(SLICE_LIT(CALENDAR(EASTERN)));
	const char *text = CALENDAR(EVENT("DTSTART;VALUE=DATE:20060104\n"));
	bool match;

	cr_assert_eq(vobject_match(query, IN_EVENT(DURING("20060105T04", NULL)),
				   slice_str(text), &match),
		     ERR_NONE);
	cr_assert(match);
	cr_assert_not(occurs(text, "20060105T04", NULL));
	vobject_query_free(&query);
}

static bool alarm_during(const char *start, const char *end)
{
	return matches(series,
		       IN_EVENT(.comps = FILTER("VALARM", DURING(start, end))));
}

Test(query, alarms_of_each_instance)
{
	cr_assert(alarm_during("20060105T1750", "20060105T1751"));
	cr_assert(alarm_during("20060105T19", "20060105T20"));
	cr_assert_not(alarm_during("20060105T1751", "20060105T1850"));
	cr_assert_not(alarm_during("20060105T20", "20060106"));
	cr_assert_not(alarm_during("20060104", "20060105"),
		      "the override has none");
}

static bool has(struct vobject_filter *prop)
{
	return matches(series, IN_EVENT(.props = prop));
}

Test(query, properties_and_parameters)
{
	cr_assert(has(FILTER("summary", .texts = TEXT("#2, DAILY", ))));
	cr_assert_not(has(FILTER(
		"SUMMARY",
		.texts = TEXT("DAILY", .collation = VOBJECT_COLLATE_OCTET))));
	cr_assert_not(
		has(FILTER("SUMMARY", .texts = TEXT("event", .negate = true))));
	cr_assert(has(FILTER("COMPLETED", .not_defined = true)));
	cr_assert_not(has(FILTER("UID", .not_defined = true)));
	cr_assert(has(FILTER(
		"ATTENDEE", .texts = TEXT("lisa@", ),
		.params = FILTER("PARTSTAT", .texts = TEXT("needs", )))));
	cr_assert_not(has(FILTER("ATTENDEE", .params = FILTER("ROLE", ))));
	cr_assert(has(FILTER("DTEND", DURING("20060103T18", "20060103T19"))));
	cr_assert_not(
		has(FILTER("DTSTART", DURING("20060103T18", "20060103T19"))));
}

static bool card_has(bool any_of, struct vobject_filter *props)
{
	return matches(CARD("FN:J\xc3\xbcrgen Gro\xc3\x9f\n"
			    "item1.EMAIL;TYPE=\"work,pref\":j@example.org\n"),
		       FILTER("", .any_of = any_of, .props = props));
}

Test(query, cards)
{
	struct vobject_filter *two = FILTER("FN", .next = FILTER("TEL", ));

	cr_assert(card_has(true, two) && !card_has(false, two));
	cr_assert(card_has(true, NULL));
	cr_assert(card_has(
		true,
		FILTER("FN", .texts = TEXT("J\xc3\x9cR",
					   .type = VOBJECT_STARTS_WITH))));
	cr_assert_not(card_has(
		true,
		FILTER("FN", .texts = TEXT("J", .type = VOBJECT_EQUALS))));
	cr_assert(card_has(
		true,
		FILTER("EMAIL",
		       .texts = TEXT(".org", .type = VOBJECT_ENDS_WITH))));
	cr_assert(card_has(
		true, FILTER("item1.EMAIL",
			     .params = FILTER(
				     "TYPE",
				     .texts = TEXT("PREF",
						   .type = VOBJECT_EQUALS)))));
	cr_assert_not(card_has(true, FILTER("item2.EMAIL", )));
}

Test(query, impossible_filters)
{
	const struct vobject_filter *filters[] = {
		FILTER("VEVENT", ),
		IN_EVENT(.comps = FILTER("VTODO", )),
		IN_EVENT(.props = FILTER("SUMMARY", DURING("2006", NULL))),
		IN_EVENT(DURING("2006", "2006")),
	};
	struct vobject_problem problem;

	for (size_t i = 0; i < 4; i++) {
		cr_assert_eq(vobject_filter_check(filters[i], false, &problem),
			     ERR_INVALID);
		cr_assert_str_eq(problem.precondition, "valid-filter");
	}
}

Test(query, the_scope_says_when_no_body_is_needed)
{
	cr_assert(
		vobject_filter_scope(IN_EVENT(DURING("2006", NULL))).complete);
	cr_assert_not(vobject_filter_scope(IN_EVENT(.props = FILTER("UID", )))
			      .complete);
}

#define PART(n, ...) \
	(&(struct vobject_part){ .name = SLICE_LIT(n), __VA_ARGS__ })

Test(query, a_series_is_read_once_for_all_its_instances)
{
	const struct vobject_select select = {
		.expand = true,
		.range = VOBJECT_ALWAYS,
		.part = PART("VCALENDAR",
			     .comps =
				     PART("VEVENT",
					  .props = PART("UID", .props = NULL))),
	};
	struct vobject_query *query = vobject_query_new(SLICE_NONE);
	struct buf text = { 0 };
	struct buf out = { 0 };

	buf_add_str(&text, "BEGIN:VCALENDAR\nBEGIN:VEVENT\nUID:u\n"
			   "DTSTART:20060102T120000Z\n"
			   "RRULE:FREQ=DAILY;COUNT=1000\n");
	for (unsigned i = 0; i < 1000; i++)
		buf_add_str(&text, "X-A:b\nEXDATE:20050102T120000Z\n");
	buf_add_str(&text, "END:VEVENT\nEND:VCALENDAR\n");
	cr_assert_eq(vobject_render(query, &select, buf_slice(&text), &out),
		     ERR_NONE);
	cr_expect_eq(out.len /
			     strlen("BEGIN:VEVENT\r\nUID:u\r\nEND:VEVENT\r\n"),
		     1000);
	cr_expect_lt(VOBJECT_QUERY_STEPS_MAX - query->work.left, 100000);
	vobject_query_free(&query);
	buf_fini(&text);
	buf_fini(&out);
}

Test(query, expands_the_selected_properties)
{
	struct vobject_select select = {
		.expand = true,
		.range = range_of("20060103", "20060105"),
		.part = PART(
			"VCALENDAR",
			.comps = PART(
				"VEVENT",
				.props = PART("RECURRENCE-ID",
					      .next = PART("SUMMARY",
							   .no_value = true)))),
	};

	cr_assert_str_eq(rendered(series, select),
			 "BEGIN:VCALENDAR\n"
			 "BEGIN:VEVENT\nRECURRENCE-ID:"
			 "20060103T170000Z\nSUMMARY:\nEND:VEVENT\n"
			 "BEGIN:VEVENT\nRECURRENCE-ID:"
			 "20060104T170000Z\nSUMMARY:\nEND:VEVENT\n"
			 "END:VCALENDAR\n");
	select.part = NULL;
	cr_assert_null(strstr(rendered(series, select), "TZID"));
	cr_assert_null(strstr(rendered(series, select), "RRULE"));
}

Test(query, limit_recurrence_set)
{
	struct vobject_select select = { .limit_recurrences = true,
					 .range = range_of("20060105",
							   "20060106") };

	cr_assert_not_null(
		strstr(rendered(series, select), "RRULE:FREQ=DAILY"));
	cr_assert_null(strstr(rendered(series, select), "bis"));
	select.range =
		range_of("20060104T17", "20060104T18"); /* its old time */
	cr_assert_str_eq(rendered(series, select), series);
}

static const char published[] =
	CALENDAR("BEGIN:VFREEBUSY\nUID:u\nFREEBUSY:20060103T173000Z/"
		 "PT1H,20070101T000000Z/PT1H\n"
		 "FREEBUSY;FBTYPE=FREE:20060104T100000Z/PT1H\nEND:VFREEBUSY\n");

Test(query, limit_freebusy_set)
{
	struct vobject_select select = { .limit_freebusy = true,
					 .freebusy_range =
						 range_of("2007", "2008") };

	cr_assert_str_eq(
		rendered(published, select),
		CALENDAR("BEGIN:VFREEBUSY\nUID:u\n"
			 "FREEBUSY:20070101T000000Z/PT1H\nEND:VFREEBUSY\n"));
	cr_assert(occurs(published, "2007", "2008"));
	cr_assert_not(occurs(published, "20060201", "20060301"));
}

Test(query, free_busy_merges_and_clips)
{
	const char *texts[] = {
		series, published,
		CALENDAR(EVENT("DTSTART:20060104\nTRANSP:TRANSPARENT\n"))
	};
	struct vobject_range range = range_of("20060103", "20060104T1930");
	struct vobject_query *query = vobject_query_new(SLICE_NONE);
	struct buf out = { 0 };

	for (size_t i = 0; i < 3; i++)
		cr_assert_eq(
			vobject_freebusy_add(query, range, slice_str(texts[i])),
			ERR_NONE);
	vobject_freebusy_write(query, range, 0, &out);
	cr_assert_str_eq(
		strstr(buf_cstr(&out), "FREEBUSY;"),
		"FREEBUSY;FBTYPE=BUSY:20060103T170000Z/20060103T183000Z\r\n"
		"FREEBUSY;FBTYPE=BUSY-TENTATIVE:20060104T190000Z/"
		"20060104T193000Z\r\n"
		"END:VFREEBUSY\r\nEND:VCALENDAR\r\n");
	vobject_query_free(&query);
	buf_fini(&out);
}
