/*
 * One message on its way, as op_deliver.c and op_filter.c share it.
 */
#ifndef SERVER_LMTP_DELIVER_IMPL_H
#define SERVER_LMTP_DELIVER_IMPL_H

#include "node/bodies/offer.h"
#include "node/bodies/upload.h"
#include "server/lmtp/op_deliver.h"
#include "server/query/query_bodies.h"

struct lmtp_upload {
	struct deliver *deliver;
};

struct deliver {
	struct lmtp_link *link; /* NULL: abandoned, waits for its slot */
	struct lmtp_upload handle;
	struct upload *upload;
	struct sha256_state *received; /* octets as received */
	struct sha256 received_hash;
	struct upload_result body;

	struct proposal proposal;
	struct proposer *proposer; /* of the group being done */
	uint32_t group;
	bool kept; /* the message travels inside its commands: no slot before */
	uint64_t nonce[2]; /* of a kept one, in place of `first_op` */
	bool reserving;
	bool reserved;
	enum err reserve_err;
	size_t tried; /* recipients whose group was asked for the first slot */
	struct op_id first_op; /* of the first slot: no other message has it */
	uint32_t first_group;  /* to which the body went while it came */
	struct courier_targets targets; /* of that group */
	struct offer offer;

	struct lmtp_ask_upload *waiting;
	struct task check; /* looks at `waiting` after the call */
	bool checking;
	struct lmtp_ask_deliver *ask;
	struct task begin; /* of DELIVER, after the call */
	bool *done;        /* per delivery: its group was done */

	/* A recipient's mailbox is moving to another group. */
	uint64_t moved_until_ms;
	struct timer moved;
	struct read_index read;

	/* Sieve scripts apply to a recipient. */
	bool has_scripts;
	struct buf text; /* the start of the message, for them */
	struct filter_op *filter;
};

/* The key by which a group recognises a retry, and for how long it does. */
void deliver_key(const struct deliver *deliver,
		 const struct deliver_target *target, struct sha256 *key_r);
uint64_t deliver_window_ms(const struct deliver *deliver);

/* The `guarded_ms` of a DELIVER_WINDOW or FILTER. */
uint64_t deliver_guarded_ms(const struct deliver *deliver);

/*
 * Reserves a slot in a group that this node knows. For a kept message it only
 * selects the group, and `done` runs inside the call.
 */
void deliver_reserve(struct deliver *deliver, uint32_t group,
		     proposal_done *done);

/* Offers a command in the reserved slot; `first`: it is that of the upload. */
void deliver_offer(struct deliver *deliver, bool first, uint16_t kind,
		   enum err (*encoder)(struct offer *offer, struct buf *out),
		   offer_done *done);

#define DELIVER_PIECE_BYTES ((size_t)256 * 1024)

/* A piece of the uploaded body. Zeroed at first; the owner frees `bytes`. */
struct deliver_piece {
	struct bodies_read read;
	struct body_piece range;
	struct buf bytes;
};

/* Reads from `offset` on at a replica, which need not be on this node. */
void deliver_read(struct deliver *deliver, struct deliver_piece *piece,
		  uint64_t offset, void *owner, bodies_read_done *done);

/* In `done`: what was read. Empty after a failure. */
static inline struct slice
deliver_piece_bytes(const struct deliver_piece *piece)
{
	return slice_of(piece->bytes.data,
			piece->read.err ? 0 : piece->range.got);
}

/* Answers the request and frees the delivery. `err`: the outcome is unknown. */
void deliver_end(struct deliver *deliver, enum err err);

/* Takes over a DELIVER request for which `has_scripts` is set (op_filter.c). */
void filter_begin(struct deliver *deliver);

#endif
