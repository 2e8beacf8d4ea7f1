/*
 * The service of follower.h. The first frontend that is up and reaches its
 * sources runs the passes. If two nodes do so at once, no harm is done.
 */
#include "server/admin/sources/follower.h"

#include "base/fault.h"
#include "base/mem.h"
#include "cluster/directory/accounts/people.h"
#include "node/core/node_read.h"
#include "node/settings/login_settings.h"
#include "server/accounts/login/login_owner.h"
#include "server/accounts/login/login_follower.h"
#include "server/health/troubles.h"
#include "server/admin/sources/source_pass.h"
#include "server/admin/sources/standings.h"
#include "server/core/conn/server.h"

struct follower {
	struct follower_port port;
	struct node *node;
	bool stopped;
	unsigned arrivals; /* that are being decided */
	struct name_searcher searcher;

	struct timer timer;
	bool is_passing;
	bool was_cut_off; /* the pass before */
	struct source_pass pass;
	struct buf trouble;

	/* single accounts */
	struct flow flow;
	struct slice_set queued;
	struct buf queue; /* the same as a list (people.h) */
	struct buf batch;
	struct slice rest; /* of that */
	struct account_check check;
};

static struct follower *follower_of(struct follower_port *port)
{
	return container_of(port, struct follower, port);
}

/* ---- a user without an account ---- */

struct arrival {
	struct follower *follower;
	follower_done *done;
	void *owner;
	uint64_t identity; /* which may have come from a cache */
	struct succession succession;
};

static void decided(void *owner, enum err err)
{
	struct arrival *arrival = owner;

	if (!err &&
	    arrival->succession.found.user.identity != arrival->identity)
		err = ERR_STALE;
	arrival->follower->arrivals--;
	arrival->done(arrival->owner, err);
	mem_free(arrival);
}

static void follow(struct follower_port *port, const struct external_user *user,
		   follower_done *done, void *owner)
{
	struct follower *follower = follower_of(port);
	struct arrival *arrival;

	if (follower->stopped) {
		done(owner, ERR_UNAVAILABLE);
		return;
	}
	arrival = mem_zalloc(1, sizeof(*arrival));
	arrival->follower = follower;
	arrival->done = done;
	arrival->owner = owner;
	arrival->identity = user->identity;
	follower->arrivals++;
	succession_start(&arrival->succession, follower->node, user->name, NULL,
			 decided, arrival);
}

/* ---- a user whose account's user had left ---- */

struct comparison {
	struct follower *follower;
	follower_done *done;
	void *owner;
	struct slice name;
	struct flow flow;
	struct account_check check;
};

enum {
	READ_INDEX,
	COMPARE
};

static struct flow_next read_index(struct flow *flow)
{
	return flow_read_index(flow, 0, COMPARE);
}

static struct flow_next compare(struct flow *flow)
{
	struct comparison *comparison = flow->owner;

	return account_check_await(&comparison->check, flow, comparison->name,
				   (struct check_rules){ .any_time = true },
				   FLOW_DONE);
}

static const struct flow_step comparison_steps[] = {
	[READ_INDEX] = { "refresh the directory", read_index, THEN(COMPARE) },
	[COMPARE] = { "check the account", compare, THEN_END, WAITS_LONG },
};

static const struct flow_table comparison_table =
	FLOW_TABLE("checking a user who is back", comparison_steps);

static void compared(struct flow *flow)
{
	struct comparison *comparison = flow->owner;

	comparison->follower->arrivals--;
	comparison->done(comparison->owner, flow->err);
	mem_free(comparison);
}

static void judge(struct follower_port *port, struct slice account,
		  follower_done *done, void *owner)
{
	struct follower *follower = follower_of(port);
	struct comparison *comparison;

	if (follower->stopped) {
		done(owner, ERR_UNAVAILABLE);
		return;
	}
	comparison = mem_alloc(sizeof(*comparison));
	*comparison = (struct comparison){ .follower = follower,
					   .done = done,
					   .owner = owner,
					   .name = account };
	follower->arrivals++;
	flow_init(&comparison->flow, follower->node, follower->node->main,
		  comparison);
	flow_start(&comparison->flow, &comparison_table, compared);
}

struct name_searcher *follower_searcher(struct follower *follower)
{
	return &follower->searcher;
}

/* ---- single accounts ---- */

enum {
	REFRESH,
	NEXT
};

static struct flow_next refresh(struct flow *flow)
{
	struct follower *follower = flow->owner;

	buf_fini(&follower->batch);
	follower->batch = follower->queue;
	follower->rest = buf_slice(&follower->batch);
	follower->queue = (struct buf){ 0 };
	slice_set_fini(&follower->queued);
	return flow_read_index(flow, 0, NEXT);
}

/* After a failure, the next login, delivery or pass tries again. */
static struct flow_next next(struct flow *flow)
{
	struct follower *follower = flow->owner;
	struct slice name;

	if (!follower->stopped && people_list_next(&follower->rest, &name))
		return account_check_await(
			&follower->check, flow, name,
			(struct check_rules){ .any_time = true }, NEXT);
	return flow_end(flow, ERR_NONE);
}

static const struct flow_step steps[] = {
	[REFRESH] = { "refresh the directory", refresh, THEN(NEXT) },
	[NEXT] = { "check the next account", next, THEN(NEXT), TAKES_ERRORS,
		   WAITS_LONG },
};

static const struct flow_table table = FLOW_TABLE("checking accounts", steps);

static void check_queued(struct flow *flow)
{
	struct follower *follower = flow->owner;

	if (follower->queue.len > 0 && !follower->stopped &&
	    !flow_is_active(flow))
		flow_start(flow, &table, check_queued);
}

static void check(struct follower_port *port, struct slice account)
{
	struct follower *follower = follower_of(port);

	if (slice_set_count(&follower->queued) < FOLLOWER_QUEUE_MAX &&
	    slice_set_add(&follower->queued, account))
		people_list_add(&follower->queue, account);
	check_queued(&follower->flow);
}

/* ---- passes ---- */

static bool reaches_sources(const struct node *node, uint32_t member)
{
	static const char *const kinds[] = { "ldap", "sql", "passwd_file",
					     "http_lookup", "pam" };
	struct troubles *troubles = node->server->troubles;
	struct trouble_list list;

	if (member != node->identity.node &&
	    !troubles_are_known(troubles, member))
		return false;
	troubles_get(troubles, member, &list);
	for (unsigned i = 0; i < list.count; i++)
		for (size_t k = 0; k < ARRAY_LEN(kinds); k++)
			if (slice_eq(list.items[i].kind, slice_str(kinds[k])))
				return false;
	return true;
}

/* Appends their ids. */
static void find_frontends(const struct node *node, struct buf *out)
{
	struct directory_member member;
	struct directory_walk walk;
	struct store_txn *txn;

	if (!node_read_begin(node, 0, &txn))
		return;
	directory_member_walk(&walk, txn);
	while (directory_member_next(&walk, &member))
		if (member.state != DIRECTORY_MEMBER_REMOVED &&
		    (member.roles & DIRECTORY_ROLE_FRONTEND))
			buf_add(out, &member.node, sizeof(member.node));
	directory_walk_end(&walk);
	store_end(&txn);
}

static bool is_chosen(const struct node *node)
{
	struct buf frontends = { 0 };
	uint32_t chosen = 0;

	if (!node->serving || !(login_owner_can_be_asked(node->settings) ||
				standings_have_marks(node)))
		return false;
	find_frontends(node, &frontends);
	for (size_t at = 0; !chosen && at < frontends.len;
	     at += sizeof(chosen)) {
		memcpy(&chosen, frontends.data + at, sizeof(chosen));
		if (!reaches_sources(node, chosen))
			chosen = 0;
	}
	buf_fini(&frontends);
	return chosen == node->identity.node;
}

static void pause_for(struct follower *follower, uint64_t lookups)
{
	if (!follower->stopped)
		timer_set(io_loop_timers(follower->node->main),
			  &follower->timer,
			  TUNED(reconcile_pause_ms, FOLLOWER_PAUSE_MS) +
				  lookups * FOLLOWER_PAUSE_EACH_MS);
}

/* An outage has its own trouble by the next pass, which then does not run. */
void follower_note_pass(struct follower *follower,
			const struct source_pass *pass)
{
	buf_clear(&follower->trouble);
	if (pass->why.len > 0 && !pass->is_stopped &&
	    (!pass->was_cut_off || follower->was_cut_off))
		buf_printf(&follower->trouble,
			   "the accounts are not reconciled: %.*s",
			   SLICE_FMT(buf_slice(&pass->why)));
}

static void passed(struct source_pass *pass)
{
	struct follower *follower = container_of(pass, struct follower, pass);

	follower->is_passing = false;
	follower_note_pass(follower, pass);
	follower->was_cut_off = pass->was_cut_off;
	pause_for(follower, pass->is_suspect ? 0 : pass->lookups);
	source_pass_fini(pass);
}

static void begin_pass(struct timer *timer)
{
	struct follower *follower = container_of(timer, struct follower, timer);

	if (!is_chosen(follower->node)) {
		follower->was_cut_off = false;
		buf_clear(&follower->trouble);
		pause_for(follower, 0);
		return;
	}
	follower->is_passing = true;
	follower->pass = (struct source_pass){ .done = passed };
	source_pass_start(&follower->pass, follower->node);
}

void follower_check_pass(const struct node *node,
			 const struct trouble_facts *facts unused_arg,
			 struct buf *out)
{
	const struct follower *follower = node->server->follower;

	if (follower)
		buf_add_slice(out, buf_slice(&follower->trouble));
}

/* ---- the service ---- */

struct follower *follower_new(struct node *node)
{
	struct follower *follower = mem_zalloc(1, sizeof(*follower));

	follower->port = (struct follower_port){ follow, judge, check };
	follower->node = node;
	node->server->follower_port = &follower->port;
	flow_init(&follower->flow, node, node->main, follower);
	name_searcher_init(&follower->searcher, node);
	timer_init(&follower->timer, begin_pass);
	pause_for(follower, 0);
	return follower;
}

void follower_stop(struct follower *follower)
{
	follower->stopped = follower->pass.is_stopped = true;
	timer_stop(io_loop_timers(follower->node->main), &follower->timer);
}

bool follower_is_busy(const struct follower *follower)
{
	return follower->is_passing || follower->arrivals > 0 ||
	       flow_is_active(&follower->flow) ||
	       flow_is_active(&follower->searcher.flow);
}

void follower_free(struct follower **followerp)
{
	struct follower *follower = *followerp;

	*followerp = NULL;
	buf_fini(&follower->trouble);
	buf_fini(&follower->queue);
	buf_fini(&follower->batch);
	slice_set_fini(&follower->queued);
	mem_free(follower);
}
