/*
 * In whose name a script may send mail (sieve.restrict_from). The relay trusts
 * the node, so it cannot check that. `txn` is a transaction of the directory.
 */
#ifndef SERVER_SIEVE_AUTHORS_H
#define SERVER_SIEVE_AUTHORS_H

#include "server/mail/sieve/user_run.h"

#define AUTHORS_ASKED_MAX 16 /* addresses, for one recipient of a message */

/*
 * What the account sources have said about addresses. A transaction cannot wait
 * for them, so a check notes its question and assumes the answer yes. Its
 * result is then void: the caller asks, and checks again. Zeroed at first.
 */
struct authors_verdicts {
	struct buf question;
	struct buf own, foreign; /* lists (people.h) */
	unsigned count;
	bool source_is_down; /* the directory alone decides the rest */
};

/* Answers the question with the result of RECIPIENT_SENDERS. */
void authors_take_answer(struct authors_verdicts *verdicts, struct slice user,
			 enum err err, struct slice senders);
void authors_verdicts_fini(struct authors_verdicts *verdicts);

struct authors {
	const struct user_run *run;
	struct store_txn *txn;
	struct arena *arena;
	struct authors_verdicts *verdicts;
};

/* The From of a reply or notification: `wanted`, or else the user's address. */
struct slice authors_choose(const struct authors *authors, struct slice wanted);

/*
 * The name of a field whose edit would make the redirect speak for another
 * person; NULL if there is none.
 */
const char *authors_find_forged(const struct authors *authors,
				const struct sieve_action *redirect);

#endif
