/*
 * The emails of a mailbox or an account in memory, by date, with what filters
 * and sorts need of them. A table stays between requests, and follows the log
 * of its index, so a query reads only what has changed.
 */
#ifndef JMAP_EMAIL_TABLE_H
#define JMAP_EMAIL_TABLE_H

#include "base/arena.h"
#include "base/tree.h"
#include "jmap/index.h"

#define EMAIL_TABLE_COLUMNS                              \
	4 /* sort keys that come from a message's header \
	   */

/* Most emails share these with many others. */
struct email_marks {
	struct tree_node node;
	struct slice mailboxes;
	struct slice keywords;
};

struct email_key {
	uint32_t len;
	uint8_t bytes[];
};

struct email_entry {
	uint8_t id[JMAP_EMAIL_ID_SIZE];
	int64_t date_s;
	uint64_t thread;
	uint64_t size;
	const struct email_marks *marks;
	const struct email_key *keys[EMAIL_TABLE_COLUMNS]; /* NULL: not known */
};

struct email_table {
	uint64_t root;
	uint64_t epoch;
	uint64_t state; /* it has all changes up to this one */
	uint64_t seen;  /* and may have some up to this one */
	unsigned collations[EMAIL_TABLE_COLUMNS];
	struct buf entries;
	size_t garbage; /* entries, keys and marks in the arena that are unused
			 */
	struct tree marks;
	struct arena arena;
};

struct email_table *email_table_new(uint64_t root,
				    const struct jmap_states *states);

/* *tablep may be NULL, and becomes NULL. */
void email_table_free(struct email_table **tablep);

size_t email_table_bytes(const struct email_table *table);

static inline size_t email_table_count(const struct email_table *table)
{
	return table->entries.len / sizeof(struct email_entry);
}

static inline struct email_entry *
email_table_at(const struct email_table *table, size_t index)
{
	return (struct email_entry *)(void *)table->entries.data + index;
}

/* It has no hash and no structure. */
static inline struct jmap_email
email_entry_view(const struct email_entry *entry)
{
	return (struct jmap_email){ .id = slice_of(entry->id,
						   sizeof(entry->id)),
				    .exists = true,
				    .date_s = entry->date_s,
				    .thread = entry->thread,
				    .size = entry->size,
				    .mailboxes = entry->marks->mailboxes,
				    .keywords = entry->marks->keywords };
}

/* Appends an entry to `entries`, of this table or for email_table_update. */
void email_table_add(struct email_table *table, const struct jmap_email *email,
		     bool is_present, struct buf *entries);

/* `changed` has an entry for each email that may differ, by ascending id. */
void email_table_update(struct email_table *table, struct buf *changed);

/* Forgets the keys of a column that were made for another collation. */
void email_table_use_column(struct email_table *table, unsigned column,
			    unsigned collation);
void email_table_set_key(struct email_table *table, size_t index,
			 unsigned column, struct slice key);

#endif
