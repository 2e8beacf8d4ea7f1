/*
 * A body that is wanted here: asked of one replica after the other.
 *
 * LOOK (worker: is it here by now? who may have it?) -> ASK a source: its
 * length, its octets -> KEEP: durable under its name -> the waiters are told
 *
 * All who want the same body wait for one run. A source that has not got it,
 * has a damaged one, or stalls is followed by the next; when all were asked and
 * one of them could not answer, they are asked again, as long as somebody
 * waits. Who has given up the only one that did not answer has heard enough,
 * and so has who asks only once.
 *
 * A placed body is read from its OBJECT into the cache: at once for readers,
 * and otherwise if no source has it, since new mail must not depend on the
 * object store. Unless all waiters only read it, a COPY to the body store
 * follows. A run that waits for an object, here or at a source, gives up its
 * turn.
 *
 * Model step B6: a body that the state names is fetched.
 */
#include "node/bodies/courier_impl.h"

#include <string.h>

#include "base/log.h"
#include "base/mem.h"
#include "node/bodies/cache_copy.h"
#include "store/bodies/body_fallback.h"
#include "store/bodies/body_transit.h"

/* The first wait for a source that reads an object. It doubles. */
#define POLL_MS 16

enum fetch_state {
	FETCH_QUEUE,  /* for its turn */
	FETCH_LOOK,   /* a worker looks into the own store */
	FETCH_ASK,    /* a source's octets come */
	FETCH_ABORT,  /* the write of a source that failed ends */
	FETCH_KEEP,   /* the store makes it durable */
	FETCH_PAUSE,  /* before the sources are asked again */
	FETCH_OBJECT, /* it is read from its object */
	FETCH_COPY,   /* from the cache to the store */
	FETCH_POLL,   /* a source reads it from its object */
};

struct fetch_run {
	struct tree_node node; /* first: see run_of */
	struct list link;      /* FETCH_QUEUE: in courier->waiting */
	struct courier *courier;
	struct sha256 hash;
	uint32_t group;
	uint32_t hint;
	struct list waiters; /* struct courier_fetch */
	enum fetch_state state;
	bool has_turn; /* it counts in courier->fetching */

	struct courier_targets targets;
	uint32_t sources[COMMAND_HOLDERS_MAX + 1]; /* not yet asked, in order */
	unsigned source_count;
	bool unsure;     /* one could not be asked, or did not answer */
	uint32_t silent; /* which, if it is the only one; else 0 */
	uint32_t source; /* that is asked now */
	bool stopping;
	bool patient; /* all who wait are */
	bool quiet;   /* likewise */
	bool to_read; /* likewise */
	struct bucket_taker taker;

	enum placement placement;
	bool is_placed;      /* here or at a source, at some time */
	bool has_refreshed;  /* `placement` is from after a read index */
	enum err object_err; /* not ERR_NONE: the object was tried */
	struct placed_read read;
	struct cache_copy copy;
	struct timer poll;
	uint32_t poll_ms;

	struct peer_stream *stream; /* NULL: none, or it is gone */
	uint8_t head[COURIER_LENGTH_SIZE];
	size_t head_len;
	uint64_t length; /* as the source says */
	uint64_t got;    /* from the stream */
	struct body_write write;
	bool writing;
	uint64_t moved_at_ms;

	bool here; /* LOOK: it is */
	bool is_cached;
	struct task task;
};

void courier_fetch_init(struct courier *courier)
{
	tree_init(&courier->fetches, sha256_compare,
		  TREE_KEY(struct fetch_run, node, hash));
}

static void next_source(struct fetch_run *run);
static void run_start(struct fetch_run *run);

/* ---- the end ---- */

static void answer_run(struct task *task)
{
	struct courier_fetch *fetch =
		container_of(task, struct courier_fetch, task);
	struct courier *courier = fetch->courier;

	fetch->done(fetch);
	courier_end(courier);
}

static void answer(struct courier_fetch *fetch, enum err err)
{
	fetch->store_failed &= err == ERR_UNAVAILABLE;
	fetch->err = err;
	task_post(fetch->home, &fetch->task, answer_run);
}

static void start_waiting(struct courier *courier)
{
	struct list *link;

	while (courier->fetching < COURIER_FETCHES_MAX &&
	       (link = list_take(&courier->waiting)))
		run_start(LIST_ENTRY(link, struct fetch_run, link));
}

static void run_end(struct fetch_run *run, enum err err)
{
	struct courier *courier = run->courier;
	struct list *link;

	MUST(!run->stream && !run->writing);
	timer_stop(courier->config.timers, &run->taker.timer);
	timer_stop(courier->config.timers, &run->poll);
	while ((link = list_take(&run->waiters))) {
		struct courier_fetch *fetch =
			LIST_ENTRY(link, struct courier_fetch, link);

		fetch->store_failed = run->object_err == ERR_IO;
		answer(fetch, err);
	}
	tree_remove(&courier->fetches, &run->node);
	list_remove(&run->link);
	if (run->has_turn)
		courier->fetching--;
	mem_free(run);
	start_waiting(courier);
	courier_end(courier);
}

/* ---- OBJECT, COPY and POLL ---- */

static void give_up_turn(struct fetch_run *run)
{
	if (!run->has_turn)
		return;
	run->has_turn = false;
	run->courier->fetching--;
	start_waiting(run->courier);
}

/* Without a turn: back to LOOK, if anybody still waits. */
static void requeue(struct fetch_run *run)
{
	if (run->stopping || list_empty(&run->waiters)) {
		run_end(run, ERR_UNAVAILABLE);
		return;
	}
	run->state = FETCH_QUEUE;
	list_append(&run->courier->waiting, &run->link);
	start_waiting(run->courier);
}

/* A brief deadline leads to another replica, which would be no faster. */
static void tell_placed(struct courier_fetch *fetch)
{
	if (fetch->is_placed)
		return;
	fetch->is_placed = true;
	if (fetch->to_read)
		fetch->deadline_at_ms =
			courier_now(fetch->courier) + COURIER_FETCH_MS;
	if (fetch->on_placed)
		fetch->on_placed(fetch);
}

static void note_placed(struct fetch_run *run)
{
	run->is_placed = true;
	LIST_FOREACH (&run->waiters, it)
		tell_placed(LIST_ENTRY(it, struct courier_fetch, link));
}

static void object_was_read(struct placed_read *read)
{
	struct fetch_run *run = read->owner;
	enum err err = read->err;

	if (err == ERR_NOTFOUND) {
		run->has_refreshed = read->refresh;
		requeue(run);
		return;
	}
	if (err != ERR_UNAVAILABLE)
		note_placed(run);
	/* If LOOK does not find it in the cache, it has been dropped. */
	run->object_err = err ? err : ERR_UNAVAILABLE;
	if (err && !courier_can_fetch(err))
		run_end(run, ERR_UNAVAILABLE);
	else if (!err && run->to_read)
		run_end(run, ERR_NONE);
	else
		requeue(run); /* for COPY, or for a peer's unswept copy */
}

static void read_object(struct fetch_run *run)
{
	struct courier_objects *objects = run->courier->objects;

	run->state = FETCH_OBJECT;
	run->read = (struct placed_read){
		.owner = run,
		.group = run->group,
		.hash = run->hash,
		.refresh = run->placement != PLACEMENT_PLACED,
	};
	if (!run->read.refresh)
		note_placed(run);
	give_up_turn(run);
	objects->read(objects, &run->read, object_was_read);
}

static void copied(struct cache_copy *copy)
{
	struct fetch_run *run = container_of(copy, struct fetch_run, copy);

	if (!copy->err && !run->quiet)
		courier_tell_came(run->courier, &run->hash);
	run_end(run, copy->err);
}

static void use_cached(struct fetch_run *run)
{
	if (run->to_read) {
		note_placed(run);
		run_end(run, ERR_NONE);
		return;
	}
	run->state = FETCH_COPY;
	run->copy = (struct cache_copy){
		.config = &run->courier->config,
		.hash = run->hash,
		.length = run->length,
	};
	cache_copy_start(&run->copy, copied);
}

static void poll_is_due(struct timer *timer)
{
	requeue(container_of(timer, struct fetch_run, poll));
}

static void poll_source(struct fetch_run *run)
{
	run->state = FETCH_POLL;
	run->hint = run->source;
	note_placed(run);
	give_up_turn(run);
	timer_set(run->courier->config.timers, &run->poll, run->poll_ms);
	if (run->poll_ms < COURIER_TICK_MS)
		run->poll_ms *= 2;
}

/* ---- KEEP ---- */

static void kept(struct body_write *write)
{
	struct fetch_run *run = write->owner;

	run->writing = false;
	if (!write->err && !run->quiet)
		courier_tell_came(run->courier, &run->hash);
	if (write->err != ERR_INVALID) {
		run_end(run, write->err);
		return;
	}
	LOG_WARN(
		"group %u: a body received from a peer does not match its hash",
		run->group);
	next_source(run);
}

static void keep(struct fetch_run *run)
{
	struct peer_stream *stream = run->stream;

	run->state = FETCH_KEEP;
	run->stream = NULL;
	/* Both sides have said all: nothing is left to be told. */
	if (stream)
		peer_stream_close(stream, ERR_CANCELLED, "done");
	body_write_finish(&run->write, kept);
}

/* ---- ASK ---- */

static void source_aborted(struct body_write *write)
{
	struct fetch_run *run = write->owner;

	run->writing = false;
	next_source(run);
}

/* This source will not give it. */
static void source_failed(struct fetch_run *run)
{
	if (!run->writing) {
		next_source(run);
		return;
	}
	run->state = FETCH_ABORT;
	body_write_abort(&run->write, source_aborted);
}

/* Nobody knows whether the present source has it. */
static void doubt(struct fetch_run *run)
{
	run->silent = run->unsure ? 0 : run->source;
	run->unsure = true;
}

static void source_bad(struct fetch_run *run, enum err err)
{
	struct peer_stream *stream = run->stream;

	run->stream = NULL;
	doubt(run);
	peer_stream_close(stream, err, err_text(err));
	source_failed(run);
}

static void write_ready(struct body_write *write)
{
	struct fetch_run *run = write->owner;

	if (run->stream && run->state == FETCH_ASK)
		peer_stream_resume(run->stream);
}

static void write_begin(struct fetch_run *run)
{
	run->length = courier_length_decode(run->head);
	run->writing = true;
	run->write = (struct body_write){
		.home = run->courier->config.loop,
		.owner = run,
		.expect = &run->hash,
	};
	body_write_begin(run->courier->config.bodies, &run->write, write_ready);
	body_write_expect_transit(&run->write);
}

static size_t take_head(struct fetch_run *run, struct slice in)
{
	struct slice part =
		slice_first(in, COURIER_LENGTH_SIZE - run->head_len);

	if (part.len)
		memcpy(&run->head[run->head_len], part.data, part.len);
	run->head_len += part.len;
	if (part.len && run->head_len == COURIER_LENGTH_SIZE)
		write_begin(run);
	return part.len;
}

static void paused(struct timer *timer)
{
	struct fetch_run *run =
		container_of(timer, struct fetch_run, taker.timer);

	run->moved_at_ms = courier_now(run->courier); /* it was no stall */
	if (run->stream)
		peer_stream_resume(run->stream);
}

static size_t stream_octets(struct peer_stream *stream, struct slice in)
{
	struct fetch_run *run = peer_stream_owner(stream);
	struct bucket *bucket = run->courier->config.bucket;
	size_t took;

	run->moved_at_ms = courier_now(run->courier);
	if (run->patient && bucket_waits(bucket, &run->taker, in.len))
		return 0;
	took = take_head(run, in);
	if (run->writing &&
	    (run->length > BODY_MAX ||
	     in.len - took > body_transit_size_max(run->length) - run->got)) {
		source_bad(run, ERR_SYNTAX);
		return 0;
	}
	while (took < in.len) {
		size_t room = body_write_room(&run->write);
		struct slice piece = slice_first(slice_from(in, took), room);

		if (room == 0)
			break;
		body_write_add(&run->write, piece);
		took += piece.len;
		run->got += piece.len;
		if (run->write.length > run->length) {
			source_bad(run, ERR_SYNTAX);
			return 0;
		}
	}
	if (run->patient)
		bucket_took(&run->taker, took);
	return took;
}

static void stream_finished(struct peer_stream *stream)
{
	struct fetch_run *run = peer_stream_owner(stream);

	if (run->writing && run->write.length == run->length)
		keep(run);
	else
		source_bad(run, ERR_SYNTAX);
}

static void stream_closed(struct peer_stream *stream, enum err err,
			  struct slice text unused_arg)
{
	struct fetch_run *run = peer_stream_owner(stream);

	run->stream = NULL;
	if (err == ERR_MOVED && !run->writing && !run->stopping) {
		poll_source(run);
		return;
	}
	if (!courier_can_fetch(err))
		doubt(run);
	source_failed(run);
}

static const struct peer_stream_ops fetch_ops = {
	.octets = stream_octets,
	.finished = stream_finished,
	.closed = stream_closed,
};

static bool ask(struct fetch_run *run, uint32_t node)
{
	struct courier *courier = run->courier;
	struct courier_fetch_head head = { run->group, run->hash };
	struct buf octets = { 0 };

	run->source = node;
	courier_fetch_head_encode(&head, &octets);
	run->stream = peer_stream_open(courier->config.bulk, node,
				       PEER_STREAM_FETCH_STORED,
				       buf_slice(&octets), &fetch_ops, run);
	buf_fini(&octets);
	if (!run->stream) {
		doubt(run);
		return false;
	}
	peer_stream_finish(run->stream);
	run->state = FETCH_ASK;
	run->head_len = 0;
	run->got = 0;
	run->moved_at_ms = courier_now(courier);
	return true;
}

/* Those who have heard enough, though not all nodes have answered. */
static void answer_some(struct fetch_run *run)
{
	LIST_FOREACH_SAFE (&run->waiters, it) {
		struct courier_fetch *fetch =
			LIST_ENTRY(it, struct courier_fetch, link);
		bool sure = run->silent && fetch->without == run->silent;

		if (!sure && !fetch->once)
			continue;
		list_remove(it);
		answer(fetch, sure ? ERR_MISSING_BODY : ERR_UNAVAILABLE);
	}
}

/* All were asked. */
static void round_end(struct fetch_run *run)
{
	if (run->object_err) {
		run_end(run, run->object_err);
		return;
	}
	if (run->placement == PLACEMENT_PLACED && run->patient) {
		run_end(run, ERR_UNAVAILABLE); /* a repair that is outdated */
		return;
	}
	if (!run->stopping && (run->placement == PLACEMENT_PLACED ||
			       (run->placement == PLACEMENT_NOT_YET &&
				!run->unsure && !run->has_refreshed))) {
		read_object(run);
		return;
	}
	if (run->is_placed)
		give_up_turn(run);
	if (run->unsure && !run->stopping)
		answer_some(run);
	if (!run->unsure)
		run_end(run, ERR_MISSING_BODY);
	else if (list_empty(&run->waiters) || run->stopping)
		run_end(run, ERR_UNAVAILABLE);
	else
		run->state = FETCH_PAUSE; /* the tick goes on */
}

static void add_sources(struct fetch_run *run, bool witnesses)
{
	const struct courier_targets *targets = &run->targets;
	const struct courier_config *config = &run->courier->config;
	unsigned first = run->source_count;

	for (unsigned i = 1; i <= targets->count; i++) {
		/* Not all nodes ask the same one first. */
		const struct courier_target *at =
			&targets->at[(i + run->hash.octets[0]) %
				     targets->count];

		if (!at->local && !at->gone && at->node != run->hint &&
		    at->witness == witnesses)
			run->sources[run->source_count++] = at->node;
	}
	if (config->ops->sort)
		config->ops->sort(config->arg, run->sources + first,
				  run->source_count - first);
}

static void list_sources(struct fetch_run *run)
{
	run->source_count = 0;
	if (run->hint)
		run->sources[run->source_count++] = run->hint;
	add_sources(run, false);
	add_sources(run, true);
}

/* The position of the first source that is not avoided, or else the count. */
static unsigned healthy_source(const struct fetch_run *run)
{
	unsigned at = 0;

	while (at < run->source_count &&
	       courier_avoids(run->courier, run->sources[at]))
		at++;
	return at;
}

/* The next node to be asked; 0: none is left. */
static uint32_t source_take(struct fetch_run *run)
{
	unsigned at;
	uint32_t node;

	if (run->source_count == 0)
		return 0;
	at = healthy_source(run) % run->source_count;
	node = run->sources[at];
	memmove(&run->sources[at], &run->sources[at + 1],
		(--run->source_count - at) * sizeof(node));
	return node;
}

static void next_source(struct fetch_run *run)
{
	uint32_t node;

	while (!run->stopping && (node = source_take(run)))
		if (ask(run, node))
			return;
	if (run->stopping)
		run->unsure = true;
	round_end(run);
}

/* ---- LOOK ---- */

static void looked(struct task *task)
{
	struct fetch_run *run = container_of(task, struct fetch_run, task);

	if (run->here) {
		run_end(run, ERR_NONE);
		return;
	}
	if (run->is_cached) {
		use_cached(run);
	} else if (run->placement == PLACEMENT_PLACED && run->to_read &&
		   !run->object_err && !run->stopping) {
		read_object(run);
	} else if (!run->courier->config.bulk) {
		run->unsure = false;
		round_end(run);
	} else {
		list_sources(run);
		next_source(run);
	}
}

static void look_run(struct task *task)
{
	struct fetch_run *run = container_of(task, struct fetch_run, task);
	struct courier *courier = run->courier;
	uint64_t length;
	enum err err = body_length(courier->config.bodies, &run->hash, &length);

	run->here = !err;
	run->is_cached = err && !body_readable_length(courier->config.bodies,
						      &run->hash, &run->length);
	if (err && !run->is_cached)
		run->placement =
			courier_placement(courier, run->group, &run->hash);
	/* A store without its index may have the only copy. */
	run->unsure = err == ERR_UNAVAILABLE ||
		      (err && courier_find_targets(courier, run->group,
						   &run->targets));
	run->silent = 0;
	if (run->unsure)
		run->targets.count = 0;
	task_post(courier->config.loop, task, looked);
}

static void run_start(struct fetch_run *run)
{
	run->courier->fetching++;
	run->has_turn = true;
	run->state = FETCH_LOOK;
	task_post(run->courier->config.pool, &run->task, look_run);
}

/* ---- joining ---- */

static struct fetch_run *run_new(struct courier *courier,
				 const struct courier_fetch *fetch)
{
	struct fetch_run *run = mem_zalloc(1, sizeof(*run));

	courier_begin(courier);
	run->courier = courier;
	run->hash = fetch->hash;
	run->group = fetch->group;
	run->hint = fetch->hint;
	run->patient = true;
	run->quiet = true;
	run->to_read = true;
	run->poll_ms = POLL_MS;
	timer_init(&run->poll, poll_is_due);
	timer_init(&run->taker.timer, paused);
	list_init(&run->waiters);
	list_init(&run->link);
	MUST(!tree_insert(&courier->fetches, &run->node));
	list_append(&courier->waiting, &run->link);
	courier_wake_tick(courier);
	return run;
}

/* It is wanted now. */
static void hurry(struct fetch_run *run)
{
	run->patient = false;
	if (timer_is_set(&run->taker.timer))
		timer_set(run->courier->config.timers, &run->taker.timer, 0);
}

static void join_run(struct task *task)
{
	struct courier_fetch *fetch =
		container_of(task, struct courier_fetch, task);
	struct courier *courier = fetch->courier;
	struct tree_node *node = tree_find(&courier->fetches, &fetch->hash);
	struct fetch_run *run =
		node ? TREE_ENTRY(node, struct fetch_run, node) : NULL;

	if (atomic_load(&courier->stopped)) {
		answer(fetch, ERR_UNAVAILABLE);
		return;
	}
	if (!run)
		run = run_new(courier, fetch);
	fetch->deadline_at_ms =
		courier_now(courier) +
		(fetch->deadline_ms ? fetch->deadline_ms : COURIER_FETCH_MS);
	if (!fetch->patient)
		hurry(run);
	run->quiet &= fetch->quiet;
	run->to_read &= fetch->to_read;
	if (run->is_placed)
		tell_placed(fetch);
	list_append(&run->waiters, &fetch->link);
	start_waiting(courier);
}

void courier_fetch(struct courier *courier, struct courier_fetch *fetch,
		   courier_fetch_done *done)
{
	courier_begin(courier);
	fetch->courier = courier;
	fetch->done = done;
	fetch->is_placed = false;
	fetch->store_failed = false;
	list_init(&fetch->link);
	task_post(courier->config.loop, &fetch->task, join_run);
}

static const struct fetch_run *run_of(const struct tree_node *node)
{
	return (const struct fetch_run *)(const void *)node;
}

bool courier_is_fetching(struct courier *courier, const struct sha256 *hash)
{
	struct tree_node *node = tree_find(&courier->fetches, hash);

	return node && run_of(node)->state == FETCH_OBJECT;
}

/* ---- the tick ---- */

static void end_late_waiters(struct fetch_run *run, uint64_t now_ms)
{
	LIST_FOREACH_SAFE (&run->waiters, it) {
		struct courier_fetch *fetch =
			LIST_ENTRY(it, struct courier_fetch, link);

		if (now_ms < fetch->deadline_at_ms ||
		    (fetch->patient && (run->stream || run->writing)))
			continue;
		list_remove(it);
		fetch->store_failed = fetch->is_placed;
		answer(fetch, ERR_UNAVAILABLE);
	}
}

/* True: the run may be gone. */
static bool run_tick(struct fetch_run *run, uint64_t now_ms)
{
	end_late_waiters(run, now_ms);
	if (run->state == FETCH_PAUSE && !run->has_turn) {
		requeue(run);
		return true;
	}
	if (run->state == FETCH_PAUSE) {
		run->courier->fetching--;
		run_start(run);
		return true;
	}
	if (run->state == FETCH_QUEUE && list_empty(&run->waiters)) {
		run_end(run, ERR_UNAVAILABLE);
		return true;
	}
	if (run->state == FETCH_ASK && run->stream &&
	    !timer_is_set(&run->taker.timer) &&
	    (now_ms - run->moved_at_ms >= COURIER_STALL_MS ||
	     (courier_avoids(run->courier, run->source) &&
	      healthy_source(run) < run->source_count))) {
		source_bad(run, ERR_TIMEOUT);
		return true;
	}
	return false;
}

void courier_fetch_tick(struct courier *courier, uint64_t now_ms)
{
	struct tree_node *node = tree_first(&courier->fetches);

	while (node) {
		struct fetch_run *run =
			TREE_ENTRY(node, struct fetch_run, node);
		struct sha256 hash = run->hash;

		if (!run_tick(run, now_ms)) {
			node = tree_next(node);
			continue;
		}
		node = tree_lower(&courier->fetches, &hash);
		if (node && sha256_eq(&run_of(node)->hash, &hash))
			node = tree_next(node);
	}
}

void courier_fetch_stop(struct courier *courier)
{
	struct tree_node *node = tree_first(&courier->fetches);

	while (node) {
		struct fetch_run *run =
			TREE_ENTRY(node, struct fetch_run, node);
		struct sha256 hash = run->hash;

		run->stopping = true;
		if (run->state == FETCH_PAUSE || run->state == FETCH_QUEUE ||
		    run->state == FETCH_POLL)
			run_end(run, ERR_UNAVAILABLE);
		else if (run->state == FETCH_ASK && run->stream)
			source_bad(run, ERR_UNAVAILABLE);
		node = tree_lower(&courier->fetches, &hash);
		if (node && sha256_eq(&run_of(node)->hash, &hash))
			node = tree_next(node);
	}
}
