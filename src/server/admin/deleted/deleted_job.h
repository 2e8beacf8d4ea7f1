/*
 * The state of `mailbox undelete` and `mailbox purge`, and their choice of
 * deleted mailboxes. For admin_deleted.c.
 */
#ifndef SERVER_ADMIN_DELETED_DELETED_JOB_H
#define SERVER_ADMIN_DELETED_DELETED_JOB_H

#include "node/flow/folder_move_wait.h"
#include "server/admin/admin_call.h"

struct chosen {
	uint64_t intent;
	uint64_t since_index; /* equal for the mailboxes of a removed user */
	uint32_t group;
	uint64_t root; /* its owner, as the intent has it */
	struct slice name;
	bool has_account; /* of its removed owner */
};

struct job {
	struct admin_call *call;
	bool purges;
	struct buf name; /* the arguments */
	struct buf to;
	struct buf removed; /* user_names_add_key of a removed user */
	uint64_t id;
	uint64_t last_shown; /* the log index of a deletion; 0: no limit */

	struct chosen *chosen; /* in the order of deletion */
	size_t count;
	size_t named;     /* of those; their subfolders follow */
	struct slice top; /* the name that `to` replaces */
	bool top_is_namesakes;
	bool leaves_collections;
	bool takes_address; /* a returning user would, which the caller may not
			     */
	uint64_t namesake;  /* an intent that was left out as another user's */
	uint64_t uncertain; /* one that may be another user's */
	enum err err;       /* of reading the directory */

	size_t at;             /* the next one to propose, or to read */
	struct buf target;     /* undelete: its new name */
	struct buf owner;      /* a user that had to be added again */
	struct buf subscriber; /* the owner of `target` */
	json_t *done;          /* names */
	json_t *losses;        /* sentences; of a purge, the names on hold */
	json_t *account;       /* how the owner can log in again */
	uint64_t first_index;  /* log indexes of our commands */
	uint64_t last_index;

	struct folder_move_wait move;
	bool has_moved; /* the one at `at`, to the group of its new name */
	bool in_steps;  /* the owner's rights may return so */
	size_t settled; /* of `done`: their meetings were looked at */
	size_t twins;   /* of the losses: meetings of other calendars */

	const char *warning;
	json_t *freed;    /* bytes, if the sweep has run */
	uint64_t pending; /* intents of ours, at the last look */
	uint64_t pending_before;
	uint64_t idle_ms;
};

/* Fills `chosen` by the arguments. What it leaves out goes to `losses`. */
void deleted_choose(struct job *job, struct store_txn *directory);

/* Sets `target` for the one at `at`. Subfolders follow a new name of the top.
 */
void deleted_set_target(struct job *job);

#endif
