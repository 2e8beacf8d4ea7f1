/*
 * A want is one body that the courier waits for:
 *
 *   (read index) -> its place (worker) -> wait for a transfer -> done
 *
 * A transfer reads a range of an object:
 *
 *   plan (worker) -> queue -> GET -> decode, in slices (worker) -> ...
 *
 * A want joins the transfer that covers its record, or starts one. That has
 * just the one record, unless another record nearby was wanted a moment ago. A
 * window of read-ahead marks one of its bodies; reading that starts the next
 * window.
 *
 * A record is lost only if two reads fail, and a read index after each still
 * shows the same place: a reply may be garbled, and a repack may have moved it.
 */
#include "node/objects/object_reads.h"

#include "base/fault.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/panic.h"
#include "base/pools/fixed_pool.h"
#include "io/disk.h"
#include "node/bodies/courier_objects.h"
#include "node/core/node_read.h"
#include "node/objects/object_ahead.h"
#include "node/objects/object_heads.h"

/* Larger requests share OBJECT_MEMORY_MAX and half of the connections. */
#define SMALL_REQUEST_MAX (256u << 10)

/* A window may fill 1/n of the cache, however well its bodies compress. */
#define CACHE_SHARE 16

#define DECODE_SLICE (256u << 10) /* bytes for one task of a worker */
#define DECODERS_MAX 2            /* workers */

/* After so many failures in a row, reads fail at once for a while. */
#define FAILURES_MAX 3
#define PAUSE_MS TUNED(object_pause_ms, 1000)

#define LOSSES_MAX 2

/* Of one want, while repacks keep moving its body. */
#define TRIES_MAX 6

#define WARN_MS 60000 /* between log lines about the configuration */

struct object_reads {
	struct courier_objects port;
	struct node *node;
	struct executor *loop;
	struct executor *pool;
	struct clock *clock;
	struct object_cache *cache; /* NULL without the setting */
	struct object_heads *heads;
	struct body_codecs codecs;
	atomic_uint busy;
	atomic_bool stopped;

	/* the loop's own */
	struct object_ahead ahead;
	struct list queue;     /* transfers that wait for a connection */
	struct list undecoded; /* those that wait for a worker */
	unsigned wants;
	unsigned requests; /* until their bytes are decoded, as the next two */
	unsigned large_requests;
	uint64_t memory;
	unsigned decoders;
	unsigned failures;
	uint64_t paused_until_ms;
	uint64_t warns_at_ms;
};

struct want {
	struct list link; /* in transfer->wants */
	struct object_reads *reads;
	struct placed_read *read;
	placed_read_done *done;
	struct mailgroup_place place;
	enum err err;
	enum err loss;   /* what `place` has turned out to be */
	unsigned losses; /* reads that have said so */
	bool has_moved;
	bool reads_alone;
	struct object_runs *runs; /* to start before it joins; or NULL */
	unsigned tries;
	struct read_index index;
	struct task task;
};

struct transfer {
	struct ahead_window ahead; /* unless it is single */
	struct list queue_link;    /* in `queue` or `undecoded` */
	struct object_reads *reads;
	struct object_range range;
	struct list wants;
	enum err err;
	size_t answered; /* records whose wants have been answered */
	uint64_t since_ms;
	uint64_t size;  /* of the request; 0: there is none */
	size_t decoded; /* of its bytes */
	struct s3_call call;
	struct task task;
};

static uint64_t cache_size(const struct node *node)
{
	return TUNED(object_cache, node->settings->objects.cache);
}

uint64_t object_reads_batch_max(const struct node *node)
{
	return cache_size(node) / CACHE_SHARE;
}

static uint64_t now_ms(const struct object_reads *reads)
{
	return clock_mono_ms(reads->clock);
}

static void warn(struct object_reads *reads, const char *why)
{
	if (now_ms(reads) < reads->warns_at_ms)
		return;
	reads->warns_at_ms = now_ms(reads) + WARN_MS;
	LOG_ERROR("cannot read old mail: %s", why);
}

/* The store fails this node, but not others: readers are better off there. */
static bool is_cut_off(const struct object_reads *reads)
{
	struct objects *objects = reads->node->objects;
	struct objects_health health;

	if (now_ms(reads) >= objects->others_read_until_ms)
		return false;
	objects_get_health(objects, &health);
	return health.failing_since_ms != 0;
}

static void want_join(struct want *want);
static void want_refresh(struct want *want);
static void dispatch(struct object_reads *reads);

/* ---- the end of a want ---- */

static void want_end(struct want *want, enum err err)
{
	struct placed_read *read = want->read;
	placed_read_done *done = want->done;

	want->reads->wants--;
	mem_free(want->runs);
	mem_free(want);
	read->err = err;
	done(read);
}

/*
 * ERR_CANCELLED: the transfer has not read the record. ERR_NOTFOUND: the group
 * has forgotten its object.
 */
static void want_take(struct want *want, const struct transfer *transfer,
		      enum err err)
{
	bool is_alone = transfer->range.is_single;

	list_remove(&want->link);
	if (!is_alone && (err == ERR_CANCELLED || err == ERR_CORRUPT)) {
		want->reads_alone = true;
		want_join(want);
	} else if (err == ERR_CANCELLED || err == ERR_NOTFOUND) {
		want_refresh(want);
	} else if (courier_can_fetch(err)) {
		want->loss = err;
		want->losses++;
		want->reads_alone = true;
		want_refresh(want);
	} else {
		want_end(want, err);
	}
}

/* ---- a transfer ---- */

static void end_request(struct transfer *transfer)
{
	struct object_reads *reads = transfer->reads;

	if (transfer->size == 0)
		return;
	reads->requests--;
	if (transfer->size > SMALL_REQUEST_MAX) {
		reads->large_requests--;
		reads->memory -= transfer->size;
	}
	transfer->size = 0;
	s3_result_fini(&transfer->call.result);
}

static void transfer_free(struct task *task)
{
	struct transfer *transfer = container_of(task, struct transfer, task);
	struct object_reads *reads = transfer->reads;

	object_range_fini(&transfer->range);
	mem_free(transfer);
	reads->busy--;
}

/* `err` is for the wants whose records were not decoded. */
static void transfer_end(struct transfer *transfer, enum err err)
{
	struct object_reads *reads = transfer->reads;

	if (!transfer->range.is_single)
		object_ahead_remove(&reads->ahead, &transfer->ahead);
	list_remove(&transfer->queue_link);
	end_request(transfer);
	LIST_FOREACH_SAFE (&transfer->wants, it) {
		struct want *want = LIST_ENTRY(it, struct want, link);

		want_take(want, transfer,
			  object_cache_has(reads->cache, &want->place.hash)
				  ? ERR_NONE
				  : err);
	}
	if (transfer->range.body)
		task_post(reads->pool, &transfer->task, transfer_free);
	else
		transfer_free(&transfer->task);
}

static void enqueue(struct transfer *transfer)
{
	transfer->since_ms = now_ms(transfer->reads);
	list_append(&transfer->reads->queue, &transfer->queue_link);
}

static void answer_decoded(struct transfer *transfer)
{
	const struct object_range *range = &transfer->range;

	for (; transfer->answered < range->done; transfer->answered++) {
		const struct range_record *record =
			&range->records[transfer->answered];

		LIST_FOREACH_SAFE (&transfer->wants, it) {
			struct want *want = LIST_ENTRY(it, struct want, link);

			if (sha256_eq(&want->place.hash, &record->place.hash))
				want_take(want, transfer, record->err);
		}
	}
}

static void decoded(struct task *task)
{
	struct transfer *transfer = container_of(task, struct transfer, task);
	struct object_reads *reads = transfer->reads;

	reads->decoders--;
	answer_decoded(transfer);
	if (transfer->range.done == transfer->range.count) {
		transfer_end(transfer, ERR_CANCELLED);
	} else if (transfer->decoded < transfer->size) {
		list_append(&reads->undecoded, &transfer->queue_link);
	} else {
		end_request(transfer);
		enqueue(transfer);
	}
	dispatch(reads);
	reads->busy--;
}

static void decode(struct task *task)
{
	struct transfer *transfer = container_of(task, struct transfer, task);
	struct object_reads *reads = transfer->reads;
	struct body_codec *codec = body_codecs_take(&reads->codecs);
	struct slice bytes =
		slice_first(slice_from(buf_slice(&transfer->call.result.body),
				       transfer->decoded),
			    DECODE_SLICE);

	object_range_decode(&transfer->range, codec, bytes);
	transfer->decoded += bytes.len;
	body_codecs_give(&reads->codecs, &codec);
	task_post(reads->loop, task, decoded);
}

static enum err err_of_store(enum err err)
{
	if (err == ERR_NOTFOUND)
		return ERR_MISSING_BODY;
	return !err || err == ERR_CORRUPT || err == ERR_IO ? err
							   : ERR_UNAVAILABLE;
}

static void received(struct task *task)
{
	struct transfer *transfer =
		container_of(task, struct transfer, call.task);
	struct object_reads *reads = transfer->reads;
	uint64_t took_ms = now_ms(reads) - transfer->since_ms;
	enum err err = err_of_store(transfer->call.result.err);

	objects_note_read(
		reads->node->objects, &transfer->call.result,
		transfer->size > SMALL_REQUEST_MAX ? 0 : (uint32_t)took_ms + 1);
	reads->failures = err == ERR_IO ? reads->failures + 1 : 0;
	reads->paused_until_ms =
		reads->failures < FAILURES_MAX ? 0 : now_ms(reads) + PAUSE_MS;
	if (err)
		transfer_end(transfer, err);
	else
		list_append(&reads->undecoded, &transfer->queue_link);
	dispatch(reads);
	reads->busy--;
}

static void request_if_room(struct transfer *transfer)
{
	struct object_reads *reads = transfer->reads;
	const struct object_range *range = &transfer->range;
	uint64_t length_max = TUNED(object_request_max, OBJECT_REQUEST_MAX);
	struct object_name name;
	struct s3_request request = {
		.method = S3_GET,
		.key = name.text,
		.offset = range->offset,
		.length = object_range_end(range) - range->offset,
	};

	if (request.length > length_max)
		request.length = length_max;
	if (request.length > SMALL_REQUEST_MAX) {
		if (reads->large_requests == OBJECTS_READS_MAX / 2 ||
		    reads->memory + request.length > OBJECT_MEMORY_MAX)
			return;
		reads->large_requests++;
		reads->memory += request.length;
	}
	reads->requests++;
	reads->busy++;
	list_remove(&transfer->queue_link);
	transfer->size = request.length;
	transfer->decoded = 0;
	transfer->since_ms = now_ms(reads);
	name = object_name_of(&range->window.object);
	s3_start(reads->node->objects->reads, &request, &transfer->call,
		 reads->loop, received);
}

/* Starts what there is room for. The caller holds `busy`. */
static void dispatch(struct object_reads *reads)
{
	uint64_t now = now_ms(reads);
	struct list *link;

	while (reads->decoders < DECODERS_MAX &&
	       (link = list_take(&reads->undecoded))) {
		reads->decoders++;
		reads->busy++;
		task_post(reads->pool,
			  &LIST_ENTRY(link, struct transfer, queue_link)->task,
			  decode);
	}
	LIST_FOREACH_SAFE (&reads->queue, it) {
		struct transfer *transfer =
			LIST_ENTRY(it, struct transfer, queue_link);

		if (now < reads->paused_until_ms ||
		    now - transfer->since_ms > COURIER_FETCH_MS)
			transfer_end(transfer, ERR_IO);
		else if (reads->requests < OBJECTS_READS_MAX)
			request_if_room(transfer);
		else
			break;
	}
}

static void planned(struct task *task)
{
	struct transfer *transfer = container_of(task, struct transfer, task);
	struct object_reads *reads = transfer->reads;

	reads->busy++;
	if (transfer->err == ERR_DENIED) {
		warn(reads, "objects.key_file lacks the key of an object");
		transfer->err = ERR_UNAVAILABLE;
	}
	if (transfer->err || transfer->range.count == 0)
		transfer_end(transfer,
			     transfer->err ? transfer->err : ERR_CANCELLED);
	else
		enqueue(transfer);
	dispatch(reads);
	reads->busy--;
}

static void plan(struct task *task)
{
	struct transfer *transfer = container_of(task, struct transfer, task);

	transfer->err = object_range_plan(&transfer->range);
	task_post(transfer->reads->loop, task, planned);
}

/* `want` may be NULL. */
static void transfer_start(struct object_reads *reads,
			   const struct object_window *window,
			   struct want *want)
{
	struct transfer *transfer = mem_zalloc(1, sizeof(*transfer));

	transfer->reads = reads;
	transfer->range = (struct object_range){
		.node = reads->node,
		.cache = reads->cache,
		.ahead_max = object_reads_batch_max(reads->node),
		.window = *window,
		.is_single = want && window->to - window->from == 1,
	};
	list_init(&transfer->queue_link);
	list_init(&transfer->wants);
	if (want) {
		transfer->range.wanted = want->place.hash;
		list_append(&transfer->wants, &want->link);
	}
	if (!transfer->range.is_single)
		object_ahead_add(&reads->ahead, &transfer->ahead,
				 &transfer->range.window);
	reads->busy++;
	task_post(reads->pool, &transfer->task, plan);
}

/* ---- transfers that no reader waits for ---- */

struct mark_task {
	struct task task;
	struct object_reads *reads;
	struct object_window window;
};

static void read_ahead(struct task *task)
{
	struct mark_task *reached = container_of(task, struct mark_task, task);
	struct object_reads *reads = reached->reads;

	if (!reads->stopped &&
	    object_ahead_admits(&reads->ahead, &reached->window)) {
		object_ahead_continue(&reads->ahead, &reached->window,
				      now_ms(reads));
		transfer_start(reads, &reached->window, NULL);
	}
	mem_free(reached);
	reads->busy--;
}

static void on_mark_reached(void *arg, void *mark)
{
	struct object_reads *reads = arg;

	reads->busy++;
	if (reads->stopped) {
		reads->busy--;
	} else {
		struct mark_task *reached = mem_alloc(sizeof(*reached));

		reached->reads = reads;
		reached->window = *(const struct object_window *)mark;
		task_post(reads->loop, &reached->task, read_ahead);
	}
	mem_free(mark);
}

/* On a worker. One run is read better by windows, which follow each other. */
static void find_runs(struct want *want, struct store_txn *txn)
{
	const struct object_reads *reads = want->reads;
	struct object_runs runs = { .count = 0 };

	if (!reads->cache || want->tries > 0 || !object_ahead_is_on())
		return;
	object_runs_plan(txn, reads->cache, &want->place,
			 object_reads_batch_max(reads->node), &runs);
	if (runs.count < 2)
		return;
	want->runs = mem_alloc(sizeof(runs));
	*want->runs = runs;
}

static void start_runs(struct want *want)
{
	struct object_reads *reads = want->reads;
	struct object_runs *runs = want->runs;

	for (size_t i = 0; runs && i < runs->count && !reads->stopped; i++) {
		runs->at[i].group = want->read->group;
		if (object_ahead_admits(&reads->ahead, &runs->at[i]))
			transfer_start(reads, &runs->at[i], NULL);
	}
	mem_free(runs);
	want->runs = NULL;
}

/* ---- a want ---- */

static void want_join(struct want *want)
{
	struct object_reads *reads = want->reads;
	struct object_window window = {
		.group = want->read->group,
		.object = want->place.object,
		.from = want->place.offset,
		.to = want->place.offset + 1,
	};
	struct ahead_window *covering =
		want->reads_alone ? NULL
				  : object_ahead_find(&reads->ahead, &window);

	if (covering) {
		list_append(
			&container_of(covering, struct transfer, ahead)->wants,
			&want->link);
		return;
	}
	if (!want->reads_alone && !reads->stopped)
		object_ahead_follow(&reads->ahead, &window, want->place.length,
				    object_reads_batch_max(reads->node),
				    now_ms(reads));
	transfer_start(reads, &window, want);
}

static void want_found(struct task *task)
{
	struct want *want = container_of(task, struct want, task);
	struct object_reads *reads = want->reads;
	struct objects *objects = reads->node->objects;

	if (want->has_moved)
		want->losses = 0;
	if (want->err) {
		want_end(want, want->err);
	} else if (want->losses == LOSSES_MAX && !objects->is_other_bucket) {
		objects_note_lost(objects,
				  &(const struct objects_lost){
					  want->read->group, want->place.object,
					  want->loss });
		want_end(want, want->loss);
	} else if (!objects) {
		warn(reads, "the setting objects.url is missing");
		want_end(want, ERR_UNAVAILABLE);
	} else if (want->losses == LOSSES_MAX || ++want->tries > TRIES_MAX) {
		want_end(want, ERR_UNAVAILABLE);
	} else if (object_cache_has(reads->cache, &want->place.hash)) {
		want_end(want, ERR_NONE);
	} else if (is_cut_off(reads) ||
		   !fixed_pool_admits(POOL_BUCKET_READS, reads->wants,
				      OBJECT_WANTS_MAX + 1)) {
		want_end(want, is_cut_off(reads) ? ERR_UNAVAILABLE : ERR_IO);
	} else {
		start_runs(want);
		want_join(want);
	}
}

static void want_find(struct task *task)
{
	struct want *want = container_of(task, struct want, task);
	const struct mailgroup_place before = want->place;
	struct store_txn *txn;

	want->err = ERR_UNAVAILABLE;
	if (node_read_begin(want->reads->node, want->read->group, &txn)) {
		bool found = mailgroup_place_find(txn, &want->read->hash,
						  &want->place);

		if (found)
			find_runs(want, txn);
		if (node_read_end(&txn))
			want->err = found ? ERR_NONE : ERR_NOTFOUND;
	}
	want->has_moved = !object_id_eq(&before.object, &want->place.object) ||
			  before.offset != want->place.offset;
	task_post(want->reads->loop, task, want_found);
}

static void want_refreshed(struct read_index *index)
{
	struct want *want = index->owner;

	if (index->err)
		want_end(want, ERR_UNAVAILABLE);
	else
		task_post(want->reads->pool, &want->task, want_find);
}

static void want_refresh(struct want *want)
{
	struct object_reads *reads = want->reads;
	struct replica *replica = node_replica(reads->node, want->read->group);

	if (!replica || reads->stopped) {
		want->err = ERR_UNAVAILABLE;
		task_post(reads->loop, &want->task, want_found);
		return;
	}
	want->index = (struct read_index){ .home = reads->loop, .owner = want };
	replica_read_index(replica, &want->index, want_refreshed);
}

/* ---- the port ---- */

static void port_read(struct courier_objects *port, struct placed_read *read,
		      placed_read_done *done)
{
	struct object_reads *reads =
		container_of(port, struct object_reads, port);
	struct want *want = mem_zalloc(1, sizeof(*want));

	reads->wants++;
	want->reads = reads;
	want->read = read;
	want->done = done;
	list_init(&want->link);
	if (read->refresh)
		want_refresh(want);
	else
		task_post(reads->pool, &want->task, want_find);
}

/* A witness has no keys, and gets what it must hold from the others. */
static enum placement port_look(struct courier_objects *port, uint32_t group,
				const struct sha256 *hash)
{
	struct object_reads *reads =
		container_of(port, struct object_reads, port);
	struct node *node = reads->node;
	struct mailgroup_place place;
	struct store_txn *txn;
	bool uses_objects = node->objects != NULL;
	bool is_placed = false;

	if (node->is_witness || !node_group_find(node, group))
		return PLACEMENT_NEVER;
	if (node_read_begin(node, group, &txn)) {
		uses_objects |= mailgroup_object_totals(txn).objects > 0;
		is_placed =
			uses_objects && mailgroup_place_find(txn, hash, &place);
		is_placed &= node_read_end(&txn);
	}
	if (uses_objects)
		object_heads_turn_on(reads->heads);
	if (is_placed)
		return PLACEMENT_PLACED;
	return uses_objects ? PLACEMENT_NOT_YET : PLACEMENT_NEVER;
}

/* ---- life ---- */

struct object_reads *object_reads_new(struct node *node)
{
	struct object_reads *reads = mem_zalloc(1, sizeof(*reads));
	struct io_loop *loop = peers_bulk_loop(node->peers);
	const struct object_cache_options options = {
		.disk = io_disk_nowait(),
		.directory = node->settings->data,
		.bytes_max = cache_size(node),
		.min_free = 2 * node->settings->space_min,
		.reserve = node->settings->space_min,
		.reached = on_mark_reached,
		.arg = reads,
	};

	reads->port = (struct courier_objects){ port_look, port_read,
						node->objects != NULL };
	reads->node = node;
	reads->loop = io_loop_executor(loop);
	reads->clock = io_loop_clock(loop);
	reads->pool = io_pool_executor(node->pool);
	body_codecs_init(&reads->codecs);
	object_ahead_init(&reads->ahead);
	list_init(&reads->queue);
	list_init(&reads->undecoded);
	if (node->objects) {
		reads->cache = object_cache_new(&options);
		body_store_set_fallback(node->bodies,
					object_cache_fallback(reads->cache));
	}
	reads->heads = object_heads_new(node);
	courier_use_objects(node->courier, &reads->port);
	return reads;
}

void object_reads_stop(struct object_reads *reads)
{
	reads->stopped = true;
}

/* The courier is busy while there are wants. */
bool object_reads_are_busy(const struct object_reads *reads)
{
	return reads->busy > 0;
}

void object_reads_free(struct object_reads **readsp)
{
	struct object_reads *reads = *readsp;

	*readsp = NULL;
	courier_use_objects(reads->node->courier, NULL);
	if (reads->cache) {
		body_store_set_fallback(reads->node->bodies, NULL);
		object_cache_free(&reads->cache);
	}
	object_heads_free(&reads->heads);
	body_codecs_fini(&reads->codecs);
	mem_free(reads);
}
