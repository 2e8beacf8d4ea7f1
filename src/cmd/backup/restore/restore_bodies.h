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

typedef enum err absent_visit(void *arg, json_int_t group, json_t *message);

/* Visits the messages that lack a body. `awaited`: also if it is being fetched.
 */
must_use enum err absent_bodies_each(struct ctl *ctl, json_int_t group,
				     bool awaited, absent_visit *visit,
				     void *arg);

/* Reads the mailbox and its kept mail, and restores what is unreadable. */
must_use enum err restore_bodies(struct restore *restore, const char *name);

#endif
