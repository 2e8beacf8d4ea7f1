/*
 * What another master has said last of each name, while this cluster follows
 * it (admin_migrate.c).
 *
 * Who has lost the connection gets the whole list anew. Most of it is no news,
 * and may be older than what this cluster has heard meanwhile from servers that
 * speak to it already. So only what the other master says otherwise than before
 * counts, and what it does not say any more.
 *
 * Takes about 100 octets a name.
 */
#ifndef SERVER_HEARD_H
#define SERVER_HEARD_H

#include <stdbool.h>
#include <stdint.h>

#include "base/tree.h"
#include "mupdate/port.h"

struct heard {
	struct tree names;
	uint64_t lists; /* that have begun */
};

void heard_init(struct heard *heard);
void heard_fini(struct heard *heard);

/* A list begins, for the first time or anew. */
void heard_list(struct heard *heard);

/* Is it news? The next time it is not. */
bool heard_take(struct heard *heard, const struct mupdate_record *record);

/* Behind the list: how many names it had once, and has not any more. */
uint64_t heard_missing(const struct heard *heard);

/* Forgets them, one by one. */
typedef void heard_gone(void *owner, struct slice name);
void heard_forget(struct heard *heard, heard_gone *gone, void *owner);

#endif
