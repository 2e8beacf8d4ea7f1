/*
 * Read-ahead for tables. A page fault reads one page, whatever the device's
 * read-ahead is, so a scan must request its pages.
 *
 * A cursor does that by itself once it has passed two leaves. The functions
 * here are for callers that know more. They are only advice: they change no
 * result, and do not wait for the pages that they request.
 */
#ifndef STORE_READ_AHEAD_H
#define STORE_READ_AHEAD_H

#include "store/tables/env.h"

#define STORE_AHEAD_LEAVES_MAX 64 /* that one cursor has in flight */
#define STORE_AHEAD_KEYS_MAX 128

/*
 * Before a seek: the cursor is going to read the rows from `from` to `last`.
 * An empty `last` is the end of the table.
 */
void store_cursor_expect(struct store_cursor *cursor, struct slice from,
			 struct slice last);

/* The rows with these keys are read next. */
void store_expect_keys(struct store_txn *txn, unsigned table,
		       const struct slice *keys, size_t count);

/*
 * Before each lookup of a job that looks up much of the table. If the row is
 * not in memory, the pages around it are read too. The first function says
 * whether the second is worth its system call.
 */
bool store_probe_is_due(struct store_env *env);
void store_read_around(struct store_txn *txn, unsigned table, struct slice key);

#endif
