/*
 * MOVE_FOLDERS, and what MOVE_USER does otherwise for its moves
 * (folder_move.h).
 *
 * The client's rights were checked before the move began, and the copy may take
 * minutes. So the move keeps a digest of all that the check has read, and fails
 * if that changes. The client's node then checks again.
 */
#include "cluster/directory/members/folder_move.h"

#include "cluster/directory/accounts/legal_hold.h"
#include "cluster/directory/accounts/people.h"
#include "cluster/directory/accounts/roster.h"
#include "cluster/directory/directory_apply.h"
#include "cluster/directory/migration/backends.h"
#include "cluster/directory/migration/migration.h"
#include "cluster/directory/xref.h"

void folder_move_walk_below(struct directory_walk *walk, struct store_txn *txn,
			    struct slice name)
{
	struct buf prefix = { 0 };

	buf_add_slice(&prefix, name);
	buf_add_octet(&prefix, '.');
	directory_mailbox_walk(walk, txn, buf_slice(&prefix), SLICE_NONE);
	buf_fini(&prefix);
}

bool folder_move_top(struct store_txn *txn, struct slice name,
		     struct directory_mailbox *mailbox_r)
{
	struct directory_walk walk;
	bool found;

	if (directory_mailbox_find(txn, name, mailbox_r))
		return true;
	folder_move_walk_below(&walk, txn, name);
	found = directory_mailbox_next(&walk, mailbox_r);
	directory_walk_end(&walk);
	return found;
}

/* ---- what moves ---- */

static void add_to_plan(struct sha256 *plan, struct buf *scratch,
			const struct directory_mailbox *mailbox)
{
	buf_clear(scratch);
	buf_add_slice(scratch, sha256_slice(plan));
	pack_var(scratch, mailbox->id);
	pack_var(scratch, mailbox->group);
	pack_var(scratch, mailbox->root);
	pack_var(scratch, mailbox->state);
	buf_add_slice(scratch, mailbox->acl);
	sha256(buf_slice(scratch), plan);
}

static void add_superior(struct store_txn *txn, struct slice name,
			 struct sha256 *plan, struct buf *scratch)
{
	struct directory_mailbox above;

	while (names_parent(name, &name)) {
		if (directory_mailbox_find(txn, name, &above)) {
			add_to_plan(plan, scratch, &above);
			return;
		}
	}
}

static void add_rosters(struct store_txn *txn, enum roster_kind kind,
			struct slice user, struct buf *out)
{
	struct directory_walk walk;
	struct roster_entry entry;

	roster_walk_user(&walk, txn, kind, user);
	while (roster_next(&walk, &entry))
		pack_bytes(out, entry.name);
	directory_walk_end(&walk);
	pack_bytes(out, SLICE_NONE);
}

/* What gives a user rights, besides the ACLs. */
static struct sha256 digest_of_actor(struct store_txn *txn, struct slice name)
{
	struct directory_account account;
	struct directory_user user;
	struct buf facts = { 0 };
	struct sha256 digest;

	if (name.len > 0 && directory_user_find(txn, name, &user)) {
		directory_account_get(txn, name, &account);
		pack_var(&facts, user.id);
		pack_u8(&facts, user.enabled);
		pack_u8(&facts, account.admin);
		add_rosters(txn, ROSTER_GROUP, name, &facts);
		add_rosters(txn, ROSTER_DOMAIN, name, &facts);
	}
	sha256(buf_slice(&facts), &digest);
	buf_fini(&facts);
	return digest;
}

/* Lists the mailboxes of a RENAME, and returns the digest of its plan. */
static struct sha256 list_folders(struct store_txn *txn,
				  const struct directory_move *move,
				  struct buf *ids)
{
	struct slice from = slice_str(move->user);
	struct directory_mailbox mailbox;
	struct directory_walk walk;
	struct sha256 plan = digest_of_actor(txn, slice_str(move->part.actor));
	struct buf scratch = { 0 };
	bool found;

	add_superior(txn, from, &plan, &scratch);
	add_superior(txn, slice_str(move->part.to), &plan, &scratch);
	found = directory_mailbox_find(txn, from, &mailbox);
	folder_move_walk_below(&walk, txn, from);
	for (; found || directory_mailbox_next(&walk, &mailbox);
	     found = false) {
		add_to_plan(&plan, &scratch, &mailbox);
		buf_add(ids, &mailbox.id, sizeof(mailbox.id));
	}
	directory_walk_end(&walk);
	buf_fini(&scratch);
	return plan;
}

/* Only a sealed one: an intent's runner may still be at work in its group. */
static enum err list_deleted(struct store_txn *txn,
			     const struct directory_move *move, struct buf *ids)
{
	struct directory_intent intent;
	uint64_t id;

	if (!directory_intent_find(txn, move->part.id, &intent) ||
	    !directory_intent_keeps(&intent, 0) || intent.group != move->source)
		return ERR_NOTFOUND;
	while (directory_intent_next_id(&intent, &id))
		buf_add(ids, &id, sizeof(id));
	return intent.step == DIRECTORY_PURGE_WAIT ? ERR_NONE : ERR_INUSE;
}

static bool has_id(const struct buf *ids, uint64_t id)
{
	for (size_t at = 0; at < ids->len; at += sizeof(id))
		if (memcmp(ids->data + at, &id, sizeof(id)) == 0)
			return true;
	return false;
}

/* An undelete or an earlier rename must end in the group where it began. */
static bool awaits_intent(struct store_txn *txn,
			  const struct directory_move *move,
			  const struct buf *ids)
{
	struct intent_search search = { .txn = txn, .other_work = true };
	struct directory_intent intent;
	uint64_t id;

	while (intent_search_next(&search, &intent)) {
		if (intent.group != move->source)
			continue;
		if (intent.kind == DIRECTORY_INTENT_REROOT)
			return true;
		while (intent.kind == DIRECTORY_INTENT_RESTORE &&
		       directory_intent_next_id(&intent, &id))
			if (has_id(ids, id))
				return true;
	}
	return false;
}

enum err folder_move_mailboxes(struct store_txn *txn,
			       const struct directory_move *move,
			       struct buf *ids)
{
	enum err err = ERR_NONE;

	if (move->kind == DIRECTORY_MOVE_OF_DELETED) {
		err = list_deleted(txn, move, ids);
	} else {
		struct sha256 plan = list_folders(txn, move, ids);

		if (!sha256_eq(&plan, &move->part.plan))
			return ERR_NOTFOUND;
		if (directory_tree_is_migrating(
			    txn, names_root(slice_str(move->user))))
			return ERR_INUSE;
	}
	return !err && awaits_intent(txn, move, ids) ? ERR_INUSE : err;
}

static bool touches(const struct directory_move *move, uint64_t root)
{
	return move->user_id == root || move->part.root == root;
}

bool folder_move_touches(struct store_txn *txn, uint64_t root)
{
	struct intent_search search = { .txn = txn, .other_work = true };
	struct directory_intent intent;
	struct directory_move move;

	while (intent_search_next(&search, &intent))
		if (intent.kind == DIRECTORY_INTENT_MOVE &&
		    directory_move_find(txn, intent.id, &move) &&
		    directory_move_is_partial(&move) && touches(&move, root))
			return true;
	return false;
}

/* ---- SWITCH: model step F2 ---- */

static struct directory_rename rename_of(const struct directory_move *move)
{
	return (struct directory_rename){
		.from = slice_str(move->user),
		.to = slice_str(move->part.to),
		.id = move->part.id,
		.privacy = move->part.privacy,
		.parent = move->part.parent,
	};
}

enum err folder_move_switch(struct directory_apply *a,
			    const struct directory_move *move)
{
	const struct directory_rename rename = rename_of(move);
	struct directory_intent intent;
	struct directory_place place;

	if (directory_place_find(a, rename.to, &place) ||
	    place.group != move->target || place.root != move->part.root)
		return ERR_NOTFOUND;
	if (move->kind == DIRECTORY_MOVE_OF_FOLDERS)
		return directory_rename_across(a, &rename) ? ERR_NOTFOUND
							   : ERR_NONE;
	if (!directory_intent_find(a->txn, move->part.id, &intent) ||
	    legal_hold_binds(a->txn, &intent, place.root))
		return ERR_NOTFOUND;
	intent.group = move->target;
	directory_intent_put(a->txn, a->scratch, &intent);
	return ERR_NONE;
}

/* ---- MOVE_FOLDERS: model step F1 ---- */

/* Sets the source. `mailbox_r` is one of those that move. */
static enum err find_source(struct directory_apply *a,
			    const struct directory_move_folders *command,
			    struct directory_move *move, uint64_t *mailbox_r)
{
	struct directory_mailbox top;
	struct directory_intent intent;

	if (command->deleted == 0) {
		if (!folder_move_top(a->txn, command->rename.from, &top))
			return ERR_NOTFOUND;
		move->source = top.group;
		move->user_id = top.root;
		*mailbox_r = top.id;
		return top.group == 0 ? ERR_CANNOT : ERR_NONE;
	}
	if (!directory_intent_find(a->txn, command->deleted, &intent) ||
	    !directory_intent_keeps(&intent, 0))
		return ERR_NOTFOUND;
	move->kind = DIRECTORY_MOVE_OF_DELETED;
	move->part.id = intent.id;
	move->source = intent.group;
	move->user_id = intent.root;
	return ERR_NONE;
}

static enum err find_target(struct directory_apply *a, struct slice to,
			    struct directory_move *move)
{
	struct directory_intent intent;
	struct directory_place place;
	enum err err = directory_place_find(a, to, &place);

	if (err)
		return err;
	if (move->kind == DIRECTORY_MOVE_OF_DELETED &&
	    directory_intent_find(a->txn, move->part.id, &intent) &&
	    legal_hold_binds(a->txn, &intent, place.root))
		return ERR_HELD;
	if (place.fresh || place.group == move->source)
		return ERR_STALE;
	move->target = place.group;
	move->part.root = place.root;
	return ERR_NONE;
}

/* A client that has lost its connection may repeat its command. */
static bool is_repeated(const struct directory_move *move,
			const struct directory_move *other)
{
	return other->kind == move->kind &&
	       other->step == DIRECTORY_MOVE_COPYING &&
	       strcmp(other->part.actor, move->part.actor) == 0 &&
	       other->part.id == move->part.id &&
	       strcmp(other->user, move->user) == 0 &&
	       strcmp(other->part.to, move->part.to) == 0;
}

/* The markers keep two moves apart. This only spares one a rollback. */
static bool is_in_the_way(const struct directory_move *move,
			  const struct directory_move *other)
{
	struct slice mine = slice_str(move->user);
	struct slice theirs = slice_str(other->user);

	if (other->step != DIRECTORY_MOVE_COPYING)
		return touches(other, move->user_id);
	if (!directory_move_is_partial(other))
		return other->user_id == move->user_id &&
		       other->target == move->target;
	return slice_eq(mine, theirs) || names_is_below(mine, theirs) ||
	       names_is_below(theirs, mine);
}

/* Gives `move` the id of the one that it repeats, if any. */
static enum err find_turn(struct directory_apply *a,
			  struct directory_move *move)
{
	struct directory_move *others =
		arena_alloc(a->arena, DIRECTORY_MOVES_MAX * sizeof(*others));
	uint64_t after = 0;
	unsigned count = directory_moves(a->txn, &after, others);
	bool waits = count == DIRECTORY_MOVES_MAX;
	unsigned partial = 0;

	for (unsigned i = 0; i < count; i++) {
		if (is_repeated(move, &others[i])) {
			move->id = others[i].id;
			return ERR_NONE;
		}
		waits |= is_in_the_way(move, &others[i]);
		if (!directory_move_is_partial(&others[i]))
			continue;
		partial++;
		waits |= strcmp(others[i].part.actor, move->part.actor) == 0;
	}
	return waits || partial >= FOLDER_MOVES_MAX ? ERR_MOVED : ERR_NONE;
}

static enum err begin(struct directory_apply *a,
		      const struct directory_move_folders *command,
		      struct directory_move_folders_result *result_r)
{
	const struct directory_rename *rename = &command->rename;
	struct directory_move move = {
		.kind = DIRECTORY_MOVE_OF_FOLDERS,
		.part = { .id = rename->id,
			  .parent = rename->parent,
			  .privacy = rename->privacy },
	};
	struct buf ids = { 0 };
	enum err err;

	if (rename->from.len == 0 || rename->from.len > NAMES_MAILBOX_MAX)
		return ERR_INVALID;
	memcpy(move.user, rename->from.data, rename->from.len);
	memcpy(move.part.to, rename->to.data, rename->to.len);
	if (command->actor.len > 0)
		memcpy(move.part.actor, command->actor.data,
		       command->actor.len);
	err = find_source(a, command, &move, &result_r->mailbox);
	if (!err)
		err = find_target(a, rename->to, &move);
	if (!err)
		err = find_turn(a, &move);
	if (!err && move.kind == DIRECTORY_MOVE_OF_FOLDERS)
		err = directory_rename_across_look(a, rename);
	if (err)
		return err;
	if (move.id == 0) {
		if (move.kind == DIRECTORY_MOVE_OF_FOLDERS)
			move.part.plan = list_folders(a->txn, &move, &ids);
		directory_move_put(a, &move);
	}
	buf_fini(&ids);
	result_r->move = move.id;
	result_r->root = move.part.root;
	return ERR_NONE;
}

void directory_move_folders_fields(struct codec *codec,
				   struct directory_move_folders *command)
{
	if (codec->json) {
		codec_show_text(codec, "name", command->rename.from);
		codec_show_text(codec, "to", command->rename.to);
		codec_show_number(codec, "deleted", command->deleted);
		return;
	}
	codec_bytes(codec, &command->actor, NAMES_USER_MAX);
	codec_var64(codec, &command->deleted);
	directory_rename_fields(codec, &command->rename);
}

enum err directory_apply_move_folders(struct directory_apply *a,
				      struct directory_move_folders *command)
{
	struct directory_move_folders_result result = { 0 };
	enum err err = begin(a, command, &result);

	if (!err)
		directory_move_folders_result_encode(&result,
						     &a->result->payload);
	return err;
}
