/*
 * Keeps the DKIM keys in step with the domains. It begins when the settings
 * name an MX host, or when a first key was asked for. So a site that never
 * signs has no keys, and nothing to lose.
 */
#include "cluster/directory/accounts/roster.h"
#include "node/core/node_read.h"
#include "node/flow/job.h"
#include "node/settings/autoconfig_settings.h"
#include "node/settings/user_names.h"
#include "server/mail/dkim/dkim_update.h"

#define BATCH_MAX 100 /* domains between two searches */

struct dkim_job {
	struct job job;
	struct dkim_update update;

	/* A worker uses these during SEARCH. */
	struct buf due; /* domains, each ended by a 0 byte */
	unsigned count;
	struct slice seen; /* the last one that was considered */

	struct slice rest; /* of `due` */
};

static void consider(struct dkim_job *state, struct store_txn *txn,
		     struct slice domain)
{
	size_t start = state->due.len;
	struct dkim_keys keys;

	if (domain.len == 0 || state->count == BATCH_MAX ||
	    slice_eq(domain, state->seen))
		return;
	state->seen = domain;
	dkim_add_domain(domain, &state->due);
	(void)dkim_find(txn, slice_from(buf_slice(&state->due), start), &keys);
	if (dkim_needs_update(state->job.node, txn, keys, DKIM_TEND)) {
		buf_add_octet(&state->due, 0);
		state->count++;
	} else {
		state->due.len = start;
	}
}

static struct slice domain_of(struct slice name)
{
	struct slice local;
	struct slice domain;

	names_split_user(name, &local, &domain);
	return domain;
}

/* A domain with only shared or foreign mailboxes gets its key on demand. */
static enum err find_due(struct flow *flow, struct store_txn *txn)
{
	const struct settings *settings = flow->node->settings;
	struct dkim_job *state = flow->owner;
	struct directory_walk walk;
	struct directory_user user;
	struct roster_entry alias;
	struct dkim_keys keys;
	struct slice name;

	consider(state, txn, user_names_default_domain(settings));
	for (unsigned i = 0; i < settings->lmtp_domains.count; i++)
		consider(state, txn, slice_str(settings->lmtp_domains.at[i]));
	for (dkim_walk(&walk, txn); dkim_next(&walk, &keys);)
		consider(state, txn, keys.domain);
	directory_walk_end(&walk);
	directory_domain_walk(&walk, txn, SLICE_NONE);
	while (directory_domain_next(&walk, &name))
		consider(state, txn, name);
	directory_walk_end(&walk);
	directory_user_walk(&walk, txn, SLICE_NONE);
	while (directory_user_next(&walk, &user))
		consider(state, txn, domain_of(user.name));
	directory_walk_end(&walk);
	roster_walk(&walk, txn, ROSTER_ALIAS, NULL);
	while (roster_next(&walk, &alias))
		consider(state, txn, domain_of(alias.name));
	directory_walk_end(&walk);
	state->rest = buf_slice(&state->due);
	return ERR_NONE;
}

enum {
	SEARCH,
	UPDATE
};

static struct flow_next search(struct flow *flow)
{
	struct dkim_job *state = flow->owner;

	buf_clear(&state->due);
	state->count = 0;
	state->seen = SLICE_NONE;
	return flow_read_on_pool(flow, 0, find_due, UPDATE);
}

/* Each change wakes the job for another search. */
static struct flow_next update(struct flow *flow)
{
	struct dkim_job *state = flow->owner;

	dkim_update_fini(&state->update);
	if (state->rest.len == 0)
		return flow_end(flow, ERR_NONE);
	buf_set(&state->update.domain, slice_cut(&state->rest, 0));
	return flow_call_for(flow, &dkim_update_table, &state->update, UPDATE);
}

static const struct flow_step steps[] = {
	[SEARCH] = { "find the domains", search, THEN(UPDATE) },
	[UPDATE] = { "update one", update, THEN(UPDATE), WAITS_LONG },
};

static const struct flow_table table = FLOW_TABLE("all DKIM keys", steps);

static bool is_wanted(struct job *job)
{
	struct directory_walk walk;
	struct store_txn *txn;
	struct dkim_keys keys;
	bool has_keys;

	if (!node_has(job->node, FEATURE_SEALED_SECRETS) ||
	    job->node->is_witness || !node_read_begin(job->node, 0, &txn))
		return false;
	dkim_walk(&walk, txn);
	has_keys = dkim_next(&walk, &keys);
	directory_walk_end(&walk);
	return node_read_end(&txn) &&
	       (has_keys || autoconfig_mx_hosts(job->node->settings).count > 0);
}

static void fini(struct job *job)
{
	struct dkim_job *state = job->state;

	dkim_update_fini(&state->update);
	buf_fini(&state->due);
}

const struct job_type dkim_job = {
	.name = "dkim-keys",
	JOB_STATE(struct dkim_job),
	.table = &table,
	.scope = JOB_ON_DIRECTORY_LEADER,
	.is_wanted = is_wanted,
	.wakes = JOB_ON(DIRECTORY_ADVANCED) | JOB_ON(RELOADED),
	.gather_ms = 500,
	.duty_percent = 10,
	.longest_ms = 10000,
	.fini = fini,
};
