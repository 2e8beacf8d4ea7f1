/*
 * The pull core's part in fetching late mail, and the marks that record it.
 * Pure.
 *
 * With `fetches_late`, a pass pauses at each folder that has late mail: the
 * port's `pass_done` runs while `pull->folder` is set. The folder is selected,
 * and its messages to fetch have the state MESSAGE_UNKNOWN. The list has all
 * messages from `pull->first_late` on.
 *
 * With `checks_inbox`, a pass ends with `pull->inbox_differs` unless the INBOX
 * is the one of the marks.
 *
 * With `reads_guids`, the messages that `migrate back` has written are not
 * late. Dovecot hangs up at a damaged dbox file while `pull->awaits_guids` is
 * set.
 */
#ifndef SERVER_MIGRATE_PULL_LATE_H
#define SERVER_MIGRATE_PULL_LATE_H

#include "server/migration/migrate/pull.h"

#define LATE_MAIL_CURE                                                    \
	"fetch it with `murderctl migrate late`, and stop what delivers " \
	"to the old server"

/* A folder of the old server. */
struct late_source {
	struct slice raw; /* its name there */
	uint32_t uidvalidity;
};

/* Sets of numbers that the marks have for each such folder. Stored. */
enum late_set {
	LATE_FETCHED = 0, /* the UIDs that need no fetch any more */
	LATE_TARGETS = 1, /* the UIDVALIDITY of each mailbox that got them */
};

/* Adds a range as one mark, and keeps the marks sorted. */
void late_set_add(struct buf *marks, struct late_source source,
		  enum late_set set, uint32_t first, uint32_t last);

/* Replaces `numbers`. */
void late_set_get(struct slice marks, struct late_source source,
		  enum late_set set, struct uidset *numbers);

/* The folder's UIDVALIDITY at the switch; 0: it was not migrated. */
uint32_t late_marked_uidvalidity(struct slice marks, struct slice raw);

/*
 * In a pause: whether migrated messages may be among the late ones, because the
 * folder has got another name or UIDVALIDITY on the old server.
 */
bool pull_late_may_repeat(const struct pull *pull);

/*
 * In a pause: whether `migrate back` may have written this message, because its
 * GUID has not been read.
 */
bool pull_late_may_be_copy(const struct pull *pull, uint32_t uid);

/* Ends the pause. */
void pull_late_resume(struct pull *pull);

#endif
