/*
 * Transactions, values and cursors.
 *
 * The happy path: a snapshot takes a reset reader from the idle list and
 * renews it, which costs no system call; rows are checked against the checksum
 * that stands in front of each value. Writes go to the write buffer (flush.h).
 *
 * Failures stick to the transaction: the first is kept, reads then find
 * nothing and writes do nothing, and the commit returns it.
 */
#include "store/tables/env.h"

#include <stdio.h>

#include "base/digest.h"
#include "base/fault.h"
#include "base/mem.h"
#include "base/pack.h"
#include "base/panic.h"
#include "base/pools/fixed_pool.h"
#include "base/threads/mutex.h"
#include "store/tables/buffer.h"
#include "store/tables/compaction_impl.h"
#include "store/tables/env_impl.h"
#include "store/tables/merge.h"
#include "store/tables/check.h"
#include "store/tables/map_cursor.h"

/* ---- begin and end ---- */

/*
 * An idle reader, or a new one; NULL when all are taken. `*base_r` is the state
 * of its map that its buffer adds to.
 */
static struct store_txn *reader_take(struct store_env *env, uint64_t *base_r)
{
	struct store_txn *txn = NULL;
	struct list *link;

	mutex_lock(&env->lock);
	link = env->released ? NULL : list_take(&env->idle);
	if (link) {
		txn = LIST_ENTRY(link, struct store_txn, link);
	} else if (!env->released &&
		   fixed_pool_admits(POOL_READERS, env->readers,
				     env->max_readers)) {
		env->readers++;
		txn = mem_zalloc(1, sizeof(*txn));
		txn->env = env;
		txn->map = env->mdb;
	}
	if (txn && env->buffer) {
		txn->buffer = env->buffer;
		txn->as_of = buffer_committed(txn->buffer);
		*base_r = buffer_base(txn->buffer);
		buffer_ref(txn->buffer);
	}
	mutex_unlock(&env->lock);
	return txn;
}

/* Under the lock. */
static void reader_free(struct store_txn *txn)
{
	struct store_env *env = txn->env;

	mdb_txn_abort(txn->mdb);
	env->readers--;
	if (txn->map != env->mdb)
		env->replaced_users--;
	mem_free(txn);
}

void store_readers_drop_idle(struct store_env *env)
{
	struct list *link;

	while ((link = list_take(&env->idle)) != NULL)
		reader_free(LIST_ENTRY(link, struct store_txn, link));
}

/* Under the lock. */
static void reader_reset(struct store_txn *txn)
{
	if (txn->is_open)
		mdb_txn_reset(txn->mdb);
	txn->is_open = false;
}

void store_snapshots_reset(struct store_env *env)
{
	if (env->counter_is_open)
		mdb_txn_reset(env->counter);
	env->counter_is_open = false;
	mutex_lock(&env->lock);
	env->newest = 0;
	LIST_FOREACH (&env->idle, it)
		reader_reset(LIST_ENTRY(it, struct store_txn, link));
	mutex_unlock(&env->lock);
}

/* Not kept for reuse if a compaction has replaced its file. */
static void reader_give(struct store_txn *txn)
{
	struct store_env *env = txn->env;

	mutex_lock(&env->lock);
	/* LMDB refuses all reads of a snapshot that has met a damaged page. */
	if (txn->err == ERR_CORRUPT || env->newest == 0 ||
	    mdb_txn_id(txn->mdb) != env->newest)
		reader_reset(txn);
	if (txn->map == env->mdb)
		list_prepend(&env->idle, &txn->link);
	else
		reader_free(txn);
	mutex_unlock(&env->lock);
}

/* A reader that could not be begun is no reader. */
static void reader_drop(struct store_txn *txn)
{
	struct store_env *env = txn->env;

	buffer_unref(&txn->buffer);
	mutex_lock(&env->lock);
	reader_free(txn);
	mutex_unlock(&env->lock);
}

static enum err reader_begin(struct store_env *env, struct store_txn **txn_r)
{
	uint64_t base = 0;
	struct store_txn *txn = reader_take(env, &base);
	int rc = 0;

	*txn_r = NULL;
	if (!txn)
		return env->released ? ERR_UNAVAILABLE : ERR_BUSY;
	if (!txn->mdb)
		rc = mdb_txn_begin(txn->map, NULL, MDB_RDONLY, &txn->mdb);
	else if (!txn->is_open)
		rc = mdb_txn_renew(txn->mdb);
	if (rc != 0) {
		reader_drop(txn);
		return store_env_error(env, rc,
				       "cannot begin a read transaction");
	}
	/* It was flushed meanwhile: the map has all of it, and newer rows. */
	if (txn->buffer && base != mdb_txn_id(txn->mdb))
		buffer_unref(&txn->buffer);
	txn->is_open = true;
	txn->err = ERR_NONE;
	txn->table = 0;
	txn->tracer = NULL;
	*txn_r = txn;
	return ERR_NONE;
}

/*
 * LMDB reads a snapshot's number first and its meta page later. A thread that
 * stalls in between for two flushes gets the old number with the newest rows,
 * which the buffer does not add to. So a reader begins again if its buffer was
 * flushed meanwhile.
 */
enum err store_read_begin(struct store_env *env, struct store_txn **txn_r)
{
	for (;;) {
		enum err err = reader_begin(env, txn_r);

		if (err != ERR_NONE || !(*txn_r)->buffer ||
		    !buffer_is_flushed((*txn_r)->buffer))
			return err;
		store_end(txn_r);
	}
}

static enum err writer_begin(struct store_env *env)
{
	enum err err = (enum err)atomic_load(&env->failed);
	struct buffer *buffer;

	/* Transactions that were undone have filled it: they add no more. */
	if (err == ERR_NONE && store_buffer_is_large(env) &&
	    (!store_compaction_holds_flushes(env) ||
	     buffer_size(env->buffer).bytes >=
		     TUNED(compaction_buffer, COMPACTION_BUFFER_MAX))) {
		store_compaction_await_swap(env);
		err = store_buffer_flush(env);
		if (store_buffer_may_overflow(env, err))
			err = ERR_NONE;
	}
	if (err == ERR_NONE)
		err = store_env_error(env, store_counter_begin(env),
				      "cannot begin a write transaction");
	if (err != ERR_NONE || env->buffer)
		return err;
	buffer = buffer_new(mdb_txn_id(env->counter), env->table_count);
	mutex_lock(&env->lock);
	env->buffer = buffer;
	mutex_unlock(&env->lock);
	return ERR_NONE;
}

enum err store_write_begin(struct store_env *env, struct store_txn **txn_r)
{
	enum err err;

	*txn_r = NULL;
	mutex_lock(&env->write_lock);
	err = writer_begin(env);
	if (err != ERR_NONE) {
		mutex_unlock(&env->write_lock);
		return err;
	}
	env->writer = (struct store_txn){
		.env = env,
		.mdb = env->counter,
		.buffer = env->buffer,
		.as_of = BUFFER_NEWEST,
		.write = true,
	};
	journal_begin(env->journal);
	*txn_r = &env->writer;
	return ERR_NONE;
}

/*
 * Near the end of the map every commit flushes, so that the transaction that
 * does not fit is the one that fails.
 */
static enum err writer_commit(struct store_env *env)
{
	if (!store_compaction_holds_flushes(env) &&
	    (store_buffer_is_large(env) || !store_buffer_fits(env) ||
	     BUGGIFY(store_flush_now))) {
		enum err err = store_buffer_flush(env);

		if (!store_buffer_may_overflow(env, err))
			return err;
	}
	buffer_commit(env->buffer);
	atomic_store(&env->buffered, buffer_size(env->buffer).bytes);
	return ERR_NONE;
}

static void finders_close(struct store_env *env)
{
	for (unsigned i = 0; i < env->table_count; i++)
		map_finder_close(&env->finders[i]);
}

/* Commits, unless `err` is set. */
static enum err writer_end(struct store_txn *txn, enum err err)
{
	struct store_env *env = txn->env;

	finders_close(env);
	txn->mdb = NULL;
	if (err == ERR_NONE)
		err = writer_commit(env);
	if (err != ERR_NONE) {
		buffer_undo(env->buffer);
		store_gaps_forget(env);
	}
	journal_end(env->journal);
	mutex_unlock(&env->write_lock);
	return err;
}

void store_end(struct store_txn **txnp)
{
	struct store_txn *txn = *txnp;

	*txnp = NULL;
	MUST(txn->cursors == 0);
	if (txn->write) {
		writer_end(txn, ERR_CANCELLED);
		return;
	}
	buffer_unref(&txn->buffer);
	reader_give(txn);
}

enum err store_commit(struct store_txn **txnp)
{
	struct store_txn *txn = *txnp;

	*txnp = NULL;
	MUST(txn->write && txn->cursors == 0);
	return writer_end(txn, txn->err);
}

enum err store_txn_error(const struct store_txn *txn)
{
	return txn->err;
}

/* Octets of a key that are told: the ids in front, the length of a name. */
#define DAMAGE_KEY_MAX 64

/* Noted for people: the transaction's own error goes to who asked. */
static void damage_note(const struct store_txn *txn, struct slice key)
{
	struct store_env *env = txn->env;
	const char *table =
		txn->table < env->table_count ? env->names[txn->table] : "?";
	struct buf text = { 0 };

	buf_printf(&text, "table %s", table);
	for (size_t i = 0; i < key.len && i < DAMAGE_KEY_MAX; i++)
		buf_printf(&text, "%s%02x", i == 0 ? ", key " : "",
			   key.data[i]);
	mutex_lock(&env->lock);
	env->damage.count++;
	snprintf(env->damage.where, sizeof(env->damage.where), "%s",
		 buf_cstr(&text));
	mutex_unlock(&env->lock);
	buf_fini(&text);
}

static void txn_fail_at(struct store_txn *txn, enum err err, struct slice key)
{
	MUST(err != ERR_NONE);
	if (txn->err != ERR_NONE)
		return;
	txn->err = err;
	if (err == ERR_CORRUPT)
		damage_note(txn, key);
}

void store_txn_fail(struct store_txn *txn, enum err err)
{
	txn_fail_at(txn, err, SLICE_NONE);
}

/* The write lock keeps the map as it is, so a new snapshot has the same rows.
 */
bool store_txn_pass_damage(struct store_txn *txn)
{
	struct store_env *env = txn->env;

	if (txn->err != ERR_CORRUPT || !store_env_is_damaged(env))
		return false;
	MUST(txn->write && txn->cursors == 0);
	finders_close(env);
	store_snapshots_reset(env);
	store_gaps_forget(env);
	txn->err = store_env_error(env, store_counter_begin(env),
				   "cannot continue a write transaction");
	return txn->err == ERR_NONE;
}

bool store_txn_found(struct store_txn *txn, int rc, struct slice key)
{
	struct store_env *env = txn->env;

	if (rc != 0 && rc != MDB_NOTFOUND)
		txn_fail_at(txn,
			    store_env_error(env, rc, env->names[txn->table]),
			    rc == MAP_BAD_ROW ? key : SLICE_NONE);
	return rc == 0;
}

/* ---- traces (journal.h) ---- */

void store_trace(struct store_txn *txn, store_tracer *tracer, void *arg)
{
	txn->tracer = tracer;
	txn->tracer_arg = arg;
}

bool store_is_traced(const struct store_txn *txn)
{
	return txn->tracer != NULL;
}

static void trace(struct store_txn *txn, unsigned table, struct slice prefix)
{
	if (txn->tracer)
		txn->tracer(txn->tracer_arg,
			    &(struct store_range){ table, prefix, false });
}

void store_trace_instead(struct store_cursor *cursor,
			 const struct store_range *range)
{
	struct store_txn *txn = cursor->txn;

	if (!txn->tracer)
		return;
	txn->tracer(txn->tracer_arg, range);
	txn->untraced = cursor->handle;
}

static bool is_traced(const struct store_cursor *cursor)
{
	return cursor->txn->tracer && cursor->handle &&
	       cursor->handle != cursor->txn->untraced;
}

/* A forward move may pass all keys from `from` to the end of the bound. */
static void trace_forward(struct store_cursor *cursor, struct slice from)
{
	struct slice bound;
	size_t len = 0;

	if (!is_traced(cursor))
		return;
	bound = merge_get_bound(cursor->handle);
	while (len < bound.len && len < from.len &&
	       bound.data[len] == from.data[len])
		len++;
	trace(cursor->txn, cursor->table, slice_first(bound, len));
}

static void trace_backward(struct store_cursor *cursor)
{
	if (is_traced(cursor))
		trace(cursor->txn, cursor->table, SLICE_NONE);
}

/* ---- values ---- */

static uint64_t value_sum(struct slice key, uint8_t version,
			  struct slice fields)
{
	struct slice pieces[] = { key, slice_of(&version, 1), fields };

	return xxh3_pieces(pieces, ARRAY_LEN(pieces));
}

/* False: damaged. */
static bool value_read(struct slice key, struct slice data,
		       struct store_value *value_r)
{
	struct unpack in = unpack_of(data);
	uint8_t version = unpack_u8(&in);
	uint64_t sum = unpack_u64(&in);

	*value_r = (struct store_value){ version, in.rest };
	return unpack_ok(&in) && in.rest.len <= STORE_VALUE_MAX &&
	       value_sum(key, version, in.rest) == sum;
}

bool store_value_is_whole(struct slice key, struct slice data)
{
	struct store_value value;

	return value_read(key, data, &value);
}

/* Rows from the map were checked when they were read (map_cursor.h). */
static struct store_value value_of(struct slice data)
{
	return (struct store_value){ data.data[0],
				     slice_from(data, STORE_VALUE_HEAD) };
}

static void value_raw(struct store_txn *txn, struct slice key,
		      struct slice data, struct store_value *value_r)
{
	if (!value_read(key, data, value_r))
		damage_note(txn, key);
	*value_r = (struct store_value){ 0, data };
}

bool store_get(struct store_txn *txn, unsigned table, struct slice key,
	       struct store_value *value_r)
{
	struct slice data;

	MUST(key.len > 0 && key.len <= STORE_KEY_MAX);
	trace(txn, table, key);
	if (txn->err != ERR_NONE || !merge_get(txn, table, key, &data))
		return false;
	*value_r = value_of(data);
	return true;
}

void store_put(struct store_txn *txn, unsigned table, struct slice key,
	       uint8_t version, struct slice fields)
{
	uint8_t head[STORE_VALUE_HEAD] = { version };
	uint64_t sum;

	MUST(txn->write && table < STORE_TABLES_MAX);
	MUST(key.len > 0 && key.len <= STORE_KEY_MAX);
	MUST(fields.len <= STORE_VALUE_MAX);
	if (txn->err != ERR_NONE)
		return;
	sum = value_sum(key, version, fields);
	for (unsigned i = 1; i < STORE_VALUE_HEAD; i++, sum >>= 8)
		head[i] = (uint8_t)sum;
	txn->writes[table]++;
	journal_add(txn->env->journal, table, key);
	merge_put(txn, table, key, slice_of(head, sizeof(head)), fields);
}

bool store_del(struct store_txn *txn, unsigned table, struct slice key)
{
	MUST(txn->write && table < STORE_TABLES_MAX);
	MUST(key.len > 0 && key.len <= STORE_KEY_MAX);
	if (txn->err != ERR_NONE)
		return false;
	txn->writes[table]++;
	journal_add(txn->env->journal, table, key);
	return merge_delete(txn, table, key);
}

uint64_t store_count(struct store_txn *txn, unsigned table)
{
	trace(txn, table, SLICE_NONE);
	return txn->err == ERR_NONE ? merge_count(txn, table) : 0;
}

/* ---- cursors ---- */

void store_cursor_init(struct store_cursor *cursor, struct store_txn *txn,
		       unsigned table)
{
	cursor->txn = txn;
	cursor->table = table;
	cursor->handle = txn->err == ERR_NONE ? merge_open(txn, table) : NULL;
	cursor->raw = false;
	cursor->valid = false;
	if (cursor->handle)
		txn->cursors++;
}

void store_cursor_fini(struct store_cursor *cursor)
{
	cursor->valid = false;
	if (!cursor->handle)
		return;
	if (cursor->txn->untraced == cursor->handle)
		cursor->txn->untraced = NULL;
	merge_close(cursor->handle);
	cursor->handle = NULL;
	cursor->txn->cursors--;
}

void store_cursor_bound(struct store_cursor *cursor, struct slice prefix)
{
	if (cursor->handle)
		merge_bound(cursor->handle, prefix);
}

/* Leaves its row. False: it cannot move to another. */
static bool cursor_leave(struct store_cursor *cursor)
{
	cursor->valid = false;
	cursor->txn->table = cursor->table;
	if (cursor->raw && cursor->handle)
		merge_allow_damage(cursor->handle);
	return cursor->txn->err == ERR_NONE && cursor->handle;
}

/* Checks the row that it has moved to, if there is one. */
static bool cursor_arrive(struct store_cursor *cursor,
			  const struct merge_row *row)
{
	struct store_txn *txn = cursor->txn;

	if (!row)
		return false;
	cursor->key = row->key;
	if (cursor->raw)
		value_raw(txn, row->key, row->value, &cursor->value);
	else
		cursor->value = value_of(row->value);
	cursor->valid = true;
	if (!txn->write)
		return true;
	cursor->writes = txn->writes[cursor->table];
	store_key_init(&cursor->at);
	store_key_raw(&cursor->at, cursor->key);
	cursor->key = store_key_slice(&cursor->at);
	return true;
}

/* After a write to its table a cursor finds its place again by key. */
static bool cursor_is_stale(const struct store_cursor *cursor)
{
	const struct store_txn *txn = cursor->txn;

	return txn->write && cursor->writes != txn->writes[cursor->table];
}

bool store_cursor_seek(struct store_cursor *cursor, struct slice key)
{
	MUST(key.len <= STORE_KEY_MAX);
	trace_forward(cursor, key);
	return cursor_leave(cursor) &&
	       cursor_arrive(cursor, merge_seek(cursor->handle, key));
}

bool store_cursor_seek_before(struct store_cursor *cursor, struct slice key)
{
	MUST(key.len <= STORE_KEY_MAX);
	trace_backward(cursor);
	return cursor_leave(cursor) &&
	       cursor_arrive(cursor, merge_seek_before(cursor->handle, key));
}

bool store_cursor_next(struct store_cursor *cursor)
{
	MUST(cursor->valid);
	trace_forward(cursor, cursor->key);
	if (cursor_is_stale(cursor)) {
		struct store_key at = cursor->at;

		if (!store_cursor_seek(cursor, store_key_slice(&at)))
			return false;
		if (!slice_eq(cursor->key, store_key_slice(&at)))
			return true;
	}
	return cursor_leave(cursor) &&
	       cursor_arrive(cursor, merge_next(cursor->handle));
}

bool store_cursor_prev(struct store_cursor *cursor)
{
	struct store_key at;

	MUST(cursor->valid);
	trace_backward(cursor);
	if (!cursor_is_stale(cursor))
		return cursor_leave(cursor) &&
		       cursor_arrive(cursor, merge_prev(cursor->handle));
	at = cursor->at;
	return store_cursor_seek_before(cursor, store_key_slice(&at));
}

void store_cursor_del(struct store_cursor *cursor)
{
	struct store_key at;

	MUST(cursor->valid && cursor->txn->write);
	at = cursor->at;
	store_del(cursor->txn, cursor->table, store_key_slice(&at));
}
