/*
 * The table of old copies, and its command. The rows:
 *
 *   'C', root                     the record
 *   'M', root, part               its marks
 *   'I', inbox id, root           nothing
 *   'T', hash of backend and top  the root that was switched last
 *   'D', hash of backend          the log index of its last removal
 */
#include "cluster/directory/migration/old_copy.h"

#include <stdlib.h>

#include "base/pack.h"
#include "cluster/directory/migration/backend_row.h"
#include "cluster/directory/migration/migration_row.h"
#include "cluster/directory/migration/way_back.h"
#include "cluster/directory/undo/undo_apply.h"

#define TABLE DIRECTORY_TABLE_OLD_COPY

/* ---- rows ---- */

static struct store_key number_key(uint8_t kind, uint64_t number)
{
	struct store_key key;

	store_key_init(&key);
	store_key_u8(&key, kind);
	store_key_u64(&key, number);
	return key;
}

static struct store_key pair_key(uint8_t kind, uint64_t first, uint64_t second)
{
	struct store_key key = number_key(kind, first);

	store_key_u64(&key, second);
	return key;
}

/* The two names may be too long for a key. */
static struct store_key name_key(uint8_t kind, struct slice backend,
				 struct slice top)
{
	struct buf names = { 0 };
	struct store_key key;
	struct sha256 hash;

	buf_add_slice(&names, backend);
	buf_add_octet(&names, 0);
	buf_add_slice(&names, top);
	for (size_t i = 0;
	     i < (names_is_personal(top) ? names.len : backend.len); i++)
		if (names.data[i] >= 'A' && names.data[i] <= 'Z')
			names.data[i] += 'a' - 'A';
	sha256(buf_slice(&names), &hash);
	buf_fini(&names);
	store_key_init(&key);
	store_key_u8(&key, kind);
	store_key_raw(&key, sha256_slice(&hash));
	return key;
}

/* 0: there is no such row. */
static uint64_t number_get(struct store_txn *txn, struct store_key key)
{
	return row_number(txn, TABLE, store_key_slice(&key));
}

static void number_put(struct directory_apply *a, struct store_key key,
		       uint64_t number)
{
	row_put_number(a->txn, a->scratch, TABLE, store_key_slice(&key),
		       number);
}

static void row_delete(struct directory_apply *a, struct store_key key)
{
	store_del(a->txn, TABLE, store_key_slice(&key));
}

static void source_fields(struct codec *codec, struct old_copy *copy)
{
	codec_bytes(codec, &copy->top, NAMES_MAILBOX_MAX);
	codec_fail(codec, names_check_foreign(copy->top));
	directory_backend_name_field(codec, &copy->backend);
	codec_bytes(codec, &copy->address, DIRECTORY_ADDRESS_MAX);
	codec_bytes(codec, &copy->login, DIRECTORY_BACKEND_USER_MAX);
	codec_u64(codec, &copy->inbox_id);
	codec_bool(codec, &copy->located);
	codec_bool(codec, &copy->all_domains);
}

static void record_fields(struct codec *codec, struct old_copy *copy)
{
	source_fields(codec, copy);
	codec_var32(codec, &copy->parts);
	codec_var64(codec, &copy->switched);
	codec_var64(codec, &copy->mailbox);
}

static bool record_find(struct store_txn *txn, uint64_t root,
			struct old_copy *copy_r)
{
	struct store_key key = number_key('C', root);

	*copy_r = (struct old_copy){ .root = root };
	return ROW_GET(txn, TABLE, store_key_slice(&key), record_fields,
		       copy_r);
}

/* Its slices may be the transaction's. */
static void record_put(struct directory_apply *a, struct old_copy copy)
{
	struct store_key top = name_key('T', copy.backend, copy.top);
	struct store_key inbox = pair_key('I', copy.inbox_id, copy.root);
	struct store_key key = number_key('C', copy.root);

	ROW_PUT(a->txn, a->scratch, TABLE, store_key_slice(&key), record_fields,
		copy);
	if (copy.inbox_id != 0)
		store_put(a->txn, TABLE, store_key_slice(&inbox), ROW_VERSION,
			  SLICE_NONE);
	if (copy.switched != 0)
		number_put(a, top, copy.root);
}

/* ---- reading ---- */

static bool has_backend(struct store_txn *txn, const struct old_copy *copy)
{
	struct directory_backend backend;

	return directory_backend_find(txn, copy->backend, &backend) &&
	       (slice_eq(backend.imap, copy->address) ||
		copy->switched > number_get(txn, name_key('D', copy->backend,
							  SLICE_NONE)));
}

bool old_copy_is_current(struct store_txn *txn, const struct old_copy *copy)
{
	struct directory_backend home;
	struct directory_user user;

	if (copy->switched == 0 || !has_backend(txn, copy) ||
	    number_get(txn, name_key('T', copy->backend, copy->top)) !=
		    copy->root)
		return false;
	if (!names_is_personal(copy->top))
		return way_back_state_of(txn, copy->root) != WAY_BACK_AWAY;
	return undo_user_find(txn, copy->root, &user) &&
	       directory_user_home(txn, user.name, &home) ==
		       DIRECTORY_HOME_LOCAL;
}

bool old_copy_was_switched(struct store_txn *txn, uint64_t root)
{
	struct old_copy copy;

	return record_find(txn, root, &copy) && copy.switched != 0;
}

bool old_copy_find(struct store_txn *txn, uint64_t root,
		   struct old_copy *copy_r)
{
	return record_find(txn, root, copy_r) &&
	       old_copy_is_current(txn, copy_r);
}

/* The root may have migrated again, from elsewhere. */
static bool find_at(struct store_txn *txn, struct slice backend,
		    struct slice top, struct old_copy *copy_r)
{
	return old_copy_find(txn, number_get(txn, name_key('T', backend, top)),
			     copy_r) &&
	       slice_eq_nocase(copy_r->backend, backend) &&
	       slice_eq_nocase(copy_r->top, top);
}

bool old_copy_find_top(struct store_txn *txn, struct slice backend,
		       struct slice top, struct old_copy *copy_r)
{
	struct directory_backend one;
	struct directory_walk walk;
	bool found = false;

	if (backend.len > 0)
		return find_at(txn, backend, top, copy_r);
	directory_backend_walk(&walk, txn);
	while (!found && directory_backend_next(&walk, &one))
		found = find_at(txn, one.name, top, copy_r);
	directory_walk_end(&walk);
	return found;
}

void old_copy_walk(struct directory_walk *walk, struct store_txn *txn)
{
	directory_walk_begin(walk, txn, TABLE, SLICE_LIT("C"), SLICE_LIT("C"));
}

void old_copy_walk_after(struct directory_walk *walk, struct store_txn *txn,
			 uint64_t root)
{
	struct store_key from = number_key('C', root + 1);

	directory_walk_begin(walk, txn, TABLE, SLICE_LIT("C"),
			     store_key_slice(&from));
}

void old_copy_walk_inbox(struct directory_walk *walk, struct store_txn *txn,
			 uint64_t inbox_id)
{
	struct store_key key = number_key('I', inbox_id);

	directory_walk_begin(walk, txn, TABLE, store_key_slice(&key),
			     store_key_slice(&key));
}

bool old_copy_next(struct directory_walk *walk, struct old_copy *copy_r)
{
	struct slice rest;
	uint64_t root;

	if (!directory_walk_step(walk))
		return false;
	rest = slice_from(walk->cursor.key, walk->prefix.len);
	return row_want(walk->txn,
			store_key_take_u64(&rest, &root) &&
				record_find(walk->txn, root, copy_r));
}

bool old_copy_find_twin(struct store_txn *txn, uint64_t inbox_id, uint64_t root,
			struct old_copy *twin_r)
{
	struct directory_walk walk;
	bool found = false;

	old_copy_walk_inbox(&walk, txn, inbox_id);
	while (!found && old_copy_next(&walk, twin_r))
		found = twin_r->root != root &&
			(old_copy_is_current(txn, twin_r) ||
			 (twin_r->switched == 0 && twin_r->parts > 0 &&
			  directory_tree_is_held(txn, twin_r->top)));
	directory_walk_end(&walk);
	return found;
}

struct slice old_copy_part(struct store_txn *txn, uint64_t root, uint32_t part)
{
	struct store_key key = pair_key('M', root, part);
	struct store_value value;

	return store_get(txn, TABLE, store_key_slice(&key), &value)
		       ? value.fields
		       : SLICE_NONE;
}

static int order_marks(const void *left, const void *right)
{
	return memcmp(left, right, OLD_COPY_MARK_BYTES);
}

void old_copy_read_marks(struct store_txn *txn, const struct old_copy *copy,
			 struct buf *marks)
{
	buf_clear(marks);
	for (uint32_t part = 0; part < copy->parts; part++)
		buf_add_slice(marks, old_copy_part(txn, copy->root, part));
	if (marks->len > 0)
		qsort(marks->data, marks->len / OLD_COPY_MARK_BYTES,
		      OLD_COPY_MARK_BYTES, order_marks);
}

/* ---- adding ranges ---- */

struct range {
	uint64_t key;
	uint32_t first;
	uint32_t last;
};

static struct range take_range(struct unpack *in)
{
	struct range range;

	range.key = unpack_u64(in);
	range.first = unpack_u32(in);
	range.last = unpack_u32(in);
	return range;
}

static void put_range(struct buf *out, struct range range)
{
	pack_u64(out, range.key);
	pack_u32(out, range.first);
	pack_u32(out, range.last);
}

/* Copies `part` to `out`. True: a range there has been widened by `added`. */
static bool widen(struct slice part, struct range added, struct buf *out)
{
	struct unpack in = unpack_of(part);
	bool widened = false;

	buf_clear(out);
	while (in.rest.len >= OLD_COPY_MARK_BYTES) {
		struct range range = take_range(&in);

		if (range.key == added.key &&
		    added.first <= (uint64_t)range.last + 1 &&
		    range.first <= (uint64_t)added.last + 1) {
			if (added.first < range.first)
				range.first = added.first;
			if (added.last > range.last)
				range.last = added.last;
			widened = true;
		}
		put_range(out, range);
	}
	return widened;
}

static void add_range(struct directory_apply *a, struct old_copy *copy,
		      struct range added)
{
	struct buf marks = { 0 };
	struct store_key key;
	bool widened = false;
	uint32_t parts = 0;

	while (!widened && parts < copy->parts)
		widened = widen(old_copy_part(a->txn, copy->root, parts++),
				added, &marks);
	if (!widened && (parts == 0 || marks.len >= OLD_COPY_PART_BYTES)) {
		buf_clear(&marks);
		copy->parts = ++parts;
	}
	if (!widened)
		put_range(&marks, added);
	key = pair_key('M', copy->root, parts - 1);
	store_put(a->txn, TABLE, store_key_slice(&key), ROW_VERSION,
		  buf_slice(&marks));
	buf_fini(&marks);
}

static enum err add_ranges(struct directory_apply *a,
			   const struct directory_old_copy_put *command)
{
	struct unpack in = unpack_of(command->marks);
	struct old_copy copy;
	uint32_t parts;

	if (!record_find(a->txn, command->copy.root, &copy))
		return ERR_NOTFOUND;
	while (in.rest.len > 0)
		add_range(a, &copy, take_range(&in));
	/* The writes have ended the life of its slices. */
	parts = copy.parts;
	if (record_find(a->txn, copy.root, &copy) && copy.parts != parts) {
		copy.parts = parts;
		record_put(a, copy);
	}
	return ERR_NONE;
}

/* ---- OLD_COPY_PUT ---- */

void directory_old_copy_put_fields(struct codec *codec,
				   struct directory_old_copy_put *command)
{
	source_fields(codec, &command->copy);
	codec_var64(codec, &command->token);
	codec_bytes(codec, &command->user, NAMES_USER_MAX);
	codec_bool(codec, &command->unique);
	codec_var32(codec, &command->part);
	codec_bytes(codec, &command->marks, OLD_COPY_PART_BYTES);
	if (command->marks.len % OLD_COPY_MARK_BYTES != 0)
		codec_fail(codec, ERR_INVALID);
	codec_added_flag(codec, &command->adds);
	if (command->adds)
		codec_var64(codec, &command->copy.root);
	codec_show_text(codec, "top", command->copy.top);
	codec_show_text(codec, "backend", command->copy.backend);
	codec_show_number(codec, "part", command->part);
	if (command->adds)
		codec_show_number(codec, "adds_to", command->copy.root);
}

/* Sets `copy.root`, which stays 0 for a shared tree that has no record. */
static enum err find_root(struct directory_apply *a,
			  struct directory_old_copy_put *command)
{
	struct old_copy *copy = &command->copy;
	struct directory_migration migration = { 0 };
	struct directory_user user;
	enum err err = ERR_NONE;

	if (command->token != 0) {
		err = directory_migration_take(a, copy->top, command->token,
					       &migration);
		copy->root = migration.root;
	} else if (!names_is_personal(copy->top)) {
		copy->root = number_get(
			a->txn, name_key('T', copy->backend, copy->top));
	} else if (directory_user_find(a->txn, command->user, &user)) {
		copy->root = user.id;
	} else {
		err = ERR_NOTFOUND;
	}
	return err;
}

static enum err put(struct directory_apply *a,
		    const struct directory_old_copy_put *command)
{
	struct old_copy copy = command->copy;
	struct old_copy old;
	struct store_key key;

	if (command->unique &&
	    old_copy_find_twin(a->txn, copy.inbox_id, copy.root, &old))
		return ERR_EXISTS;
	(void)record_find(a->txn, copy.root, &old);
	if (command->part != 0 && command->part != old.parts)
		return ERR_STALE;
	row_delete(a, pair_key('I', old.inbox_id, old.root));
	for (uint32_t part = command->part; part < old.parts; part++)
		row_delete(a, pair_key('M', old.root, part));
	if (copy.root == 0)
		copy.root = directory_new_id(a);
	copy.parts = command->part;
	if (command->marks.len > 0) {
		key = pair_key('M', copy.root, copy.parts++);
		store_put(a->txn, TABLE, store_key_slice(&key), ROW_VERSION,
			  command->marks);
	}
	if (command->token == 0)
		copy.switched = a->at->index;
	if (command->token == 0 && names_is_personal(copy.top))
		undo_note_name(a, copy.root, command->user);
	record_put(a, copy);
	return ERR_NONE;
}

enum err directory_apply_old_copy_put(struct directory_apply *a,
				      struct directory_old_copy_put *command)
{
	enum err err;

	if (command->adds)
		return add_ranges(a, command);
	err = find_root(a, command);
	return err ? err : put(a, command);
}

/* ---- parts of other commands ---- */

void old_copy_switch(struct directory_apply *a,
		     const struct directory_migration *migration,
		     uint64_t mailbox)
{
	struct buf owner = { 0 };
	struct old_copy copy;

	if (!record_find(a->txn, migration->root, &copy) || copy.parts == 0)
		return;
	copy.switched = a->at->index;
	copy.mailbox = mailbox;
	record_put(a, copy);
	if (names_add_owner(migration->top, &owner))
		undo_note_name(a, migration->root, buf_slice(&owner));
	buf_fini(&owner);
}

void old_copies_retire(struct directory_apply *a, struct slice backend)
{
	if (store_count(a->txn, TABLE) > 0)
		number_put(a, name_key('D', backend, SLICE_NONE), a->at->index);
}

void old_copies_verify(struct store_txn *txn, struct findings *findings)
{
	struct directory_walk walk;
	struct old_copy copy;

	old_copy_walk(&walk, txn);
	while (old_copy_next(&walk, &copy)) {
		uint32_t parts = 0;

		while (old_copy_part(txn, copy.root, parts).len > 0)
			parts++;
		FINDINGS_WANT(findings, parts == copy.parts,
			      "old copy of %.*s: it has %u of %u parts",
			      SLICE_FMT(copy.top), parts, copy.parts);
	}
	directory_walk_end(&walk);
}
