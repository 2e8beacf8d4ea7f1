/*
 * A bulk fetch has two phases:
 *
 *   locate    ask where each missing body is stored, and sort the answers
 *   transfer  request the bodies in that order, verify and store them
 *
 * A lane carries one request at a time. All decisions are made in turns on a
 * worker: a turn takes some lanes, processes their replies and gives them new
 * requests. The home executor only sends those, and starts the next turn.
 * Meanwhile a second worker verifies the batches for that turn, one at a time.
 */
#include "node/bodies/bulk_fetch.h"

#include "base/fault.h"
#include "base/log.h"
#include "base/mem.h"
#include "node/bodies/arrivals.h"
#include "node/bodies/batch_request.h"
#include "store/bodies/sorter.h"

#define LANES 32
#define TURN_LANES 8

/* Stored bytes of a batch: its reply needs only one round trip. */
#define BATCH_BYTES (PEER_WINDOW - 8 * BATCH_HASHES_MAX)

#define PAUSE_MS 2          /* while the index or an applier is behind */
#define INDEX_WAIT_MS 60000 /* at most */

/* Arrivals are reported when there are so many, or after this time. */
#define ARRIVALS_MAX 900000
#define REPORT_ALL_MS (5ull * 60 * 1000)

/* Some are reported this often, or the catch-up would count as stalled. */
#define REPORT_SOME_MS 15000

#define THIS_NODE 0
#define LARGE UINT32_MAX

/* A record of the sorter. The first three fields are big-endian. */
struct located {
	uint64_t node;
	uint64_t segment;
	uint64_t offset;
	struct sha256 hash;
	uint32_t group;
	uint32_t stored; /* LARGE: the body is fetched by itself */
};

enum lane_job {
	JOB_NONE,
	JOB_LOCATE,
	JOB_BATCH,
	JOB_SINGLE,
};

struct lane {
	struct bulk_fetch *bulk;
	struct list link;
	enum lane_job job;
	struct batch_request request;
	struct buf groups;              /* uint32_t for each hash */
	struct courier_targets sources; /* JOB_LOCATE: not yet asked */
	struct courier_fetch fetch;
	struct buf frames; /* struct body_frame: verified, in the reply */
	struct task task;
};

struct bulk_fetch {
	const struct repair_config *config;
	bulk_fetch_done *done;
	void *arg;
	struct lane lanes[LANES];

	/* the home executor's */
	struct list idle;
	struct list replied;
	struct list unverified; /* the first is on a worker */
	unsigned in_flight;     /* these included */
	bool in_turn;
	bool stopped;
	struct bulk_progress published;
	struct timer pause;
	struct task task;

	/* the worker's during a turn */
	struct list turn; /* lanes */
	uint64_t now_ms;
	enum err err; /* no more requests; ERR_END: all were sent */
	uint64_t index_ready_ms;
	struct bulk_progress progress;

	struct repair_place place;
	bool listed_all;
	unsigned locating;    /* lanes */
	uint32_t failed_node; /* the last that did not answer */
	struct sorter *sorter;
	struct located current; /* the last that was added or taken */
	struct sha256 taken;    /* the last that was taken */
	bool keeps_current;     /* it did not fit into the last batch */
	struct buf batch;       /* struct located: the next JOB_BATCH */
	size_t batch_bytes;

	struct arrivals arrivals;
	bool reporting;
	uint64_t reported_all_ms;
	uint64_t reported_some_ms;
};

static void fail(struct bulk_fetch *bulk, enum err err)
{
	if (!bulk->err || bulk->err == ERR_END)
		bulk->err = err;
}

static void lane_clear(struct lane *lane)
{
	buf_clear(&lane->request.hashes);
	buf_clear(&lane->groups);
}

static void lane_add(struct lane *lane, uint32_t group,
		     const struct sha256 *hash)
{
	buf_add(&lane->request.hashes, hash, sizeof(*hash));
	buf_add(&lane->groups, &group, sizeof(group));
}

/* ---- locate, on the worker ---- */

static void add_located(struct bulk_fetch *bulk, uint32_t node, uint32_t group,
			const struct sha256 *hash,
			const struct body_location *at)
{
	bool large = at->length > BODY_CHUNK || at->stored > BODY_CHUNK;

	bulk->current = (struct located){
		.node = sorter_big_endian(node),
		.segment = sorter_big_endian(at->segment),
		.offset = sorter_big_endian(at->offset),
		.hash = *hash,
		.group = group,
		.stored = large ? LARGE : (uint32_t)at->stored,
	};
	sorter_add(bulk->sorter, &bulk->current);
	bulk->progress.located += node != THIS_NODE;
}

/* All lanes ask in the same order, so one disk serves as much as it can. */
static void ask_next_source(struct lane *lane)
{
	struct courier_targets *sources = &lane->sources;

	while (sources->count > 0 && lane->request.hashes.len > 0) {
		const struct courier_target *source =
			&sources->at[--sources->count];

		if (source->local || source->gone || !source->voter ||
		    source->node == lane->bulk->failed_node)
			continue;
		lane->job = JOB_LOCATE;
		lane->request.operation = BATCH_LOCATE;
		lane->request.node = source->node;
		lane->bulk->locating++;
		return;
	}
}

/* Sources are asked from the end, and a witness has few bodies. */
static void put_witnesses_first(struct courier_targets *sources)
{
	unsigned witnesses = 0;

	for (unsigned i = 0; i < sources->count; i++) {
		struct courier_target source = sources->at[i];

		if (source.witness) {
			sources->at[i] = sources->at[witnesses];
			sources->at[witnesses++] = source;
		}
	}
}

static void prepare_locate(struct lane *lane)
{
	struct bulk_fetch *bulk = lane->bulk;
	const struct repair_config *config = bulk->config;
	struct repair_name *names =
		mem_zalloc(BATCH_HASHES_MAX, sizeof(*names));
	unsigned count = 0;

	bulk->listed_all = !config->names(config->arg, true, &bulk->place,
					  names, BATCH_HASHES_MAX, &count);
	lane_clear(lane);
	for (unsigned i = 0; i < count; i++) {
		const struct repair_name *name = &names[i];
		struct body_location at;

		if (body_find_location(config->bodies, &name->hash, &at))
			add_located(bulk, THIS_NODE, name->group, &name->hash,
				    &at);
		else
			lane_add(lane, name->group, &name->hash);
	}
	if (count > 0 && !courier_find_targets(config->courier, names[0].group,
					       &lane->sources)) {
		put_witnesses_first(&lane->sources);
		ask_next_source(lane);
	}
	mem_free(names);
}

static void take_locations(struct lane *lane)
{
	struct bulk_fetch *bulk = lane->bulk;
	struct batch_request *request = &lane->request;
	struct unpack in = unpack_of(buf_slice(&request->reply));
	struct sha256 *hashes = (void *)request->hashes.data;
	const uint32_t *group = (const void *)lane->groups.data;
	size_t left = 0;

	bulk->locating--;
	if (bulk->err)
		return;
	if (request->err)
		bulk->failed_node = request->node;
	for (size_t i = 0; i < request->hashes.len / SHA256_SIZE; i++) {
		struct body_location at;

		if (!request->err && batch_location_decode(&in, &at))
			add_located(bulk, request->node, *group, &hashes[i],
				    &at);
		else
			hashes[left++] = hashes[i];
	}
	request->hashes.len = left * SHA256_SIZE;
	ask_next_source(lane);
}

/* ---- transfer, on the worker ---- */

/* A `quiet` fetch is reported through the arrivals. */
static void prepare_single(struct lane *lane, const struct located *body,
			   bool quiet)
{
	lane->job = JOB_SINGLE;
	lane->fetch = (struct courier_fetch){
		.home = lane->bulk->config->home,
		.owner = lane,
		.hash = body->hash,
		.group = body->group,
		.hint = (uint32_t)sorter_big_endian(body->node),
		.once = true,
		.patient = true,
		.quiet = quiet,
	};
}

static void prepare_batch(struct lane *lane)
{
	struct bulk_fetch *bulk = lane->bulk;
	const struct located *bodies = (const void *)bulk->batch.data;

	lane->job = JOB_BATCH;
	lane->request.operation = BATCH_READ;
	lane->request.node = (uint32_t)sorter_big_endian(bodies->node);
	lane_clear(lane);
	for (size_t i = 0; i < bulk->batch.len / sizeof(*bodies); i++)
		lane_add(lane, bodies[i].group, &bodies[i].hash);
	buf_clear(&bulk->batch);
	bulk->batch_bytes = 0;
}

static bool fits_batch(const struct bulk_fetch *bulk,
		       const struct located *body)
{
	const struct located *first = (const void *)bulk->batch.data;

	return bulk->batch.len == 0 ||
	       (first->node == body->node &&
		bulk->batch.len < BATCH_HASHES_MAX * sizeof(*body) &&
		bulk->batch_bytes + body->stored <= BATCH_BYTES);
}

static bool take_next(struct bulk_fetch *bulk)
{
	bool found = bulk->keeps_current;

	/* Several groups may lack a body. Its arrival is reported to all. */
	while (!found && !bulk->err) {
		bulk->err = sorter_next(bulk->sorter, &bulk->current);
		found = !sha256_eq(&bulk->current.hash, &bulk->taken);
	}
	bulk->taken = bulk->current.hash;
	bulk->keeps_current = false;
	return !bulk->err;
}

static void prepare_transfer(struct lane *lane)
{
	struct bulk_fetch *bulk = lane->bulk;
	const struct located *body = &bulk->current;
	uint64_t checked = 0;

	while (lane->job == JOB_NONE && checked < BATCH_BYTES &&
	       take_next(bulk)) {
		if (body->node == THIS_NODE) {
			/* After a crash the index may list a damaged body. */
			if (!body_check(bulk->config->bodies, &body->hash))
				arrivals_add(&bulk->arrivals, body->group,
					     &body->hash);
			checked += body->stored;
		} else if (body->stored == LARGE) {
			prepare_single(lane, body, true);
		} else if (fits_batch(bulk, body)) {
			buf_add(&bulk->batch, body, sizeof(*body));
			bulk->batch_bytes += body->stored;
		} else {
			bulk->keeps_current = true;
			prepare_batch(lane);
		}
	}
	if (bulk->err == ERR_END && bulk->batch.len > 0)
		prepare_batch(lane);
}

static bool matches_hash(struct body_store *bodies,
			 const struct body_frame *frame, struct buf *scratch)
{
	struct sha256 hash;

	buf_clear(scratch);
	if (!body_decompress(bodies, frame->bytes, frame->length, scratch))
		return false;
	sha256(buf_slice(scratch), &hash);
	return sha256_eq(&hash, &frame->hash);
}

static void on_verified(struct task *task);

/* Runs beside a turn. Keeps only the good bodies in `frames` and `groups`. */
static void verify_batch(struct task *task)
{
	struct lane *lane = container_of(task, struct lane, task);
	const struct repair_config *config = lane->bulk->config;
	const struct batch_request *request = &lane->request;
	struct unpack in = unpack_of(buf_slice(&request->reply));
	const struct sha256 *hashes = (const void *)request->hashes.data;
	uint32_t *groups = (void *)lane->groups.data;
	struct buf scratch = { 0 };
	unsigned wrong = 0;
	size_t good = 0;

	buf_clear(&lane->frames);
	for (size_t i = 0; i < request->hashes.len / SHA256_SIZE; i++) {
		struct body_frame frame = { .hash = hashes[i] };

		if (!batch_frame_decode(&in, &frame))
			continue;
		if (!matches_hash(config->bodies, &frame, &scratch)) {
			wrong++;
			continue;
		}
		buf_add(&lane->frames, &frame, sizeof(frame));
		groups[good++] = groups[i];
	}
	if (wrong > 0)
		LOG_WARN("%u bodies received from node %u do not match their "
			 "hashes; run `murderctl verify` there",
			 wrong, request->node);
	buf_fini(&scratch);
	task_post(config->home, task, on_verified);
}

static void take_frames(struct lane *lane, struct buf *frames)
{
	const struct body_frame *good = (const void *)lane->frames.data;
	const uint32_t *groups = (const void *)lane->groups.data;

	if (lane->request.err)
		fail(lane->bulk, lane->request.err);
	for (size_t i = 0; i < lane->frames.len / sizeof(*good); i++) {
		buf_add(frames, &good[i], sizeof(*good));
		arrivals_add(&lane->bulk->arrivals, groups[i], &good[i].hash);
	}
}

static void take_single(struct bulk_fetch *bulk,
			const struct courier_fetch *fetch)
{
	if (!fetch->err && fetch->quiet) {
		arrivals_add(&bulk->arrivals, fetch->group, &fetch->hash);
		bulk->progress.fetched++;
	} else if (fetch->err && fetch->err != ERR_MISSING_BODY) {
		fail(bulk, fetch->err);
	}
}

/* ---- a turn, on the worker ---- */

/* An arrival whose write fails is not in the store, and is never reported. */
static void take_replies(struct bulk_fetch *bulk)
{
	struct buf frames = { 0 };
	enum err err = ERR_NONE;
	size_t count;

	LIST_FOREACH (&bulk->turn, it) {
		struct lane *lane = LIST_ENTRY(it, struct lane, link);
		enum lane_job job = lane->job;

		lane->job = JOB_NONE;
		if (job == JOB_LOCATE)
			take_locations(lane);
		else if (job == JOB_BATCH)
			take_frames(lane, &frames);
		else if (job == JOB_SINGLE)
			take_single(bulk, &lane->fetch);
	}
	count = frames.len / sizeof(struct body_frame);
	if (count > 0)
		err = body_write_frames(bulk->config->bodies,
					(const void *)frames.data, count);
	if (err)
		fail(bulk, err);
	else
		bulk->progress.fetched += count;
	buf_fini(&frames);
}

static bool has_requests(const struct bulk_fetch *bulk)
{
	return !bulk->err && !bulk->reporting &&
	       (!bulk->listed_all || bulk->locating == 0);
}

static bool take_report_due(struct bulk_fetch *bulk)
{
	if (bulk->now_ms - bulk->reported_some_ms < REPORT_SOME_MS)
		return false;
	bulk->reported_some_ms = bulk->now_ms;
	return true;
}

static void prepare_requests(struct bulk_fetch *bulk)
{
	LIST_FOREACH (&bulk->turn, it) {
		struct lane *lane = LIST_ENTRY(it, struct lane, link);

		if (lane->job != JOB_NONE || !has_requests(bulk))
			continue;
		if (bulk->listed_all)
			prepare_transfer(lane);
		else if (bulk->current.node != THIS_NODE &&
			 take_report_due(bulk))
			prepare_single(lane, &bulk->current, false);
		else
			prepare_locate(lane);
	}
}

static void report_arrivals(struct bulk_fetch *bulk)
{
	size_t count = arrivals_count(&bulk->arrivals);

	if (count >= ARRIVALS_MAX ||
	    bulk->now_ms - bulk->reported_all_ms >= REPORT_ALL_MS)
		bulk->reporting = true;
	if (bulk->reporting || (count > 0 && take_report_due(bulk)))
		arrivals_report(&bulk->arrivals);
	if (bulk->reporting && arrivals_are_applied(&bulk->arrivals)) {
		bulk->reporting = false;
		bulk->reported_all_ms = bulk->now_ms;
	}
}

static void end_turn(struct task *task);

static void run_turn(struct task *task)
{
	struct bulk_fetch *bulk = container_of(task, struct bulk_fetch, task);

	take_replies(bulk);
	report_arrivals(bulk);
	prepare_requests(bulk);
	if (bulk->err)
		sorter_free(&bulk->sorter);
	task_post(bulk->config->home, task, end_turn);
}

/* ---- on the home executor ---- */

static void finish(struct bulk_fetch *bulk)
{
	if (bulk->err != ERR_END && !bulk->stopped)
		LOG_WARN("the bulk fetch of bodies was interrupted: %s; repair "
			 "continues with the rest",
			 err_text(bulk->err));
	CRASH_POINT("bulk_fetch_ended");
	bulk->done(bulk->arg);
	for (unsigned i = 0; i < LANES; i++) {
		buf_fini(&bulk->lanes[i].request.hashes);
		buf_fini(&bulk->lanes[i].request.reply);
		buf_fini(&bulk->lanes[i].groups);
		buf_fini(&bulk->lanes[i].frames);
	}
	sorter_free(&bulk->sorter);
	buf_fini(&bulk->batch);
	arrivals_fini(&bulk->arrivals);
	mem_free(bulk);
}

static bool waits_for_index(struct bulk_fetch *bulk)
{
	if (!body_index_is_behind(bulk->config->bodies)) {
		bulk->index_ready_ms = bulk->now_ms;
		return false;
	}
	if (bulk->now_ms - bulk->index_ready_ms < INDEX_WAIT_MS)
		return true;
	fail(bulk, ERR_BUSY);
	return false;
}

static void begin_turn(struct bulk_fetch *bulk)
{
	bulk->now_ms = clock_mono_ms(bulk->config->clock);
	if (waits_for_index(bulk)) {
		timer_set(bulk->config->timers, &bulk->pause, PAUSE_MS);
		return;
	}
	for (unsigned i = 0; i < TURN_LANES; i++) {
		struct list *link =
			list_take(list_empty(&bulk->replied) ? &bulk->idle
							     : &bulk->replied);

		if (link)
			list_append(&bulk->turn, link);
	}
	bulk->in_turn = true;
	task_post(bulk->config->pool, &bulk->task, run_turn);
}

static void advance(struct bulk_fetch *bulk)
{
	bool has_replies = !list_empty(&bulk->replied);

	if (bulk->in_turn || timer_is_set(&bulk->pause))
		return;
	if (bulk->stopped) {
		if (bulk->in_flight == 0)
			finish(bulk);
	} else if (has_replies || bulk->reporting ||
		   (has_requests(bulk) && !list_empty(&bulk->idle))) {
		begin_turn(bulk);
	} else if (bulk->in_flight > 0) {
		return;
	} else if (!arrivals_are_applied(&bulk->arrivals)) {
		bulk->reporting = true;
		begin_turn(bulk);
	} else {
		finish(bulk);
	}
}

static void on_pause_end(struct timer *timer)
{
	advance(container_of(timer, struct bulk_fetch, pause));
}

static void on_reply(struct lane *lane)
{
	lane->bulk->in_flight--;
	list_append(&lane->bulk->replied, &lane->link);
	advance(lane->bulk);
}

static void verify_first(struct bulk_fetch *bulk)
{
	struct lane *lane =
		LIST_ENTRY(bulk->unverified.next, struct lane, link);

	task_post(bulk->config->pool, &lane->task, verify_batch);
}

static void on_verified(struct task *task)
{
	struct lane *lane = container_of(task, struct lane, task);

	list_remove(&lane->link);
	if (!list_empty(&lane->bulk->unverified))
		verify_first(lane->bulk);
	on_reply(lane);
}

static void on_batch_reply(struct batch_request *request)
{
	struct lane *lane = container_of(request, struct lane, request);
	struct bulk_fetch *bulk = lane->bulk;

	if (lane->job != JOB_BATCH) {
		on_reply(lane);
		return;
	}
	list_append(&bulk->unverified, &lane->link);
	if (bulk->unverified.next == &lane->link)
		verify_first(bulk);
}

static void on_single_reply(struct courier_fetch *fetch)
{
	on_reply(fetch->owner);
}

static void end_turn(struct task *task)
{
	struct bulk_fetch *bulk = container_of(task, struct bulk_fetch, task);
	struct courier *courier = bulk->config->courier;
	struct list *link;

	bulk->in_turn = false;
	bulk->published = bulk->progress;
	while ((link = list_take(&bulk->turn))) {
		struct lane *lane = LIST_ENTRY(link, struct lane, link);

		if (lane->job == JOB_NONE || bulk->stopped) {
			list_append(&bulk->idle, link);
			continue;
		}
		bulk->in_flight++;
		if (lane->job == JOB_SINGLE)
			courier_fetch(courier, &lane->fetch, on_single_reply);
		else
			batch_request_send(courier, &lane->request,
					   on_batch_reply);
	}
	if (bulk->reporting && !bulk->stopped)
		timer_set(bulk->config->timers, &bulk->pause, PAUSE_MS);
	advance(bulk);
}

struct bulk_fetch *bulk_fetch_start(const struct repair_config *config,
				    const struct repair_place *place,
				    bulk_fetch_done *done, void *arg)
{
	struct bulk_fetch *bulk = mem_zalloc(1, sizeof(*bulk));

	PROBE("repair: bodies are fetched in bulk");
	bulk->config = config;
	bulk->done = done;
	bulk->arg = arg;
	bulk->place = *place;
	bulk->sorter = sorter_new(config->directory, sizeof(struct located));
	bulk->arrivals.config = config;
	bulk->index_ready_ms = clock_mono_ms(config->clock);
	bulk->reported_all_ms = bulk->index_ready_ms;
	bulk->reported_some_ms = bulk->index_ready_ms;
	timer_init(&bulk->pause, on_pause_end);
	list_init(&bulk->idle);
	list_init(&bulk->replied);
	list_init(&bulk->unverified);
	list_init(&bulk->turn);
	for (unsigned i = 0; i < LANES; i++) {
		struct lane *lane = &bulk->lanes[i];

		lane->bulk = bulk;
		lane->request.home = config->home;
		list_init(&lane->link);
		list_append(&bulk->idle, &lane->link);
	}
	begin_turn(bulk);
	return bulk;
}

struct bulk_progress bulk_fetch_progress(const struct bulk_fetch *bulk)
{
	return bulk->published;
}

void bulk_fetch_stop(struct bulk_fetch *bulk)
{
	bulk->stopped = true;
	timer_stop(bulk->config->timers, &bulk->pause);
	advance(bulk);
}
