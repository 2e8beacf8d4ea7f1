/*
 * The personal rows of calendars name a sharee by id (resource_personal.h). A
 * restore replaces it with the id that the user has today. Pure.
 */
#ifndef SERVER_BACKUP_SHAREE_H
#define SERVER_BACKUP_SHAREE_H

#include "base/buf.h"
#include "base/digest.h"

/* The user in the name of a row; 0 if it is no personal row. */
uint64_t backup_sharee_of(struct slice name);

/* Fills `record` with that row's record for `user`. Returns the name in it. */
struct slice backup_sharee_record(struct slice name, struct slice old,
				  uint64_t user, struct buf *record);

/* Whether a row's record is that of a meeting. The record may be empty. */
bool backup_is_meeting(struct slice record);

/* The hash of the UID in a record; for a personal row, of its event's UID. */
struct sha256 backup_uid_hash(struct slice record);

/* By internal name: a calendar or address book, or only a calendar. */
bool backup_has_objects(const char *mailbox);
bool backup_is_calendar(const char *mailbox);

#endif
