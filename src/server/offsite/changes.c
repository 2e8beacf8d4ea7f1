/*
 * The feed of changes (changes.h).
 *
 * A listed tree has a token (journal.h) for each range that was read for it. So
 * no code needs to know which rows make up a tree.
 */
#include "server/offsite/changes.h"

#include <stdlib.h>

#include "base/compare.h"
#include "cluster/directory/directory_row.h"
#include "cluster/directory/mailboxes/names.h"
#include "cluster/mailgroup/mailgroup_row.h"
#include "node/core/read_set.h"
#include "raft/apply/history.h"
#include "raft/apply/meta.h"

/* ---- tokens ---- */

void changes_trace(void *tokens, const struct store_range *range)
{
	uint32_t token = store_range_token(range);

	buf_add(tokens, &token, sizeof(token));
}

void changes_trace_mailbox(struct buf *tokens, struct slice name)
{
	struct store_key key = directory_name_key(name);

	changes_trace(tokens,
		      &(struct store_range){ .table = DIRECTORY_TABLE_MAILBOX,
					     .prefix = store_key_slice(&key) });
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
		store_key_tokens(table, key, false, &tokens);
		store_key_tokens(table, key, true, &tokens);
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
	*answer_r = read_journal(txn, request, journal_filter_of(0),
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
	json_t *answer = read_journal(txn, request, journal_filter_of(1),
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
	store_journal_keep(txn, journal_filter_of(group), is_kept);
}
