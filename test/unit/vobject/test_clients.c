/*
 * What clients send and ask for: repairs, versions of vCard, short time zones.
 */
#include "samples.h"

#include "vobject/accept.h"

static void expect_converted(const char *from, unsigned version, const char *to)
{
	struct arena arena = { 0 };
	const char *card = arena_printf(
		&arena, "BEGIN:VCARD\nVERSION:%u.0\nN:a\n%s\nEND:VCARD\n",
		7 - version, from);
	const char *got = rendered(
		card, (struct vobject_select){ .card_version = version });

	cr_expect_str_eq(
		got,
		arena_printf(&arena,
			     "BEGIN:VCARD\nVERSION:%u.0\nN:a\n%s\nEND:VCARD\n",
			     version, to),
		"%s", got);
	arena_fini(&arena);
}

Test(clients, cards_convert_in_both_directions)
{
	static const char *const pairs[][2] = {
		{ "PHOTO;ENCODING=b;TYPE=PNG:AAAA",
		  "PHOTO:data:image/png;base64,AAAA" },
		{ "LOGO;ENCODING=b;TYPE=image/x-y:AAAA",
		  "LOGO:data:image/x-y;base64,AAAA" },
		{ "PHOTO;VALUE=uri;TYPE=GIF:http://a/b,c",
		  "PHOTO;VALUE=uri;MEDIATYPE=image/gif:http://a/b,c" },
		{ "X-ADDRESSBOOKSERVER-KIND:group", "KIND:group" },
		{ "X-ADDRESSBOOKSERVER-MEMBER:urn:uuid:1",
		  "MEMBER:urn:uuid:1" },
		{ "item1.EMAIL;TYPE=work;TYPE=pref:a@b",
		  "item1.EMAIL;TYPE=work;PREF=1:a@b" },
		{ "EMAIL;PREF=2:a@b", "EMAIL;PREF=2:a@b" },
		{ "BDAY;X-APPLE-OMIT-YEAR=1604:1604-02-29", "BDAY:--0229" },
		{ "X-ANNIVERSARY:2001-02-03", "ANNIVERSARY:20010203" },
		{ "BDAY;VALUE=text:1900-1910", "BDAY;VALUE=text:1900-1910" },
		{ "GEO:1.5;-2", "GEO:geo:1.5,-2" },
		{ "TZ:-05:00", "TZ;VALUE=utc-offset:-0500" },
		{ "GENDER:F", "GENDER:F" },
	};

	for (size_t i = 0; i < ARRAY_LEN(pairs); i++) {
		expect_converted(pairs[i][0], 4, pairs[i][1]);
		expect_converted(pairs[i][1], 3, pairs[i][0]);
	}
	expect_converted("PHOTO;BASE64:/9j/ AAAA", 4,
			 "PHOTO:data:image/jpeg;base64,/9j/AAAA");
	expect_converted("PHOTO:data:image/png\\;base64\\,AAAA", 3,
			 "PHOTO;ENCODING=b;TYPE=PNG:AAAA");
	expect_converted("TEL;VALUE=uri;TYPE=\"cell,voice\":tel:+1", 3,
			 "TEL;TYPE=cell;TYPE=voice:+1");
}

#define START "DTSTART:20270101T100000Z\n"

Test(clients, only_invalid_text_is_repaired)
{
	static const char *const cases[][2] = {
		{ CALENDAR(EVENT(START)), "Z\nEND:VEVENT\n" },
		{ CALENDAR(EVENT(START "SUMMARY:\xc3\n \xbc\n")), ":ü\r" },
		{ CALENDAR(EVENT(START "SUMMARY:\xfc\n")), ":ü\r" },
		{ CALENDAR(EVENT(START "SUMMARY:x\vy\1z\n")), ":x\\ny z\r" },
		{ CALENDAR("METHOD:PUBLISH\nX-A:b\n" EVENT(START)),
		  "2.0\r\nX-A:b" },
		{ CALENDAR(EVENT(START "DTEND:\n")), "Z\r\nEND:VEVENT" },
		{ CALENDAR(EVENT(START) EVENT(START)), "UID:u" },
		{ CALENDAR(EVENT(START) EVENT(START "SUMMARY:x\n")), NULL },
		{ "BEGIN:VCALENDAR\nBEGIN:VEVENT\nUID:u\n" START, NULL },
		{ "junk\nBEGIN:VCALENDAR\n" EVENT(START), "END:VCALENDAR" },
		{ CALENDAR(EVENT(START)) CALENDAR(TODO("")), NULL },
		{ CALENDAR(EVENT("DTEND:2027-12-31T24:00:00Z\n")),
		  "DTSTART:20280101T000000Z" },
		{ CALENDAR(EVENT(START "RRULE:UNTIL=2028-01-01;FREQ=DAILY\n")),
		  "UNTIL=20280101;FREQ" },
		{ CALENDAR(EVENT(START "X-A B:c d\n")), "X-A-B:c d" },
		{ CALENDAR(EVENT(START
				 "SUMMARY:ü\xed\xa0\xbd\xed\xb8\x80\xe9\n")),
		  ":ü\xf0\x9f\x98\x80é\r" },
	};
	struct vobject_summary summary;
	struct vobject_problem problem;
	struct arena arena = { 0 };

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		struct slice text = slice_str(cases[i][0]);
		enum err err = vobject_accept(&arena, false, &text, &summary,
					      &problem);

		cr_assert_eq(err, cases[i][1] ? ERR_NONE : ERR_INVALID, "%zu",
			     i);
		cr_assert(err || strstr(arena_dup(&arena, text.data, text.len),
					cases[i][1]),
			  "%zu", i);
	}
	arena_fini(&arena);
}

#define SERIES_IN(tzid, offset)                                     \
	CALENDAR("BEGIN:VTIMEZONE\nTZID:" tzid "\nBEGIN:STANDARD\n" \
		 "DTSTART:20251026T030000\nTZOFFSETTO:" offset      \
		 "\nEND:STANDARD\nEND:VTIMEZONE\n" EVENT(           \
			 "DTSTART;TZID=" tzid ":20260101T120000\n"  \
			 "RRULE:FREQ=MONTHLY;INTERVAL=6;COUNT=3\n"))

Test(clients, the_system_continues_a_short_zone)
{
	static const char *const cases[][2] = {
		{ SERIES_IN("Europe/Berlin", "+0100"),
		  "20260101T110000Z 20260701T100000Z 20270101T110000Z" },
		{ SERIES_IN("Unknown", "+0100"),
		  "20260101T110000Z 20260701T110000Z 20270101T110000Z" },
		{ SERIES_IN("Europe/Berlin", "+0900"),
		  "20260101T030000Z 20260701T030000Z 20270101T030000Z" },
		{ SERIES_IN("America/Sao_Paulo", "-0300"),
		  "20260101T150000Z 20260701T150000Z 20270101T150000Z" },
	};

	for (size_t i = 0; i < ARRAY_LEN(cases); i++)
		cr_expect_str_eq(
			expanded(cases[i][0], "DTSTART", VOBJECT_ALWAYS),
			cases[i][1], "%zu", i);
	cr_assert(occurs(cases[0][0], "20260701T10", "20260701T1001"));
}

static enum vobject_verdict decide(const char *start, const char *end)
{
	struct vobject_scope scope = { .has_range = true,
				       .range = range_of(start, end),
				       .complete = true };
	struct vobject_span span = { range_of("20260701T11", "20260701T12"),
				     true };

	return vobject_scope_decide_stored(scope, VOBJECT_EVENT, span);
}

Test(clients, a_stored_span_may_be_an_hour_off)
{
	cr_assert_eq(decide("20260701T10", "20260701T11"), VOBJECT_MAYBE);
	cr_assert_eq(decide("20260701T11", "20260701T12"), VOBJECT_MAYBE);
	cr_assert_eq(decide("20260701", NULL), VOBJECT_YES);
	cr_assert_eq(decide(NULL, "20260701"), VOBJECT_NO);
}
