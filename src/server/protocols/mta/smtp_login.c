/*
 * The logins of the MTA's sessions (smtp_login.h).
 */
#include "server/protocols/mta/smtp_login.h"

#include <inttypes.h>

#include "cluster/access/kept_address.h"
#include "cluster/directory/accounts/profile.h"
#include "cluster/directory/migration/backends.h"
#include "cluster/directory/undo/undo.h"
#include "cluster/directory/xref.h"
#include "node/core/cluster_clock.h"
#include "node/core/node.h"
#include "node/settings/user_names.h"
#include "server/accounts/login/login_profile.h"
#include "server/core/conn/proxies.h"

struct smtp_client smtp_login_client(struct slice address)
{
	struct io_addr addr = proxies_parse_client(address);
	char host[IO_ADDR_TEXT_MAX];
	struct smtp_client client;
	struct sha256 hash;

	io_addr_host(&addr, host);
	sha256(slice_str(host), &hash);
	memcpy(client.digest, hash.octets, sizeof(client.digest));
	return client;
}

/* Only listen.auth admits a client again, so a node without it fences none. */
static bool is_valid(const struct node *node, struct store_txn *txn,
		     const struct directory_user *user, struct slice address)
{
	return account_is_able(txn, user, ACCOUNT_LOGS_IN) &&
	       !login_protocol_is_off(node, txn, PROTOCOL_SMTP, user->name,
				      SLICE_NONE) &&
	       !(node->settings->auth.count > 0 &&
		 sending_is_fenced(txn, user->id, smtp_login_client(address),
				   node_time_ms(node) / 1000));
}

/* Was its user renamed or removed? listen.auth gives out no such name. */
static bool is_former(const struct node *node, struct store_txn *txn,
		      struct slice login)
{
	struct intent_search search = { .txn = txn, .owner = login };
	struct directory_backend backend;
	struct directory_intent intent;
	struct roster_entry kept;

	if (node->settings->auth.count == 0 ||
	    directory_home_has_backend(
		    directory_user_home(txn, login, &backend)))
		return false;
	while (intent_search_next(&search, &intent))
		if (undo_keeps_account(txn, &intent) &&
		    names_is_owner(intent.name, login))
			return true;
	return sending_name_has_ended(txn, login, node_time_ms(node)) ||
	       kept_address_find(txn, login, SLICE_NONE, &kept);
}

/* The cluster's own mail is counted for its owner, before the relay gets it. */
static bool is_of_cluster(const struct settings *settings,
			  struct store_txn *txn, struct slice key,
			  struct arena *arena)
{
	struct buf own = { 0 };
	bool is_same;

	if (!settings->smtp.user)
		return false;
	user_names_add_key(settings,
			   user_names_current(settings, txn,
					      slice_str(settings->smtp.user),
					      arena),
			   &own);
	is_same = slice_eq(buf_slice(&own), key);
	buf_fini(&own);
	return is_same;
}

/* A name without an account may be a backend's, or another SASL service's. */
enum err smtp_login_judge(const struct node *node, struct store_txn *txn,
			  const struct policy_request *request,
			  struct arena *arena, struct sending_count *count_r)
{
	const struct settings *settings = node->settings;
	struct slice login =
		user_names_current(settings, txn, request->login, arena);
	struct directory_user user;
	bool has_account = user_names_resolve(settings, txn, login, &user);
	struct buf key = { 0 };
	enum err err = ERR_NONE;

	if (has_account ? !is_valid(node, txn, &user, request->client)
			: is_former(node, txn, login))
		return ERR_DENIED;
	user_names_add_key(settings, login, &key);
	if (request->is_rcpt &&
	    !is_of_cluster(settings, txn, buf_slice(&key), arena))
		err = sending_check(
			node, txn,
			arena_slice(arena,
				    has_account ? user.name : buf_slice(&key)),
			SENDING_OWN, count_r);
	buf_fini(&key);
	return err;
}

const char *smtp_login_refusal(enum err err, const struct sending_count *count,
			       struct arena *arena)
{
	if (err == ERR_DENIED)
		return "421 4.7.0 The login has ended, log in again";
	if (err != ERR_LIMIT)
		return POLICY_UNJUDGED;
	return arena_printf(arena,
			    "450 4.7.1 The sending limit of %" PRIu32
			    " recipients an hour is reached, try again after "
			    "the full hour (UTC)",
			    count->limit);
}
