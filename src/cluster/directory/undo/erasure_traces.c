/*
 * Finds and removes the traces of erasure_traces.h.
 */
#include "cluster/directory/undo/erasure_traces.h"

#include "cluster/directory/accounts/legal_hold.h"
#include "cluster/directory/accounts/people.h"
#include "cluster/directory/mailboxes/foreign_limits.h"
#include "cluster/directory/migration/migration_row.h"
#include "cluster/directory/undo/undo_apply.h"

#define BATCH_BYTES 8192 /* a list ends with the trace that reaches this */

/* Stored in logs. */
enum trace_kind {
	TRACE_DELETER = 1, /* an intent's id, and its new deleter */
	TRACE_CHANGE = 2,  /* a log index in the table CHANGE */
	TRACE_ADOPTED = 3, /* a UIDVALIDITY, and a name that had it */
};

struct trace {
	enum trace_kind kind;
	uint64_t number;
	struct slice text;
};

static void trace_fields(struct codec *codec, struct trace *trace)
{
	trace->kind =
		codec_enum(codec, trace->kind, TRACE_DELETER, TRACE_ADOPTED);
	codec_var64(codec, &trace->number);
	codec_bytes(codec, &trace->text,
		    trace->kind == TRACE_ADOPTED ? FOREIGN_NAME_MAX
						 : DIRECTORY_DELETER_MAX);
}

static bool trace_next(struct slice *traces, struct trace *trace_r)
{
	struct codec codec = codec_decoder(*traces, NULL);

	*trace_r = (struct trace){ .kind = TRACE_DELETER };
	trace_fields(&codec, trace_r);
	if (codec_is_ok(&codec))
		*traces = codec.in.rest;
	return codec_is_ok(&codec);
}

enum err erasure_traces_check(struct slice traces)
{
	struct trace trace;

	while (traces.len > 0)
		if (!trace_next(&traces, &trace))
			return ERR_INVALID;
	return ERR_NONE;
}

/* ---- finding ---- */

void erasure_list_own_addresses(struct store_txn *txn,
				const struct erasure *erasure,
				struct buf *addresses)
{
	struct slice rest = erasure->addresses;
	struct slice_set removed = { 0 };
	struct undo_row row;
	struct slice name;
	uint64_t id = 0;

	while (undo_row_next(txn, undo_kind_key(UNDO_REMOVED), &id, &row))
		if (!slice_eq(row.bytes, erasure->name))
			(void)slice_set_add(&removed, row.bytes);
	while (people_list_next(&rest, &name))
		if (!slice_set_has(&removed, name))
			people_list_add(addresses, name);
	slice_set_fini(&removed);
}

struct search {
	struct store_txn *txn;
	const struct slice_set *names;
	struct buf *traces;
	struct buf text;
};

static void add(struct search *s, struct trace trace)
{
	struct codec codec = codec_encoder(s->traces, COMMAND_MAX);

	trace_fields(&codec, &trace);
	row_want(s->txn, codec_end(&codec) == ERR_NONE);
}

static bool has_room(const struct search *s)
{
	return s->traces->len < BATCH_BYTES;
}

/* The rows of a user who has one of the names today stay. */
static bool is_own_folder(struct search *s, struct slice name)
{
	struct directory_user user;

	buf_clear(&s->text);
	return names_add_owner(name, &s->text) &&
	       slice_set_has(s->names, buf_slice(&s->text)) &&
	       !directory_user_find(s->txn, buf_slice(&s->text), &user);
}

static void find_deleters(struct search *s, erasure_deleter_fn *erase_deleter)
{
	struct directory_intent intent;
	struct directory_walk walk;

	directory_intent_walk(&walk, s->txn, 0);
	while (has_room(s) && directory_intent_next(&walk, &intent)) {
		buf_clear(&s->text);
		if (erase_deleter(intent.deleter, s->names, &s->text) &&
		    !slice_eq(intent.deleter, buf_slice(&s->text)) &&
		    legal_hold_keeper(s->txn, &intent) == 0)
			add(s, (struct trace){ TRACE_DELETER, intent.id,
					       buf_slice(&s->text) });
	}
	directory_walk_end(&walk);
}

static void find_changes(struct search *s)
{
	struct directory_change_name change;
	struct directory_walk walk;

	directory_change_walk(&walk, s->txn, 0);
	while (has_room(s) && directory_change_next(&walk, &change))
		if (is_own_folder(s, change.name))
			add(s, (struct trace){ TRACE_CHANGE, change.index,
					       SLICE_NONE });
	directory_walk_end(&walk);
}

/* A row under the value 0 has no folder's name, and tells of an old server. */
static void find_adopted(struct search *s)
{
	const struct store_key from = directory_node_key(1);
	struct directory_walk walk;

	directory_walk_begin(&walk, s->txn, DIRECTORY_TABLE_ADOPTED, SLICE_NONE,
			     store_key_slice(&from));
	while (has_room(s) && directory_walk_step(&walk)) {
		struct slice key = walk.cursor.key;
		struct slice name = SLICE_NONE;
		struct directory_mailbox mailbox;
		uint32_t value = 0;

		if (row_want(s->txn, store_key_take_u32(&key, &value) &&
					     store_key_take_str(&key, &name)) &&
		    is_own_folder(s, name) &&
		    !directory_mailbox_find(s->txn, name, &mailbox))
			add(s, (struct trace){ TRACE_ADOPTED, value, name });
	}
	directory_walk_end(&walk);
}

void erasure_traces_find(struct store_txn *txn, const struct slice_set *names,
			 erasure_deleter_fn *erase_deleter, struct buf *traces)
{
	struct search s = { txn, names, traces, { 0 } };

	find_deleters(&s, erase_deleter);
	find_changes(&s);
	find_adopted(&s);
	buf_fini(&s.text);
}

/* ---- removing ---- */

static void replace_deleter(struct directory_apply *a, struct trace trace)
{
	struct directory_intent intent;

	if (!directory_intent_find(a->txn, trace.number, &intent) ||
	    intent.deleter.len == 0)
		return;
	intent.name = arena_slice(a->arena, intent.name);
	intent.ids = arena_slice(a->arena, intent.ids);
	intent.acl = arena_slice(a->arena, intent.acl);
	intent.deleter = trace.text;
	directory_intent_put(a->txn, a->scratch, &intent);
}

/* A reader who has not come that far begins anew. */
static void drop_changes(struct directory_apply *a, uint64_t index)
{
	const struct store_key prefix = directory_number_key(index);
	struct store_cursor cursor;

	store_cursor_init(&cursor, a->txn, DIRECTORY_TABLE_CHANGE);
	store_cursor_bound(&cursor, store_key_slice(&prefix));
	while (store_cursor_seek(&cursor, store_key_slice(&prefix)) &&
	       store_cursor_in(&cursor, store_key_slice(&prefix))) {
		store_cursor_del(&cursor);
		a->counters.changes--;
		if (index > a->counters.change_floor)
			a->counters.change_floor = index;
	}
	store_cursor_fini(&cursor);
}

void erasure_traces_remove(struct directory_apply *a, struct slice traces)
{
	struct trace trace;

	while (trace_next(&traces, &trace))
		if (trace.kind == TRACE_DELETER)
			replace_deleter(a, trace);
		else if (trace.kind == TRACE_CHANGE)
			drop_changes(a, trace.number);
		else
			directory_uidvalidity_erase(a, (uint32_t)trace.number,
						    trace.text);
}
