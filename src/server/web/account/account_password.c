/*
 * A user changes the password, if it is the cluster that checks it. Storing one
 * for a user of an outside source would take the account away from that source.
 */
#include "auth/app_password.h"
#include "base/text/unicode.h"
#include "server/web/account/account_call.h"
#include "server/accounts/login/login_request.h"

enum {
	CHECK,
	HASH,
	STORE,
	LOG
};

static enum err check_owner(struct flow *flow, struct store_txn *txn)
{
	struct directory_user user;
	enum err err = account_find_user(flow->owner, txn, &user);

	if (err)
		return err;
	return login_has_password(flow->node, txn, &user) ? ERR_NONE
							  : ERR_CANNOT;
}

static struct flow_next check(struct flow *flow)
{
	const struct account_call *call = flow->owner;
	struct slice password = account_text(call, "new_password");
	unsigned least = flow->node->settings->account_password_min;
	const char *fault = auth_password_fault(password);
	enum err err = flow_read(flow, 0, check_owner);

	if (err == ERR_CANNOT)
		return account_refuse(flow, 409,
				      "Your password was not changed: another "
				      "system manages it.");
	if (err)
		return flow_end(flow, err);
	if (utf8_length(password) < least)
		return account_refuse(
			flow, 400,
			"The new password needs at least %u characters.",
			least);
	if (app_password_has_form(password))
		fault = "is an application password";
	if (slice_eq(password, account_text(call, "password")))
		fault = "is the same as the current one";
	if (slice_eq_nocase(password, buf_slice(&call->user)))
		fault = "is your user name";
	if (fault)
		return account_refuse(flow, 400, "The new password %s.", fault);
	return account_check_password(flow, HASH);
}

static enum err make_keys(struct flow *flow)
{
	struct account_call *call = flow->owner;

	return auth_keys_make(&call->keys, account_text(call, "new_password"),
			      flow->node->random);
}

static struct flow_next hash(struct flow *flow)
{
	const struct account_call *call = flow->owner;

	if (flow->err == ERR_AUTH)
		return account_refuse(flow, 403, ACCOUNT_WRONG_PASSWORD);
	if (flow->err)
		return flow_end(flow, flow->err);
	return flow_on_login_worker(flow, call->user_id, make_keys, STORE);
}

/* Any other change of the password ends the session, and so refuses this. */
static struct flow_next store(struct flow *flow)
{
	const struct account_call *call = flow->owner;
	const struct directory_profile_edit edit = {
		.action = PROFILE_PASSWORD,
		.keys = login_stored_keys(&call->keys),
		.revokes_all =
			json_is_true(json_object_get(call->input, "revoke")),
	};

	return account_propose(flow, edit, LOG);
}

static struct flow_next log_change(struct flow *flow)
{
	const struct account_call *call = flow->owner;
	struct log_event event;

	client_event(&call->request->gate->dialog->head.client,
		     "password_change", &event);
	log_event_str(&event, "result", flow->err ? err_name(flow->err) : "ok");
	log_event_text(&event, "user", buf_slice(&call->user));
	log_event_write(&event, LOG_LEVEL_INFO);
	return flow_end(flow, flow->err);
}

static const struct flow_step steps[] = {
	[CHECK] = { "check both passwords", check, THEN(HASH), WAITS_LONG },
	[HASH] = { "hash the new one", hash, THEN(STORE), TAKES_ERRORS },
	[STORE] = { "store it", store, THEN(LOG) },
	[LOG] = { "log the change", log_change, THEN_END, TAKES_ERRORS },
};

const struct flow_table account_change_password =
	FLOW_TABLE("a password change", steps);
