/*
 * JMAP's dates. They have the same fields as IMAP's date-time, so mail/date.h
 * does the calendar arithmetic.
 */
#include "jmap/message/dates.h"

#include <ctype.h>

#include "base/text/ascii.h"
#include "base/time/calendar.h"

static struct slice skip_fraction(struct slice text)
{
	if (!ascii_has_form(slice_first(text, 2), ".0"))
		return text;
	do
		text = slice_from(text, 1);
	while (text.len > 0 && isdigit(text.data[0]));
	return text;
}

bool jmap_date_parse(struct slice text, struct mail_date *date_r)
{
	static const char pattern[] = "0000-00-00T00:00:00";
	struct slice zone = skip_fraction(slice_from(text, strlen(pattern)));
	const char *date = (const char *)text.data;
	struct buf imap = { 0 };
	uint64_t month;
	bool valid;

	if (slice_eq(zone, SLICE_LIT("Z")))
		zone = SLICE_LIT("+00:00");
	if (!ascii_has_form(slice_first(text, strlen(pattern)), pattern) ||
	    !(ascii_has_form(zone, "+00:00") ||
	      ascii_has_form(zone, "-00:00")) ||
	    !slice_to_u64(slice_of(date + 5, 2), 12, &month) || month == 0)
		return false;
	buf_printf(&imap, "%.2s-%.3s-%.4s %.8s %.3s%.2s", date + 8,
		   calendar_month_name((int)month), date, date + 11,
		   (const char *)zone.data, (const char *)zone.data + 4);
	valid = mail_date_parse_internal(buf_slice(&imap), date_r) == ERR_NONE;
	buf_fini(&imap);
	return valid;
}

bool jmap_utc_date_parse(struct slice text, int64_t *unix_s_r)
{
	struct mail_date date;

	if (!jmap_date_parse(text, &date))
		return false;
	*unix_s_r = date.unix_s;
	return true;
}

json_t *jmap_date_json(struct mail_date date)
{
	struct buf text = { 0 };
	const char *zone;
	json_t *json;

	mail_date_format_numeric(date, &text);
	zone = buf_cstr(&text) + text.len - strlen("+0000");
	if (strcmp(zone, "+0000") == 0)
		json = json_sprintf("%.19sZ", buf_cstr(&text));
	else
		json = json_sprintf("%.22s:%s", buf_cstr(&text), zone + 3);
	buf_fini(&text);
	return json;
}

json_t *jmap_utc_date_json(int64_t unix_s)
{
	return jmap_date_json((struct mail_date){ .unix_s = unix_s });
}
