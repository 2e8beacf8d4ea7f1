/*
 * The folders that a new user gets beside INBOX.
 *
 * The proposer puts them into the command that creates the account, so no
 * client sees an account without them.
 */
#ifndef CLUSTER_DEFAULT_FOLDERS_H
#define CLUSTER_DEFAULT_FOLDERS_H

#include "base/err.h"
#include "cluster/directory/directory.h"

#define DEFAULT_FOLDER_NAME_MAX 200 /* bytes */

struct codec;
struct directory_apply;

/* names[n] gets bit n of enum directory_use. Empty: no such folder. */
struct default_folders {
	struct slice names[DIRECTORY_USES];
};

/*
 * Whether this is the name of a top-level folder that is stored as it is
 * written, with either separator.
 */
bool default_folder_name_ok(struct slice name);

/* Whether there is no folder at all. */
bool default_folders_none(const struct default_folders *folders);

/* The last field of a command. It takes no bytes if there is no folder. */
void default_folders_field(struct codec *codec,
			   struct default_folders *folders);

/*
 * For apply, before it writes. ERR_SYNTAX below FEATURE_DEFAULT_FOLDERS
 * if there are folders, because that is how an older release refuses them.
 */
must_use enum err default_folders_check(const struct directory_apply *a,
					const struct default_folders *folders);

/*
 * For apply: takes `uses` (enum directory_use) away from the user's default
 * folders, so that migrated folders can have them. The caller writes `user`.
 */
void default_folders_yield(struct directory_apply *a,
			   struct directory_user *user, uint8_t uses);

/*
 * For apply, after the user and the INBOX are written: creates the folders and
 * subscribes to them and to INBOX. It skips a folder whose name or special use
 * is taken, and does nothing for a user without a local INBOX.
 */
void default_folders_make(struct directory_apply *a, struct slice user_name,
			  const struct default_folders *folders);

#endif
