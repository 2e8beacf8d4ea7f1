/*
 * In whose name a script may send mail (sieve.restrict_from). The relay trusts
 * the node, so it cannot check that. `txn` is a transaction of the directory.
 */
#ifndef SERVER_SIEVE_AUTHORS_H
#define SERVER_SIEVE_AUTHORS_H

#include "server/mail/sieve/user_run.h"

struct authors {
	const struct user_run *run;
	struct store_txn *txn;
	struct arena *arena;
};

/* The From of a reply or notification: `wanted`, or else the user's address. */
struct slice authors_choose(const struct authors *authors, struct slice wanted);

/*
 * The name of a field whose edit in `header` would make a redirect speak for
 * another person; NULL if there is none. An empty header has no edits.
 */
const char *authors_find_forged(const struct authors *authors,
				struct slice header);

#endif
