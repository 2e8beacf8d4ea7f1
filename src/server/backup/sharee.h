/*
 * The personal rows of calendars name a sharee by id (resource_personal.h). A
 * restore replaces it with the id that the user has today. Pure.
 */
#ifndef SERVER_BACKUP_SHAREE_H
#define SERVER_BACKUP_SHAREE_H

#include "base/buf.h"

/* The user in the name of a row; 0 if it is no personal row. */
uint64_t backup_sharee_of(struct slice name);

/* Fills `record` with that row's record for `user`. Returns the name in it. */
struct slice backup_sharee_record(struct slice name, uint64_t user,
				  struct buf *record);

/* Whether a row's record is that of a meeting. The record may be empty. */
bool backup_is_meeting(struct slice record);

#endif
