/*
 * The table of sort keys, filled from extracts (extract.h).
 */
#include "imap/sort/keys.h"

#include "base/mem.h"
#include "base/pack.h"
#include "imap/sort/extract.h"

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

static uint32_t add_text(struct sort_keys *keys, enum sort_key key,
			 struct slice text)
{
	struct sort_texts *texts = &keys->texts[key];
	uint32_t known = texts->numbers.count;
	uint32_t number;
	uint32_t end;

	if (text.len == 0)
		return 0;
	number = numbering_of_text(&texts->numbers, &keys->secret, text);
	if (number > known) {
		buf_add_slice(&texts->bytes, text);
		end = (uint32_t)texts->bytes.len;
		buf_add(&texts->ends, &end, sizeof(end));
	}
	return number;
}

/* ---- a message ---- */

static void take_references(struct sort_keys *keys, struct sort_entry *entry,
			    struct unpack *in)
{
	struct slice id = unpack_bytes(in, SORT_EXTRACT_MAX);

	entry->id =
		id.len ? numbering_of_text(&keys->ids, &keys->secret, id) : 0;
	entry->references = (uint32_t)(keys->references.len / sizeof(uint32_t));
	entry->reference_count = 0;
	while (in->rest.len > 0 &&
	       entry->reference_count < SORT_REFERENCES_MAX) {
		uint32_t number;

		id = unpack_bytes(in, SORT_EXTRACT_MAX);
		if (!unpack_ok(in))
			return;
		number = numbering_of_text(&keys->ids, &keys->secret, id);
		buf_add(&keys->references, &number, sizeof(number));
		entry->reference_count++;
	}
}

bool sort_keys_fill(struct sort_keys *keys, struct sort_entry *entry,
		    unsigned fields, const struct sort_row *row,
		    struct slice extract)
{
	struct unpack in = unpack_of(extract);
	struct sort_entry filled = *entry;

	filled.arrival_s = row->arrival_s;
	filled.size = row->size;
	filled.fields |= (uint16_t)(fields | SORT_ROW_FIELDS);
	for (enum sort_key key = 0; key < SORT_TEXT_KEYS; key++) {
		if (!(fields >> key & 1))
			continue;
		filled.texts[key] =
			add_text(keys, key, unpack_bytes(&in, SORT_TEXT_MAX));
		if (key == SORT_SUBJECT)
			filled.is_reply = unpack_u8(&in) != 0;
	}
	if (fields >> SORT_DATE & 1)
		filled.date_s = (int64_t)unpack_u64(&in);
	if (filled.date_s == SORT_NO_DATE)
		filled.date_s = row->arrival_s;
	if (fields & SORT_FIELD_REFERENCES)
		take_references(keys, &filled, &in);
	if (!unpack_end(&in))
		return false;
	keys->unsaved++;
	*entry = filled;
	return true;
}
