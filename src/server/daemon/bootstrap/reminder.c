/*
 * A member calls each listed node to which it has no link (bootstrap.h), and so
 * notices one that is in another cluster.
 *
 * No survey sees a member outside the list. So its call also tells the first
 * listed node that the cluster exists. If all listed nodes have lost their
 * data, the first then creates no other.
 */
#include "base/log.h"
#include "base/panic.h"
#include "cluster/directory/directory.h"
#include "node/core/node_read.h"
#include "node/core/trust/copy_settings.h"
#include "node/flow/job.h"
#include "node/settings/bootstrap_settings.h"
#include "server/core/conn/server.h"
#include "server/daemon/bootstrap/bootstrap.h"

/* Some roles have no link to each other, so such calls may go on for ever. */
#define ROUNDS_BETWEEN_MEMBERS 10

/* The calls to one listed address. */
struct watch {
	unsigned index; /* in the list */
	struct flow flow;
	uint32_t member;      /* the one that last answered there; or 0 */
	unsigned rounds_left; /* until the next call */
	bool reminds;
	struct buf name;
	struct bootstrap_call call;
};

struct reminder {
	struct job job;
	struct watch watches[BOOTSTRAP_MEMBERS_MAX];
};

static const char *address_of(const struct watch *watch)
{
	return watch->flow.node->settings->bootstrap.members.at[watch->index];
}

static enum err read_own_row(struct flow *flow, struct store_txn *txn)
{
	const struct settings *settings = flow->node->settings;
	struct watch *watch = flow->owner;
	struct directory_member own;
	struct slice original;

	if (directory_setting_find(txn, SLICE_LIT(COPY_SETTING_OF), &original))
		return ERR_CANNOT;
	if (!directory_member_find(txn, flow->node->identity.node, &own))
		return ERR_NOTFOUND;
	watch->reminds = watch->index == 0;
	for (unsigned i = 0; i < own.address_count; i++)
		if (bootstrap_index(settings, own.addresses[i]) <
		    settings->bootstrap.members.count)
			watch->reminds = false;
	buf_set(&watch->name, own.name);
	return ERR_NONE;
}

static enum err find_member(struct flow *flow, struct store_txn *txn)
{
	struct watch *watch = flow->owner;
	struct slice key = sha256_slice(&watch->call.join.key);
	struct directory_member row;
	struct directory_walk walk;

	directory_member_walk(&walk, txn);
	while (directory_member_next(&walk, &row))
		if (directory_member_has_key(&row, key))
			watch->member = row.node;
	directory_walk_end(&walk);
	return ERR_NONE;
}

enum {
	CHECK,
	REMIND,
	NOTE
};

static enum err read_file(struct flow *flow)
{
	struct watch *watch = flow->owner;
	struct buf why = { 0 };
	enum err err = bootstrap_secret_read(
		flow->node->settings->bootstrap.secret_file, &why,
		&watch->call.channel.secret);

	buf_fini(&why);
	return err;
}

static struct flow_next check(struct flow *flow)
{
	enum err err = flow_read(flow, 0, read_own_row);

	return err ? flow_end(flow, err)
		   : flow_on_pool(flow, read_file, REMIND);
}

static void answered(struct peers_join *join)
{
	struct watch *watch = join->owner;

	flow_resume(&watch->flow, ERR_NONE);
}

static struct flow_next remind(struct flow *flow)
{
	struct watch *watch = flow->owner;
	const struct bootstrap_request request = {
		.reminds = watch->reminds,
		.name = watch->reminds ? buf_slice(&watch->name) : SLICE_NONE,
	};

	if (flow->node->stopping)
		return flow_end(flow, ERR_CLOSED);
	watch->call.join.owner = watch;
	bootstrap_call(&watch->call, flow->node, address_of(watch), &request,
		       answered);
	return flow_wait(NOTE);
}

/* Silence changes nothing: the other cluster may still have the mail. */
static void note_rival(const struct watch *watch, bool is_rival)
{
	atomic_uint *rivals = &watch->flow.node->server->rivals;
	unsigned bit = 1u << watch->index;

	if (!is_rival)
		atomic_fetch_and(rivals, ~bit);
	else if (!(atomic_fetch_or(rivals, bit) & bit))
		LOG_WARN("bootstrap: %s belongs to another cluster; mail for "
			 "unknown recipients is deferred",
			 address_of(watch));
}

static struct flow_next note(struct flow *flow)
{
	struct watch *watch = flow->owner;
	struct bootstrap_state state;

	if (!bootstrap_call_state(&watch->call, &state)) {
		bool is_ours = strcmp(state.cluster,
				      flow->node->identity.cluster) == 0;

		note_rival(watch, state.cluster[0] && !is_ours);
		if (is_ours && !watch->reminds)
			watch->rounds_left = ROUNDS_BETWEEN_MEMBERS;
	}
	if (!watch->call.join.has_key)
		return flow_end(flow, ERR_UNAVAILABLE);
	return flow_end(flow, flow_read(flow, 0, find_member));
}

static const struct flow_step steps[] = {
	[CHECK] = { "read the secret", check, THEN(REMIND) },
	[REMIND] = { "call a listed node", remind, THEN(NOTE), WAITS_LONG },
	[NOTE] = { "note who has answered", note, THEN_END },
};

static const struct flow_table table = FLOW_TABLE("a reminder", steps);

static void ended(struct flow *flow)
{
	struct watch *watch = flow->owner;

	bootstrap_call_fini(&watch->call);
}

static bool is_due(struct watch *watch)
{
	struct node *node = watch->flow.node;

	if (flow_is_active(&watch->flow) || atomic_load(&node->outbound_off) ||
	    watch->member == node->identity.node)
		return false;
	if (watch->rounds_left > 0 && --watch->rounds_left > 0)
		return false;
	return !watch->member || !peers_may_reach(node->peers, watch->member) ||
	       (atomic_load(&node->server->rivals) & 1u << watch->index);
}

static enum err call_due(struct job *job)
{
	struct reminder *reminder = job->state;

	for (unsigned i = 0; i < job->node->settings->bootstrap.members.count;
	     i++)
		if (is_due(&reminder->watches[i]))
			flow_start(&reminder->watches[i].flow, &table, ended);
	return ERR_NONE;
}

static bool has_list(struct job *job)
{
	return bootstrap_is_set(job->node->settings) &&
	       !job->node->identity.copy_of[0];
}

static void init(struct job *job)
{
	struct reminder *reminder = job->state;

	for (unsigned i = 0; i < BOOTSTRAP_MEMBERS_MAX; i++) {
		struct watch *watch = &reminder->watches[i];

		watch->index = i;
		flow_init(&watch->flow, job->node, job->node->main, watch);
	}
}

static bool is_calling(struct job *job)
{
	const struct reminder *reminder = job->state;

	for (unsigned i = 0; i < BOOTSTRAP_MEMBERS_MAX; i++)
		if (flow_is_active(&reminder->watches[i].flow))
			return true;
	return false;
}

static void fini(struct job *job)
{
	struct reminder *reminder = job->state;

	for (unsigned i = 0; i < BOOTSTRAP_MEMBERS_MAX; i++)
		buf_fini(&reminder->watches[i].name);
}

const struct job_type reminder_job = {
	.name = "bootstrap-list",
	JOB_STATE(struct reminder),
	.run = call_due,
	.is_wanted = has_list,
	.first_ms = 1,
	.every_ms = BOOTSTRAP_REMINDER_MS,
	.init = init,
	.is_busy = is_calling,
	.fini = fini,
};
