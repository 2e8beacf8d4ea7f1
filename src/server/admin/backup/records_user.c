/*
 * The records of a user: the account, its MUPDATE grant and its subscriptions.
 */
#include "cluster/directory/accounts/guest.h"
#include "cluster/directory/accounts/two_factor.h"
#include "server/admin/backup/records.h"

/* ---- the account ---- */

static json_t *keys_json(const struct directory_keys *keys, bool learned)
{
	return FIELDS("iterations", keys->iterations, "salt",
		      field_of_text(keys->salt), "stored_key",
		      field_of_text(keys->stored_key), "server_key",
		      field_of_text(keys->server_key), "learned", learned);
}

static struct directory_keys keys_of(struct record_step *step)
{
	const json_t *keys = json_object_get(step->record, "scram");

	return (struct directory_keys){
		.iterations = (uint32_t)field_number(keys, "iterations"),
		.salt = field_text(keys, "salt", step->arena),
		.stored_key = field_text(keys, "stored_key", step->arena),
		.server_key = field_text(keys, "server_key", step->arena),
		.hash = record_text(step, "hash"),
	};
}

static bool has_local_inbox(struct store_txn *txn, struct slice user)
{
	struct directory_mailbox mailbox;
	struct buf inbox = { 0 };
	bool found;

	names_add_inbox(user, &inbox);
	found = directory_mailbox_find(txn, buf_slice(&inbox), &mailbox) &&
		mailbox.group != 0;
	buf_fini(&inbox);
	return found;
}

static void add_account(struct store_txn *txn,
			const struct directory_user *user, json_t *records)
{
	json_t *record = record_add(records, "user", user->name);
	struct directory_account account;

	directory_account_get(txn, user->name, &account);
	field_set(record, "enabled", user->enabled);
	field_mark(record, "no_login", user->no_login);
	field_mark(record, "locked", user->locked);
	field_mark(record, "dormant", user->dormant);
	field_mark(record, "two_factor", two_factor_is_on(txn, user->id));
	field_set(record, "inbox", has_local_inbox(txn, user->name));
	if (user->keys.iterations > 0)
		field_set(record, "scram",
			  keys_json(&user->keys,
				    account.learned == user->keys.version));
	if (user->keys.hash.len > 0)
		field_set_text(record, "hash", user->keys.hash);
	field_set_number(record, "quota_bytes", user->quota_octets);
	field_set_number(record, "quota_messages", user->quota_messages);
	field_set_text(record, "backend", account.backend);
	if (account.old_login.backend.len > 0) {
		field_set_text(record, "old_backend",
			       account.old_login.backend);
		field_set_text(record, "old_address",
			       account.old_login.address);
		field_set_text(record, "old_user", account.old_login.user);
		field_set(record, "old_refused", account.old_login.refused);
	}
	field_set(record, "proxy", account.proxy);
	field_set(record, "admin", account.admin);
}

/* Keys learned from a backend are set by a command that marks them so. */
static bool keys_were_learned(const struct record_step *step)
{
	return field_flag(json_object_get(step->record, "scram"), "learned");
}

/* murderctl adds "id" to the record if the user is that person. */
static bool has_origin(const struct record_step *step)
{
	return step->source.cluster.len > 0 &&
	       field_number(step->record, "id") != 0;
}

static enum err plan_user_restore(struct record_step *step,
				  const struct directory_user_add *add,
				  bool exists)
{
	struct directory_user_restore restore = {
		.cluster = step->source.cluster,
		.backup_id = field_number(step->record, "id"),
		.inbox = field_flag(step->record, "inbox"),
		.exists = exists,
	};
	uint64_t id =
		record_source_user(&step->source, step->txn, restore.backup_id);
	struct buf body = { 0 };
	enum err err;

	if (exists && id != 0)
		return ERR_END;
	if (undo_user_is_removed(step->txn, id))
		restore.id = id;
	restore.in_steps = restore.id != 0 &&
			   undo_may_return_in_steps(step->txn, add->name,
						    step->default_domain);
	err = directory_user_add_encode(add, &body);
	restore.add = buf_slice(&body);
	if (!err)
		err = RECORD_PROPOSE(step, USER_RESTORE, user_restore,
				     &restore);
	buf_fini(&body);
	return err;
}

static enum err plan_user_add(struct record_step *step)
{
	struct directory_user_add add = {
		.name = record_text(step, "name"),
		.enabled = field_flag(step->record, "enabled"),
		/* until record_plan_two_factor has added the second factor */
		.no_login = field_flag(step->record, "no_login") ||
			    field_flag(step->record, "two_factor"),
		.quota_octets = field_number(step->record, "quota_bytes"),
		.quota_messages = field_number(step->record, "quota_messages"),
	};

	if (step->has_dormant)
		add.dormant =
			step->only_data || field_flag(step->record, "dormant");
	else
		add.no_login |= field_flag(step->record, "dormant");
	if (step->has_locks)
		add.locked = field_flag(step->record, "locked");
	else
		add.no_login |= field_flag(step->record, "locked");
	if (!keys_were_learned(step) && !step->only_data)
		add.keys = keys_of(step);
	step->overwrite = true;
	if (has_origin(step))
		return plan_user_restore(step, &add, false);
	step->kind = field_flag(step->record, "inbox") ? DIRECTORY_USER_ADD
						       : DIRECTORY_LOGIN_ADD;
	if (step->kind == DIRECTORY_USER_ADD &&
	    guest_is_user(step->txn, add.name))
		step->kind = DIRECTORY_GUEST_ADD;
	return directory_user_add_encode(&add, step->body);
}

/* Completes a user whom a restore or an undelete has left dormant. */
static enum err plan_waking(struct record_step *step,
			    const struct directory_user *user)
{
	struct directory_user_set set = { .name = user->name,
					  .fields = DIRECTORY_USER_DORMANT };

	if (user->keys.iterations == 0 && user->keys.hash.len == 0 &&
	    !keys_were_learned(step))
		set.keys = keys_of(step);
	if (set.keys.iterations > 0 || set.keys.hash.len > 0)
		set.fields |= DIRECTORY_USER_KEYS;
	return RECORD_PROPOSE(step, USER_SET, user_set, &set);
}

/* A user's present password always stays. */
static void note_former_domain(struct record_step *step, struct slice name)
{
	if (!slice_eq(undo_follow_domain(step->txn, name, step->source.since,
					 step->arena),
		      name))
		record_report(step,
			      "%.*s: the new name of the domain; run "
			      "`murderctl domain rename` again",
			      SLICE_FMT(name));
}

enum err record_plan_user(struct record_step *step)
{
	struct directory_account_set set = {
		.fields = DIRECTORY_ACCOUNT_BACKEND | DIRECTORY_ACCOUNT_PROXY |
			  DIRECTORY_ACCOUNT_ADMIN | DIRECTORY_ACCOUNT_HIDE,
		.account = { .user = record_text(step, "name"),
			     .backend = record_text(step, "backend"),
			     .proxy = field_flag(step->record, "proxy"),
			     .admin = field_flag(step->record, "admin") },
	};
	struct directory_account now;
	struct directory_user user;

	if (!directory_user_find(step->txn, set.account.user, &user)) {
		note_former_domain(step, set.account.user);
		return plan_user_add(step);
	}
	if (!step->overwrite && has_origin(step))
		return plan_user_restore(
			step, &(struct directory_user_add){ .name = user.name },
			true);
	if (!step->overwrite)
		return ERR_END;
	directory_account_get(step->txn, user.name, &now);
	if (step->only_data) {
		set.account.proxy = now.proxy;
		set.account.admin = now.admin;
	} else if (user.dormant && !field_flag(step->record, "dormant")) {
		return plan_waking(step, &user);
	}
	if (!slice_eq_nocase(now.backend, set.account.backend) ||
	    now.proxy != set.account.proxy || now.admin != set.account.admin)
		return RECORD_PROPOSE(step, ACCOUNT_SET, account_set, &set);
	if (user.keys.iterations > 0 || user.keys.hash.len > 0 ||
	    !keys_were_learned(step) || step->only_data)
		return ERR_END;
	set.fields = DIRECTORY_ACCOUNT_LEARN;
	set.keys = keys_of(step);
	set.keys.version = user.keys.version;
	set.account.old_login.backend = record_text(step, "old_backend");
	set.account.old_login.address = record_text(step, "old_address");
	set.account.old_login.user = record_text(step, "old_user");
	set.account.old_login.refused = field_flag(step->record, "old_refused");
	if (set.account.old_login.backend.len > 0)
		set.fields |= DIRECTORY_ACCOUNT_OLD_LOGIN;
	else if (set.account.old_login.refused)
		return ERR_END;
	return RECORD_PROPOSE(step, ACCOUNT_SET, account_set, &set);
}

/* ---- the grant ---- */

static void add_grant(struct store_txn *txn, struct slice user, json_t *records)
{
	struct directory_grant grant;
	json_t *record;

	if (!directory_grant_find(txn, user, &grant))
		return;
	record = record_add(records, "grant", user);
	field_set_text(record, "servers", grant.servers);
	field_set(record, "authoritative", grant.authoritative);
}

enum err record_plan_grant(struct record_step *step)
{
	struct directory_grant_put put = { {
		.user = record_text(step, "name"),
		.servers = record_text(step, "servers"),
		.authoritative = field_flag(step->record, "authoritative"),
	} };
	struct directory_grant now;

	if (!step->overwrite || step->only_data ||
	    directory_grant_find(step->txn, put.grant.user, &now))
		return ERR_END;
	return RECORD_PROPOSE(step, GRANT_PUT, grant_put, &put);
}

/* ---- subscriptions ---- */

static void add_subscriptions(struct store_txn *txn,
			      const struct directory_user *user,
			      json_t *records)
{
	struct directory_walk walk;
	struct slice name;

	directory_subscription_walk(&walk, txn, user->id, SLICE_NONE);
	while (directory_subscription_next(&walk, &name))
		field_set_text(record_add(records, "subscription", name),
			       "user", user->name);
	directory_walk_end(&walk);
}

enum err record_plan_subscription(struct record_step *step)
{
	struct directory_subscribe subscribe = {
		.user = record_text(step, "user"),
		.name = record_text(step, "name"),
		.subscribed = true,
	};
	struct directory_user user;

	if (!step->overwrite || names_check_foreign(subscribe.name) ||
	    !directory_user_find(step->txn, subscribe.user, &user) ||
	    directory_is_subscribed(step->txn, user.id, subscribe.name))
		return ERR_END;
	return RECORD_PROPOSE(step, SUBSCRIBE, subscribe, &subscribe);
}

void records_of_user(struct store_txn *txn, const struct directory_user *user,
		     json_t *records)
{
	add_account(txn, user, records);
	records_of_hold(txn, user, records);
	records_of_profile(txn, user, records);
	records_of_memberships(txn, user->name, records);
	record_of_login(txn, user, records);
	add_grant(txn, user->name, records);
	add_subscriptions(txn, user, records);
	records_of_server_annotations(txn, user, records);
	records_of_scripts(txn, user, records);
	records_of_old_copy(txn, user, records);
}
