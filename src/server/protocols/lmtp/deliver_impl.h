/*
 * One message on its way, as op_deliver.c and op_filter.c share it.
 */
#ifndef SERVER_LMTP_DELIVER_IMPL_H
#define SERVER_LMTP_DELIVER_IMPL_H

#include "server/protocols/lmtp/op_deliver.h"
#include "server/mail/mailbox/mail_save.h"
#include "server/mail/query/query_bodies.h"

struct lmtp_upload {
	struct deliver *deliver;
};

struct deliver {
	struct lmtp_link *link;
	struct lmtp_upload handle;
	struct flow flow; /* of the request under way */
	struct save *save;
	struct save_body *upload;
	struct sha256_state *received; /* octets as received */
	struct sha256 received_hash;
	struct lmtp_ask_upload *waiting;

	struct lmtp_ask_deliver *ask;
	struct mailgroup_message body;
	uint64_t nonce[2]; /* in the key of a message that is no retry */
	bool *done;        /* per delivery: it has its answer */
	uint32_t group;    /* of the current command */

	/* Sieve scripts apply to a recipient. */
	bool has_scripts;
	struct buf text; /* the start of the message, for them */
	struct filter_op *filter;

	struct deliver_imip *imip; /* NULL: it has no scheduling message */
};

/* The key by which a group recognises a retry, and for how long it does. */
void deliver_key(const struct deliver *deliver,
		 const struct deliver_target *target, struct sha256 *key_r);
uint64_t deliver_window_ms(const struct deliver *deliver);

/* The `guarded_ms` of a DELIVER_WINDOW or FILTER. */
uint64_t deliver_guarded_ms(const struct deliver *deliver);

#define DELIVER_PIECE_BYTES ((size_t)256 * 1024)

/* A piece of the uploaded body. Zeroed at first; the owner frees `bytes`. */
struct deliver_piece {
	uint32_t
		group; /* that has stored it; 0: the one that took the upload */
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

/* Delivers a message for which `has_scripts` is set (op_filter.c). */
extern const struct flow_table filter_table;

/* Frees `deliver->filter`, if there is one, after that table has ended. */
void filter_free(struct deliver *deliver);

/* Its turn at the pool: mail must not wait for what its recipient does. */
static inline uint64_t deliver_share_of(uint64_t user_id)
{
	return ~user_id;
}

#endif
