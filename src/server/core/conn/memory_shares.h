/*
 * What the connections of one user, and of all users, may hold in memory.
 *
 * Each command is bounded, but a user can have thousands of connections, and
 * the client decides how long a command lasts. So three things are counted per
 * user:
 *
 *  - Large MIME structures. One that is not stored with its message takes up
 *    to 32 MiB while it is parsed, searched or sent. A command that gets no
 *    share waits and tries again. A search with a thousand text keys takes as
 *    much memory, and counts as one.
 *  - Reads whose size is known only when they end, as those of DAV. One that
 *    gets no turn waits in a queue.
 *  - Other bytes of commands and responses, above an allowance that ordinary
 *    ones stay within. They are allocated by then, so a connection above the
 *    limit is closed.
 *
 * The node's budget counts these bytes without the allowance. Above it, the
 * user who holds most loses connections. It also bounds the structures and
 * reads beyond the first of each user.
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

#define MEMORY_READS_PER_USER 4

/* The budget counts whole steps, so that ordinary commands take no lock. */
#define MEMORY_STEP ((size_t)64 * 1024)

/* Bytes of the budget for each structure or read beyond a user's first. */
#define MEMORY_PER_TURN ((uint64_t)64 * 1024 * 1024)

/* The most that memory_shares_spare returns. */
#define MEMORY_SPARE_MAX ((size_t)128 * 1024 * 1024)

struct memory_shares;
struct memory_user;

/*
 * One holder; the caller's storage, zeroed at first. It is in the table while
 * it holds anything.
 */
struct memory_ticket {
	/*
	 * The connection must be closed for the budget. Called on any thread,
	 * with the table locked: it may only post a task. NULL: the bytes are
	 * those of a connection that has closed already.
	 */
	void (*evict)(struct memory_ticket *ticket);
	size_t lasting; /* bytes that it holds besides, without an allowance */

	/* the table's own */
	struct memory_user *user; /* NULL: it holds nothing */
	bool structure;
	bool leaving;    /* its bytes are about to be freed */
	size_t excess;   /* bytes above the allowance */
	size_t counted;  /* bytes of the budget */
	size_t reserved; /* memory_shares_reserve */
	struct list link;
};

/* One read; the caller's storage from its beginning to its end. */
struct memory_read {
	/* Its turn has come. Called like memory_ticket.evict. */
	void (*granted)(struct memory_read *read);

	/* the table's own */
	struct memory_user *user;
	struct list link;
};

enum memory_verdict {
	MEMORY_FITS,
	MEMORY_USER_FULL,
	MEMORY_NODE_FULL, /* and no other user holds more */
};

struct memory_stats {
	uint64_t budget;
	uint64_t used;
	uint64_t refusals; /* and evictions */
};

struct memory_shares *memory_shares_new(uint64_t budget);

/* A lower budget takes effect when a connection next grows. */
void memory_shares_set_budget(struct memory_shares *shares, uint64_t budget);

struct memory_stats memory_shares_stats(struct memory_shares *shares);

/* Bytes for buffers that only save time: a quarter of the unused budget. */
size_t memory_shares_spare(struct memory_shares *shares);

/*
 * Reserves up to `bytes` of the spare memory for reading ahead, in place of
 * what the ticket has. One user gets a quarter of it. Returns the new
 * reservation.
 */
size_t memory_shares_reserve(struct memory_shares *shares,
			     struct memory_ticket *ticket, uint64_t user_id,
			     size_t bytes);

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
 * The connection now holds `bytes`; 0 when it ends. Only growth is refused,
 * and the bytes count all the same. Other users may be evicted for them.
 */
enum memory_verdict memory_shares_set_bytes(struct memory_shares *shares,
					    struct memory_ticket *ticket,
					    uint64_t user_id, size_t bytes);

/* False: the read must wait for `granted`. */
must_use bool memory_shares_begin_read(struct memory_shares *shares,
				       struct memory_read *read,
				       uint64_t user_id);

/* Only after it has got its turn. */
void memory_shares_end_read(struct memory_shares *shares,
			    struct memory_read *read);

#endif
