/*
 * Cutting an mbox (mbox.h).
 */
#include "formats/mbox.h"

#include "base/text/ascii.h"
#include "base/text/unicode.h"
#include "formats/mbox_date.h"
#include "formats/sniff.h"

#define FROM SLICE_LIT("From ")
#define FROM_LINE_MAX 1000 /* bytes, as of any line (RFC 5322 2.1.1) */
#define GAP_LINES_MAX 8    /* empty lines between two messages */

/* git format-patch writes Mon Sep 17 00:00:00 2001 into every From_ line. */
#define GIT_DATE_S 1000684800

/* The line at the front, with its LF. */
static struct slice first_line(struct slice text)
{
	size_t len = slice_find(text, '\n');

	return slice_first(text, len < text.len ? len + 1 : len);
}

static struct slice after_line(struct slice text)
{
	return slice_from(text, first_line(text).len);
}

static bool is_empty_line(struct slice text)
{
	return slice_has_prefix(text, SLICE_LIT("\n")) ||
	       slice_has_prefix(text, SLICE_LIT("\r\n"));
}

/* ---- separators ---- */

/* "From -", "From ann@example.org", or a line with a date in unknown form. */
static bool could_be_from_line(struct slice line)
{
	struct slice rest = slice_trim(slice_from(line, FROM.len));
	unsigned digits = 0;

	if (!slice_has(rest, ' '))
		return !slice_has_suffix(rest, SLICE_LIT(":"));
	for (size_t i = 0; i < rest.len; i++)
		digits += rest.data[i] >= '0' && rest.data[i] <= '9';
	return digits >= sizeof("20200304") - 1;
}

/*
 * A dated line needs a header after it, or an empty line on both sides. A line
 * without a date needs an empty line before it and a clear header after it.
 */
static bool is_separator(struct slice text, bool after_empty_line)
{
	struct mbox_date date;
	struct slice line;
	struct slice next;

	if (!slice_has_prefix(text, FROM))
		return false;
	line = first_line(slice_first(text, FROM_LINE_MAX));
	if (line.len == FROM_LINE_MAX)
		return false;
	next = slice_first(slice_from(text, line.len), SNIFF_SIZE);
	if (!mbox_date_parse(line, &date))
		return after_empty_line && could_be_from_line(line) &&
		       sniff_mail_fields(next) > 1;
	if (slice_has_prefix(next, SLICE_LIT(">From ")))
		next = after_line(next);
	if (next.len == 0 || is_empty_line(next))
		return after_empty_line &&
		       (date.has_zone || slice_has(line, '@') ||
			slice_has_prefix(line, SLICE_LIT("From - ")));
	return sniff_is_field(utf8_skip_bom(next));
}

bool mbox_begins(struct slice text)
{
	if (!slice_has_prefix(text, FROM) || sniff_is_field(text))
		return false;
	return is_separator(text, true) ||
	       sniff_mail_fields(after_line(text)) > 0;
}

bool mbox_has_separator(struct slice text)
{
	bool after_empty_line = false;
	struct mbox_date date;

	for (; text.len > 0; text = after_line(text)) {
		if (after_empty_line && slice_has_prefix(text, FROM) &&
		    mbox_date_parse(
			    first_line(slice_first(text, FROM_LINE_MAX)),
			    &date) &&
		    date.unix_s != GIT_DATE_S &&
		    sniff_mail_fields(after_line(text)) > 1)
			return true;
		after_empty_line = is_empty_line(text);
	}
	return false;
}

/* A crash leaves NULs before a From_ line, and cat(1) a byte order mark. */
static struct slice skip_filler(struct slice text)
{
	while (text.len > 0 && text.data[0] == '\0')
		text = slice_from(text, 1);
	return utf8_skip_bom(text);
}

/* ---- the end of a message ---- */

/* Moves `*rest` to the next separator, or past the header if that ends first.
 */
static bool skip_header(struct slice *rest)
{
	while (rest->len > 0 && !is_separator(skip_filler(*rest), false)) {
		bool end = is_empty_line(*rest);

		*rest = after_line(*rest);
		if (end)
			return true;
	}
	return false;
}

/* `*body` becomes what follows the message; false: the length is wrong. */
static bool cut_by_length(struct slice header, struct slice *body,
			  size_t *len_r)
{
	struct mail_header_field field;
	struct mbox_date date;
	struct slice rest;
	bool line_start;
	uint64_t len;

	if (!mail_header_find(header, SLICE_LIT("Content-Length"), &field) ||
	    !slice_to_u64(slice_trim(field.value), body->len, &len))
		return false;
	rest = slice_from(*body, (size_t)len);
	line_start = len == 0 || body->data[len - 1] == '\n';
	for (unsigned i = 0; i < GAP_LINES_MAX && is_empty_line(rest); i++) {
		rest = after_line(rest);
		line_start = true;
	}
	rest = skip_filler(rest);
	if (rest.len > 0 &&
	    !(line_start && slice_has_prefix(rest, FROM) &&
	      (is_separator(rest, true) ||
	       mbox_date_parse(first_line(slice_first(rest, FROM_LINE_MAX)),
			       &date))))
		return false;
	*len_r = (size_t)len;
	*body = rest;
	return true;
}

/* The empty line before a separator, or the end, belongs to the mbox. */
static size_t cut_by_separator(struct slice text, struct slice *rest)
{
	size_t empty = 0; /* bytes of the previous line, if it is empty */
	size_t len;

	*rest = text;
	while (rest->len > 0 && !is_separator(skip_filler(*rest), empty > 0)) {
		struct slice line = first_line(*rest);

		empty = is_empty_line(line) ? line.len : 0;
		*rest = slice_from(*rest, line.len);
	}
	len = text.len - rest->len - empty;
	*rest = skip_filler(*rest);
	return len;
}

static void read_date(struct slice from_line, struct mbox_message *message)
{
	struct mbox_date date;

	if (mbox_date_parse(slice_first(from_line, FROM_LINE_MAX), &date) &&
	    date.unix_s > 0 && date.unix_s != GIT_DATE_S) {
		message->date_s = date.unix_s;
		message->local_time =
			!date.has_zone && message->status.from_server;
	} else {
		message->date_s = mbox_date_of_header(message->raw);
	}
}

bool mbox_next(struct mbox *mbox, struct format_flags *flags,
	       struct mbox_message *message_r)
{
	struct slice from_line = first_line(mbox->rest);
	struct slice text = utf8_skip_bom(after_line(mbox->rest));
	struct slice body = text;
	bool has_body = skip_header(&body);
	struct slice header = slice_first(text, text.len - body.len);
	size_t len;

	if (mbox->rest.len == 0)
		return false;
	*message_r = (struct mbox_message){ 0 };
	if (has_body && cut_by_length(header, &body, &len)) {
		len += header.len;
		mbox->rest = body;
	} else {
		len = cut_by_separator(text, &mbox->rest);
		message_r->quoted = true;
	}
	message_r->raw = slice_first(text, len);
	mbox_status_read(header, mbox->from_server, flags, &message_r->status);
	read_date(from_line, message_r);
	return true;
}

bool mbox_open(struct slice text, struct mbox *mbox_r)
{
	struct format_flags flags = { 0 };
	struct mail_header_field field;
	struct mbox_message first;
	struct slice header;

	*mbox_r = (struct mbox){ .rest = sniff_skip_preamble(text) };
	if (!slice_has_prefix(mbox_r->rest, FROM))
		return mbox_r->rest.len == 0;
	header = after_line(mbox_r->rest);
	if (mail_header_find(header, SLICE_LIT("X-IMAP"), &field) &&
	    mail_header_find(header, SLICE_LIT("Subject"), &field) &&
	    slice_has_suffix(slice_trim(field.value),
			     SLICE_LIT("FOLDER INTERNAL DATA"))) {
		mbox_r->from_server = true;
		mbox_next(mbox_r, &flags, &first);
		format_flags_fini(&flags);
	} else {
		/* Thunderbird's first field shows whose the file is now. */
		mbox_r->from_server =
			!slice_has_prefix(header, SLICE_LIT("X-Mozilla-")) &&
			mail_header_find(header, SLICE_LIT("X-IMAPbase"),
					 &field);
	}
	return true;
}

/* ---- the text ---- */

/* ">From " and ">>From " lose one '>'. */
static struct slice unquote(struct slice line)
{
	size_t quotes = ascii_span_of(line, ">");

	if (quotes && slice_has_prefix(slice_from(line, quotes), FROM))
		return slice_from(line, 1);
	return line;
}

/* A line with the lines that continue it. */
static struct slice first_field(struct slice text)
{
	struct slice rest = after_line(text);

	while (rest.len > 0 && (rest.data[0] == ' ' || rest.data[0] == '\t'))
		rest = after_line(rest);
	return slice_first(text, text.len - rest.len);
}

static void add_unquoted(struct slice text, struct buf *out)
{
	while (text.len > 0) {
		struct slice line = first_line(text);

		buf_add_slice(out, unquote(line));
		text = slice_from(text, line.len);
	}
}

void mbox_message_with_fields(const struct mbox_message *message,
			      struct buf *out)
{
	add_unquoted(message->raw, out);
}

void mbox_message_text(const struct mbox_message *message, struct buf *out)
{
	struct slice rest = message->raw;

	while (rest.len > 0 && !is_empty_line(rest)) {
		struct slice whole = first_field(rest);
		struct mail_header_field field;

		if (!mail_header_split(whole, &field) ||
		    !mbox_status_is_private(&field, &message->status))
			buf_add_slice(out, whole);
		rest = slice_from(rest, whole.len);
	}
	if (message->quoted)
		add_unquoted(rest, out);
	else
		buf_add_slice(out, rest);
}
