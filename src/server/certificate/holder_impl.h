/*
 * What holder.c and exchange.c share.
 */
#ifndef SERVER_CERTIFICATE_HOLDER_IMPL_H
#define SERVER_CERTIFICATE_HOLDER_IMPL_H

#include "node/flow/job.h"
#include "server/certificate/holder.h"
#include "server/certificate/transfer.h"

/* What the directory wants of this node. */
struct certificate_duty {
	struct certificate_record record;
	bool is_witness;
	bool is_copy; /* a test copy of another cluster */
};

/* One run of the flow. A worker uses it during its steps. */
struct certificate_round {
	struct certificate_publication *publication; /* or NULL */
	bool is_published;
	struct certificate_duty duty;
	struct transfer transfer;
	bool has_switched; /* to `bundle`, which may be none */
	struct io_tls_bundle bundle;
	struct buf why;
};

struct certificate_holder {
	struct job job;

	struct io_tls_bundle held; /* stored, and served */
	bool has_leftovers;        /* the start has found files */
	bool is_clean;             /* a witness has deleted its files */
	uint64_t failed_ms;        /* monotonic: the time of `why` */
	uint64_t lacks_since_ms;   /* monotonic; 0: it does not */
	struct buf why;            /* the last round has failed; or empty */
	struct buf sealed;         /* an offer for the next round */
	struct certificate_publication *waiting; /* likewise */

	struct certificate_round round;

	struct certificate_holding others[PEERS_MAX];
};

/* Is the stored certificate the one with this digest? */
static inline bool certificate_is_held(const struct certificate_holder *holder,
				       const struct sha256 *digest)
{
	return holder->held.pem.len > 0 &&
	       sha256_eq(&holder->held.digest, digest);
}

/* exchange.c: reports what this node has to one node, or to all (0). */
void certificate_report(struct certificate_holder *holder, uint32_t to);

#endif
