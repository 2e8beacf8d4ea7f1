/*
 * MIGRATION_BEGIN, _STAGE, _HOLD and _ABORT: all of a migration but its switch.
 */
#include "cluster/directory/migration/backend_row.h"
#include "cluster/directory/migration/migration_row.h"
#include "raft/apply/slots.h"

/* ---- what the commands share ---- */

static bool take_any(struct directory_apply *a, struct slice top,
		     struct directory_migration *migration_r)
{
	if (!directory_migration_find(a->txn, top, migration_r))
		return false;
	migration_r->from = arena_slice(a->arena, migration_r->from);
	return true;
}

enum err directory_migration_take(struct directory_apply *a, struct slice top,
				  uint64_t token,
				  struct directory_migration *migration_r)
{
	if (!take_any(a, top, migration_r))
		return ERR_NOTFOUND;
	return token == migration_r->token ? ERR_NONE : ERR_DENIED;
}

struct directory_staged *
directory_migration_take_staged(struct directory_apply *a,
				const struct directory_migration *migration)
{
	struct directory_staged *all =
		arena_zalloc(a->arena, migration->staged + 1, sizeof(*all));
	struct directory_walk walk;

	directory_staged_walk(&walk, a->txn, migration->id);
	for (uint32_t i = 0; i < migration->staged; i++) {
		if (!row_want(a->txn, directory_staged_next(&walk, &all[i])))
			break;
		all[i].name = arena_slice(a->arena, all[i].name);
		all[i].acl = arena_slice(a->arena, all[i].acl);
	}
	directory_walk_end(&walk);
	return all;
}

bool directory_migration_holds(const struct directory_apply *a,
			       const struct directory_migration *migration,
			       uint64_t hold)
{
	return migration->state == DIRECTORY_MIGRATION_HELD &&
	       migration->hold == hold &&
	       a->command->proposed_at_ms < migration->held_until_ms;
}

void directory_migration_answer(struct directory_apply *a,
				const struct directory_migration *migration,
				struct directory_migration_result *result)
{
	result->token = migration->token;
	result->group = migration->group;
	result->root = migration->root;
	result->user = names_is_personal(migration->top) ? migration->root : 0;
	result->migration = migration->id;
	buf_clear(&a->result->payload); /* adding a user has written one */
	directory_migration_result_encode(result, &a->result->payload);
}

static void announce(struct directory_apply *a,
		     const struct directory_migration *migration)
{
	struct buf owner = { 0 };

	directory_event(a, DIRECTORY_EVENT_MIGRATION, migration->id,
			migration->top);
	if (migration->kind == DIRECTORY_MIGRATION_TREE &&
	    names_add_owner(migration->top, &owner))
		directory_event(a, DIRECTORY_EVENT_USER, migration->root,
				buf_slice(&owner));
	buf_fini(&owner);
}

static void release(struct directory_migration *migration)
{
	migration->state = DIRECTORY_MIGRATION_COPYING;
	migration->hold = 0;
	migration->hold_ms = 0;
	migration->held_until_ms = 0;
}

/* Intents that are due at once, for the mailboxes among these names. */
static void purge_staged(struct directory_apply *a,
			 const struct directory_migration *migration,
			 const struct directory_staged *staged, uint32_t count)
{
	struct directory_intent intent = {
		.kind = DIRECTORY_INTENT_PURGE,
		.group = migration->group,
		.name = migration->top,
	};
	struct buf ids = { 0 };

	for (uint32_t i = 0; i < count; i++) {
		if (staged[i].id != 0) {
			pack_var(&ids, staged[i].id);
			intent.id_count++;
		}
		if (intent.id_count == 0 ||
		    (intent.id_count < DIRECTORY_INTENT_IDS_MAX &&
		     i + 1 < count))
			continue;
		intent.ids = buf_slice(&ids);
		(void)directory_new_intent(a, &intent);
		intent.id_count = 0;
		buf_clear(&ids);
	}
	buf_fini(&ids);
}

void directory_migration_end(struct directory_apply *a,
			     const struct directory_migration *migration,
			     bool purge)
{
	struct directory_staged *all =
		directory_migration_take_staged(a, migration);
	struct store_key key = directory_name_key(migration->top);

	for (uint32_t i = 0; i < migration->staged; i++)
		directory_staged_del(a, migration->id, all[i].name);
	if (purge)
		purge_staged(a, migration, all, migration->staged);
	store_del(a->txn, DIRECTORY_TABLE_MIGRATION, store_key_slice(&key));
	announce(a, migration);
}

/* The first migration of a mailbox below `root`, in the arena. */
static bool take_below(struct directory_apply *a, struct slice root,
		       struct directory_migration *migration_r)
{
	struct directory_walk walk;
	struct buf after = { 0 };
	bool found = false;

	buf_add_slice(&after, root);
	buf_add_octet(&after, '.');
	directory_migration_walk(&walk, a->txn, buf_slice(&after));
	while (!found && directory_migration_next(&walk, migration_r) &&
	       slice_has_prefix(migration_r->top, buf_slice(&after)))
		found = directory_is_below(a->txn, migration_r->top, root);
	if (found)
		migration_r->top = arena_slice(a->arena, migration_r->top);
	directory_walk_end(&walk);
	buf_fini(&after);
	return found;
}

void directory_migrations_drop(struct directory_apply *a, struct slice user)
{
	struct directory_migration migration;
	struct buf inbox = { 0 };

	names_add_inbox(user, &inbox);
	while (take_any(a, buf_slice(&inbox), &migration) ||
	       take_below(a, buf_slice(&inbox), &migration))
		directory_migration_end(a, &migration, true);
	directory_tree_mark_migrated(a, buf_slice(&inbox), false);
	buf_fini(&inbox);
}

/* ---- BEGIN ---- */

/*
 * Each place_ function finds the group and the root of the new migration, or
 * refuses. Only place_user writes, and nothing is refused after it.
 */

static enum err place_folder(struct directory_apply *a,
			     struct directory_migration *now)
{
	struct directory_migration tree;
	struct directory_mailbox mailbox;

	if (!directory_mailbox_find(a->txn, now->top, &mailbox) ||
	    !directory_is_live(&mailbox))
		return ERR_NOTFOUND;
	now->group = mailbox.group;
	now->root = mailbox.root;
	now->folder = mailbox.id;
	if (mailbox.state == DIRECTORY_MOVING ||
	    (directory_migration_find(a->txn, names_root(now->top), &tree) &&
	     tree.kind == DIRECTORY_MIGRATION_TREE))
		return ERR_INUSE;
	return ERR_NONE;
}

static enum err place_shared(struct directory_apply *a,
			     const struct directory_migration *old,
			     struct directory_migration *now)
{
	struct directory_mailbox first;

	if (directory_tree_first(a->txn, now->top, &first) && first.group != 0)
		return ERR_EXISTS;
	now->group = old->id ? old->group : directory_group_for_home(a->txn);
	if (now->group == 0)
		return ERR_UNAVAILABLE;
	now->root = old->id ? old->root : directory_new_id(a);
	return ERR_NONE;
}

/* A user who is not known to live elsewhere is assigned to the backend. */
static enum err place_user(struct directory_apply *a, struct slice name,
			   struct directory_migration *now)
{
	const struct directory_user_add login = { .name = name,
						  .enabled = true };
	struct directory_backend backend;
	struct directory_account account;
	struct directory_place place;
	enum directory_home home = directory_user_home(a->txn, name, &backend);
	bool assign = home == DIRECTORY_HOME_NONE ||
		      home == DIRECTORY_HOME_DEFAULT ||
		      home == DIRECTORY_HOME_LOCAL;
	enum err err = directory_place_find(a, now->top, &place);

	if (err != ERR_NONE && err != ERR_NONEXISTENT_PARENT)
		return err;
	if (home == DIRECTORY_HOME_LOCAL && place.user.mailboxes > 0)
		return ERR_EXISTS;
	if (assign && now->from.len == 0)
		return ERR_NOTFOUND;
	if (err == ERR_NONEXISTENT_PARENT)
		err = directory_login_insert(a, &login);
	if (err != ERR_NONE)
		return err;
	row_want(a->txn, directory_take_user(a, name, &place.user));
	now->group = place.user.group;
	now->root = place.user.id;
	if (assign) {
		directory_account_get(a->txn, name, &account);
		account.backend = now->from;
		directory_account_row_put(a->txn, a->scratch, &account);
	}
	return ERR_NONE;
}

static enum err begin_place(struct directory_apply *a,
			    const struct directory_migration *old,
			    struct directory_migration *now)
{
	struct directory_backend backend = { 0 };
	struct buf owner = { 0 };
	enum err err;

	if (old->id != 0 && old->kind != now->kind)
		return ERR_INUSE;
	if (now->from.len > 0 &&
	    !directory_backend_find(a->txn, now->from, &backend))
		return ERR_NOTFOUND;
	now->from = arena_slice(a->arena, backend.name);
	if (now->kind == DIRECTORY_MIGRATION_FOLDER)
		return place_folder(a, now);
	if (!names_add_owner(now->top, &owner))
		return place_shared(a, old, now);
	err = names_check_user(buf_slice(&owner));
	if (err == ERR_NONE)
		err = place_user(a, buf_slice(&owner), now);
	buf_fini(&owner);
	return err;
}

/* Mail from another server may have other messages under the same UIDs. */
static bool can_resume(const struct directory_migration *old,
		       const struct directory_migration *now)
{
	return old->group == now->group && old->root == now->root &&
	       old->folder == now->folder && slice_eq(old->from, now->from);
}

void directory_migration_begin_fields(struct codec *codec,
				      struct directory_migration_begin *command)
{
	new_name_field(shown_as(codec, "name"), &command->top);
	command->kind =
		codec_enum(codec, command->kind, DIRECTORY_MIGRATION_TREE,
			   DIRECTORY_MIGRATION_FOLDER);
	codec_show_flag(codec, "import",
			command->kind == DIRECTORY_MIGRATION_FOLDER);
	directory_backend_name_field(shown_as(codec, "from"), &command->from);
	if (codec->err == ERR_NONE &&
	    command->kind == DIRECTORY_MIGRATION_TREE &&
	    !names_is_root(command->top))
		codec_fail(codec, ERR_INVALID);
}

enum err
directory_apply_migration_begin(struct directory_apply *a,
				struct directory_migration_begin *command)
{
	struct directory_migration old = { 0 };
	struct directory_migration now = {
		.top = command->top,
		.kind = command->kind,
		.from = command->from,
		.state = DIRECTORY_MIGRATION_COPYING,
		.node = proposer_node(a->command->op.proposer),
		.since_ms = a->command->proposed_at_ms,
	};
	enum err err;

	(void)take_any(a, now.top, &old);
	err = begin_place(a, &old, &now);
	if (err)
		return err;
	now.token = directory_new_id(a);
	now.id = now.token;
	if (old.id != 0 && can_resume(&old, &now)) {
		now.id = old.id;
		now.staged = old.staged;
	} else if (old.id != 0) {
		directory_migration_end(a, &old, true);
	}
	directory_migration_put(a, &now);
	announce(a, &now);
	directory_migration_answer(a, &now,
				   &(struct directory_migration_result){ 0 });
	return ERR_NONE;
}

/* ---- STAGE ---- */

static bool is_kept(const struct directory_staged *staged)
{
	return staged->uidvalidity != 0 || staged->subscribed;
}

static bool may_have(const struct directory_migration *migration,
		     struct slice name)
{
	return slice_eq(migration->kind == DIRECTORY_MIGRATION_FOLDER
				? name
				: names_root(name),
			migration->top);
}

static void stage_answer(struct directory_apply *a,
			 const struct directory_migration *migration,
			 const struct directory_staged *staged)
{
	struct directory_migration_result result = { .mailbox = staged->id };
	struct directory_mailbox local;

	if (staged->id != 0) {
		if (directory_mailbox_find(a->txn, staged->name, &local) &&
		    local.group != 0)
			result.replaces = local.id;
		result.renewed = !staged->reuse &&
				 directory_uidvalidity_was_used(
					 a->txn, staged->name,
					 staged->uidvalidity, staged->id);
	}
	directory_migration_answer(a, migration, &result);
}

static enum err stage(struct directory_apply *a,
		      struct directory_migration *migration,
		      struct directory_staged *now)
{
	struct directory_staged old = { 0 };
	bool found =
		directory_staged_find(a->txn, migration->id, now->name, &old);

	if (now->uidvalidity != 0 && !may_have(migration, now->name))
		return ERR_INVALID;
	if (!found && is_kept(now) && migration->staged == DIRECTORY_STAGED_MAX)
		return ERR_LIMIT;
	now->id = old.id;
	if (now->uidvalidity != old.uidvalidity) {
		purge_staged(a, migration, &old, 1);
		now->id = now->uidvalidity != 0 ? directory_new_id(a) : 0;
	}
	if (is_kept(now))
		directory_staged_put(a, migration->id, now);
	else
		directory_staged_del(a, migration->id, now->name);
	if (found != is_kept(now)) {
		migration->staged =
			found ? migration->staged - 1 : migration->staged + 1;
		directory_migration_put(a, migration);
	}
	stage_answer(a, migration, now);
	return ERR_NONE;
}

void directory_migration_stage_fields(struct codec *codec,
				      struct directory_migration_stage *command)
{
	struct directory_staged *staged = &command->staged;

	any_name_field(shown_as(codec, "name"), &command->top);
	codec_var64(shown_as(codec, "token"), &command->token);
	any_name_field(shown_as(codec, "staged"), &staged->name);
	directory_staged_fields(codec, staged);
	if (codec->err == ERR_NONE)
		codec_check(codec, acl_check(staged->acl));
	if (codec->err == ERR_NONE && staged->uidvalidity != 0)
		codec_check(codec, names_check(staged->name));
	codec_show_number(codec, "uidvalidity", staged->uidvalidity);
	codec_show_flag(codec, "subscribed", staged->subscribed);
}

enum err
directory_apply_migration_stage(struct directory_apply *a,
				struct directory_migration_stage *command)
{
	struct directory_migration migration;
	enum err err = directory_migration_take(a, command->top, command->token,
						&migration);

	return err ? err : stage(a, &migration, &command->staged);
}

/* ---- HOLD ---- */

static enum err hold(struct directory_apply *a,
		     const struct directory_migration_hold *command,
		     struct directory_migration *migration)
{
	if (migration->kind != DIRECTORY_MIGRATION_TREE)
		return ERR_CANNOT;
	if (command->ms == 0) {
		if (migration->hold == command->hold)
			release(migration);
		return ERR_NONE;
	}
	if (command->hold == 0)
		migration->hold = directory_new_id(a);
	else if (!directory_migration_holds(a, migration, command->hold))
		return ERR_EXPIRED;
	migration->state = DIRECTORY_MIGRATION_HELD;
	migration->hold_ms = command->ms;
	migration->held_until_ms = directory_keep_until(a, command->ms);
	return ERR_NONE;
}

void directory_migration_hold_fields(struct codec *codec,
				     struct directory_migration_hold *command)
{
	any_name_field(shown_as(codec, "name"), &command->top);
	codec_var64(shown_as(codec, "token"), &command->token);
	codec_var64(shown_as(codec, "hold"), &command->hold);
	codec_var32(shown_as(codec, "ms"), &command->ms);
	if (command->ms > DIRECTORY_HOLD_MAX_MS)
		codec_fail(codec, ERR_LIMIT);
}

enum err
directory_apply_migration_hold(struct directory_apply *a,
			       struct directory_migration_hold *command)
{
	struct directory_migration migration;
	enum err err = directory_migration_take(a, command->top, command->token,
						&migration);

	if (!err)
		err = hold(a, command, &migration);
	if (err)
		return err;
	directory_migration_put(a, &migration);
	announce(a, &migration);
	directory_migration_answer(
		a, &migration,
		&(struct directory_migration_result){ .hold = migration.hold });
	return ERR_NONE;
}

/* ---- ABORT ---- */

void directory_migration_abort_fields(struct codec *codec,
				      struct directory_migration_abort *command)
{
	any_name_field(shown_as(codec, "name"), &command->top);
	codec_var64(shown_as(codec, "token"), &command->token);
}

enum err
directory_apply_migration_abort(struct directory_apply *a,
				struct directory_migration_abort *command)
{
	struct directory_migration migration;
	enum err err = directory_migration_take(a, command->top, command->token,
						&migration);

	if (err == ERR_NOTFOUND && command->token == 0 &&
	    names_is_root(command->top) &&
	    directory_tree_was_migrated(a->txn, command->top)) {
		directory_tree_mark_migrated(a, command->top, false);
		directory_migration_result_encode(
			&(struct directory_migration_result){ 0 },
			&a->result->payload);
		return ERR_NONE;
	}
	if (err != ERR_NONE && (err != ERR_DENIED || command->token != 0))
		return err;
	directory_migration_end(a, &migration, true);
	directory_migration_answer(a, &migration,
				   &(struct directory_migration_result){ 0 });
	return ERR_NONE;
}
