/*
 * The guard of a cluster that takes over from an old server (docs/moving.md).
 * It defers the logins and the mail of each user whose mailbox here may be an
 * empty stand-in for the one there. Any thread; `txn` reads the directory.
 *
 * `init` turns it on if migrate.old_server is set. The end of the move turns it
 * off for good. Its state is in settings of the directory.
 */
#ifndef SERVER_FOREIGN_MOVE_GUARD_H
#define SERVER_FOREIGN_MOVE_GUARD_H

#include "cluster/directory/directory.h"

#define MOVE_SETTING_FROM "cutover.from" /* as migrate.old_server */
#define MOVE_SETTING_ENDED "cutover.ended"

/* These exist only during a move, and are not backed up. */
#define MOVE_SETTING_WORK "cutover.work."
#define MOVE_SETTING_NEW MOVE_SETTING_WORK "new." /* and a user's id */
#define MOVE_SETTING_NOTE MOVE_SETTING_WORK "note."

/* Notes of `murderctl cutover` that the nodes read too. */
#define MOVE_NOTE_BEGUN "begun"
#define MOVE_NOTE_PROBE "probe." /* and its id */
#define MOVE_PROBE_SENT "sent"
#define MOVE_PROBE_SEEN "seen"

/* A probe's Message-ID is its id and this. */
#define MOVE_PROBE_SUFFIX "@cutover.invalid"
#define MOVE_PROBE_ID_BYTES 32

#define MOVE_GUARD_WHY "the mail may still be on the old server"

struct node;

/* The word of migrate.old_server for an enum settings_old_server. */
const char *move_guard_kind_name(unsigned kind);

/* The enum settings_old_server; SETTINGS_OLD_NONE while the guard is off. */
unsigned move_guard_kind(const struct node *node, struct store_txn *txn);

/* Whether it is on, and no backend would get the users who are unknown here. */
bool move_guard_awaits_backend(const struct node *node, struct store_txn *txn);

/* The same without a transaction. True if the directory cannot be read. */
bool move_guard_awaits_backend_now(const struct node *node);

/*
 * Whether the user lives here in mailboxes that came from no other server, and
 * is not recorded as new. It does not depend on the guard being on.
 */
bool move_guard_is_unsettled(struct store_txn *txn,
			     const struct directory_user *user);

/* Whether this user's login or mail must be deferred. */
bool move_guard_defers(const struct node *node, struct store_txn *txn,
		       const struct directory_user *user);

/* Appends the name of the setting which records that a user is new. */
void move_guard_add_new_setting(uint64_t user_id, struct buf *out);

/* For `murderctl status`. Leaves `out` empty if no user is deferred. */
void move_guard_describe(const struct node *node, struct buf *out);

#endif
