/*
 * The table of a segment, from trigrams to UIDs: an SQLite FTS5 table without
 * content or positions. It is built in memory and then never changed.
 */
#ifndef SERVER_SEARCH_TRIGRAM_TABLE_H
#define SERVER_SEARCH_TRIGRAM_TABLE_H

#include <stdatomic.h>

#include "imap/index/trigrams.h"
#include "server/mail/search/segment.h"

/* A table is full at either of these. They bound the builder's memory. */
#define TRIGRAM_TABLE_ENTRIES_MAX (8U << 20) /* trigrams of all messages */
#define TRIGRAM_TABLE_TERMS_MAX (1U << 18)   /* distinct ones */

struct trigram_table;

/* Failures of SQLite are logged, and are ERR_IO. Free the table in any case. */
must_use enum err trigram_table_new(struct trigram_table **table_r);
void trigram_table_free(struct trigram_table **tablep);

/* In the order of UIDs. */
must_use enum err trigram_table_add(struct trigram_table *table, uint32_t uid,
				    struct trigram_list trigrams);
bool trigram_table_is_full(const struct trigram_table *table);

/*
 * Instead of adding: takes the messages `uids` from a segment that covers them.
 * Errors as for a query, and ERR_CANCELLED once `stop` is set.
 */
must_use enum err trigram_table_copy(struct trigram_table *table,
				     const struct segment *segment,
				     const struct uidset *uids,
				     const atomic_bool *stop);

/* The database image, which lives as long as the table. */
must_use enum err trigram_table_finish(struct trigram_table *table,
				       struct slice *image_r);

/*
 * Adds the UIDs that may meet `expression` (imap/index/expression.h). After an
 * error the set is incomplete. ERR_CORRUPT; ERR_IO: SQLite has failed.
 */
must_use enum err trigram_table_query(const struct segment *segment,
				      struct slice expression,
				      struct uidset *uids_r);

#endif
