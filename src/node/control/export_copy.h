/*
 * Copies of states for peers (export.h): each is one file without a
 * name, so no death leaves it behind.
 *
 * A copy whose link breaks is kept for a while, for the peer to come back and
 * get the rest. It costs disk, and pins no page of the state.
 */
#ifndef SERVER_EXPORT_COPY_H
#define SERVER_EXPORT_COPY_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/digest.h"
#include "base/err.h"
#include "base/list.h"
#include "base/task.h"
#include "base/timer.h"

struct replica;
struct store_copy;
struct store_env;

/*
 * The peer notices later than we do that a link is dead (PEER_DEAD_MS), and
 * then comes back for IMPORT_RETURN_MS (node/control/import_wire.h).
 */
#define EXPORT_KEEP_MS 60000

/* Kept at a time; the oldest goes. Each may be as large as a state. */
#define EXPORT_KEPT_MAX 4

/* Embedded in its owner; on the loop of `timers`. */
struct export_copies {
	struct timers *timers;
	struct executor *pool;
	uint64_t last_id;
	struct list kept; /* the oldest first */
	unsigned kept_count;
	bool stopped;
	unsigned closing; /* atomic: workers close so many */
};

enum export_copy_next {
	EXPORT_COPY_HEAD,
	EXPORT_COPY_OCTETS, /* and the hash behind them */
	EXPORT_COPY_END,
};

struct export_copy {
	struct export_copies *copies;
	uint32_t node; /* for whom */
	uint32_t group;
	uint64_t id;                 /* never 0, nor one of an earlier start */
	struct store_copy *file;     /* NULL: not made yet */
	const struct store_env *env; /* of which it is */
	enum export_copy_next next;
	uint64_t offset; /* of what is read next */
	uint64_t hashed; /* so many octets were read so far */
	struct sha256_state *hash;
	struct sha256 whole; /* when all were */
	struct list link;    /* in `kept` */
	struct timer timer;
	struct task task;
};

void export_copies_init(struct export_copies *copies, struct timers *timers,
			struct executor *pool, uint32_t start_count);

/*
 * The peer's kept copy from `offset` on, if it is the one that he asks for;
 * else a new one. It is given back by keep or drop.
 */
struct export_copy *export_copy_take(struct export_copies *copies,
				     uint32_t node, uint32_t group, uint64_t id,
				     uint64_t offset);

/*
 * Blocking, on a worker: appends what is said next (import_wire.h).
 * ERR_END: that was all; ERR_STALE: the state that it is of was found to be
 * wrong or damaged since; else as replica_export_copy and store_copy_read.
 */
must_use enum err export_copy_read(struct export_copy *copy,
				   struct replica *replica, struct buf *out);

/* Its link has broken. */
void export_copy_keep(struct export_copy *copy);

/* Nobody wants it any more; a worker closes it. */
void export_copy_drop(struct export_copy *copy);

/* Keeps nothing any more. */
void export_copies_stop(struct export_copies *copies);

/* A worker closes one. Any thread. */
bool export_copies_are_busy(const struct export_copies *copies);

#endif
