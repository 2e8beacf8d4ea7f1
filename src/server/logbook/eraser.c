/*
 * Removes users from records of the history (eraser.h). Every word is looked
 * at: an address can stand in an SMTP reply, which has no key.
 */
#include "server/logbook/eraser.h"

#include <stdlib.h>

#include "base/arena.h"
#include "base/array.h"
#include "base/compare.h"
#include "base/digest.h"
#include "cluster/directory/accounts/user_lookup.h"

#define WORD_ENDS " <>()[]\",;:\\/=*"
#define WORD_EDGES "'`.-" /* punctuation, and the sign of negative rights */

struct name {
	uint64_t hash; /* first, for compare_u64 */
	uint64_t until_ms;
};

struct logbook_eraser {
	struct buf default_domain;
	uint8_t separator;
	uint64_t *ids; /* sorted */
	size_t id_count;
	struct name *names; /* sorted, each once */
	size_t name_count;

	/* Of the record at hand */
	uint64_t time_ms;
	struct logbook_line line;
	struct log_fields fields;
	struct arena arena;
	struct buf key;
	struct buf other;
};

static uint64_t hash_of(struct logbook_eraser *eraser, struct slice name)
{
	buf_clear(&eraser->key);
	user_name_add_key(name, buf_slice(&eraser->default_domain),
			  &eraser->key);
	return xxh3(buf_slice(&eraser->key));
}

static void merge_names(struct logbook_eraser *eraser)
{
	struct name *names = eraser->names;
	size_t kept = 0;

	qsort(names, eraser->name_count, sizeof(*names), compare_u64);
	for (size_t i = 0; i < eraser->name_count; i++) {
		if (kept == 0 || names[kept - 1].hash != names[i].hash)
			names[kept++] = names[i];
		names[kept - 1].until_ms =
			max_u64(names[kept - 1].until_ms, names[i].until_ms);
	}
	eraser->name_count = kept;
}

struct logbook_eraser *
logbook_eraser_new(const struct logbook_erasure *erasures, size_t count,
		   struct slice default_domain, uint8_t separator)
{
	struct logbook_eraser *eraser = mem_zalloc(1, sizeof(*eraser));
	size_t cap = 0;

	buf_set(&eraser->default_domain, default_domain);
	eraser->separator = separator;
	eraser->ids = mem_zalloc(count + 1, sizeof(*eraser->ids));
	ARRAY_RESERVE(eraser->names, cap, 1);
	for (size_t i = 0; i < count; i++) {
		const struct logbook_erasure *erasure = &erasures[i];

		eraser->ids[eraser->id_count++] = erasure->user_id;
		ARRAY_RESERVE(eraser->names, cap,
			      eraser->name_count + erasure->name_count);
		for (size_t n = 0; n < erasure->name_count; n++)
			eraser->names[eraser->name_count++] =
				(struct name){ hash_of(eraser,
						       erasure->names[n]),
					       erasure->until_ms };
	}
	qsort(eraser->ids, count, sizeof(*eraser->ids), compare_u64);
	merge_names(eraser);
	return eraser;
}

void logbook_eraser_free(struct logbook_eraser **eraserp)
{
	struct logbook_eraser *eraser = *eraserp;

	buf_fini(&eraser->default_domain);
	buf_fini(&eraser->key);
	buf_fini(&eraser->other);
	logbook_line_fini(&eraser->line);
	arena_fini(&eraser->arena);
	mem_free(eraser->ids);
	mem_free(eraser->names);
	mem_free(eraser);
	*eraserp = NULL;
}

static bool has_id(const struct logbook_eraser *eraser, uint64_t id)
{
	return id != 0 && bsearch(&id, eraser->ids, eraser->id_count,
				  sizeof(id), compare_u64);
}

static bool has_name(struct logbook_eraser *eraser, struct slice text)
{
	uint64_t hash = hash_of(eraser, text);
	const struct name *name =
		bsearch(&hash, eraser->names, eraser->name_count, sizeof(*name),
			compare_u64);

	return text.len > 0 && name && eraser->time_ms <= name->until_ms;
}

static bool has_folder(struct logbook_eraser *eraser, struct slice name)
{
	buf_clear(&eraser->other);
	return names_add_owner(name, &eraser->other) &&
	       has_name(eraser, buf_slice(&eraser->other));
}

static bool has_address(struct logbook_eraser *eraser, struct slice address)
{
	if (has_name(eraser, address))
		return true;
	if (!slice_has(address, eraser->separator))
		return false;
	buf_clear(&eraser->other);
	logbook_add_base_address(address, eraser->separator, &eraser->other);
	return has_name(eraser, buf_slice(&eraser->other));
}

static bool is_among(const char *bytes, uint8_t byte)
{
	return byte < ' ' || strchr(bytes, byte) != NULL;
}

/* Appends the text, with those of its words replaced that name a user. */
static void replace_words(struct logbook_eraser *eraser, struct slice text,
			  struct buf *out)
{
	while (text.len > 0) {
		size_t start = 0;
		size_t end;
		struct slice word;

		while (start < text.len &&
		       is_among(WORD_ENDS WORD_EDGES, text.data[start]))
			start++;
		for (end = start;
		     end < text.len && !is_among(WORD_ENDS, text.data[end]);)
			end++;
		while (end > start && is_among(WORD_EDGES, text.data[end - 1]))
			end--;
		word = slice_from(slice_first(text, end), start);
		buf_add_slice(out, slice_first(text, start));
		text = slice_from(text, end);
		if (has_address(eraser, word) || has_folder(eraser, word)) {
			/* The name of a folder may follow. */
			if (slice_has_prefix(text, SLICE_LIT("/")))
				text = SLICE_NONE;
			word = SLICE_LIT(LOGBOOK_ERASED);
		}
		buf_add_slice(out, word);
	}
}

/* Changes `eraser->fields`. False: the field stays as it is. */
static bool edit_field(struct logbook_eraser *eraser, size_t i, uint64_t id)
{
	const struct logbook_line *line = &eraser->line;
	struct slice *value = &eraser->fields.at[i].value;
	struct buf text = { 0 };
	bool has_changed;

	if (line->roles[i] == FIELD_IS_FIXED)
		return false;
	if (has_id(eraser, id) || has_address(eraser, *value) ||
	    has_folder(eraser, *value) ||
	    (logbook_line_has(line, i, "to") &&
	     slice_eq(log_fields_get(&eraser->fields, "to_owner"),
		      SLICE_LIT(LOGBOOK_ERASED)))) {
		size_t kept =
			line->roles[i] == FIELD_IS_ACCOUNT
				? value->len - logbook_line_account(line, i).len
				: 0;

		buf_add(&text, value->data, kept);
		buf_add_str(&text, LOGBOOK_ERASED);
	} else {
		replace_words(eraser, *value, &text);
	}
	has_changed = !slice_eq(*value, buf_slice(&text));
	if (has_changed)
		*value = arena_slice(&eraser->arena, buf_slice(&text));
	buf_fini(&text);
	return has_changed;
}

/* Roles are found anew, as a name that is replaced may have decided one. */
static void add_edited(struct logbook_eraser *eraser,
		       struct logbook_record record, const uint64_t *ids,
		       struct buf *out)
{
	struct logbook_line *line = &eraser->line;
	struct log_event event;

	log_fields_write(&eraser->fields, &event);
	record.text = slice_of(event.text, event.len);
	MUST(logbook_line_read(line, record.text, eraser->separator));
	buf_clear(&eraser->other);
	for (size_t i = 0; i < line->fields.count; i++)
		if (line->roles[i] == FIELD_IS_ACCOUNT)
			pack_var(&eraser->other, ids[i]);
	record.ids = buf_slice(&eraser->other);
	logbook_record_add(&record, line, eraser->separator, out);
}

void logbook_eraser_edit(void *arg, const struct logbook_record *record,
			 struct buf *out)
{
	struct logbook_eraser *eraser = arg;
	struct logbook_line *line = &eraser->line;
	uint64_t ids[LOG_FIELDS_MAX];
	bool has_changed = false;

	if (record->flags & RECORD_IS_GAP)
		return;
	eraser->time_ms = record->time_ms;
	/* By name too: a restore or an undelete may have changed the id. */
	if (has_id(eraser, record->subject_id) ||
	    !logbook_line_read(line, record->text, eraser->separator) ||
	    (line->subject == SUBJECT_ACCOUNT &&
	     has_name(eraser, line->name))) {
		logbook_record_add_erased(out);
		return;
	}
	logbook_record_ids(record, line, ids);
	eraser->fields.count = line->fields.count;
	memcpy(eraser->fields.at, line->fields.at,
	       line->fields.count * sizeof(*line->fields.at));
	for (size_t i = 0; i < line->fields.count; i++) {
		if (!edit_field(eraser, i, ids[i]))
			continue;
		has_changed = true;
		if (has_id(eraser, ids[i]))
			ids[i] = 0;
	}
	if (has_changed)
		add_edited(eraser, *record, ids, out);
	arena_clear(&eraser->arena);
}
