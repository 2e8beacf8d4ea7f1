/*
 * A message on its way from a client to the disks: the body is written while
 * it comes, and its structure is parsed on the way (architecture.md 4). With
 * upload_spread it goes to all replicas of its group, and is done when a
 * majority of the voters has it.
 *
 * Life: upload_new; upload_add ... in any split; upload_finish; `event`; then
 * the owner reads the result and calls upload_free. upload_free is allowed at
 * any time: what is still under way ends by itself.
 *
 * A small message may instead be *kept* in memory (upload_keep), to travel
 * inside its command (offer.h). It then needs no hold and no disk.
 *
 * All calls and events are on the home executor.
 */
#ifndef SERVER_UPLOAD_H
#define SERVER_UPLOAD_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/digest.h"
#include "base/err.h"
#include "base/slice.h"
#include "raft/apply/command.h"
#include "node/bodies/courier.h"
#include "store/bodies/body.h"

struct io_pool;
struct upload;

/* What an operation has on its bodies until its turn is resolved (F3). */
static inline struct body_hold upload_hold_of(uint32_t group,
					      const struct op_id *op)
{
	return (struct body_hold){
		.group = group,
		.slot = op->slot,
		.proposer = op->proposer,
		.turn = op->turn,
	};
}

/* There is room again after upload_add said false, or the end was reached. */
typedef void upload_event(struct upload *upload, void *arg);

struct upload_result {
	enum err err;           /* as of body_write_finish; ERR_UNAVAILABLE:
				 * nobody has it */
	struct sha256 hash;     /* of the body, its name */
	uint64_t size;          /* octets */
	struct slice structure; /* mail/structure.h; empty: too large to keep;
				 * borrowed until upload_free */
};

/*
 * `live` is raised and, when the store has let go of the upload, which may be
 * after upload_free, lowered again (atomic): a store is closed at 0.
 */
struct upload *upload_new(struct body_store *bodies, unsigned *live,
			  struct executor *home, upload_event *event,
			  void *arg);

/*
 * Before upload_add: keep a message of up to `max` bytes. While upload_is_kept
 * is true, upload_add always has room, and the upload is done as soon as
 * upload_finish returns, or else with the only event, after a job. When it
 * turns false, the owner calls upload_set_hold; it may also do so earlier,
 * which ends the keeping.
 */
void upload_keep(struct upload *upload, size_t max);
bool upload_is_kept(const struct upload *upload);

/* Of a kept upload; borrowed until upload_free. */
struct slice upload_kept_bytes(const struct upload *upload);

/* A new, finished upload of a kept one's bytes, which waits for its hold. */
struct upload *upload_again(const struct upload *kept, upload_event *event,
			    void *arg);

/*
 * The body belongs to these replicas; before upload_set_hold, once. If this
 * node is the only one, nothing changes; if it is none of them, its disk is
 * left alone. `targets` are copied.
 */
void upload_spread(struct upload *upload, struct courier *courier,
		   const struct courier_targets *targets);

/*
 * Whose body it is: known when the operation has its slot. Octets that came
 * before wait in memory (bounded: upload_add says false). No event comes from
 * here; upload_is_starved tells whether there is room now.
 */
void upload_set_hold(struct upload *upload, const struct body_hold *hold);

/* Takes all (a copy). False: enough for now, wait for the event. */
bool upload_add(struct upload *upload, struct slice octets);

/* upload_add has said false, and the event has not come yet. */
bool upload_is_starved(const struct upload *upload);

/* The end of the message. The event comes once more, after the hold is known.
 */
void upload_finish(struct upload *upload);

/* True after the event that follows upload_finish. */
bool upload_done(const struct upload *upload, struct upload_result *result_r);

/* Bytes of the structure, from upload_finish on; a guess during a job. */
size_t upload_structure_size(const struct upload *upload);

/* Frees the structure of a finished upload: the result has none any more. */
void upload_drop_structure(struct upload *upload);

/*
 * Who has it by now; after upload_spread and the end, of a good one. It may be
 * less than a majority: offer.h deals with that.
 */
void upload_holders(struct upload *upload, struct courier_holders *holders_r);

/* *uploadp becomes NULL; no event any more. */
void upload_free(struct upload **uploadp);

/* Before upload_set_hold: see peer_stream_set_user. */
void upload_set_user(struct upload *upload, uint64_t user);

/* For its job. Without one, a message that needs that gets no structure. */
void upload_set_pool(struct upload *upload, struct io_pool *pool);

#endif
