/*
 * The directory's leader looks through the secrets after the directory has
 * changed. It has those in clear sealed, and reports those whose key is lost.
 * It is a part of the certificate's holder, and runs on the main loop.
 */
#ifndef SERVER_CERTIFICATE_CENSUS_H
#define SERVER_CERTIFICATE_CENSUS_H

#include "cluster/directory/secrets/secrets.h"
#include "node/flow/flow.h"

/* Of one kind of secret. */
struct census_losses {
	uint64_t count;
	struct buf names; /* of the first few */
};

struct census {
	struct flow flow;
	uint64_t index;  /* of the directory, at the last count; 0: repeat it */
	uint64_t due_ms; /* monotonic */
	struct buf lost; /* a sentence; or empty */
	bool is_stuck;   /* secrets in clear could not be sealed */

	/* Of a round. A worker uses them during its steps. */
	struct secrets_key key;
	uint64_t rows;
	bool has_clear;
	struct census_losses factors;
	struct census_losses backends;
	struct buf *command;
};

/* Of a zeroed one. */
void census_init(struct census *census, struct node *node);
void census_fini(struct census *census);

/* Starts a round if one is due. */
void census_look(struct census *census);

#endif
