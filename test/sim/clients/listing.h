/*
 * The messages that feature clients send, and what a reading of a mailbox finds
 * of them. A message's number determines its bytes.
 */
#ifndef TEST_SIM_LISTING_H
#define TEST_SIM_LISTING_H

#include "chat.h"

#define LISTING_MAX 256     /* messages of a feature, and so of a mailbox */
#define LISTING_KEYWORDS 60 /* bit n of the flags is the keyword $fn */
#define LISTING_DELETED ((uint64_t)1 << LISTING_KEYWORDS)

struct listed {
	unsigned number;
	uint32_t uid;
	uint32_t size;
	uint64_t flags;
};

struct listing {
	unsigned count;
	struct listed messages[LISTING_MAX]; /* in the order of UIDs */
};

/* Appends the message. */
void listing_message(unsigned number, struct buf *out);

/* Sends it on an open LMTP chat. `replied` gets the last reply. */
struct delivery {
	struct chat chat;
	unsigned number;
	bool sent; /* the final dot: it may have been stored */
	chat_replied *replied;
};

void listing_deliver(struct delivery *delivery, unsigned number,
		     chat_replied *replied);

/* The command that reads the open mailbox. */
#define LISTING_FETCH "UID FETCH 1:* (UID FLAGS RFC822.SIZE BODY.PEEK[TEXT])"

/* Takes a line of its reply. A damaged body, or a second copy, ends the run. */
void listing_take(struct listing *listing, const char *line);

/* The flags in a FETCH response. False: it has none. */
bool listing_flags(const char *line, uint64_t *flags_r);

/* NULL: the message is not there. */
const struct listed *listing_find(const struct listing *listing,
				  unsigned number);

/*
 * Reads a mailbox of a whole cluster, and waits for that. One that does not
 * exist is empty.
 */
void listing_read(struct world *world, unsigned node, const char *user,
		  const char *mailbox, struct listing *listing_r);

bool listing_eq(const struct listing *a, const struct listing *b);

#endif
