/*
 * What the directory says about a login attempt: the user, the user for whom
 * it acts, and the server that has the mail.
 */
#include "auth/app_password.h"
#include "cluster/directory/members/roles.h"
#include "node/core/cluster_clock.h"
#include "node/settings/source_settings.h"
#include "node/settings/user_names.h"
#include "server/accounts/foreign/move_guard.h"
#include "server/accounts/login/login_actor.h"
#include "server/accounts/login/check/login_check_impl.h"
#include "server/accounts/login/login_follower.h"
#include "server/accounts/login/login_identity.h"
#include "server/accounts/login/login_owner.h"
#include "server/accounts/login/login_profile.h"
#include "server/accounts/login/source_watch.h"
#include "server/accounts/recipient/restore_guard.h"

static void forbid(struct check *check, enum err err, const char *why)
{
	check->forbidden = err;
	check->why = why;
}

static bool may(const struct check *check, struct store_txn *txn,
		enum action action)
{
	return login_may(node_of(check), txn, check->user.name, check->shown_by,
			 action);
}

static bool may_for(const struct check *check, struct store_txn *txn,
		    enum action action, struct slice target)
{
	return login_may_for(node_of(check), txn, check->user.name, action,
			     target);
}

/* Also a user of a foreign backend who has no record; `row_r` borrows. */
static bool find_target(struct check *check, struct store_txn *txn,
			struct slice typed, struct login_route *route,
			struct directory_user *row_r)
{
	if (login_find_user(node_of(check), txn, typed, row_r))
		return true;
	check->target_is_unknown = check->external.vouches;
	if (login_find_user(node_of(check), txn, check->external_target.user,
			    row_r))
		return true;
	if (check->external_target.vouches)
		typed = check->external_target.user;
	login_route_find(node_of(check), txn, typed, route);
	*row_r = (struct directory_user){
		.name = route->user,
		.id = route->id,
		.enabled = true,
	};
	return route->way != LOGIN_WAY_LOCAL;
}

/* `typed` is the name of the user for whom the login is meant. */
static void load_target(struct check *check, struct store_txn *txn,
			struct slice typed)
{
	struct login_route route = { 0 };
	struct directory_user row;
	bool found = find_target(check, txn, typed, &route, &row);
	bool self = found && row.id == check->user.id;

	if (!self)
		buf_add_slice(&check->target_name, found ? row.name : typed);
	login_route_fini(&route);
	if (self)
		return;
	check->target_is_new = !found &&
			       check->request.login->role == LOGIN_ROLE_USER &&
			       may(check, txn, ACTION_LOG_IN_FOR_NEW_USER);
	if (!found || check->request.login->role != LOGIN_ROLE_USER ||
	    !may_for(check, txn, ACTION_LOG_IN_FOR,
		     buf_slice(&check->target_name)))
		forbid(check, ERR_DENIED, "authzid");
	else if (login_external_is_others(&check->external_target,
					  buf_slice(&check->target_name)))
		forbid(check, ERR_DENIED, "address_of_another");
	else if (!account_is_able(txn, &row, ACCOUNT_IS_ENTERED))
		forbid(check, ERR_DISABLED, "disabled");
	else
		check->target = (struct login_user){
			.name = buf_slice(&check->target_name),
			.id = row.id,
			.group = row.group,
			.key_version = row.keys.version,
		};
}

/* `target`: from "target*user". Some clients repeat that name as authzid. */
static void load_rights(struct check *check, struct store_txn *txn,
			struct slice target)
{
	const struct auth_login *credentials = &check->credentials;
	enum login_role role = check->request.login->role;
	struct slice authzid = credentials->authzid;

	check->forbidden = ERR_NONE;
	check->target = (struct login_user){ 0 };
	check->target_is_new = check->target_is_unknown = false;
	buf_clear(&check->target_name);
	if (slice_eq(authzid, credentials->authcid))
		authzid = SLICE_NONE;
	authzid = login_current_name(&check->request, txn, authzid);
	if (target.len > 0 && authzid.len > 0 && !slice_eq(target, authzid))
		forbid(check, ERR_DENIED, "authzid");
	else if (target.len > 0 || authzid.len > 0)
		load_target(check, txn, target.len > 0 ? target : authzid);
	if (check->forbidden)
		return;
	if (role == LOGIN_ROLE_DELIVERY &&
	    !may(check, txn, ACTION_LOG_IN_TO_LMTP))
		forbid(check, ERR_DENIED, "not_proxy");
	else if (role == LOGIN_ROLE_USER && !check->request.login->elsewhere &&
		 !login_node_is_open(node_of(check), txn) &&
		 !may(check, txn, ACTION_LOG_IN_AT_ANY_NODE))
		forbid(check, ERR_CANNOT, "not_frontend");
}

static void take_foreign_user(struct check *check)
{
	const struct login_route *route = &check->foreign.route;

	buf_set(&check->name, route->user);
	check->user.name = buf_slice(&check->name);
	check->user.id = route->id;
	check->user.group = route->group;
	check->user.key_version = route->key_version;
	check->enabled = route->enabled;
}

/* A user of a foreign backend may have no keys here, and no record. */
static void load_route(struct check *check, struct store_txn *txn,
		       struct slice target)
{
	enum login_role role = check->request.login->role;
	struct login_route *route = &check->foreign.route;
	const struct node *node = node_of(check);
	struct slice name =
		check->external.user.len > 0
			? check->external.user
			: login_current_name(&check->request, txn,
					     check->credentials.authcid);

	if (role == LOGIN_ROLE_SERVER || role == LOGIN_ROLE_DELIVERY)
		return;
	login_route_find(node, txn,
			 check->known && check->target.id ? check->target.name
							  : name,
			 route);
	/* Only IMAP can pass single commands to a backend. */
	if (route->way == LOGIN_WAY_BY_COMMAND &&
	    check->request.login->protocol != BACKEND_IMAP)
		route->way = LOGIN_WAY_RELAY;
	if (route->way == LOGIN_WAY_LOCAL || check->known)
		return;
	take_foreign_user(check);
	buf_clear(&check->key);
	user_names_add_key(node->settings, route->user, &check->key);
	check->attempt.user =
		route->recorded ? check->user.name : buf_slice(&check->key);
	load_rights(check, txn, target);
}

/* False: the user has none, or its keys are damaged. */
static bool load_password(struct check *check, struct store_txn *txn,
			  const struct directory_user *row)
{
	if (!login_has_password(node_of(check), txn, row))
		return false;
	buf_add_slice(&check->hash, row->keys.hash);
	return check->hash.len > 0 || login_copy_keys(row, &check->keys);
}

/* Whether the password was learned, and a recorded backend still judges it. */
static bool is_judged_by_backend(const struct node *node, struct store_txn *txn,
				 struct slice user)
{
	struct login_route route = { 0 };
	bool judged;

	login_route_find(node, txn, user, &route);
	judged = route.learned;
	login_route_fini(&route);
	return judged;
}

static bool needs_backend(const struct node *node, struct store_txn *txn,
			  const struct directory_user *row)
{
	struct directory_account account;
	struct directory_backend backend;

	if (node->settings->login_confirm != SETTINGS_CONFIRM_ALWAYS)
		return node->settings->login_confirm ==
			       SETTINGS_CONFIRM_UNTIL_REMOVED &&
		       is_judged_by_backend(node, txn, row->name);
	directory_account_get(txn, row->name, &account);
	return account.learned != 0 && account.learned == row->keys.version &&
	       (account.old_login.backend.len > 0 ||
		directory_user_home(txn, row->name, &backend) !=
			DIRECTORY_HOME_LOCAL);
}

static bool offers_credential(const struct auth_login *credentials)
{
	return !credentials->proved && !credentials->wrong &&
	       !auth_mechanism_has_token(credentials->mechanism) &&
	       app_password_has_form(credentials->password);
}

/* `credential` has stood in for the password, or is NULL. */
static void load_profile(struct check *check, struct store_txn *txn,
			 const struct credential *credential)
{
	const struct login *login = check->request.login;
	uint8_t protocol = login_protocol(login);
	bool acts = check->target.id != 0;

	check->by_credential |= credential || login->resumes ||
				(check->foreign.route.way == LOGIN_WAY_LOCAL &&
				 offers_credential(&check->credentials));
	check->external.wants_identity =
		check->by_credential || protocol == PROTOCOL_ACCOUNT;
	check->stamp = credential ? credential->stamp : 0;
	if (credential)
		check->user.credential = credential_id(&credential->hash);
	if ((credential || protocol == PROTOCOL_ACCOUNT) &&
	    check->target_name.len > 0) {
		check->target_is_new = false;
		forbid(check, ERR_DENIED, "authzid");
	} else if (credential && !(credential->protocols & protocol)) {
		forbid(check, ERR_AUTH, "app_password_protocol");
	} else if (!check->forbidden && check->user.name.len > 0 &&
		   (login_protocol_is_off(node_of(check), txn, protocol,
					  check->user.name, SLICE_NONE) ||
		    (acts && login_protocol_is_off(node_of(check), txn,
						   protocol, check->target.name,
						   check->user.name)))) {
		forbid(check, ERR_DISABLED, "protocol_disabled");
	}
}

/*
 * Every way in comes here. A Kerberos ticket is had for the password alone,
 * while an OAuth provider can ask for a second factor itself.
 */
static void load_second_factor(struct check *check, struct store_txn *txn,
			       uint64_t account_id)
{
	const struct login *login = check->request.login;
	const struct node *node = node_of(check);
	bool is_page = login->proof && login->serves == PROTOCOL_ACCOUNT;
	bool is_first_factor =
		!check->by_credential &&
		!auth_mechanism_has_token(check->credentials.mechanism);
	struct directory_user meant;
	bool lacks_code;

	check->may_be_alias = is_first_factor && !is_page && account_id == 0 &&
			      login_external_finds_users(node->settings) &&
			      two_factor_is_known(txn);
	if (check->may_be_alias && check->external_alias.user.len > 0 &&
	    login_find_user(node, txn, check->external_alias.user, &meant))
		account_id = meant.id;
	lacks_code = is_first_factor && (two_factor_is_on(txn, account_id) ||
					 two_factor_is_on(txn, check->user.id));
	check->needs_code = lacks_code && is_page;
	check->is_barred = lacks_code && !is_page;
}

static void check_identity(struct check *check, struct store_txn *txn)
{
	uint64_t bound =
		login_identity_bound(node_of(check), txn, check->user.name);
	uint64_t shown = login_identity_shown(&check->external.ask.answer);

	/* A login that needs no source is not that of a later user. */
	if (bound == LOGIN_IDENTITY_NOBODY &&
	    check->external.ask.answer.err == ERR_NOTFOUND)
		return;
	check->lacks_identity = bound != 0 && shown == 0;
	if (check->lacks_identity)
		shown = login_identity_shown(
			&check->external_identity.ask.answer);
	if (bound != 0 && shown != bound) {
		check->target_is_new = false;
		forbid(check, ERR_DISABLED, "identity_changed");
	}
}

/* A proxy passes on the new user's login. An administrator may see the mail. */
static void check_target_identity(struct check *check, struct store_txn *txn)
{
	const struct node *node = node_of(check);
	uint64_t bound = login_identity_bound(node, txn, check->target.name);
	uint64_t shown =
		login_identity_shown(&check->external_target.ask.answer);

	check->target_is_bound =
		bound != 0 && !may_for(check, txn, ACTION_OVERRIDE_LOGIN_RULES,
				       check->target.name);
	if (check->target_is_bound && check->external_target.vouches &&
	    shown != bound)
		forbid(check, ERR_DISABLED, "identity_changed");
}

/* A lock in a source also stops a proxy. */
static void check_target_lock(struct check *check, struct store_txn *txn)
{
	const struct node *node = node_of(check);
	struct login_external *target = &check->external_target;
	struct slice name = buf_slice(&check->target_name);
	struct directory_user row;

	target->by_proxy =
		!may_for(check, txn, ACTION_OVERRIDE_LOGIN_RULES, name);
	target->now_s = target->by_proxy ? node_time_ms(node) / 1000 : 0;
	target->wants_identity = target->by_proxy; /* for `passwd -l` */
	target->is_judged = target->by_proxy && check->target.id != 0 &&
			    directory_user_find(txn, name, &row) &&
			    login_is_judged_by_source(node, txn, &row);
	if (!target->is_judged)
		return;
	target->identity = login_identity_bound(node, txn, name);
	if (target->asked &&
	    login_owner_is_refused(node, name, target->identity,
				   &target->ask.answer))
		forbid(check, ERR_DISABLED, "disabled");
}

/*
 * The page needs the user's main password, and a way to notice its change. LDAP
 * and PAM do not say which of a user's passwords they have accepted.
 */
static void check_page_source(struct check *check)
{
	const struct settings *settings = node_of(check)->settings;
	const struct external_answer *answer = &check->external.ask.answer;

	if ((answer->source == EXTERNAL_LDAP && !settings->account_ldap) ||
	    (answer->source == EXTERNAL_PAM && !settings->account_pam_service))
		forbid(check, ERR_DISABLED, "account_source");
	else if (login_source_state(answer, true) == 0)
		forbid(check, ERR_DISABLED, "no_password_version");
}

static void load_source_rules(struct check *check, struct store_txn *txn)
{
	const struct external_answer *answer = &check->external.ask.answer;

	check->lacks_identity = check->target_is_bound = false;
	check->awaits_follower = false;
	check->external_target.is_judged = false;
	if (!check->known)
		return;
	if (check->target.id != 0)
		check_target_identity(check, txn);
	if (check->target_name.len > 0)
		check_target_lock(check, txn);
	if (check->has_password || !check->external.asked)
		return;
	if (login_protocol(check->request.login) == PROTOCOL_ACCOUNT)
		check_page_source(check);
	check->awaits_follower =
		answer->count == 1 &&
		login_follower_must_judge(node_of(check), txn, answer->users);
	check_identity(check, txn);
}

/*
 * Without a backend, the old server's passwords cannot be checked. `actor` is
 * NULL if there is no such account.
 */
static void load_move_guard(struct check *check, struct store_txn *txn,
			    const struct directory_user *actor)
{
	const struct login *login = check->request.login;
	const struct node *node = node_of(check);
	bool is_for_status_page = login->elsewhere && login->serves == 0;
	struct directory_user target;

	check->awaits_backend = check->is_guarded = false;
	if (login->role == LOGIN_ROLE_SERVER ||
	    login->role == LOGIN_ROLE_DELIVERY || is_for_status_page ||
	    check->foreign.route.way != LOGIN_WAY_LOCAL ||
	    move_guard_kind(node, txn) == SETTINGS_OLD_NONE)
		return;
	if (check->target.id == 0)
		check->is_guarded =
			actor && move_guard_defers(node, txn, actor);
	else if (directory_user_find(txn, check->target.name, &target))
		check->is_guarded = move_guard_defers(node, txn, &target);
	check->awaits_backend = (!actor || check->is_guarded) &&
				move_guard_awaits_backend(node, txn);
}

/* An account that is only partly back may lack its keys, too. */
static void load_restore_guard(struct check *check, struct store_txn *txn,
			       const struct directory_user *actor)
{
	const struct login *login = check->request.login;
	bool reads_mail = login->role != LOGIN_ROLE_SERVER &&
			  login->role != LOGIN_ROLE_DELIVERY &&
			  !(login->elsewhere && login->serves == 0);
	struct directory_user target;

	if (actor && check->target_name.len > 0)
		actor = directory_user_find(txn, buf_slice(&check->target_name),
					    &target)
				? &target
				: NULL;
	check->awaits_restore =
		actor ? reads_mail && restore_guard_defers(txn, actor)
		      : restore_guard_awaits_names(txn);
}

enum err login_check_load(struct flow *flow, struct store_txn *txn)
{
	struct check *check = flow->owner;
	const struct auth_login *credentials = &check->credentials;
	const struct node *node = node_of(check);
	struct directory_user row;
	struct login_names names;
	struct credential credential;
	bool has_credential;
	bool found;

	names = login_names_split(&check->request, txn, credentials->authcid);
	names.actor = login_external_actor(&check->external, txn, names.actor);
	found = login_find_user(node, txn, names.actor, &row);
	buf_clear(&check->hash);
	check->has_password = found && load_password(check, txn, &row);
	check->needs_backend =
		check->has_password && needs_backend(node, txn, &row);
	has_credential =
		found && offers_credential(credentials) &&
		login_find_credential(node, txn, &row, credentials->password,
				      &credential) &&
		credential_is_session(&credential) ==
			check->request.login->resumes;
	check->has_account = found;
	check->has_backends = directory_has_backends(txn);
	check->known = check->has_password || has_credential ||
		       (found && check->external.vouches);
	check->privileged = found && account_acts_for_others(txn, row.name);
	check->shown_by = has_credential && !check->request.login->resumes
				  ? PROOF_APPLICATION
				  : PROOF_LOGIN;
	buf_set(&check->actor, found ? row.name : names.actor);
	check->user = (struct login_user){ 0 };
	check->attempt.user = names.actor;
	check->is_locked = found && row.locked;
	if (check->known) {
		buf_set(&check->name, row.name);
		check->user = (struct login_user){
			.name = buf_slice(&check->name),
			.id = row.id,
			.group = row.group,
			.key_version = row.keys.version,
		};
		check->attempt.user = check->user.name;
		check->enabled = account_is_able(txn, &row, ACCOUNT_LOGS_IN);
		load_rights(check, txn, names.target);
	}
	load_route(check, txn, names.target);
	check->distrusts_backend =
		found && check->foreign.route.home == DIRECTORY_HOME_LOCATED &&
		check->target.id == 0 && account_is_privileged(txn, row.name) &&
		roles_are_strict(txn);
	check->has_own_password = check->distrusts_backend &&
				  directory_has_own_password(txn, &row);
	load_profile(check, txn, has_credential ? &credential : NULL);
	load_second_factor(check, txn, found ? row.id : 0);
	load_source_rules(check, txn);
	load_move_guard(check, txn, found ? &row : NULL);
	load_restore_guard(check, txn, found ? &row : NULL);
	return ERR_NONE;
}
