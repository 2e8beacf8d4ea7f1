/*
 * What all mailbox operations and channels of a node share: server->mail.
 */
#ifndef SERVER_MAILBOX_MAIL_SERVICE_H
#define SERVER_MAILBOX_MAIL_SERVICE_H

#include <stdatomic.h>

#include "base/slice.h"
#include "node/jobs/user_budget.h"
#include "server/core/conn/server.h"

#define MAIL_OUTDATED_MAX 1021 /* a prime, as ids come in strides */

struct mail_service {
	atomic_uint channels;        /* open ends of channels */
	atomic_bool channels_closed; /* new channels are refused */
	atomic_uint seats;           /* channels served so far */
	unsigned moves;              /* running MOVEs between groups (atomic) */
	atomic_uint watches;         /* users of the feeds */

	struct user_budget late_bytes;   /* for save_keep_structures */
	struct user_budget bodies_ahead; /* for save_runs_ahead */

	struct notify_feeds *feeds;
	struct cold_reads *cold_reads;
	struct recent_marks *recent;
	struct sort_cache *sort_cache;
	struct foreign_shares *foreign_shares;

	/*
	 * Mailboxes in use whose structures need an update (reparse.c),
	 * by id modulo the size; 0: none. One that is overwritten returns with
	 * its next use.
	 */
	_Atomic uint64_t outdated[MAIL_OUTDATED_MAX];
};

/* On the main loop. After a stop, close it once it is no longer busy. */
void mail_service_open(struct server *server);
void mail_service_stop(struct server *server);
bool mail_service_is_busy(const struct server *server);
void mail_service_close(struct server *server);

/* From any thread: a client uses this cached structure of the mailbox. */
void mail_service_note_structure(const struct node *node, uint64_t mailbox,
				 struct slice structure);

#endif
