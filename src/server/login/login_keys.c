/*
 * The keys for a SCRAM exchange (login_keys).
 *
 * They come from the local replica. If the user is not there, the replica is
 * brought up to date and read again; only then does the client get fake keys.
 */
#include "base/mem.h"
#include "server/login/login_actor.h"
#include "server/login/login_request.h"

struct lookup {
	struct login_request request;
	struct slice name;
	login_keys_done *done;
	void *owner;
	bool refreshed;
	struct auth_keys keys;
};

static void finish(struct login_request *request)
{
	struct lookup *lookup = container_of(request, struct lookup, request);

	lookup->done(lookup->owner, request->err,
		     request->err ? NULL : &lookup->keys);
	mem_free(lookup);
}

static void look(struct login_request *request)
{
	struct lookup *lookup = container_of(request, struct lookup, request);
	const struct node *node = request->loop->node;
	struct directory_user user;
	struct store_txn *txn;
	struct slice name;
	bool found;

	if (!login_read_begin(node, &txn)) {
		login_request_end(request, ERR_UNAVAILABLE);
		return;
	}
	name = login_names_split(node, txn, lookup->name).actor;
	found = login_find_user(node, txn, name, &user) &&
		login_has_password(node, txn, &user) &&
		login_copy_keys(&user, &lookup->keys);
	request->login->scram.user_id = found ? user.id : 0;
	request->login->scram.key_version = found ? user.keys.version : 0;
	if (!login_read_end(&txn)) {
		login_request_end(request, ERR_UNAVAILABLE);
		return;
	}
	if (!found && !lookup->refreshed) {
		lookup->refreshed = true;
		login_request_refresh(request, look);
		return;
	}
	/* Also without a majority: an error would reveal which users exist. */
	if (!found)
		login_fake_keys(node, name, &lookup->keys);
	login_request_end(request, ERR_NONE);
}

void login_keys(struct login *login, struct slice name, login_keys_done *done,
		void *owner)
{
	struct lookup *lookup = mem_zalloc(1, sizeof(*lookup));

	login_request_init(&lookup->request, login, finish);
	lookup->name = name;
	lookup->done = done;
	lookup->owner = owner;
	look(&lookup->request);
}
