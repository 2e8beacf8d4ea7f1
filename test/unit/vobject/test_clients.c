/*
 * What clients send and ask for: repairs, versions of vCard, short time zones.
 */
#include "samples.h"

#include "vobject/accept.h"
#include "vobject/content.h"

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

/* The stored text, unfolded and with LF line ends; NULL: it is refused. */
static const char *accepted(struct arena *arena, const char *sent)
{
	bool card = strncmp(sent, "BEGIN:VCARD", 11) == 0;
	struct slice text = slice_str(sent), line;
	struct vobject_summary summary;
	struct vobject_problem problem;
	struct buf out = { 0 };
	struct vreader reader;
	unsigned number;
	char *stored;

	if (vobject_accept(arena, card, &text, &summary, &problem))
		return NULL;
	reader = vreader_of(text);
	while (vreader_next(&reader, &line, &number))
		buf_printf(&out, "%.*s\n",
			   SLICE_FMT(vline_unfold(arena, line)));
	stored = arena_dup(arena, out.data, out.len);
	buf_fini(&out);
	return stored;
}

/* Each case has what is sent, and a part of what is stored or NULL. */
static void expect_stored(const char *const cases[][2], size_t count)
{
	struct arena arena = { 0 };

	for (size_t i = 0; i < count; i++) {
		const char *got = accepted(&arena, cases[i][0]);

		cr_expect(cases[i][1] ? got && strstr(got, cases[i][1]) : !got,
			  "%zu: %s", i, got ? got : "refused");
	}
	arena_fini(&arena);
}

#define X60 "012345678901234567890123456789012345678901234567890123456789"

Test(clients, a_stray_line_is_kept)
{
	static const char *const cases[][2] = {
		{ CALENDAR(EVENT(START "DESCRIPTION:a\nb\n\nDial in: 1\n")),
		  "\nDESCRIPTION:a\\nb\\n\\nDial in: 1\nEND" },
		{ CALENDAR(EVENT(START "DESCRIPTION:" X60 "wor\nd\n")),
		  X60 "word\nEND" },
		{ CALENDAR(EVENT(START "URL:http://a.b/" X60 "\nc\n")),
		  X60 "c\nEND" },
		{ CALENDAR(EVENT(START "ATTENDEE;CN=" X60 "abc\nd:mailto:e\n")),
		  "\nATTENDEE;CN=" X60 "abcd:mailto:e\n" },
		{ CALENDAR(EVENT("a b\nc\n" START)),
		  "\nUID:u\nX-MURDER-LINE:a b\\nc\n" START },
		{ CALENDAR(EVENT("SUMMARY:a\nX-B;C=d\n" START)),
		  "\nSUMMARY:a\nX-MURDER-LINE:X-B;C=d\n" START },
		{ CALENDAR(EVENT(START "X-B;C=" X60 "0123456789\n")),
		  "789\nEND:VEVENT" },
		{ CALENDAR(EVENT(START) "a\n"), "2.0\nX-MURDER-LINE:a\nBEGIN" },
		{ CALENDAR(EVENT("DTSTART;VALUE=DATE 20270101\n")), NULL },
		{ CARD("NOTE:a\nb\n"), "\nNOTE:a\\nb\n" },
		{ CARD("TEL:1\n2\n"), "\nTEL:1\nX-MURDER-LINE:2\n" },
	};

	expect_stored(cases, ARRAY_LEN(cases));
}

Test(clients, an_event_needs_no_date)
{
	static const char *const cases[][2] = {
		{ CALENDAR(EVENT("DTSTART:\n")),
		  "\nDTSTART;X-MURDER-UNDATED=TRUE:19700101T000000Z\nUID" },
		{ CALENDAR(EVENT("RRULE:FREQ=DAILY\n")),
		  "\nX-RRULE:FREQ=DAILY\n" },
		{ CALENDAR(EVENT("RDATE;VALUE=DATE:20270102,20270103\n")),
		  "\nDTSTART;VALUE=DATE:20270102\n" },
		{ CALENDAR(EVENT("RDATE;TZID=E:20270102T100000/PT1H\n")),
		  "\nDTSTART;TZID=\"E\":20270102T100000\n" },
		{ CALENDAR("METHOD:PUBLISH\n" TODO("")), TODO("") },
		{ CALENDAR(EVENT("DTSTART:tomorrow\n")), NULL },
	};

	expect_stored(cases, ARRAY_LEN(cases));
}

#define IN_ZONE(head, observance)                       \
	CALENDAR("BEGIN:VTIMEZONE\nTZID:Z\n" head       \
		 "BEGIN:STANDARD\n" observance          \
		 "END:STANDARD\nEND:VTIMEZONE\n" EVENT( \
			 "DTSTART;TZID=Z:20270101T120000\n"))

Test(clients, a_malformed_zone_is_repaired_or_put_aside)
{
	static const char *const cases[][2] = {
		{ IN_ZONE("",
			  "DTSTART:1970-01-01T00:00:00\nTZOFFSETTO:+5:30\n"),
		  "20270101T063000Z" },
		{ IN_ZONE("", "TZOFFSETTO:-03\n"), "20270101T150000Z" },
		{ IN_ZONE("X-LIC-LOCATION:Europe/Berlin\n", ""),
		  "20270101T110000Z" },
	};
	struct arena arena = { 0 };

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		const char *got = accepted(&arena, cases[i][0]);

		cr_assert(got, "%zu", i);
		cr_expect_str_eq(expanded(got, "DTSTART", VOBJECT_ALWAYS),
				 cases[i][1], "%zu", i);
	}
	cr_expect(strstr(accepted(&arena, IN_ZONE("", "TZOFFSETTO:east\n")),
			 "TZOFFSETTO:east\nEND:STANDARD\nEND:X-VTIMEZONE\n"));
	arena_fini(&arena);
}

#define OLD(head, body) \
	"BEGIN:VCALENDAR\nVERSION:1.0\n" head EVENT(body) "END:VCALENDAR\n"
#define OLD_RULE(rule) OLD("", START "RRULE:" rule "\n")

Test(clients, vcalendar_becomes_icalendar)
{
	static const char *const cases[][2] = {
		{ OLD("", START), CALENDAR(EVENT(START)) },
		{ OLD("", START "SUMMARY;CHARSET=ISO-8859-1;QUOTED-PRINTABLE:"
				"=FC=0D=0A=\nb\nLOCATION:a\n b\n"),
		  "\nSUMMARY:ü\\nb\nLOCATION:a b\n" },
		{ OLD("", START "DESCRIPTION:" X60 "wor\n d\n"), "word\n" },
		{ OLD("", START "TRANSP:1\nCATEGORIES:a;b\\;c\n"),
		  "\nTRANSP:TRANSPARENT\nCATEGORIES:a,b\\;c\n" },
		{ OLD("", START "AALARM:20270101T094500Z;;;bell\n"),
		  "X-AALARM:20270101T094500Z;;;bell\n"
		  "BEGIN:VALARM\nACTION:AUDIO\nTRIGGER:-PT900S\n" },
		{ OLD_RULE("D2"), ":FREQ=DAILY;INTERVAL=2;COUNT=2\n" },
		{ OLD_RULE("W1 MO FR #0"), "WEEKLY;INTERVAL=1;BYDAY=MO,FR\n" },
		{ OLD_RULE("MP1 1+ 2- FR 3+ MO 20280101T000000Z"),
		  ";BYDAY=1FR,-2FR,3MO;UNTIL=20280101T000000Z\n" },
		{ OLD_RULE("MD1 LD #3"), ";BYMONTHDAY=-1;COUNT=3\n" },
		{ OLD_RULE("YM1 1 #0"), "YEARLY;INTERVAL=1;BYMONTH=1\n" },
		{ OLD_RULE("FREQ=DAILY;COUNT=3"), ":FREQ=DAILY;COUNT=3\n" },
		{ OLD_RULE("W1 MO FR #5"), NULL },
		{ OLD_RULE("D1 0800 1200 #0"), NULL },
		{ OLD_RULE("MP1 #0"), NULL },
		{ OLD("TZ:east\n", START), NULL },
	};
	struct arena arena = { 0 };
	const char *series = accepted(
		&arena, OLD("TZ:-05\nDAYLIGHT:TRUE;-04;20270314T020000;"
			    "20271107T060000Z;EST;EDT\n",
			    "DTSTART:20270101T120000\nRRULE:MD3 1 #5\n"
			    "EXDATE:20270401T120000;20271001T120000\n"));

	expect_stored(cases, ARRAY_LEN(cases));
	cr_assert(series);
	cr_expect_str_eq(expanded(series, "DTSTART", VOBJECT_ALWAYS),
			 "20270101T170000Z 20270701T160000Z 20280101T170000Z");
	arena_fini(&arena);
}

#define INNER "BEGIN:VCARD\nVERSION:2.1\nN:a,b\nFN:c\nEND:VCARD\n"
#define INNER_TEXT \
	"BEGIN:VCARD\\nVERSION:3.0\\nN:a\\\\\\,b\\nFN:c\\nEND:VCARD\\n\n"

Test(clients, nested_components_are_kept)
{
	static const char *const cases[][2] = {
		{ CARD("AGENT:\n" INNER "NOTE:d\\,e\n"),
		  "\nAGENT:" INNER_TEXT "NOTE:d\\,e\n" },
		{ CARD("AGENT:" INNER), "\nAGENT:" INNER_TEXT },
		{ CARD("AGENT:\n" INNER INNER),
		  "\nAGENT:" INNER_TEXT "X-MURDER-NESTED:" INNER_TEXT },
		{ "BEGIN:VCARD\nVERSION:3.0\nUID:u\n" INNER, NULL },
		{ CARD("") CARD("FN:a\n"), NULL },
		{ CALENDAR(EVENT(START) "BEGIN:VPOLL\nA:b\nEND:VPOLL\n"),
		  "\nBEGIN:X-VPOLL\nA:b\n" },
		{ CALENDAR("BEGIN:VAVAILABILITY\nUID:u\nEND:VAVAILABILITY\n"),
		  NULL },
		{ CALENDAR(EVENT(START) TODO("")), NULL },
	};

	expect_stored(cases, ARRAY_LEN(cases));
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
