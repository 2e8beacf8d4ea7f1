/*
 * What clients know of messages that may be in several mailboxes at once.
 *
 * Two users have an INBOX and a folder each: mailbox 2 * u and 2 * u + 1. A
 * message belongs to one client. An operation changes some messages together:
 * if it was acknowledged it has happened, and if it was refused it never will.
 * Without a reply it may happen at any time, but to all of its messages or to
 * none, and no client touches them again.
 *
 * A violation ends the run (fail.h).
 */
#ifndef TEST_SIM_STOCK_H
#define TEST_SIM_STOCK_H

#include "../clients/listing.h"

#define STOCK_USERS 2
#define STOCK_BOXES 4
#define STOCK_CLIENTS 4

/* A message in one mailbox. */
struct stock_copy {
	bool is_there;
	uint32_t uid; /* 0: not known */
	uint64_t flags;
};

struct stock_item {
	unsigned client;
	uint32_t size_min; /* LMTP adds header fields */
	uint32_t size_max;
	struct stock_copy is[STOCK_BOXES];
	struct stock_copy next[STOCK_BOXES]; /* equal, unless `operation` */
	unsigned operation; /* under way, or without a reply; 0: none */
	bool is_unsure;     /* that operation got no reply */
	uint64_t since_us;  /* when the last one ended */
};

struct stock_usage {
	uint64_t bytes;
	uint64_t messages;
};

struct stock {
	const char *name;          /* for violations */
	struct stock_usage limits; /* of each user; zeros: no quota */
	unsigned count;
	unsigned operations;
	struct stock_item items[LISTING_MAX];
	/* The most that a user can have had during a client's operation. */
	struct stock_usage peaks[STOCK_CLIENTS][STOCK_USERS];
};

/* A new message, which is nowhere yet. Returns its number. */
unsigned stock_add(struct stock *stock, unsigned client, bool by_lmtp);

/* The client has changed `next` of some messages, and sends the command. */
void stock_begin(struct stock *stock, unsigned client);

/* Its operation has ended. No user may be above a limit then. */
void stock_end(struct stock *stock, unsigned client, enum outcome outcome);

/* Before stock_end: it was refused for the quota. Can the user be full? */
void stock_over_quota(const struct stock *stock, unsigned client,
		      unsigned user);

/* Judges a reading that began at `began_us`, and learns UIDs from it. */
void stock_read(struct stock *stock, unsigned box,
		const struct listing *listing, uint64_t began_us);

/*
 * Readings of all mailboxes: did each operation without a reply happen wholly
 * or not at all? What is wrong if nothing changed meanwhile goes to `wrong`.
 */
void stock_settle(const struct stock *stock,
		  const struct listing listings[STOCK_BOXES],
		  struct buf *wrong);

#endif
