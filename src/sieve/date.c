/*
 * The parts of a date. Most are pieces of its ISO 8601 form.
 */
#include "sieve/date.h"

#include "base/text/ascii.h"
#include "sieve/text.h"

/* The Modified Julian Day and the weekday of 1970-01-01. */
#define EPOCH_JULIAN_DAY 40587
#define EPOCH_WEEKDAY 4

/* 1900-01-01 (RFC 5322 section 3.3), in days since 1970. */
#define FIRST_DAY (-25567)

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

/* mail_date_parse guesses at "Wed 29 May" and "23:9:53"; Sieve may not. */
static bool is_well_formed(struct slice text)
{
	struct slice time = slice_from(text, slice_find(text, ':'));

	if (ascii_is_letter(text.data[0]) && !slice_has(text, ','))
		return false;
	for (; slice_has_prefix(time, SLICE_LIT(":"));
	     time = slice_from(time, 3)) {
		if (time.len < 3 || (ascii_is_digit(time.data[1]) &&
				     !ascii_is_digit(time.data[2])))
			return false;
	}
	return true;
}

bool sieve_date_of_field(struct slice value, struct mail_date *date_r)
{
	size_t start = value.len;

	while (start > 0 && value.data[start - 1] != ';')
		start--;
	value = slice_trim(slice_from(value, start));
	return value.len > 0 && is_well_formed(value) &&
	       mail_date_parse(value, date_r) == ERR_NONE &&
	       mail_date_day(*date_r) >= FIRST_DAY;
}

bool sieve_date_part_valid(struct slice part)
{
	return slice_index_nocase(part, part_names, PARTS) < PARTS;
}

static void add_span(struct mail_date date, enum part part, struct buf *out)
{
	struct buf all = { 0 };

	mail_date_format_numeric(date, &all);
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
	enum part which =
		(enum part)slice_index_nocase(part, part_names, PARTS);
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

	if (text.len != 5 || !ascii_is_one_of(text.data[0], "+-") ||
	    !slice_to_u64(slice_from(text, 1), 9959, &hhmm) || hhmm % 100 > 59)
		return false;
	*minutes_r = (int32_t)(hhmm / 100 * 60 + hhmm % 100);
	if (text.data[0] == '-')
		*minutes_r = -*minutes_r;
	return true;
}
