/*
 * The journal of written keys (journal.h). An entry is a table u8, a length u16
 * and a key. Offsets count all bytes since the journal started.
 *
 * A write is entered before it is visible, and a mark never passes a
 * transaction that is open. So a write may be reported twice, or although it
 * was undone, but it is never left out.
 */
#include "store/tables/journal_impl.h"

#include "base/digest.h"
#include "base/fault.h"
#include "base/mem.h"
#include "base/pack.h"
#include "base/random.h"
#include "store/tables/env_impl.h"

#define RECENT_SLOTS 64

struct journal {
	pthread_mutex_t lock;
	store_journal_filter *filter; /* NULL: it is stopped */
	uint64_t id;
	struct buf entries;
	uint64_t first;   /* the offset of `entries` */
	uint64_t ended;   /* where the open transaction's entries begin */
	uint64_t read;    /* the newest mark */
	bool misses_some; /* of the writes of the open transaction */

	/* The writer's own. */
	store_journal_filter *writer_filter;
	uint64_t recent[RECENT_SLOTS]; /* offsets of entries, by their hash */
};

static void lock(struct journal *journal)
{
	/* tidy: allow pthread_mutex_lock: it is held for a bounded copy */
	MUST(pthread_mutex_lock(&journal->lock) == 0);
}

static void unlock(struct journal *journal)
{
	MUST(pthread_mutex_unlock(&journal->lock) == 0);
}

struct journal *journal_new(void)
{
	struct journal *journal = mem_zalloc(1, sizeof(*journal));

	MUST(pthread_mutex_init(&journal->lock, NULL) == 0);
	return journal;
}

void journal_free(struct journal **journalp)
{
	struct journal *journal = *journalp;

	*journalp = NULL;
	MUST(pthread_mutex_destroy(&journal->lock) == 0);
	buf_fini(&journal->entries);
	mem_free(journal);
}

static struct slice entries_from(const struct journal *journal, uint64_t offset)
{
	return slice_from(buf_slice(&journal->entries),
			  (size_t)(offset - journal->first));
}

static uint64_t end_of(const struct journal *journal)
{
	return journal->first + journal->entries.len;
}

/* ---- writing ---- */

void journal_begin(struct journal *journal)
{
	lock(journal);
	journal->writer_filter = journal->filter;
	journal->misses_some = !journal->filter;
	unlock(journal);
}

void journal_end(struct journal *journal)
{
	lock(journal);
	journal->ended = end_of(journal);
	journal->misses_some = false;
	unlock(journal);
}

static void stop(struct journal *journal)
{
	journal->first = journal->ended = journal->read = end_of(journal);
	buf_fini(&journal->entries);
	journal->filter = journal->writer_filter = NULL;
	journal->misses_some = true;
}

/* Drops what was read. If nothing was, the reader is gone. */
static void make_room(struct journal *journal)
{
	struct slice rest = entries_from(journal, journal->read);

	if (journal->read == journal->first) {
		stop(journal);
		return;
	}
	memmove(journal->entries.data, rest.data, rest.len);
	journal->entries.len = rest.len;
	journal->first = journal->read;
}

/* Only an entry of the open transaction comes after every mark. */
static bool is_entered(const struct journal *journal, uint64_t offset,
		       unsigned table, struct slice key)
{
	struct slice entries;
	struct slice other;
	unsigned other_table;

	if (offset < journal->ended)
		return false;
	entries = entries_from(journal, offset);
	return store_journal_next(&entries, &other_table, &other) &&
	       other_table == table && slice_eq(other, key);
}

void journal_add(struct journal *journal, unsigned table, struct slice key)
{
	uint64_t *recent;

	if (!journal->writer_filter || !journal->writer_filter(&table, &key))
		return;
	recent = &journal->recent[(xxh3(key) + table) % RECENT_SLOTS];
	lock(journal);
	if (!is_entered(journal, *recent, table, key)) {
		*recent = end_of(journal);
		pack_u8(&journal->entries, (uint8_t)table);
		pack_u16(&journal->entries, (uint16_t)key.len);
		buf_add_slice(&journal->entries, key);
	}
	/* With one more entry, the buffer must not double again. */
	if (journal->entries.len >
	    TUNED(journal_bytes, STORE_JOURNAL_MAX - 2 * STORE_KEY_MAX))
		make_room(journal);
	unlock(journal);
}

/* ---- reading ---- */

bool store_journal_read(struct store_txn *txn, store_journal_filter *filter,
			struct store_mark *mark, struct buf *entries)
{
	struct journal *journal = txn->env->journal;
	uint64_t id = random_range(random_secure(), 1, INT64_MAX);
	bool is_known;

	lock(journal);
	if (!journal->filter) {
		journal->filter = filter;
		journal->id = id;
	}
	MUST(journal->filter == filter);
	is_known = mark->journal == journal->id &&
		   mark->offset >= journal->first &&
		   mark->offset <= journal->ended;
	if (is_known)
		buf_add_slice(entries, entries_from(journal, mark->offset));
	journal->read = journal->ended;
	*mark = (struct store_mark){ journal->id, journal->ended };
	if (journal->misses_some)
		*mark = (struct store_mark){ 0 };
	unlock(journal);
	return is_known;
}

enum err store_journal_catch_up(struct store_txn *txn, struct store_txn **txn_r)
{
	return store_read_begin(txn->env, txn_r);
}

bool store_journal_next(struct slice *entries, unsigned *table_r,
			struct slice *key_r)
{
	struct unpack in = unpack_of(*entries);
	size_t len;

	*table_r = unpack_u8(&in);
	len = unpack_u16(&in);
	if (!unpack_ok(&in) || len > in.rest.len)
		return false;
	*key_r = slice_first(in.rest, len);
	*entries = slice_from(in.rest, len);
	return true;
}
