/*
 * The parts of a date. Most are pieces of its ISO 8601 form.
 */
#include "sieve/date.h"

#include "sieve/text.h"

/* The Modified Julian Day and the weekday of 1970-01-01. */
#define EPOCH_JULIAN_DAY 40587
#define EPOCH_WEEKDAY 4

enum part {
	YEAR,
	MONTH,
	DAY,
	DATE,
	HOUR,
	MINUTE,
	SECOND,
	TIME,
	ZONE,
	ISO8601,
	STD11,
	JULIAN,
	WEEKDAY,
	PARTS
};

static const char *const part_names[PARTS] = {
	"year", "month", "day",     "date",  "hour",   "minute",  "second",
	"time", "zone",  "iso8601", "std11", "julian", "weekday",
};

/* Where a part is in "1996-07-17T02:44:25-0700". */
static const struct {
	uint8_t start, len;
} spans[] = {
	[YEAR] = { 0, 4 },     [MONTH] = { 5, 2 }, [DAY] = { 8, 2 },
	[DATE] = { 0, 10 },    [HOUR] = { 11, 2 }, [MINUTE] = { 14, 2 },
	[SECOND] = { 17, 2 },  [TIME] = { 11, 8 }, [ZONE] = { 19, 5 },
	[ISO8601] = { 0, 22 },
};

bool sieve_date_part_valid(struct slice part)
{
	return sieve_lookup(part, part_names, PARTS) < PARTS;
}

/* Rearranges IMAP's "17-Jul-1996 02:44:25 -0700" into the form of `spans`. */
static void add_numeric(struct mail_date date, struct buf *out)
{
	static const char months[] = "JanFebMarAprMayJunJulAugSepOctNovDec";
	struct buf imap = { 0 };
	size_t month = 0;

	mail_date_format_internal(date, &imap);

	const char *text = buf_cstr(&imap);

	while (month < 11 && memcmp(months + 3 * month, text + 3, 3) != 0)
		month++;
	buf_printf(out, "%.4s-%02zu-%c%cT%.8s%.5s", text + 7, month + 1,
		   text[0] == ' ' ? '0' : text[0], text[1], text + 12,
		   text + 21);
	buf_fini(&imap);
}

static void add_span(struct mail_date date, enum part part, struct buf *out)
{
	struct buf all = { 0 };

	add_numeric(date, &all);
	if (part == ISO8601 && date.zone_min == 0) {
		buf_printf(out, "%.*sZ", spans[ZONE].start, buf_cstr(&all));
	} else {
		buf_add(out, all.data + spans[part].start, spans[part].len);
		if (part == ISO8601)
			buf_printf(out, ":%s",
				   buf_cstr(&all) + spans[part].len);
	}
	buf_fini(&all);
}

void sieve_date_part_add(struct mail_date date, struct slice part,
			 struct buf *out)
{
	enum part which = (enum part)sieve_lookup(part, part_names, PARTS);
	int32_t day = mail_date_day(date);

	if (which == STD11)
		mail_date_format(date, out);
	else if (which == JULIAN)
		buf_printf(out, "%d", day + EPOCH_JULIAN_DAY);
	else if (which == WEEKDAY)
		buf_printf(out, "%d", (day % 7 + 7 + EPOCH_WEEKDAY) % 7);
	else if (which < PARTS)
		add_span(date, which, out);
}

bool sieve_zone_parse(struct slice text, int32_t *minutes_r)
{
	uint64_t hhmm;

	if (text.len != 5 || !sieve_among(text.data[0], "+-") ||
	    !slice_to_u64(slice_from(text, 1), 9959, &hhmm) || hhmm % 100 > 59)
		return false;
	*minutes_r = (int32_t)(hhmm / 100 * 60 + hhmm % 100);
	if (text.data[0] == '-')
		*minutes_r = -*minutes_r;
	return true;
}
