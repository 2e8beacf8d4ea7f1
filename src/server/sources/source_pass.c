/*
 * A pass has three phases, each with a few lanes that take the next name:
 *
 *   NEW_USERS  looks up the listed users who have no account
 *   ACCOUNTS   checks each account, but marks none as missing
 *   DEFERRED   checks again each account for which something is due
 */
#include "server/sources/source_pass.h"

#include <inttypes.h>

#include "cluster/directory/accounts/people.h"
#include "cluster/directory/directory_row.h"
#include "node/core/node.h"
#include "node/settings/source_settings.h"
#include "server/accounts/login/login_request.h"

#define PROGRESS_NAMES 256 /* between two reports */

static bool is_over(const struct source_pass *pass)
{
	return pass->is_stopped || pass->failures >= PASS_FAILURES_MAX;
}

/* ---- a lane ---- */

enum {
	PACE,
	TAKE,
	CHECKED,
	FOLLOWED
};

static struct flow_next pace(struct flow *flow)
{
	const struct source_pass *pass =
		((struct pass_lane *)flow->owner)->pass;
	uint64_t due_ms =
		pass->began_ms + pass->taken * 1000 / PASS_NAMES_PER_S;
	uint64_t now = flow_now_ms(&pass->flow);

	return due_ms > now ? flow_delay(flow, due_ms - now, TAKE)
			    : flow_yield(flow, TAKE);
}

/* ERR_END: none is left. */
static enum err take_name(struct flow *flow, struct store_txn *txn)
{
	struct pass_lane *lane = flow->owner;
	struct source_pass *pass = lane->pass;
	struct directory_walk walk;
	struct directory_user user;
	struct slice name = SLICE_NONE;

	buf_clear(&lane->name);
	if (pass->phase == PASS_ACCOUNTS) {
		directory_user_walk(&walk, txn, buf_slice(&pass->after));
		if (directory_user_next(&walk, &user))
			name = user.name;
		directory_walk_end(&walk);
	} else {
		(void)people_list_next(&pass->rest, &name);
	}
	if (name.len == 0)
		return ERR_END;
	buf_set(&pass->after, name);
	buf_add_slice(&lane->name, name);
	return ERR_NONE;
}

static void report_progress(struct source_pass *pass)
{
	static const char *const steps[] = {
		[PASS_ACCOUNTS] = "comparing the accounts",
		[PASS_NEW_USERS] = "looking for renamed users",
		[PASS_DEFERRED] = "storing the changes",
	};

	if (++pass->taken % PROGRESS_NAMES == 0 && pass->progress)
		pass->progress(pass, steps[pass->phase], pass->taken,
			       pass->total > pass->taken ? pass->total
							 : pass->taken);
}

static struct flow_next take(struct flow *flow)
{
	struct pass_lane *lane = flow->owner;
	struct source_pass *pass = lane->pass;
	enum err err = is_over(pass) ? ERR_END : flow_read(flow, 0, take_name);

	if (err)
		return flow_end(flow, err == ERR_END ? ERR_NONE : err);
	pass->lookups++;
	report_progress(pass);
	if (pass->phase == PASS_NEW_USERS)
		return succession_await(&lane->succession, flow,
					buf_slice(&lane->name), &pass->census,
					FOLLOWED);
	return account_check_await(&lane->check, flow, buf_slice(&lane->name),
				   pass->rules, CHECKED);
}

static void note_failure(struct pass_lane *lane, enum err err)
{
	struct source_pass *pass = lane->pass;

	lane->flow.unknown = ERR_NONE;
	pass->failures = err ? pass->failures + 1 : 0;
	pass->failed += err != ERR_NONE;
	if (err == ERR_STALE && pass->why.len == 0)
		buf_add_str(&pass->why, "the nodes' account sources differ, "
					"or the clock has jumped");
	else if (err && pass->why.len == 0)
		buf_printf(&pass->why,
			   "checking %s has failed (%s); see `murderctl user "
			   "test`",
			   buf_cstr(&lane->name), err_text(err));
}

static struct flow_next checked(struct flow *flow)
{
	struct pass_lane *lane = flow->owner;
	struct source_pass *pass = lane->pass;
	const struct account_check *check = &lane->check;

	if (flow->err || check->is_judged)
		note_failure(lane, flow->err);
	pass->retired += check->is_retired;
	if (flow->err || pass->phase != PASS_ACCOUNTS)
		return flow_go(flow, PACE);
	pass->accounts += check->is_judged;
	pass->found += check->is_found;
	pass->missing += check->is_loss;
	pass->due += check->is_due;
	if (check->is_deferred)
		people_list_add(&pass->deferred, buf_slice(&lane->name));
	return flow_go(flow, PACE);
}

/* A listing may name users who are inactive, and whom no lookup finds. */
static struct flow_next followed(struct flow *flow)
{
	struct pass_lane *lane = flow->owner;
	struct source_pass *pass = lane->pass;
	const struct succession *succession = &lane->succession;

	note_failure(lane, flow->err == ERR_NOTFOUND || flow->err == ERR_INUSE
				   ? ERR_NONE
				   : flow->err);
	pass->renamed += succession->has_renamed;
	if (flow->err == ERR_NOTFOUND && pass->unknown.len == 0)
		buf_add_slice(&pass->unknown, buf_slice(&lane->name));
	if (succession->has_renamed)
		census_add(&pass->census.accounts, succession->holder.id);
	if (succession->has_renamed && succession->former.user.name.len > 0)
		people_list_add(&pass->new_users, succession->former.user.name);
	return flow_go(flow, PACE);
}

static const struct flow_step lane_steps[] = {
	[PACE] = { "keep the pace", pace, THEN(TAKE) },
	[TAKE] = { "check the next name", take, THEN(CHECKED, FOLLOWED),
		   WAITS_LONG },
	[CHECKED] = { "count the account", checked, THEN(PACE), TAKES_ERRORS },
	[FOLLOWED] = { "count the user", followed, THEN(PACE), TAKES_ERRORS },
};

static const struct flow_table lane_table =
	FLOW_TABLE("a lane of reconciling", lane_steps);

static void lane_ended(struct flow *flow)
{
	struct pass_lane *lane = flow->owner;
	struct source_pass *pass = lane->pass;

	if (flow->err) {
		note_failure(lane, flow->err);
		pass->failures = PASS_FAILURES_MAX;
	}
	buf_fini(&lane->name);
	if (--pass->running == 0)
		flow_resume(&pass->flow,
			    is_over(pass) ? ERR_UNAVAILABLE : ERR_NONE);
}

static struct flow_next run_phase(struct source_pass *pass,
				  enum pass_phase phase, struct slice names,
				  unsigned next)
{
	pass->phase = phase;
	pass->rest = names;
	buf_clear(&pass->after);
	pass->began_ms = flow_now_ms(&pass->flow);
	pass->taken = 0;
	pass->running = PASS_LANES;
	pass->total = phase == PASS_ACCOUNTS ? pass->account_rows : 0;
	for (size_t i = 0; i < names.len; i++)
		pass->total += names.data[i] == 0;
	for (size_t i = 0; i < PASS_LANES; i++) {
		struct pass_lane *lane = &pass->lanes[i];

		lane->pass = pass;
		flow_init(&lane->flow, pass->flow.node, pass->flow.loop, lane);
		flow_start(&lane->flow, &lane_table, lane_ended);
	}
	return flow_wait(next);
}

/* ---- the phases ---- */

enum {
	REFRESH,
	LIST,
	LISTED,
	NEW_USERS,
	ACCOUNTS,
	DEFERRED
};

static enum err count_accounts(struct flow *flow, struct store_txn *txn)
{
	struct source_pass *pass = flow->owner;

	pass->account_rows = store_count(txn, DIRECTORY_TABLE_USER);
	return ERR_NONE;
}

static struct flow_next refresh(struct flow *flow)
{
	return flow_read_directory(flow, count_accounts, LIST);
}

static struct flow_next list(struct flow *flow)
{
	struct source_pass *pass = flow->owner;

	return source_listing_obstacle(flow->node->settings)
		       ? flow_go(flow, ACCOUNTS)
		       : source_listing_await(&pass->listing, flow, LISTED);
}

static enum err sort_listed(struct flow *flow, struct store_txn *txn)
{
	struct source_pass *pass = flow->owner;
	struct slice rest = buf_slice(&pass->listing.names);
	bool follows = source_settings_follow(flow->node->settings);
	struct standing standing;
	struct directory_user user;
	struct slice name;

	while (people_list_next(&rest, &name)) {
		if (!login_find_user(flow->node, txn, name, &user)) {
			people_list_add(&pass->new_users, name);
			continue;
		}
		census_add(&pass->census.accounts, user.id);
		if (follows && standing_find(txn, user.id, &standing) &&
		    standing.identity != 0)
			census_add(&pass->census.bound, user.id);
	}
	return ERR_NONE;
}

static struct flow_next listed(struct flow *flow)
{
	struct source_pass *pass = flow->owner;

	if (flow->err) {
		buf_printf(&pass->why, "the users cannot be listed: %s",
			   buf_cstr(&pass->listing.why));
		return flow_go(flow, ACCOUNTS);
	}
	pass->rules.census = &pass->census;
	return flow_read_on_pool(flow, 0, sort_listed, NEW_USERS);
}

/* A rename leaves the next user of the former name without an account. */
static struct flow_next new_users(struct flow *flow)
{
	struct source_pass *pass = flow->owner;

	buf_fini(&pass->round);
	pass->round = pass->new_users;
	pass->new_users = (struct buf){ 0 };
	if (pass->round.len == 0)
		return flow_go(flow, ACCOUNTS);
	return run_phase(pass, PASS_NEW_USERS, buf_slice(&pass->round),
			 NEW_USERS);
}

static struct flow_next accounts(struct flow *flow)
{
	struct source_pass *pass = flow->owner;

	if (pass->failed > 0)
		pass->rules.census = NULL;
	pass->rules.doubts_ids = pass->unknown.len > 0;
	return run_phase(pass, PASS_ACCOUNTS, SLICE_NONE, DEFERRED);
}

static void judge_losses(struct source_pass *pass)
{
	uint64_t known = pass->found + pass->missing;

	pass->is_suspect =
		!pass->accepts && pass->missing > 0 &&
		(pass->missing == known ||
		 (pass->missing > PASS_LOSSES_FEW &&
		  pass->missing * 100 > known * PASS_LOSSES_PERCENT));
	if (!pass->is_suspect)
		return;
	buf_clear(&pass->why);
	buf_printf(&pass->why,
		   "%" PRIu64 " of %" PRIu64 " users are suddenly missing from "
		   "their source, or have other ids; if that is right, run "
		   "`murderctl source reconcile --accept`",
		   pass->missing, known);
}

/* Half of the users who were just found show that a listing works. */
static void judge_census(struct source_pass *pass)
{
	if (!pass->rules.census || pass->why.len > 0)
		return;
	if (2 * slice_set_count(&pass->census.accounts) < pass->found) {
		buf_add_str(&pass->why,
			    "most accounts are missing from `murderctl source "
			    "users`; check sql.iterate_query");
		pass->rules.census = NULL;
	} else if (pass->due > 0 && pass->unknown.len > 0) {
		buf_printf(&pass->why,
			   "the inactive user %s has no account, and may own "
			   "one that is due to be retired; set "
			   "sql.identity_query, "
			   "rename that account, or run `murderctl user add "
			   "--external` for this user",
			   buf_cstr(&pass->unknown));
	}
}

static struct flow_next deferred(struct flow *flow)
{
	struct source_pass *pass = flow->owner;

	judge_census(pass);
	judge_losses(pass);
	pass->rules.marks = !pass->is_suspect;
	pass->rules.retires =
		pass->rules.census && pass->why.len == 0 && pass->found > 0;
	return run_phase(pass, PASS_DEFERRED, buf_slice(&pass->deferred),
			 FLOW_DONE);
}

static const struct flow_step steps[] = {
	[REFRESH] = { "refresh the directory", refresh, THEN(LIST) },
	[LIST] = { "list the users", list, THEN(LISTED, ACCOUNTS), WAITS_LONG },
	[LISTED] = { "find their accounts", listed, THEN(NEW_USERS, ACCOUNTS),
		     TAKES_ERRORS, WAITS_LONG },
	[NEW_USERS] = { "look for renames", new_users,
			THEN(NEW_USERS, ACCOUNTS), WAITS_LONG },
	[ACCOUNTS] = { "check the accounts", accounts, THEN(DEFERRED),
		       WAITS_LONG },
	[DEFERRED] = { "store the changes", deferred, THEN_END, WAITS_LONG },
};

static const struct flow_table table =
	FLOW_TABLE("reconciling accounts", steps);

static void finish(struct flow *flow)
{
	struct source_pass *pass = flow->owner;

	pass->was_cut_off =
		flow->err ||
		(pass->failed > 0 && !pass->is_suspect && pass->found == 0);
	if (flow->err && pass->why.len == 0)
		buf_add_str(&pass->why,
			    pass->is_stopped ? "this node is stopping"
					     : "the directory is unavailable");
	pass->done(pass);
}

void source_pass_start(struct source_pass *pass, struct node *node)
{
	flow_init(&pass->flow, node, node->main, pass);
	flow_start(&pass->flow, &table, finish);
}

void source_pass_fini(struct source_pass *pass)
{
	buf_fini(&pass->why);
	buf_fini(&pass->after);
	buf_fini(&pass->deferred);
	source_listing_fini(&pass->listing);
	buf_fini(&pass->new_users);
	buf_fini(&pass->round);
	buf_fini(&pass->unknown);
	slice_set_fini(&pass->census.accounts);
	slice_set_fini(&pass->census.bound);
}
