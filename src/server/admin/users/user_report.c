/*
 * The JSON of user_report.h. Its keys are listed in murderctl(8).
 */
#include "server/admin/users/user_report.h"

#include "base/mem.h"
#include "cluster/access/actor.h"
#include "cluster/directory/accounts/people.h"
#include "cluster/directory/accounts/quota.h"
#include "cluster/directory/members/roles.h"
#include "node/core/admin_string.h"
#include "server/admin/accounts/admin_profile.h"
#include "server/accounts/login/login_identity.h"
#include "server/accounts/recipient/senders.h"
#include "server/admin/users/roster_member.h"
#include "server/core/json/json_fields.h"
#include "server/sources/standings.h"

json_t *user_report_members(struct store_txn *txn, enum roster_kind kind,
			    struct slice name)
{
	json_t *users = json_array();
	struct directory_walk walk;
	struct roster_entry entry;

	roster_walk_members(&walk, txn, kind, name);
	while (roster_next(&walk, &entry))
		field_append(users, entry.user);
	directory_walk_end(&walk);
	return users;
}

static json_t *rosters_of(struct store_txn *txn, enum roster_kind kind,
			  struct slice user)
{
	json_t *names = json_array();
	struct directory_walk walk;
	struct roster_entry entry;

	roster_walk_user(&walk, txn, kind, user);
	while (roster_next(&walk, &entry))
		field_append(names, entry.name);
	directory_walk_end(&walk);
	return names;
}

json_t *user_report_nodes(struct store_txn *txn, uint32_t group)
{
	struct directory_group *record = mem_zalloc(1, sizeof(*record));
	struct directory_member member;
	json_t *nodes = json_array();

	if (directory_group_find(txn, group, record))
		for (unsigned i = 0; i < record->replica_count; i++)
			if (directory_member_find(txn, record->replicas[i].node,
						  &member) &&
			    member.roles != ROLES_WITNESS)
				field_append(nodes, member.name);
	mem_free(record);
	return nodes;
}

static json_t *limit_json(uint64_t limit)
{
	return limit == QUOTA_UNLIMITED ? json_null()
					: json_integer((json_int_t)limit);
}

static void add_home(json_t *report, struct store_txn *txn,
		     const struct directory_user *user)
{
	struct directory_backend backend;
	enum directory_home home =
		directory_user_home(txn, user->name, &backend);

	field_set(report, "local", json_boolean(home == DIRECTORY_HOME_LOCAL));
	field_set(report, "backend",
		  directory_home_has_backend(home) ? admin_string(backend.name)
						   : json_null());
	field_set(report, "migrating",
		  directory_user_is_migrating(txn, user->name));
}

static void add_history(json_t *report, struct store_txn *txn, uint64_t id)
{
	struct directory_history history;

	directory_history_get(txn, id, &history);
	field_set(report, "last_login",
		  history.login_s > 0
			  ? json_integer((json_int_t)history.login_s)
			  : json_null());
	field_set(report, "former_name",
		  history.former_name.len > 0
			  ? admin_string(history.former_name)
			  : json_null());
}

static const char *binding_of(uint64_t identity)
{
	if (identity == 0)
		return "none";
	return identity == LOGIN_IDENTITY_NOBODY ? "reserved" : "bound";
}

static void add_profile(json_t *report, struct store_txn *txn, uint64_t id)
{
	struct profile profile;

	(void)profile_find(txn, id, &profile);
	field_set(report, "full_name",
		  profile.full_name.len > 0 ? admin_string(profile.full_name)
					    : json_null());
	field_set(report, "binding", binding_of(profile.identity));
	field_set(report, "protocols",
		  admin_protocols_json(~(unsigned)profile.disabled));
	field_set(report, "disabled_protocols",
		  admin_protocols_json(profile.disabled));
	field_set(report, "app_passwords", admin_app_passwords_json(txn, id));
	admin_add_two_factor(report, txn, id);
}

static void add_senders(json_t *report, struct store_txn *txn,
			struct slice user)
{
	json_t *accounts = json_array();
	struct buf list = { 0 };

	senders_accounts_of(txn, user, &list);
	for (struct slice rest = buf_slice(&list); rest.len > 0;)
		field_append(accounts, slice_cut(&rest, 0));
	buf_fini(&list);
	field_set(report, "sends_as", accounts);
	field_set(report, "senders",
		  roster_members_json(NULL, txn, ROSTER_SEND_AS, user));
}

static const char *password_kind(const struct directory_user *user,
				 const struct directory_account *account)
{
	if (user->keys.iterations == 0)
		return user->keys.hash.len > 0 ? "hash" : "none";
	return account->learned == user->keys.version ? "learned" : "keys";
}

json_t *user_report(struct store_txn *txn, const struct directory_user *user)
{
	struct quota_limits limits = quota_of_user(txn, user);
	struct directory_account account;
	json_t *report;

	directory_account_get(txn, user->name, &account);
	report = FIELDS(
		"name", user->name, "enabled", user->enabled, "proxy",
		account.proxy, "admin", account.admin, "group", user->group,
		"nodes", user_report_nodes(txn, user->group), "mailboxes",
		user->mailboxes, "limit_bytes", limit_json(limits.bytes),
		"limit_messages", limit_json(limits.messages), "aliases",
		rosters_of(txn, ROSTER_ALIAS, user->name), "acl_groups",
		rosters_of(txn, ROSTER_GROUP, user->name), "admin_of",
		rosters_of(txn, ROSTER_DOMAIN, user->name));
	field_set(report, "password", password_kind(user, &account));
	field_set(report, "no_login", user->no_login);
	field_set(report, "locked", user->locked);
	field_set(report, "dormant", account_is_dormant(txn, user));
	add_senders(report, txn, user->name);
	add_home(report, txn, user);
	add_history(report, txn, user->id);
	add_profile(report, txn, user->id);
	standings_add_user(report, txn, user->id);
	return report;
}
