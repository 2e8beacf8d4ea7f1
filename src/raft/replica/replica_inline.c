/*
 * What a replica does for inline bodies (inline_body.h) besides applying them.
 *
 * A replica that has acknowledged an entry counts as a holder of its inline
 * bodies. So the leader accepts them only while all body stores have room, and
 * a replica gives up an entry only when its bodies are durable in the store:
 * before the log is cut (replica_checkpoint.c), and before a snapshot is
 * installed (here).
 */
#include "raft/replica/replica_impl.h"

#include "base/fault.h"
#include "base/log.h"
#include "raft/wal/wal_read.h"
#include "store/bodies/body.h"
#include "store/tables/checkpoint.h"

/* Bytes of entries that are read from the log at a time. */
#define SAVE_PIECE ((size_t)1024 * 1024)

/* ---- the leader ---- */

bool replica_refuses_bodies(const struct replica *replica)
{
	struct body_stats stats;

	if (replica->options.bodies == NULL)
		return false;
	body_store_get_stats(replica->options.bodies, &stats);
	return stats.full || stats.parked;
}

/* By their last reports. The log loop is the only writer of these. */
static bool all_take_bodies(const struct replica *replica)
{
	const struct replica_reports *reports = &replica->reports;

	if (reports->own.refuses_bodies)
		return false;
	for (unsigned i = 0; i < reports->count; i++) {
		const struct replica_heard *heard = &reports->heard[i];

		if ((heard->report.full || heard->report.refuses_bodies) &&
		    compat_server(&replica->raft, heard->raft_id) != NULL)
			return false;
	}
	return true;
}

enum err replica_inline_check(struct replica *replica,
			      const struct command *command)
{
	struct compat_view view;

	if (!inline_body_matches(replica->options.bodies, replica->options.fsm,
				 command)) {
		LOG_ERROR("group %u: cannot propose a command of kind %u: its "
			  "inline body is not the one that it names",
			  replica->options.group, command->kind);
		return ERR_INVALID;
	}
	if (!all_take_bodies(replica) || BUGGIFY(inline_refused)) {
		PROBE("propose: a replica has no room for an inline body");
		return ERR_STALE;
	}
	replica_view(replica, &view);
	replica->inline_index = view.last_index + 1;
	return ERR_NONE;
}

/* Model step B18. */
bool replica_inline_is_pending(struct replica *replica)
{
	struct compat_view view;

	replica_view(replica, &view);
	return view.commit_index < replica->inline_index &&
	       view.commit_index < view.last_index;
}

/* ---- installing a marker ---- */

bool replica_inline_is_durable(struct replica *replica)
{
	struct store_position position;
	uint64_t put = atomic_load(&replica->applier.bodies.put_index);

	if (put == 0)
		return true;
	store_checkpoint_last(replica->env, &position);
	return position.index >= put;
}

/* ---- replacing the tables by a copy ---- */

void replica_inline_save_begin(struct replica *replica)
{
	struct replica_saving *saving = &replica->import.saving;
	uint64_t first = replica->applier.done + 1;
	struct wal_state log;

	if (replica->options.bodies == NULL)
		return;
	saving->active = true;
	saving->bracket = body_puts_begin(replica->options.bodies);
	wal_group_get_state(replica->io.log, &log);
	if (first < log.first)
		first = log.first;
	if (first <= log.last)
		saving->log = wal_reader_open(replica->io.log, first, log.last);
}

struct entry_saver {
	struct body_store *store;
	enum err err;
};

static void save_entry(void *arg, uint64_t index unused_arg,
		       const struct wal_entry *entry)
{
	struct entry_saver *saver = arg;

	if (saver->err == ERR_NONE && entry->type == RAFT_COMMAND)
		saver->err = inline_body_save_entry(saver->store, entry->data);
}

static enum err save_log(struct body_store *store, struct wal_reader *log)
{
	struct entry_saver saver = { store, ERR_NONE };
	enum err err = ERR_NONE;

	while (err == ERR_NONE && saver.err == ERR_NONE)
		err = wal_reader_next(log, SAVE_PIECE, save_entry, &saver);
	/* Entries that are not found were not durable, so not acknowledged. */
	return err == ERR_END || err == ERR_NOTFOUND || err == ERR_NONE
		       ? saver.err
		       : err;
}

enum err replica_inline_save(struct replica *replica)
{
	struct replica_saving *saving = &replica->import.saving;
	struct body_store *store = replica->options.bodies;
	struct store_env *env =
		replica->import.renews ? replica->env : replica_env(replica);
	enum err err = ERR_NONE;
	struct store_txn *txn;

	if (!saving->active)
		return ERR_NONE;
	if (saving->log != NULL)
		err = save_log(store, saving->log);
	if (err == ERR_NONE && env != NULL &&
	    store_read_begin(env, &txn) == ERR_NONE) {
		err = inline_body_save_spilled(store, txn);
		/* The bodies of damaged rows are fetched like other missing
		 * ones. */
		if (store_txn_error(txn) == ERR_CORRUPT)
			err = ERR_NONE;
		store_end(&txn);
	}
	return err;
}

void replica_inline_save_end(struct replica *replica)
{
	struct replica_saving *saving = &replica->import.saving;

	if (saving->log != NULL)
		wal_reader_close(&saving->log);
	if (saving->active)
		body_puts_end(replica->options.bodies, saving->bracket);
	saving->active = false;
}
