/*
 * COPY and MOVE: what op_copy.c, op_copy_across.c and op_move.c share.
 */
#ifndef SERVER_OP_COPY_H
#define SERVER_OP_COPY_H

#include "server/mail/mailbox/imap_op.h"

struct copy_across; /* op_copy_across.c */
struct move_across; /* op_move.c */

struct copy_op {
	struct imap_op op;
	struct imap_found found; /* the target */
	bool stages;             /* in chunks that no client sees yet */
	struct uidset rest;      /* source UIDs not proposed yet */
	struct uidset chunk;
	struct op_id copy; /* of a staged copy; turn 0: none */
	uint32_t staged;
	enum err refusal; /* why a staged copy is dropped */
	struct copy_across *across;
	struct move_across *move;
};

struct imap_ask_copy *copy_ask(struct copy_op *op);

/* The n-th of `source` became first_uid + n. */
void copy_add_pairs(struct copy_op *op, const struct uidset *source,
		    uint32_t first_uid);

/* What the user may not set at the target. */
struct mailgroup_left_out copy_left_out(const struct copy_op *op);

/* For flow_call: COPY to another group. What it stages is not revealed. */
extern const struct flow_table copy_to_group;
void copy_across_free(struct copy_across **acrossp);

/* For flow_call: MOVE to another group. */
extern const struct flow_table move_to_group;

#endif
