/*
 * Inside of the imports: shared by import.c (runs, streams, entries) and
 * import_copy.c (copies) only.
 */
#ifndef SERVER_IMPORT_IMPL_H
#define SERVER_IMPORT_IMPL_H

#include "base/digest.h"
#include "base/list.h"
#include "peer/mux.h"
#include "raft/replica/replica_import.h"
#include "node/control/import_wire.h"
#include "node/core/node.h"

/* What is here of a copy; zeroed: none. */
struct import_part {
	uint32_t source; /* node */
	uint64_t id;     /* the source's; 0: none */
	uint64_t size;   /* of all */
	uint64_t got;
	struct sha256_state *hash; /* of what was got */
	uint64_t began_ms;
	uint64_t came_ms; /* the last octets */
};

struct import_run {
	struct list link;
	struct imports *imports;
	uint32_t group;
	struct replica *replica;
	struct replica_want want;
	uint32_t source; /* node */
	unsigned tries;
	enum err told; /* why the last run has failed: it is tried for long */
	bool active;

	struct peer_stream *stream;
	bool copies;
	bool begun;    /* the replica takes the copy */
	bool broken;   /* the link has ended, not the peer's will */
	bool working;  /* on another executor */
	bool finished; /* by the peer: nothing more comes */
	struct import_part part;
	struct buf in; /* what came and was not given on */
	enum err err;
	struct task task;
	struct timer busy; /* of the log loop */
	struct bucket_taker taker;
};

struct imports {
	struct node *node;
	struct list runs;
	unsigned count; /* atomic: active ones */
};

static inline struct executor *import_bulk(const struct import_run *run)
{
	return io_loop_executor(peers_bulk_loop(run->imports->node->peers));
}

static inline struct executor *import_log(const struct import_run *run)
{
	return io_loop_executor(run->imports->node->log);
}

/*
 * The run is over; the replica asks again if anything is wanted still. `why`
 * may be NULL.
 */
void import_run_end(struct import_run *run, enum err err, const char *why);

/* Something has come, or was worked on: what is next? */
void import_copy_step(struct import_run *run);

/* What is here of a copy is of no use. */
void import_part_forget(struct import_run *run);

/* Shall the rest be asked of who has it? */
bool import_part_is_worth_it(const struct import_run *run);

/* On the bulk loop's clock. */
static inline uint64_t import_now(const struct import_run *run)
{
	return clock_mono_ms(run->imports->node->import_bucket.timers->clock);
}

#endif
