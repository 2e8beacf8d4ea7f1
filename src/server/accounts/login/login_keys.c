/*
 * The keys for a SCRAM exchange (login_keys).
 *
 * They come from the local replica. If the user is not there, the replica is
 * brought up to date and read again; only then does the client get fake keys.
 */
#include "base/mem.h"
#include "server/accounts/login/login_actor.h"
#include "server/accounts/login/login_request.h"

struct lookup {
	struct login_request request;
	struct slice name;
	login_keys_done *done;
	void *owner;
	struct slice actor; /* the part of `name` whose password counts */
	struct auth_keys keys;
};

enum {
	LOOK,
	LOOK_AGAIN
};

static enum err find_keys(struct flow *flow, struct store_txn *txn)
{
	struct lookup *lookup = flow->owner;
	struct login *login = lookup->request.login;
	struct directory_user user;
	bool found;

	lookup->actor =
		login_names_split(&lookup->request, txn, lookup->name).actor;
	found = login_find_user(flow->node, txn, lookup->actor, &user) &&
		login_has_password(flow->node, txn, &user) &&
		login_copy_keys(&user, &lookup->keys);
	login->scram.user_id = found ? user.id : 0;
	login->scram.key_version = found ? user.keys.version : 0;
	return found ? ERR_NONE : ERR_NOTFOUND;
}

static struct flow_next look(struct flow *flow)
{
	enum err err = flow_read(flow, 0, find_keys);

	if (err != ERR_NOTFOUND)
		return flow_end(flow, err);
	return flow_read_index(flow, 0, LOOK_AGAIN);
}

/* Also without a majority: an error would reveal which users exist. */
static struct flow_next look_again(struct flow *flow)
{
	struct lookup *lookup = flow->owner;
	enum err err = flow_read(flow, 0, find_keys);

	if (err != ERR_NOTFOUND)
		return flow_end(flow, err);
	login_fake_keys(flow->node, lookup->actor, &lookup->keys);
	return flow_end(flow, ERR_NONE);
}

static const struct flow_step steps[] = {
	[LOOK] = { "find the keys", look, THEN(LOOK_AGAIN) },
	[LOOK_AGAIN] = { "find new keys", look_again, THEN_END, TAKES_ERRORS },
};

static const struct flow_table table = FLOW_TABLE("a SCRAM login", steps);

static void finish(struct flow *flow)
{
	struct lookup *lookup = flow->owner;

	lookup->done(lookup->owner, flow->err,
		     flow->err ? NULL : &lookup->keys);
	arena_fini(&lookup->request.names);
	mem_free(lookup);
}

void login_keys(struct login *login, struct slice name, login_keys_done *done,
		void *owner)
{
	struct lookup *lookup = mem_zalloc(1, sizeof(*lookup));

	login_request_init(&lookup->request, login, lookup);
	lookup->name = name;
	lookup->done = done;
	lookup->owner = owner;
	flow_start(&lookup->request.flow, &table, finish);
}
