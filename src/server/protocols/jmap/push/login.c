/*
 * The credentials that a subscription belongs to, and the port's request PUSH.
 *
 * They are written as the id of the application password or 0, a space, and a
 * digest of the cluster, the user's id and the version of the password.
 * While the user has a second factor, the 0 stands for OAuth only, and the
 * digest says so: subscriptions that the password has made then end.
 */
#include <inttypes.h>

#include "base/text/base64.h"
#include "cluster/access/actor.h"
#include "io/net/web_push.h"
#include "node/core/node.h"
#include "server/protocols/jmap/push/push.h"
#include "server/accounts/login/login_profile.h"

static void add_login(const struct node *node,
		      const struct directory_user *user, uint64_t credential,
		      bool only_oauth, struct buf *out)
{
	struct sha256 hash;

	buf_printf(out, "%s %" PRIu64 " %" PRIu32, node->identity.cluster,
		   user->id, user->keys.version);
	if (only_oauth)
		buf_add_str(out, " oauth");
	sha256(buf_slice(out), &hash);
	buf_clear(out);
	buf_printf(out, "%" PRIu64 " ", credential);
	hex_encode(sha256_slice(&hash), out);
}

bool push_login_is_valid(const struct node *node, struct store_txn *txn,
			 const struct directory_user *user,
			 const json_t *record)
{
	struct slice login = jmap_slice(json_object_get(record, "login"));
	struct credential credential;
	struct buf expected = { 0 };
	uint64_t id;
	bool is_same;

	if (!slice_to_u64(slice_first(login, slice_find(login, ' ')),
			  UINT64_MAX, &id))
		return false;
	add_login(node, user, id, id == 0 && two_factor_is_on(txn, user->id),
		  &expected);
	is_same = slice_eq(login, buf_slice(&expected));
	buf_fini(&expected);
	return is_same && account_is_able(txn, user, ACCOUNT_LOGS_IN) &&
	       !login_protocol_is_off(node, txn, PROTOCOL_IMAP, user->name,
				      SLICE_NONE) &&
	       (id == 0 || credential_find(txn, user->id, id, &credential));
}

enum err jmap_port_push(struct flow *flow, struct store_txn *txn)
{
	const struct jmap_request *request = flow->owner;
	const struct settings_texts *allowed =
		&flow->node->settings->jmap_push_hosts;
	const struct directory_user user = { .id = request->context.user_id,
					     .keys.version =
						     request->key_version };
	struct jmap_ask_push *ask = &request->ask->push;
	struct buf login = { 0 };

	if (!request->has_actor)
		add_login(flow->node, &user, request->credential,
			  request->by_oauth && two_factor_is_on(txn, user.id),
			  &login);
	ask->login = arena_slice(ask->arena, buf_slice(&login));
	ask->hosts =
		arena_zalloc(ask->arena, allowed->count + 1, sizeof(char *));
	for (; ask->host_count < allowed->count; ask->host_count++)
		ask->hosts[ask->host_count] = arena_printf(
			ask->arena, "%s", allowed->at[ask->host_count]);
	ask->is_key = web_push_is_key;
	buf_fini(&login);
	return ERR_NONE;
}
