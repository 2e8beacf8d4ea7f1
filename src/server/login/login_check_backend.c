/*
 * A foreign backend's verdict on a password.
 */
#include "server/login/login_check_impl.h"

static void backend_answered(struct login_request *request);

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
		login_check_judge(check);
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
		login_foreign_settle(&check->foreign, true, keys_settled);
	else
		login_foreign_record(&check->foreign,
				     check->credentials.password,
				     login_check_again);
}

/* A session by command has other mailboxes while this backend is down. */
static void backend_answered(struct login_request *request)
{
	struct check *check = check_of(request);
	const struct login_route *route = &check->foreign.route;
	bool migrated = route->old_user.len > 0;
	enum err err = check->foreign.err;

	if (migrated && !err) {
		old_login_accepted(check);
		return;
	}
	if (err != ERR_UNAVAILABLE) {
		check->right = !err;
		check->by_backend = !err;
	} else if (!migrated &&
		   (!check->keys_match || route->way != LOGIN_WAY_BY_COMMAND)) {
		login_request_end(request, err);
		return;
	}
	/* A user may be barred from the other protocols alone. */
	if (err == ERR_AUTH && check->keys_match && route->learned &&
	    (migrated || request->login->protocol == BACKEND_IMAP))
		login_foreign_settle(&check->foreign, false, keys_settled);
	else
		login_check_judge(check);
}
