/*
 * The accounts of removed users: USER_UNDELETE and USER_RESTORE.
 *
 * A removal copies the user's rows into the table UNDO, where they stay for as
 * long as the deleted INBOX. Annotations stay in place, since they must follow
 * their mailboxes.
 */
#include "base/feature/feature.h"
#include "base/mem.h"
#include "cluster/directory/accounts/sending.h"
#include "cluster/directory/annotation/annotation_row.h"
#include "cluster/directory/migration/backend_row.h"
#include "cluster/directory/mailboxes/tree_bounds.h"
#include "cluster/directory/accounts/user_events.h"
#include "cluster/directory/accounts/owned_row.h"
#include "cluster/directory/accounts/password_index.h"
#include "cluster/directory/accounts/people_row.h"
#include "cluster/directory/undo/undo_apply.h"
#include "cluster/directory/accounts/user_lookup.h"
#include "cluster/directory/xref.h"

/* ---- keeping ---- */

static void drop_saved(struct directory_apply *a, uint64_t user)
{
	struct undo_row row;
	uint64_t number = 0;

	while (undo_row_next(a->txn, undo_key(UNDO_SAVED, user), &number, &row))
		undo_row_del(a, undo_pair_key(UNDO_SAVED, user, number));
	undo_row_del(a, undo_key(UNDO_ACCOUNT, user));
}

/* Copies the rows of a walk, and ends it. */
static void save_walk(struct directory_apply *a, struct directory_walk *walk,
		      uint64_t user, uint64_t *count)
{
	const struct store_cursor *cursor = &walk->cursor;
	struct buf bytes = { 0 };

	while (directory_walk_step(walk)) {
		buf_clear(&bytes);
		buf_add_slice(&bytes, cursor->key);
		buf_add_slice(&bytes, cursor->value.fields);
		undo_row_put(a, undo_pair_key(UNDO_SAVED, user, ++*count),
			     (struct undo_row){ cursor->table, cursor->key.len,
						buf_slice(&bytes) });
	}
	directory_walk_end(walk);
	buf_fini(&bytes);
}

static void save_rows(struct directory_apply *a,
		      const struct directory_user *user)
{
	static const struct {
		unsigned table;
		bool by_id;
	} tables[] = {
		{ DIRECTORY_TABLE_USER, false },
		{ DIRECTORY_TABLE_ACCOUNT, false },
		{ DIRECTORY_TABLE_GRANT, false },
		{ DIRECTORY_TABLE_HISTORY, true },
		{ DIRECTORY_TABLE_SUBSCRIPTION, true },
		{ DIRECTORY_TABLE_SCRIPT, true },
		{ DIRECTORY_TABLE_UIDLS, true },
		{ DIRECTORY_TABLE_PROFILE, true },
	};
	struct directory_walk walk;
	uint64_t count = 0;

	for (size_t i = 0; i < ARRAY_LEN(tables); i++) {
		struct store_key key = tables[i].by_id
					       ? directory_number_key(user->id)
					       : directory_name_key(user->name);

		directory_walk_begin(&walk, a->txn, tables[i].table,
				     store_key_slice(&key),
				     store_key_slice(&key));
		save_walk(a, &walk, user->id, &count);
	}
	for (unsigned kind = ROSTER_ALIAS; kind <= ROSTER_KIND_LAST; kind++) {
		roster_walk_user(&walk, a->txn, (enum roster_kind)kind,
				 user->name);
		save_walk(a, &walk, user->id, &count);
	}
	roster_walk_members(&walk, a->txn, ROSTER_SEND_AS, user->name);
	save_walk(a, &walk, user->id, &count);
}

bool undo_user_removed(struct directory_apply *a,
		       const struct directory_user *user, uint64_t inbox)
{
	bool is_stopped = level_has(a->counters.feature_level, FEATURE_LOCKS) &&
			  (user->locked || user->dormant || !user->enabled);

	if (!undo_is_on(a))
		return false;
	drop_saved(a, user->id);
	undo_row_del(a, undo_key(UNDO_NAME, user->id));
	undo_row_put(a, undo_key(UNDO_REMOVED, user->id),
		     (struct undo_row){ user->keys.version, is_stopped,
					user->name });
	domain_remains_add_name(a, user->name);
	undo_forgetting_set(a, user->id, user->name, true);
	if (inbox == 0)
		return false;
	undo_row_put(a, undo_key(UNDO_ACCOUNT, user->id),
		     (struct undo_row){ inbox, user->group, user->name });
	save_rows(a, user);
	return true;
}

static bool find_account(struct store_txn *txn, struct directory_intent intent,
			 struct undo_row *account_r)
{
	uint64_t mailbox;

	return intent.kind == DIRECTORY_INTENT_PURGE &&
	       directory_intent_next_id(&intent, &mailbox) &&
	       undo_row_find(txn, undo_key(UNDO_ACCOUNT, intent.root),
			     account_r) &&
	       account_r->first == mailbox;
}

bool undo_keeps_account(struct store_txn *txn,
			const struct directory_intent *intent)
{
	struct undo_row account;

	return find_account(txn, *intent, &account) &&
	       undo_user_is_removed(txn, intent->root);
}

static bool gives_privileges(const struct undo_row *row)
{
	struct codec codec =
		codec_decoder(slice_from(row->bytes, row->second), NULL);
	struct roster_entry entry = { .kind = ROSTER_ALIAS };
	struct directory_account account = { .admin = false };

	if (row->first == DIRECTORY_TABLE_BY_USER)
		roster_entry_fields(&codec, &entry);
	if (row->first == DIRECTORY_TABLE_ACCOUNT)
		directory_account_fields(&codec, &account);
	return row->first == DIRECTORY_TABLE_GRANT ||
	       entry.kind == ROSTER_DOMAIN || account.admin || account.proxy;
}

bool undo_keeps_privileges(struct store_txn *txn, uint64_t intent)
{
	struct directory_intent purge;
	struct undo_row row;
	uint64_t number = 0;

	if (!directory_intent_find(txn, intent, &purge))
		return false;
	while (undo_row_next(txn, undo_key(UNDO_SAVED, purge.root), &number,
			     &row))
		if (gives_privileges(&row))
			return true;
	return false;
}

void undo_account_release(struct directory_apply *a,
			  const struct directory_intent *intent)
{
	struct undo_row account;

	if (!find_account(a->txn, *intent, &account))
		return;
	drop_saved(a, intent->root);
	if (undo_user_is_removed(a->txn, intent->root))
		annotations_drop_user(a, intent->root);
}

static void welcome_back(struct directory_apply *a,
			 const struct directory_user *user)
{
	directory_user_put(a->txn, a->scratch, user);
	undo_row_del(a, undo_key(UNDO_REMOVED, user->id));
	undo_note_name(a, user->id, user->name);
	undo_return_end(a, user->id, user->name);
	undo_rights_return(a, user->id);
}

/* ---- USER_UNDELETE ---- */

struct undeletion {
	struct directory_user_undelete command;
	struct directory_intent intent;
	struct slice name;
};

void directory_user_undelete_fields(struct codec *codec,
				    struct directory_user_undelete *command)
{
	codec_var64(shown_as(codec, "intent"), &command->intent);
	codec_bool(codec, &command->no_password);
	codec_added_flag(codec, &command->in_steps);
}

static enum err undelete_check(struct directory_apply *a, struct undeletion *u)
{
	struct directory_mailbox mailbox;
	struct undo_row account;

	if (!directory_intent_find(a->txn, u->command.intent, &u->intent) ||
	    u->intent.step == DIRECTORY_PURGE_BEGUN ||
	    !find_account(a->txn, u->intent, &account) ||
	    !undo_user_is_removed(a->txn, u->intent.root) ||
	    erasure_find(a->txn, u->intent.root, NULL))
		return ERR_NOTFOUND;
	u->name = arena_slice(a->arena, account.bytes);
	if (directory_user_has_twin(a->txn, u->name) ||
	    directory_mailbox_find(a->txn, u->intent.name, &mailbox))
		return ERR_EXISTS;
	if (undo_is_returning(a->txn, u->intent.root, u->name))
		return ERR_NONE;
	if (undo_is_forgetting(a->txn, u->intent.root, u->name))
		return ERR_INUSE;
	return directory_forget_before(a, u->name);
}

/* `held` counts the user's rosters of each kind. */
static void return_membership(struct directory_apply *a,
			      const struct undeletion *u, struct slice value,
			      size_t *held)
{
	struct codec codec = codec_decoder(arena_slice(a->arena, value), NULL);
	struct roster_entry entry = { .kind = ROSTER_ALIAS };
	enum undo_loss loss;
	bool is_own;

	roster_entry_fields(&codec, &entry);
	if (!row_end(a->txn, &codec) ||
	    (entry.kind == ROSTER_DOMAIN && u->command.no_password))
		return;
	undo_membership_follow(
		a->txn, &entry,
		(struct undo_since){ .index = u->intent.since_index },
		a->arena);
	is_own = slice_eq(entry.user, u->name);
	loss = undo_membership_check_counted(
		a->txn, &entry,
		(struct undo_since){ .index = u->intent.since_index },
		is_own ? held[entry.kind]
		       : rosters_of_user(a->txn, entry.kind, entry.user));
	if (!loss && is_own &&
	    !roster_sources(a->txn, entry.kind, entry.name, entry.user))
		held[entry.kind]++;
	if (loss)
		undo_report(a, loss, entry.name);
	else
		undo_membership_add(a, entry);
}

static void return_rows(struct directory_apply *a, const struct undeletion *u)
{
	struct undo_row row;
	uint64_t number = 0;
	size_t held[ROSTER_KIND_LAST + 1] = { 0 };

	for (unsigned kind = ROSTER_ALIAS; kind <= ROSTER_KIND_LAST; kind++)
		held[kind] = rosters_of_user(a->txn, (enum roster_kind)kind,
					     u->name);
	while (undo_row_next(a->txn, undo_key(UNDO_SAVED, u->intent.root),
			     &number, &row) &&
	       row_want(a->txn, row.first < DIRECTORY_TABLE_END &&
					row.second <= row.bytes.len)) {
		struct slice key = arena_slice(
			a->arena, slice_first(row.bytes, row.second));
		struct slice value = slice_from(row.bytes, row.second);

		if (row.first == DIRECTORY_TABLE_BY_USER ||
		    row.first == DIRECTORY_TABLE_ROSTER)
			return_membership(a, u, value, held);
		else if (row.first != DIRECTORY_TABLE_GRANT ||
			 !u->command.no_password)
			store_put(a->txn, (unsigned)row.first, key, ROW_VERSION,
				  value);
		if (row.first == DIRECTORY_TABLE_SUBSCRIPTION)
			xref_add_subscription(a->txn, key);
	}
}

static void undelete_write(struct directory_apply *a,
			   const struct undeletion *u)
{
	struct directory_account account;
	struct directory_backend backend;
	struct directory_user user;

	return_rows(a, u);
	if (!row_want(a->txn, directory_take_user(a, u->name, &user)))
		return;
	directory_account_get(a->txn, user.name, &account);
	if (account.backend.len > 0 &&
	    !directory_backend_find(a->txn, account.backend, &backend)) {
		undo_report(a, UNDO_BACKEND_REMOVED, account.backend);
		account.backend = SLICE_NONE;
	}
	if (u->command.no_password) {
		user.keys =
			(struct directory_keys){ .version = user.keys.version +
							    1 };
		account.admin = account.proxy = false;
		account.learned = 0;
		user.dormant =
			level_has(a->counters.feature_level, FEATURE_DORMANT);
		credentials_drop(a->txn, user.id);
	}
	directory_account_row_put(a->txn, a->scratch, &account);
	user.group = u->intent.group;
	user.mailboxes = 0;
	memset(user.special_use, 0, sizeof(user.special_use));
	directory_homes_add(a, user.group, 1);
	welcome_back(a, &user);
	password_index_add_user(a, &user);
	standing_return(a, &user);
	sending_take_name(a, user.name, user.id);
	directory_event(a, DIRECTORY_EVENT_USER, user.id, user.name);
	user_event(a, EVENT_USER_ADDED, &user);
}

enum err directory_apply_user_undelete(struct directory_apply *a,
				       struct directory_user_undelete *command)
{
	struct undeletion u = { .command = *command };
	enum err err = undelete_check(a, &u);

	if (err)
		return err;
	if (!command->in_steps || !undo_return_step(a, u.intent.root, u.name))
		undelete_write(a, &u);
	return ERR_NONE;
}

/* ---- USER_RESTORE ---- */

static struct store_key origin_key(struct slice cluster, uint64_t id)
{
	struct store_key key = undo_text_key(UNDO_ORIGIN, cluster);

	store_key_u64(&key, id);
	return key;
}

uint64_t undo_origin_find(struct store_txn *txn, struct slice cluster,
			  uint64_t id)
{
	struct undo_row row;

	return undo_row_find(txn, origin_key(cluster, id), &row) ? row.first
								 : 0;
}

bool undo_origin_is_known(struct store_txn *txn, struct slice cluster)
{
	struct undo_row row;
	uint64_t id = 0;

	return undo_row_next(txn, undo_text_key(UNDO_ORIGIN, cluster), &id,
			     &row);
}

void directory_user_restore_fields(struct codec *codec,
				   struct directory_user_restore *command)
{
	struct directory_user_add add;

	codec_bytes(codec, &command->cluster, UNDO_CLUSTER_ID_MAX);
	codec_var64(shown_as(codec, "backup_id"), &command->backup_id);
	codec_var64(codec, &command->id);
	codec_bool(codec, &command->inbox);
	codec_bool(codec, &command->exists);
	codec_bytes(codec, &command->add, COMMAND_MAX);
	codec_added_flag(codec, &command->in_steps);
	if (!roster_name_ok(command->cluster))
		codec_fail(codec, ERR_INVALID);
	codec_fail(codec, directory_user_add_decode(command->add, &add));
}

static enum err add_again(struct directory_apply *a,
			  const struct directory_user_restore *command,
			  struct directory_user_add *add, bool *more_r)
{
	struct directory_user user;
	struct undo_row removed;
	struct undo_row account;
	struct slice former;
	enum err err;

	if (!undo_row_find(a->txn, undo_key(UNDO_REMOVED, command->id),
			   &removed))
		return ERR_STALE;
	/* Deleted mailboxes can be undeleted only within their group. */
	if (undo_row_find(a->txn, undo_key(UNDO_ACCOUNT, command->id),
			  &account))
		add->group = (uint32_t)account.second;
	former = arena_slice(a->arena, removed.bytes);
	if (undo_is_forgetting(a->txn, command->id, former) &&
	    !undo_is_returning(a->txn, command->id, add->name))
		return ERR_INUSE;
	*more_r = command->in_steps && slice_eq(former, add->name) &&
		  undo_return_step(a, command->id, former);
	if (*more_r)
		return ERR_NONE;
	err = directory_user_insert(a, add, command->inbox, command->id);
	if (err || !directory_take_user(a, add->name, &user))
		return err;
	/* An id and a key version must never mean two passwords. */
	if (user.keys.version != 0)
		user.keys.version += (uint32_t)removed.first;
	else if (removed.first != 0 &&
		 level_has(a->counters.feature_level, FEATURE_DORMANT))
		user.keys.version = (uint32_t)removed.first + 1;
	if (!slice_eq(former, user.name))
		undo_denials_follow(a, user.id, former);
	welcome_back(a, &user);
	return ERR_NONE;
}

enum err directory_apply_user_restore(struct directory_apply *a,
				      struct directory_user_restore *command)
{
	struct directory_user_add add;
	struct directory_user user;
	bool more = false;
	enum err err = directory_user_add_decode(command->add, &add);

	if (erasure_find(a->txn, command->id, NULL) ||
	    erasure_has_identity(
		    a->txn, (struct erasure_identity){ command->cluster,
						       command->backup_id }))
		return ERR_EXPIRED;
	if (!err && command->id != 0)
		err = add_again(a, command, &add, &more);
	else if (!err && !command->exists)
		err = directory_user_insert(a, &add, command->inbox, 0);
	if (more)
		return ERR_NONE;
	if (err)
		return err;
	if (!directory_user_find(a->txn, add.name, &user))
		return ERR_NOTFOUND;
	undo_row_put(a, origin_key(command->cluster, command->backup_id),
		     (struct undo_row){ .first = user.id });
	return ERR_NONE;
}
