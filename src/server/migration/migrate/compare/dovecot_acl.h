/*
 * Translates an ACL of Dovecot, where the most specific entry replaces the
 * others, into one whose entries add up. Pure.
 */
#ifndef SERVER_MIGRATE_DOVECOT_ACL_H
#define SERVER_MIGRATE_DOVECOT_ACL_H

#include "server/migration/migrate/source_acl.h"

/* A longer list would not fit ACL_MAX either. */
#define DOVECOT_ACL_ENTRIES_MAX 1024

/* Whether it has an identifier that only Dovecot uses: "!$staff", "#bob". */
bool dovecot_acl_has_marks(const struct imap_acl_data *data);

/*
 * Fills `acl`, which is empty, from a GETACL response. `owner` is empty for a
 * public folder. Unless `acl->wider` is set, no user gets more rights than in
 * Dovecot, whichever groups the user is in.
 */
void dovecot_acl_translate(struct source_acl *acl,
			   const struct imap_acl_data *data, struct slice owner,
			   struct slice default_domain);

#endif
