/*
 * The stage of a wipe that removes unused bodies.
 *
 *   SWEEP several times -> REWRITE the segments, round by round -> FINISH
 *
 * A hold keeps a body that no row refers to. So the holds that the first sweep
 * has left must end, and only the sweeps after that count. ERR_INUSE: one has
 * not.
 */
#include "server/wipe/wipe_impl.h"

#include <stdlib.h>

#include "base/compare.h"
#include "base/fault.h"
#include "node/jobs/upkeep/upkeep.h"

/*
 * The marks of a sweep are a Bloom filter, which keeps up to one unused body in
 * 2,000. Each sweep has another seed, so three keep one in eight billion.
 */
#define SWEEPS 3

#define HOLDS_POLL_MS 500
#define HOLDS_WAIT_MS TUNED(wipe_holds_wait_ms, 30000)

enum {
	SWEEP,
	LIST_HOLDS,
	COUNT,
	REWRITE,
	REWRITTEN,
	FINISH,
	FINISHED
};

static void swept(void *arg, const struct upkeep_result *result)
{
	struct wipe *wipe = arg;

	wipe->totals.bodies += result->bodies;
	wipe->totals.holds += result->holds;
	wipe->totals.body_bytes += result->octets;
	flow_resume(&wipe->job.flow, result->err);
}

static struct flow_next sweep(struct flow *flow)
{
	enum err err = upkeep_sweep(flow->node->upkeep, swept, flow->owner);

	if (err == ERR_BUSY)
		return job_pause(flow, HOLDS_POLL_MS, SWEEP);
	return err ? flow_end(flow, err) : flow_wait(LIST_HOLDS);
}

/* Holds as sorted fingerprints. */
struct hold_list {
	const struct buf *earlier; /* only these are listed; NULL: all */
	struct buf found;
};

static void add_hold(void *arg, const struct sha256 *hash unused_arg,
		     const struct body_hold *hold)
{
	struct hold_list *list = arg;
	uint64_t print = xxh3(slice_of(hold, sizeof(*hold)));

	if (!list->earlier || bsearch(&print, list->earlier->data,
				      list->earlier->len / sizeof(print),
				      sizeof(print), compare_u64))
		buf_add(&list->found, &print, sizeof(print));
}

/* Leaves in wipe->list the holds that have outlasted all sweeps so far. */
static enum err find_old_holds(struct flow *flow)
{
	struct wipe *wipe = flow->owner;
	struct hold_list list = { wipe->list.len > 0 ? &wipe->list : NULL,
				  { 0 } };
	enum err err = body_holds(flow->node->bodies, NULL, add_hold, &list);

	if (list.found.len > 0)
		qsort(list.found.data, list.found.len / sizeof(uint64_t),
		      sizeof(uint64_t), compare_u64);
	buf_fini(&wipe->list);
	wipe->list = list.found;
	return err;
}

static struct flow_next list_holds(struct flow *flow)
{
	struct wipe *wipe = flow->owner;

	if (wipe->sweeps > 0)
		return flow_go(flow, COUNT);
	if (wipe->list.len == 0)
		wipe_begin_wait(wipe);
	return flow_on_pool(flow, find_old_holds, COUNT);
}

static struct flow_next count(struct flow *flow)
{
	struct wipe *wipe = flow->owner;

	if (wipe->list.len > 0 && !wipe_has_waited(wipe, HOLDS_WAIT_MS))
		return job_pause(flow, HOLDS_POLL_MS, SWEEP);
	/* The seed of a sweep is its time. */
	if (++wipe->sweeps < SWEEPS)
		return job_pause(flow, 2, SWEEP);
	wipe->segments =
		(struct body_wipe){ .home = flow->home, .owner = wipe };
	return job_pause(flow, 0, REWRITE); /* the rests count from here */
}

static void round_ended(struct body_wipe *segments)
{
	struct wipe *wipe = segments->owner;

	flow_resume(&wipe->job.flow, segments->err);
}

static struct flow_next rewrite(struct flow *flow)
{
	struct wipe *wipe = flow->owner;

	body_wipe_step(flow->node->bodies, &wipe->segments, round_ended);
	return flow_wait(REWRITTEN);
}

static struct flow_next rewritten(struct flow *flow)
{
	struct wipe *wipe = flow->owner;

	if (!wipe->segments.has_ended)
		return job_rest(flow, REWRITE);
	wipe->totals.body_bytes += wipe->segments.bytes;
	wipe_begin_wait(wipe);
	return flow_go(flow, FINISH);
}

static enum err finish_store(struct flow *flow)
{
	return body_wipe_finish(flow->node->bodies);
}

static struct flow_next finish(struct flow *flow)
{
	return flow_on_pool(flow, finish_store, FINISHED);
}

static struct flow_next finished(struct flow *flow)
{
	const struct wipe *wipe = flow->owner;

	if (flow->err == ERR_BUSY)
		return wipe_wait(flow, FINISH);
	if (flow->err || wipe->segments.shortfall)
		return flow_end(flow, flow->err ? flow->err
						: wipe->segments.shortfall);
	return flow_end(flow, wipe->list.len > 0 ? ERR_INUSE : ERR_NONE);
}

static const struct flow_step steps[] = {
	[SWEEP] = { "sweep", sweep, THEN(SWEEP, LIST_HOLDS), WAITS_LONG },
	[LIST_HOLDS] = { "list the holds", list_holds, THEN(COUNT) },
	[COUNT] = { "wait for uploads", count, THEN(SWEEP, REWRITE) },
	[REWRITE] = { "rewrite segments", rewrite, THEN(REWRITTEN),
		      WAITS_LONG },
	[REWRITTEN] = { "rest", rewritten, THEN(REWRITE, FINISH) },
	[FINISH] = { "delete segments", finish, THEN(FINISHED) },
	[FINISHED] = { "wait for their deletion", finished, THEN(FINISH),
		       TAKES_ERRORS },
};

const struct flow_table wipe_bodies_table = FLOW_TABLE("a wipe", steps);
