/*
 * Admission of client connections: the limits in all, per address and per user,
 * and which connection makes room when the node is full.
 *
 * A connection is *waiting* until it has logged in; an LMTP connection always
 * is. A waiting connection can be evicted for a new one, a logged-in one never.
 * The victim is the oldest of the longest queue, with one queue per address for
 * connections that have sent nothing and one for those that have. A flood thus
 * evicts its own connections, whatever it sends and however fast it reconnects.
 *
 * All functions may be called from any thread; the calls for one ticket must
 * come from one thread. No I/O and no clock.
 */
#ifndef SERVER_ADMISSION_H
#define SERVER_ADMISSION_H

#include <stdbool.h>
#include <stdint.h>

#include "base/list.h"
#include "io/net/addr.h"

/* At the limit of its address, a connection is safe from eviction this long. */
#define ADMISSION_GRACE_MS 2000

/* Connections that a user may have however full the node is. */
#define ADMISSION_USER_MIN 16

struct admission;

struct admission_limits {
	unsigned connections; /* of ADMISSION_LOGIN */
	unsigned lmtp;        /* more, that only ADMISSION_LMTP can use */
	unsigned per_address;
	unsigned per_user;
};

enum admission_kind {
	ADMISSION_LOGIN, /* IMAP and MUPDATE */
	ADMISSION_LMTP,
};

enum admission_verdict {
	ADMISSION_OK,
	ADMISSION_NODE_FULL,
	ADMISSION_ADDRESS_FULL,
	ADMISSION_USER_FULL,
};

/* One connection; the caller's storage from enter to leave. */
struct admission_ticket {
	/* set by the caller before admission_enter; the rest is zeroed */
	enum admission_kind kind;
	bool trusted;
	/*
	 * The connection no longer counts and must be closed. Called at most
	 * once, on any thread, with the table locked: it may only post a task.
	 */
	void (*evict)(struct admission_ticket *ticket,
		      enum admission_verdict why);

	/* the table's own */
	struct admission_host *host;   /* NULL: not in the table */
	struct admission_queue *queue; /* NULL: not waiting */
	struct admission_user *user;
	struct list link;
	uint64_t since_ms;
	uint64_t serial;
};

struct admission *admission_new(const struct admission_limits *limits);

/* Every ticket has left. *admissionp becomes NULL. */
void admission_free(struct admission **admissionp);

/* Evicts waiting connections that are above the new total. */
void admission_set_limits(struct admission *admission,
			  const struct admission_limits *limits);

/* Every place is taken by a login, so that new clients are refused. */
bool admission_is_full(struct admission *admission, unsigned *limit_r);

/* A connection has arrived; another one may be evicted for it. */
must_use enum admission_verdict admission_enter(struct admission *admission,
						struct admission_ticket *ticket,
						const struct io_addr *addr,
						uint64_t now_ms);

/* A waiting connection has sent something: it goes to the end of its queue. */
void admission_touch(struct admission *admission,
		     struct admission_ticket *ticket, uint64_t now_ms);

/*
 * The client has logged in; `user_id` 0 is exempt from the limit per user. If
 * it is refused it is still waiting. ADMISSION_NODE_FULL: it has been evicted.
 */
must_use enum admission_verdict admission_login(struct admission *admission,
						struct admission_ticket *ticket,
						uint64_t user_id);

/* Also for a ticket that was refused or evicted. No `evict` follows. */
void admission_leave(struct admission *admission,
		     struct admission_ticket *ticket);

#endif
