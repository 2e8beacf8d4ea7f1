/*
 * The verdict on a login attempt of any mechanism (login_check). The table at
 * the end lists the steps.
 *
 * Up to ADMIT the user is the one whose password is checked. If that is a proxy
 * or an administrator, ADMIT may bind the connection to another user.
 *
 * The local replica is enough to let a user in, within `login.stale_max`;
 * before a user is refused it is brought up to date. So it is before a proxy,
 * an administrator, a server or a sender of mail is let in. An unknown user
 * costs the same time as a wrong password.
 */
#include "base/mem.h"
#include "base/pools/fixed_pool.h"
#include "io/pool.h"
#include "node/core/cluster_clock.h"
#include "node/settings/source_settings.h"
#include "node/settings/sso_settings.h"
#include "node/settings/user_names.h"
#include "server/accounts/foreign/move_guard.h"
#include "server/accounts/login/login_actor.h"
#include "server/accounts/login/login_follower.h"
#include "server/core/conn/dialog.h"
#include "server/core/conn/dialog_limits.h"
#include "server/accounts/login/client_login.h"
#include "server/accounts/login/last_logins.h"
#include "server/accounts/login/login_account.h"
#include "server/accounts/login/check/login_check_steps.h"
#include "server/accounts/login/login_profile.h"
#include "server/accounts/login/source_watch.h"
#include "server/accounts/recipient/restore_guard.h"

/* How often a waiting attempt checks whether its client or the node is gone. */
#define WAIT_STEP_MS 250

/* Thousands of them check less often, or they would keep the loops busy. */
#define WAIT_STEPS_PER_MS 4
#define WAIT_STEP_MAX_MS 4000

#define WHY_BARRED \
	"two-factor login is on; use an application password, without SCRAM"

static struct server_link *link_of(const struct check *check)
{
	return check->request.login->link;
}

static bool is_abandoned(const struct check *check)
{
	struct server_link *link = link_of(check);

	return check->request.loop->stop ||
	       (!link->stream && !atomic_load(&link->awaited));
}

/* By the protocol alone, so that it shows nothing of the user. */
static bool needs_majority(const struct check *check)
{
	return check->request.login->role != LOGIN_ROLE_USER ||
	       login_guard_is_stale(guard_of(check));
}

/* This is no failed login. */
static struct flow_next no_majority(struct check *check)
{
	client_login_refused(link_of(check), check->credentials.authcid,
			     check->credentials.mechanism, "no_majority");
	return flow_end(&check->request.flow, ERR_UNAVAILABLE);
}

static struct flow_next overloaded(struct check *check)
{
	client_login_refused(link_of(check), check->credentials.authcid,
			     check->credentials.mechanism, "overloaded");
	return flow_end(&check->request.flow, ERR_UNAVAILABLE);
}

/* ---- places for costly checks (login_lanes.h) ---- */

static void woken(struct task *task)
{
	struct check *check =
		container_of(task, struct check, attempt.place.task);

	flow_resume(&check->request.flow, ERR_NONE);
}

bool check_has_place(struct check *check, enum login_lane_kind kind,
		     struct flow_next *next_r)
{
	enum err err = ERR_NONE;

	if (!check->judged)
		err = login_guard_enter(guard_of(check), &check->attempt, kind);
	*next_r = err == ERR_LIMIT ? overloaded(check) : flow_wait(TAKE_PLACE);
	return !err;
}

void check_leave_place(struct check *check)
{
	login_guard_leave(
		guard_of(check), &check->attempt,
		external_is_outage(&check->external.ask.answer) ||
			external_is_outage(&check->external_target.ask.answer));
}

/* ---- delays and refusals ---- */

static struct flow_next wait_for(struct check *check, uint64_t ms,
				 enum err refusal)
{
	check_leave_place(check);
	check->wait_until_ms = now_ms(check) + ms;
	check->refusal = refusal;
	return flow_go(&check->request.flow, DELAY);
}

/* A refusal waits too, or the guesser would be back at once. */
static struct flow_next hold_back(struct check *check, uint64_t wait_ms)
{
	if (wait_ms != THROTTLE_REFUSED) {
		check->attempt.has_turn = true;
		return wait_for(check, wait_ms, ERR_NONE);
	}
	client_login_refused(link_of(check), check->attempt.user,
			     check->credentials.mechanism,
			     check->attempt.is_repeat ? "repeated"
						      : "throttled");
	return wait_for(check, THROTTLE_WAIT_MAX_MS, ERR_LOCKED);
}

static struct flow_next fail(struct check *check, enum err err,
			     const char *reason)
{
	const char *why = check->is_barred ? WHY_BARRED : check->external.why;

	if (check->attempt.is_repeat && !check->right)
		client_login_repeated(link_of(check), check->attempt.user,
				      check->credentials.mechanism, why);
	else
		client_login_failed_by(link_of(check), check->attempt.user,
				       check->credentials.mechanism, reason,
				       why);
	return wait_for(check, check->attempt.delay_ms, err);
}

struct flow_next check_unavailable(struct check *check, const char *why)
{
	client_login_unavailable(link_of(check), check->credentials.authcid,
				 check->credentials.mechanism, why);
	return flow_end(&check->request.flow, ERR_UNAVAILABLE);
}

struct flow_next check_fail_guess(struct check *check)
{
	uint64_t wait_ms = login_guard_judge(guard_of(check), now_ms(check),
					     &check->attempt, false);

	if (wait_ms)
		return hold_back(check, wait_ms);
	return fail(check, ERR_UNAVAILABLE, "credentials");
}

/* Those before it may have failed, so the throttle is asked again. */
static struct flow_next take_place(struct flow *flow)
{
	struct check *check = flow->owner;

	if (is_abandoned(check))
		return flow_end(flow, ERR_UNAVAILABLE);
	if (check->attempt.place.met_outage)
		return check_unavailable(check,
					 "an account source has not answered "
					 "the logins before this one");
	if (check->token_waits)
		return flow_go(flow, TOKEN);
	return flow_go(flow, check->is_resolved ? BEGIN : RESOLVE);
}

/* ---- the user ---- */

static struct flow_next token(struct flow *flow)
{
	struct check *check = flow->owner;
	struct auth_gssapi *gssapi = check->credentials.gssapi;
	struct flow_next wait;
	uint64_t wait_ms = 0;

	if (!fixed_pool_admits(POOL_WORKERS, io_pool_waiting(flow->node->pool),
			       LOGIN_BACKLOG_MAX))
		return overloaded(check);
	if (!has_token(check) || check->credentials.wrong)
		return flow_go(flow, RESOLVE);
	/* A guesser must not keep the provider busy. */
	check->attempt.user = check->credentials.authcid;
	if (!gssapi && sso_asks_provider(&flow->node->settings->oauth))
		wait_ms = login_guard_wait_ms(guard_of(check), now_ms(check),
					      &check->attempt);
	check->token_waits = true;
	if (wait_ms > 0)
		return hold_back(check, wait_ms);
	if (!check_has_place(check,
			     gssapi ? LOGIN_LANE_KERBEROS : LOGIN_LANE_OAUTH,
			     &wait))
		return wait;
	check->token_waits = false;
	if (gssapi)
		return login_external_ticket(&check->external, gssapi,
					     TAKE_TOKEN);
	return login_external_token(&check->external,
				    check->credentials.password, TAKE_TOKEN);
}

/* The token says who the client is, and the client for whom it asks. */
static struct flow_next take_token(struct flow *flow)
{
	struct check *check = flow->owner;
	struct auth_login *credentials = &check->credentials;

	login_guard_leave(guard_of(check), &check->attempt,
			  check->external.unavailable);
	if (check->external.unavailable)
		return check_unavailable(check, check->external.why);
	if (credentials->early && !check->external.why)
		return flow_end(flow, ERR_NONE); /* GSSAPI has a challenge */
	credentials->password = SLICE_NONE;
	credentials->wrong = !check->external.vouches;
	if (check->external.vouches) {
		credentials->authzid = credentials->gssapi
					       ? check->external.ticket.authzid
					       : credentials->authcid;
		credentials->authcid = check->external.user;
	}
	return flow_go(flow, RESOLVE);
}

static struct flow_next resolve(struct flow *flow)
{
	struct check *check = flow->owner;
	struct login_external *unclear = login_external_plan_resolve(
		&check->external, &check->external_target, &check->credentials);
	struct flow_next wait;

	if (unclear && !check_has_place(check, LOGIN_LANE_SOURCE, &wait))
		return wait;
	check->is_resolved = true;
	return unclear ? login_external_resolve(unclear, BEGIN)
		       : flow_go(flow, BEGIN);
}

static struct flow_next begin(struct flow *flow)
{
	struct check *check = flow->owner;

	if (check->external.unavailable)
		return check_unavailable(check, check->external.why);
	if (check->external_target.unavailable)
		return check_unavailable(check, check->external_target.why);
	if (!needs_majority(check))
		return flow_go(flow, LOOK);
	return flow_read_index(flow, 0, TAKE_INDEX);
}

/* A node that has just started may have found meanwhile that it has time left.
 */
static struct flow_next take_index(struct flow *flow)
{
	struct check *check = flow->owner;

	if (flow->err && needs_majority(check))
		return no_majority(check);
	check->refreshed |= !flow->err;
	return flow_go(flow, LOOK);
}

/*
 * Shows the password to the throttle, which then knows a repeat. A SCRAM proof
 * is different each time. Whether a repeat is costly must not depend on the
 * user, or it would show who exists.
 */
static void offer_password(struct check *check)
{
	const struct auth_login *credentials = &check->credentials;
	const struct settings *settings = node_of(check)->settings;

	if (check->attempt.has_password || has_token(check) ||
	    credentials->proved ||
	    (credentials->wrong && credentials->password.len == 0))
		return;
	user_names_add_key(settings, check->attempt.user,
			   &check->password_user);
	check->attempt.has_password = true;
	check->attempt.password = (struct throttle_password){
		.user = buf_slice(&check->password_user),
		.version = check->has_password ? check->user.key_version : 0,
		.text = credentials->password,
		.is_costly = check->has_backends ||
			     login_settings_are_external(settings),
	};
}

static struct flow_next look(struct flow *flow)
{
	struct check *check = flow->owner;
	uint64_t wait_ms;

	if (flow->err)
		return no_majority(check);
	if (flow_read(flow, 0, login_check_load))
		return flow_end(flow, ERR_UNAVAILABLE);
	if (check->awaits_backend && check->refreshed)
		return check_unavailable(check, MOVE_GUARD_WHY);
	if (check->awaits_restore && check->refreshed)
		return check_unavailable(check, RESTORE_GUARD_WHY);
	if (check->awaits_backend || check->awaits_restore) {
		check->refreshed = true;
		return flow_read_index(flow, 0, LOOK);
	}
	offer_password(check);
	/* An attempt that must wait costs no hashing. */
	wait_ms = login_guard_wait_ms(guard_of(check), now_ms(check),
				      &check->attempt);
	return wait_ms ? hold_back(check, wait_ms) : flow_go(flow, VERIFY);
}

/* The user may have another name by now, or have got an account or keys. */
static struct flow_next reload(struct flow *flow)
{
	struct check *check = flow->owner;

	check->has_new_keys = false;
	if (check->external_identity.unavailable)
		return check_unavailable(check, check->external_identity.why);
	if (check->external.unavailable && !is_unanswered_guess(check))
		return check_unavailable(check, check->external.why);
	return flow_check(flow, flow_read(flow, 0, login_check_load), VERIFY);
}

/* The throttle counts the result, or drops it and makes the attempt wait. */
static struct flow_next judge(struct flow *flow)
{
	struct check *check = flow->owner;
	uint64_t wait_ms = 0;

	if (check->has_new_keys)
		return flow_go(flow, RELOAD);
	if (!check->judged)
		wait_ms = login_guard_judge(guard_of(check), now_ms(check),
					    &check->attempt, check->right);
	if (wait_ms)
		return hold_back(check, wait_ms);
	check->judged = true;
	return flow_go(flow, UPDATE);
}

/* ---- the account ---- */

static bool must_ask_for_target(const struct check *check)
{
	return check->right && check->enabled &&
	       (check->target_is_new || check->target_is_bound ||
		check->external_target.is_judged ||
		(check->target_is_unknown && check->forbidden)) &&
	       !check->external_target.asked &&
	       login_settings_are_external(node_of(check)->settings);
}

static void upgraded(void *flow)
{
	flow_resume(flow, ERR_NONE);
}

/* Creates the account of a user from elsewhere, or replaces a hash by keys. */
static struct flow_next update(struct flow *flow)
{
	struct check *check = flow->owner;

	if (!check->right)
		return flow_go(flow, DECIDE);
	if (check_is_vouched_for(check) && !check->external.provided)
		return login_external_provide(&check->external, RELOAD);
	if (!check->known && check->foreign.route.way == LOGIN_WAY_LOCAL)
		return check_unavailable(check,
					 "the account cannot be created now");
	if (check->awaits_follower)
		return check_unavailable(check, LOGIN_FOLLOWER_UNJUDGED);
	if (check->lacks_identity && !check->external_identity.asked)
		return login_external_ask(&check->external_identity,
					  buf_slice(&check->actor), SLICE_NONE,
					  RELOAD);
	if (must_ask_for_target(check))
		return login_external_ask(&check->external_target,
					  buf_slice(&check->target_name),
					  SLICE_NONE, TAKE_TARGET);
	if (!check->upgrades)
		return flow_go(flow, DECIDE);
	login_account_upgrade(check->request.loop, check->user.name,
			      check->user.key_version, &check->keys, upgraded,
			      flow);
	return flow_wait(DECIDE);
}

static struct flow_next take_target(struct flow *flow)
{
	struct check *check = flow->owner;
	struct login_external *target = &check->external_target;

	if (target->unavailable)
		return check_unavailable(check, target->why);
	if (target->vouches && check->target_is_new)
		return login_external_provide(target, RELOAD);
	return flow_go(flow,
		       target->vouches || target->is_judged ? RELOAD : UPDATE);
}

/* ---- the verdict ---- */

static void fill_proof(const struct check *check, struct login_proof *proof)
{
	buf_add_slice(&proof->name, check->user.name);
	proof->user_id = check->user.id;
	proof->key_version = check->user.key_version;
	proof->needs_code = check->needs_code;
	proof->shown_by = check->shown_by;
	if (check->external.asked && !check->has_password)
		proof->source_state =
			login_source_state(&check->external.ask.answer, true);
}

static struct flow_next decide(struct flow *flow)
{
	struct check *check = flow->owner;

	if ((!check->right || !check->enabled || check->forbidden ||
	     check->is_guarded || check->privileged) &&
	    !check->refreshed)
		return flow_read_index(flow, 0, RECONSIDER);
	if (check->awaits_restore)
		return check_unavailable(check, RESTORE_GUARD_WHY);
	if (!check->right)
		return fail(check, ERR_AUTH, "credentials");
	if (!check->enabled)
		return fail(check, ERR_DISABLED,
			    check->is_locked ? "locked" : "disabled");
	if (check->forbidden) {
		client_login_forbidden(link_of(check), check->attempt.user,
				       buf_slice(&check->target_name),
				       check->credentials.mechanism,
				       check->why);
		return flow_end(flow, check->forbidden);
	}
	if (check->is_guarded)
		return check_unavailable(check, MOVE_GUARD_WHY);
	if (check->user.credential != 0)
		last_logins_note_use(flow->node->server->last_logins,
				     &check->user);
	check->credentials.early |= check->needs_code;
	if (!check->credentials.early)
		return flow_call(flow, &login_check_foreign, GROUPS);
	if (check->request.login->proof)
		fill_proof(check, check->request.login->proof);
	return flow_go(flow, FLOW_DONE);
}

static struct flow_next reconsider(struct flow *flow)
{
	struct check *check = flow->owner;
	uint64_t id = check->user.id;
	uint64_t credential = check->user.credential;
	uint32_t key_version = check->user.key_version;
	enum login_way way = check->foreign.route.way;
	bool was_barred = check->is_barred;

	check->refreshed = true;
	if (flow->err && check->right)
		return no_majority(check);
	/* The right password may have been accepted, so this was a guess. */
	if (flow->err)
		return fail(check, ERR_UNAVAILABLE, "credentials");
	if (flow_read(flow, 0, login_check_load))
		return flow_end(flow, ERR_UNAVAILABLE);
	if (check->user.id != id || check->user.key_version != key_version ||
	    check->user.credential != credential ||
	    check->foreign.route.way != way || check->is_barred != was_barred)
		return flow_go(flow, VERIFY);
	return flow_go(flow, DECIDE);
}

/* ---- admission ---- */

static struct flow_next refresh_groups(struct flow *flow)
{
	struct check *check = flow->owner;

	/* The record of a backend's user may be newer than UPDATE. */
	if (check->foreign.route.way != LOGIN_WAY_LOCAL)
		check->external.has_groups = check->external_target.has_groups =
			false;
	if (check->request.login->role != LOGIN_ROLE_USER ||
	    check->foreign.route.way == LOGIN_WAY_RELAY)
		return flow_go(flow, ADMIT);
	if (check->target.id != 0)
		return login_groups_refresh(&check->groups, check->target.name,
					    &check->external_target, ADMIT);
	return login_groups_refresh(&check->groups, check->user.name,
				    &check->external, ADMIT);
}

static void become_target(struct check *check)
{
	struct login_user actor = check->user;

	check->user = check->target;
	check->user.actor.name = actor.name;
	check->user.actor.id = actor.id;
	check->user.actor.key_version = actor.key_version;
}

static enum err find_grant(struct flow *flow, struct store_txn *txn)
{
	const struct check *check = flow->owner;

	return login_may(flow->node, txn, check->user.name, check->shown_by,
			 ACTION_LOG_IN_TO_MUPDATE)
		       ? ERR_NONE
		       : ERR_DENIED;
}

static enum err note_smtp_login(struct flow *flow, struct store_txn *txn)
{
	const struct check *check = flow->owner;

	/* A source that lacks a user who has logged in is taken for broken. */
	if (!check->external.ask.answer.only_sends)
		last_logins_note(flow->node->server->last_logins, txn,
				 check->user.name, node_time_ms(flow->node));
	return ERR_NONE;
}

static struct flow_next admit(struct flow *flow)
{
	struct check *check = flow->owner;
	enum login_role role = check->request.login->role;

	if (check->groups.stale)
		return check_unavailable(check, check->groups.stale);
	if (check->target.id != 0)
		become_target(check);
	if (role == LOGIN_ROLE_SUBMISSION) {
		if (!check->request.login->serves &&
		    flow_read(flow, 0, note_smtp_login))
			return flow_end(flow, ERR_UNAVAILABLE);
		client_login_accepted(link_of(check), &check->user,
				      check->credentials.mechanism);
		return flow_end(flow, ERR_NONE);
	}
	if (role == LOGIN_ROLE_SERVER) {
		if (flow_read(flow, 0, find_grant) == ERR_NONE)
			return flow_go(flow, BIND);
		return flow_read_directory(flow, find_grant, CHECK_GRANT);
	}
	if (role == LOGIN_ROLE_DELIVERY ||
	    dialog_limits_login(
		    container_of(link_of(check), struct dialog, head),
		    check->user.id))
		return flow_go(flow, BIND);
	return flow_end(flow, ERR_UNAVAILABLE);
}

static struct flow_next check_grant(struct flow *flow)
{
	struct check *check = flow->owner;

	if (!flow->err)
		return flow_go(flow, BIND);
	client_login_failed(
		link_of(check), check->user.name, check->credentials.mechanism,
		flow->err == ERR_DENIED ? "no_grant" : "no_majority");
	return flow_end(flow, flow->err);
}

static struct flow_next bind_user(struct flow *flow)
{
	struct check *check = flow->owner;
	const struct login *login = check->request.login;
	enum err err = client_login_begin(login, &check->user,
					  check->credentials.mechanism);

	if (!err && check->external.asked && !check->has_password)
		source_watch_add(login, &check->external.ask);
	else if (!err && check->user.by_backend)
		source_watch_add_foreign(login, check->user.name);
	if (!err && check->external_target.is_judged)
		source_watch_add_target(login, &check->external_target.ask);
	return flow_end(flow, err);
}

static void paced(struct pacer_step *step)
{
	flow_resume(&container_of(step, struct check, pace)->request.flow,
		    ERR_NONE);
}

static struct flow_next delay(struct flow *flow)
{
	struct check *check = flow->owner;
	uint64_t now = now_ms(check);
	uint64_t left_ms =
		check->wait_until_ms > now ? check->wait_until_ms - now : 0;
	bool pauses = left_ms > 0 && !is_abandoned(check);
	uint64_t step_ms =
		WAIT_STEP_MS +
		login_guard_count_paused(guard_of(check),
					 (int)pauses - (int)check->is_paused) /
			WAIT_STEPS_PER_MS;

	/* The pauses of a burst end together. */
	if (check->is_paused && !pauses) {
		check->is_paused = false;
		check->pace.run = paced;
		pacer_run(&check->request.loop->pacer, &check->pace,
			  check->request.client);
		return flow_wait(DELAY);
	}
	check->is_paused = pauses;
	if (left_ms == 0 && check->refusal)
		return flow_end(flow, check->refusal);
	if (left_ms == 0)
		return flow_go(flow, check->token_waits ? TOKEN : LOOK);
	if (!pauses)
		return flow_end(flow, ERR_UNAVAILABLE);
	if (step_ms > WAIT_STEP_MAX_MS)
		step_ms = WAIT_STEP_MAX_MS;
	return flow_delay(flow, left_ms < step_ms ? left_ms : step_ms, DELAY);
}

/* ---- the request ---- */

static const struct flow_step steps[] = {
	[TOKEN] = { "check the token", token,
		    THEN(TAKE_TOKEN, RESOLVE, TAKE_PLACE, DELAY) },
	[TAKE_TOKEN] = { "take its user", take_token, THEN(RESOLVE) },
	[RESOLVE] = { "resolve the name in LDAP", resolve,
		      THEN(BEGIN, TAKE_PLACE) },
	[BEGIN] = { "refresh a stale directory", begin,
		    THEN(TAKE_INDEX, LOOK) },
	[TAKE_INDEX] = { "take the read index", take_index, THEN(LOOK),
			 TAKES_ERRORS },
	[LOOK] = { "read the user", look, THEN(LOOK, VERIFY, DELAY),
		   TAKES_ERRORS },
	[RELOAD] = { "read the user again", reload, THEN(VERIFY) },
	[VERIFY] = { "check the password", check_verify,
		     THEN(RELOAD, TAKE_PLACE, REMEMBER, JUDGE, DELAY) },
	[TAKE_PLACE] = { "go on after other logins", take_place,
			 THEN(TOKEN, RESOLVE, BEGIN) },
	[REMEMBER] = { "cache the result", check_remember, THEN(JUDGE),
		       TAKES_ERRORS },
	[JUDGE] = { "count the attempt", judge, THEN(RELOAD, UPDATE, DELAY) },
	[UPDATE] = { "update the account", update,
		     THEN(RELOAD, TAKE_TARGET, DECIDE) },
	[TAKE_TARGET] = { "create the target's account", take_target,
			  THEN(RELOAD, UPDATE) },
	[DECIDE] = { "reach a verdict", decide,
		     THEN(RECONSIDER, GROUPS, DELAY) },
	[RECONSIDER] = { "check a refusal", reconsider,
			 THEN(VERIFY, DECIDE, DELAY), TAKES_ERRORS },
	[GROUPS] = { "update the LDAP groups", refresh_groups, THEN(ADMIT) },
	[ADMIT] = { "check the grant or limit", admit,
		    THEN(CHECK_GRANT, BIND) },
	[CHECK_GRANT] = { "check a new grant", check_grant, THEN(BIND),
			  TAKES_ERRORS },
	[BIND] = { "bind the connection", bind_user, THEN_END },
	[DELAY] = { "wait for the throttle", delay, THEN(DELAY, TOKEN, LOOK) },
};

static const struct flow_table table = FLOW_TABLE("a login", steps);

static void finish(struct flow *flow)
{
	struct check *check = flow->owner;
	bool bound = !flow->err && !check->credentials.early;

	check_leave_place(check);
	if (!bound)
		login_backend_drop(&check->request.login->backend);
	check->done(check->owner, flow->err, bound ? &check->user : NULL);
	login_foreign_fini(&check->foreign);
	login_external_fini(&check->external);
	login_external_fini(&check->external_target);
	login_external_fini(&check->external_identity);
	login_external_fini(&check->external_alias);
	login_groups_fini(&check->groups);
	secret_fini(&check->hash);
	buf_fini(&check->actor);
	buf_fini(&check->key);
	buf_fini(&check->password_user);
	buf_fini(&check->name);
	buf_fini(&check->target_name);
	arena_fini(&check->request.names);
	mem_free(check);
}

void login_check(struct login *login, const struct auth_login *credentials,
		 login_check_done *done, void *owner)
{
	struct check *check = mem_zalloc(1, sizeof(*check));

	login_request_init(&check->request, login, check);
	check->credentials = *credentials;
	check->foreign.request = &check->request;
	check->external.request = &check->request;
	check->external_target.request = &check->request;
	check->external_identity.request = &check->request;
	check->external_alias.request = &check->request;
	check->done = done;
	check->owner = owner;
	check->attempt.from = &login->link->client.addr;
	check->attempt.place.home = check->request.flow.home;
	check->attempt.place.woken = woken;
	/* The end of a SCRAM exchange has had its turn with the proof. */
	check->attempt.has_turn = is_scram(credentials) &&
				  credentials->proved && !credentials->early;
	flow_start(&check->request.flow, &table, finish);
}
