/*
 * Walks the messages of a mailbox in a snapshot, by joining its pages and rows.
 */
#ifndef BACKUP_STORED_H
#define BACKUP_STORED_H

#include "backup/blobs.h"
#include "backup/pages.h"

struct stored {
	struct page page; /* that has the current message */
	size_t pages_read;
	bool damaged;      /* a document was skipped with its messages */
	bool reads_bodies; /* set by the caller: a bucket is read ahead */

	/* private */
	struct blobs *blobs;
	const json_t *mail;
	struct rows rows;
	size_t lists_read;
	size_t at;
	size_t expected; /* the rows before it were passed to blobs_expect */
};

/* `mail` is that of a mailbox's record; it is borrowed. */
struct stored *stored_begin(struct blobs *blobs, const json_t *mail);
void stored_end(struct stored **storedp);

/* The next message by UID, valid until the next call; NULL after the last. */
const struct row *stored_next(struct stored *stored);

#endif
