/*
 * What the connections of one user may hold in memory on a node.
 *
 * Each command is bounded, but a user can have thousands of connections, and
 * the client decides how long a command lasts. So two things are counted per
 * user:
 *
 *  - Large MIME structures. One that is not stored with its message takes up
 *    to 32 MiB while it is parsed, searched or sent. A command that gets no
 *    share waits and tries again. A search with a thousand text keys takes as
 *    much memory, and counts as one.
 *  - Other bytes of commands, above an allowance that ordinary ones stay
 * within. They are allocated by then, so a connection above the limit is
 * closed.
 *
 * All functions may be called from any thread, for one ticket at a time. No I/O
 * and no clock.
 */
#ifndef SERVER_MEMORY_SHARES_H
#define SERVER_MEMORY_SHARES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/attr.h"
#include "base/list.h"

#define MEMORY_STRUCTURES_PER_USER 4
#define MEMORY_ALLOWANCE (1024u * 1024)      /* bytes of each connection */
#define MEMORY_PER_USER (128u * 1024 * 1024) /* bytes above the allowances */

struct memory_shares;

/*
 * One holder; the caller's storage, zeroed at first. It is in the table while
 * it holds anything.
 */
struct memory_ticket {
	uint64_t user_id;
	bool structure;
	size_t excess; /* bytes above the allowance */
	struct list link;
};

struct memory_shares *memory_shares_new(void);

/* No ticket holds anything. *sharesp becomes NULL. */
void memory_shares_free(struct memory_shares **sharesp);

/* True: the ticket holds a share, perhaps from before. */
must_use bool memory_shares_take_structure(struct memory_shares *shares,
					   struct memory_ticket *ticket,
					   uint64_t user_id);

/* Also for a ticket that holds none. */
void memory_shares_drop_structure(struct memory_shares *shares,
				  struct memory_ticket *ticket);

/*
 * The connection now holds `bytes`; 0 when it ends. False: it has grown and
 * its user is above the limit. The bytes count all the same.
 */
bool memory_shares_set_bytes(struct memory_shares *shares,
			     struct memory_ticket *ticket, uint64_t user_id,
			     size_t bytes);

#endif
