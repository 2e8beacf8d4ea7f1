/*
 * The flow of account_check.h.
 */
#include "server/sources/account_check.h"

#include "node/core/cluster_clock.h"
#include "node/settings/source_settings.h"
#include "server/accounts/login/login_identity.h"
#include "server/accounts/login/login_owner.h"
#include "server/core/settings/majority.h"

/* ---- retiring ---- */

static bool majority_retires(const struct node *node, struct store_txn *txn)
{
	const struct config_row *row = config_row_find("sources.retire_after");
	const struct config_files no_files = { 0 };
	struct electorate electorate;

	electorate_read(&electorate, node, node->settings, txn);
	return electorate_supports(
		&electorate, row,
		config_digest(node->settings, &no_files, row));
}

/* Another user with the same id may be this one under a new name. */
static bool is_due(const struct account_check *check, struct store_txn *txn)
{
	const struct node *node = check->flow.node;
	const struct standing *standing = &check->account.standing;
	uint64_t retire_ms = node->settings->sources.retire_ms;

	return retire_ms != 0 && standing->state == STANDING_GONE &&
	       standing->was_shown && !standing->is_listed &&
	       !check->account.is_kept && !check->has_twin &&
	       standing->peers != STANDING_ID_IS_SHARED &&
	       standing->since_s != 0 &&
	       node_expiry_time_ms(node) >=
		       (standing->since_s + 1) * 1000 + retire_ms &&
	       majority_retires(node, txn);
}

/* ---- the flow ---- */

enum {
	ASK,
	JUDGE,
	FOLLOWED,
	SUCCESSOR,
	STORE,
	STORED,
	RETIRED
};

/* ERR_END: the account is no more. */
static enum err load(struct flow *flow, struct store_txn *txn)
{
	struct account_check *check = flow->owner;
	struct directory_user user;

	if (!directory_user_find(txn, check->name, &user))
		return ERR_END;
	account_edit_load(&check->account, flow->node, txn, &user);
	check->has_twin =
		standing_holders(txn, check->account.standing.identity, 0,
				 &user) > 1;
	check->is_due = is_due(check, txn);
	return ERR_NONE;
}

/* A query need not suit the question for users who only send mail. */
static struct flow_next ask(struct flow *flow)
{
	struct account_check *check = flow->owner;
	enum err err = flow_read(flow, 0, load);

	if (err)
		return flow_end(flow, err == ERR_END ? ERR_NONE : err);
	if (!check->account.is_judged ||
	    !login_owner_can_be_asked(flow->node->settings))
		return check->account.standing.state == STANDING_PRESENT
			       ? flow_end(flow, ERR_NONE)
			       : flow_go(flow, STORE);
	return login_name_await_stamp(
		flow, check->name,
		check->rules.any_time || check->rules.retires ||
			check->account.standing.state == STANDING_PRESENT,
		&check->found, JUDGE);
}

static bool has_other_id(const struct account_check *check)
{
	uint64_t shown = check->found.user.identity;

	return shown != 0 && check->account.bound != 0 &&
	       shown != check->account.bound;
}

/*
 * The password shows that a user who had left is back. So does the id, unless
 * it may have been used again: only such an id comes with stamps.
 */
static bool is_newcomer(const struct account_check *check)
{
	const struct standing *old = &check->account.standing;
	const struct login_name_found *found = &check->found;

	if (!standing_has_left(old) ||
	    !check->flow.node->settings->check_identity ||
	    (old->stamp != 0 && old->stamp == found->stamp))
		return false;
	if (old->identity == 0 || old->identity != found->user.identity)
		return true;
	return old->stamp != 0 && found->stamp != 0 && !old->is_listed;
}

static enum standing_state state_of(const struct account_check *check,
				    bool is_absent)
{
	const struct account_edit *account = &check->account;

	if (!is_absent)
		return has_other_id(check) || is_newcomer(check)
			       ? STANDING_REPLACED
			       : STANDING_PRESENT;
	if (account->is_kept ||
	    (account->bound == 0 && !account->standing.was_shown &&
	     !source_settings_find_all_users(check->flow.node->settings)))
		return STANDING_PRESENT;
	return STANDING_GONE;
}

static struct flow_next judge(struct flow *flow)
{
	struct account_check *check = flow->owner;
	bool is_absent =
		flow->err == ERR_NOTFOUND || check->found.user.is_inactive;

	if (flow->err && !is_absent)
		return flow_end(flow, flow->err);
	/* The name has several entries. */
	if (!is_absent && check->found.user.name.len == 0)
		return flow_end(flow, ERR_NONE);
	check->is_judged = true;
	check->state = state_of(check, is_absent);
	check->is_found = !is_absent && check->state == STANDING_PRESENT;
	check->is_missing = is_absent && check->account.standing.was_shown;
	if (is_absent || !has_other_id(check))
		return flow_go(flow, FOLLOWED);
	/* The new user may have an account under another name. */
	return succession_await(&check->succession, flow, check->name, NULL,
				FOLLOWED);
}

static struct flow_next followed(struct flow *flow)
{
	struct account_check *check = flow->owner;
	const struct standing *old = &check->account.standing;

	if (flow->err && flow->err != ERR_INUSE)
		return flow_end(flow, flow->err);
	if (check->is_found || old->state != STANDING_RENAMED)
		return flow_go(flow, STORE);
	return login_name_await_any(flow, old->successor, &check->successor,
				    SUCCESSOR);
}

static struct flow_next successor(struct flow *flow)
{
	struct account_check *check = flow->owner;

	if (flow->err && flow->err != ERR_NOTFOUND)
		return flow_end(flow, flow->err);
	if (check->successor.user.identity == check->account.standing.identity)
		check->state = STANDING_RENAMED;
	return flow_go(flow, STORE);
}

static void plan_found(struct account_check *check, struct standing *standing)
{
	const struct login_name_found *found = &check->found;
	const struct census *census = check->rules.census;

	standing->was_shown = true;
	standing->has_left = false;
	if (standing->identity == 0 &&
	    login_identity_binds(check->flow.node, &found->user))
		standing->identity = found->user.identity;
	if (standing->identity != 0 &&
	    standing->identity != found->user.identity)
		return;
	standing->stamp = found->stamp;
	if (standing->identity == 0 || found->has_unique_id ||
	    standing->peers == STANDING_ID_IS_SHARED)
		return;
	if (check->has_twin)
		standing->peers = STANDING_ID_IS_SHARED;
	else if (census && census_has(&census->bound, check->account.id))
		standing->peers = STANDING_ID_IS_SOLE;
}

/*
 * The period begins when the user is no longer listed either. The pass has then
 * found no new name, so whoever has the id later may be another person.
 */
static void plan_missing(struct account_check *check, struct standing *standing)
{
	const struct standing *old = &check->account.standing;
	const struct census *census = check->rules.census;

	if (check->found.user.is_inactive)
		standing->is_listed = standing->state == STANDING_GONE;
	else if (standing->state == STANDING_GONE && census)
		standing->is_listed =
			census_has(&census->accounts, check->account.id);
	if (census && standing->state != STANDING_RENAMED &&
	    !standing->is_listed && standing->peers == STANDING_ID_IS_SOLE)
		standing->peers = STANDING_PEERS_UNKNOWN;
	if (standing->is_listed != old->is_listed)
		standing->since_s = node_time_ms(check->flow.node) / 1000;
	check->is_loss =
		old->was_shown && (old->state == STANDING_PRESENT ||
				   (old->is_listed && !standing->is_listed));
	if (standing->state != old->state ||
	    standing->is_listed != old->is_listed)
		check->is_deferred = check->rules.any_time
					     ? standing->state == STANDING_GONE
					     : !check->rules.marks;
}

/* An account that is kept is never gone, but its user can leave. */
static void plan_kept(struct account_check *check, struct standing *standing)
{
	if (standing->has_left || !node_has(check->flow.node, FEATURE_DORMANT))
		return;
	standing->has_left = check->is_loss = true;
	check->is_deferred = !check->rules.marks;
}

/*
 * ERR_STALE: a user whom this node's source lacks may be in another node's.
 * ERR_END: the account has changed meanwhile.
 */
static enum err check_accord(struct flow *flow, struct store_txn *txn)
{
	const struct account_check *check = flow->owner;
	struct standing standing;

	if (standing_find(txn, check->account.id, &standing) &&
	    (standing_state(txn, &standing) != check->account.standing.state ||
	     standing.peers != check->account.standing.peers ||
	     standing.has_left != check->account.standing.has_left))
		return ERR_END;
	return login_identity_accord(flow->node, txn) == IDENTITY_ALIKE &&
			       !node_time_has_jumped(flow->node)
		       ? ERR_NONE
		       : ERR_STALE;
}

static struct flow_next retire(struct account_check *check)
{
	check->is_deferred = !check->rules.retires;
	if (check->is_deferred)
		return flow_end(&check->flow, ERR_NONE);
	return account_edit_remove(&check->account, &check->flow, RETIRED);
}

static struct flow_next store(struct flow *flow)
{
	struct account_check *check = flow->owner;
	struct account_edit *account = &check->account;
	const struct standing *old = &account->standing;
	struct standing plan =
		account_edit_plan(account, flow->node, check->state);
	bool is_same;
	enum err err;

	if (check->is_found)
		plan_found(check, &plan);
	else if (plan.state != STANDING_PRESENT)
		plan_missing(check, &plan);
	else if (check->is_missing)
		plan_kept(check, &plan);
	if (check->rules.doubts_ids && plan.peers == STANDING_ID_IS_SOLE)
		plan.peers = STANDING_PEERS_UNKNOWN;
	is_same = account->has_standing && standing_is_same(&plan, old);
	check->is_due &= is_same;
	if (check->is_deferred || (is_same && !check->is_due))
		return flow_end(flow, ERR_NONE);
	err = flow_read(flow, 0, check_accord);
	if (err == ERR_STALE && plan.state == STANDING_PRESENT &&
	    plan.identity == old->identity &&
	    (!plan.has_left || standing_has_left(old)))
		err = ERR_NONE;
	if (err)
		return flow_end(flow, err == ERR_END ? ERR_NONE : err);
	return is_same ? retire(check)
		       : account_edit_store(account, flow, &plan, STORED);
}

/* It was bound, renamed or removed meanwhile. */
static struct flow_next stored(struct flow *flow)
{
	struct account_check *check = flow->owner;

	check->is_deferred = flow->err == ERR_EXISTS || flow->err == ERR_STALE;
	return flow_end(
		flow, check->is_deferred || flow->err == ERR_NONEXISTENT_PARENT
			      ? ERR_NONE
			      : flow->err);
}

static struct flow_next retired(struct flow *flow)
{
	struct account_check *check = flow->owner;

	check->is_retired = !flow->err;
	return flow_end(flow, flow->err == ERR_NOTFOUND ? ERR_NONE : flow->err);
}

static const struct flow_step steps[] = {
	[ASK] = { "ask the account sources", ask, THEN(JUDGE, STORE),
		  WAITS_LONG },
	[JUDGE] = { "judge their answer", judge, THEN(FOLLOWED), TAKES_ERRORS,
		    WAITS_LONG },
	[FOLLOWED] = { "ask for the successor", followed,
		       THEN(SUCCESSOR, STORE), TAKES_ERRORS, WAITS_LONG },
	[SUCCESSOR] = { "compare its id", successor, THEN(STORE),
			TAKES_ERRORS },
	[STORE] = { "store the standing", store, THEN(STORED, RETIRED),
		    WAITS_LONG },
	[STORED] = { "see whether it still applied", stored, THEN_END,
		     TAKES_ERRORS },
	[RETIRED] = { "note the removal", retired, THEN_END, TAKES_ERRORS },
};

static const struct flow_table table = FLOW_TABLE("checking an account", steps);

static void finish(struct flow *flow)
{
	struct account_check *check = flow->owner;

	account_edit_fini(&check->account);
	flow_resume(check->caller, flow->err);
}

struct flow_next account_check_await(struct account_check *check,
				     struct flow *flow, struct slice name,
				     struct check_rules rules, unsigned next)
{
	*check = (struct account_check){ .caller = flow,
					 .name = name,
					 .rules = rules };
	flow_init(&check->flow, flow->node, flow->loop, check);
	flow_start(&check->flow, &table, finish);
	return flow_wait(next);
}
