/*
 * Splitting and joining exported files.
 */
#include "samples.h"

#include "vobject/file.h"
#include "vobject/zone.h"

static struct buf objects, problems;
static size_t count;

static bool take_object(void *arg unused_arg, struct slice text,
			const struct vobject_summary *summary unused_arg,
			unsigned line unused_arg, size_t total unused_arg)
{
	for (size_t i = 0; i < text.len; i++) {
		if (slice_has_prefix(slice_from(text, i), SLICE_LIT("\r\n ")))
			i += 2;
		else if (text.data[i] != '\r')
			buf_add_octet(&objects, text.data[i]);
	}
	count++;
	return true;
}

static void take_problem(void *arg unused_arg, unsigned line, const char *text,
			 bool lost)
{
	buf_printf(&problems, "%u: %s%s\n", line,
		   lost ? "" : "warning: ", text);
}

/* The objects, unfolded and with LF line ends. */
static const char *split(struct slice file)
{
	buf_clear(&objects);
	buf_clear(&problems);
	count = 0;
	vobject_file_split(file, &(struct vobject_file_handler){
					 take_object, take_problem, NULL });
	return buf_cstr(&objects);
}

#define HEAD "PRODID:x\n"
#define OVERRIDE EVENT("RECURRENCE-ID;TZID=E:20060103T120000\n")
#define MASTER EVENT("DTSTART;TZID=E:20060102T120000\nRRULE:FREQ=DAILY\n")
#define OTHER "BEGIN:VTODO\nUID:v\nEND:VTODO\n"

Test(file, overrides_and_zones_go_with_their_master)
{
	cr_assert_str_eq(
		split(SLICE_LIT(CALENDAR(HEAD "METHOD:PUBLISH\n" OVERRIDE OTHER
						 MASTER OTHER EASTERN))),
		CALENDAR(HEAD OTHER) CALENDAR(HEAD EASTERN MASTER OVERRIDE));
	cr_assert_str_eq(buf_cstr(&problems), "");
}

Test(file, missing_zones)
{
	const char *text = split(SLICE_LIT(CALENDAR(
		EVENT("DTSTART;TZID=Tokyo Standard Time:20260101T090000\n"
		      "DTEND;TZID=(UTC+09:00) Far, away:20260101T100000\n"))));

	cr_assert(strstr(text, "TZID:Tokyo Standard Time\n"));
	cr_assert(strstr(text, "TZOFFSETTO:+0900\n"));
	cr_assert(strstr(
		text,
		"DTEND;TZID=\"(UTC+09:00) Far, away\":20260101T100000\n"));
	cr_assert(strstr(buf_cstr(&problems), "6: warning: the time zone"));
}

Test(file, the_labels_of_windows_name_zones)
{
	static const char *const cases[][2] = {
		{ "(UTC+01:00) Amsterdam, Berlin, Bern, Rome",
		  "Europe/Berlin" },
		{ "(UTC+01:00) Brüssel, Kopenhagen, Madrid, Paris",
		  "Europe/Paris" },
		{ "(GMT-05:00) Eastern Time (US & Canada)",
		  "America/New_York" },
		{ "(UTC) Dublin, Edinburgh, Lisbon, London", "Europe/London" },
		{ "(UTC) Coordinated Universal Time", "Etc/UTC" },
		{ "(UTC+05:30) Chennai, Kolkata, Mumbai", "Asia/Kolkata" },
		{ "(UTC-07:00) La Paz, Mazatlan", "America/Mazatlan" },
		{ "(UTC+09:00) Osaka, Sapporo, Tokyo", "Asia/Tokyo" },
		{ "(UTC+03:00) Moscow, St. Petersburg", "Europe/Moscow" },
		{ "(UTC-03:00) Brasilia", "America/Sao_Paulo" },
	};
	const char *text;

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		const struct vcomp *zone = vzone_system(slice_str(cases[i][0]));

		cr_expect(zone && zone == vzone_system(slice_str(cases[i][1])),
			  "%s", cases[i][0]);
	}
	cr_assert_null(vzone_system(SLICE_LIT("(UTC+07:00) Berlin")));
	cr_assert_null(vzone_system(SLICE_LIT("(UTC")));
	text = split(SLICE_LIT(CALENDAR(EVENT(
		"DTSTART;TZID=(UTC+09:00) Osaka, Tokyo:20260101T090000\n"))));
	cr_assert(strstr(text, "TZID:(UTC+09:00) Osaka\\, Tokyo\n"));
	cr_assert_str_eq(buf_cstr(&problems), "");
}

Test(file, empty_times_are_dropped)
{
	cr_assert_str_eq(
		split(SLICE_LIT(CALENDAR(HEAD EVENT(
			"DTSTART:20260101T090000Z\nDTEND:\n"
			"RECURRENCE-ID;VALUE=DATE: \nLOCATION:\n")))),
		CALENDAR(HEAD EVENT("DTSTART:20260101T090000Z\nLOCATION:\n")));
	split(SLICE_LIT(CALENDAR(EVENT("DTSTART:\n"))));
	cr_assert(strstr(buf_cstr(&problems), "VEVENT has no DTSTART"));
}

Test(file, a_broken_object_costs_only_itself)
{
	split(SLICE_LIT(
		"BEGIN:VCALENDAR\n"
		"BEGIN:VEVENT\nUID:a\nstray\nBEGIN:VALARM\nEND:VALARM\nEND:"
		"VEVENT\n"
		"BEGIN:VEVENT\nUID:b\n" OTHER EVENT(
			"DTSTART:tomorrow\n") "BEGIN:VTODO\nUID:v\nSUMMARY:"
					      "other\nEND:VTODO\n"));
	cr_assert_eq(count, 1);
	cr_assert_str_eq(
		buf_cstr(&problems),
		"4: expected NAME:VALUE, found \"stray\"\n"
		"8: BEGIN:VEVENT has no END\n"
		"1: BEGIN:VCALENDAR has no END; the file may be cut short\n"
		"17: another VTODO, on line 10, has the same UID \"v\"\n"
		"15: DTSTART has the invalid value \"tomorrow\"\n");
}

Test(file, the_latest_revision_wins)
{
	cr_assert_str_eq(
		split(SLICE_LIT(CALENDAR(HEAD TODO("") TODO("SEQUENCE:1\n")))),
		CALENDAR(HEAD TODO("SEQUENCE:1\n")));
	cr_assert(strstr(buf_cstr(&problems), "4: warning: left out: line 7"));
}

Test(file, a_missing_uid_depends_only_on_the_content)
{
	const char *text = split(SLICE_LIT(CALENDAR(
		"BEGIN:VTODO\nDTSTAMP:20260101T000000Z\nSUMMARY:a\nEND:VTODO\n"
		"BEGIN:VTODO\nDTSTAMP:20270101T000000Z\nSUMMARY:a\nEND:VTODO\n"
		"BEGIN:VTODO\nUID:\nSUMMARY:b\nEND:VTODO\n")));

	cr_assert_eq(count, 2);
	/* Another value would duplicate everything that was imported before. */
	cr_assert(strstr(text, "UID:1f1fd9a5-558b-8d42-b98f-9c17362b966b\n"),
		  "%s", text);
}

Test(file, encodings)
{
	const char *plain = CARD("FN:Ren\xc3\xa9 \xe2\x82\xac\n");
	const char *latin = CARD("FN:Ren\xe9 \x80\n");
	struct buf wide = { 0 };

	cr_assert_str_eq(split(slice_str(latin)), plain);
	cr_assert_str_eq(
		split(SLICE_LIT(CARD("FN:Ren\xc3\r\n \xa9 \xe2\x82\xac\n"))),
		plain);
	cr_assert_str_eq(split(SLICE_LIT("BEGIN:VCARD\rVERSION:3.0\rUID:u\r"
					 "FN:Ren\xe9 \x80\rEND:VCARD\r")),
			 plain);
	buf_add_str(&wide, "\xff\xfe");
	for (const char *c = latin; *c != '\0'; c++) {
		buf_add_octet(&wide, *c == '\x80' ? 0xac : (uint8_t)*c);
		buf_add_octet(&wide, *c == '\x80' ? 0x20 : 0);
	}
	cr_assert_eq(vobject_file_kind(buf_slice(&wide)), VOBJECT_CARD);
	cr_assert_str_eq(split(buf_slice(&wide)), plain);
	buf_fini(&wide);
}

Test(file, a_declared_charset_counts_and_guesses_are_reported)
{
	static const char *const cases[][3] = {
		{ CARD("FN;CHARSET=gb2312:\xd0\xbb\xce\xb0\n"),
		  CARD("FN:谢伟\n"), "" },
		{ CARD("FN;CHARSET=gb2312:谢伟\n"), CARD("FN:谢伟\n"),
		  "4: warning: the text is read as UTF-8" },
		{ CARD("FN;CHARSET=windows-1251:Ян\n"), CARD("FN:Ян\n"),
		  "4: warning: the text is read as UTF-8" },
		{ CARD("FN;CHARSET=x:\xe9\n"), CARD("FN:é\n"),
		  "4: warning: the text is not UTF-8" },
		{ CARD("FN;CHARSET=utf-8:\xe9\n"), CARD("FN:\xef\xbf\xbd\n"),
		  "4: characters" },
		{ CARD("FN;ENCODING=\n QUOTED-PRINTABLE:=C3=\n=A9\n"),
		  CARD("FN:é\n"), "" },
	};

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		cr_expect_str_eq(split(slice_str(cases[i][0])), cases[i][1],
				 "%zu", i);
		cr_expect(strstr(buf_cstr(&problems), cases[i][2]) &&
				  (*cases[i][2] || problems.len == 0),
			  "%zu", i);
	}
}

Test(file, nothing_is_dropped_silently)
{
	split(SLICE_LIT(CALENDAR(" " TODO(""))));
	cr_assert_str_eq(buf_cstr(&problems), "5: END:VTODO has no BEGIN\n");
	split(SLICE_LIT(CALENDAR(TODO("") TODO("BEGIN:VALARM\nEND:VALARM\n"))));
	cr_assert(strstr(buf_cstr(&problems), "6: another VTODO"));
}

Test(file, vcard_2_1)
{
	cr_assert_str_eq(
		split(SLICE_LIT(
			"BEGIN:VCARD\r\nVERSION:2.1\r\nUID:u\r\n"
			"N;CHARSET=KOI8-R;ENCODING=QUOTED-PRINTABLE:=E1;B, "
			"Jr.\r\n"
			"TEL;CELL;PREF:+1 555\r\n"
			"NOTE;QUOTED-PRINTABLE:a;b=0D=0A=\r\n c:\\d=\r\n\r\n"
			"PHOTO;JPEG;ENCODING=BASE64:\r\n  AAAA\r\nBBBB\r\n\r\n"
			"GEO:1.5,2.5\r\n"
			"AGENT:\r\nBEGIN:VCARD\r\nFN:Q\r\nEND:VCARD\r\nEND:"
			"VCARD\r\n")),
		"BEGIN:VCARD\nVERSION:3.0\nFN:B\\, Jr. \xd0\x90\nUID:u\n"
		"N:\xd0\x90;B\\, Jr.\nTEL;TYPE=CELL;TYPE=PREF:+1 555\n"
		"NOTE:a\\;b\\n c:\\\\d\nPHOTO;TYPE=JPEG;ENCODING=b:AAAABBBB\n"
		"GEO:1.5;2.5\nAGENT:BEGIN:VCARD\\nFN:Q\\nEND:VCARD\\n\nEND:"
		"VCARD\n");
}

#define FIXED(tzid, offset)                                              \
	"BEGIN:VTIMEZONE\nTZID:" tzid "\nBEGIN:STANDARD\n"               \
	"DTSTART:19700101T000000\nTZOFFSETTO:" offset "\nEND:STANDARD\n" \
	"END:VTIMEZONE\n"
#define AT_NOON(tzid, day) EVENT("DTSTART;TZID=" tzid ":" day "T120000\n")

static void expect_joined(const char *first, const char *second,
			  const char *starts)
{
	struct vobject_join *join = vobject_join_new();
	struct buf file = { 0 }, title = { 0 };

	cr_assert_eq(vobject_join_add(join, slice_str(first)), ERR_NONE);
	cr_assert_eq(vobject_join_add(join, slice_str(second)), ERR_NONE);
	vobject_join_finish(&join, SLICE_LIT("a, b"), &file);
	cr_assert_str_eq(expanded(buf_cstr(&file), "DTSTART", VOBJECT_ALWAYS),
			 starts);
	vobject_file_title(buf_slice(&file), &title);
	cr_assert_str_eq(buf_cstr(&title), "a, b");
	buf_fini(&file);
	buf_fini(&title);
}

Test(file, joining_keeps_times_when_zones_disagree)
{
	expect_joined(
		CALENDAR(FIXED("Own", "+0100") AT_NOON("Own", "20260101")),
		CALENDAR(FIXED("Own", "+0200") AT_NOON("Own", "20260701")),
		"20260101T110000Z 20260701T100000Z");
	expect_joined(CALENDAR(FIXED("Europe/Rome", "+0100")
				       AT_NOON("Europe/Rome", "20260101")),
		      CALENDAR(FIXED("Europe/Rome", "+0200")
				       AT_NOON("Europe/Rome", "20260701")),
		      "20260101T110000Z 20260701T100000Z");
}
