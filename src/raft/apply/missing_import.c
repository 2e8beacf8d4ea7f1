/*
 * LMDB copies each page that a transaction changes, and reuses none until the
 * next checkpoint. Rows in random order would therefore cost a page each. The
 * hashes are sorted first, and every row is appended at the end of the table.
 */
#include "raft/apply/missing_import.h"

#include "raft/apply/missing.h"
#include "store/bodies/sorter.h"

#define SLICE_ROWS 1000 /* of one transaction */

/* LMDB merges a page only when it is less than a quarter full. */
#define SPARSE_FACTOR 4

/* Rows that take less than this part of the map need no extra room. */
#define MAP_PARTS 64

struct listing {
	const struct missing_import *import;
	struct replica_fsm_place place;
	struct sorter *hashes;
	struct sha256 indexed;
};

/* One transaction's work. False: the step is complete. */
typedef bool listing_step(struct listing *listing, struct store_txn *txn);

static void add_hash(void *arg, const struct sha256 *hash)
{
	sorter_add(arg, hash);
}

static bool collect_hashes(struct listing *listing, struct store_txn *txn)
{
	struct replica_fsm *fsm = listing->import->fsm;

	return fsm->named && fsm->named(fsm, txn, &listing->place, SLICE_ROWS,
					add_hash, listing->hashes);
}

static bool put_by_hash(struct listing *listing, struct store_txn *txn)
{
	const struct missing_import *import = listing->import;

	for (unsigned i = 0; i < SLICE_ROWS; i++) {
		struct sha256 hash;
		enum err err = sorter_next(listing->hashes, &hash);

		if (err && err != ERR_END)
			store_txn_fail(txn, err);
		if (err)
			return false;
		if (!import->have || !import->have(import->have_arg, &hash))
			missing_imported(txn, &hash);
	}
	return true;
}

static bool put_by_index(struct listing *listing, struct store_txn *txn)
{
	return missing_index_imported(txn, &listing->indexed, SLICE_ROWS);
}

static enum err run_step(struct listing *listing, listing_step *step)
{
	enum err err = ERR_NONE;
	bool more = true;

	while (more && !err) {
		struct store_txn *txn;

		if (atomic_load(listing->import->cancelled))
			return ERR_CANCELLED;
		err = store_write_begin(listing->import->env, &txn);
		if (err)
			return err;
		more = step(listing, txn);
		err = store_commit(&txn);
	}
	return err;
}

enum err missing_import(const struct missing_import *import)
{
	struct listing listing = {
		.import = import,
		.hashes = sorter_new(import->directory, sizeof(struct sha256)),
	};
	enum err err = run_step(&listing, collect_hashes);

	if (!err)
		err = run_step(&listing, put_by_hash);
	sorter_free(&listing.hashes);
	return err ? err : run_step(&listing, put_by_index);
}

enum err missing_open_env(const struct store_env_options *options,
			  struct store_env **env_r, uint64_t *extra_r)
{
	struct store_env_options larger = *options;
	enum err err = store_env_open(options, env_r);
	struct store_txn *txn;
	uint64_t size;

	*extra_r = 0;
	/* If the read fails, the caller's first one reports it. */
	if (err || store_read_begin(*env_r, &txn))
		return err;
	size = missing_count(txn) * MISSING_BODY_SIZE;
	store_end(&txn);
	if (size < options->map_size / MAP_PARTS)
		return ERR_NONE;
	store_env_close(env_r);
	/* The count may be damaged. */
	if (size > options->map_size)
		size = options->map_size;
	*extra_r = size * SPARSE_FACTOR / DISK_ALIGN * DISK_ALIGN;
	larger.map_size += *extra_r;
	return store_env_open(&larger, env_r);
}
