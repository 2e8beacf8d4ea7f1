/*
 * The feed of changes (changes.h).
 *
 * A token is a hash of a table and of the first bytes of a key. A listed tree
 * has one for each range that was read for it, and a written key has one for
 * each of its prefixes. So no code needs to know which rows make up a tree.
 */
#include "server/offsite/changes.h"

#include <stdlib.h>

#include "base/compare.h"
#include "base/text/letter_case.h"
#include "base/text/unicode.h"
#include "cluster/directory/directory_row.h"
#include "cluster/directory/mailboxes/names.h"
#include "cluster/mailgroup/mailgroup_row.h"
#include "raft/apply/history.h"
#include "raft/apply/meta.h"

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

static void add_token(struct buf *tokens, uint64_t hash)
{
	uint32_t token = (uint32_t)xxh3(slice_of(&hash, sizeof(hash)));

	buf_add(tokens, &token, sizeof(token));
}

void changes_trace(void *tokens, const struct store_range *range)
{
	uint64_t hash = hash_first(range->table, range->any_case);
	struct slice rest = range->prefix;
	uint32_t unit;

	while (take_unit(&rest, range->any_case, &unit))
		hash = hash_more(hash, unit);
	add_token(tokens, hash);
}

void changes_trace_mailbox(struct buf *tokens, struct slice name)
{
	struct store_key key = directory_name_key(name);

	changes_trace(tokens,
		      &(struct store_range){ .table = DIRECTORY_TABLE_MAILBOX,
					     .prefix = store_key_slice(&key) });
}

static void add_prefixes(struct buf *tokens, unsigned table, struct slice key,
			 bool any_case)
{
	uint64_t hash = hash_first(table, any_case);
	uint32_t unit;

	add_token(tokens, hash);
	while (take_unit(&key, any_case, &unit)) {
		hash = hash_more(hash, unit);
		add_token(tokens, hash);
	}
}

json_t *changes_take_tokens(struct buf *tokens)
{
	uint32_t *all = (void *)tokens->data;
	size_t count = tokens->len / sizeof(*all);
	json_t *distinct = json_array();

	if (count > 0)
		qsort(all, count, sizeof(*all), compare_u32);
	for (size_t i = 0; i < count; i++)
		if (i == 0 || all[i] != all[i - 1])
			field_append(distinct, all[i]);
	buf_clear(tokens);
	return distinct;
}

/* ---- positions ---- */

/* The newest entries that `txn` sees. Zeroed: the group has no history. */
static struct history_term newest_of(struct store_txn *txn)
{
	struct history history = { 0 };
	struct history_term newest;

	history_load(&history, txn);
	newest = history_newest(&history);
	history_fini(&history);
	return newest;
}

/* After a node was reverted, a log index can stand for another entry. */
static bool has_applied(struct store_txn *txn, const json_t *position)
{
	const struct history_term seen = { field_number(position, "term"),
					   field_number(position, "first"),
					   field_number(position, "last"),
					   field_number(position, "checksum") };
	struct history history = { 0 };
	bool agrees;

	history_load(&history, txn);
	agrees = seen.term != 0 &&
		 history_compare(&history, &seen) == HISTORY_AGREES;
	history_fini(&history);
	return agrees;
}

/* No command follows the position, also up to the journal's last mark. */
static bool is_idle_since(struct store_txn *txn, const json_t *position)
{
	struct store_txn *newer;
	bool is_idle;

	if (store_journal_catch_up(txn, &newer))
		return false;
	is_idle = newest_of(newer).last == field_number(position, "last") &&
		  !store_txn_error(newer);
	store_end(&newer);
	return is_idle;
}

static json_t *position_of(struct store_txn *txn, struct store_mark mark,
			   uint64_t context)
{
	struct history_term newest = newest_of(txn);
	struct meta meta;

	meta_get(txn, &meta);
	return FIELDS("journal", mark.journal, "offset", mark.offset, "context",
		      context, "index", meta.applied_index, "term", newest.term,
		      "first", newest.first, "last", newest.last, "checksum",
		      newest.checksum);
}

/*
 * `context` is a digest of what the filter leaves out although a backup depends
 * on it. All is unknown when it changes, and to another release, which may list
 * a tree differently.
 */
static json_t *read_journal(struct store_txn *txn, const json_t *request,
			    store_journal_filter *filter, uint64_t context,
			    struct buf *entries)
{
	const json_t *since = json_object_get(request, "since");
	struct store_mark mark = { 0 };
	json_t *answer = json_object();
	bool is_applied = false;

	context ^= xxh3(SLICE_LIT(PACKAGE_VERSION));
	if (field_number(since, "context") == context) {
		is_applied = has_applied(txn, since);
		mark.journal = field_number(since, "journal");
		mark.offset = field_number(since, "offset");
		mark.index = is_applied ? field_number(since, "index") : 0;
	}
	field_mark(answer, "known",
		   store_journal_read(txn, filter, &mark, entries) ||
			   (is_applied && is_idle_since(txn, since)));
	if (mark.journal != 0)
		field_set(answer, "position", position_of(txn, mark, context));
	return answer;
}

/* ---- the directory ---- */

/* Every command writes these. Of them, a listing needs only the level. */
static bool filter_directory(unsigned *table, struct slice *key unused_arg)
{
	return *table >= REPLICA_TABLE_COUNT &&
	       *table != DIRECTORY_TABLE_COUNTER &&
	       *table != DIRECTORY_TABLE_CHANGE;
}

static void add_tree(json_t *answer, struct slice name, struct slice user)
{
	struct buf key = { 0 };

	buf_add_slice(&key, name);
	if (json_object_set_new(
		    json_object_get(answer, "trees"), buf_cstr(&key),
		    json_stringn(user.len ? (const char *)user.data : "",
				 user.len)) != 0)
		json_object_del(answer, "known"); /* it is not UTF-8 */
	buf_fini(&key);
}

/* What did not exist when the trees were listed has no token yet. */
static void add_new(json_t *answer, struct store_txn *txn, unsigned table,
		    struct slice key)
{
	struct directory_mailbox mailbox;
	struct buf inbox = { 0 };
	struct slice name;

	if ((table != DIRECTORY_TABLE_USER &&
	     table != DIRECTORY_TABLE_MAILBOX) ||
	    !store_key_take_str(&key, &name))
		return;
	if (table == DIRECTORY_TABLE_USER) {
		names_add_inbox(name, &inbox);
		add_tree(answer, buf_slice(&inbox), name);
		buf_fini(&inbox);
		return;
	}
	if (directory_mailbox_find(txn, name, &mailbox) && mailbox.group == 0)
		field_mark(answer, "foreign", true);
	if (!names_is_personal(name))
		add_tree(answer, names_root(name), SLICE_NONE);
}

static void add_entries(json_t *answer, struct store_txn *txn,
			struct slice entries)
{
	struct buf tokens = { 0 };
	struct slice key;
	unsigned table;

	field_set(answer, "trees", json_object());
	while (store_journal_next(&entries, &table, &key)) {
		add_prefixes(&tokens, table, key, false);
		add_prefixes(&tokens, table, key, true);
		add_new(answer, txn, table, key);
	}
	field_set(answer, "reads", changes_take_tokens(&tokens));
	buf_fini(&tokens);
}

enum err changes_of_directory(struct store_txn *txn, const json_t *request,
			      json_t **answer_r)
{
	struct directory_counters counters;
	struct buf entries = { 0 };
	struct store_txn *newer;
	enum err err;

	directory_counters_get(txn, &counters);
	*answer_r = read_journal(txn, request, filter_directory,
				 counters.feature_level, &entries);
	/* The position can be past writes that `txn` does not see. */
	err = store_journal_catch_up(txn, &newer);
	if (!err) {
		add_entries(*answer_r, newer, buf_slice(&entries));
		err = store_txn_error(newer);
		store_end(&newer);
	}
	buf_fini(&entries);
	return err;
}

/* ---- a mail group ---- */

/*
 * All that a backup reads of a mailbox has a key that begins with its id. A
 * table that is missing here only adds ids that no mailbox has.
 */
static bool filter_group(unsigned *table, struct slice *key)
{
	static const unsigned others[] = {
		MAILGROUP_TABLE_DELIVERED, MAILGROUP_TABLE_DELIVERED_TIME,
		MAILGROUP_TABLE_TIME,      MAILGROUP_TABLE_BY_BODY,
		MAILGROUP_TABLE_BODY_SUM,  MAILGROUP_TABLE_EVENT,
		MAILGROUP_TABLE_OUTBOX,    MAILGROUP_TABLE_EMAILS,
		MAILGROUP_TABLE_OBJECT,    MAILGROUP_TABLE_OBJECT_DEAD,
		MAILGROUP_TABLE_PLACE,     MAILGROUP_TABLE_PACKED,
		MAILGROUP_TABLE_HEAD,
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

/* These give the status of a mailbox that has no row. */
static uint64_t context_of_group(struct store_txn *txn)
{
	struct mailgroup_first first = mailgroup_first_get(txn);
	const uint64_t numbers[] = { first.uidnext, first.highestmodseq,
				     meta_feature_level(txn) };

	return xxh3(slice_of(numbers, sizeof(numbers)));
}

json_t *changes_of_group(struct store_txn *txn, const json_t *request)
{
	struct buf entries = { 0 };
	json_t *answer = read_journal(txn, request, filter_group,
				      context_of_group(txn), &entries);
	json_t *ids = json_array();
	struct slice key;
	unsigned table;
	uint64_t id;

	for (struct slice rest = buf_slice(&entries);
	     store_journal_next(&rest, &table, &key);)
		if (store_key_take_u64(&key, &id))
			field_append(ids, id);
	field_set(answer, "mailboxes", ids);
	buf_fini(&entries);
	return answer;
}

/* ---- all groups ---- */

void changes_keep(struct store_txn *txn, uint32_t group, bool is_kept)
{
	store_journal_keep(txn, group == 0 ? filter_directory : filter_group,
			   is_kept);
}
