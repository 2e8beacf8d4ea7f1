/*
 * KEYS and LOGIN: passes the session's requests to the login service.
 *
 * A backend or frontend of a Cyrus murder is a user with a grant (directory.h).
 * Other users are refused, because they may not see all names and their rights.
 */
#include "server/accounts/login/login.h"
#include "server/protocols/mupdate/mupdate_op.h"

static void answer(struct mupdate_ask *ask, enum err err)
{
	struct mupdate_client *client = ask->owner;

	ask->err = err;
	client->answered(client, ask);
}

static void keys_done(void *owner, enum err err, const struct auth_keys *keys)
{
	struct mupdate_ask *ask = owner;

	if (keys)
		container_of(ask, struct mupdate_ask_keys, ask)->keys = *keys;
	answer(ask, err);
}

void op_mupdate_keys_begin(struct mupdate_client *client,
			   struct mupdate_ask *ask)
{
	ask->owner = client;
	login_keys(&client->login,
		   container_of(ask, struct mupdate_ask_keys, ask)->user,
		   keys_done, ask);
}

static void check_done(void *owner, enum err err,
		       const struct login_user *user unused_arg)
{
	answer(owner, err);
}

void op_mupdate_login_begin(struct mupdate_client *client,
			    struct mupdate_ask *ask)
{
	ask->owner = client;
	login_check(&client->login,
		    container_of(ask, struct mupdate_ask_login, ask)->login,
		    check_done, ask);
}
