/*
 * The feed of changes (changes.h).
 *
 * A token is a hash of a table and of the first bytes of a key. A listed tree
 * has one for each range that was read for it, and a written key has one for
 * each of its prefixes. So no code needs to know which rows make up a tree.
 */
#include "server/admin/backup/changes.h"

#include <stdlib.h>

#include "base/compare.h"
#include "base/text/letter_case.h"
#include "base/text/unicode.h"
#include "cluster/directory/directory_row.h"
#include "cluster/directory/mailboxes/names.h"
#include "cluster/mailgroup/mailgroup_row.h"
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

/*
 * `context` is a digest of what the filter leaves out although a backup depends
 * on it. All is unknown when it changes.
 */
static json_t *read_journal(struct store_txn *txn, const json_t *request,
			    store_journal_filter *filter, uint64_t context,
			    struct buf *entries)
{
	const json_t *since = json_object_get(request, "since");
	struct store_mark mark = { 0 };
	json_t *answer = json_object();

	if (field_number(since, "context") == context)
		mark = (struct store_mark){ field_number(since, "journal"),
					    field_number(since, "offset") };
	field_mark(answer, "known",
		   store_journal_read(txn, filter, &mark, entries));
	if (mark.journal != 0)
		field_set(answer, "position",
			  FIELDS("journal", mark.journal, "offset", mark.offset,
				 "context", context));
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
