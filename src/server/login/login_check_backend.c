/*
 * A foreign backend's verdict on a password.
 *
 * A migrated user's old server refuses a password that was reset there, but
 * also any password of an account that was disabled after the migration. Only
 * in the first case does it still admit the proxy user for that account.
 */
#include "server/login/login_check_impl.h"

static void backend_answered(struct login_request *request);

static void judge_alone(struct check *check)
{
	const struct auth_login *credentials = &check->credentials;
	bool by_keys = is_scram(credentials) ||
		       (!credentials->proved && !check->external.vouches);

	if (check->needs_backend && by_keys && !check->settled)
		check->right = false;
	login_check_judge(check);
}

/*
 * The backend judges the password, so a change there takes effect at once. Only
 * a password that was set here, with a proxy user to log in by, is enough.
 */
void login_check_ask_backend(struct check *check)
{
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
	    check->target_name.len > 0)
		judge_alone(check);
	else
		login_foreign_dial(&check->foreign, credentials->password,
				   backend_answered);
}

static void keys_settled(struct login_request *request)
{
	login_check_judge(check_of(request));
}

/* A migrated user gets in by the stored keys, once they are up to date. */
static void old_login_accepted(struct check *check)
{
	login_backend_drop(&check->foreign.backend);
	check->settled = true;
	if (check->keys_match)
		login_foreign_settle(&check->foreign, NULL, keys_settled);
	else
		login_foreign_record(&check->foreign,
				     check->credentials.password,
				     login_check_again);
}

static void keys_refused(struct check *check)
{
	check->right = false;
	login_foreign_settle(&check->foreign, &check->keys, keys_settled);
}

/* A disabled account confirms nothing: it may be enabled again. */
static void account_probed(struct login_request *request)
{
	struct check *check = check_of(request);
	enum err err = check->foreign.err;

	login_backend_drop(&check->foreign.backend);
	if (err == ERR_DISABLED && check->needs_backend)
		judge_alone(check);
	else if (err == ERR_DISABLED)
		login_check_judge(check);
	else if (err)
		login_request_end(request, err);
	else
		keys_refused(check);
}

static void old_server_answered(struct check *check, enum err err)
{
	if (!err)
		old_login_accepted(check);
	else if (err == ERR_UNAVAILABLE || !check->keys_match)
		login_check_judge(check);
	else if (node_of(check)->settings->login_confirm ==
			 SETTINGS_CONFIRM_ALWAYS ||
		 check->foreign.route.backend.user.len == 0)
		keys_refused(check);
	else
		login_foreign_dial(&check->foreign, SLICE_NONE, account_probed);
}

static void backend_answered(struct login_request *request)
{
	struct check *check = check_of(request);
	const struct login_route *route = &check->foreign.route;
	bool migrated = route->old_user.len > 0;
	enum err err = check->foreign.err;
	/* A session by command has other mailboxes while this one is down. */
	bool is_optional = !check->needs_backend &&
			   (migrated || (check->keys_match &&
					 route->way == LOGIN_WAY_BY_COMMAND));

	if (err == ERR_UNAVAILABLE && !is_optional) {
		login_request_end(request, err);
		return;
	}
	if (migrated) {
		old_server_answered(check, err);
		return;
	}
	if (err != ERR_UNAVAILABLE) {
		check->right = !err;
		check->by_backend = !err;
	}
	/* A user may be barred from the other protocols alone. */
	if (err == ERR_AUTH && check->keys_match && route->learned &&
	    request->login->protocol == BACKEND_IMAP)
		keys_refused(check);
	else
		login_check_judge(check);
}
