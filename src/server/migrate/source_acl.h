/*
 * From the access lists of another server to ours (rights.h). Pure.
 */
#ifndef SERVER_MIGRATE_SOURCE_ACL_H
#define SERVER_MIGRATE_SOURCE_ACL_H

#include "imap/response.h"

/* Zeroed: empty. */
struct source_acl {
	struct buf text;
	bool narrower; /* rights of a group, or an unusable entry, are lost */
	bool wider;    /* the same of a negative entry: it would expose mail */
};

/*
 * Adds one entry. `rfc4314`: the server has the rights k, x, t and e, so its c
 * and d only repeat them.
 */
void source_acl_add(struct source_acl *acl, const struct imap_granted *entry,
		    bool rfc4314);

/* Adds the entries of a list in the form of MUPDATE. */
void source_acl_add_mupdate(struct source_acl *acl, struct slice list);

/* Empties it and frees its memory. */
void source_acl_fini(struct source_acl *acl);

#endif
