/*
 * Reads the next changed mailboxes in parallel, before take_mail.c gets to
 * them:
 *
 *   their first pages -> their new rows -> the bodies that the backup lacks
 *
 * For each mailbox that is the order of take_mail.c, which reads for itself
 * whatever has failed here or was not foreseen.
 */
#ifndef CMD_BACKUP_TAKE_AHEAD_H
#define CMD_BACKUP_TAKE_AHEAD_H

#include "cmd/backup/take/take.h"

#define AHEAD_MAILBOXES_MAX 32

struct ahead {
	uint64_t mailbox;
	uint32_t first; /* as for request_state */
	uint32_t below;
	json_t *state; /* its answer, or NULL */
	json_t *rows;  /* the first ones from `below` on, or NULL */
};

/* Announces a request_state. `status` is the mailbox's, from this pass. */
void ahead_plan(struct taker *taker, struct ahead read, json_t *status);

/*
 * What was read of the mailbox, valid until the next call. NULL: no read
 * of it was announced.
 */
const struct ahead *ahead_take(struct taker *taker, uint64_t mailbox);

/* Forgets all plans and answers. */
void ahead_clear(struct taker *taker);

/* Starts to store the bodies that the backup lacks. Call lanes_wait next. */
void ahead_bodies(struct taker *taker, uint64_t mailbox,
		  const struct rows *rows);

#endif
