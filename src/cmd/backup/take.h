/*
 * `murderctl backup`: what take.c, take_cut.c and take_mail.c share.
 */
#ifndef CMD_BACKUP_TAKE_H
#define CMD_BACKUP_TAKE_H

#include "cmd/backup/blobs.h"
#include "cmd/backup/requests.h"
#include "cmd/backup/tell.h"

struct taker {
	struct ctl *ctl;
	struct blobs *blobs;
	struct progress progress;
	uint64_t moved_below; /* of the mailbox read last; 0: unknown */
};

/*
 * Stores a mailbox's messages, and returns the "mail" object for its record.
 * `old` is that of the last snapshot, or NULL. `status` is recent, or NULL.
 */
must_use enum err take_mail(struct taker *taker, const json_t *record,
			    json_t *old, const json_t *status, json_t **mail_r);

/* Adds the messages that have arrived since `mail` was made. */
must_use enum err take_arrivals(struct taker *taker, const json_t *record,
				json_t *mail);

/*
 * Adds a mailbox's parts of a cut to the record's "mail", which may be missing.
 * ERR_GONE: a message or the mailbox went before a body could be read.
 */
must_use enum err take_parts(struct taker *taker, json_t *record,
			     const json_t *parts);

/* A new object with the mailbox records of a tree, which may be NULL. */
json_t *take_mailboxes_by_id(const json_t *tree);

#endif
