/*
 * A foreign backend's verdict on a password.
 *
 * A migrated user's old server refuses a password that was reset there, but
 * also any password of an account that was disabled after the migration. Only
 * in the first case does it still admit the proxy user for that account.
 */
#include "server/accounts/login/check/login_check_impl.h"

enum {
	DIAL,
	TAKE_ANSWER,
	OLD_SERVER,
	TAKE_PROBE,
	REFUSE_KEYS,
	JUDGE_ALONE
};

static bool is_judged_here(const struct check *check)
{
	return check->distrusts_backend &&
	       (check->has_own_password ||
		(check->external.asked &&
		 check->external.ask.answer.err != ERR_NOTFOUND));
}

/*
 * The backend judges the password, so a change there takes effect at once. Only
 * a password that was set here, with a proxy user to log in by, is enough.
 */
static struct flow_next dial(struct flow *flow)
{
	struct check *check = flow->owner;
	const struct auth_login *credentials = &check->credentials;
	const struct login_route *route = &check->foreign.route;
	bool has_password = !credentials->proved && !credentials->wrong &&
			    credentials->password.len > 0;
	bool is_enough =
		check->right && !route->learned && route->backend.user.len > 0;

	check->keys_match = check->right;
	check->by_backend = false;
	login_backend_drop(&check->foreign.backend);
	if ((route->way == LOGIN_WAY_LOCAL && route->old_user.len == 0) ||
	    check->settled || !has_password || is_enough ||
	    check->target_name.len > 0 ||
	    (!check->right && is_judged_here(check)))
		return flow_go(flow, JUDGE_ALONE);
	return login_foreign_dial(&check->foreign, credentials->password,
				  TAKE_ANSWER);
}

static struct flow_next take_answer(struct flow *flow)
{
	struct check *check = flow->owner;
	const struct login_route *route = &check->foreign.route;
	bool migrated = route->old_user.len > 0;
	enum err err = flow->err;
	/* A session by command has other mailboxes while this one is down. */
	bool is_optional = !check->needs_backend &&
			   (migrated || (check->keys_match &&
					 route->way == LOGIN_WAY_BY_COMMAND));

	if (err == ERR_UNAVAILABLE && !is_optional)
		return flow_end(flow, err);
	if (migrated)
		return flow_check(flow, err, OLD_SERVER);
	if (err != ERR_UNAVAILABLE) {
		check->right = !err;
		check->by_backend = !err;
	}
	/* A user may be barred from the other protocols alone. */
	if (err == ERR_AUTH && check->keys_match && route->learned &&
	    check->request.login->protocol == BACKEND_IMAP)
		return flow_go(flow, REFUSE_KEYS);
	return flow_end(flow, ERR_NONE);
}

/* A migrated user gets in by the stored keys, once they are up to date. */
static struct flow_next old_server(struct flow *flow)
{
	struct check *check = flow->owner;
	struct login_foreign *foreign = &check->foreign;

	if (!flow->err) {
		login_backend_drop(&foreign->backend);
		check->settled = true;
		if (check->keys_match)
			return login_foreign_settle(foreign, NULL, FLOW_DONE);
		check->has_new_keys = true;
		return login_foreign_record(
			foreign, check->credentials.password, FLOW_DONE);
	}
	if (flow->err == ERR_UNAVAILABLE || !check->keys_match)
		return flow_end(flow, ERR_NONE);
	if (flow->node->settings->login_confirm == SETTINGS_CONFIRM_ALWAYS ||
	    foreign->route.backend.user.len == 0)
		return flow_go(flow, REFUSE_KEYS);
	return login_foreign_dial(foreign, SLICE_NONE, TAKE_PROBE);
}

/* A disabled account confirms nothing: it may be enabled again. */
static struct flow_next take_probe(struct flow *flow)
{
	struct check *check = flow->owner;

	login_backend_drop(&check->foreign.backend);
	if (flow->err == ERR_DISABLED)
		return flow_go(flow, JUDGE_ALONE);
	return flow_check(flow, flow->err, REFUSE_KEYS);
}

static struct flow_next refuse_keys(struct flow *flow)
{
	struct check *check = flow->owner;

	check->right = false;
	return login_foreign_settle(&check->foreign, &check->keys, FLOW_DONE);
}

static struct flow_next judge_alone(struct flow *flow)
{
	struct check *check = flow->owner;
	const struct auth_login *credentials = &check->credentials;
	bool by_keys = is_scram(credentials) ||
		       (!credentials->proved && !check->external.vouches);

	if (check->needs_backend && by_keys && !check->settled)
		check->right = false;
	return flow_end(flow, ERR_NONE);
}

static const struct flow_step steps[] = {
	[DIAL] = { "ask the backend", dial, THEN(TAKE_ANSWER, JUDGE_ALONE) },
	[TAKE_ANSWER] = { "read its answer", take_answer,
			  THEN(OLD_SERVER, REFUSE_KEYS), TAKES_ERRORS },
	[OLD_SERVER] = { "follow the old server", old_server,
			 THEN(TAKE_PROBE, REFUSE_KEYS), TAKES_ERRORS },
	[TAKE_PROBE] = { "check the old account", take_probe,
			 THEN(REFUSE_KEYS, JUDGE_ALONE), TAKES_ERRORS },
	[REFUSE_KEYS] = { "revoke the keys", refuse_keys, THEN_END },
	[JUDGE_ALONE] = { "judge by the keys", judge_alone, THEN_END },
};

const struct flow_table login_check_backend = FLOW_TABLE("a login", steps);
