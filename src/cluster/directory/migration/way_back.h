/*
 * The state of a tree that `migrate back` hands over to a backend
 * (docs/design/way-back.md). It is a setting row, named by the tree's root id.
 *
 *   NONE -> CLOSED -> AWAY
 *
 * A user is AWAY only while the account names a backend.
 */
#ifndef CLUSTER_DIRECTORY_WAY_BACK_H
#define CLUSTER_DIRECTORY_WAY_BACK_H

#include "cluster/directory/directory.h"

#define WAY_BACK_SETTING_PREFIX "migrate.back."

enum way_back_state {
	WAY_BACK_NONE,
	WAY_BACK_CLOSED, /* neither side serves it: the last pass is running */
	WAY_BACK_AWAY,   /* the backend serves it */
};

struct way_back_setting {
	char name[DIRECTORY_SETTING_NAME_MAX];
};

struct way_back_setting way_back_setting_of(uint64_t root);

/* The reverse. 0: it is the name of another setting. */
uint64_t way_back_setting_root(struct slice name);

/* The value of the setting: "", "away", or "closed" and the top mailbox. */
const char *way_back_state_name(enum way_back_state state);

enum way_back_state way_back_state_of(struct store_txn *txn, uint64_t root);

/* The same by the name of a top mailbox, which need not exist. */
enum way_back_state way_back_state_of_tree(struct store_txn *txn,
					   struct slice top);

/*
 * Is this internal name, which need not exist, in a tree that is closed or
 * away? A change there would never reach the backend.
 */
bool way_back_has_left(struct store_txn *txn, struct slice name);

/* Is this internal name in the tree of a user who is assigned to a backend? */
bool way_back_owner_is_assigned(struct store_txn *txn, struct slice name);

/* The root id of a tree with local mailboxes; 0: there is no such tree. */
uint64_t way_back_root_of(struct store_txn *txn, struct slice top);

/* Is the user assigned to a backend that must not serve it yet? */
bool way_back_user_is_closed(struct store_txn *txn, struct slice user);

#endif
