/*
 * The body of a message whose header a Sieve script has edited. It goes to the
 * replicas of a group like any new message, with a command of its own.
 */
#ifndef SERVER_LMTP_EDITED_BODY_H
#define SERVER_LMTP_EDITED_BODY_H

#include "server/protocols/lmtp/deliver_impl.h"

struct edited_body {
	/* set by the caller; the rest is zero */
	struct deliver *deliver; /* the original */
	uint32_t group;
	struct slice header; /* borrowed until the wait has ended */
	uint64_t offset;     /* the original follows from here on */

	struct save *save; /* ready for a commit after the wait */
	struct save_body *body;

	/* private */
	struct flow flow;
	struct slice text; /* of the original: in memory, and not copied yet */
	struct deliver_piece piece;
};

/* A wait of the delivery's flow: uploads the body, and proposes nothing. */
must_use struct flow_next edited_body_upload(struct edited_body *edit,
					     unsigned next);

/* After that wait. Leaves it zeroed; a zeroed one is allowed. */
void edited_body_fini(struct edited_body *edit);

#endif
