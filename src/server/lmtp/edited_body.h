/*
 * The body of a message whose header a Sieve script has edited. It goes to the
 * replicas of a group like any new message, with a command of its own.
 */
#ifndef SERVER_LMTP_EDITED_BODY_H
#define SERVER_LMTP_EDITED_BODY_H

#include "server/lmtp/deliver_impl.h"

struct edited_body {
	/* set by the caller; the rest is zero */
	struct deliver *deliver; /* the original, and the owner of the offer */
	uint32_t group;          /* one that this node knows */
	struct slice header;     /* borrowed until `done` */
	uint64_t offset;         /* the original follows from here on */
	enum err (*encode)(struct offer *offer, struct buf *out);
	offer_done *done;

	struct upload_result body; /* valid in `encode` */

	/* private */
	struct courier_targets targets;
	struct proposal proposal;
	struct upload *upload;
	struct offer offer;
	struct task task;
	struct deliver_piece piece;
	enum {
		EDITED_COPYING,
		EDITED_READING,
		EDITED_FINISHING,
		EDITED_OFFERED,
	} state;
};

/* Offers a FILTER. `done` runs once, from a later turn, as for any offer. */
void edited_body_offer(struct edited_body *edit);

/* In or after `done`. Leaves it zeroed; a zeroed one is allowed. */
void edited_body_fini(struct edited_body *edit);

#endif
