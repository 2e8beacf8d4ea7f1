/*
 * The route of a login (login_route.h).
 */
#include "server/accounts/login/login_route.h"

#include "cluster/access/actor.h"
#include "node/core/node.h"
#include "node/core/node_read.h"
#include "node/settings/sso_settings.h"
#include "node/settings/user_names.h"
#include "server/accounts/foreign/route.h"
#include "server/accounts/login/login_request.h"

#define UNRECORDED_BIT (UINT64_C(1) << 63)

uint64_t login_unrecorded_id(const struct node *node, struct slice name)
{
	struct buf key = { 0 };
	struct sha256 mac;
	uint64_t id;

	user_names_add_key(node->settings, name, &key);
	hmac_sha256(slice_of(node->server->fake_secret, SHA256_SIZE),
		    buf_slice(&key), &mac);
	buf_fini(&key);
	memcpy(&id, mac.octets, sizeof(id));
	/* The highest ids stand for other owners, such as LMTP. */
	return id >> 2 | UNRECORDED_BIT;
}

bool login_id_is_unrecorded(uint64_t id)
{
	return (id & UNRECORDED_BIT) != 0;
}

static enum login_way login_way_of(enum directory_home home,
				   const struct directory_backend *backend)
{
	if (!directory_home_has_backend(home))
		return LOGIN_WAY_LOCAL;
	return home == DIRECTORY_HOME_LOCATED && backend->user.len > 0
		       ? LOGIN_WAY_BY_COMMAND
		       : LOGIN_WAY_RELAY;
}

/*
 * A backend reads `jane*admin` as a login to jane's mail, but the gate and a
 * migration would not know that the session is hers.
 */
static bool may_be_forwarded(struct slice name)
{
	return name.len > 0 && !slice_has(name, '\0') && !slice_has(name, '*');
}

static void read_record(const struct node *node, struct store_txn *txn,
			struct login_route *route)
{
	struct directory_account account;
	struct directory_user row;

	route->recorded = directory_user_find(txn, route->user, &row);
	if (!route->recorded) {
		route->id = login_unrecorded_id(node, route->user);
		route->enabled = true;
		return;
	}
	directory_account_get(txn, route->user, &account);
	route->id = row.id;
	route->group = row.group;
	route->enabled = account_is_able(txn, &row, ACCOUNT_LOGS_IN);
	route->key_version = row.keys.version;
	route->learned =
		account.learned != 0 && account.learned == row.keys.version;
}

/* LDAP and PAM replace a learned password at the switch. */
static void find_old_login(const struct node *node, struct store_txn *txn,
			   struct slice user, struct login_route *route)
{
	struct directory_account account;
	struct old_copy copy;
	struct directory_user row;

	directory_account_get(txn, user, &account);
	if (account.old_login.backend.len > 0 &&
	    node->settings->login_confirm != SETTINGS_CONFIRM_NEVER &&
	    !login_settings_are_external(node->settings) &&
	    directory_user_find(txn, user, &row) &&
	    account.learned == row.keys.version &&
	    directory_backend_find(txn, account.old_login.backend,
				   &route->backend) &&
	    (slice_eq(route->backend.imap, account.old_login.address) ||
	     (old_copy_find(txn, row.id, &copy) &&
	      slice_eq_nocase(copy.backend, route->backend.name))))
		route->old_user =
			arena_slice(&route->arena, account.old_login.user);
}

void login_route_find(const struct node *node, struct store_txn *txn,
		      struct slice typed, struct login_route *route)
{
	struct login_route found = { 0 };
	struct buf user = { 0 };

	if (directory_has_backends(txn) && may_be_forwarded(typed)) {
		found.home = foreign_route_user(node->settings, txn, typed,
						&user, &found.backend);
		found.way = login_way_of(found.home, &found.backend);
	}
	if (found.home == DIRECTORY_HOME_LOCAL)
		find_old_login(node, txn, buf_slice(&user), &found);
	if (found.way != LOGIN_WAY_LOCAL || found.old_user.len > 0) {
		directory_backend_keep(&found.backend, &found.arena);
		found.user = arena_slice(&found.arena, buf_slice(&user));
		read_record(node, txn, &found);
	}
	buf_fini(&user);
	login_route_fini(route); /* `typed` may have been in its arena */
	*route = found;
}

void login_route_fini(struct login_route *route)
{
	arena_fini(&route->arena);
	*route = (struct login_route){ 0 };
}

bool login_is_relayed(const struct node *node, struct slice user)
{
	struct login_route route = { 0 };
	struct store_txn *txn;
	bool relayed;

	if (!node_read_begin(node, 0, &txn))
		return false;
	login_route_find(node, txn, user, &route);
	relayed = node_read_end(&txn) && route.way == LOGIN_WAY_RELAY;
	login_route_fini(&route);
	return relayed;
}

bool login_offers_scram(const struct node *node)
{
	const struct settings *settings = node->settings;
	struct store_txn *txn;
	struct slice value;
	bool hidden;

	if (settings->login_always_scram)
		return true;
	if (login_settings_are_external(settings))
		return false;
	if (!node_read_begin(node, 0, &txn))
		return true;
	hidden = (!settings->login_scram_with_backends &&
		  directory_has_backends(txn)) ||
		 directory_setting_find(
			 txn, SLICE_LIT(DIRECTORY_SETTING_HASHES), &value);
	store_end(&txn);
	return !hidden;
}

bool login_offers_oauth(const struct node *node)
{
	return sso_has_oauth(&node->settings->oauth);
}
