/*
 * The verdict on a login attempt of any mechanism (login_check). The steps are
 * in this order below:
 *
 *   TOKEN   check an OAuth token, which names the user
 *   LOOK    read the user; wait for the throttle, then LOOK again
 *   VERIFY  check the proof or the password, if need be on a worker
 *           (ask LDAP or PAM, if the user has no password here; ask the user's
 *           foreign backend, if it has the last word)
 *   JUDGE   the throttle counts the result, or drops it: wait, then LOOK
 *   UPDATE  create the account of a user from elsewhere; replace a hash by keys
 *   DECIDE  before a refusal, refresh the directory; with new keys, VERIFY
 *   ROUTE   for a user of a foreign backend: record the user, log in there
 *   GROUPS  bring the user's LDAP groups up to date, unless UPDATE has
 *   ADMIT   check the grant or the connection limit, and bind the connection
 *
 * Up to ADMIT the user is the one whose password is checked. If that is a proxy
 * or an administrator, ADMIT may bind the connection to another user.
 *
 * The local replica is enough to let a user in, within `login.stale_max`;
 * before a user is refused it is brought up to date. An unknown user costs the
 * same time as a wrong password.
 */
#include "auth/remember.h"
#include "base/letter_case.h"
#include "base/mem.h"
#include "base/timer.h"
#include "io/pool.h"
#include "server/conn/dialog.h"
#include "server/conn/dialog_limits.h"
#include "server/login/client_login.h"
#include "server/login/login_account.h"
#include "server/login/login_check_impl.h"
#include "server/login/login_hash.h"

/* How often a waiting attempt checks whether its client or the node is gone. */
#define WAIT_STEP_MS 250

static void look(struct login_request *request);
static void verify(struct check *check);
static void hash_run(struct task *task);
static void hash_done(struct task *task);
static void update(struct check *check);
static void decide(struct check *check);
static void decide_refreshed(struct login_request *request);
static void route(struct check *check);
static void recorded(struct login_request *request);
static void connect_backend(struct check *check);
static void connected(struct login_request *request);
static void refresh_groups(struct check *check);
static void admit(struct check *check);
static void grant_refreshed(struct login_request *request);

static struct login_guard *guard_of(const struct check *check)
{
	return node_of(check)->server->login_guard;
}

static struct server_link *link_of(const struct check *check)
{
	return check->request.login->link;
}

static uint64_t now_ms(const struct check *check)
{
	return clock_mono_ms(io_loop_clock(check->request.loop->io));
}

static bool has_token(const struct check *check)
{
	return auth_mechanism_has_token(check->credentials.mechanism);
}

/* ---- delays and refusals ---- */

static void wait_step(struct timer *timer)
{
	struct check *check = container_of(timer, struct check, timer);
	struct login_request *request = &check->request;
	uint64_t now = now_ms(check);
	uint64_t left_ms =
		check->wait_until_ms > now ? check->wait_until_ms - now : 0;

	if (left_ms == 0)
		request->next(request);
	else if (request->loop->stop ||
		 (!link_of(check)->stream &&
		  !atomic_load(&link_of(check)->awaited)))
		login_request_end(request, ERR_UNAVAILABLE);
	else
		timer_set(io_loop_timers(request->loop->io), timer,
			  left_ms < WAIT_STEP_MS ? left_ms : WAIT_STEP_MS);
}

static void wait_for(struct check *check, uint64_t ms, login_step *next)
{
	check->wait_until_ms = now_ms(check) + ms;
	check->request.next = next;
	timer_init(&check->timer, wait_step);
	wait_step(&check->timer);
}

static void end_refused(struct login_request *request)
{
	login_request_end(request, check_of(request)->refusal);
}

/* A refusal waits too, or the guesser would be back at once. */
static void hold_back(struct check *check, uint64_t wait_ms)
{
	if (wait_ms != THROTTLE_REFUSED) {
		check->attempt.has_turn = true;
		wait_for(check, wait_ms, look);
		return;
	}
	client_login_refused(link_of(check), check->attempt.user,
			     check->credentials.mechanism, "throttled");
	check->refusal = ERR_LOCKED;
	wait_for(check, THROTTLE_WAIT_MAX_MS, end_refused);
}

static void fail(struct check *check, enum err err, const char *reason)
{
	client_login_failed_by(link_of(check), check->attempt.user,
			       check->credentials.mechanism, reason,
			       check->external.why);
	check->refusal = err;
	wait_for(check, check->attempt.delay_ms, end_refused);
}

/* The password was not judged, so the throttle does not count it. */
void login_check_unavailable(struct check *check, const char *why)
{
	client_login_unavailable(link_of(check), check->credentials.authcid,
				 check->credentials.mechanism, why);
	login_request_end(&check->request, ERR_UNAVAILABLE);
}

static void fail_forbidden(struct check *check)
{
	client_login_forbidden(link_of(check), check->attempt.user,
			       buf_slice(&check->target_name),
			       check->credentials.mechanism, check->why);
	login_request_end(&check->request, check->forbidden);
}

/* ---- start and end ---- */

static void finish(struct login_request *request)
{
	struct check *check = check_of(request);
	bool bound = !request->err && !check->credentials.early;

	if (!bound)
		login_backend_drop(&request->login->backend);
	check->done(check->owner, request->err, bound ? &check->user : NULL);
	login_foreign_fini(&check->foreign);
	login_external_fini(&check->external);
	login_external_fini(&check->external_target);
	login_groups_fini(&check->groups);
	secret_fini(&check->hash);
	buf_fini(&check->actor);
	buf_fini(&check->key);
	buf_fini(&check->name);
	buf_fini(&check->target_name);
	mem_free(check);
}

static void look_unless_stale(struct login_request *request)
{
	const struct auth_login *credentials = &check_of(request)->credentials;

	if (!request->stale) {
		look(request);
		return;
	}
	client_login_refused(request->login->link, credentials->authcid,
			     credentials->mechanism, "no_majority");
	login_request_end(request, ERR_UNAVAILABLE);
}

static void begin(struct login_request *request)
{
	struct check *check = check_of(request);

	if (check->external.unavailable)
		login_check_unavailable(check, check->external.why);
	else if (check->external_target.unavailable)
		login_check_unavailable(check, check->external_target.why);
	else if (login_guard_is_stale(guard_of(check)))
		login_request_refresh(request, look_unless_stale);
	else
		look(request);
}

/* The token says who the client is, and the client for whom it asks. */
static void token_checked(struct login_request *request)
{
	struct check *check = check_of(request);
	struct auth_login *credentials = &check->credentials;

	if (check->external.unavailable) {
		login_check_unavailable(check, check->external.why);
		return;
	}
	credentials->password = SLICE_NONE;
	credentials->wrong = !check->external.vouches;
	if (check->external.vouches) {
		credentials->authzid = credentials->authcid;
		credentials->authcid = check->external.user;
	}
	login_external_resolve(&check->external, &check->external_target,
			       credentials, begin);
}

void login_check(struct login *login, const struct auth_login *credentials,
		 login_check_done *done, void *owner)
{
	struct check *check = mem_zalloc(1, sizeof(*check));

	login_request_init(&check->request, login, finish);
	check->credentials = *credentials;
	check->foreign.request = &check->request;
	check->external.request = &check->request;
	check->external_target.request = &check->request;
	check->done = done;
	check->owner = owner;
	check->attempt.from = &login->link->client.addr;
	/* The end of a SCRAM exchange has had its turn with the proof. */
	check->attempt.has_turn = is_scram(credentials) &&
				  credentials->proved && !credentials->early;
	if (has_token(check) && !credentials->wrong)
		login_external_token(&check->external, credentials->password,
				     token_checked);
	else
		login_external_resolve(&check->external,
				       &check->external_target, credentials,
				       begin);
}

/* ---- LOOK ---- */

static void look(struct login_request *request)
{
	struct check *check = check_of(request);
	uint64_t wait_ms;

	if (!login_check_load(check)) {
		login_request_end(request, ERR_UNAVAILABLE);
		return;
	}
	/* An attempt that must wait costs no hashing. */
	wait_ms = login_guard_wait_ms(guard_of(check), now_ms(check),
				      &check->attempt);
	if (wait_ms)
		hold_back(check, wait_ms);
	else
		verify(check);
}

/* ---- VERIFY ---- */

/* A user that is added again has the same name and key version, not the id. */
static struct slice remember_key(const struct check *check)
{
	return slice_of(&check->user.id, sizeof(check->user.id));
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

/* With a token, LDAP still says whether the user exists, and by which name. */
static bool must_ask(const struct check *check)
{
	const struct settings *settings = node_of(check)->settings;
	const struct auth_login *credentials = &check->credentials;

	if (check->external.asked || credentials->wrong || credentials->proved)
		return false;
	/* jane@example.org may be the address of another than the user jane. */
	if (has_token(check))
		return settings->ldap.servers.count > 0 &&
		       (!check->has_password ||
			!letter_case_eq(credentials->authcid,
					check->user.name));
	return !check->has_password && login_settings_are_external(settings) &&
	       credentials->password.len > 0 &&
	       check->foreign.route.way == LOGIN_WAY_LOCAL;
}

/*
 * An account with a password of its own is not the namesake in LDAP or PAM. A
 * token is good for it, unless it is an administrator or a proxy.
 */
static bool is_vouched_for(const struct check *check)
{
	return check->external.vouches &&
	       (!check->has_password ||
		(has_token(check) && !check->privileged));
}

/* The user may have another name by now, or have got an account. */
void login_check_again(struct login_request *request)
{
	struct check *check = check_of(request);

	if (check->external.unavailable)
		login_check_unavailable(check, check->external.why);
	else if (!login_check_load(check))
		login_request_end(request, ERR_UNAVAILABLE);
	else
		verify(check);
}

static void verify(struct check *check)
{
	const struct auth_login *credentials = &check->credentials;
	bool has_password = !credentials->proved && !credentials->wrong &&
			    !has_token(check);

	check->upgrades = false;
	if (must_ask(check)) {
		check->external.is_optional = check->has_password;
		login_external_ask(&check->external, buf_slice(&check->actor),
				   credentials->password, login_check_again);
		return;
	}
	if (is_vouched_for(check))
		check->right = true;
	else if (has_password)
		check->right = check->has_password &&
			       remember_has(check->request.loop->remember,
					    now_ms(check), remember_key(check),
					    check->user.key_version,
					    credentials->password);
	else
		check->right = is_proved(check);
	if (check->right || !has_password) {
		login_check_ask_backend(check);
		return;
	}
	if (!check->has_password)
		login_fake_keys(node_of(check), credentials->authcid,
				&check->keys);
	io_pool_post_login(node_of(check)->pool, &check->request.task,
			   hash_run);
}

/* On a worker. The keys of an unknown user are hashed too. */
static void hash_run(struct task *task)
{
	struct check *check = container_of(task, struct check, request.task);
	struct slice password = check->credentials.password;

	if (check->hash.len > 0)
		check->hash_err =
			login_hash_check(buf_slice(&check->hash), password,
					 node_of(check)->random, &check->keys);
	else
		check->hash_err = auth_keys_check(&check->keys, password);
	check->right = !check->hash_err && check->has_password;
	check->upgrades = check->hash.len > 0 && check->keys.iterations > 0;
	task_post(check->request.loop->executor, task, hash_done);
}

static void hash_done(struct task *task)
{
	struct check *check = container_of(task, struct check, request.task);

	if (check->hash_err == ERR_UNAVAILABLE) {
		login_check_unavailable(check,
					"the imported hash cannot be computed");
		return;
	}
	if (check->right)
		remember_add(check->request.loop->remember, now_ms(check),
			     remember_key(check), check->user.key_version,
			     check->credentials.password);
	login_check_ask_backend(check);
}

/* ---- JUDGE ---- */

void login_check_judge(struct check *check)
{
	uint64_t wait_ms = 0;

	if (!check->judged)
		wait_ms = login_guard_judge(guard_of(check), now_ms(check),
					    &check->attempt, check->right);
	if (wait_ms) {
		hold_back(check, wait_ms);
		return;
	}
	check->judged = true;
	update(check);
}

/* ---- UPDATE ---- */

static void upgraded(void *owner)
{
	decide(owner);
}

static void target_answered(struct login_request *request)
{
	struct check *check = check_of(request);
	struct login_external *target = &check->external_target;

	if (target->unavailable)
		login_check_unavailable(check, target->why);
	else if (target->vouches && check->target_is_new)
		login_external_provide(target, login_check_again);
	else if (target->vouches)
		login_check_again(request);
	else
		update(check);
}

static bool must_ask_for_target(const struct check *check)
{
	return check->right && check->enabled &&
	       (check->target_is_new ||
		(check->target_is_unknown && check->forbidden)) &&
	       !check->external_target.asked &&
	       login_settings_are_external(node_of(check)->settings);
}

static void update(struct check *check)
{
	bool is_new = check->right && !check->known &&
		      check->foreign.route.way == LOGIN_WAY_LOCAL;

	if (check->right && is_vouched_for(check) && !check->external.provided)
		login_external_provide(&check->external, login_check_again);
	else if (is_new)
		login_check_unavailable(check,
					"the account cannot be created now");
	else if (must_ask_for_target(check))
		login_external_ask(&check->external_target,
				   buf_slice(&check->target_name), SLICE_NONE,
				   target_answered);
	else if (check->right && check->upgrades)
		login_account_upgrade(check->request.loop, check->user.name,
				      check->user.key_version, &check->keys,
				      upgraded, check);
	else
		decide(check);
}

/* ---- DECIDE ---- */

static void decide(struct check *check)
{
	if ((!check->right || !check->enabled || check->forbidden) &&
	    !check->refreshed)
		login_request_refresh(&check->request, decide_refreshed);
	else if (!check->right)
		fail(check, ERR_AUTH, "credentials");
	else if (!check->enabled)
		fail(check, ERR_DISABLED, "disabled");
	else if (check->forbidden)
		fail_forbidden(check);
	else if (check->credentials.early)
		login_request_end(&check->request, ERR_NONE);
	else
		route(check);
}

static void decide_refreshed(struct login_request *request)
{
	struct check *check = check_of(request);
	uint64_t id = check->user.id;
	uint32_t key_version = check->user.key_version;
	enum login_way way = check->foreign.route.way;

	check->refreshed = true;
	if (request->stale)
		fail(check, ERR_UNAVAILABLE, "no_majority");
	else if (!login_check_load(check))
		login_request_end(request, ERR_UNAVAILABLE);
	else if (check->user.id != id ||
		 check->user.key_version != key_version ||
		 check->foreign.route.way != way)
		verify(check);
	else
		decide(check);
}

/* ---- ROUTE ---- */

static void route(struct check *check)
{
	const struct login_route *route = &check->foreign.route;
	bool learns = check->by_backend && !check->keys_match &&
		      node_of(check)->settings->login_learn;

	check->user.by_backend = check->by_backend;
	if (route->way == LOGIN_WAY_LOCAL)
		refresh_groups(check);
	else if (learns)
		login_foreign_record(&check->foreign,
				     check->credentials.password, recorded);
	else if (route->way == LOGIN_WAY_BY_COMMAND && !route->recorded)
		login_foreign_record(&check->foreign, SLICE_NONE, recorded);
	else
		connect_backend(check);
}

/* A local session needs the record. A relay finds it by itself. */
static void recorded(struct login_request *request)
{
	struct check *check = check_of(request);
	struct login_route *route = &check->foreign.route;
	struct login_user *user =
		check->target.id ? &check->target : &check->user;
	struct store_txn *txn;

	if (route->way == LOGIN_WAY_RELAY) {
		connect_backend(check);
		return;
	}
	if (login_read_begin(node_of(check), &txn)) {
		login_route_find(node_of(check), txn, route->user, route);
		if (login_read_end(&txn) && route->recorded) {
			user->id = route->id;
			user->group = route->group;
			user->key_version = route->key_version;
			user->name = route->user;
			connect_backend(check);
			return;
		}
	}
	client_login_refused(link_of(check), user->name,
			     check->credentials.mechanism, "no_record");
	login_request_end(request, ERR_UNAVAILABLE);
}

static void connect_backend(struct check *check)
{
	if (check->foreign.route.way != LOGIN_WAY_RELAY ||
	    check->request.login->role != LOGIN_ROLE_USER)
		refresh_groups(check);
	else if (check->foreign.backend)
		connected(&check->request);
	else
		login_foreign_dial(&check->foreign, SLICE_NONE, connected);
}

static void connected(struct login_request *request)
{
	struct check *check = check_of(request);

	if (!check->foreign.backend) {
		login_request_end(request, ERR_UNAVAILABLE);
		return;
	}
	request->login->backend = check->foreign.backend;
	check->foreign.backend = NULL;
	admit(check);
}

/* ---- GROUPS ---- */

static void groups_refreshed(struct login_request *request)
{
	struct check *check = check_of(request);

	if (check->groups.stale)
		login_check_unavailable(check, check->groups.stale);
	else
		admit(check);
}

static void refresh_groups(struct check *check)
{
	/* The record of a backend's user may be newer than UPDATE. */
	if (check->foreign.route.way != LOGIN_WAY_LOCAL)
		check->external.has_groups = check->external_target.has_groups =
			false;
	if (check->request.login->role != LOGIN_ROLE_USER)
		admit(check);
	else if (check->target.id != 0)
		login_groups_refresh(&check->groups, check->target.name,
				     &check->external_target, groups_refreshed);
	else
		login_groups_refresh(&check->groups, check->user.name,
				     &check->external, groups_refreshed);
}

/* ---- ADMIT ---- */

/* ERR_DENIED: the local replica has no grant for the user. */
static enum err find_grant(const struct check *check)
{
	struct directory_grant grant;
	struct store_txn *txn;
	bool found;

	if (!login_read_begin(node_of(check), &txn))
		return ERR_UNAVAILABLE;
	found = directory_grant_find(txn, check->user.name, &grant);
	if (!login_read_end(&txn))
		return ERR_UNAVAILABLE;
	return found ? ERR_NONE : ERR_DENIED;
}

static void bind_user(struct check *check)
{
	enum err err = client_login_begin(check->request.login, &check->user,
					  check->credentials.mechanism);

	login_request_end(&check->request, err);
}

static void become_target(struct check *check)
{
	struct login_user actor = check->user;

	check->user = check->target;
	check->user.actor.name = actor.name;
	check->user.actor.id = actor.id;
	check->user.actor.key_version = actor.key_version;
}

static void admit(struct check *check)
{
	struct login_request *request = &check->request;

	if (check->target.id != 0)
		become_target(check);
	if (request->login->role == LOGIN_ROLE_SUBMISSION) {
		client_login_accepted(link_of(check), check->user.name,
				      check->credentials.mechanism);
		login_request_end(request, ERR_NONE);
	} else if (request->login->role == LOGIN_ROLE_SERVER) {
		if (find_grant(check) == ERR_NONE)
			bind_user(check);
		else
			login_request_refresh(request, grant_refreshed);
	} else if (request->login->role == LOGIN_ROLE_DELIVERY ||
		   dialog_limits_login(
			   container_of(link_of(check), struct dialog, head),
			   check->user.id)) {
		bind_user(check);
	} else {
		login_request_end(request, ERR_UNAVAILABLE);
	}
}

static void grant_refreshed(struct login_request *request)
{
	struct check *check = check_of(request);
	enum err err = request->stale ? ERR_UNAVAILABLE : find_grant(check);

	if (!err) {
		bind_user(check);
		return;
	}
	client_login_failed(link_of(check), check->user.name,
			    check->credentials.mechanism,
			    err == ERR_DENIED ? "no_grant" : "no_majority");
	login_request_end(request, err);
}
