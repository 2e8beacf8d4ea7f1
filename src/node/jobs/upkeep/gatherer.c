/*
 * Feeds body_gather.h from body_order.h. A failure costs only efficiency, so it
 * does not fail the sweep.
 */
#include "node/jobs/upkeep/gatherer.h"

#include <inttypes.h>

#include "base/fault.h"
#include "base/log.h"
#include "base/mem.h"
#include "node/core/node.h"
#include "node/flow/flow.h"
#include "node/jobs/upkeep/body_order.h"
#include "store/bodies/cold/body_gather.h"

#define PROGRESS_MS 60000
#define PAUSE_STEP_MS 100 /* a stop waits no longer */

struct gatherer {
	struct flow flow;
	gatherer_done *done;
	void *arg;
	bool stopped;
	struct body_gather *gather;
	struct body_order *order;
	bool more; /* in `order` */
	bool has_chosen;
	uint64_t copy_began_ms;
	uint64_t pause_until_ms;
	uint64_t progress_at_ms;
};

enum {
	SURVEY,
	SURVEYED,
	LIST,
	COPY,
	COPIED,
	PAUSE,
	RECLAIM
};

static uint64_t now_ms(const struct flow *flow)
{
	return clock_mono_ms(io_loop_clock(flow->node->main));
}

static void survey_body(void *arg, const struct sha256 *hash,
			bool starts_mailbox)
{
	body_gather_survey(arg, hash, starts_mailbox);
}

static enum err survey_some(struct flow *flow)
{
	struct gatherer *gatherer = flow->owner;
	enum err err;

	if (!gatherer->order && !body_gather_may_begin(flow->node->bodies))
		return ERR_NONE;
	if (!gatherer->order)
		gatherer->order = body_order_new(flow->node);
	err = body_order_step(gatherer->order, survey_body, gatherer->gather,
			      &gatherer->more);
	if (err || gatherer->more)
		return err;
	body_order_free(&gatherer->order);
	gatherer->has_chosen = body_gather_choose(gatherer->gather);
	if (gatherer->has_chosen)
		gatherer->order = body_order_new(flow->node);
	return ERR_NONE;
}

static struct flow_next survey(struct flow *flow)
{
	return flow_on_pool(flow, survey_some, SURVEYED);
}

static struct flow_next surveyed(struct flow *flow)
{
	const struct gatherer *gatherer = flow->owner;

	if (gatherer->stopped)
		return flow_end(flow, ERR_CANCELLED);
	if (gatherer->more)
		return flow_go(flow, SURVEY);
	return gatherer->has_chosen ? flow_go(flow, LIST)
				    : flow_end(flow, ERR_NONE);
}

static void add_body(void *arg, const struct sha256 *hash,
		     bool starts_mailbox unused_arg)
{
	body_gather_add(arg, hash);
}

static enum err list_some(struct flow *flow)
{
	struct gatherer *gatherer = flow->owner;

	return body_order_step(gatherer->order, add_body, gatherer->gather,
			       &gatherer->more);
}

static struct flow_next list(struct flow *flow)
{
	return flow_on_pool(flow, list_some, COPY);
}

static struct flow_next copy(struct flow *flow)
{
	struct gatherer *gatherer = flow->owner;

	if (gatherer->stopped)
		return flow_end(flow, ERR_CANCELLED);
	if (gatherer->more && !body_gather_status(gatherer->gather).is_full)
		return flow_go(flow, LIST);
	gatherer->copy_began_ms = now_ms(flow);
	body_gather_copy(gatherer->gather);
	return flow_wait(COPIED);
}

/* The copies are random reads, and leave the disk to clients half the time. */
static struct flow_next copied(struct flow *flow)
{
	struct gatherer *gatherer = flow->owner;
	uint64_t now = now_ms(flow);

	PROBE("gather: bodies were copied");
	if (now >= gatherer->progress_at_ms) {
		gatherer->progress_at_ms = now + PROGRESS_MS;
		LOG_INFO("sweep: gathered %" PRIu64 " bytes so far",
			 body_gather_status(gatherer->gather).bytes);
	}
	gatherer->pause_until_ms = now + (now - gatherer->copy_began_ms);
	return flow_go(flow, gatherer->more ? PAUSE : RECLAIM);
}

static struct flow_next pause_copying(struct flow *flow)
{
	const struct gatherer *gatherer = flow->owner;

	if (gatherer->stopped || now_ms(flow) >= gatherer->pause_until_ms)
		return flow_go(flow, LIST);
	return flow_delay(flow, PAUSE_STEP_MS, PAUSE);
}

static struct flow_next reclaim(struct flow *flow)
{
	struct gatherer *gatherer = flow->owner;

	if (!body_gather_status(gatherer->gather).has_sources)
		return flow_end(flow, ERR_NONE);
	if (gatherer->stopped)
		return flow_end(flow, ERR_CANCELLED);
	body_gather_reclaim(gatherer->gather);
	return flow_wait(RECLAIM);
}

static const struct flow_step steps[] = {
	[SURVEY] = { "count the runs", survey, THEN(SURVEYED), WAITS_LONG },
	[SURVEYED] = { "choose segments", surveyed, THEN(SURVEY, LIST) },
	[LIST] = { "list their bodies", list, THEN(COPY), WAITS_LONG },
	[COPY] = { "copy them", copy, THEN(LIST, COPIED), WAITS_LONG },
	[COPIED] = { "report progress", copied, THEN(PAUSE, RECLAIM) },
	[PAUSE] = { "pause", pause_copying, THEN(PAUSE, LIST) },
	[RECLAIM] = { "compact the old segments", reclaim, THEN(RECLAIM),
		      WAITS_LONG },
};

static const struct flow_table table = FLOW_TABLE("gathering bodies", steps);

static void step_done(void *arg, enum err err)
{
	flow_resume(arg, err);
}

static void ended(struct flow *flow)
{
	struct gatherer *gatherer = flow->owner;
	struct body_gather_status status = body_gather_status(gatherer->gather);
	bool has_more = status.bodies > 0 && (status.is_cut || flow->err);
	gatherer_done *done = gatherer->done;
	void *arg = gatherer->arg;

	if (flow->err && flow->err != ERR_CANCELLED && gatherer->has_chosen)
		LOG_WARN("sweep: cannot gather bodies by mailbox: %s",
			 err_text(flow->err));
	else if (status.bodies > 0)
		LOG_INFO("sweep: gathered %" PRIu64
			 " bodies by mailbox, %" PRIu64 " bytes",
			 status.bodies, status.bytes);
	body_order_free(&gatherer->order);
	body_gather_free(&gatherer->gather);
	mem_free(gatherer);
	done(arg, has_more);
}

struct gatherer *gatherer_start(struct node *node, gatherer_done *done,
				void *arg)
{
	struct gatherer *gatherer = mem_zalloc(1, sizeof(*gatherer));
	struct flow *flow = &gatherer->flow;

	flow_init(flow, node, node->main, gatherer);
	gatherer->done = done;
	gatherer->arg = arg;
	gatherer->gather =
		body_gather_new(node->bodies, flow->home, step_done, flow);
	gatherer->progress_at_ms = now_ms(flow) + PROGRESS_MS;
	flow_start(flow, &table, ended);
	return gatherer;
}

void gatherer_stop(struct gatherer *gatherer)
{
	gatherer->stopped = true;
}
