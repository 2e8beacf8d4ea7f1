/*
 * Inline bodies at a replica (inline_body.h).
 *
 * Nothing here changes the replicated state: whether a body went to the store
 * or was spilled shows only in the replica's own table of missing bodies.
 */
#include "raft/apply/inline_body.h"

#include "base/fault.h"
#include "raft/apply/entry.h"
#include "store/bodies/body.h"

_Static_assert(COMMAND_INLINE_MAX <= BODY_CHUNK, "body_put takes no more");

bool inline_body_hash(struct body_store *store, const struct command *command,
		      struct sha256 *hash_r)
{
	struct buf bytes = { 0 };
	bool whole;

	if (command->inline_length == 0) {
		sha256(command->inline_body, hash_r);
		return true;
	}
	whole = store != NULL &&
		body_decompress(store, command->inline_body,
				command_inline_size(command), &bytes);
	sha256(buf_slice(&bytes), hash_r);
	buf_fini(&bytes);
	return whole;
}

/* ---- the leader ---- */

struct comparison {
	struct sha256 hash;
	unsigned equal;
	unsigned other;
};

static void compare(void *arg, const struct sha256 *hash)
{
	struct comparison *comparison = arg;

	if (sha256_eq(hash, &comparison->hash))
		comparison->equal++;
	else
		comparison->other++;
}

bool inline_body_matches(struct body_store *store, struct replica_fsm *fsm,
			 const struct command *command)
{
	struct comparison comparison = { .equal = 0 };

	if (fsm->bodies == NULL || command->kind < COMMAND_FSM_FIRST ||
	    !inline_body_hash(store, command, &comparison.hash))
		return false;
	fsm->bodies(fsm, command, compare, &comparison);
	return comparison.equal > 0 && comparison.other == 0;
}

/* ---- the applier ---- */

static void retry_from_start(struct inline_bodies *bodies)
{
	bodies->retry = (struct missing_body){ .index = 0 };
	atomic_store(&bodies->spilled, true);
}

void inline_bodies_opened(struct inline_bodies *bodies, struct store_txn *txn)
{
	if (bodies->store != NULL && missing_count(txn) > 0)
		retry_from_start(bodies);
}

void inline_bodies_begin(struct inline_bodies *bodies)
{
	if (bodies->store == NULL)
		return;
	bodies->retried = false;
	bodies->bracket = body_puts_begin(bodies->store);
}

void inline_bodies_end(struct inline_bodies *bodies, bool committed)
{
	if (bodies->store == NULL)
		return;
	body_puts_end(bodies->store, bodies->bracket);
	if (!committed && bodies->retried)
		retry_from_start(bodies);
}

static bool put(struct inline_bodies *bodies, const struct sha256 *hash,
		struct slice frame, size_t length, uint64_t index)
{
	if (BUGGIFY(inline_put_fails) || TUNED(inline_puts_fail, 0) ||
	    body_put_compressed(bodies->store, hash, frame, length) != ERR_NONE)
		return false;
	atomic_store(&bodies->put_index, index);
	CRASH_POINT("inline_body_put");
	return true;
}

/* The row holds the message itself. A bad frame leaves the body missing. */
static void spill(struct inline_bodies *bodies, struct store_txn *txn,
		  const struct sha256 *hash, const struct command *command)
{
	struct buf bytes = { 0 };

	PROBE("apply: an inline body is spilled");
	if (body_decompress(bodies->store, command->inline_body,
			    command_inline_size(command), &bytes))
		missing_spill(txn, hash, buf_slice(&bytes));
	buf_fini(&bytes);
}

bool inline_bodies_apply(struct inline_bodies *bodies, struct store_txn *txn,
			 const struct sha256 *hash,
			 const struct command *command, uint64_t index)
{
	bool stored;

	if (bodies->store == NULL || command->inline_body.len == 0)
		return false;
	stored = put(bodies, hash, command->inline_body,
		     command_inline_size(command), index);
	missing_named(txn, hash, index, stored);
	if (stored) {
		missing_came(txn, hash);
		return true;
	}
	spill(bodies, txn, hash, command);
	atomic_store(&bodies->put_index, index);
	retry_from_start(bodies);
	return true;
}

void inline_bodies_retry(struct inline_bodies *bodies, struct store_txn *txn,
			 uint64_t index)
{
	if (!atomic_load(&bodies->spilled))
		return;
	bodies->retried = true;
	for (unsigned i = 0; i < INLINE_BODY_RETRY_ROWS; i++) {
		struct missing_body body = bodies->retry;
		struct slice bytes;

		if (!missing_next_spilled(txn, &body, &bytes)) {
			atomic_store(&bodies->spilled, false);
			return;
		}
		if (bytes.len > 0) {
			if (!put(bodies, &body.hash, bytes, bytes.len, index))
				return;
			missing_came(txn, &body.hash);
		}
		bodies->retry = body;
	}
}

enum err inline_bodies_sync(struct inline_bodies *bodies)
{
	if (bodies->store == NULL || MUTANT("M80"))
		return ERR_NONE;
	return body_store_sync(bodies->store);
}

/* ---- before a snapshot is installed ---- */

enum err inline_body_save_entry(struct body_store *store, struct slice octets)
{
	struct command command;
	struct entry entry;
	enum err err = ERR_NONE;

	if (entry_decode(octets, &entry) != ERR_NONE)
		return ERR_NONE; /* a damaged entry has nothing to save */
	while (err == ERR_NONE && entry_next(&entry, &command) == ERR_NONE) {
		struct sha256 hash;

		if (command.inline_body.len > 0 &&
		    inline_body_hash(store, &command, &hash))
			err = body_put_compressed(
				store, &hash, command.inline_body,
				command_inline_size(&command));
	}
	return err;
}

enum err inline_body_save_spilled(struct body_store *store,
				  struct store_txn *txn)
{
	struct missing_body body = { .index = 0 };
	enum err err = ERR_NONE;
	struct slice bytes;

	while (err == ERR_NONE && missing_next_spilled(txn, &body, &bytes))
		if (bytes.len > 0)
			err = body_put(store, &body.hash, bytes);
	return err;
}
