/*
 * Dates of From_ lines (mbox_date.h).
 *
 * The line is cut into words. The time of day is the anchor: its neighbours are
 * tried in each known order, rewritten as an RFC 5322 date, and parsed as that.
 */
#include "formats/mbox_date.h"

#include "base/attr.h"
#include "base/buf.h"
#include "base/text/ascii.h"
#include "base/time/calendar.h"
#include "mail/date.h"
#include "mail/header.h"

#define WORDS_MAX 32 /* of a line; a date takes up to seven */

struct words {
	struct slice at[WORDS_MAX];
	int count;
};

struct parts {
	struct slice day;
	struct slice month;
	struct slice year;
	struct slice clock;
	struct slice zone;
};

/* Empty outside the line. */
static struct slice word(const struct words *words, int n)
{
	return n >= 0 && n < words->count ? words->at[n] : SLICE_NONE;
}

/* Does the text begin like `shape`, in which '0' is any digit? */
static bool has_shape(struct slice text, const char *shape)
{
	return ascii_has_form(slice_first(text, strlen(shape)), shape);
}

static bool is_number(struct slice text, size_t min, size_t max)
{
	uint64_t value;

	return text.len >= min && text.len <= max &&
	       slice_to_u64(text, UINT32_MAX, &value);
}

static void split(struct slice line, struct words *words_r)
{
	size_t start = 0;

	words_r->count = 0;
	for (size_t i = 0; i <= line.len && words_r->count < WORDS_MAX; i++) {
		struct slice text = slice_from(slice_first(line, i), start);
		uint8_t byte = i < line.len ? line.data[i] : ' ';

		if (byte > ' ' && byte != ',' &&
		    !(byte == 'T' && has_shape(text, "0000-00-00")))
			continue;
		if (text.len > 0)
			words_r->at[words_r->count++] = text;
		start = i + 1;
	}
}

/* ---- zones ---- */

/* Appends "+0100" for a zone in any spelling; false: the text is none. */
static bool add_zone(struct slice text, struct buf *out)
{
	static const char *const zones[][2] = {
		{ "Z", "+0000" },    { "UT", "+0000" },   { "UTC", "+0000" },
		{ "GMT", "+0000" },  { "WET", "+0000" },  { "WEST", "+0100" },
		{ "BST", "+0100" },  { "CET", "+0100" },  { "MET", "+0100" },
		{ "CEST", "+0200" }, { "MEST", "+0200" }, { "EET", "+0200" },
		{ "EEST", "+0300" }, { "MSK", "+0300" },  { "JST", "+0900" },
		{ "KST", "+0900" },  { "AEST", "+1000" }, { "AEDT", "+1100" },
		{ "NZST", "+1200" }, { "NZDT", "+1300" }, { "EST", "-0500" },
		{ "EDT", "-0400" },  { "CST", "-0600" },  { "CDT", "-0500" },
		{ "MST", "-0700" },  { "MDT", "-0600" },  { "PST", "-0800" },
		{ "PDT", "-0700" },
	};

	for (size_t i = 0; i < ARRAY_LEN(zones); i++)
		if (slice_eq_nocase(text, slice_str(zones[i][0]))) {
			buf_add_str(out, zones[i][1]);
			return true;
		}
	if (slice_has_prefix(text, SLICE_LIT("GMT")) ||
	    slice_has_prefix(text, SLICE_LIT("UTC")))
		text = slice_from(text, 3);
	if (!has_shape(text, "+00") && !has_shape(text, "-00"))
		return false;
	buf_add_slice(out, slice_first(text, 3));
	text = slice_from(text, 3);
	if (has_shape(text, ":"))
		text = slice_from(text, 1);
	buf_add_slice(out, text.len ? slice_first(text, 2) : SLICE_LIT("00"));
	return true;
}

/* ---- orders of the parts ---- */

static bool compose(const struct parts *parts, struct mbox_date *date_r)
{
	struct buf text = { 0 };
	struct mail_date date;
	bool good;

	if (!is_number(parts->day, 1, 2) || !is_number(parts->year, 2, 4) ||
	    parts->month.len < 3)
		return false;
	buf_printf(&text, "%.*s %.*s %.*s %.*s ", SLICE_FMT(parts->day),
		   SLICE_FMT(slice_first(parts->month, 3)),
		   SLICE_FMT(parts->year), SLICE_FMT(parts->clock));
	date_r->has_zone = add_zone(parts->zone, &text);
	good = mail_date_parse(buf_slice(&text), &date) == ERR_NONE;
	date_r->unix_s = good ? date.unix_s : 0;
	buf_fini(&text);
	return good;
}

/* "Mar 4 12:00:00 [zone [DST]] 2020 [zone]" */
static bool try_ctime(const struct words *words, int at, struct parts parts,
		      struct mbox_date *date_r)
{
	int year = at + 1;

	while (year < at + 3 && !is_number(word(words, year), 2, 4))
		year++;
	parts.month = word(words, at - 2);
	parts.day = word(words, at - 1);
	parts.year = word(words, year);
	if (!parts.zone.len)
		parts.zone = word(words, year > at + 1 ? at + 1 : year + 1);
	if (compose(&parts, date_r))
		return true;
	parts.day = word(words, at - 2);
	parts.month = word(words, at - 1);
	return compose(&parts, date_r);
}

/* "4 Mar 2020", "Mar 4 2020", "4-Mar-2020" or "2020-03-04", then the time. */
static bool try_date_first(const struct words *words, int at,
			   struct parts parts, struct mbox_date *date_r)
{
	struct slice last = word(words, at - 1);
	uint64_t month;

	if (!parts.zone.len)
		parts.zone = word(words, at + 1);
	if (has_shape(last, "0000-00-00")) {
		parts.year = slice_cut(&last, '-');
		if (!slice_to_u64(slice_cut(&last, '-'), 12, &month) || !month)
			return false;
		parts.month = slice_of(calendar_month_name((int)month), 3);
		parts.day = last;
	} else if (slice_has(last, '-')) {
		parts.day = slice_cut(&last, '-');
		parts.month = slice_cut(&last, '-');
		parts.year = last;
	} else {
		bool day_first = is_number(word(words, at - 3), 1, 2);

		parts.day = word(words, day_first ? at - 3 : at - 2);
		parts.month = word(words, day_first ? at - 2 : at - 3);
		parts.year = last;
	}
	return compose(&parts, date_r);
}

/* "12:00:00.5+01:00" is a time, a fraction and a zone. */
static struct parts split_clock(struct slice text)
{
	struct slice clock =
		slice_first(text, ascii_span_of(text, "0123456789:"));

	text = slice_from(text, clock.len);
	text = slice_from(text, ascii_span_of(text, "0123456789."));
	return (struct parts){ .clock = clock, .zone = text };
}

bool mbox_date_parse(struct slice line, struct mbox_date *date_r)
{
	struct words words;

	split(line, &words);
	for (int at = 0; at < words.count; at++) {
		struct slice text = words.at[at];

		if (!has_shape(text, "0:00") && !has_shape(text, "00:00"))
			continue;
		if (try_ctime(&words, at, split_clock(text), date_r) ||
		    try_date_first(&words, at, split_clock(text), date_r))
			return true;
	}
	return false;
}

int64_t mbox_date_of_header(struct slice message)
{
	struct mail_header_field field;
	struct mail_date date;

	if (mail_header_find(message, SLICE_LIT("Received"), &field)) {
		struct slice rest = field.value;

		while (slice_has(rest, ';'))
			slice_cut(&rest, ';');
		if (mail_date_parse(rest, &date) == ERR_NONE)
			return date.unix_s;
	}
	if (mail_header_find(message, SLICE_LIT("Date"), &field) &&
	    mail_date_parse(field.value, &date) == ERR_NONE)
		return date.unix_s;
	return 0;
}
