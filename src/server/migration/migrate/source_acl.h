/*
 * From the access lists of another server to ours (rights.h). Pure.
 */
#ifndef SERVER_MIGRATE_SOURCE_ACL_H
#define SERVER_MIGRATE_SOURCE_ACL_H

#include "cluster/directory/mailboxes/rights.h"
#include "imap/response.h"

/* Zeroed: empty. */
struct source_acl {
	struct buf text;
	struct buf global; /* the entries of Dovecot's global ACL file */
	bool narrower;     /* an entry cannot be stored */
	bool wider; /* the same of a negative entry: it would expose mail */
	bool had_administrators; /* Courier's entry, which is left out */
	bool rewritten; /* it has negative entries that the original lacks */
};

/* An ACL to use instead of `original`. Zeroed: none. */
struct acl_correction {
	struct buf original;
	struct buf acl;
};

/* The rights of a server's letters; `rfc4314` as below. */
uint32_t source_acl_rights(struct slice letters, bool rfc4314);

/* Adds an entry that is in our form. */
void source_acl_put(struct source_acl *acl, const struct acl_entry *entry);

/*
 * Adds one entry. `rfc4314`: the server has the rights k, x, t and e, so its c
 * and d only repeat them.
 */
void source_acl_add(struct source_acl *acl, const struct imap_granted *entry,
		    bool rfc4314);

/* The same for Cyrus, whose identifiers are ours. */
void source_acl_add_cyrus(struct source_acl *acl,
			  const struct imap_granted *entry, bool rfc4314);

/* Whether a user of this name would be a group or a special word here. */
bool source_acl_is_reserved(struct slice user);

/* Adds the entries of a list in the form of MUPDATE. */
void source_acl_add_mupdate(struct source_acl *acl, struct slice list);

/* Replaces the text by `corrected`, and records that in `correction`. */
void source_acl_correct(struct source_acl *acl,
			struct acl_correction *correction,
			struct slice corrected);

/* For an ACL that was read again. If it has changed, the correction ends. */
void source_acl_apply_correction(struct source_acl *acl,
				 struct acl_correction *correction);

/* Restores the original text, and frees the correction's memory. */
void source_acl_drop_correction(struct source_acl *acl,
				struct acl_correction *correction);

/* Empties it and frees its memory. */
void source_acl_fini(struct source_acl *acl);

#endif
