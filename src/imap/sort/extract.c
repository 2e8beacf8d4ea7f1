/*
 * Makes sort keys (RFC 5256, 5957). All come from the envelope in the stored
 * structure, except References, which is read from the header.
 */
#include "imap/sort/extract.h"

#include "base/pack.h"
#include "base/text/unicode.h"
#include "imap/sort/fields.h"
#include "mail/date.h"
#include "mail/listed_fields.h"
#include "mail/inspect.h"
#include "mail/word.h"

/* Bytes of a header field that are decoded. */
#define FIELD_MAX 8192

/* Fields that are parsed for the envelope of a message without a structure. */
#define ENVELOPE_FIELDS_MAX 32

struct sort_scratch {
	struct arena arena;
	struct mail_charsets charsets;
	struct buf header;
	struct buf text;
	bool undecoded; /* `text` has an encoded word in an unknown charset */
	struct buf folded;
};

static void sort_scratch_fini(struct sort_scratch *scratch)
{
	arena_fini(&scratch->arena);
	mail_charsets_fini(&scratch->charsets);
	buf_fini(&scratch->header);
	buf_fini(&scratch->text);
	buf_fini(&scratch->folded);
}

/* ---- strings ---- */

/* Whether decoding has left an encoded word in it. */
static bool has_encoded_word(struct slice text)
{
	const uint8_t *word =
		text.len ? memmem(text.data, text.len, "=?", 2) : NULL;

	return word &&
	       memmem(word, text.len - (size_t)(word - text.data), "?=", 2);
}

/* What cannot be decoded sorts last, by its bytes (RFC 5255 section 4.6). */
static void add_text(struct slice text, struct sort_scratch *scratch,
		     struct buf *out)
{
	struct buf *folded = &scratch->folded;

	buf_clear(folded);
	if (text.len > 0 && !scratch->undecoded && utf8_valid(text)) {
		unicode_casemap(text, folded);
	} else if (text.len > 0) {
		buf_add_octet(folded, 0xff);
		buf_add_slice(folded, text);
	}
	pack_bytes(out, slice_first(buf_slice(folded), SORT_TEXT_MAX));
}

static void decode(struct slice value, struct sort_scratch *scratch)
{
	buf_clear(&scratch->text);
	/* Decoding trims spaces, but in a quoted name they count. */
	for (size_t i = 0;
	     i < value.len && i < SORT_TEXT_MAX && value.data[i] == ' '; i++)
		buf_add_octet(&scratch->text, ' ');
	mail_word_decode(slice_first(value, FIELD_MAX), &scratch->charsets,
			 &scratch->text);
	scratch->undecoded = has_encoded_word(buf_slice(&scratch->text));
}

/* RFC 5957 section 3. */
static struct slice display_text(const struct mail_address *address,
				 struct sort_scratch *scratch)
{
	struct buf *text = &scratch->text;

	decode(address->name, scratch);
	if (text->len > 0)
		return buf_slice(text);
	buf_add_slice(text, slice_first(address->mailbox, FIELD_MAX));
	if (address->mailbox.data && address->host.data) {
		buf_add_octet(text, '@');
		buf_add_slice(text, slice_first(address->host, FIELD_MAX));
	}
	return buf_slice(text);
}

static struct slice address_text(const struct mail_envelope *envelope,
				 enum sort_key key,
				 struct sort_scratch *scratch)
{
	const struct mail_address *address = envelope->to;

	if (key == SORT_FROM || key == SORT_DISPLAYFROM)
		address = envelope->from;
	else if (key == SORT_CC)
		address = envelope->cc;
	if (!address)
		return SLICE_NONE;
	if (key == SORT_DISPLAYFROM || key == SORT_DISPLAYTO)
		return display_text(address, scratch);
	return slice_first(address->mailbox, FIELD_MAX);
}

static void add_texts(unsigned fields, const struct mail_envelope *envelope,
		      struct sort_scratch *scratch, struct buf *out)
{
	for (enum sort_key key = 0; key < SORT_TEXT_KEYS; key++) {
		bool is_reply = false;

		if (!(fields >> key & 1))
			continue;
		scratch->undecoded = false;
		if (key != SORT_SUBJECT) {
			add_text(address_text(envelope, key, scratch), scratch,
				 out);
			continue;
		}
		decode(envelope->subject, scratch);
		add_text(sort_base_subject(&scratch->text, &is_reply), scratch,
			 out);
		pack_u8(out, is_reply);
	}
}

/* ---- references ---- */

/* False: the field has no further ID. */
static bool add_id(struct slice *field, struct buf *id, struct buf *out)
{
	if (!sort_next_message_id(field, id))
		return false;
	pack_bytes(out, buf_slice(id));
	return true;
}

/* Leaves at most `keep` IDs in the field. An ID takes three bytes or more. */
static void skip_early_ids(struct slice *field, size_t keep, struct buf *id)
{
	struct slice rest = *field;
	size_t count = 0;

	if (field->len <= 3 * keep)
		return;
	while (sort_next_message_id(&rest, id))
		count++;
	for (; count > keep; count--)
		(void)sort_next_message_id(field, id);
}

static void add_references(const struct mail_envelope *envelope,
			   struct sort_scratch *scratch, struct buf *out)
{
	struct slice field = envelope->message_id;
	struct buf *id = &scratch->text;
	struct mail_header_field found;

	if (!add_id(&field, id, out))
		pack_bytes(out, SLICE_NONE);
	if (mail_header_find(buf_slice(&scratch->header),
			     SLICE_LIT("References"), &found) &&
	    add_id(&found.value, id, out)) {
		skip_early_ids(&found.value, SORT_REFERENCES_MAX - 1, id);
		while (add_id(&found.value, id, out))
			continue;
		return;
	}
	field = envelope->in_reply_to;
	(void)add_id(&field, id, out);
}

/* ---- a message ---- */

/* Only first addresses matter, so long fields are cut. */
static const struct mail_envelope *parse_envelope(struct sort_scratch *scratch)
{
	struct slice header = buf_slice(&scratch->header);
	struct mail_envelope_maker maker;
	struct mail_header_field field;
	unsigned left = ENVELOPE_FIELDS_MAX;

	mail_envelope_begin(&maker, &scratch->arena);
	while (left > 0 && mail_header_next(&header, &field)) {
		if (!mail_envelope_wants(field.name))
			continue;
		field.value = slice_first(field.value, FIELD_MAX);
		mail_envelope_add(&maker, &field);
		left--;
	}
	return mail_envelope_finish(&maker);
}

/* RFC 5256 section 2.2. A year before 1900 is not valid (RFC 5322). */
static int64_t sent_date(const struct mail_envelope *envelope)
{
	const int64_t year_1900_s = INT64_C(-2208988800);
	struct mail_date date;

	if (mail_date_parse(envelope->date, &date) || date.unix_s < year_1900_s)
		return SORT_NO_DATE;
	return date.unix_s;
}

/* With a root, only References is needed. */
static enum err read_header(const struct sort_row *row,
			    const struct mime_part *root, struct buf *header)
{
	uint64_t len = root ? root->body_begin : row->size;

	if (len == 0 || (root && mail_listed_get(root, &SLICE_LIT("References"),
						 1, header)))
		return ERR_NONE;
	return row->read(row->arg,
			 len < MIME_HEADER_MAX ? (size_t)len : MIME_HEADER_MAX,
			 header);
}

static enum err extract(unsigned fields, const struct sort_row *row,
			struct sort_scratch *scratch, struct buf *out)
{
	const struct mail_envelope *envelope;
	const struct mime_part *root = NULL;
	unsigned from_header;
	enum err err;

	fields &= ~SORT_ROW_FIELDS;
	if (fields == 0)
		return ERR_NONE;
	arena_clear(&scratch->arena);
	buf_clear(&scratch->header);
	if (mail_structure_decode(row->structure, &scratch->arena, &root))
		root = NULL;
	from_header = root ? fields & SORT_FIELD_REFERENCES : fields;
	err = from_header ? read_header(row, root, &scratch->header) : ERR_NONE;
	if (err)
		return err;
	envelope = root ? root->envelope : parse_envelope(scratch);
	add_texts(fields, envelope, scratch, out);
	if (fields >> SORT_DATE & 1)
		pack_u64(out, (uint64_t)sent_date(envelope));
	if (fields & SORT_FIELD_REFERENCES)
		add_references(envelope, scratch, out);
	return ERR_NONE;
}

enum err sort_extract(unsigned fields, const struct sort_row *row,
		      struct buf *out)
{
	struct sort_scratch scratch = { 0 };
	enum err err = extract(fields, row, &scratch, out);

	sort_scratch_fini(&scratch);
	return err;
}

/* ---- the job ---- */

static enum err read_start(void *item, size_t len, struct buf *out)
{
	return inspect_read(item, 0, len, out);
}

static enum err extract_one(void *scratch, struct inspect_item *item,
			    struct buf *result)
{
	const struct sort_row row = { .size = item->size,
				      .structure = item->structure,
				      .read = read_start,
				      .arg = item };
	struct unpack in = unpack_of(item->detail);

	return extract(unpack_u16(&in), &row, scratch, result);
}

static bool extract_all(struct sandbox_job *job, struct buf *result)
{
	struct sort_scratch scratch = { 0 };
	bool succeeded = inspect_all(job, extract_one, &scratch, result);

	sort_scratch_fini(&scratch);
	return succeeded;
}

const struct job_kind sort_extract_job = { .name = "sorting",
					   .run = extract_all };
