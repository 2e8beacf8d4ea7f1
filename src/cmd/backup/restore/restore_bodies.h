/*
 * Restores the bodies of messages that the cluster has but cannot read. Bodies
 * are found by their hash, in any snapshot. Failures are printed.
 */
#ifndef CMD_BACKUP_RESTORE_BODIES_H
#define CMD_BACKUP_RESTORE_BODIES_H

#include "cmd/backup/restore/restore.h"

/*
 * `where` has "group" or "mailbox", and is taken over. ERR_MISSING_BODY, which
 * is not printed: the backup has no intact copy.
 */
must_use enum err restore_body(struct ctl *ctl, struct blobs *blobs,
			       const struct sha256 *hash, json_t *where);

/* Adds a blob to the input of a request. False: it has been damaged. */
must_use bool restore_send_blob(struct blobs *blobs, const struct blob *blob,
				struct request_input *input);

typedef enum err absent_visit(void *arg, json_int_t group, json_t *message);

/*
 * Visits the messages that lack a body; with `awaited` also if it is being
 * fetched. A group that cannot be read does not hide the others. Returns the
 * last failure.
 */
must_use enum err absent_bodies_each(struct ctl *ctl, bool awaited,
				     absent_visit *visit, void *arg);

/* Reads the mailbox and its kept mail, and restores what is unreadable. */
must_use enum err restore_bodies(struct restore *restore, const char *name);

#endif
