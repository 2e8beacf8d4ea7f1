/*
 * A read set has a token for each range that was read (read_set.h). Ranges that
 * the journal leaves out are read again instead, so they must be small.
 */
#include "node/core/read_set.h"

#include "base/digest.h"
#include "base/mem.h"
#include "base/pack.h"
#include "cluster/directory/directory_row.h"
#include "cluster/mailgroup/mailgroup_row.h"
#include "raft/apply/meta.h"

#define SLOTS_MIN 64
#define TOKENS_MAX 131072 /* they take 1 MiB; a set with more never holds */
#define UNLISTED_ROWS_MAX 16

/* With a longer journal than this, reading again is cheaper. */
#define JOURNAL_BYTES_PER_READ 32
#define JOURNAL_BYTES_MIN 4096

/* ---- what the journals have ---- */

/* Every command writes these. */
static bool filter_directory(unsigned *table, struct slice *key unused_arg)
{
	return *table >= REPLICA_TABLE_COUNT &&
	       *table != DIRECTORY_TABLE_COUNTER &&
	       *table != DIRECTORY_TABLE_CHANGE;
}

/*
 * All that a backup reads of a mailbox has a key that begins with its id. Other
 * tables that are missing here, as that of email indexes, only add other ids.
 */
static bool filter_group(unsigned *table, struct slice *key)
{
	static const unsigned others[] = {
		MAILGROUP_TABLE_DELIVERED,   MAILGROUP_TABLE_DELIVERED_TIME,
		MAILGROUP_TABLE_TIME,        MAILGROUP_TABLE_BY_BODY,
		MAILGROUP_TABLE_BODY_SUM,    MAILGROUP_TABLE_EVENT,
		MAILGROUP_TABLE_OUTBOX,      MAILGROUP_TABLE_OBJECT,
		MAILGROUP_TABLE_OBJECT_DEAD, MAILGROUP_TABLE_PLACE,
		MAILGROUP_TABLE_PACKED,      MAILGROUP_TABLE_HEAD,
	};

	if (*table < REPLICA_TABLE_COUNT || key->len < sizeof(uint64_t))
		return false;
	for (size_t i = 0; i < ARRAY_LEN(others); i++)
		if (*table == others[i])
			return false;
	*table = 0;
	*key = slice_first(*key, sizeof(uint64_t));
	return true;
}

store_journal_filter *journal_filter_of(uint32_t group)
{
	return group == 0 ? filter_directory : filter_group;
}

/* ---- the table of tokens ---- */

static uint32_t *slot_of(const struct read_set *set, uint32_t token)
{
	size_t at = token / 2 % set->slots;

	while (set->tokens[at] != 0 && set->tokens[at] != (token | 1))
		at = (at + 1) % set->slots;
	return &set->tokens[at];
}

static void grow(struct read_set *set)
{
	uint32_t *old = set->tokens;
	size_t old_slots = set->slots;

	set->slots = old ? 4 * old_slots : SLOTS_MIN;
	set->tokens = mem_zalloc(set->slots, sizeof(*set->tokens));
	for (size_t i = 0; i < old_slots; i++)
		if (old[i] != 0)
			*slot_of(set, old[i]) = old[i];
	mem_free(old);
}

/* ---- recording ---- */

static bool take_unlisted(struct unpack *in, unsigned *table_r,
			  struct slice *prefix_r)
{
	*table_r = unpack_u8(in);
	*prefix_r = unpack_bytes(in, STORE_KEY_MAX);
	return unpack_ok(in);
}

static void add_unlisted(struct read_set *set, const struct store_range *range)
{
	struct unpack in = unpack_of(buf_slice(&set->unlisted));
	struct slice prefix;
	unsigned table;

	while (take_unlisted(&in, &table, &prefix))
		if (table == range->table && slice_eq(prefix, range->prefix))
			return;
	pack_u8(&set->unlisted, (uint8_t)range->table);
	pack_bytes(&set->unlisted, range->prefix);
	if (range->any_case || set->unlisted.len > STORE_KEY_MAX)
		set->mark.journal = 0;
}

static void note_read(void *arg, const struct store_range *range)
{
	struct read_set *set = arg;
	struct store_range listed = *range;
	uint32_t *slot;
	uint32_t token;

	set->reads++;
	if (set->count == TOKENS_MAX)
		set->mark.journal = 0;
	if (set->mark.journal == 0)
		return;
	if (!set->filter(&listed.table, &listed.prefix)) {
		add_unlisted(set, range);
		return;
	}
	if (2 * set->count >= set->slots)
		grow(set);
	token = store_range_token(&listed);
	slot = slot_of(set, token);
	set->count += *slot == 0;
	*slot = token | 1;
}

/* 0: there are too many rows. */
static uint64_t digest_unlisted(const struct read_set *set,
				struct store_txn *txn)
{
	struct unpack in = unpack_of(buf_slice(&set->unlisted));
	struct directory_walk walk;
	uint64_t digest = 1;
	struct slice prefix;
	unsigned rows = 0;
	unsigned table;

	while (rows <= UNLISTED_ROWS_MAX &&
	       take_unlisted(&in, &table, &prefix)) {
		directory_walk_begin(&walk, txn, table, prefix, prefix);
		while (directory_walk_step(&walk) &&
		       ++rows <= UNLISTED_ROWS_MAX) {
			const struct slice pieces[] = {
				slice_of(&digest, sizeof(digest)),
				walk.cursor.key, walk.cursor.value.fields
			};

			digest = xxh3_pieces(pieces, ARRAY_LEN(pieces));
		}
		directory_walk_end(&walk);
	}
	return rows <= UNLISTED_ROWS_MAX ? digest : 0;
}

static uint64_t index_of(struct store_txn *txn)
{
	struct meta meta;

	meta_get(txn, &meta);
	return meta.applied_index;
}

/* The mark may be past writes that `txn` does not see. Then it is useless. */
void read_set_begin(struct read_set *set, struct store_txn *txn, uint32_t group)
{
	struct store_mark mark = { 0 };
	struct store_txn *newer;

	read_set_fini(set);
	set->filter = journal_filter_of(group);
	set->index = index_of(txn);
	grow(set);
	if (!store_journal_read(txn, set->filter, &mark, NULL) &&
	    !store_journal_catch_up(txn, &newer)) {
		if (index_of(newer) == set->index && !store_txn_error(newer))
			set->mark = mark;
		store_end(&newer);
	}
	store_trace(txn, note_read, set);
}

void read_set_end(struct read_set *set, struct store_txn *txn)
{
	store_trace(txn, NULL, NULL);
	set->digest = digest_unlisted(set, txn);
	if (set->digest == 0 || store_txn_error(txn))
		set->mark.journal = 0;
}

/* ---- checking ---- */

static bool is_touched(const struct read_set *set, struct slice entries)
{
	struct buf tokens = { 0 };
	bool touched = false;
	struct slice key;
	unsigned table;

	while (!touched && store_journal_next(&entries, &table, &key)) {
		const uint32_t *all;

		buf_clear(&tokens);
		store_key_tokens(table, key, false, &tokens);
		if (set->filter == filter_directory)
			store_key_tokens(table, key, true, &tokens);
		all = (const void *)tokens.data;
		for (size_t i = 0; i < tokens.len / sizeof(*all); i++)
			touched |= *slot_of(set, all[i]) != 0;
	}
	buf_fini(&tokens);
	return touched;
}

/* The journal says nothing about a snapshot that is older than the reader's. */
bool read_set_holds(struct read_set *set, struct store_txn *txn)
{
	struct store_mark mark = set->mark;
	struct buf entries = { 0 };
	bool holds = mark.journal != 0 && index_of(txn) >= set->index &&
		     store_journal_read(txn, set->filter, &mark, &entries) &&
		     entries.len <= JOURNAL_BYTES_MIN + JOURNAL_BYTES_PER_READ *
								set->reads &&
		     !is_touched(set, buf_slice(&entries)) &&
		     digest_unlisted(set, txn) == set->digest &&
		     !store_txn_error(txn);

	if (holds)
		set->mark = mark;
	buf_fini(&entries);
	return holds;
}

size_t read_set_bytes(const struct read_set *set)
{
	return set->slots * sizeof(*set->tokens) + set->unlisted.len;
}

void read_set_fini(struct read_set *set)
{
	mem_free(set->tokens);
	buf_fini(&set->unlisted);
	*set = (struct read_set){ .reads = 0 };
}
