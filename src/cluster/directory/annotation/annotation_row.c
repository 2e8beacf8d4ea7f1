/*
 * The two tables of annotations.
 *
 *   annotation   mailbox, user, name -> writer, value
 *   annotated    writer -> total
 *                writer, mailbox, user, name -> nothing
 */
#include "cluster/directory/annotation/annotation_row.h"

#include <inttypes.h>

#include "base/feature/feature.h"
#include "cluster/directory/annotation/expire_approval.h"
#include "cluster/directory/annotation/shared_seen.h"

/* Three ids, the name and its terminator. */
_Static_assert(3 * sizeof(uint64_t) + ANNOTATION_NAME_MAX + 1 <= STORE_KEY_MAX,
	       "the index key of an annotation fits");

/* ---- keys and values ---- */

static struct store_key scope_key(uint64_t mailbox, uint64_t user)
{
	struct store_key key = directory_number_key(mailbox);

	store_key_u64(&key, user);
	return key;
}

static struct store_key entry_key(const struct annotation *entry)
{
	struct store_key key = scope_key(entry->mailbox, entry->user);

	store_key_str(&key, entry->name);
	return key;
}

static struct store_key index_key(const struct annotation *entry)
{
	struct store_key key = directory_number_key(entry->writer);
	struct store_key rest = entry_key(entry);

	store_key_raw(&key, store_key_slice(&rest));
	return key;
}

static bool take_entry_key(struct slice key, struct annotation *entry_r)
{
	return store_key_take_u64(&key, &entry_r->mailbox) &&
	       store_key_take_u64(&key, &entry_r->user) &&
	       store_key_take_str(&key, &entry_r->name) && key.len == 0;
}

static void value_fields(struct codec *codec, struct annotation *entry)
{
	codec_var64(codec, &entry->writer);
	codec_bytes(codec, &entry->value, ANNOTATION_VALUE_MAX);
}

/* ---- reading ---- */

bool annotation_row_find(struct store_txn *txn, const struct annotation *key,
			 struct annotation *entry_r)
{
	struct store_key at;

	if (key->name.len > ANNOTATION_NAME_MAX ||
	    (key->name.len > 0 && memchr(key->name.data, 0, key->name.len)))
		return false;
	at = entry_key(key);
	*entry_r = *key;
	return ROW_GET(txn, DIRECTORY_TABLE_ANNOTATION, store_key_slice(&at),
		       value_fields, entry_r);
}

bool annotation_find(struct store_txn *txn, uint64_t mailbox, uint64_t user,
		     struct slice name, struct slice *value_r)
{
	const struct annotation key = { .mailbox = mailbox,
					.user = user,
					.name = name };
	struct annotation entry;

	if (!annotation_row_find(txn, &key, &entry))
		return false;
	*value_r = entry.value;
	return true;
}

static void walk_prefix(struct directory_walk *walk, struct store_txn *txn,
			const struct store_key *prefix)
{
	directory_walk_begin(walk, txn, DIRECTORY_TABLE_ANNOTATION,
			     store_key_slice(prefix), store_key_slice(prefix));
}

void annotation_walk(struct directory_walk *walk, struct store_txn *txn,
		     uint64_t mailbox, uint64_t user, struct slice prefix)
{
	struct store_key key = scope_key(mailbox, user);

	/* No name is as long as this, so the rest cannot matter. */
	if (prefix.len > ANNOTATION_NAME_MAX + 2)
		prefix.len = ANNOTATION_NAME_MAX + 2;
	store_key_raw(&key, prefix);
	walk_prefix(walk, txn, &key);
}

void annotation_walk_mailbox(struct directory_walk *walk, struct store_txn *txn,
			     uint64_t mailbox)
{
	struct store_key key = directory_number_key(mailbox);

	walk_prefix(walk, txn, &key);
}

bool annotation_next(struct directory_walk *walk, struct annotation *entry_r)
{
	*entry_r = (struct annotation){ 0 };
	return directory_walk_step(walk) &&
	       row_want(walk->txn, take_entry_key(walk->cursor.key, entry_r)) &&
	       ROW_READ(walk->txn, &walk->cursor.value, value_fields, entry_r);
}

uint64_t annotation_written(struct store_txn *txn, uint64_t user)
{
	struct store_key key = directory_number_key(user);

	return row_number(txn, DIRECTORY_TABLE_ANNOTATED,
			  store_key_slice(&key));
}

bool annotation_of_event(struct slice event_name, uint64_t *user_r,
			 struct slice *name_r)
{
	*name_r = event_name;
	return store_key_take_u64(name_r, user_r);
}

/* ---- writing ---- */

static void set_total(struct directory_apply *a, uint64_t user, uint64_t total)
{
	struct store_key key = directory_number_key(user);

	if (total == 0) {
		store_del(a->txn, DIRECTORY_TABLE_ANNOTATED,
			  store_key_slice(&key));
		return;
	}
	row_put_number(a->txn, a->scratch, DIRECTORY_TABLE_ANNOTATED,
		       store_key_slice(&key), total);
}

void annotation_row_del(struct directory_apply *a, const struct annotation *key)
{
	struct annotation old;
	struct store_key index;
	struct store_key at;
	uint64_t total;

	if (!annotation_row_find(a->txn, key, &old))
		return;
	at = entry_key(&old);
	index = index_key(&old);
	store_del(a->txn, DIRECTORY_TABLE_ANNOTATION, store_key_slice(&at));
	if (old.writer == 0)
		return;
	store_del(a->txn, DIRECTORY_TABLE_ANNOTATED, store_key_slice(&index));
	total = annotation_written(a->txn, old.writer);
	if (row_want(a->txn, total >= annotation_cost(&old)))
		set_total(a, old.writer, total - annotation_cost(&old));
}

void annotation_row_put(struct directory_apply *a,
			const struct annotation *entry)
{
	struct store_key index = index_key(entry);
	struct store_key at = entry_key(entry);

	annotation_row_del(a, entry);
	ROW_PUT(a->txn, a->scratch, DIRECTORY_TABLE_ANNOTATION,
		store_key_slice(&at), value_fields, *entry);
	if (entry->writer == 0)
		return;
	store_put(a->txn, DIRECTORY_TABLE_ANNOTATED, store_key_slice(&index),
		  ROW_VERSION, SLICE_NONE);
	set_total(a, entry->writer,
		  annotation_written(a->txn, entry->writer) +
			  annotation_cost(entry));
}

/* ---- following mailboxes and users ---- */

/* Moves the entry's name and value into `copy`, so that writing may begin. */
static void keep_entry(struct annotation *entry, struct buf *copy)
{
	buf_set(copy, entry->name);
	buf_add_slice(copy, entry->value);
	entry->value = slice_from(buf_slice(copy), entry->name.len);
	entry->name = slice_first(buf_slice(copy), entry->name.len);
}

typedef void entry_visit(struct directory_apply *a, struct annotation *entry,
			 const uint64_t *args);

/* `visit` may write: no cursor is open meanwhile. */
static void visit_mailbox(struct directory_apply *a, uint64_t mailbox,
			  entry_visit *visit, const uint64_t *args)
{
	const struct store_key prefix = directory_number_key(mailbox);
	struct store_key from = prefix;
	struct directory_walk walk;
	struct annotation entry;
	struct buf copy = { 0 };

	for (;;) {
		bool found;

		directory_walk_begin(&walk, a->txn, DIRECTORY_TABLE_ANNOTATION,
				     store_key_slice(&prefix),
				     store_key_slice(&from));
		found = annotation_next(&walk, &entry);
		if (found)
			keep_entry(&entry, &copy);
		directory_walk_end(&walk);
		if (!found)
			break;
		from = entry_key(&entry);
		store_key_u8(&from, 0);
		visit(a, &entry, args);
	}
	buf_fini(&copy);
}

static void drop_entry(struct directory_apply *a, struct annotation *entry,
		       const uint64_t *args unused_arg)
{
	annotation_row_del(a, entry);
}

void annotations_drop_mailbox(struct directory_apply *a, uint64_t mailbox)
{
	if (mailbox != ANNOTATION_SERVER)
		visit_mailbox(a, mailbox, drop_entry, NULL);
}

static bool decides_expiry(struct store_txn *txn, uint64_t mailbox)
{
	struct slice value;

	return annotation_find(txn, mailbox, ANNOTATION_SHARED,
			       SLICE_LIT(EXPIRE_ENTRY), &value) ||
	       annotation_find(txn, mailbox, ANNOTATION_SHARED,
			       SLICE_LIT(EXPIRE_APPROVAL), &value);
}

static bool has_parent_below(struct store_txn *txn, struct slice name,
			     struct slice top)
{
	struct directory_mailbox parent;

	while (names_parent(name, &name) && name.len > top.len)
		if (directory_mailbox_find(txn, name, &parent))
			return true;
	return false;
}

void annotations_protect_children(struct directory_apply *a,
				  const struct directory_mailbox *deleted)
{
	struct annotation never = { .user = ANNOTATION_SHARED,
				    .name = SLICE_LIT(EXPIRE_APPROVAL),
				    .value = SLICE_LIT(EXPIRE_NEVER) };
	struct directory_mailbox child;
	struct directory_walk walk;
	struct buf prefix = { 0 };
	struct buf ids = { 0 };

	if (!level_has(a->counters.feature_level, FEATURE_EXPIRE_APPROVAL) ||
	    !decides_expiry(a->txn, deleted->id))
		return;
	buf_printf(&prefix, "%.*s.", SLICE_FMT(deleted->name));
	directory_mailbox_walk(&walk, a->txn, buf_slice(&prefix), SLICE_NONE);
	while (directory_mailbox_next(&walk, &child))
		if (child.group != 0 && !child.is_collection &&
		    !decides_expiry(a->txn, child.id) &&
		    !has_parent_below(a->txn, child.name, deleted->name))
			buf_add(&ids, &child.id, sizeof(child.id));
	directory_walk_end(&walk);
	for (size_t at = 0; at < ids.len; at += sizeof(never.mailbox)) {
		memcpy(&never.mailbox, ids.data + at, sizeof(never.mailbox));
		annotation_row_put(a, &never);
	}
	buf_fini(&prefix);
	buf_fini(&ids);
}

static void move_entry(struct directory_apply *a, struct annotation *entry,
		       const uint64_t *to)
{
	struct annotation other;

	annotation_row_del(a, entry);
	entry->mailbox = *to;
	if (!annotation_row_find(a->txn, entry, &other))
		annotation_row_put(a, entry);
}

void annotations_move(struct directory_apply *a, uint64_t from, uint64_t to)
{
	visit_mailbox(a, from, move_entry, &to);
	if (shared_seen_is_on(a->txn, to))
		(void)shared_seen_schedule(a, to);
}

/* `args` are the new INBOX and its owner. */
static void keep_on_inbox(struct directory_apply *a, struct annotation *entry,
			  const uint64_t *args)
{
	uint64_t owner = args[1];

	if ((entry->writer != owner && entry->writer != 0) ||
	    annotation_written(a->txn, owner) + annotation_cost(entry) >
		    ANNOTATION_WRITER_BYTES_MAX) {
		move_entry(a, entry, args);
		return;
	}
	entry->mailbox = args[0];
	entry->writer = owner;
	annotation_row_put(a, entry);
}

void annotations_keep_on_inbox(struct directory_apply *a, uint64_t from,
			       uint64_t to, uint64_t owner)
{
	const uint64_t args[] = { to, owner };

	visit_mailbox(a, from, keep_on_inbox, args);
	if (shared_seen_is_on(a->txn, to)) {
		(void)shared_seen_schedule(a, from);
		(void)shared_seen_schedule(a, to);
	}
}

/* The entry of the index row under the cursor. */
static bool entry_of_index(struct directory_walk *walk,
			   struct annotation *entry_r)
{
	struct slice key = walk->cursor.key;
	struct annotation wanted = { 0 };
	uint64_t writer = 0;

	return store_key_take_u64(&key, &writer) &&
	       take_entry_key(key, &wanted) &&
	       annotation_row_find(walk->txn, &wanted, entry_r) &&
	       entry_r->writer == writer;
}

/* Walks the index rows of a writer, which follow the total. */
static void walk_written(struct directory_walk *walk, struct store_txn *txn,
			 uint64_t writer)
{
	struct store_key prefix = directory_number_key(writer);
	struct store_key from = prefix;

	store_key_u8(&from, 0);
	directory_walk_begin(walk, txn, DIRECTORY_TABLE_ANNOTATED,
			     store_key_slice(&prefix), store_key_slice(&from));
}

/* Without its writer, an approval would pass for an administrator's. */
static bool outlives_writer(const struct directory_apply *a,
			    const struct annotation *entry)
{
	return entry->user == ANNOTATION_SHARED &&
	       (!level_has(a->counters.feature_level,
			   FEATURE_EXPIRE_APPROVAL) ||
		!slice_eq(entry->name, SLICE_LIT(EXPIRE_APPROVAL)) ||
		slice_eq(entry->value, SLICE_LIT(EXPIRE_NEVER)));
}

static void drop_written(struct directory_apply *a, uint64_t user,
			 uint64_t most)
{
	struct directory_walk walk;
	struct annotation entry;
	struct buf copy = { 0 };

	for (; most > 0; most--) {
		bool found;

		walk_written(&walk, a->txn, user);
		found = directory_walk_step(&walk) &&
			row_want(a->txn, entry_of_index(&walk, &entry));
		if (found)
			keep_entry(&entry, &copy);
		directory_walk_end(&walk);
		if (!found)
			break;
		entry.writer = 0;
		if (outlives_writer(a, &entry))
			annotation_row_put(a, &entry);
		else
			annotation_row_del(a, &entry);
	}
	buf_fini(&copy);
}

void annotations_drop_user(struct directory_apply *a, uint64_t user)
{
	drop_written(a, user, UINT64_MAX);
}

bool annotations_trim_user(struct directory_apply *a, uint64_t user)
{
	struct directory_walk walk;
	unsigned count = 0;

	walk_written(&walk, a->txn, user);
	while (count <= ANNOTATIONS_OF_STEP && directory_walk_step(&walk))
		count++;
	directory_walk_end(&walk);
	if (count <= ANNOTATIONS_OF_STEP)
		return false;
	drop_written(a, user, ANNOTATIONS_OF_STEP);
	return true;
}

/* ---- verify ---- */

/* Returns the number of the writer's index rows. */
static uint64_t verify_writer(struct store_txn *txn, uint64_t writer,
			      struct findings *findings)
{
	struct directory_walk walk;
	struct annotation entry;
	uint64_t total = 0;
	uint64_t rows = 0;

	walk_written(&walk, txn, writer);
	for (; directory_walk_step(&walk); rows++)
		if (FINDINGS_WANT(findings, entry_of_index(&walk, &entry),
				  "user %" PRIu64
				  ": an indexed annotation does not exist",
				  writer))
			total += annotation_cost(&entry);
	directory_walk_end(&walk);
	(void)FINDINGS_WANT(findings, total == annotation_written(txn, writer),
			    "user %" PRIu64 ": annotations of %" PRIu64
			    " bytes recorded, counted %" PRIu64,
			    writer, annotation_written(txn, writer), total);
	return rows;
}

void annotations_verify(struct store_txn *txn, struct findings *findings)
{
	struct directory_walk walk;
	struct annotation entry;
	uint64_t indexed = 0;
	uint64_t written = 0;

	directory_walk_begin(&walk, txn, DIRECTORY_TABLE_ANNOTATED, SLICE_NONE,
			     SLICE_NONE);
	while (directory_walk_step(&walk)) {
		struct slice key = walk.cursor.key;
		uint64_t writer = 0;

		if (store_key_take_u64(&key, &writer) && key.len == 0)
			indexed += verify_writer(txn, writer, findings);
	}
	directory_walk_end(&walk);
	directory_walk_begin(&walk, txn, DIRECTORY_TABLE_ANNOTATION, SLICE_NONE,
			     SLICE_NONE);
	while (annotation_next(&walk, &entry))
		written += entry.writer != 0;
	directory_walk_end(&walk);
	(void)FINDINGS_WANT(findings, indexed == written,
			    "%" PRIu64 " annotations of users, %" PRIu64
			    " in the index",
			    written, indexed);
}
