/*
 * A user's calendars and scheduling inbox, as the directory has them.
 */
#ifndef SERVER_DAV_SCHEDULE_CALENDAR_USER_H
#define SERVER_DAV_SCHEDULE_CALENDAR_USER_H

#include "cluster/directory/directory.h"
#include "cluster/mailgroup/schedule/schedule_command.h"

struct settings;

struct calendar_user {
	struct outbox_owner who; /* with the present name */
	uint32_t group;
	bool is_disabled;
	bool is_room;                  /* or another bookable resource */
	struct mailgroup_target inbox; /* mailbox 0: it does not exist yet */
	struct slice calendars;        /* a pack_var for each mailbox */
	uint64_t preferred;            /* gets new invitations; 0: none can */
	struct slice timezone;         /* of a room's preferred calendar */
	struct slice missing; /* a collection to create before a delivery */
};

/* What still finds the user after a rename. Borrows the name. */
struct outbox_owner calendar_user_ref(struct store_txn *txn,
				      const struct directory_user *user);

/*
 * Fills in the rest from `user->who`, for objects of this kind. With the id 0
 * the name alone counts. False: there is no such user who can have calendars.
 */
bool calendar_user_load(const struct settings *settings, struct store_txn *txn,
			uint8_t kind, struct arena *arena,
			struct calendar_user *user);

#endif
