/*
 * See upgrade_check.h. The other members tell their releases, and this node's
 * running daemon tells the cluster's level.
 */
#include "cmd/upgrade_check.h"

#include "cmd/admin_client.h"
#include "node/clones/older.h"
#include "node/core/node.h"

#define STATUS_WAIT_MS 10000

/* The reply to `status`, as a new reference; NULL if there is none. */
static json_t *ask_daemon(const char *socket, struct buf *why)
{
	struct admin_client client;
	json_t *reply = NULL;

	if (!admin_client_open(&client, socket)) {
		if (admin_client_request(&client, "status", NULL) ||
		    !admin_client_is_readable(&client, STATUS_WAIT_MS) ||
		    admin_client_read(&client, true, &reply)) {
			reply = NULL;
			buf_printf(why,
				   "the running daemon does not answer at %s, "
				   "so the cluster's feature level is unknown; "
				   "check again when it does, or stop it",
				   socket);
		}
		admin_client_close(&client);
	}
	return reply;
}

static void check_level(const char *socket, bool has_older, struct buf *why)
{
	json_t *reply = ask_daemon(socket, why);
	const json_t *status = json_object_get(reply, "result");
	json_int_t level =
		json_integer_value(json_object_get(status, "feature_level"));
	bool is_held = json_is_true(json_object_get(status, "upgrade_held"));

	if (level > 1 && level < SERVING_FLOOR && (is_held || has_older))
		buf_printf(why,
			   "the cluster %s feature level %u, and this release "
			   "serves no client below %u. %s",
			   is_held ? "is held at" : "still has",
			   (unsigned)level, SERVING_FLOOR,
			   is_held ? "Run `murderctl upgrade finish` first"
				   : "Upgrade or remove the member that keeps "
				     "it there first; see `murderctl status`");
	json_decref(reply);
}

void upgrade_check_cluster(const struct settings *settings, struct buf *why)
{
	struct buf who = { 0 };
	uint32_t lowest = older_find_lowest(settings->data, &who);

	if (lowest < SERVING_FLOOR)
		buf_printf(why, OLDER_REFUSAL, buf_cstr(&who));
	else
		check_level(settings->admin_socket,
			    lowest < own_feature_level(), why);
	buf_fini(&who);
}
