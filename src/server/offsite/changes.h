/*
 * The feed of changes, by which a backup lists only some trees
 * (docs/design/buckets/changes.md).
 *
 * A request has "since": the "position" of an earlier answer of any replica. An
 * answer has "known" and the changes, unless they are unknown. Without a
 * "position", the request should be sent again in a moment.
 */
#ifndef SERVER_OFFSITE_CHANGES_H
#define SERVER_OFFSITE_CHANGES_H

#include "server/core/json/json_fields.h"
#include "store/tables/journal.h"

/*
 * "reads": the tokens that the changes hit. "trees": {name: user or ""} of
 * those that may be new. "foreign": there may be a new foreign mailbox.
 * Free the answer after a failure too.
 */
must_use enum err changes_of_directory(struct store_txn *txn,
				       const json_t *request,
				       json_t **answer_r);

/* "mailboxes": the ids of those that may have changed. */
json_t *changes_of_group(struct store_txn *txn, const json_t *request);

/* Makes the replica ready for a position that another one has given. */
void changes_keep(struct store_txn *txn, uint32_t group, bool is_kept);

/* Adds the token of a range in the directory to `tokens`, a struct buf. */
store_tracer changes_trace;

/* The same for the row of a mailbox. */
void changes_trace_mailbox(struct buf *tokens, struct slice name);

/* The distinct tokens as an array. It clears the buffer. */
json_t *changes_take_tokens(struct buf *tokens);

#endif
