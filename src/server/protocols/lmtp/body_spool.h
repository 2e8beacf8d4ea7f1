/*
 * A copy of a large message for its Sieve scripts, on a node whose body store
 * does not have it. It is a file without a name, and ends with the delivery.
 */
#ifndef SERVER_LMTP_BODY_SPOOL_H
#define SERVER_LMTP_BODY_SPOOL_H

#include "server/protocols/lmtp/deliver_impl.h"

struct body_spool;

typedef void body_spool_done(struct deliver *deliver);

/* Copies the body from a replica. `done` runs once, from a later turn. */
struct body_spool *body_spool_new(struct deliver *deliver,
				  body_spool_done *done);

/* After `done`: its descriptor, until it is freed. NULL: the copy failed. */
const int *body_spool_file(const struct body_spool *spool);

/* After `done`. NULL is allowed. */
void body_spool_free(struct body_spool **spoolp);

#endif
