/*
 * Mailbox arguments of admin requests: an internal name, or a user and the name
 * of a folder as that user's clients see it.
 */
#ifndef SERVER_ADMIN_FOLDER_H
#define SERVER_ADMIN_FOLDER_H

#include "server/admin/admin_call.h"

/*
 * Makes the arguments internal names, then continues at `next`.
 *
 * With the argument "user", "folder" becomes "name", "to" is translated in
 * place, and "user" becomes the stored spelling, with its "user_id"; "prefix"
 * stays a client name (admin_folder_describe). The client name travels as
 * "folder" so that a daemon that ignores "user" cannot mistake it for an
 * internal name.
 *
 * `mailbox undelete` with only an unknown "user" gets it as "removed_user".
 *
 * Without "user" the names stay as they are. The call fails if one of them is a
 * user's name and no such shared mailbox is in use. call->what is the command.
 */
void admin_folder_resolve(struct admin_call *call, admin_step *next);

/*
 * For lists, on any thread. With the argument "user": returns whether the
 * mailbox belongs to that user and its client name begins with "prefix", and
 * adds that name to `item` as "folder". Without it: true.
 */
bool admin_folder_describe(const struct admin_call *call, struct slice name,
			   json_t *item);

/*
 * Appends the mailbox's name for people: as its owner's clients show
 * it, or those of its domain if it is shared. Any thread.
 */
void admin_folder_add_title(const struct settings *settings, struct slice name,
			    struct buf *out);

/* The same as the key "title". */
void admin_folder_set_title(const struct settings *settings, struct slice name,
			    json_t *item);

/* For messages: the internal name for murderctl, else the owner and title. */
void admin_folder_add_label(const struct admin_call *call, struct slice name,
			    struct buf *out);

/*
 * Appends the internal name of the folder `path` below the mailbox `top`.
 * `path` is an array of components, each as a client shows it.
 */
must_use enum err admin_folder_below(struct slice top, const json_t *path,
				     struct buf *out);

#endif
