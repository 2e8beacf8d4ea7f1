/*
 * Pages and rows (pages.h).
 */
#include "backup/pages.h"

#include "base/text/base64.h"
#include "base/mem.h"

#define ROW_FIELDS 5
#define ZONE_MAX (24 * 60 - 1) /* minutes */

/* ---- pages ---- */

static void sets_free(struct page_set *sets, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		json_decref(sets[i].name);
		uidset_fini(&sets[i].uids);
	}
	mem_free(sets);
}

void page_fini(struct page *page)
{
	uidset_fini(&page->uids);
	sets_free(page->flags, page->flag_count);
	sets_free(page->readers, page->reader_count);
	*page = (struct page){ 0 };
}

static bool sets_decode(const json_t *pairs, struct page_set **sets_r,
			size_t *count_r)
{
	const json_t *pair;

	*sets_r = mem_zalloc(json_array_size(pairs) + 1, sizeof(**sets_r));
	FIELD_EACH (pairs, pair) {
		struct page_set *set = &(*sets_r)[(*count_r)++];

		set->name = json_incref(json_array_get(pair, 0));
		if (!set->name ||
		    !field_to_uids(json_array_get(pair, 1), &set->uids))
			return false;
	}
	return json_is_array(pairs);
}

bool page_decode(struct page *page, const json_t *document)
{
	page_fini(page);
	if (field_to_uids(json_object_get(document, "uids"), &page->uids) &&
	    uidset_size(&page->uids) <= BACKUP_STATE_MAX &&
	    sets_decode(json_object_get(document, "flags"), &page->flags,
			&page->flag_count) &&
	    sets_decode(json_object_get(document, "seen"), &page->readers,
			&page->reader_count))
		return true;
	page_fini(page);
	return false;
}

uint32_t page_last(const struct page *page)
{
	size_t count = page->uids.count;

	return count > 0 ? page->uids.ranges[count - 1].last : 0;
}

json_t *page_flags(const struct page *page, uint32_t uid, uint64_t reader)
{
	json_t *flags = json_array();

	for (size_t i = 0; i < page->reader_count; i++)
		if ((uint64_t)json_integer_value(page->readers[i].name) ==
			    reader &&
		    uidset_has(&page->readers[i].uids, uid))
			field_append(flags, json_string(backup_flag_names[0]));
	for (size_t i = 0; i < page->flag_count; i++)
		if (uidset_has(&page->flags[i].uids, uid))
			json_array_append(flags, page->flags[i].name);
	return flags;
}

/* ---- rows ---- */

/* [uid, hash, size, date, zone] */
static bool row_decode(const json_t *fields, uint32_t after, struct row *row_r)
{
	json_int_t uid = json_integer_value(json_array_get(fields, 0));
	json_int_t size = json_integer_value(json_array_get(fields, 2));
	json_int_t zone = json_integer_value(json_array_get(fields, 4));

	*row_r = (struct row){
		.uid = (uint32_t)uid,
		.size = (uint64_t)size,
		.date_s = json_integer_value(json_array_get(fields, 3)),
		.zone_min = (int16_t)zone,
	};
	return json_array_size(fields) >= ROW_FIELDS && uid > after &&
	       uid < UINT32_MAX && size >= 0 && zone >= -ZONE_MAX &&
	       zone <= ZONE_MAX &&
	       field_to_hash(json_array_get(fields, 1), &row_r->hash);
}

static bool bytes_decode(const json_t *hex, struct arena *arena,
			 struct slice *bytes_r)
{
	struct buf bytes = { 0 };
	bool good = json_is_string(hex) &&
		    !hex_decode(slice_str(json_string_value(hex)), &bytes) &&
		    bytes.len > 0;

	*bytes_r = arena_slice(arena, buf_slice(&bytes));
	buf_fini(&bytes);
	return good;
}

static bool resource_decode(const json_t *fields, struct rows *rows, size_t i)
{
	return json_array_size(fields) < ROW_FIELDS + 2 ||
	       (bytes_decode(json_array_get(fields, ROW_FIELDS), &rows->arena,
			     &rows->at[i].name) &&
		bytes_decode(json_array_get(fields, ROW_FIELDS + 1),
			     &rows->arena, &rows->at[i].record));
}

void rows_fini(struct rows *rows)
{
	rows->count = 0;
	arena_fini(&rows->arena);
}

struct sha256 row_identity(const struct row *row)
{
	struct sha256 hash = row->hash;

	if (row->name.len > 0)
		sha256(row->name, &hash);
	return hash;
}

bool rows_decode(struct rows *rows, const json_t *document)
{
	size_t count = json_array_size(document);

	rows_fini(rows);
	if (!json_is_array(document) || count > BACKUP_ROWS_MAX)
		return false;
	for (size_t i = 0; i < count; i++)
		if (!row_decode(json_array_get(document, i),
				i > 0 ? rows->at[i - 1].uid : 0,
				&rows->at[i]) ||
		    !resource_decode(json_array_get(document, i), rows, i))
			return false;
	rows->count = count;
	return true;
}

json_t *rows_encode(const struct rows *rows)
{
	json_t *document = json_array();

	for (size_t i = 0; i < rows->count; i++) {
		const struct row *row = &rows->at[i];
		json_t *fields = json_pack(
			"[I, o, I, I, i]", (json_int_t)row->uid,
			field_of_hash(&row->hash), (json_int_t)row->size,
			(json_int_t)row->date_s, (int)row->zone_min);

		if (row->record.len > 0) {
			field_append(fields, field_of_hex(row->name));
			field_append(fields, field_of_hex(row->record));
		}
		field_append(document, fields);
	}
	return document;
}
