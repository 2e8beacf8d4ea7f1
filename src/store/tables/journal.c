/*
 * The journal of written keys (journal.h). An entry is a table u8, a length u16
 * and a key. Offsets count all bytes since the journal started. An entry of
 * INDEX_TABLE has a log index, and precedes all writes of later log entries.
 *
 * A write is entered before it is visible, and a mark never passes a
 * transaction that is open. So a write may be reported twice, or although it
 * was undone, but it is never left out.
 */
#include "store/tables/journal_impl.h"

#include "base/compare.h"
#include "base/digest.h"
#include "base/fault.h"
#include "base/mem.h"
#include "base/pack.h"
#include "base/random.h"
#include "base/text/letter_case.h"
#include "base/text/unicode.h"
#include "base/threads/mutex.h"
#include "store/tables/env_impl.h"

#define RECENT_SLOTS 64
#define INDEX_TABLE STORE_TABLES_MAX

struct journal {
	pthread_mutex_t lock;
	store_journal_filter *filter; /* NULL: it is stopped */
	uint64_t id;
	struct buf entries;
	uint64_t first;   /* the offset of `entries` */
	uint64_t ended;   /* where the open transaction's entries begin */
	uint64_t read;    /* the newest mark */
	uint64_t noted;   /* where the newest entry of INDEX_TABLE ends */
	bool misses_some; /* of the writes of the open transaction */
	bool is_kept;

	/* The writer's own. */
	store_journal_filter *writer_filter;
	uint64_t recent[RECENT_SLOTS]; /* offsets of entries, by their hash */
};

struct journal *journal_new(void)
{
	struct journal *journal = mem_zalloc(1, sizeof(*journal));

	/* tidy: allow mutex_init: it is held for a bounded copy */
	mutex_init(&journal->lock);
	return journal;
}

void journal_free(struct journal **journalp)
{
	struct journal *journal = *journalp;

	*journalp = NULL;
	mutex_fini(&journal->lock);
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

static bool take_entry(struct slice *entries, unsigned *table_r,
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

/* ---- writing ---- */

void journal_begin(struct journal *journal)
{
	mutex_lock(&journal->lock);
	journal->writer_filter = journal->filter;
	journal->misses_some = !journal->filter;
	mutex_unlock(&journal->lock);
}

void journal_end(struct journal *journal)
{
	mutex_lock(&journal->lock);
	journal->ended = end_of(journal);
	journal->misses_some = false;
	mutex_unlock(&journal->lock);
}

static void stop(struct journal *journal)
{
	journal->first = journal->ended = journal->read = end_of(journal);
	buf_fini(&journal->entries);
	journal->filter = journal->writer_filter = NULL;
	journal->misses_some = true;
}

/* Where the oldest quarter ends, or else the open transaction begins. */
static uint64_t end_of_oldest(const struct journal *journal)
{
	struct slice rest = buf_slice(&journal->entries);
	struct slice key;
	unsigned table;

	while (rest.len > journal->entries.len / 4 * 3 &&
	       end_of(journal) - rest.len < journal->ended)
		MUST(take_entry(&rest, &table, &key));
	return end_of(journal) - rest.len;
}

/*
 * Unless it is kept, it drops only what was read, and stops if nothing was. One
 * reader's mark must not cost the others all that they have yet to read.
 */
static void make_room(struct journal *journal)
{
	uint64_t first = min_u64(end_of_oldest(journal),
				 journal->is_kept ? UINT64_MAX : journal->read);
	struct slice rest;

	if (first <= journal->first) {
		stop(journal);
		return;
	}
	rest = entries_from(journal, first);
	memmove(journal->entries.data, rest.data, rest.len);
	journal->entries.len = rest.len;
	journal->first = first;
}

static void append(struct journal *journal, unsigned table, struct slice key)
{
	pack_u8(&journal->entries, (uint8_t)table);
	pack_u16(&journal->entries, (uint16_t)key.len);
	buf_add_slice(&journal->entries, key);
	/* With one more entry, the buffer must not double again. */
	if (journal->entries.len >
	    TUNED(journal_bytes, STORE_JOURNAL_MAX - 2 * STORE_KEY_MAX))
		make_room(journal);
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
	return take_entry(&entries, &other_table, &other) &&
	       other_table == table && slice_eq(other, key);
}

void journal_add(struct journal *journal, unsigned table, struct slice key)
{
	uint64_t *recent;

	if (!journal->writer_filter || !journal->writer_filter(&table, &key))
		return;
	recent = &journal->recent[(xxh3(key) + table) % RECENT_SLOTS];
	mutex_lock(&journal->lock);
	if (!is_entered(journal, *recent, table, key)) {
		*recent = end_of(journal);
		append(journal, table, key);
	}
	mutex_unlock(&journal->lock);
}

/* An earlier index that no write has followed serves as well. */
void store_journal_note_index(struct store_txn *txn, uint64_t index)
{
	struct journal *journal = txn->env->journal;

	if (!journal->writer_filter)
		return;
	mutex_lock(&journal->lock);
	if (journal->entries.len == 0 || journal->noted != end_of(journal)) {
		append(journal, INDEX_TABLE, slice_of(&index, sizeof(index)));
		journal->noted = end_of(journal);
	}
	mutex_unlock(&journal->lock);
}

/* ---- reading ---- */

static void start(struct journal *journal, store_journal_filter *filter)
{
	if (!journal->filter) {
		journal->filter = filter;
		journal->id = random_range(random_secure(), 1, INT64_MAX);
	}
	MUST(journal->filter == filter);
}

void store_journal_keep(struct store_txn *txn, store_journal_filter *filter,
			bool is_kept)
{
	struct journal *journal = txn->env->journal;

	mutex_lock(&journal->lock);
	journal->is_kept = is_kept;
	if (is_kept)
		start(journal, filter);
	mutex_unlock(&journal->lock);
}

/* False: the journal does not reach back to that log index. */
static bool find_index(const struct journal *journal, uint64_t wanted,
		       uint64_t *offset_r)
{
	struct slice rest = buf_slice(&journal->entries);
	bool found = false;
	struct slice key;
	unsigned table;
	uint64_t index;

	while (take_entry(&rest, &table, &key)) {
		if (table != INDEX_TABLE)
			continue;
		memcpy(&index, key.data, sizeof(index));
		if (index > wanted)
			break;
		*offset_r = end_of(journal) - rest.len;
		found = true;
	}
	return found;
}

bool store_journal_read(struct store_txn *txn, store_journal_filter *filter,
			struct store_mark *mark, struct buf *entries)
{
	struct journal *journal = txn->env->journal;
	uint64_t offset = mark->offset;
	bool is_known;

	mutex_lock(&journal->lock);
	start(journal, filter);
	is_known = mark->journal == journal->id && offset >= journal->first &&
		   offset <= journal->ended;
	if (!is_known && mark->index > 0)
		is_known = find_index(journal, mark->index, &offset);
	if (is_known)
		buf_add_slice(entries, entries_from(journal, offset));
	journal->read = journal->ended;
	*mark = (struct store_mark){ journal->id, journal->ended, 0 };
	if (journal->misses_some)
		*mark = (struct store_mark){ 0 };
	mutex_unlock(&journal->lock);
	return is_known;
}

enum err store_journal_catch_up(struct store_txn *txn, struct store_txn **txn_r)
{
	return store_read_begin(txn->env, txn_r);
}

bool store_journal_next(struct slice *entries, unsigned *table_r,
			struct slice *key_r)
{
	while (take_entry(entries, table_r, key_r))
		if (*table_r != INDEX_TABLE)
			return true;
	return false;
}

/* ---- tokens ---- */

/* FNV-1a, which gives the hashes of all prefixes in one go. */
static uint64_t hash_more(uint64_t hash, uint32_t unit)
{
	return (hash ^ unit) * UINT64_C(0x100000001b3);
}

static uint64_t hash_first(unsigned table, bool any_case)
{
	return hash_more(hash_more(UINT64_C(0xcbf29ce484222325), table),
			 any_case);
}

/* Takes a byte, or else a folded character. False: there is none. */
static bool take_unit(struct slice *key, bool any_case, uint32_t *unit_r)
{
	uint32_t cases[LETTER_CASES_MAX];
	size_t len = 1;

	if (key->len == 0)
		return false;
	*unit_r = key->data[0];
	if (any_case)
		len = utf8_decode(*key, unit_r);
	if (any_case && len > 0 && letter_cases(*unit_r, cases) > 0)
		*unit_r = cases[0];
	*key = slice_from(*key, len);
	return len > 0;
}

static uint32_t token_of(uint64_t hash)
{
	return (uint32_t)xxh3(slice_of(&hash, sizeof(hash)));
}

uint32_t store_range_token(const struct store_range *range)
{
	uint64_t hash = hash_first(range->table, range->any_case);
	struct slice rest = range->prefix;
	uint32_t unit;

	while (take_unit(&rest, range->any_case, &unit))
		hash = hash_more(hash, unit);
	return token_of(hash);
}

void store_key_tokens(unsigned table, struct slice key, bool any_case,
		      struct buf *tokens)
{
	uint64_t hash = hash_first(table, any_case);
	uint32_t unit;

	for (;; hash = hash_more(hash, unit)) {
		uint32_t token = token_of(hash);

		buf_add(tokens, &token, sizeof(token));
		if (!take_unit(&key, any_case, &unit))
			return;
	}
}
