/*
 * The stored form is a byte with a bit for each bulky name that the header has,
 * and then the fields in the form of field_codec.h.
 *
 * Never change the two tables: a stored structure does not say which names it
 * was made for. Other names need another version in structure.c.
 */
#include "mail/listed_fields.h"

#include "base/pack.h"
#include "mail/field_codec.h"

/* Bytes that most messages need, so that buffers seldom grow. */
#define TEXT_USUAL 2000
#define PACKED_USUAL 250

#define W(s)                                        \
	{                                           \
		(const uint8_t *)(s), sizeof(s) - 1 \
	}

/* Each under the first client that lists it. */
static const struct slice listed[] = {
	/* Roundcube */
	W("Date"),
	W("From"),
	W("To"),
	W("Subject"),
	W("Content-Type"),
	W("Cc"),
	W("Reply-To"),
	W("List-Post"),
	W("Disposition-Notification-To"),
	W("X-Priority"),
	W("Content-Transfer-Encoding"),
	/* Thunderbird */
	W("Bcc"),
	W("Message-ID"),
	W("Priority"),
	W("References"),
	W("Newsgroups"),
	W("In-Reply-To"),
	/* K-9 Mail */
	W("Sender"),
	W("List-Unsubscribe"),
	W("X-K9mail-Identity"),
	W("Chat-Version"),
	/* Mutt and NeoMutt */
	W("Content-Description"),
	W("Lines"),
	W("List-Subscribe"),
	W("X-Label"),
	W("X-Original-To"),
	/* SnappyMail */
	W("Delivered-To"),
	W("X-MSMail-Priority"),
	W("Importance"),
	W("X-Draft-Info"),
	W("X-Confirm-Reading-To"),
	W("Authentication-Results"),
	W("X-DKIM-Authentication-Results"),
	W("X-Spamd-Result"),
	W("X-Spam-Status"),
	W("X-Spam-Flag"),
	W("X-Spam-Info"),
	W("X-Bogosity"),
	W("X-Virus"),
	W("X-Virus-Scanned"),
	W("X-Virus-Status"),
	/* Outlook Express and Windows Live Mail */
	W("X-Ref"),
	W("X-MSOESRec"),
	/* Apple Mail */
	W("List-Id"),
	W("X-Uniform-Type-Identifier"),
	W("X-Universally-Unique-Identifier"),
	W("Received-SPF"),
	W("BIMI-Location"),
	W("X-BIMI-Indicator-Hash"),
};

/*
 * Keys, signatures and images, which do not compress. Only their absence is
 * recorded.
 */
static const struct slice bulky[] = {
	/* SnappyMail */
	W("Autocrypt"),
	/* Apple Mail */
	W("DKIM-Signature"),
	W("BIMI-Indicator"),
	W("X-Forefront-Antispam-Report"),
};

#undef W

/* The index of the name; `count` if it is not there. */
static size_t find_name(const struct slice *table, size_t count,
			struct slice name)
{
	for (size_t i = 0; i < count; i++)
		if (table[i].len == name.len &&
		    ((table[i].data[0] ^ name.data[0]) & ~('a' ^ 'A')) == 0 &&
		    slice_eq_nocase(table[i], name))
			return i;
	return count;
}

static bool is_listed(struct slice name)
{
	return find_name(listed, ARRAY_LEN(listed), name) < ARRAY_LEN(listed);
}

/* 0: it is not bulky. */
static unsigned bulky_bit(struct slice name)
{
	size_t i = find_name(bulky, ARRAY_LEN(bulky), name);

	return i < ARRAY_LEN(bulky) ? 1U << i : 0;
}

/* ---- adding them ---- */

/* The empty line at the end of `header`, if there is one. */
static struct slice empty_line(struct slice header)
{
	struct slice before = header;

	if (!slice_cut_end(&before, '\n'))
		return SLICE_NONE;
	(void)slice_cut_end(&before, '\r');
	if (before.len > 0 && before.data[before.len - 1] != '\n')
		return SLICE_NONE;
	return slice_from(header, before.len);
}

bool mail_listed_collect(struct buf *start, struct slice bytes)
{
	size_t at = start->len;

	buf_add_slice(start, slice_first(bytes, MAIL_LISTED_HEADER_MAX - at));
	while (at < start->len) {
		size_t line = at;

		at += slice_find(slice_from(buf_slice(start), at), '\n') + 1;
		if (at - line <= strlen("\r\n") &&
		    empty_line(slice_first(buf_slice(start), at)).len > 0)
			return true;
	}
	return start->len == MAIL_LISTED_HEADER_MAX;
}

/* Appends nothing if the fields are too large. */
static void pack_fields(const struct mime_part *root, struct slice header,
			struct buf *out)
{
	struct mail_header_field field;
	struct slice rest = header;
	struct buf text = { 0 };
	unsigned present = 0;

	(void)buf_reserve(&text, TEXT_USUAL);
	(void)buf_reserve(out, PACKED_USUAL);
	while (mail_header_next(&rest, &field))
		if (is_listed(field.name))
			buf_add_slice(&text, field.whole);
		else
			present |= bulky_bit(field.name);
	buf_add_slice(&text, empty_line(header));
	if (text.len <= FIELD_CODEC_TEXT_MAX) {
		pack_u8(out, (uint8_t)present);
		field_codec_pack(root, buf_slice(&text), out);
	}
	buf_fini(&text);
}

void mail_listed_add(struct buf *structure, const struct mime_part *root,
		     struct slice start)
{
	struct buf packed = { 0 };

	if (root->body_begin <= start.len &&
	    root->body_begin <= MAIL_LISTED_HEADER_MAX)
		pack_fields(root, slice_first(start, (size_t)root->body_begin),
			    &packed);
	if (packed.len > MAIL_LISTED_PACKED_MAX)
		buf_clear(&packed);
	mail_structure_set_fields(structure, buf_slice(&packed));
	buf_fini(&packed);
}

/* ---- reading them ---- */

bool mail_listed_has(const struct mime_part *root, const struct slice *names,
		     size_t count)
{
	struct slice stored = root->envelope->listed_fields;

	if (stored.len == 0)
		return false;
	for (size_t i = 0; i < count; i++)
		if (!is_listed(names[i]) &&
		    !(bulky_bit(names[i]) & ~(unsigned)stored.data[0]))
			return false;
	return true;
}

bool mail_listed_get(const struct mime_part *root, const struct slice *names,
		     size_t count, struct buf *header)
{
	buf_clear(header);
	return mail_listed_has(root, names, count) &&
	       field_codec_unpack(root,
				  slice_from(root->envelope->listed_fields, 1),
				  header);
}
