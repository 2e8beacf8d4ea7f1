/*
 * Whose mail addresses are, according to the account sources.
 *
 * A transaction cannot wait for a source. So a look-up that finds no answer
 * here leaves its address open; the caller then asks, and starts again.
 */
#ifndef SERVER_DAV_ADDRESS_OWNERS_H
#define SERVER_DAV_ADDRESS_OWNERS_H

#include "base/arena.h"
#include "base/tree.h"
#include "node/flow/flow.h"

#define ADDRESS_QUESTIONS_MAX 4 /* at once, for one table */

#define ADDRESS_SOURCE_DOWN \
	"An account source does not answer; try again later."

struct address_owner {
	struct slice name; /* empty: the address is not that of one user */
	uint64_t id;       /* 0: whoever has that name */
	struct slice team; /* a list (people.h), if it is that of several */
};

/* Zeroed at first. One thread at a time. Private. */
struct address_owners {
	struct arena arena;
	struct tree entries;
	struct owner_entry *open;
	struct flow *flow;
	unsigned asking;
	enum err err;
};

/* Copies its arguments. The first owner of an address stays. */
void address_owners_put(struct address_owners *owners, struct slice address,
			struct address_owner owner);

/* An open address has no owner yet. The result is borrowed. */
struct address_owner address_owners_get(struct address_owners *owners,
					struct slice address);

/* If so, what was concluded from address_owners_get is void. */
static inline bool address_owners_are_open(const struct address_owners *owners)
{
	return owners->open != NULL;
}

/* A step's wait for all open addresses. ERR_UNAVAILABLE: a source is down. */
must_use struct flow_next address_owners_ask(struct address_owners *owners,
					     struct flow *flow, unsigned next);

void address_owners_fini(struct address_owners *owners);

#endif
