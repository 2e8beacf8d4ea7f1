/*
 * Lists of messages, and the difference between two of them.
 */
#include "server/migration/migrate/message_list.h"

#include <stdlib.h>

#include "base/array.h"
#include "base/mem.h"
#include "imap/scan.h"

void message_list_fini(struct message_list *list)
{
	mem_free(list->items);
	*list = (struct message_list){ 0 };
}

void message_list_add(struct message_list *list,
		      const struct listed_message *message)
{
	ARRAY_RESERVE(list->items, list->cap, list->count + 1);
	list->items[list->count++] = *message;
}

size_t message_list_rank(const struct message_list *list, uint32_t uid)
{
	size_t low = 0;
	size_t high = list->count;

	while (low < high) {
		size_t middle = low + (high - low) / 2;

		if (list->items[middle].uid < uid)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

struct listed_message *message_list_find(const struct message_list *list,
					 uint32_t uid)
{
	size_t at = message_list_rank(list, uid);

	if (at == list->count || list->items[at].uid != uid)
		return NULL;
	return &list->items[at];
}

/* ---- merging ---- */

static int compare_rows(const void *left, const void *right)
{
	const struct listed_message *a = left;
	const struct listed_message *b = right;

	if (a->uid != b->uid)
		return a->uid < b->uid ? -1 : 1;
	return (a->stored_size > b->stored_size) -
	       (a->stored_size < b->stored_size);
}

/* A later row for a UID is a flag update, which usually has no size. */
static void sort_rows(struct message_list *rows)
{
	struct listed_message *items = rows->items;
	bool sorted = true;
	size_t kept = 0;

	for (size_t i = 0; i < rows->count; i++) {
		items[i].stored_size = (uint32_t)i;
		sorted = sorted && (i == 0 || items[i - 1].uid < items[i].uid);
	}
	if (sorted)
		return;
	qsort(items, rows->count, sizeof(*items), compare_rows);
	for (size_t i = 0; i < rows->count; i++) {
		if (kept > 0 && items[kept - 1].uid == items[i].uid) {
			kept--;
			if (items[i].size == MESSAGE_SIZE_UNKNOWN)
				items[i].size = items[kept].size;
		}
		items[kept++] = items[i];
	}
	rows->count = kept;
}

/* Returns whether anything that is stored here has changed. */
static bool update(struct listed_message *message,
		   const struct listed_message *row)
{
	bool changed = message->flags != row->flags ||
		       message->modseq != row->modseq ||
		       memcmp(message->keywords.words, row->keywords.words,
			      sizeof(row->keywords.words)) != 0 ||
		       !slice_eq(message->keywords.more, row->keywords.more);

	message->flags = row->flags;
	message->modseq = row->modseq;
	message->keywords = row->keywords;
	message->lacks_keywords = row->lacks_keywords;
	if (row->size == MESSAGE_SIZE_UNKNOWN || row->size == message->size)
		return changed;
	/*
	 * Unless the server has only corrected the size, this is another
	 * message. The folder's total will not match, and it is copied anew.
	 */
	if (message->state == MESSAGE_STORED &&
	    message->stored_size != row->size) {
		changed = true;
		message->stored_size = 0;
	}
	message->size = row->size;
	return changed;
}

size_t message_list_merge(struct message_list *list, struct message_list *rows,
			  const struct uidset *vanished)
{
	struct message_list merged = { 0 };
	bool gap = false;
	size_t changes = 0;
	size_t old = 0;
	size_t row = 0;

	sort_rows(rows);
	while (old < list->count || row < rows->count) {
		bool is_new = old == list->count ||
			      (row < rows->count &&
			       rows->items[row].uid < list->items[old].uid);
		struct listed_message message =
			is_new ? rows->items[row++] : list->items[old++];
		bool has_row = !is_new && row < rows->count &&
			       rows->items[row].uid == message.uid;
		bool changed = is_new;

		if (has_row)
			changed = update(&message, &rows->items[row++]);
		if (vanished ? uidset_has(vanished, message.uid)
			     : !is_new && !has_row) {
			gap = true;
			changes++;
			continue;
		}
		changes += changed;
		message.dirty = message.dirty || changed || gap;
		gap = false;
		message_list_add(&merged, &message);
	}
	/* A new message covers only the UIDs up to its own. */
	merged.tail_dirty = list->tail_dirty || gap || changes > 0;
	message_list_fini(list);
	message_list_fini(rows);
	*list = merged;
	return changes;
}

/* ---- keywords ---- */

void keyword_table_fini(struct keyword_table *table)
{
	arena_fini(&table->arena);
	mem_free(table->names);
	*table = (struct keyword_table){ 0 };
}

static bool is_keyword(struct slice name)
{
	for (size_t i = 0; i < name.len; i++) {
		if (!imap_octet_is(name.data[i], IMAP_OCTET_ATOM))
			return false;
	}
	return name.len <= MAILGROUP_KEYWORD_NAME_MAX;
}

/* False: it cannot be stored. */
static bool keyword_number(struct keyword_table *table, struct slice name,
			   unsigned *n_r)
{

	for (*n_r = 0; *n_r < table->count; ++*n_r) {
		if (slice_eq_nocase(table->names[*n_r], name))
			return true;
	}
	if (table->count == MAILBOX_KEYWORDS_MAX || !is_keyword(name))
		return false;
	if (table->count % MAILGROUP_KEYWORDS_MAX == 0)
		table->names = mem_realloc(
			table->names,
			(table->count + MAILGROUP_KEYWORDS_MAX) * sizeof(name));
	table->names[table->count++] = arena_slice(&table->arena, name);
	return true;
}

static void take_keywords(struct keyword_table *table,
			  const struct imap_flag_list *flags,
			  struct listed_message *message)
{
	struct mailgroup_keyword_bits set = { 0 };

	for (size_t i = 0; i < flags->keyword_count; i++) {
		struct slice name = flags->keywords[i];
		unsigned n;

		if (keyword_number(table, name, &n) && keyword_set_add(&set, n))
			continue;
		message->lacks_keywords = true;
		if (table->refused.len == 0)
			table->refused = arena_slice(
				&table->arena,
				slice_first(name, MAILGROUP_KEYWORD_NAME_MAX));
	}
	memcpy(message->keywords.words, set.words, sizeof(set.words));
	if (set.more_count > 0)
		message->keywords.more = arena_slice(
			&table->arena,
			slice_of(set.more, set.more_count * sizeof(*set.more)));
}

void keyword_table_apply(struct keyword_table *table,
			 const struct imap_flag_list *flags,
			 struct listed_message *message)
{
	static const struct {
		enum imap_flag sent;
		enum mailgroup_flag stored;
	} known[] = {
		{ IMAP_FLAG_SEEN, MAILGROUP_SEEN },
		{ IMAP_FLAG_ANSWERED, MAILGROUP_ANSWERED },
		{ IMAP_FLAG_FLAGGED, MAILGROUP_FLAGGED },
		{ IMAP_FLAG_DELETED, MAILGROUP_DELETED },
		{ IMAP_FLAG_DRAFT, MAILGROUP_DRAFT },
	};

	for (size_t i = 0; i < ARRAY_LEN(known); i++) {
		if (flags->flags & known[i].sent)
			message->flags |= (uint8_t)known[i].stored;
	}
	take_keywords(table, flags, message);
}

size_t keyword_table_names(const struct keyword_table *table,
			   const struct listed_message *message,
			   struct slice names_r[MAILGROUP_KEYWORDS_MAX])
{
	const struct listed_keywords *listed = &message->keywords;
	struct mailgroup_keyword_bits set = {
		.more_count = (uint16_t)(listed->more.len / sizeof(*set.more)),
	};
	size_t count = 0;

	memcpy(set.words, listed->words, sizeof(set.words));
	if (listed->more.len > 0)
		memcpy(set.more, listed->more.data, listed->more.len);
	for (unsigned n = 0; keyword_set_next(&set, &n); n++)
		names_r[count++] = table->names[n];
	return count;
}
