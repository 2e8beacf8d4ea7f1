/*
 * Has another server of the murder a mailbox, as the master says? It is asked
 * by IMAP, as a user, one question after the other.
 *
 * What is relied on: LIST of a Cyrus backend tells the mailboxes that this
 * server has, of all users if the user is an administrator; other servers tell
 * those that the user may see. Whether it is so with this one, two more
 * mailboxes show (reconcile_weigh).
 *
 * Everything happens on one loop. The connection stays for the next question
 * to the same server; one that could not be asked is not asked again.
 */
#ifndef SERVER_PROOF_H
#define SERVER_PROOF_H

#include <stdbool.h>
#include <stdint.h>

#include "imap/caller.h"
#include "mupdate/reconcile.h"
#include "server/core/outbound/caller_link.h"

struct proof;

/* Names as MUPDATE has them; borrowed until the answer. */
struct proof_question {
	struct slice server; /* of a location: its host name */
	struct slice name;
	struct slice hidden; /* is there, hidden from the user; or empty */
	struct slice ours;   /* is only here; or empty */
};

/* Once for each question, late; may ask the next one. */
typedef void proof_done(struct proof *proof, enum reconcile_proof answer);

/* Once, late, after proof_stop: nothing is left of it. May free it. */
typedef void proof_over(struct proof *proof);

struct proof {
	/* set before the first question; borrowed */
	struct io_loop *loop;
	struct slice user;
	struct slice password;
	uint16_t port;
	bool tls;
	proof_done *done;
	proof_over *over;

	/* its own */
	struct caller_link link;
	bool open;         /* the link */
	bool ready;        /* it takes questions, or did */
	struct buf server; /* to which it leads */
	struct buf silent; /* servers that could not be asked (base/pack.h) */
	const struct proof_question *question; /* NULL: none is under way */
	struct proof_ask {
		struct imap_call call;
		struct buf name;
	} asks[3];      /* the mailbox, the hidden one, ours */
	unsigned waits; /* for answers */
	bool held;      /* the question waits for the end of the link */
	bool failed;
	bool stopped;
	struct task task; /* answers what needs no question */
};

void proof_ask(struct proof *proof, const struct proof_question *question);

/* Ends the connection; a question under way gets NO_ANSWER before `over`. */
void proof_stop(struct proof *proof);

/* In `over`, or later. */
void proof_fini(struct proof *proof);

#endif
