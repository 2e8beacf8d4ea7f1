/*
 * The passes of follower.h. The first frontend that is up and reaches its
 * sources runs the passes. If two nodes do so at once, no harm is done.
 */
#include "server/sources/follower.h"

#include "base/fault.h"
#include "node/core/node_read.h"
#include "node/flow/job.h"
#include "node/settings/login_settings.h"
#include "server/accounts/login/login_owner.h"
#include "server/health/troubles.h"
#include "server/sources/source_pass.h"
#include "server/sources/standings.h"
#include "server/core/conn/server.h"

struct follower {
	struct job job;
	bool was_cut_off; /* the pass before */
	uint64_t lookups; /* of that */
	struct source_pass pass;
	struct buf trouble;
};

static struct follower *follower_of(const struct node *node)
{
	return job_state(node, &follower_job);
}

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

	if (!node->serving)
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

/* An outage has its own trouble by the next pass, which then does not run. */
void follower_note_pass(const struct node *node, const struct source_pass *pass)
{
	struct follower *follower = follower_of(node);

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

	follower_note_pass(follower->job.node, pass);
	follower->was_cut_off = pass->was_cut_off;
	follower->lookups = pass->is_suspect ? 0 : pass->lookups;
	source_pass_fini(pass);
	flow_resume(&follower->job.flow, ERR_NONE);
}

static void forget_pass(struct follower *follower)
{
	follower->was_cut_off = false;
	follower->lookups = 0;
	buf_clear(&follower->trouble);
}

static struct flow_next begin_pass(struct flow *flow)
{
	struct follower *follower = flow->owner;

	if (!is_chosen(flow->node)) {
		forget_pass(follower);
		return flow_end(flow, ERR_NONE);
	}
	follower->pass = (struct source_pass){ .done = passed };
	source_pass_start(&follower->pass, flow->node);
	return flow_wait(FLOW_DONE);
}

static const struct flow_step steps[] = {
	{ "compare the accounts", begin_pass, THEN_END, WAITS_LONG },
};

static const struct flow_table table =
	FLOW_TABLE("following the sources", steps);

void follower_check_pass(const struct node *node, struct buf *out)
{
	buf_add_slice(out, buf_slice(&follower_of(node)->trouble));
}

static bool has_sources(struct job *job)
{
	if (login_owner_can_be_asked(job->node->settings) ||
	    standings_have_marks(job->node))
		return true;
	forget_pass(job->state);
	return false;
}

static uint64_t pause_ms(struct job *job)
{
	const struct follower *follower = job->state;

	return TUNED(reconcile_pause_ms, FOLLOWER_PAUSE_MS) +
	       follower->lookups * FOLLOWER_PAUSE_EACH_MS;
}

static void stop_pass(struct job *job)
{
	struct follower *follower = job->state;

	follower->pass.is_stopped = true;
}

static void follower_fini(struct job *job)
{
	struct follower *follower = job->state;

	buf_fini(&follower->trouble);
}

const struct job_type follower_job = {
	.name = "source-reconcile",
	JOB_STATE(struct follower),
	.table = &table,
	.is_wanted = has_sources,
	.rouses = JOB_ON(DIRECTORY_ADVANCED),
	.period_ms = pause_ms,
	.gather_ms = FOLLOWER_PAUSE_MS,
	.knob = "reconcile_pause_ms",
	.stop = stop_pass,
	.fini = follower_fini,
};
