/*
 * The journal of an environment (journal.h), for txn.c and env.c.
 */
#ifndef STORE_JOURNAL_IMPL_H
#define STORE_JOURNAL_IMPL_H

#include "store/tables/journal.h"

struct journal;

struct journal *journal_new(void);
void journal_free(struct journal **journalp);

/* Around each write transaction. It ends after its rows are visible. */
void journal_begin(struct journal *journal);
void journal_end(struct journal *journal);

void journal_add(struct journal *journal, unsigned table, struct slice key);

#endif
