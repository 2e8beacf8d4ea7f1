/*
 * What clients know of their messages, and what may therefore be found.
 *
 * Each message belongs to one client, which does one thing at a time with it.
 * An operation that was acknowledged has happened, one that was refused has not
 * and never will; of one without an answer both may be true, now or later: the
 * message is left alone from then on, and may be found in either state.
 *
 * Who selects a mailbox sees all that was acknowledged before, to whomever: so
 * each reading is held against the messages of all clients that nobody touches
 * meanwhile.
 *
 * A violation ends the run (fail.h).
 */
#ifndef TEST_SIM_LEDGER_H
#define TEST_SIM_LEDGER_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/err.h"

#define LEDGER_MAX 4096 /* messages of a run */
#define LEDGER_FLAGS 6  /* keywords $f0 to $f5 */

#define LEDGER_BOXES 24 /* those of users, and two of each client */

#define BOX_NONE UINT8_MAX /* not there, or not any more */

/* Where a message is, and how. */
struct fact {
	uint8_t box;
	uint8_t flags; /* bits of keywords */
	uint32_t uid;  /* 0: nobody has said */
};

struct message {
	unsigned owner; /* number of the client */
	struct fact is;
	struct fact maybe; /* if `unsure`: or so */
	bool unsure;
	bool astray; /* its mailbox went, or was named anew, while `unsure` */
	bool busy;   /* an operation with it is under way */
	uint64_t began_us; /* when that has begun */
	uint64_t since_us; /* when the last one has ended */
};

enum box_state {
	BOX_PRESENT,
	BOX_ABSENT,
	BOX_UNSURE, /* for ever: it is left alone */
};

struct ledger_box {
	enum box_state state;
	uint32_t validity; /* UIDVALIDITY; 0: nobody has said */
	uint32_t before;   /* the highest that the name had with others */
	bool is_old;       /* it had another name before: then only not equal */
	uint64_t modseq;   /* HIGHESTMODSEQ, at least */
	uint64_t said_us;  /* when */
	unsigned stirring; /* operations with its name that are under way */
	uint64_t stirred_us; /* when the last one has ended */
};

struct ledger {
	struct ledger_box boxes[LEDGER_BOXES];
	unsigned count;
	struct message messages[LEDGER_MAX];
};

/* A new message, which is nowhere yet; gives its number. */
unsigned ledger_add(struct ledger *ledger, unsigned owner);

/* An operation that shall make a message what `next` says has ended. */
void ledger_end(struct ledger *ledger, unsigned number, struct fact next,
		enum outcome outcome);

/* An operation with a message begins, or is over. */
void ledger_touch(struct ledger *ledger, unsigned number);
void ledger_leave(struct ledger *ledger, unsigned number);

enum ledger_names {
	LEDGER_MAKE,
	LEDGER_DROP,
	LEDGER_NAME, /* it has the name `other` from now on */
};

/*
 * An operation with the name of a mailbox begins; `other` is its new one, or
 * the same. Others may be using it: what they do meanwhile goes astray.
 */
void ledger_stir(struct ledger *ledger, uint8_t box, uint8_t other);

/* Has the name meant the same mailbox since then, or none? */
bool ledger_is_calm(const struct ledger *ledger, uint8_t box,
		    uint64_t since_us);

/* It has ended. */
void ledger_names(struct ledger *ledger, enum ledger_names what, uint8_t box,
		  uint8_t other, enum outcome outcome);

/*
 * What SELECT has said: a mailbox keeps it for life, and no other one that had
 * its name had the same.
 */
void ledger_validity(struct ledger *ledger, const char *where, uint8_t box,
		     uint32_t validity, uint64_t asked_us);

/* Likewise: it never falls; who has asked at `asked_us` gets no older one. */
void ledger_modseq(struct ledger *ledger, const char *where, uint8_t box,
		   uint64_t modseq, uint64_t asked_us);

/* Likewise: how many messages are there, as of `asked_us` or later. */
void ledger_exists(const struct ledger *ledger, const char *where, uint8_t box,
		   unsigned exists, uint64_t asked_us);

/* ---- reading: one mailbox at one moment ---- */

struct reading {
	struct ledger *ledger;
	const char *where; /* "n2: INBOX of u1", for a violation */
	uint8_t box;
	uint64_t began_us; /* all that was done before is to be there */
	uint32_t last_uid;
	uint64_t digest; /* of all that was taken */
	bool seen[LEDGER_MAX];
};

/* One message that is there, in the order of UIDs. */
void reading_take(struct reading *reading, unsigned number, uint32_t uid,
		  uint8_t flags);

/* All were taken: is one missing? */
void reading_end(struct reading *reading);

/*
 * When all is quiet: each message was found in exactly one of the mailboxes,
 * or rightly in none. What is not so is added to `wrong`.
 */
void ledger_settle(struct ledger *ledger, const struct reading *readings,
		   unsigned count, struct buf *wrong);

#endif
