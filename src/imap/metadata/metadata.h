/*
 * METADATA (RFC 5464): entry names, and the session's requests to its port.
 */
#ifndef IMAP_METADATA_H
#define IMAP_METADATA_H

#include "imap/request/ask.h"

/* The entry that shows and sets a mailbox's special uses (RFC 6154). */
#define IMAP_METADATA_SPECIAL_USE "/private/specialuse"

/* A server entry that only murderctl sets (RFC 5464 section 3.2.1.1). */
#define IMAP_METADATA_ADMIN "/shared/admin"

/*
 * Checks an entry name and copies it to the arena in lower case. Returns NULL,
 * or why it is not valid. Unless a value is to be stored under it (`stored`),
 * it may be a name above the entries, such as "/private".
 */
const char *imap_metadata_name(struct slice given, bool stored,
			       struct arena *arena, struct slice *name_r);

/* For a name that imap_metadata_name has returned. */
static inline bool imap_metadata_is_private(struct slice name)
{
	return slice_has_prefix(name, SLICE_LIT("/private"));
}

/* Returns all entries of a mailbox that the user may see. */
struct imap_ask_get_metadata {
	struct imap_ask ask;
	struct slice name; /* empty: the server */
	bool listed; /* a LIST has just brought the directory up to date */
	/* answer */
	struct imap_metadata_entry *entries; /* sorted by name */
	size_t count;
	uint32_t special_use; /* enum imap_special_use */
};

/*
 * Makes all changes or none. ERR_LIMIT: too many entries; ERR_OVERQUOTA: the
 * user has stored too much; ERR_CANNOT: the special use is not possible.
 */
struct imap_ask_set_metadata {
	struct imap_ask ask;
	struct slice name; /* empty: the server */
	const struct imap_metadata_entry *entries;
	size_t count;
	bool sets_use;
	uint32_t special_use; /* enum imap_special_use */
};

#endif
