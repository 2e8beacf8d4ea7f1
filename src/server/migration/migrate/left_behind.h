/*
 * Before a backend is removed: searches it for mail of the users who live in
 * this cluster (old_account.h), and for late mail in the old copies of migrated
 * trees (late_mail.h). It stops at the first that has some.
 */
#ifndef SERVER_MIGRATE_LEFT_BEHIND_H
#define SERVER_MIGRATE_LEFT_BEHIND_H

#include "server/migration/migrate/late_mail.h"
#include "server/migration/migrate/old_account.h"

#define LEFT_BEHIND_JOBS 8 /* logins at a time */

/* Failed checks in a row after which the backend counts as unreachable. */
#define LEFT_BEHIND_FAILURES_MAX 16

#define LEFT_BEHIND_NAMES_MAX 100 /* in a message */

struct left_behind;

/* After each user. The search has ended if `running` is 0. */
typedef void left_behind_event(struct left_behind *search);

struct left_behind_job {
	struct left_behind *search;
	struct old_account *check;
	struct late_mail *late; /* both NULL: the job is free */
	struct finding_set findings;
	struct late_mail_limits limits;
	struct slice user; /* or a shared tree */
};

/* Zeroed before left_behind_load. */
struct left_behind {
	void *owner;
	uint64_t users;
	uint64_t checked;
	uint64_t old_logins; /* users whose password the backend still judges */
	uint64_t unconfirmed;         /* of those: the removal makes it valid */
	struct buf unconfirmed_names; /* the first ones, as printable text */
	unsigned running;
	struct slice found; /* a user with mail there; empty: none */
	bool found_late;    /* that is late mail */
	struct buf why;     /* of the first check that failed */
	uint64_t refused;   /* unknown or disabled there, and never migrated */
	struct slice first_refused;
	uint64_t changed; /* old copies with changes other than new mail */
	struct slice first_changed;
	bool may_hide_folders; /* FINDING_HIDDEN_TEXT applies */
	bool stopped;

	/* private */
	struct node *node;
	left_behind_event *event;
	struct arena arena;
	struct directory_backend backend;
	struct buf names; /* each ended by 0 */
	struct slice rest;
	struct buf roots; /* uint64_t: the old copies to search */
	unsigned failures;
	struct left_behind_job jobs[LEFT_BEHIND_JOBS];
};

/* Lists the users. On a worker. */
void left_behind_load(struct left_behind *search,
		      const struct settings *settings, struct store_txn *txn,
		      const struct directory_backend *backend);

/* On the main loop. Both call `event` before they return. */
void left_behind_start(struct left_behind *search, struct node *node,
		       left_behind_event *event);
void left_behind_stop(struct left_behind *search);

/* While nothing runs. */
void left_behind_fini(struct left_behind *search);

/* Whether the user lives here, with an INBOX that came from no other server. */
bool left_behind_is_possible(struct store_txn *txn, struct slice user);

/* Whether the mailbox has only scripts, which move with their owner's INBOX. */
bool left_behind_moves_as_scripts(const struct directory_backend *backend,
				  struct slice name);

#endif
