/*
 * Lists the bodies and keywords that a mailbox holds, for an import that adds
 * only what is missing. The list includes everything acknowledged before it
 * began.
 */
#ifndef SERVER_ADMIN_IMPORT_INVENTORY_H
#define SERVER_ADMIN_IMPORT_INVENTORY_H

#include "base/uidset.h"
#include "server/admin/admin_mail.h"

struct inventory {
	struct admin_mail mail;
	bool has_keywords;
	uint32_t last_state; /* the UID up to which keywords were read */
	uint32_t last_row;   /* the same for hashes */
	struct buf hashes;   /* of the rows that are not sent yet */
	struct uidset uids;
};

/* Sends the "held" lines of import_target.h, and sets the target's keywords. */
extern const struct flow_table inventory_table;

void inventory_fini(struct inventory *inventory);

#endif
