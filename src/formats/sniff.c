/*
 * Detection of file types (sniff.h).
 */
#include "formats/sniff.h"

#include "base/attr.h"
#include "base/text/ascii.h"
#include "base/text/unicode.h"
#include "formats/mbox.h"

#define TAR_BLOCK 512
#define TAR_SUM_AT 148
#define TAR_SUM_SIZE 8

struct slice sniff_skip_preamble(struct slice text)
{
	text = utf8_skip_bom(text);
	return slice_from(text, ascii_span_of(text, "\r\n"));
}

/* ---- headers ---- */

/* Empty if the text does not begin with a field. */
static struct slice field_name(struct slice text)
{
	size_t len = 0;
	size_t colon;

	while (len < text.len && text.data[len] > ' ' && text.data[len] < 127 &&
	       !strchr(":<>\"{}()[]#=/", text.data[len]))
		len++;
	for (colon = len; colon < text.len && text.data[colon] == ' '; colon++)
		;
	if (colon == text.len || text.data[colon] != ':')
		return SLICE_NONE;
	return slice_first(text, len);
}

bool sniff_is_field(struct slice text)
{
	return field_name(text).len > 0;
}

static bool is_mail_field(struct slice name)
{
	struct slice known = SLICE_LIT(
		"From To Cc Subject Date Received Message-ID Return-Path "
		"Delivered-To MIME-Version Content-Type Sender Reply-To "
		"In-Reply-To References DKIM-Signature");

	return slice_has_word_nocase(known, name) ||
	       slice_has_prefix_nocase(name, SLICE_LIT("X-")) ||
	       slice_has_prefix_nocase(name, SLICE_LIT("ARC-"));
}

unsigned sniff_mail_fields(struct slice text)
{
	unsigned count = 0;

	text = slice_first(text, SNIFF_SIZE);
	while (text.len > 0) {
		struct slice line = slice_cut(&text, '\n');

		if (line.len > 0 &&
		    (line.data[0] == ' ' || line.data[0] == '\t'))
			continue;
		if (!sniff_is_field(line))
			break;
		count += is_mail_field(field_name(line));
	}
	return count;
}

static enum sniff_kind sniff_text(struct slice head)
{
	struct slice text = sniff_skip_preamble(head);
	struct slice rest = text;
	struct slice first = slice_cut(&rest, '\n');

	if (slice_trim(text).len == 0)
		return head.len < SNIFF_SIZE ? SNIFF_EMPTY : SNIFF_TEXT;
	if (slice_has(first, '\0') && !sniff_is_field(text))
		return SNIFF_BINARY;
	if (first.len == text.len && slice_find(first, '\r') + 1 < first.len &&
	    !slice_has(first, '\0'))
		return SNIFF_CR_ONLY;
	if (mbox_begins(text))
		return SNIFF_MBOX;
	/* Their X- properties would pass for header fields of mail. */
	if (slice_has_prefix_nocase(text, SLICE_LIT("BEGIN:VCALENDAR")) ||
	    slice_has_prefix_nocase(text, SLICE_LIT("BEGIN:VCARD")))
		return SNIFF_FIELDS;
	if (sniff_mail_fields(text) > 0)
		return SNIFF_MESSAGE;
	/* One damaged line, such as ">From ...", may precede a header. */
	if (sniff_mail_fields(rest) > 1)
		return SNIFF_MESSAGE;
	if (slice_has(text, '\0'))
		return SNIFF_BINARY;
	return sniff_is_field(text) ? SNIFF_FIELDS : SNIFF_TEXT;
}

/* ---- magic numbers ---- */

/* The oldest tars have no magic number, but all have a checksum. */
static bool is_tar(struct slice head)
{
	uint32_t sum = TAR_SUM_SIZE * ' ';
	uint32_t stored = 0;

	if (head.len < TAR_BLOCK)
		return false;
	for (size_t i = 0; i < TAR_BLOCK; i++) {
		uint8_t byte = head.data[i];

		if (i < TAR_SUM_AT || i >= TAR_SUM_AT + TAR_SUM_SIZE)
			sum += byte;
		else if (byte >= '0' && byte <= '7')
			stored = stored * 8 + (uint32_t)(byte - '0');
		else if (byte != ' ' && byte != '\0')
			return false;
	}
	return sum == stored && slice_find(head, '\0') < TAR_BLOCK;
}

enum sniff_kind sniff(struct slice head)
{
#define MAGIC(text, kind)                    \
	{                                    \
		text, sizeof(text) - 1, kind \
	}
	static const struct {
		const char *bytes;
		size_t len;
		enum sniff_kind kind;
	} magics[] = {
		MAGIC("\x1f\x8b", SNIFF_GZIP),
		MAGIC("\x1f\x9d", SNIFF_COMPRESSED),
		MAGIC("BZh", SNIFF_COMPRESSED),
		MAGIC("\3757zXZ\0", SNIFF_COMPRESSED),
		MAGIC("\x5d\0\0", SNIFF_COMPRESSED),
		MAGIC("\x28\xb5\x2f\xfd", SNIFF_COMPRESSED),
		MAGIC("P*M\x18", SNIFF_COMPRESSED), /* pzstd */
		MAGIC("\x04\x22\x4d\x18", SNIFF_COMPRESSED),
		MAGIC("\x02\x21\x4c\x18", SNIFF_COMPRESSED),
		MAGIC("LZIP", SNIFF_COMPRESSED),
		MAGIC("PK\3\4", SNIFF_ZIP),
		MAGIC("PK\5\6", SNIFF_ZIP),
		MAGIC("7z\xbc\xaf\x27\x1c", SNIFF_ZIP),
		MAGIC("2 M1e C", SNIFF_DBOX),
		MAGIC("!BDN", SNIFF_PST),
		MAGIC("\xff\xfe", SNIFF_UTF16),
		MAGIC("\xfe\xff", SNIFF_UTF16),
		MAGIC("\x89PNG", SNIFF_NOT_MAIL),
		MAGIC("\xff\xd8\xff", SNIFF_NOT_MAIL),
		MAGIC("GIF8", SNIFF_NOT_MAIL),
		MAGIC("%PDF-", SNIFF_NOT_MAIL),
		MAGIC("\177ELF", SNIFF_NOT_MAIL),
		MAGIC("#!/", SNIFF_NOT_MAIL),
		MAGIC("SQLite format 3", SNIFF_NOT_MAIL),
	};
#undef MAGIC

	head = slice_first(head, SNIFF_SIZE);
	if (is_tar(head))
		return SNIFF_TAR;
	if (slice_has_prefix(head, SNIFF_DOVECOT_LZ4))
		return SNIFF_COMPRESSED;
	for (size_t i = 0; i < ARRAY_LEN(magics); i++)
		if (slice_has_prefix(head,
				     slice_of(magics[i].bytes, magics[i].len)))
			return magics[i].kind;
	return sniff_text(head);
}

bool sniff_is_control_file(struct slice name)
{
	static const char *const prefixes[] = {
		".",
		"dovecot",
		"cyrus.",
		"courier",
		"maildirfolder",
		"maildirsize",
		"Thumbs.db",
		"desktop.ini",
		"subscriptions",
		"Info.plist",
		"popstate.dat",
		"msgFilterRules.dat",
		"filterlog.",
		"junklog.",
		"table_of_contents",
		"archive_browser.html",
	};
	static const char *const suffixes[] = {
		".msf",
		".sieve",
		".svbin",
		".lock",
		".sub",
		"sub.db",
		".index",
		".index.ids",
		".toc",
		".cmeta",
		".index.data",
		".ev-summary",
		".ev-summary-meta",
	};

	for (size_t i = 0; i < ARRAY_LEN(prefixes); i++)
		if (slice_has_prefix(name, slice_str(prefixes[i])))
			return true;
	for (size_t i = 0; i < ARRAY_LEN(suffixes); i++)
		if (slice_has_suffix(name, slice_str(suffixes[i])))
			return true;
	return false;
}
