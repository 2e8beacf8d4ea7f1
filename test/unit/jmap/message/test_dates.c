/*
 * Date and UTCDate.
 */
#include "expect.h"
#include "jmap/message/dates.h"

Test(jmap_dates, zones_are_kept_and_fractions_dropped)
{
	struct mail_date date;
	int64_t unix_s;

	cr_assert(jmap_date_parse(SLICE_LIT("1970-01-01T01:00:05.25+01:00"),
				  &date));
	cr_assert(date.unix_s == 5 && date.zone_min == 60);
	expect_json(jmap_date_json(date), "'1970-01-01T01:00:05+01:00'");
	cr_assert(jmap_utc_date_parse(SLICE_LIT("1969-12-31T23:59:59Z"),
				      &unix_s));
	cr_assert_eq(unix_s, -1);
	expect_json(jmap_utc_date_json(-1), "'1969-12-31T23:59:59Z'");
	expect_json(jmap_utc_date_json(INT64_MAX), "'9999-12-31T23:59:59Z'");
	cr_assert(jmap_utc_date_parse(SLICE_LIT("1970-01-01T00:00:00-01:30"),
				      &unix_s));
	cr_assert_eq(unix_s, 90 * 60);
}

Test(jmap_dates, other_forms_are_refused)
{
	static const char *const cases[] = {
		"",
		"2021-02-29T00:00:00Z",
		"2021-13-01T00:00:00Z",
		"2021-00-01T00:00:00Z",
		"2021-01-01t00:00:00z",
		"2021-01-01T24:00:00Z",
		"2021-01-01T00:00:00",
		"2021-01-01T00:00:00.Z",
		"2021-01-01T00:00:00+24:00",
	};
	struct mail_date date;

	for (size_t i = 0; i < ARRAY_LEN(cases); i++)
		cr_assert_not(jmap_date_parse(slice_str(cases[i]), &date), "%s",
			      cases[i]);
}
