/*
 * Flags in header fields (mbox_status.h).
 */
#include "formats/mbox_status.h"

#include "base/attr.h"
#include "base/text/ascii.h"
#include "mail/word.h"

#define MOZILLA_READ 0x0001
#define MOZILLA_REPLIED 0x0002
#define MOZILLA_MARKED 0x0004
#define MOZILLA_EXPUNGED 0x0008
#define MOZILLA_FORWARDED 0x1000
#define MOZILLA_IMAP_DELETED 0x00200000 /* in X-Mozilla-Status2 */

#define EVOLUTION_ANSWERED 0x01
#define EVOLUTION_DELETED 0x02
#define EVOLUTION_DRAFT 0x04
#define EVOLUTION_FLAGGED 0x08
#define EVOLUTION_SEEN 0x10

#define HEX_DIGITS_MAX 8

static bool is(struct slice text, const char *name)
{
	return slice_eq_nocase(text, slice_str(name));
}

/* "RO" or "AF"; "Status: Rejected" is the sender's field. */
static bool is_letters(struct slice value)
{
	return ascii_has_only(value, "RONUADFTCSGP \t\r\n");
}

static uint32_t hex_value(struct slice text)
{
	uint32_t value = 0;

	text = slice_first(slice_trim(text), HEX_DIGITS_MAX);
	for (size_t i = 0; i < text.len; i++) {
		size_t digit = slice_find(SLICE_LIT("0123456789abcdef"),
					  text.data[i] | 0x20);

		if (digit > 15)
			break;
		value = value * 16 + (uint32_t)digit;
	}
	return value;
}

static void set_if(struct format_flags *flags, bool condition, unsigned flag)
{
	if (condition)
		flags->system |= flag;
}

static void read_mozilla(struct slice value, struct format_flags *flags,
			 struct mbox_status *status)
{
	uint32_t bits = hex_value(value);

	set_if(flags, bits & MOZILLA_READ, FORMAT_SEEN);
	set_if(flags, bits & MOZILLA_REPLIED, FORMAT_ANSWERED);
	set_if(flags, bits & MOZILLA_MARKED, FORMAT_FLAGGED);
	if (bits & MOZILLA_FORWARDED)
		format_flags_add_keyword(flags, SLICE_LIT("$Forwarded"));
	status->expunged = bits & MOZILLA_EXPUNGED;
}

/* "0000002a-0010": the UID, then the flags. */
static void read_evolution(struct slice value, struct format_flags *flags)
{
	uint32_t bits;

	slice_cut(&value, '-');
	bits = hex_value(value);
	set_if(flags, bits & EVOLUTION_ANSWERED, FORMAT_ANSWERED);
	set_if(flags, bits & EVOLUTION_DELETED, FORMAT_DELETED);
	set_if(flags, bits & EVOLUTION_DRAFT, FORMAT_DRAFT);
	set_if(flags, bits & EVOLUTION_FLAGGED, FORMAT_FLAGGED);
	set_if(flags, bits & EVOLUTION_SEEN, FORMAT_SEEN);
}

/* Servers separate keywords by blanks, some clients by commas. */
static void read_keywords(struct slice value, bool from_server,
			  struct format_flags *flags)
{
	uint8_t separator = !from_server && slice_has(value, ',') ? ',' : ' ';
	struct buf text = { 0 };
	struct slice rest;

	mail_header_unfold(value, &text);
	for (size_t i = 0; i < text.len; i++)
		if (text.data[i] == '\t')
			text.data[i] = ' ';
	for (rest = buf_slice(&text); rest.len > 0;) {
		struct slice name = slice_trim(slice_cut(&rest, separator));

		if (name.len > 0)
			format_flags_add_label(flags, name);
	}
	buf_fini(&text);
}

/* A label that contains a comma is quoted. */
static struct slice next_label(struct slice *rest)
{
	struct slice label;

	*rest = slice_trim(*rest);
	if (!slice_cut_prefix(rest, SLICE_LIT("\"")))
		return slice_trim(slice_cut(rest, ','));
	label = slice_cut(rest, '"');
	slice_cut(rest, ',');
	return label;
}

/* Gmail has no label for read mail in all exports, only one for unread. */
static void read_gmail(struct slice value, struct format_flags *flags)
{
	struct mail_charsets charsets = { 0 };
	struct buf text = { 0 };
	bool unread = false;
	struct slice rest;

	mail_word_decode(value, &charsets, &text);
	for (rest = buf_slice(&text); rest.len > 0;) {
		struct slice label = next_label(&rest);

		if (is(label, "Unread"))
			unread = true;
		else if (is(label, "Starred"))
			flags->system |= FORMAT_FLAGGED;
		else if (is(label, "Draft") || is(label, "Drafts"))
			flags->system |= FORMAT_DRAFT;
		else if (is(label, "Important"))
			format_flags_add_keyword(flags,
						 SLICE_LIT("$Important"));
		else if (is(label, "Spam"))
			format_flags_add_keyword(flags, SLICE_LIT("$Junk"));
		else if (label.len && !is(label, "Opened") &&
			 !is(label, "Inbox"))
			format_flags_add_label(flags, label);
	}
	set_if(flags, !unread, FORMAT_SEEN);
	buf_fini(&text);
	mail_charsets_fini(&charsets);
}

static void read_field(const struct mail_header_field *field,
		       struct format_flags *flags, struct mbox_status *status)
{
	struct slice value = field->value;

	if (is(field->name, "Status") && is_letters(value)) {
		set_if(flags, slice_has(value, 'R'), FORMAT_SEEN);
	} else if (is(field->name, "X-Status") && is_letters(value)) {
		set_if(flags, slice_has(value, 'A'), FORMAT_ANSWERED);
		set_if(flags, slice_has(value, 'F'), FORMAT_FLAGGED);
		set_if(flags, slice_has(value, 'T'), FORMAT_DRAFT);
		set_if(flags, slice_has(value, 'D'), FORMAT_DELETED);
	} else if (is(field->name, "X-Keywords") ||
		   is(field->name, "X-Mozilla-Keys")) {
		read_keywords(value, status->from_server, flags);
	} else if (is(field->name, "X-Mozilla-Status")) {
		read_mozilla(value, flags, status);
	} else if (is(field->name, "X-Mozilla-Status2")) {
		set_if(flags, hex_value(value) & MOZILLA_IMAP_DELETED,
		       FORMAT_DELETED);
	} else if (is(field->name, "X-Evolution")) {
		read_evolution(value, flags);
	} else if (is(field->name, "X-Gmail-Labels")) {
		read_gmail(value, flags);
	}
}

/* In a server's mbox the fields of other programs came with the message. */
static bool is_servers(struct slice name)
{
	static const char *const names[] = {
		"Status", "X-Status",   "X-Keywords",     "X-UID",
		"X-IMAP", "X-IMAPbase", "Content-Length",
	};

	for (size_t i = 0; i < ARRAY_LEN(names); i++)
		if (is(name, names[i]))
			return true;
	return false;
}

void mbox_status_read(struct slice message, bool from_server,
		      struct format_flags *flags, struct mbox_status *status_r)
{
	struct mail_header_field field;

	*status_r = (struct mbox_status){ .from_server = from_server };
	while (mail_header_next(&message, &field))
		if (!from_server || is_servers(field.name))
			read_field(&field, flags, status_r);
}

bool mbox_status_is_private(const struct mail_header_field *field,
			    const struct mbox_status *status)
{
	if (is(field->name, "Status") || is(field->name, "X-Status"))
		return status->from_server || is_letters(field->value);
	if (is_servers(field->name))
		return true;
	return !status->from_server && (is(field->name, "X-Mozilla-Status") ||
					is(field->name, "X-Mozilla-Status2") ||
					is(field->name, "X-Mozilla-Keys") ||
					is(field->name, "X-Evolution"));
}
