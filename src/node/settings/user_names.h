/*
 * Names of users and folders by this node's settings: user_lookup.h,
 * acl_lookup.h and namespace.h with the default domain and the separator filled
 * in. `txn` is a read transaction of the directory. Any thread.
 */
#ifndef SERVER_USER_NAMES_H
#define SERVER_USER_NAMES_H

#include "cluster/access/actor.h"
#include "cluster/directory/directory.h"
#include "cluster/directory/mailboxes/namespace.h"
#include "node/settings/settings.h"

/* Empty if there is none. */
struct slice user_names_default_domain(const struct settings *settings);

/*
 * The user that a typed name means, in any case, with or without the default
 * domain, and with either form of an international one. Go on with
 * `user_r->name`, the stored spelling, which lives as long as the transaction.
 */
bool user_names_resolve(const struct settings *settings, struct store_txn *txn,
			struct slice typed, struct directory_user *user_r);

/*
 * What the name in a login or a URL means, once domains are renamed: the typed
 * one if a user has it, else the one under the domain's other name, in `arena`.
 * Delivery, removals and account sources must tell the two apart.
 */
struct slice user_names_current(const struct settings *settings,
				struct store_txn *txn, struct slice typed,
				struct arena *arena);

/*
 * Appends a key that all spellings of a name share, whether or not the user
 * exists: for counting by user, and for what must not reveal who exists.
 */
void user_names_add_key(const struct settings *settings, struct slice typed,
			struct buf *out);

/* The view that the sessions of `user` have. Borrows `user` and the settings.
 */
void user_names_view(const struct settings *settings, struct slice user,
		     struct namespace_view *view_r);

/*
 * Sets `name`, which is empty, to the internal name of what a client with this
 * view calls `folder`. The mailbox need not exist; whether it may be created,
 * name_rules_mailbox says.
 *
 * ERR_NOTFOUND: it is the prefix of a namespace; ERR_INVALID, ERR_LIMIT: no
 * mailbox can have this name. The reason is then appended to `why`, to follow
 * "the name".
 */
must_use enum err user_names_folder(const struct namespace_view *view,
				    struct store_txn *txn, struct slice folder,
				    struct buf *name, struct buf *why);

struct access_site user_names_site(const struct settings *settings);

#endif
