/*
 * Reads the sizes and UIDLs of another server's maildrop, on a connection that
 * is logged in, and finds the IMAP UID of each message. Pure.
 */
#ifndef POP3_LISTING_H
#define POP3_LISTING_H

#include "pop3/uidl.h"

struct pop3_listed {
	uint32_t size;
	uint32_t uid; /* 0: not known */
	struct slice uidl;
};

struct pop3_listing {
	struct buf out;    /* for the server; the driver sends and clears it */
	bool done;         /* also after a failure */
	const char *error; /* static; NULL: none */
	size_t count;

	/* private */
	struct pop3_listed *messages;
	size_t room;
	struct arena arena;
	struct buf line;
	bool in_reply;
	bool has_sizes;
};

/* `listing` is zeroed. Writes the first command. */
void pop3_listing_start(struct pop3_listing *listing);

/* Takes all of `in`. */
void pop3_listing_feed(struct pop3_listing *listing, struct slice in);

/*
 * Adds the UIDLs to `writer`, once. `known` has the UID and size of each IMAP
 * message, and is reordered. Returns how many POP3 messages were left out.
 *
 * POP3 shows no UIDs, and may hide or reorder messages. So the n-th message of
 * a size is taken for the n-th of that size in IMAP. Where their numbers
 * differ, only a UIDL that contains the UID is taken.
 */
size_t pop3_listing_match(struct pop3_listing *listing,
			  struct pop3_listed *known, size_t count,
			  struct uidl_writer *writer);

/* Frees its memory. */
void pop3_listing_fini(struct pop3_listing *listing);

#endif
