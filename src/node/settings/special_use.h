/*
 * The special uses of folders (RFC 6154), as bits of enum directory_use. Only
 * the owner of a folder sees them.
 *
 * A folder has the uses that are stored with it, and those that the setting
 * special_use gives to its name. The names of a use do not count for a user who
 * has stored it with a folder of another name.
 *
 * `txn` is a read transaction of the directory. Any thread.
 */
#ifndef NODE_SPECIAL_USE_H
#define NODE_SPECIAL_USE_H

#include "cluster/directory/directory.h"
#include "node/settings/settings.h"

/* The uses that an internal name has by the setting alone. */
uint8_t special_use_by_name(const struct settings *settings,
			    struct store_txn *txn, struct slice name);

/* The uses that the mailbox's owner sees. */
uint8_t special_use_for_owner(const struct settings *settings,
			      struct store_txn *txn,
			      const struct directory_mailbox *mailbox);

/* Those of a personal folder and of the folders above it, existing or not. */
uint8_t special_use_along_path(const struct settings *settings,
			       struct store_txn *txn, struct slice name);

/* The uses that `user` sees. */
uint8_t special_use_of(const struct settings *settings, struct store_txn *txn,
		       const struct directory_mailbox *mailbox,
		       struct slice user);

/* The user's folder with one use: the stored one, or the first by name. */
bool special_use_find(const struct settings *settings, struct store_txn *txn,
		      struct slice user, uint8_t use,
		      struct directory_mailbox *mailbox_r);

/* Does the setting name this folder of a user, or one below it? */
bool special_use_names_branch(const struct settings *settings,
			      struct slice name);

/* Reports names in the setting that no folder can have. */
void special_use_check(const struct settings *settings, settings_fault *fault,
		       void *arg);

#endif
