/*
 * The states of a replica on a witness (replica_witness.h).
 */
#include "raft/replica/replica_witness.h"

#include "raft/replica/replica_impl.h"

void replica_set_witness(struct replica *replica, enum replica_witness state)
{
	atomic_store(&replica->reports.witness, (int)state);
}

enum replica_witness replica_get_witness(const struct replica *replica)
{
	return (enum replica_witness)atomic_load(&replica->reports.witness);
}

/* Model step B22. The store is always asked, since that keeps the body. */
bool replica_witness_have(void *arg, const struct sha256 *hash)
{
	const struct replica *replica = arg;
	const struct replica_options *options = &replica->options;

	return (options->have && options->have(options->have_arg, hash)) ||
	       replica_get_witness(replica) == WITNESS_ON;
}

/* Model step B25: the audit must see each row whose body was skipped. */
void replica_witness_tick(struct replica *replica)
{
	int ending = WITNESS_ENDING;

	/* It no longer fetches what it lacked as a full replica. */
	if (replica_get_witness(replica) == WITNESS_ON &&
	    replica_is_live(replica) && replica->import.state == IMPORT_IDLE &&
	    atomic_load(&replica->applier.missing_count) > 0)
		applier_push_recheck(&replica->applier);
	if (!replica->applier.busy && replica->import.state == IMPORT_IDLE)
		atomic_compare_exchange_strong(&replica->reports.witness,
					       &ending, WITNESS_ENDED);
}
