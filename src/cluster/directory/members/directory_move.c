/*
 * MOVE_USER and the intent that it keeps (directory_move.h).
 *
 * A move locks no names. SWITCH instead compares the user's mailboxes with
 * those that were copied, so CREATE, DELETE and RENAME never wait for it.
 */
#include "cluster/directory/members/directory_move.h"

#include <stdlib.h>

#include "base/compare.h"
#include "base/mem.h"
#include "cluster/directory/directory_apply.h"
#include "cluster/directory/members/folder_move.h"
#include "cluster/directory/migration/migration.h"
#include "cluster/directory/undo/erasure.h"
#include "cluster/directory/xref.h"

const char *directory_move_reason_text(enum directory_move_reason reason)
{
	switch (reason) {
	case DIRECTORY_MOVE_FINE:
		break;
	case DIRECTORY_MOVE_CANCELLED:
		return "it was cancelled";
	case DIRECTORY_MOVE_NO_USER:
		return "the user was removed, or the folder deleted, renamed "
		       "or changed";
	case DIRECTORY_MOVE_TARGET_FULL:
		return "the target group is full";
	case DIRECTORY_MOVE_UNAVAILABLE:
		return "a group has no majority, the target lacks a full "
		       "replica or a voter, or the body of one of the messages "
		       "cannot be read";
	case DIRECTORY_MOVE_IN_USE:
		return "folders are being created, or a large COPY, a MOVE, a "
		       "rename, an undelete or an import has not finished";
	case DIRECTORY_MOVE_TOO_SLOW:
		return "the last changes could not be copied in time";
	case DIRECTORY_MOVE_TOO_MANY:
		return "the user has too many mailboxes; purge deleted ones";
	case DIRECTORY_MOVE_DIFFERS:
		return "the copy differs from the original; run `murderctl "
		       "verify`";
	}
	return "";
}

/* ---- the command and its result as bytes ---- */

void directory_move_user_fields(struct codec *codec,
				struct directory_move_user *command)
{
	static const char *const actions[] = {
		[DIRECTORY_MOVE_BEGIN] = "begin",
		[DIRECTORY_MOVE_TAKE] = "take",
		[DIRECTORY_MOVE_PROGRESS] = "progress",
		[DIRECTORY_MOVE_SWITCH] = "switch",
		[DIRECTORY_MOVE_ABORT] = "abort",
	};

	command->action =
		codec_enum(codec, command->action, DIRECTORY_MOVE_BEGIN,
			   DIRECTORY_MOVE_ABORT);
	codec_show_word(codec, "action", actions, command->action);
	if (command->action == DIRECTORY_MOVE_BEGIN) {
		user_name_field(shown_as(codec, "name"), &command->name);
		codec_var32(shown_as(codec, "target"), &command->group);
		return;
	}
	codec_var64(shown_as(codec, "intent"), &command->id);
	codec_var32(codec, &command->attempt);
	codec_var64(codec, &command->done);
	codec_var64(codec, &command->total);
	command->reason =
		codec_enum(codec, command->reason, DIRECTORY_MOVE_FINE,
			   DIRECTORY_MOVE_DIFFERS);
	if (command->action == DIRECTORY_MOVE_SWITCH)
		codec_hash(codec, &command->digest);
}

static void move_user_result_fields(struct codec *codec,
				    struct directory_move_user_result *result)
{
	codec_var64(codec, &result->id);
	codec_var32(codec, &result->attempt);
}

COMMAND_RESULT_DEFINE(directory_move_user, move_user_result_fields)

void directory_move_shared_fields(struct codec *codec,
				  struct directory_move_shared *command)
{
	any_name_field(shown_as(codec, "name"), &command->name);
	if (!codec->err &&
	    (names_is_personal(command->name) || !names_is_root(command->name)))
		codec_fail(codec, ERR_INVALID);
	codec_var32(shown_as(codec, "target"), &command->group);
}

/* ---- the intent ---- */

#define INTENT_NUMBERS 6 /* the intent's `id_count` is this plus the kind */

static void part_fields(struct codec *codec, struct directory_move_part *part)
{
	struct slice to = slice_str(part->to);
	struct slice actor = slice_str(part->actor);

	codec_bytes(codec, &to, NAMES_MAILBOX_MAX);
	if (codec_decodes(codec) && !codec->err && to.len > 0)
		memcpy(part->to, to.data, to.len);
	codec_var64(codec, &part->root);
	codec_bytes(codec, &actor, NAMES_USER_MAX);
	if (codec_decodes(codec) && !codec->err && actor.len > 0)
		memcpy(part->actor, actor.data, actor.len);
	codec_var64(codec, &part->id);
	codec_var64(codec, &part->parent);
	codec_u8(codec, &part->privacy);
	codec_hash(codec, &part->plan);
}

/* The fields that an intent has no place for are its `ids`. */
static void numbers_fields(struct codec *codec, struct directory_move *move)
{
	uint64_t reason = move->reason;
	bool shared = move->kind == DIRECTORY_MOVE_OF_SHARED;

	codec_var32(codec, &move->target);
	codec_var32(codec, &move->attempt);
	codec_var64(codec, &move->done);
	codec_var64(codec, &move->total);
	codec_var32(codec, &move->mailboxes);
	codec_var(codec, &reason, DIRECTORY_MOVE_DIFFERS);
	move->reason = (enum directory_move_reason)reason;
	if (shared)
		codec_bool(codec, &shared);
	if (directory_move_is_partial(move))
		part_fields(codec, &move->part);
}

static bool move_of(struct store_txn *txn,
		    const struct directory_intent *intent,
		    struct directory_move *move_r)
{
	struct codec codec = codec_decoder(intent->ids, NULL);
	uint64_t kind = intent->id_count - INTENT_NUMBERS;

	if (intent->kind != DIRECTORY_INTENT_MOVE ||
	    !row_want(txn, intent->name.len <= NAMES_MAILBOX_MAX &&
				   kind <= DIRECTORY_MOVE_OF_DELETED))
		return false;
	*move_r = (struct directory_move){
		.id = intent->id,
		.user_id = intent->root,
		.kind = (enum directory_move_kind)kind,
		.source = intent->group,
		.step = (enum directory_move_step)intent->step,
		.since_ms = intent->since_ms,
	};
	memcpy(move_r->user, intent->name.data, intent->name.len);
	numbers_fields(&codec, move_r);
	return row_end(txn, &codec);
}

bool directory_move_find(struct store_txn *txn, uint64_t id,
			 struct directory_move *move_r)
{
	struct directory_intent intent;

	return directory_intent_find(txn, id, &intent) &&
	       move_of(txn, &intent, move_r);
}

unsigned directory_moves(struct store_txn *txn, uint64_t *after,
			 struct directory_move *moves_r)
{
	struct directory_intent intent;
	struct intent_search search = { .txn = txn,
					.after = *after,
					.other_work = true };
	unsigned count = 0;

	while (count < DIRECTORY_MOVES_MAX &&
	       intent_search_next(&search, &intent)) {
		if (count == 0)
			*after = intent.id - 1;
		count += move_of(txn, &intent, &moves_r[count]);
	}
	if (count == 0)
		*after = search.after;
	return count;
}

uint64_t directory_first_open_move(struct store_txn *txn)
{
	struct intent_search search = { .txn = txn, .other_work = true };
	struct directory_counters counters;
	struct directory_intent intent;

	while (intent_search_next(&search, &intent))
		if (intent.kind == DIRECTORY_INTENT_MOVE)
			return intent.id;
	directory_counters_get(txn, &counters);
	return counters.next_intent;
}

void directory_move_put(struct directory_apply *a, struct directory_move *move)
{
	struct directory_intent intent = { .kind = DIRECTORY_INTENT_MOVE };
	struct buf numbers = { 0 };
	struct codec codec = codec_encoder(&numbers, ROW_MAX);

	if (move->id != 0)
		row_want(a->txn,
			 directory_intent_find(a->txn, move->id, &intent));
	numbers_fields(&codec, move);
	row_want(a->txn, !codec_end(&codec));
	intent.step = (uint8_t)move->step;
	intent.group = move->source;
	intent.root = move->user_id;
	intent.name = slice_str(move->user);
	intent.ids = buf_slice(&numbers);
	intent.id_count = INTENT_NUMBERS + move->kind;
	if (move->id == 0) {
		move->id = directory_new_intent(a, &intent);
	} else {
		directory_intent_put(a->txn, a->scratch, &intent);
		directory_event(a, DIRECTORY_EVENT_INTENT, move->id,
				SLICE_NONE);
	}
	buf_fini(&numbers);
}

/* ---- what moves ---- */

bool directory_move_meets_migration(struct store_txn *txn, struct slice user)
{
	struct buf inbox = { 0 };
	bool found;

	names_add_inbox(user, &inbox);
	found = directory_tree_is_migrating(txn, buf_slice(&inbox));
	buf_fini(&inbox);
	return found;
}

uint32_t directory_home_find(struct store_txn *txn, struct slice name,
			     bool is_shared, uint64_t *root_r)
{
	struct directory_mailbox mailbox;
	struct directory_user user;

	*root_r = 0;
	if (is_shared && directory_tree_first(txn, name, &mailbox)) {
		*root_r = mailbox.root;
		return mailbox.group;
	}
	if (is_shared || !directory_user_find(txn, name, &user))
		return 0;
	*root_r = user.id;
	return user.group;
}

static bool is_shared(const struct directory_move *move)
{
	return move->kind == DIRECTORY_MOVE_OF_SHARED;
}

/* Arrays of uint64_t. */
struct belongings {
	struct buf live;    /* mailboxes */
	struct buf deleted; /* mailboxes that can be undeleted */
	struct buf intents; /* of those */
};

static void belongings_fini(struct belongings *b)
{
	buf_fini(&b->live);
	buf_fini(&b->deleted);
	buf_fini(&b->intents);
}

static uint64_t id_at(const struct buf *ids, size_t offset)
{
	uint64_t id;

	memcpy(&id, ids->data + offset, sizeof(id));
	return id;
}

static void find_live(struct store_txn *txn, const struct directory_move *move,
		      struct buf *ids)
{
	struct directory_mailbox mailbox;
	struct directory_walk walk;
	struct buf name = { 0 };

	if (is_shared(move))
		buf_add_str(&name, move->user);
	else
		names_add_inbox(slice_str(move->user), &name);
	if (directory_mailbox_find(txn, buf_slice(&name), &mailbox) &&
	    mailbox.group == move->source)
		buf_add(ids, &mailbox.id, sizeof(mailbox.id));
	buf_add_octet(&name, '.');
	directory_mailbox_walk(&walk, txn, buf_slice(&name), SLICE_NONE);
	while (directory_mailbox_next(&walk, &mailbox))
		if (mailbox.group == move->source)
			buf_add(ids, &mailbox.id, sizeof(mailbox.id));
	directory_walk_end(&walk);
	buf_fini(&name);
}

/* Others are purged where they are. */
static bool is_kept(const struct directory_intent *intent,
		    const struct directory_move *move)
{
	if (intent->kind != DIRECTORY_INTENT_PURGE ||
	    intent->step == DIRECTORY_PURGE_BEGUN ||
	    intent->not_before_ms == 0 ||
	    (intent->root != 0 && intent->root != move->user_id))
		return false;
	if (!is_shared(move))
		return names_is_owner(intent->name, slice_str(move->user));
	return intent->root != 0 ||
	       slice_eq(names_root(intent->name), slice_str(move->user));
}

static enum err find_belongings(struct store_txn *txn,
				const struct directory_move *move,
				struct belongings *b)
{
	struct slice name = slice_str(move->user);
	struct directory_intent intent;
	struct intent_search search = { .txn = txn,
					.all = is_shared(move),
					.other_work = true,
					.owner = name };
	enum err err = ERR_NONE;
	uint64_t id;

	if (directory_move_is_partial(move))
		return folder_move_mailboxes(txn, move, &b->live);
	if (directory_home_find(txn, name, is_shared(move), &id) !=
		    move->source ||
	    id != move->user_id)
		return ERR_NOTFOUND;
	if (is_shared(move) ? directory_tree_is_migrating(txn, name)
			    : directory_move_meets_migration(txn, name))
		return ERR_INUSE;
	if (folder_move_touches(txn, move->user_id))
		return ERR_INUSE;
	find_live(txn, move, &b->live);
	while (!err && intent_search_next(&search, &intent)) {
		if (intent.group != move->source)
			continue;
		if (intent.kind == DIRECTORY_INTENT_REROOT ||
		    intent.kind == DIRECTORY_INTENT_RESTORE ||
		    (intent.kind == DIRECTORY_INTENT_LEGAL_HOLD &&
		     intent.root == move->user_id))
			err = ERR_INUSE;
		if (!is_kept(&intent, move))
			continue;
		buf_add(&b->intents, &intent.id, sizeof(intent.id));
		while (directory_intent_next_id(&intent, &id))
			buf_add(&b->deleted, &id, sizeof(id));
	}
	return err;
}

static void make_set(const struct belongings *b, struct directory_move_set *set)
{
	struct buf packed = { 0 };

	mem_free(set->ids);
	set->ids = mem_alloc(b->live.len + b->deleted.len + sizeof(uint64_t));
	set->count = 0;
	for (size_t at = 0; at < b->live.len; at += sizeof(uint64_t))
		set->ids[set->count++] = id_at(&b->live, at);
	for (size_t at = 0; at < b->deleted.len; at += sizeof(uint64_t))
		set->ids[set->count++] = id_at(&b->deleted, at);
	qsort(set->ids, set->count, sizeof(*set->ids), compare_u64);
	pack_u64(&packed, set->count);
	for (size_t i = 0; i < set->count; i++)
		pack_u64(&packed, set->ids[i]);
	sha256(buf_slice(&packed), &set->digest);
	buf_fini(&packed);
}

enum err directory_move_set_find(struct store_txn *txn,
				 const struct directory_move *move,
				 struct directory_move_set *set)
{
	struct belongings b = { 0 };
	enum err err = find_belongings(txn, move, &b);

	if (!err)
		make_set(&b, set);
	belongings_fini(&b);
	return err;
}

/* ---- apply ---- */

static enum err begin(struct directory_apply *a, struct slice name,
		      enum directory_move_kind kind, uint32_t target,
		      struct directory_move *move_r)
{
	bool shared = kind == DIRECTORY_MOVE_OF_SHARED;
	struct directory_move others[DIRECTORY_MOVES_MAX];
	struct directory_group group;
	uint64_t after = 0;
	unsigned count = directory_moves(a->txn, &after, others);
	uint64_t root;
	uint32_t source = directory_home_find(a->txn, name, shared, &root);

	if (root == 0 || target == 0 ||
	    !directory_group_find(a->txn, target, &group))
		return ERR_NOTFOUND;
	if (erasure_find(a->txn, root, NULL))
		return ERR_INUSE;
	/* A shared tree can be renamed while it moves. */
	for (unsigned i = 0; i < count; i++)
		if (others[i].kind == kind &&
		    (slice_eq(slice_str(others[i].user), name) ||
		     (shared && others[i].user_id == root)))
			return ERR_INUSE;
	if (source == target)
		return ERR_EXISTS;
	if (count == DIRECTORY_MOVES_MAX)
		return ERR_LIMIT;
	*move_r = (struct directory_move){
		.user_id = root,
		.kind = kind,
		.source = source,
		.target = target,
	};
	memcpy(move_r->user, name.data, name.len);
	return ERR_NONE;
}

static void switch_write(struct directory_apply *a,
			 const struct directory_move *move,
			 const struct belongings *b)
{
	struct directory_mailbox mailbox;
	struct directory_intent intent;
	struct directory_user user;

	for (size_t at = 0; at < b->live.len; at += sizeof(uint64_t)) {
		if (!directory_mailbox_find_id(a->txn, id_at(&b->live, at),
					       &mailbox))
			continue;
		directory_keep_mailbox(a, &mailbox);
		mailbox.group = move->target;
		mailbox.changed_index = a->at->index;
		directory_mailbox_put(a->txn, a->scratch, &mailbox);
		directory_mailbox_changed(a, mailbox.name, mailbox.id);
	}
	for (size_t at = 0; at < b->intents.len; at += sizeof(uint64_t)) {
		if (!directory_intent_find(a->txn, id_at(&b->intents, at),
					   &intent))
			continue;
		intent.group = move->target;
		directory_intent_put(a->txn, a->scratch, &intent);
	}
	if (!is_shared(move) &&
	    directory_take_user(a, slice_str(move->user), &user)) {
		user.group = move->target;
		directory_user_put(a->txn, a->scratch, &user);
		directory_event(a, DIRECTORY_EVENT_USER, user.id, user.name);
	}
	directory_homes_add(a, move->source, -1);
	directory_homes_add(a, move->target, 1);
}

/* Model step U5. */
static enum err switch_user(struct directory_apply *a,
			    const struct directory_move_user *command,
			    struct directory_move *move)
{
	struct directory_move_set set = { 0 };
	struct belongings b = { 0 };
	enum err err = find_belongings(a->txn, move, &b);

	make_set(&b, &set);
	if (err || !sha256_eq(&set.digest, &command->digest))
		err = ERR_INUSE;
	else if (directory_move_is_partial(move))
		err = folder_move_switch(a, move);
	else
		switch_write(a, move, &b);
	if (!err) {
		move->step = DIRECTORY_MOVE_SWITCHED;
		move->mailboxes = (uint32_t)set.count;
	}
	mem_free(set.ids);
	belongings_fini(&b);
	return err;
}

/* Changes `move` in memory; only a SWITCH that succeeds writes other rows. */
static enum err carry_on(struct directory_apply *a,
			 const struct directory_move_user *command,
			 struct directory_move *move)
{
	bool any = command->action == DIRECTORY_MOVE_ABORT && !command->attempt;

	if (!directory_move_find(a->txn, command->id, move) ||
	    move->step != DIRECTORY_MOVE_COPYING)
		return ERR_STALE;
	if (command->action == DIRECTORY_MOVE_TAKE) { /* model step U1 */
		move->attempt++;
		return ERR_NONE;
	}
	if (!any && command->attempt != move->attempt)
		return ERR_STALE;
	move->reason = command->reason;
	if (command->action == DIRECTORY_MOVE_ABORT) { /* model step U8 */
		move->step = DIRECTORY_MOVE_ABORTED;
		return ERR_NONE;
	}
	move->done = command->done;
	move->total = command->total;
	if (command->action == DIRECTORY_MOVE_SWITCH)
		return switch_user(a, command, move);
	return ERR_NONE;
}

static void conclude(struct directory_apply *a, struct directory_move *move)
{
	directory_move_put(a, move);
	directory_move_user_result_encode(
		&(struct directory_move_user_result){ move->id, move->attempt },
		&a->result->payload);
}

enum err directory_apply_move_user(struct directory_apply *a,
				   struct directory_move_user *command)
{
	struct directory_move move;
	enum err err;

	if (command->action == DIRECTORY_MOVE_BEGIN)
		err = begin(a, command->name, DIRECTORY_MOVE_OF_USER,
			    command->group, &move);
	else
		err = carry_on(a, command, &move);
	if (!err)
		conclude(a, &move);
	return err;
}

enum err directory_apply_move_shared(struct directory_apply *a,
				     struct directory_move_shared *command)
{
	struct directory_move move;
	enum err err = begin(a, command->name, DIRECTORY_MOVE_OF_SHARED,
			     command->group, &move);

	if (!err)
		conclude(a, &move);
	return err;
}
