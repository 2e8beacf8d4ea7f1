/*
 * USER_KEYS and PASSWORD: passes the session's requests to the login service,
 * and sets up the user that it returns.
 */
#include "node/core/node.h"
#include "server/protocols/imap/imap_link.h"
#include "server/accounts/login/login.h"

static void keys_done(void *owner, enum err err, const struct auth_keys *keys)
{
	struct flow *flow = owner;
	struct imap_op *op = flow->owner;

	if (keys)
		container_of(op->ask, struct imap_ask_user_keys, ask)->keys =
			*keys;
	flow_resume(flow, err);
}

static struct flow_next find_keys(struct flow *flow)
{
	struct imap_op *op = flow->owner;
	struct imap_ask_user_keys *ask =
		container_of(op->ask, struct imap_ask_user_keys, ask);

	login_keys(&imap_link_of(op->access)->login, ask->user, keys_done,
		   flow);
	return flow_wait(FLOW_DONE);
}

static const struct flow_step keys_steps[] = {
	{ "find the keys", find_keys, THEN_END, WAITS_LONG },
};

const struct imap_op_type op_user_keys =
	IMAP_OP("AUTHENTICATE", keys_steps, struct imap_op, NULL);

static void password_done(void *owner, enum err err,
			  const struct login_user *user)
{
	struct flow *flow = owner;
	struct imap_op *op = flow->owner;

	if (user && imap_link_of(op->access)->login.backend) {
		container_of(op->ask, struct imap_ask_password, ask)->relayed =
			true;
	} else if (user) {
		mail_access_set_user(op->access, user);
		if (op->access->user.ns.admin)
			imap_session_administer(
				imap_link_of(op->access)->dialog.session);
		container_of(op->ask, struct imap_ask_password, ask)->user =
			buf_slice(&op->access->user.name);
	}
	flow_resume(flow, err);
}

static struct flow_next check_password(struct flow *flow)
{
	struct imap_op *op = flow->owner;
	struct imap_ask_password *ask =
		container_of(op->ask, struct imap_ask_password, ask);

	login_check(&imap_link_of(op->access)->login, &ask->login,
		    password_done, flow);
	return flow_wait(FLOW_DONE);
}

static const struct flow_step password_steps[] = {
	{ "check the password", check_password, THEN_END, WAITS_LONG },
};

const struct imap_op_type op_password =
	IMAP_OP("LOGIN", password_steps, struct imap_op, NULL);
