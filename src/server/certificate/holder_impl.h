/*
 * What holder.c and exchange.c share.
 */
#ifndef SERVER_CERTIFICATE_HOLDER_IMPL_H
#define SERVER_CERTIFICATE_HOLDER_IMPL_H

#include "node/core/node.h"
#include "server/certificate/holder.h"
#include "server/certificate/secrets/census.h"
#include "server/certificate/secrets/key_holder.h"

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
	struct node *node;
	struct timer timer;
	bool stopped;

	struct io_tls_bundle held; /* stored, and served */
	bool has_leftovers;        /* the start has found files */
	bool is_clean;             /* a witness has deleted its files */
	uint64_t failed_ms;        /* monotonic: the time of `why` */
	uint64_t lacks_since_ms;   /* monotonic; 0: it does not */
	struct buf why;            /* the last round has failed; or empty */
	struct buf sealed;         /* an offer for the next round */
	struct certificate_publication *waiting; /* likewise */

	struct flow flow;
	struct certificate_round round;

	struct certificate_holding others[PEERS_MAX];

	struct key_holder secrets_key;
	struct census census;
};

static inline uint64_t
certificate_now_ms(const struct certificate_holder *holder)
{
	return clock_mono_ms(io_loop_clock(holder->node->main));
}

/* Is the stored certificate the one with this digest? */
static inline bool certificate_is_held(const struct certificate_holder *holder,
				       const struct sha256 *digest)
{
	return holder->held.pem.len > 0 &&
	       sha256_eq(&holder->held.digest, digest);
}

/* holder.c: starts a round if the local directory wants something else. */
void certificate_look(struct certificate_holder *holder);

/* exchange.c: reports what this node has to one node, or to all (0). */
void certificate_report(struct certificate_holder *holder, uint32_t to);

#endif
