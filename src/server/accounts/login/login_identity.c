/*
 * The rules of login_identity.h.
 */
#include "server/accounts/login/login_identity.h"

#include "cluster/directory/accounts/profile.h"
#include "node/core/cluster_clock.h"
#include "node/core/node.h"
#include "node/settings/source_settings.h"
#include "server/core/conn/server.h"
#include "server/accounts/login/login_request.h"
#include "server/core/settings/majority.h"
#include "server/core/settings/settings_watch.h"

/* False also if the account is not subject to the check. */
static bool find_account(const struct node *node, struct store_txn *txn,
			 struct slice name, struct directory_user *row_r)
{
	return node->settings->check_identity &&
	       login_settings_are_external(node->settings) &&
	       login_find_user(node, txn, name, row_r) &&
	       !directory_has_own_password(txn, row_r);
}

static uint64_t identity_of(struct store_txn *txn, uint64_t user_id)
{
	struct profile profile;

	return profile_find(txn, user_id, &profile) ? profile.identity : 0;
}

static bool binds_ldap(const struct node *node)
{
	return node->settings->ldap.servers.count > 0;
}

bool login_identity_is_possible(const struct node *node)
{
	return node->settings->check_identity &&
	       (source_settings_find_users(node->settings) || binds_ldap(node));
}

static bool selects_id(const char *query)
{
	return query && strcasestr(query, "account_id");
}

bool login_identity_is_promised(const struct node *node)
{
	const struct settings_sql *sql = &node->settings->sources.sql;

	return selects_id(sql->user_query) || selects_id(sql->password_query) ||
	       binds_ldap(node);
}

enum identity_accord login_identity_accord(const struct node *node,
					   struct store_txn *txn)
{
	const struct settings *settings = node->settings;
	const struct settings_watch *watch = node->server->settings_watch;
	const struct config_files files = settings_watch_files(watch);
	enum identity_accord accord = IDENTITY_ALIKE;
	struct electorate electorate;

	electorate_read(&electorate, node, settings, txn);
	for (size_t i = 0; i < config_schema_count; i++) {
		const struct config_row *row = &config_schema[i];
		uint64_t digest;

		if (!(row->scope & CONFIG_BOUNCES) ||
		    !(row->scope & (CONFIG_QUERY | CONFIG_AS_CONTENT)))
			continue;
		digest = config_digest(settings, &files, row);
		for (unsigned n = 0; n < electorate.count; n++) {
			if (!voter_differs(&electorate.voters[n], row, digest))
				continue;
			if (digest != settings_watch_agreed(watch, row))
				return IDENTITY_CHANGED_HERE;
			accord = IDENTITY_CHANGED_ELSEWHERE;
		}
	}
	return accord;
}

bool login_identity_is_outvoted(const struct node *node, struct store_txn *txn)
{
	return majority_opposes(node, node->settings, NULL, CONFIG_IDENTIFIES,
				txn);
}

bool login_identity_is_missing(const struct node *node, struct store_txn *txn,
			       struct slice account)
{
	struct directory_user row;

	return login_identity_is_possible(node) &&
	       find_account(node, txn, account, &row) &&
	       identity_of(txn, row.id) == 0;
}

uint64_t login_identity_bound(const struct node *node, struct store_txn *txn,
			      struct slice account)
{
	struct directory_user row;

	return find_account(node, txn, account, &row) ? identity_of(txn, row.id)
						      : 0;
}

uint64_t login_identity_shown(const struct external_answer *answer)
{
	return answer->count == 1 ? answer->users->identity : 0;
}

bool login_identity_differs(const struct node *node, struct store_txn *txn,
			    const struct external_user *user)
{
	uint64_t bound;

	if (user->identity == 0)
		return false;
	bound = login_identity_bound(node, txn, user->name);
	return bound != 0 && bound != user->identity;
}

/* One id would lock the other entries of a shared account out. */
bool login_identity_binds(const struct node *node,
			  const struct external_user *user)
{
	return user->identity != 0 && !user->is_shared &&
	       node->settings->check_identity;
}

bool login_identity_plan(const struct node *node, struct store_txn *txn,
			 const struct external_user *user, struct buf *command)
{
	struct directory_profile_edit edit = { .action = PROFILE_BIND,
					       .identity = user->identity };
	struct directory_user row;
	struct standing standing;

	if (!login_identity_binds(node, user) ||
	    !find_account(node, txn, user->name, &row) ||
	    identity_of(txn, row.id) != 0)
		return false;
	/* This id may be that of the name's next holder. */
	if (user->identity != LOGIN_IDENTITY_NOBODY &&
	    standing_find(txn, row.id, &standing) &&
	    standing_has_left(&standing))
		return false;
	edit.owner = (struct script_owner){ row.name, row.id };
	if (user->identity != LOGIN_IDENTITY_NOBODY) {
		edit.action = PROFILE_STANDING;
		edit.sets_identity = edit.standing.was_shown = true;
		edit.standing.identity = user->identity;
	}
	/* A pass must not take it for a user who has suddenly vanished. */
	if (user->is_inactive) {
		edit.standing.state = STANDING_GONE;
		edit.standing.is_listed = true;
		edit.standing.since_s = node_time_ms(node) / 1000;
	}
	return !directory_profile_edit_encode(&edit, command);
}
