/*
 * The rounds of census.h. They never end for good, as a node that has not yet
 * seen the level rise may still propose a secret in clear.
 */
#include "server/certificate/secrets/census.h"

#include <inttypes.h>

#include "base/log.h"
#include "cluster/directory/secrets/secrets.h"
#include "node/flow/job.h"
#include "node/flow/sealing.h"
#include "upgrade/secrets/seal_clear.h"

/* Between two rounds: this, and 1 ms for each ROWS_A_MS rows that were read. */
#define PAUSE_MS 1000
#define ROWS_A_MS 2

#define NAMES_FULL 120 /* bytes */

/* Of one kind of secret. */
struct census_losses {
	uint64_t count;
	struct buf names; /* of the first few */
};

struct census {
	struct job job;
	uint64_t due_ms; /* monotonic */
	struct buf lost; /* a sentence; or empty */
	bool is_stuck;   /* secrets in clear could not be sealed */

	/* Of a round. A worker uses them during its steps. */
	struct secrets_key key;
	uint64_t rows;
	bool has_clear;
	struct census_losses factors;
	struct census_losses backends;
	struct census_losses domains;
	struct buf *command;
};

/* ---- on a worker ---- */

static void add_loss(struct census_losses *losses, struct slice name)
{
	struct buf *names = &losses->names;

	if (names->len < NAMES_FULL)
		buf_printf(names, "%s%.*s", losses->count > 0 ? ", " : "",
			   SLICE_FMT(name));
	else if (!slice_has_suffix(buf_slice(names), SLICE_LIT(", ...")))
		buf_add_str(names, ", ...");
	losses->count++;
}

/* What is about push replaces itself. */
static bool count_secret(void *arg, const struct secret *secret)
{
	struct census *census = arg;

	census->has_clear |= !sealed_is(secret->value);
	if (!secrets_key_has_lost(&census->key, secret->value))
		return true;
	if (secret->kind == SECRET_FACTOR)
		add_loss(&census->factors, secret->name);
	if (secret->kind == SECRET_BACKEND)
		add_loss(&census->backends, secret->name);
	if (secret->kind == SECRET_DKIM)
		add_loss(&census->domains, secret->name);
	return true;
}

static enum err count_all(struct flow *flow, struct store_txn *txn)
{
	struct census *census = flow->owner;

	secrets_key_read(txn, &census->key);
	census->rows = secrets_visit(txn, count_secret, census);
	return ERR_NONE;
}

static enum err plan_some(struct flow *flow, struct store_txn *txn)
{
	const struct census *census = flow->owner;

	return upgrade_seal_clear(flow->node, txn, census->command);
}

/* ---- a round ---- */

enum {
	COUNT,
	REPORT,
	PLAN,
	SEAL
};

static struct flow_next count(struct flow *flow)
{
	return flow_read_on_pool(flow, 0, count_all, REPORT);
}

static void describe(const struct census_losses *losses, const char *noun,
		     const char *effect, struct buf *out)
{
	if (losses->count > 0)
		buf_printf(out, "%s%s for %" PRIu64 " %s%s (%.*s)",
			   out->len > 0 ? "; " : "", effect, losses->count,
			   noun, losses->count == 1 ? "" : "s",
			   SLICE_FMT(buf_slice(&losses->names)));
}

static struct flow_next report(struct flow *flow)
{
	struct census *census = flow->owner;

	buf_clear(&census->lost);
	describe(&census->factors, "user",
		 "two-factor login is locked, as its secret is lost,",
		 &census->lost);
	describe(&census->backends, "foreign backend",
		 "the proxy password is lost", &census->lost);
	describe(&census->domains, "domain", "the published DKIM key is lost",
		 &census->lost);
	if (!census->has_clear)
		return flow_end(flow, ERR_END);
	return flow_call(flow, &sealing_wait, PLAN);
}

static struct flow_next plan(struct flow *flow)
{
	struct census *census = flow->owner;

	census->command = flow_command(flow);
	return flow_read_on_pool(flow, 0, plan_some, SEAL);
}

static struct flow_next seal(struct flow *flow)
{
	return flow_propose(flow, 0, DIRECTORY_SECRETS_EDIT, ERR_NONE, PLAN);
}

static const struct flow_step steps[] = {
	[COUNT] = { "count them", count, THEN(REPORT) },
	[REPORT] = { "wait for the key", report, THEN(PLAN), WAITS_LONG },
	[PLAN] = { "seal some", plan, THEN(SEAL) },
	[SEAL] = { "store those", seal, THEN(PLAN) },
};

static const struct flow_table table = FLOW_TABLE("the secrets", steps);

static void round_ended(struct job *job)
{
	struct census *census = job->state;

	if (census->has_clear && !job->err)
		LOG_INFO(
			"upgrade: the secrets in the directory are sealed now");
	census->is_stuck = census->has_clear && job->err == ERR_UNAVAILABLE;
	census->due_ms = job_now_ms(job) + PAUSE_MS + census->rows / ROWS_A_MS;
	census->has_clear = false;
	census->factors.count = census->backends.count = 0;
	census->domains.count = 0;
	buf_fini(&census->domains.names);
	buf_fini(&census->factors.names);
	buf_fini(&census->backends.names);
}

static bool is_due(struct job *job)
{
	const struct census *census = job->state;
	uint64_t now_ms = job_now_ms(job);

	if (now_ms < census->due_ms)
		job_run_within(job, census->due_ms - now_ms);
	return now_ms >= census->due_ms &&
	       node_has(job->node, FEATURE_SEALED_SECRETS);
}

static void fini(struct job *job)
{
	struct census *census = job->state;

	buf_fini(&census->lost);
}

const struct job_type census_job = {
	.name = "secrets",
	JOB_STATE(struct census),
	.table = &table,
	.scope = JOB_ON_DIRECTORY_LEADER,
	.is_wanted = is_due,
	.wakes = JOB_ON(DIRECTORY_ADVANCED),
	.gather_ms = 250,
	.longest_ms = PAUSE_MS,
	.end = round_ended,
	.fini = fini,
};

void census_describe_clear(const struct node *node, struct buf *out)
{
	const struct census *census = job_state(node, &census_job);

	if (census->is_stuck && node_leads(node, 0))
		buf_add_str(out, "the directory still has secrets in clear, as "
				 "too few nodes have the key for them");
}

void census_describe_lost(const struct node *node, struct buf *out)
{
	const struct census *census = job_state(node, &census_job);

	if (node_leads(node, 0))
		buf_add_slice(out, buf_slice(&census->lost));
}
