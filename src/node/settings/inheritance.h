/*
 * Which ACL a new folder gets: the setting acl.inherit_from_inbox, and the rule
 * that a folder made as a side effect is private. `txn` is a read transaction
 * of the directory, and names are internal. Any thread.
 */
#ifndef NODE_INHERITANCE_H
#define NODE_INHERITANCE_H

#include "cluster/directory/directory.h"
#include "node/settings/settings.h"

/* Why a folder is created or renamed. */
enum inheritance_cause {
	INHERITANCE_REQUEST, /* of its owner or an administrator */
	INHERITANCE_GUEST,   /* by another user, who must not be locked out */
	INHERITANCE_SIDE_EFFECT, /* of a delivery or an import */
};

/* The field `privacy` of a CREATE or RENAME that makes `name`. */
uint8_t inheritance_privacy(const struct settings *settings, struct slice name,
			    enum inheritance_cause cause);

/*
 * Whether the user's rights in the nearest mailbox above `name` count for it.
 * Unless INBOX is inherited from, rights in it give others none beside it.
 */
bool inheritance_reaches(const struct settings *settings, struct store_txn *txn,
			 struct slice name, struct slice user);

/*
 * With the right k in INBOX, another user may still create a folder beside it,
 * which gets the ACL of INBOX. These are the exceptions: the name is in a
 * branch that has folders, or its top level is one that the owner's clients
 * would fill with their mail. `why_r` is then static, or NULL.
 */
must_use bool inheritance_admits_deputy(const struct settings *settings,
					struct store_txn *txn,
					struct slice name, const char **why_r);

#endif
