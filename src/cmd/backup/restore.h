/*
 * `murderctl restore`: what its files share.
 */
#ifndef CMD_BACKUP_RESTORE_H
#define CMD_BACKUP_RESTORE_H

#include "cmd/backup/check.h"
#include "cmd/backup/requests.h"

struct restore {
	struct ctl *ctl;
	struct archive archive;
	const char *snapshot;
	json_t *root;
	json_t *readers; /* names of users by their id in the snapshot */
	bool whole; /* into a new cluster: the snapshot has the last word */
	struct progress progress;
	uint64_t began_ms; /* the cluster's time */

	/* for the report */
	uint64_t users;
	uint64_t mailboxes;
	uint64_t messages;
	uint64_t renumbered; /* of those messages: got new UIDs */
	uint64_t repaired;   /* messages that got their bodies back */
	uint64_t unreadable; /* and those that did not */
	uint64_t refused;    /* users, mailboxes and other records */
	uint64_t renewed;    /* mailboxes that got a new UIDVALIDITY */
};

/* Sends records to the daemon; see server/backup/records.h for `overwrite`. */
must_use enum err restore_records(struct restore *restore,
				  const json_t *records, bool overwrite);

/* Restores one mailbox of the tree, whose owner exists. */
must_use enum err restore_mailbox(struct restore *restore, const json_t *tree,
				  const json_t *record);

/* Gives the tree its user's present name, if that has changed. */
must_use enum err restore_follow_rename(struct restore *restore, json_t *tree,
					bool tells);

#endif
