/*
 * Whether the password of a login is right: by the stored keys, an imported
 * hash, an application password, an account source or a foreign backend.
 */
#include "base/text/letter_case.h"
#include "node/core/cluster_clock.h"
#include "node/settings/source_settings.h"
#include "server/accounts/login/check/login_check_steps.h"
#include "server/accounts/login/login_hash.h"
#include "server/accounts/login/login_profile.h"
#include "server/core/conn/password_cache.h"

/* A backend has its own limit, and must not delay the users of others. */
static struct flow_next ask_backend(struct check *check)
{
	check_leave_place(check);
	if (check->is_barred)
		return flow_go(&check->request.flow, JUDGE);
	return flow_call(&check->request.flow, &login_check_backend, JUDGE);
}

/* What the password was checked against: a name or an id can return. */
static struct slice remember_key(const struct check *check)
{
	return check->hash.len > 0 ? buf_slice(&check->hash)
				   : sha256_slice(&check->keys.stored_key);
}

/* A SCRAM proof is for the keys of the exchange's start, which may be gone. */
static bool is_proved(const struct check *check)
{
	const struct login *login = check->request.login;

	if (!check->known || !check->credentials.proved)
		return false;
	return !is_scram(&check->credentials) ||
	       (login->scram.user_id == check->user.id &&
		login->scram.key_version == check->user.key_version);
}

/* With a token, a source says whether the user exists, and by which name. */
static bool must_ask(const struct check *check)
{
	const struct settings *settings = node_of(check)->settings;
	const struct auth_login *credentials = &check->credentials;

	if (check->external.asked || credentials->wrong || credentials->proved)
		return false;
	/* jane@example.org may be the address of another than the user jane. */
	if (has_token(check))
		return login_external_finds_users(settings) &&
		       (!check->has_password ||
			!letter_case_eq(credentials->authcid,
					check->user.name));
	return !check->has_password && login_settings_are_external(settings) &&
	       credentials->password.len > 0 &&
	       (check->foreign.route.way == LOGIN_WAY_LOCAL ||
		check->distrusts_backend);
}

/*
 * An account with a password of its own is not the namesake in LDAP or PAM. A
 * token is good for it, unless it is an administrator, a proxy or a server of
 * a murder. Those need a line in kerberos.map_file.
 */
bool check_is_vouched_for(const struct check *check)
{
	bool is_plain_user = !check->privileged &&
			     check->request.login->role != LOGIN_ROLE_SERVER;

	return check->external.vouches &&
	       (!check->has_password || check->external.ticket.is_mapped ||
		(has_token(check) && is_plain_user));
}

/* The keys of an unknown user are hashed too. */
static enum err hash_password(struct flow *flow)
{
	struct check *check = flow->owner;
	struct slice password = check->credentials.password;
	enum err err;

	if (check->hash.len > 0)
		err = login_hash_check(buf_slice(&check->hash), password,
				       flow->node->random, &check->keys);
	else
		err = auth_keys_check(&check->keys, password);
	check->right = !err && check->has_password && !check->is_barred;
	check->upgrades = check->hash.len > 0 && check->keys.iterations > 0;
	return err;
}

/* Has hash_password already refused this password, with the same inputs? */
static bool is_refuted(struct check *check)
{
	struct buf inputs = { 0 };

	buf_add_octet(&inputs, check->has_password && !check->is_barred);
	buf_add_slice(&inputs, remember_key(check));
	buf_add_slice(&inputs, buf_slice(&check->password_user));
	sha256(buf_slice(&inputs), &check->hashed_with);
	secret_fini(&inputs);
	return login_guard_is_refuted(guard_of(check), now_ms(check),
				      &check->hashed_with,
				      check->credentials.password);
}

static uint64_t current_stamp(const struct check *check)
{
	uint64_t state = login_source_state(&check->external.ask.answer,
					    check->request.login->resumes);

	return login_credential_stamp(state, check->credentials.password);
}

/*
 * The source of the user's password never sees an application password, so
 * cannot count it as a failure. It must still have the same user, enabled.
 */
static struct flow_next verify_credential(struct flow *flow)
{
	struct check *check = flow->owner;
	struct login_external *external = &check->external;
	bool is_valid = check->user.credential != 0;
	bool needs_source = !check->has_password &&
			    login_settings_are_external(flow->node->settings);
	struct flow_next wait;

	if (needs_source && !external->asked &&
	    (is_valid || !check->has_account)) {
		if (!check_has_place(check, LOGIN_LANE_SOURCE, &wait))
			return wait;
		external->now_s = node_time_ms(flow->node) / 1000;
		return login_external_ask(external, buf_slice(&check->actor),
					  SLICE_NONE, RELOAD);
	}
	check->right = is_valid && (!needs_source || external->vouches);
	if (check->right && needs_source &&
	    (check->stamp == 0 || check->stamp != current_stamp(check))) {
		check->right = false;
		external->why = "the source has a new password or a new user "
				"under this name";
	}
	/* Only the source can tell whether a stamped credential has ended. */
	if (!needs_source && check->stamp != 0)
		check->right = false;
	check->by_backend = false;
	check_leave_place(check);
	return flow_go(flow, JUDGE);
}

/* SQL has no row for a disabled user, so a mapped principal needs one too. */
static bool needs_no_source(const struct check *check)
{
	return check->has_password ||
	       (check->external.ticket.is_mapped &&
		(check->request.login->role == LOGIN_ROLE_SERVER ||
		 !source_settings_find_users(node_of(check)->settings)));
}

/*
 * A barred password is not passed on, as a source answers right ones faster. So
 * the account behind a name that has none is looked up first.
 */
static struct flow_next ask_source(struct check *check)
{
	struct flow_next wait;

	if (!check_has_place(check, LOGIN_LANE_SOURCE, &wait))
		return wait;
	if (check->may_be_alias && !check->external_alias.asked &&
	    !has_token(check))
		return login_external_ask(&check->external_alias,
					  buf_slice(&check->actor), SLICE_NONE,
					  RELOAD);
	check->external.is_optional = needs_no_source(check);
	check->withholds |= check->is_barred;
	return login_external_ask(
		&check->external, buf_slice(&check->actor),
		check->is_barred ? SLICE_NONE : check->credentials.password,
		RELOAD);
}

struct flow_next check_verify(struct flow *flow)
{
	struct check *check = flow->owner;
	const struct auth_login *credentials = &check->credentials;
	bool has_password = !credentials->proved && !credentials->wrong &&
			    !has_token(check);
	struct flow_next wait;

	check->upgrades = false;
	if (is_unanswered_guess(check))
		return check_fail_guess(check);
	if (check->by_credential)
		return verify_credential(flow);
	/* The source has vouched for the user, but not for the password. */
	if (check->withholds && !check->is_barred)
		return check_unavailable(
			check, "two-factor login was just turned off");
	if (must_ask(check))
		return ask_source(check);
	if (check->is_barred)
		check->right = false;
	else if (check_is_vouched_for(check))
		check->right = true;
	else if (has_password)
		check->right = check->has_password &&
			       password_cache_has(check->request.loop,
						  remember_key(check),
						  check->user.key_version,
						  credentials->password);
	else
		check->right = is_proved(check);
	if (check->right || !has_password)
		return ask_backend(check);
	if (!check->has_password)
		login_fake_keys(flow->node, credentials->authcid, &check->keys);
	if (is_refuted(check))
		return ask_backend(check);
	if (!check_has_place(check, LOGIN_LANE_STORED, &wait))
		return wait;
	return flow_on_login_worker(flow, check->request.client, hash_password,
				    REMEMBER);
}

struct flow_next check_remember(struct flow *flow)
{
	struct check *check = flow->owner;

	if (flow->err == ERR_UNAVAILABLE)
		return check_unavailable(
			check, "the imported hash cannot be computed");
	if (check->right)
		password_cache_add(check->request.loop, remember_key(check),
				   check->user.key_version,
				   check->credentials.password);
	else if (!flow->err || flow->err == ERR_AUTH)
		login_guard_refute(guard_of(check), now_ms(check),
				   &check->hashed_with,
				   check->credentials.password);
	return ask_backend(check);
}
