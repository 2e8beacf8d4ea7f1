/*
 * An operation is abandoned if its slot is freed without a result. Its turn
 * then stays unresolved until the slot is used again, and so do the holds on
 * the bodies that were uploaded for it.
 */
#ifndef RAFT_ABANDONED_H
#define RAFT_ABANDONED_H

#include "raft/replica/requests/proposer.h"

/*
 * Resolves one abandoned operation, as proposer_propose would with an empty
 * `proposal`. ERR_CANCELLED: it is done. ERR_END: there is none.
 */
void proposer_cancel_abandoned(struct proposer *proposer,
			       struct proposal *proposal, proposal_done *done);

#endif
