/*
 * Makes sort keys (RFC 5256, 5957). All come from the envelope in the stored
 * structure, except References, which is read from the header.
 */
#include "imap/sort/keys.h"

#include "base/mem.h"
#include "base/unicode.h"
#include "imap/sort/fields.h"
#include "mail/date.h"
#include "mail/structure.h"
#include "mail/word.h"

/* Bytes of a header field that are decoded. */
#define FIELD_MAX 8192

/* Fields that are parsed for the envelope of a message without a structure. */
#define ENVELOPE_FIELDS_MAX 32

#define ROW_FIELDS (1u << SORT_ARRIVAL | 1u << SORT_SIZE)

void sort_scratch_fini(struct sort_scratch *scratch)
{
	arena_fini(&scratch->arena);
	mail_charsets_fini(&scratch->charsets);
	buf_fini(&scratch->header);
	buf_fini(&scratch->text);
	buf_fini(&scratch->folded);
}

struct sort_keys *sort_keys_new(const struct sort_secret *secret)
{
	struct sort_keys *keys = mem_zalloc(1, sizeof(*keys));

	keys->secret = *secret;
	return keys;
}

void sort_keys_parts(struct sort_keys *keys, struct buf *parts[SORT_KEYS_PARTS])
{
	*parts++ = &keys->uids.hashes;
	*parts++ = &keys->uids.slots;
	*parts++ = &keys->entries;
	*parts++ = &keys->ids.hashes;
	*parts++ = &keys->ids.slots;
	*parts++ = &keys->references;
	for (unsigned key = 0; key < SORT_TEXT_KEYS; key++) {
		*parts++ = &keys->texts[key].numbers.hashes;
		*parts++ = &keys->texts[key].numbers.slots;
		*parts++ = &keys->texts[key].bytes;
		*parts++ = &keys->texts[key].ends;
		*parts++ = &keys->texts[key].ranks;
	}
}

void sort_keys_recount(struct sort_keys *keys)
{
	numbering_recount(&keys->uids);
	numbering_recount(&keys->ids);
	for (unsigned key = 0; key < SORT_TEXT_KEYS; key++)
		numbering_recount(&keys->texts[key].numbers);
}

void sort_keys_free(struct sort_keys **keysp)
{
	struct buf *parts[SORT_KEYS_PARTS];

	if (!*keysp)
		return;
	sort_keys_parts(*keysp, parts);
	for (size_t i = 0; i < SORT_KEYS_PARTS; i++)
		buf_fini(parts[i]);
	mem_free(*keysp);
	*keysp = NULL;
}

size_t sort_keys_bytes(struct sort_keys *keys)
{
	struct buf *parts[SORT_KEYS_PARTS];
	size_t bytes = sizeof(*keys);

	sort_keys_parts(keys, parts);
	for (size_t i = 0; i < SORT_KEYS_PARTS; i++)
		bytes += parts[i]->len;
	return bytes;
}

uint32_t sort_keys_find(struct sort_keys *keys, uint32_t uid)
{
	uint32_t known = keys->uids.count;
	uint32_t number = numbering_of_uid(&keys->uids, &keys->secret, uid);

	if (number > known) {
		struct sort_entry entry = { .uid = uid };

		buf_add(&keys->entries, &entry, sizeof(entry));
	}
	return number;
}

/* ---- strings ---- */

struct slice sort_texts_get(const struct sort_texts *texts, uint32_t number)
{
	const uint32_t *ends = (const void *)texts->ends.data;
	uint32_t start = number > 1 ? ends[number - 2] : 0;

	return slice_of(texts->bytes.data + start, ends[number - 1] - start);
}

/* Whether decoding has left an encoded word in it. */
static bool has_encoded_word(struct slice text)
{
	const uint8_t *word =
		text.len ? memmem(text.data, text.len, "=?", 2) : NULL;

	return word &&
	       memmem(word, text.len - (size_t)(word - text.data), "?=", 2);
}

/* What cannot be decoded sorts last, by its bytes (RFC 5255 section 4.6). */
static uint32_t add_text(struct sort_keys *keys, enum sort_key key,
			 struct slice text, struct sort_scratch *scratch)
{
	struct buf *folded = &scratch->folded;
	struct sort_texts *texts = &keys->texts[key];
	uint32_t known = texts->numbers.count;
	uint32_t number;
	uint32_t end;

	if (text.len == 0)
		return 0;
	buf_clear(folded);
	if (!scratch->undecoded && utf8_valid(text)) {
		unicode_casemap(text, folded);
	} else {
		buf_add_octet(folded, 0xff);
		buf_add_slice(folded, text);
	}
	text = slice_first(buf_slice(folded), SORT_TEXT_MAX);
	number = numbering_of_text(&texts->numbers, &keys->secret, text);
	if (number > known) {
		buf_add_slice(&texts->bytes, text);
		end = (uint32_t)texts->bytes.len;
		buf_add(&texts->ends, &end, sizeof(end));
	}
	return number;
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

static void fill_texts(struct sort_keys *keys, struct sort_entry *entry,
		       unsigned fields, const struct mail_envelope *envelope,
		       struct sort_scratch *scratch)
{
	for (enum sort_key key = 0; key < SORT_TEXT_KEYS; key++) {
		struct slice text;

		if (!(fields >> key & 1))
			continue;
		scratch->undecoded = false;
		if (key == SORT_SUBJECT) {
			decode(envelope->subject, scratch);
			text = sort_base_subject(&scratch->text,
						 &entry->is_reply);
		} else {
			text = address_text(envelope, key, scratch);
		}
		entry->texts[key] = add_text(keys, key, text, scratch);
	}
}

/* ---- references ---- */

/* 0: the field has no further ID. */
static uint32_t next_id(struct sort_keys *keys, struct slice *field,
			struct buf *id)
{
	if (!sort_next_message_id(field, id))
		return 0;
	return numbering_of_text(&keys->ids, &keys->secret, buf_slice(id));
}

static bool add_reference(struct sort_keys *keys, struct sort_entry *entry,
			  struct slice *field, struct buf *id)
{
	uint32_t number = next_id(keys, field, id);

	if (number) {
		buf_add(&keys->references, &number, sizeof(number));
		entry->reference_count++;
	}
	return number != 0;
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

static void fill_references(struct sort_keys *keys, struct sort_entry *entry,
			    const struct mail_envelope *envelope,
			    struct sort_scratch *scratch)
{
	struct slice field = envelope->message_id;
	struct buf *id = &scratch->text;
	struct mail_header_field found;

	entry->id = next_id(keys, &field, id);
	entry->references = (uint32_t)(keys->references.len / sizeof(uint32_t));
	entry->reference_count = 0;
	if (mail_header_find(buf_slice(&scratch->header),
			     SLICE_LIT("References"), &found) &&
	    add_reference(keys, entry, &found.value, id)) {
		skip_early_ids(&found.value, SORT_REFERENCES_MAX - 1, id);
		while (add_reference(keys, entry, &found.value, id))
			continue;
		return;
	}
	field = envelope->in_reply_to;
	(void)add_reference(keys, entry, &field, id);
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
static int64_t sent_date(const struct mail_envelope *envelope,
			 const struct sort_row *row)
{
	const int64_t year_1900_s = INT64_C(-2208988800);
	struct mail_date date;

	if (mail_date_parse(envelope->date, &date) || date.unix_s < year_1900_s)
		return row->arrival_s;
	return date.unix_s;
}

static enum err read_header(const struct sort_row *row,
			    const struct mime_part *root, struct buf *header)
{
	uint64_t len = root ? root->body_begin : row->size;

	if (len == 0)
		return ERR_NONE;
	return row->read(row->arg,
			 len < MIME_HEADER_MAX ? (size_t)len : MIME_HEADER_MAX,
			 header);
}

enum err sort_keys_fill(struct sort_keys *keys, struct sort_entry *entry,
			unsigned fields, const struct sort_row *row,
			struct sort_scratch *scratch)
{
	const struct mail_envelope *envelope;
	const struct mime_part *root = NULL;
	unsigned from_header;
	enum err err;

	keys->unsaved++;
	entry->arrival_s = row->arrival_s;
	entry->size = row->size;
	entry->fields |= ROW_FIELDS;
	fields &= ~(unsigned)entry->fields;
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
	fill_texts(keys, entry, fields, envelope, scratch);
	if (fields >> SORT_DATE & 1)
		entry->date_s = sent_date(envelope, row);
	if (fields & SORT_FIELD_REFERENCES)
		fill_references(keys, entry, envelope, scratch);
	entry->fields |= (uint16_t)fields;
	return ERR_NONE;
}
