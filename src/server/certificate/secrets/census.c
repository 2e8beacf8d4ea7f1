/*
 * The rounds of census.h. They never end for good, as a node that has not yet
 * seen the level rise may still propose a secret in clear.
 */
#include "server/certificate/secrets/census.h"

#include <inttypes.h>

#include "base/log.h"
#include "node/core/node.h"
#include "node/flow/sealing.h"
#include "upgrade/secrets/seal_clear.h"

/* Between two rounds: this, and 1 ms for each ROWS_A_MS rows that were read. */
#define PAUSE_MS 1000
#define ROWS_A_MS 2

#define NAMES_FULL 120 /* bytes */

static uint64_t now_ms(const struct census *census)
{
	return clock_mono_ms(io_loop_clock(census->flow.loop));
}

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
	return true;
}

static enum err count_all(struct flow *flow, struct store_txn *txn)
{
	struct census *census = flow->owner;

	secrets_key_read(txn, &census->key);
	census->rows = secrets_visit(txn, count_secret, census);
	return ERR_NONE;
}

static enum err count_work(struct flow *flow)
{
	return flow_read(flow, 0, count_all);
}

static enum err plan_some(struct flow *flow, struct store_txn *txn)
{
	const struct census *census = flow->owner;

	return upgrade_seal_clear(flow->node, txn, census->command);
}

static enum err plan_work(struct flow *flow)
{
	return flow_read(flow, 0, plan_some);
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
	return flow_on_pool(flow, count_work, REPORT);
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
	if (!census->has_clear)
		return flow_end(flow, ERR_END);
	return flow_call(flow, &sealing_wait, PLAN);
}

static struct flow_next plan(struct flow *flow)
{
	struct census *census = flow->owner;

	if (flow->node->stopping)
		return flow_end(flow, ERR_UNAVAILABLE);
	census->command = flow_command(flow);
	return flow_on_pool(flow, plan_work, SEAL);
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

/* ERR_END: none is left in clear. */
static void round_ended(struct flow *flow)
{
	struct census *census = flow->owner;

	if (flow->err != ERR_END)
		census->index = 0;
	else if (census->has_clear)
		LOG_INFO(
			"upgrade: the secrets in the directory are sealed now");
	census->is_stuck = census->has_clear && flow->err == ERR_UNAVAILABLE;
	census->due_ms = now_ms(census) + PAUSE_MS + census->rows / ROWS_A_MS;
	census->has_clear = false;
	census->factors.count = census->backends.count = 0;
	buf_fini(&census->factors.names);
	buf_fini(&census->backends.names);
}

void census_look(struct census *census)
{
	struct node *node = census->flow.node;
	struct replica_status status;

	if (flow_is_active(&census->flow) || now_ms(census) < census->due_ms ||
	    !node_has(node, FEATURE_SEALED_SECRETS))
		return;
	replica_get_status(node_directory(node), &status);
	if (!status.leader) {
		buf_fini(&census->lost);
		census->is_stuck = false;
		census->index = 0;
	} else if (status.applied_index != census->index) {
		census->index = status.applied_index;
		flow_start(&census->flow, &table, round_ended);
	}
}

void census_init(struct census *census, struct node *node)
{
	flow_init(&census->flow, node, node->main, census);
}

void census_fini(struct census *census)
{
	buf_fini(&census->lost);
}
