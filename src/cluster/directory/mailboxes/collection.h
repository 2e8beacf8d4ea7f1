/*
 * Collections: the calendars and address books of CalDAV and CardDAV
 * (docs/design/dav.md). Each is a mailbox with a name of the form that names.h
 * describes. DELETE, UNDELETE and RENAME work on it as on any other.
 */
#ifndef CLUSTER_COLLECTION_H
#define CLUSTER_COLLECTION_H

#include "cluster/directory/directory_command.h"

#define COLLECTIONS_MAX 500 /* in one home set */

/*
 * Appends the internal name of the collection that clients call `name`. With an
 * empty name it is that of the home set, and a prefix of all its collections.
 */
void collection_add_mailbox(struct slice owner, enum names_collection kind,
			    struct slice name, struct buf *out);

/* The reverse: appends what clients call the collection. */
void collection_add_name(struct slice mailbox, struct buf *out);

/*
 * Whether the user lives here and has an INBOX. Collections of anyone else
 * would make an account without mail count as a recipient, or block its import.
 */
bool collection_may_exist(struct store_txn *txn, struct slice owner);

/*
 * COLLECTION_CREATE makes a collection or a home set with its properties. Only
 * the owner has rights. The result is empty.
 *
 * EXISTS; NONEXISTENT_PARENT: no such user; CANNOT: by collection_may_exist;
 * INUSE: the user is moving; LIMIT; OVERQUOTA: the properties
 * exceed the owner's total of annotations.
 */
struct directory_collection_create {
	struct slice name;
	struct slice properties; /* shared ones, of annotation_change_add */
	bool bounded;            /* as DIRECTORY_BOUNDED */
};

/* ACL_PUT replaces the whole ACL of a mailbox. NOTFOUND. */
struct directory_acl_put {
	uint64_t id;
	struct slice acl;
	bool bounded; /* as DIRECTORY_BOUNDED */
};

#endif
