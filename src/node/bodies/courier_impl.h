/*
 * Inside of the courier: shared by courier*.c and batch*.c only.
 *
 *   courier.c          life, the tick, who may what
 *   courier_targets.c  sets of replicas: pure
 *   courier_wire.c     heads and answers: pure
 *   courier_spread.c   a message to all replicas while it comes
 *   courier_receive.c  ... and its other end
 *   courier_fetch.c    a body that is wanted here
 *   courier_lend.c     ... and its other end
 *   courier_bring.c    a hold on bodies, here
 *   courier_give.c     ... and everywhere, by streams
 */
#ifndef SERVER_COURIER_IMPL_H
#define SERVER_COURIER_IMPL_H

#include <stdatomic.h>

#include "base/panic.h"
#include "base/tree.h"
#include "node/bodies/courier.h"
#include "node/bodies/courier_objects.h"
#include "node/bodies/courier_wire.h"
#include "node/mesh/streams.h"

/*
 * Bodies that peers may be sending to this node at a time; each holds up to
 * 2 BODY_CHUNK and a window of its stream. One more takes the place of the one
 * that has been stalled longest, however many frontends send them.
 */
#define COURIER_RECEIVE_MAX 2048

/* Bodies that are being read for peers; each occupies a worker at times. */
#define COURIER_LEND_MAX 128

/* Bodies being fetched, not counting those from objects; the others wait. */
#define COURIER_FETCHES_MAX 48

/* HAVE streams being answered; as many again may wait for objects. */
#define COURIER_BRING_MAX 64

/* Placed bodies that are being read into the cache for peers. */
#define COURIER_PREPARE_MAX 4096

#define COURIER_TICK_MS 500

/* Nothing moved for so long: the other side is given up. */
#define COURIER_STALL_MS 10000

/* A placed body that could not be read for a peer, which will ask again. */
struct lend_failure {
	struct sha256 hash;
	enum err err;
	uint64_t until_ms;
};

struct courier {
	struct courier_config config;
	struct courier_objects *_Atomic objects; /* may be NULL */
	_Atomic unsigned busy; /* things under way, anywhere */
	atomic_bool stopped;
	_Atomic uint64_t inline_bytes; /* of offers that are under way */
	atomic_size_t spread_budget;   /* spread_set_budget */

	/* the loop's own */
	size_t spread_reserved; /* of spread_budget */
	struct timer tick;
	struct list spreads; /* struct spread */
	uint64_t lingering;  /* octets of those that nobody waits for */
	struct tree fetches; /* struct fetch_run by hash */
	struct list waiting; /* runs that wait for one of FETCHES_MAX */
	unsigned fetching;
	struct list gives;    /* struct give_run */
	struct list receives; /* incomplete ones, longest without input first */
	unsigned receiving;
	unsigned lending;
	unsigned preparing;
	struct lend_failure
		lend_failures[UINT8_MAX + 1]; /* by the first byte */
	unsigned bringing;
	unsigned bringing_placed;
	struct list batch_requests; /* struct batch_request */
	struct list batch_queue;    /* struct served_batch, to be read */
	struct served_batch *batch_reading;
	unsigned batch_streams;
	struct task stop;
};

static inline uint64_t courier_now(const struct courier *courier)
{
	return clock_mono_ms(courier->config.clock);
}

static inline void courier_begin(struct courier *courier)
{
	atomic_fetch_add(&courier->busy, 1);
}

/* The last touch of the courier by what has ended. */
static inline void courier_end(struct courier *courier)
{
	MUST(atomic_fetch_sub(&courier->busy, 1) > 0);
}

/* Makes the tick run as long as there is something to look after. */
void courier_wake_tick(struct courier *courier);

/* Who has no link may have one in a moment: the node has just started. */
bool courier_awaits_links(struct courier *courier);

/*
 * May the peer bring bodies for this replica of the group? Else the stream is
 * closed.
 */
must_use bool courier_lets_in(struct courier *courier,
			      struct peer_stream *stream, uint64_t to,
			      const struct body_hold *hold);

/* ERR_DENIED, ERR_UNAVAILABLE: the peer may not read bodies. */
must_use enum err courier_check_reader(struct courier *courier,
				       const struct peer_stream *stream,
				       enum courier_right right);

/* See struct courier_ops. */
bool courier_awaits(const struct courier *courier,
		    const struct body_hold *hold);

/* The node's disk is sick, so other nodes should be asked. */
bool courier_avoids(const struct courier *courier, uint32_t node);

/* On a worker. */
enum placement courier_placement(struct courier *courier, uint32_t group,
				 const struct sha256 *hash);

/* Who takes streams of the kinds; `arg` is the courier. */
peer_accept courier_accept_body;
peer_accept courier_accept_fetch;
peer_accept courier_accept_fetch_stored;
peer_accept courier_accept_have;
peer_accept courier_accept_batch;

/* Each tick, on the loop. */
void courier_spread_tick(struct courier *courier, uint64_t now_ms);
void courier_fetch_tick(struct courier *courier, uint64_t now_ms);
void courier_batch_tick(struct courier *courier, uint64_t now_ms);
void courier_give_tick(struct courier *courier, uint64_t now_ms);

/* All of them end. On the loop. */
void courier_fetch_stop(struct courier *courier);
void courier_spread_stop(struct courier *courier);

/* On the loop: the body is on its way from an object. */
bool courier_is_fetching(struct courier *courier, const struct sha256 *hash);

void courier_fetch_init(struct courier *courier);

/* ---- courier_bring.c ---- */

struct bring;

typedef void bring_done(struct bring *bring);

struct bring_item;

/* A hold on bodies of this node's store; what is not there is fetched. */
struct bring {
	/* set by the caller */
	void *owner;
	struct body_hold hold;
	uint32_t source;             /* group whose replicas are asked ... */
	uint32_t hint;               /* ... after this node; 0: none */
	uint32_t deadline_ms;        /* of each fetch */
	const struct sha256 *hashes; /* borrowed */
	size_t count;
	/* A body must come from an object. False: give up. May be NULL. */
	bool (*may_wait)(struct bring *bring);

	/* valid in `done`, for each: ERR_NONE, or why not */
	enum err *errs;

	/* own */
	struct courier *courier;
	bring_done *done;
	struct bring_item *items;
	size_t left;
	bool from_holders;
	struct timer watch;
	struct task task;
};

/* On the loop, as `done`, which runs later, once; then bring_fini. */
void bring_start(struct courier *courier, struct bring *bring,
		 bring_done *done);
void bring_fini(struct bring *bring);

#endif
