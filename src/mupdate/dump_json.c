/*
 * A mailbox of a dump, as JSON (RFC 8259).
 *
 * Of its members only some are looked at. Cyrus writes UTF-8 as it is; escapes
 * stand for octets that it has no other way to write.
 */
#include "mupdate/dump_json.h"

#include "base/text/ascii.h"
#include "base/text/base64.h"
#include "base/buf.h"
#include "base/text/unicode.h"

struct reader {
	struct slice in;
	struct arena *arena;
	struct slice partition;
	struct slice server;
	struct slice type;
	struct buf acl;
};

/* The octet, behind white space. */
static bool take(struct reader *reader, uint8_t octet)
{
	(void)ascii_cut(&reader->in, ascii_is_space);
	return slice_cut_start(&reader->in, octet);
}

/* ---- strings ---- */

/* "00e4"; nobody escapes what needs two of them. */
static bool add_unicode(struct slice digits, struct buf *out)
{
	struct buf octets = { 0 };
	unsigned code = 0xd800;

	if (digits.len == 4 && !hex_decode(digits, &octets))
		code = (unsigned)octets.data[0] << 8 | octets.data[1];
	buf_fini(&octets);
	if (code >= 0xd800 && code <= 0xdfff)
		return false;
	utf8_add(code, out);
	return true;
}

/* What stands behind a backslash. */
static bool add_escape(struct slice *in, struct buf *out)
{
	static const char names[] = "\"\\/bfnrt";
	static const char octets[] = "\"\\/\b\f\n\r\t";
	uint8_t name = in->data[0];
	size_t at = slice_find(slice_str(names), name);
	struct slice digits;

	*in = slice_from(*in, 1);
	if (name != 'u') {
		buf_add_octet(out, (uint8_t)octets[at]);
		return octets[at];
	}
	digits = slice_first(*in, 4);
	*in = slice_from(*in, digits.len);
	return add_unicode(digits, out);
}

static bool unescape(struct slice *string, struct arena *arena)
{
	struct slice in = *string;
	struct buf text = { 0 };
	bool ok = true;

	buf_add_slice(&text, slice_cut(&in, '\\'));
	while (ok && in.len) {
		ok = add_escape(&in, &text);
		buf_add_slice(&text, slice_cut(&in, '\\'));
	}
	*string = arena_take(arena, &text);
	return ok;
}

static bool take_string(struct reader *reader, struct slice *string_r)
{
	struct slice in;
	bool escaped = false;
	size_t len = 0;

	if (!take(reader, '"'))
		return false;
	in = reader->in;
	while (len < in.len && in.data[len] != '"') {
		escaped = escaped || in.data[len] == '\\';
		len += in.data[len] == '\\' ? 2 : 1;
	}
	if (len >= in.len)
		return false;
	*string_r = slice_first(in, len);
	reader->in = slice_from(in, len + 1);
	return !escaped || unescape(string_r, reader->arena);
}

/* ---- objects ---- */

/* Takes the value of one member. */
typedef bool member(struct reader *reader, struct slice name);

static bool take_object(struct reader *reader, member *take_member)
{
	struct slice name;

	if (!take(reader, '{'))
		return false;
	if (take(reader, '}'))
		return true;
	do {
		if (!take_string(reader, &name) || !take(reader, ':') ||
		    !take_member(reader, name))
			return false;
	} while (take(reader, ','));
	return take(reader, '}');
}

static bool acl_member(struct reader *reader, struct slice name)
{
	struct slice rights;

	if (!take_string(reader, &rights))
		return false;
	buf_add_slice(&reader->acl, name);
	buf_add_octet(&reader->acl, '\t');
	buf_add_slice(&reader->acl, rights);
	buf_add_octet(&reader->acl, '\t');
	return true;
}

/* What nobody asks for: strings, and the list of former names. */
static bool skip_value(struct reader *reader)
{
	unsigned depth = 0;
	struct slice text;

	do {
		if (take(reader, '[') || take(reader, '{'))
			depth++;
		else if (depth && (take(reader, ']') || take(reader, '}')))
			depth--;
		else if (!take_string(reader, &text))
			return false;
		while (depth && (take(reader, ',') || take(reader, ':')))
			continue;
	} while (depth);
	return true;
}

static bool mailbox_member(struct reader *reader, struct slice name)
{
	if (slice_eq(name, SLICE_LIT("partition")))
		return take_string(reader, &reader->partition);
	if (slice_eq(name, SLICE_LIT("server")))
		return take_string(reader, &reader->server);
	if (slice_eq(name, SLICE_LIT("mbtype")))
		return take_string(reader, &reader->type);
	if (slice_eq(name, SLICE_LIT("acl")))
		return take_object(reader, acl_member);
	return skip_value(reader);
}

/* ---- the mailbox ---- */

static void fill(struct reader *reader, struct mupdate_record *record)
{
	struct buf location = { 0 };

	if (slice_has(reader->type, 'd') || slice_has(reader->type, 'i'))
		record->state = MUPDATE_GONE; /* deleted, or never there */
	else if (slice_has(reader->type, 'z') || slice_has(reader->type, 'm'))
		record->state = MUPDATE_RESERVED; /* or in mid-transfer */
	else
		record->state = MUPDATE_ACTIVE;
	if (reader->server.len) {
		buf_add_slice(&location, reader->server);
		buf_add_octet(&location, '!');
	}
	buf_add_slice(&location, reader->partition);
	record->location = arena_slice(reader->arena, buf_slice(&location));
	record->acl = arena_slice(reader->arena, buf_slice(&reader->acl));
	buf_fini(&location);
}

const char *mupdate_dump_read_member(struct slice text, struct arena *arena,
				     struct mupdate_record *record_r)
{
	struct reader reader = { .in = text, .arena = arena };
	bool ok = take_string(&reader, &record_r->name) && record_r->name.len &&
		  take(&reader, ':') && take_object(&reader, mailbox_member) &&
		  reader.in.len == 0;

	if (ok)
		fill(&reader, record_r);
	buf_fini(&reader.acl);
	return ok ? NULL : "not a mailbox entry in Cyrus's format";
}
