/*
 * Feeds body_gather.h with the bodies in the order of group, mailbox and UID. A
 * body that several messages share belongs to the first of them; the few that a
 * Bloom filter mistakes for repeats are left out. A failure costs only
 * efficiency, so it does not fail the sweep.
 */
#include "node/jobs/upkeep/gatherer.h"

#include <inttypes.h>

#include "base/fault.h"
#include "base/log.h"
#include "base/mem.h"
#include "node/core/node.h"
#include "node/jobs/upkeep/row_walk.h"
#include "store/bodies/body_filter.h"
#include "store/bodies/cold/body_gather.h"

#define STEP_ROWS 512
#define FILTER_SEED 1 /* each walk must leave out the same bodies */
#define PROGRESS_MS 60000
#define PAUSE_STEP_MS 100 /* a stop waits no longer */

/* Of the gatherings that copy, one in so many joins the others' runs. */
#define WEEK_GATHERINGS 7

/* So many gatherings survey mail that is too little to copy. */
#define SURVEYS_MAX 7

/* The mail that a gathering covers. A node sweeps about once a day. */
enum scope {
	SCOPE_DAY,
	SCOPE_WEEK,
	SCOPE_ALL,
};

struct gatherer {
	/* from one gathering to the next */
	bool wants_all;
	bool lacked_space; /* a full disk sweeps often, but warns once */
	unsigned surveys;  /* since `day` was taken */
	unsigned days;     /* with copies, since `week` was taken */
	struct buf day;    /* see row_walk_take_uidnexts */
	struct buf week;   /* likewise */
	struct body_gather *backlog; /* has more to copy; or NULL */

	/* this gathering */
	enum scope scope;
	bool stopped;
	struct row_walk *walk;
	struct body_filter *given; /* NULL until the first row */
	uint64_t mailbox;          /* of the last body that was given */
	struct body_gather *gather;
	bool more; /* in `walk`, or to list in `gather` */
	uint64_t rows;
	uint64_t bodies;
	uint64_t bytes;
	uint64_t copy_began_ms;
	uint64_t pause_until_ms;
	uint64_t progress_at_ms;
};

/* ---- one batch: copies the segments that `gather` has chosen ---- */

enum {
	LIST,
	COPY,
	COPIED,
	PAUSE,
	RECLAIM
};

static enum err list_some(struct flow *flow)
{
	struct gatherer *gatherer = flow->owner;

	return body_gather_list(gatherer->gather, &gatherer->more);
}

static struct flow_next list(struct flow *flow)
{
	const struct gatherer *gatherer = flow->owner;

	if (!body_gather_status(gatherer->gather).has_sources)
		return flow_end(flow, ERR_NONE);
	return flow_on_pool(flow, list_some, COPY);
}

static struct flow_next copy(struct flow *flow)
{
	struct gatherer *gatherer = flow->owner;

	if (gatherer->stopped)
		return flow_end(flow, ERR_CANCELLED);
	if (gatherer->more && !body_gather_status(gatherer->gather).is_full)
		return flow_go(flow, LIST);
	gatherer->copy_began_ms = flow_now_ms(flow);
	body_gather_copy(gatherer->gather);
	return flow_wait(COPIED);
}

/* The copies are random reads, and leave the disk to clients half the time. */
static struct flow_next copied(struct flow *flow)
{
	struct gatherer *gatherer = flow->owner;
	uint64_t now = flow_now_ms(flow);

	PROBE("gather: bodies were copied");
	CRASH_POINT("gather_copied");
	if (now >= gatherer->progress_at_ms) {
		gatherer->progress_at_ms = now + PROGRESS_MS;
		LOG_INFO("sweep: gathered %" PRIu64 " bytes so far",
			 gatherer->bytes +
				 body_gather_status(gatherer->gather).bytes);
	}
	gatherer->pause_until_ms = now + (now - gatherer->copy_began_ms);
	return flow_go(flow, gatherer->more ? PAUSE : RECLAIM);
}

static struct flow_next pause_copying(struct flow *flow)
{
	const struct gatherer *gatherer = flow->owner;

	if (gatherer->stopped || flow_now_ms(flow) >= gatherer->pause_until_ms)
		return flow_go(flow, LIST);
	return flow_delay(flow, PAUSE_STEP_MS, PAUSE);
}

static struct flow_next reclaim(struct flow *flow)
{
	struct gatherer *gatherer = flow->owner;
	struct body_gather_status status = body_gather_status(gatherer->gather);

	if (!status.has_sources) {
		CRASH_POINT("gather_reclaimed");
		gatherer->bodies += status.bodies;
		gatherer->bytes += status.bytes;
		return flow_end(flow, ERR_NONE);
	}
	if (gatherer->stopped)
		return flow_end(flow, ERR_CANCELLED);
	body_gather_reclaim(gatherer->gather);
	return flow_wait(RECLAIM);
}

static const struct flow_step batch_steps[] = {
	[LIST] = { "list the bodies", list, THEN(COPY), WAITS_LONG },
	[COPY] = { "copy them", copy, THEN(LIST, COPIED), WAITS_LONG },
	[COPIED] = { "report progress", copied, THEN(PAUSE, RECLAIM) },
	[PAUSE] = { "pause", pause_copying, THEN(PAUSE, LIST) },
	[RECLAIM] = { "compact the old segments", reclaim, THEN(RECLAIM),
		      WAITS_LONG },
};

static const struct flow_table batch_table =
	FLOW_TABLE("gathering bodies", batch_steps);

/* ---- one gathering: a batch of its own mail, and one of the backlog ---- */

enum {
	BEGIN,
	SURVEY,
	GATHER,
	RESUME,
	GATHER_BACKLOG
};

static void step_done(void *arg, enum err err)
{
	flow_resume(arg, err);
}

static enum err begin_walk(struct flow *flow)
{
	struct gatherer *gatherer = flow->owner;
	struct body_store *store = flow->node->bodies;
	const struct buf *since[] = { [SCOPE_DAY] = &gatherer->day,
				      [SCOPE_WEEK] = &gatherer->week,
				      [SCOPE_ALL] = NULL };
	enum err err = body_gather_check(store);

	if (err)
		return err;
	if (gatherer->scope == SCOPE_ALL)
		body_gather_free(&gatherer->backlog);
	gatherer->walk = row_walk_in_order(flow->node, since[gatherer->scope]);
	gatherer->gather = body_gather_new(store, gatherer->scope == SCOPE_ALL,
					   flow->home, step_done, flow);
	gatherer->more = true;
	return ERR_NONE;
}

static struct flow_next begin(struct flow *flow)
{
	return flow_on_pool(flow, begin_walk, SURVEY);
}

/* Mail that was too little to gather today is surveyed again tomorrow. */
static void note_surveyed(struct gatherer *gatherer)
{
	bool copies = body_gather_status(gatherer->gather).has_sources;

	gatherer->wants_all = false;
	if (gatherer->scope == SCOPE_DAY && !copies &&
	    ++gatherer->surveys < SURVEYS_MAX)
		return;
	row_walk_take_uidnexts(gatherer->walk, &gatherer->day);
	gatherer->surveys = 0;
	gatherer->days += copies;
	if (gatherer->scope == SCOPE_DAY)
		return;
	gatherer->days = 0;
	buf_set(&gatherer->week, buf_slice(&gatherer->day));
}

static void survey_row(struct flow *flow, const struct walked_row *row)
{
	struct gatherer *gatherer = flow->owner;
	uint64_t prefix = body_prefix(&row->hash);

	if (!gatherer->given) {
		uint64_t expected = row_walk_expected(gatherer->walk);
		struct body_stats stats;

		body_store_get_stats(flow->node->bodies, &stats);
		if (gatherer->scope == SCOPE_ALL || expected > stats.bodies)
			expected = stats.bodies;
		gatherer->given = body_filter_new(expected, FILTER_SEED);
	}
	if (body_filter_has(gatherer->given, prefix))
		return;
	body_filter_add(gatherer->given, prefix);
	body_gather_survey(gatherer->gather, &row->hash,
			   row->mailbox != gatherer->mailbox);
	gatherer->mailbox = row->mailbox;
}

static void end_walk(struct gatherer *gatherer)
{
	row_walk_free(&gatherer->walk);
	if (gatherer->given)
		body_filter_free(&gatherer->given);
}

static enum err survey_some(struct flow *flow)
{
	struct gatherer *gatherer = flow->owner;
	struct walked_rows rows;
	enum err err = row_walk_step(gatherer->walk, STEP_ROWS, &rows);

	for (size_t i = 0; i < rows.count; i++)
		survey_row(flow, &rows.at[i]);
	gatherer->rows += rows.count;
	gatherer->more = rows.more;
	if (err || rows.more)
		return err;
	body_gather_choose(gatherer->gather);
	note_surveyed(gatherer);
	end_walk(gatherer);
	return ERR_NONE;
}

static struct flow_next survey(struct flow *flow)
{
	const struct gatherer *gatherer = flow->owner;

	if (gatherer->stopped)
		return flow_end(flow, ERR_CANCELLED);
	return gatherer->more ? flow_on_pool(flow, survey_some, SURVEY)
			      : flow_go(flow, GATHER);
}

static struct flow_next gather(struct flow *flow)
{
	return flow_call(flow, &batch_table, RESUME);
}

static enum err choose_from_backlog(struct flow *flow)
{
	struct gatherer *gatherer = flow->owner;

	PROBE("gather: the backlog is resumed");
	body_gather_free(&gatherer->gather);
	gatherer->gather = gatherer->backlog;
	gatherer->backlog = NULL;
	body_gather_choose(gatherer->gather);
	return ERR_NONE;
}

static struct flow_next resume(struct flow *flow)
{
	const struct gatherer *gatherer = flow->owner;

	if (!gatherer->backlog)
		return flow_end(flow, ERR_NONE);
	return flow_on_pool(flow, choose_from_backlog, GATHER_BACKLOG);
}

static struct flow_next gather_backlog(struct flow *flow)
{
	return flow_call(flow, &batch_table, FLOW_DONE);
}

static const struct flow_step gathering_steps[] = {
	[BEGIN] = { "begin the walk", begin, THEN(SURVEY), WAITS_LONG },
	[SURVEY] = { "count the runs", survey, THEN(SURVEY, GATHER),
		     WAITS_LONG },
	[GATHER] = { "gather the bodies", gather, THEN(RESUME), WAITS_LONG },
	[RESUME] = { "choose from the backlog", resume, THEN(GATHER_BACKLOG),
		     WAITS_LONG },
	[GATHER_BACKLOG] = { "gather the backlog", gather_backlog, THEN_END,
			     WAITS_LONG },
};

static const struct flow_table gathering_table =
	FLOW_TABLE("gathering bodies", gathering_steps);

/* ---- around it: closing a large temporary file blocks ---- */

enum {
	RUN,
	FINISH
};

static struct flow_next run(struct flow *flow)
{
	return flow_call(flow, &gathering_table, FINISH);
}

static enum err release(struct flow *flow)
{
	struct gatherer *gatherer = flow->owner;

	end_walk(gatherer);
	body_gather_free(&gatherer->gather);
	return ERR_NONE;
}

static enum err release_with_backlog(struct flow *flow)
{
	struct gatherer *gatherer = flow->owner;

	body_gather_free(&gatherer->backlog);
	return release(flow);
}

static struct flow_next finish(struct flow *flow)
{
	struct gatherer *gatherer = flow->owner;

	if (gatherer->bodies > 0)
		LOG_INFO("sweep: gathered %" PRIu64
			 " bodies by mailbox, %" PRIu64 " bytes (%" PRIu64
			 " rows read)",
			 gatherer->bodies, gatherer->bytes, gatherer->rows);
	if (flow->err && flow->err != ERR_CANCELLED && !gatherer->walk &&
	    !(flow->err == ERR_FULL && gatherer->lacked_space))
		LOG_WARN("sweep: cannot gather bodies by mailbox: %s",
			 err_text(flow->err));
	gatherer->lacked_space = flow->err == ERR_FULL;
	if (flow->err)
		return flow_on_pool(flow, release_with_backlog, FLOW_DONE);
	if (body_gather_status(gatherer->gather).has_more) {
		gatherer->backlog = gatherer->gather;
		gatherer->gather = NULL;
	}
	return flow_on_pool(flow, release, FLOW_DONE);
}

static const struct flow_step steps[] = {
	[RUN] = { "gather", run, THEN(FINISH), WAITS_LONG },
	[FINISH] = { "free the lists", finish, THEN_END, TAKES_ERRORS,
		     WAITS_LONG },
};

static const struct flow_table table = FLOW_TABLE("gathering bodies", steps);

/* ---- for upkeep.c ---- */

struct gatherer *gatherer_new(void)
{
	struct gatherer *gatherer = mem_zalloc(1, sizeof(*gatherer));

	gatherer->wants_all = true;
	return gatherer;
}

void gatherer_free(struct gatherer **gathererp)
{
	struct gatherer *gatherer = *gathererp;

	*gathererp = NULL;
	body_gather_free(&gatherer->backlog);
	buf_fini(&gatherer->day);
	buf_fini(&gatherer->week);
	mem_free(gatherer);
}

void gatherer_prepare(struct gatherer *gatherer, bool is_full)
{
	gatherer->wants_all |= is_full;
	gatherer->stopped = false;
}

struct flow_next gatherer_run(struct flow *flow, struct gatherer *gatherer,
			      unsigned next)
{
	if (gatherer->wants_all)
		gatherer->scope = SCOPE_ALL;
	else if (gatherer->days + 1 >= TUNED(gather_week, WEEK_GATHERINGS))
		gatherer->scope = SCOPE_WEEK;
	else
		gatherer->scope = SCOPE_DAY;
	gatherer->mailbox = 0;
	gatherer->rows = 0;
	gatherer->bodies = 0;
	gatherer->bytes = 0;
	gatherer->progress_at_ms = flow_now_ms(flow) + PROGRESS_MS;
	return flow_call_for(flow, &table, gatherer, next);
}

void gatherer_stop(struct gatherer *gatherer)
{
	gatherer->stopped = true;
}
