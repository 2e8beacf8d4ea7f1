/*
 * Tables of emails (table.h).
 */
#include "jmap/email/table.h"

#include <stdlib.h>

#include "base/mem.h"

static int compare_marks(const void *left, const void *right)
{
	const struct email_marks *a = left;
	const struct email_marks *b = right;
	int order = slice_cmp(a->keywords, b->keywords);

	return order ? order : slice_cmp(a->mailboxes, b->mailboxes);
}

struct email_table *email_table_new(uint64_t root,
				    const struct jmap_states *states)
{
	struct email_table *table = mem_zalloc(1, sizeof(*table));

	table->root = root;
	table->state = table->seen = states->numbers[JMAP_TYPE_EMAIL];
	tree_init(&table->marks, compare_marks,
		  TREE_WHOLE(struct email_marks, node));
	return table;
}

void email_table_free(struct email_table **tablep)
{
	struct email_table *table = *tablep;

	*tablep = NULL;
	if (!table)
		return;
	buf_fini(&table->entries);
	arena_fini(&table->arena);
	mem_free(table);
}

size_t email_table_bytes(const struct email_table *table)
{
	return table->entries.cap + arena_used(&table->arena);
}

static const struct email_marks *marks_of(struct email_table *table,
					  const struct jmap_email *email)
{
	const struct email_marks wanted = { .mailboxes = email->mailboxes,
					    .keywords = email->keywords };
	struct tree_node *node = tree_find(&table->marks, &wanted);
	struct email_marks *marks;

	if (node)
		return TREE_ENTRY(node, struct email_marks, node);
	marks = ARENA_NEW(&table->arena, struct email_marks);
	marks->mailboxes = arena_slice(&table->arena, email->mailboxes);
	marks->keywords = arena_slice(&table->arena, email->keywords);
	(void)tree_insert(&table->marks, &marks->node);
	return marks;
}

/* An entry without marks stands for an email that is not in the table. */
void email_table_add(struct email_table *table, const struct jmap_email *email,
		     bool is_present, struct buf *entries)
{
	struct email_entry entry = {
		.date_s = email->date_s,
		.thread = email->thread,
		.size = email->size,
		.marks = is_present ? marks_of(table, email) : NULL,
	};

	memcpy(entry.id, email->id.data, sizeof(entry.id));
	buf_add(entries, &entry, sizeof(entry));
}

static int by_id(const void *a, const void *b)
{
	return memcmp(((const struct email_entry *)a)->id,
		      ((const struct email_entry *)b)->id, JMAP_EMAIL_ID_SIZE);
}

static int by_date(const void *left, const void *right)
{
	const struct email_entry *a = left, *b = right;

	if (a->date_s != b->date_s)
		return a->date_s < b->date_s ? -1 : 1;
	return by_id(a, b);
}

/* Updates or removes what the table has. Returns how many are left to add. */
static size_t replace_known(struct email_table *table,
			    struct email_entry *changed, size_t count)
{
	size_t kept = 0, left = 0;

	for (size_t i = 0; i < email_table_count(table); i++) {
		struct email_entry *entry = email_table_at(table, i);
		struct email_entry *now =
			bsearch(entry, changed, count, sizeof(*changed), by_id);

		if (now && (!now->marks || now->date_s != entry->date_s)) {
			table->garbage++;
			continue;
		}
		if (now) {
			entry->thread = now->thread;
			entry->marks = now->marks;
			now->marks = NULL;
		}
		if (kept != i)
			*email_table_at(table, kept) = *entry;
		kept++;
	}
	table->entries.len = kept * sizeof(*changed);
	for (size_t i = 0; i < count; i++)
		if (changed[i].marks)
			changed[left++] = changed[i];
	return left;
}

void email_table_update(struct email_table *table, struct buf *changed)
{
	struct email_entry *added = (void *)changed->data;
	size_t count = changed->len / sizeof(*added);
	size_t old;

	if (count == 0)
		return;
	count = replace_known(table, added, count);
	old = email_table_count(table);
	qsort(added, count, sizeof(*added), by_date);
	buf_add(&table->entries, added, count * sizeof(*added));
	while (count > 0) {
		struct email_entry *to = email_table_at(table, old + count - 1);

		if (old > 0 && by_date(email_table_at(table, old - 1),
				       &added[count - 1]) > 0)
			*to = *email_table_at(table, --old);
		else
			*to = added[--count];
	}
}

void email_table_use_column(struct email_table *table, unsigned column,
			    unsigned collation)
{
	if (table->collations[column] == collation)
		return;
	table->collations[column] = collation;
	for (size_t i = 0; i < email_table_count(table); i++) {
		table->garbage +=
			email_table_at(table, i)->keys[column] != NULL;
		email_table_at(table, i)->keys[column] = NULL;
	}
}

void email_table_set_key(struct email_table *table, size_t index,
			 unsigned column, struct slice key)
{
	struct email_key *made =
		arena_alloc(&table->arena, sizeof(*made) + key.len);

	made->len = (uint32_t)key.len;
	if (key.len > 0)
		memcpy(made->bytes, key.data, key.len);
	email_table_at(table, index)->keys[column] = made;
}
