/*
 * Lists the bodies and keywords that a mailbox holds, for an import that adds
 * only what is missing. The list includes everything acknowledged before it
 * began.
 */
#ifndef SERVER_ADMIN_IMPORT_INVENTORY_H
#define SERVER_ADMIN_IMPORT_INVENTORY_H

#include "server/admin/admin_mail.h"

struct inventory {
	struct admin_mail mail;
	bool has_keywords;
	uint32_t
		last_uid; /* up to which keywords, and then hashes, were read */
};

/* Sends the "held" lines of import_target.h, and sets the target's keywords. */
extern const struct flow_table inventory_table;

#endif
