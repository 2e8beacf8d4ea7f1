/*
 * Inside of a proposer: what proposer.c, proposer_carry.c and proposer_claim.c
 * share. The contract for everybody else is proposer.h.
 */
#ifndef RAFT_PROPOSER_IMPL_H
#define RAFT_PROPOSER_IMPL_H

#include "raft/replica/requests/proposer.h"

uint64_t proposer_now(struct proposer *proposer);

/* Of a list that is not empty. */
static inline struct proposal *proposer_first(const struct list *list)
{
	return LIST_ENTRY(list->next, struct proposal, link);
}

/* ---- slots, and who waits for one ---- */

/* All are free, as in a life that has proposed nothing. */
void proposer_slots_reset(struct proposer *proposer);

/* `resolved`: its turn is over; else the next proposal gets the same turn. */
void proposer_slot_free(struct proposer *proposer, uint32_t slot,
			bool resolved);

/* Those who wait get what is free; their deadlines; and the end. */
void proposer_reserving_serve(struct proposer *proposer);
void proposer_reserving_tick(struct proposer *proposer, uint64_t now);
void proposer_reserving_end(struct proposer *proposer);

/* ---- one proposal ---- */

/* The callback, late; off its list. */
void proposer_tell(struct proposal *proposal, enum err err,
		   enum proposal_state state);

/* It never took effect and never will: its slot is free. */
void proposer_refuse(struct proposer *proposer, struct proposal *proposal,
		     enum err err);

/* ERR_NONE: something of this kind and size may be queued. */
must_use enum err proposer_may(struct proposer *proposer,
			       const struct proposal *proposal);

/* What goes into the log for it, borrowed: a CANCEL, if it is to be found out.
 */
struct command proposer_command(const struct proposer *proposer,
				const struct proposal *proposal);

/* `wanted_ms`, or what is usual if it is 0. */
uint32_t proposer_patience_ms(uint32_t wanted_ms);

/* From now on. */
void proposer_set_deadline(struct proposer *proposer, struct proposal *proposal,
			   uint32_t ms);

/* Onto the queue, from any list or none; and off it. */
void proposer_queue(struct proposer *proposer, struct proposal *proposal);
void proposer_unqueue(struct proposer *proposer, struct proposal *proposal);

/* The owner hears it if something waits. */
void proposer_kick(struct proposer *proposer);

/* ---- proposer_claim.c ---- */

/* A leader did not take it: which tells nothing of others. */
void proposer_claim_refused(struct proposer *proposer,
			    struct proposal *proposal, enum err err);

/* The same of all that wait for this op id. */
void proposer_claims_refused(struct proposer *proposer, const struct op_id *op,
			     enum err err);

/* What apply says. */
void proposer_claims_answer(struct proposer *proposer,
			    const struct slots_answer *answer, uint64_t index);

/* Deadlines, and the end. */
void proposer_claims_tick(struct proposer *proposer, uint64_t now);
void proposer_claims_end(struct proposer *proposer, enum err unknown);

#endif
