/*
 * Reads message bodies, whole or in pieces, on any node. A body that a replica
 * lacks is fetched from another one first.
 */
#ifndef SERVER_QUERY_QUERY_BODIES_H
#define SERVER_QUERY_QUERY_BODIES_H

#include "server/mail/query/query.h"

extern const struct query_handler bodies_query;

struct bodies_read;

typedef void bodies_read_done(struct bodies_read *read);

/*
 * Zero it and set the first fields. It stays in place until `done` has run, and
 * may then be started again.
 */
struct bodies_read {
	struct node *node;
	struct executor *home; /* where `done` runs, from a later turn */
	void *owner;
	uint32_t group; /* whose rows name the bodies */
	uint64_t user;  /* as in struct query */

	/*
	 * Any number, of any length. Set `hash`, `offset`, `len` and `out`.
	 * Each gets all its bytes or its own `err`: ERR_MISSING_BODY,
	 * ERR_CORRUPT, or ERR_INVALID if it reaches past the end of the body.
	 */
	struct body_piece *pieces;
	size_t count;

	enum err err; /* as in struct query; the pieces are then undefined */

	/* private */
	bodies_read_done *done;
	struct query query;
	size_t next; /* the first piece that is not complete */
};

/* On the thread of `read->home`. */
void bodies_read_start(struct bodies_read *read, bodies_read_done *done);

#endif
