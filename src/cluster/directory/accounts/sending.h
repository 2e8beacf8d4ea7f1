/*
 * What users have sent in each clock hour, and which SMTP clients have logged
 * in since a user's logins were ended (docs/design/mail/sending.md). All of it
 * is from FEATURE_SENDING_LIMIT on.
 */
#ifndef CLUSTER_DIRECTORY_SENDING_H
#define CLUSTER_DIRECTORY_SENDING_H

#include "cluster/directory/directory.h"

struct directory_apply;

#define SENDING_HOUR_MS (3600 * 1000ull)
#define SENDING_UNLIMITED UINT32_MAX

/* For this long, an SMTP session must have begun after its user's last end. */
#define SMTP_FENCE_S (24 * 3600)
#define SMTP_CLIENTS_MAX 16 /* of a user; one more replaces the oldest */

/* Each has a count of its own. Stored in rows and logs. */
enum sending_class {
	SENDING_OWN = 0,       /* SMTP, JMAP and invitations */
	SENDING_AUTOMATIC = 1, /* what incoming mail causes */
};

#define SENDING_CLASSES 2

/* The start of the hash of an IP address. */
struct smtp_client {
	uint8_t digest[8];
};

/* The number of the hour, since 1970. */
uint64_t sending_hour(uint64_t time_ms);

/* Counts are kept by name, as a user of a backend may have no record. */
uint32_t sending_get(struct store_txn *txn, struct slice name, uint64_t hour,
		     enum sending_class class);

/* The names that have reached their limit. End it with directory_walk_end. */
void sending_walk_reached(struct directory_walk *walk, struct store_txn *txn,
			  uint64_t hour);
bool sending_next_reached(struct directory_walk *walk, struct slice *name_r);

/* Has the client not logged in since the user's logins were ended? */
bool sending_is_fenced(struct store_txn *txn, uint64_t user_id,
		       struct smtp_client client, uint64_t now_s);

/* Has a user lost this name in the last day, by a rename or a removal? */
bool sending_name_has_ended(struct store_txn *txn, struct slice name,
			    uint64_t now_ms);

/* ---- SENDING ---- */

/* Stored in logs. */
enum sending_action {
	/* Counts one recipient. LIMIT: the count is at `limit` already. */
	SENDING_COUNT = 1,
	/* Admits `client`. STALE: the password or the lock has changed. */
	SENDING_LOGIN = 2,
};

struct directory_sending {
	enum sending_action action;
	struct slice name;

	enum sending_class class; /* COUNT */
	uint32_t limit;

	uint64_t id;          /* LOGIN */
	uint32_t key_version; /* 0: the password was checked elsewhere */
	struct smtp_client client;
};

/* Does this result of a COUNT say that it has reached the limit? */
static inline bool sending_has_reached(struct slice result)
{
	return result.len > 0;
}

/* ---- for the directory's own files ---- */

/* The user's open SMTP sessions must log in again. */
void sending_end_logins(struct directory_apply *a, uint64_t user_id);

/* The MTA knows a session by its name, which must not pass to another user. */
void sending_end_name(struct directory_apply *a, struct slice name);
void sending_take_name(struct directory_apply *a, struct slice name,
		       uint64_t user_id);

/* Deletes all counts of this name. */
void sending_drop(struct store_txn *txn, struct slice name);

/* The number of rows that the counts have in the table HISTORY. */
uint64_t sending_count_rows(struct store_txn *txn);

#endif
