/*
 * The POP3 UIDLs that a user's INBOX had on its former server. The directory
 * stores them as numbered parts and knows only their head (pop3/uidl.h).
 * They are keyed by user id, follow a rename and go with a removal.
 */
#ifndef CLUSTER_DIRECTORY_UIDLS_H
#define CLUSTER_DIRECTORY_UIDLS_H

#include "cluster/directory/accounts/scripts.h"

#define UIDLS_PART_MAX (48 * 1024) /* bytes */
#define UIDLS_PARTS_MAX 512        /* of a user */

/* Parts are numbered from 0, without gaps. Borrowed from the transaction. */
bool uidls_find(struct store_txn *txn, uint64_t user_id, uint32_t number,
		struct slice *part_r);

/* Is it the list of twins (pop3/twins.h), which is the last part? */
bool uidls_part_is_twins(struct slice part);

/* A hash of all the user's parts. */
uint64_t uidls_digest(struct store_txn *txn, uint64_t user_id);

/*
 * Writes a part and deletes all later ones. An empty part is deleted too. From
 * feature level 11, the list of twins moves behind a part with runs instead.
 * NONEXISTENT_PARENT: no such user; NOTFOUND: the part before it is missing.
 */
struct directory_uidls_put {
	struct script_owner owner;
	uint32_t number;
	struct slice part;
};

/* A UIDLS_PUT. STALE: the parts or INBOX have changed since they were read. */
struct directory_uidls_swap {
	struct directory_uidls_put put;
	uint64_t digest; /* uidls_digest */
	uint64_t inbox;  /* its id */
	uint32_t uidvalidity;
};

#endif
