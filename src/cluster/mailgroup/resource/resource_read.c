/*
 * Reads resources by name, by time and in the order of changes (resource.h).
 */
#include "base/fault.h"
#include "cluster/mailgroup/resource/resource_index.h"
#include "cluster/mailgroup/resource/resource_personal.h"

bool resource_get(struct store_txn *txn, uint64_t mailbox, uint32_t message,
		  struct resource *resource_r)
{
	struct mailgroup_fixed fixed;

	if (!mailgroup_fixed_get(txn, mailbox, message, &fixed) ||
	    !resource_record_decode(fixed.structure, &resource_r->record))
		return false;
	resource_r->message = message;
	resource_r->hash = fixed.hash;
	resource_r->size = fixed.size;
	resource_r->modified_s = fixed.date_s;
	return true;
}

bool resource_find_uid(struct store_txn *txn, uint64_t mailbox,
		       struct slice uid, struct resource *resource_r)
{
	struct store_key key = resource_uid_key(mailbox, uid);
	uint32_t message = (uint32_t)resource_index_get(txn, &key);

	return message != 0 &&
	       row_want(txn, resource_get(txn, mailbox, message, resource_r));
}

bool resource_find(struct store_txn *txn, uint64_t mailbox, struct slice name,
		   struct resource *resource_r)
{
	struct store_key key;
	uint32_t message;

	if (name.len > RESOURCE_NAME_MAX)
		return false;
	key = resource_key(mailbox, RESOURCE_BY_NAME, name);
	message = (uint32_t)resource_index_get(txn, &key);
	return message != 0 &&
	       row_want(txn, resource_get(txn, mailbox, message, resource_r));
}

/* Visits the resource that the cursor's row names. */
static bool visit_row(struct store_cursor *cursor, uint64_t mailbox,
		      resource_visit *visit, void *arg)
{
	struct store_txn *txn = cursor->txn;
	struct resource resource;
	uint32_t message = 0;

	return ROW_READ(txn, &cursor->value, codec_var32, &message) &&
	       row_want(txn, resource_get(txn, mailbox, message, &resource)) &&
	       visit(arg, &resource);
}

void resource_walk(struct store_txn *txn, uint64_t mailbox, struct slice after,
		   resource_visit *visit, void *arg)
{
	struct store_key prefix =
		resource_key(mailbox, RESOURCE_BY_NAME, SLICE_NONE);
	struct store_key from = resource_key(mailbox, RESOURCE_BY_NAME, after);
	struct store_cursor cursor;
	bool on;

	if (after.len > 0)
		store_key_u8(&from, 0);
	store_cursor_init(&cursor, txn, MAILGROUP_TABLE_RESOURCE);
	store_cursor_bound(&cursor, store_key_slice(&prefix));
	on = store_cursor_seek(&cursor, store_key_slice(&from));
	while (on && store_cursor_in(&cursor, store_key_slice(&prefix)) &&
	       !resource_personal_user(slice_from(cursor.key, prefix.len)) &&
	       visit_row(&cursor, mailbox, visit, arg))
		on = store_cursor_next(&cursor);
	store_cursor_fini(&cursor);
}

/* ---- by time ---- */

struct span_walk {
	struct store_cursor cursor;
	uint64_t mailbox;
	uint64_t start, end; /* of resource_time_bits */
	resource_visit *visit;
	void *arg;
};

/* A span that starts more than its class's length before cannot overlap. */
static bool walk_class(struct span_walk *walk, uint8_t span_class)
{
	struct store_cursor *cursor = &walk->cursor;
	struct store_key prefix = resource_key(walk->mailbox, RESOURCE_BY_SPAN,
					       slice_of(&span_class, 1));
	struct store_key from = prefix;
	uint64_t length = resource_class_seconds(span_class);

	if (span_class < RESOURCE_SPAN_CLASSES - 1 && walk->start > length)
		store_key_u64(&from, walk->start - length);
	store_cursor_bound(cursor, store_key_slice(&prefix));
	for (bool on = store_cursor_seek(cursor, store_key_slice(&from));
	     on && store_cursor_in(cursor, store_key_slice(&prefix));
	     on = store_cursor_next(cursor)) {
		struct slice key = slice_from(cursor->key, prefix.len);
		uint64_t start = 0;
		uint64_t end = 0;

		if (!row_want(cursor->txn,
			      store_key_take_u64(&key, &start) &&
				      store_key_take_u64(&key, &end)) ||
		    start >= walk->end)
			break;
		if (end > walk->start &&
		    !visit_row(cursor, walk->mailbox, walk->visit, walk->arg))
			return false;
	}
	return true;
}

void resource_walk_span(struct store_txn *txn, uint64_t mailbox,
			int64_t start_s, int64_t end_s, resource_visit *visit,
			void *arg)
{
	struct span_walk walk = {
		.mailbox = mailbox,
		.start = resource_time_bits((uint64_t)start_s),
		.end = resource_time_bits((uint64_t)end_s),
		.visit = visit,
		.arg = arg,
	};
	uint8_t span_class = 0;

	store_cursor_init(&walk.cursor, txn, MAILGROUP_TABLE_RESOURCE);
	while (span_class < RESOURCE_SPAN_CLASSES &&
	       walk_class(&walk, span_class))
		span_class++;
	store_cursor_fini(&walk.cursor);
}

/* ---- changes ---- */

struct resource_history resource_history_get(struct store_txn *txn,
					     uint64_t mailbox)
{
	struct mailgroup_mailbox row;

	(void)mailgroup_mailbox_get(txn, mailbox, &row);
	return (struct resource_history){ row.vanished_floor,
					  row.highestmodseq };
}

/* The deletions to report are those after this MODSEQ. */
static uint64_t deletions_start(const struct resource_changes *changes)
{
	return changes->deleted_after > changes->after.modseq
		       ? changes->deleted_after
		       : changes->after.modseq;
}

bool resource_changes_are_known(struct store_txn *txn,
				const struct resource_changes *changes)
{
	struct resource_history history =
		resource_history_get(txn, changes->mailbox);
	uint64_t start = deletions_start(changes);

	return history.oldest <= start && start <= history.newest;
}

/* A cursor in a table whose keys begin with the mailbox and a MODSEQ. */
struct change_source {
	struct store_cursor cursor;
	struct resource_position at; /* MODSEQ UINT64_MAX: at its end */
};

static void source_note(struct change_source *source, bool on, uint64_t mailbox)
{
	struct slice key = source->cursor.key;
	uint64_t found = 0;

	source->at.message = 0;
	if (!on || !store_key_take_u64(&key, &found) || found != mailbox ||
	    !store_key_take_u64(&key, &source->at.modseq) ||
	    (key.len > 0 && !store_key_take_u32(&key, &source->at.message)))
		source->at.modseq = UINT64_MAX;
}

/* Stands on the first row whose key is greater than `after`. */
static void source_begin(struct change_source *source, struct store_txn *txn,
			 unsigned table, struct store_key after,
			 uint64_t mailbox)
{
	store_key_u8(&after, 0);
	store_cursor_init(&source->cursor, txn, table);
	store_cursor_bound(&source->cursor, slice_first(store_key_slice(&after),
							sizeof(mailbox)));
	source_note(source,
		    store_cursor_seek(&source->cursor, store_key_slice(&after)),
		    mailbox);
}

/* False: an old version of a resource, or the name has changed again. */
static bool take_deletion(const struct change_source *source, uint64_t mailbox,
			  struct resource *resource_r)
{
	struct store_txn *txn = source->cursor.txn;
	struct slice name = resource_deleted_name(txn, &source->cursor.value);
	struct store_key key;

	if (name.len == 0 || MUTANT("deletions_unsynced"))
		return false;
	*resource_r = (struct resource){ .record.name = name };
	key = resource_key(mailbox, RESOURCE_GONE, name);
	if (resource_index_get(txn, &key) != source->at.modseq)
		return false;
	key = resource_key(mailbox, RESOURCE_BY_NAME, name);
	return resource_index_get(txn, &key) == 0;
}

void resource_walk_changes(struct store_txn *txn,
			   const struct resource_changes *changes,
			   resource_change_visit *visit, void *arg)
{
	struct resource_position after = changes->after;
	uint64_t mailbox = changes->mailbox;
	uint64_t deleted_after = deletions_start(changes);
	struct change_source written;
	struct change_source deleted;

	source_begin(&written, txn, MAILGROUP_TABLE_BY_MODSEQ,
		     mailgroup_modseq_key(mailbox, after.modseq, after.message),
		     mailbox);
	source_begin(&deleted, txn, MAILGROUP_TABLE_VANISHED,
		     mailgroup_vanished_key(mailbox, deleted_after), mailbox);
	for (;;) {
		struct change_source *next =
			deleted.at.modseq <= written.at.modseq ? &deleted
							       : &written;
		struct resource resource;
		bool found;

		if (next->at.modseq == UINT64_MAX ||
		    next->at.modseq > changes->until)
			break;
		found = next == &deleted
				? take_deletion(next, mailbox, &resource)
				: resource_get(txn, mailbox, next->at.message,
					       &resource);
		if (found && !visit(arg, next->at, &resource))
			break;
		source_note(next, store_cursor_next(&next->cursor), mailbox);
	}
	store_cursor_fini(&written.cursor);
	store_cursor_fini(&deleted.cursor);
}
