/*
 * Reads an ACL of Courier. Its GETACL leaves out the entries of groups,
 * negative ones too, so the ACL is taken from `LIST (ACL)`. Pure.
 */
#ifndef SERVER_MIGRATE_COURIER_ACL_H
#define SERVER_MIGRATE_COURIER_ACL_H

#include "server/migration/migrate/source_acl.h"

#define COURIER_ACL_CAPABILITY "ACL2=UNION"

/* Parses a LIST response into the arena. False: it has no well-formed ACL. */
bool courier_acl_parse(const struct imap_response *response,
		       struct arena *arena, struct imap_acl_data *data_r);

/* Adds the entries to `acl`. */
void courier_acl_translate(struct source_acl *acl,
			   const struct imap_acl_data *data);

#endif
