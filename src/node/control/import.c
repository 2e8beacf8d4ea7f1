/*
 * Imports at the target: one run for each group that wants one, on the bulk
 * loop.
 *
 * WANT (log loop) -> ENTRIES: a stream from a peer, piece after piece to the
 * replica (log loop), which may be BUSY for a moment -> finished: is anything
 * wanted still? then COPY: its head (log loop), the octets (worker), the swap
 * (log loop) -> the run ends
 *
 * Failures: entries that are gone at the peer lead to COPY at once; any other
 * ends the run, and the replica asks again, which is a try with the next peer.
 * Only if a link breaks in the middle of a copy, the same peer is asked for the
 * rest, for a while.
 */
#include "node/control/import.h"

#include "base/log.h"
#include "base/mem.h"
#include "cluster/directory/directory.h"
#include "node/control/import_impl.h"
#include "node/core/node_read.h"
#include "node/mesh/streams.h"

/* The replica has to work off what it was given. */
#define IMPORT_BUSY_MS 10

#define IMPORT_WRITE_MAX (256u * 1024) /* octets of a copy at a time */

/* ---- the end ---- */

static void cancelled(struct task *task)
{
	struct import_run *run = container_of(task, struct import_run, task);

	run->working = false;
	run->active = false;
	__atomic_sub_fetch(&run->imports->count, 1, __ATOMIC_SEQ_CST);
}

static void cancel_run(struct task *task)
{
	struct import_run *run = container_of(task, struct import_run, task);

	replica_import_cancel(run->replica);
	task_post(import_bulk(run), task, cancelled);
}

void import_run_end(struct import_run *run, enum err err, const char *why)
{
	timer_stop(run->imports->node->import_bucket.timers, &run->taker.timer);
	if (run->stream)
		peer_stream_close(run->stream, err ? err : ERR_CANCELLED,
				  "the catch-up has ended");
	run->stream = NULL;
	buf_fini(&run->in);
	if (!run->broken)
		import_part_forget(run);
	if (!err)
		LOG_INFO("group %u: catch-up from node %u is complete",
			 run->group, run->source);
	else if (err != run->told)
		LOG_WARN("group %u: catch-up from node %u failed: %s",
			 run->group, run->source, why ? why : err_text(err));
	run->told = err;
	run->working = true;
	task_post(import_log(run), &run->task, cancel_run);
}

static bool run_open(struct import_run *run, bool copies);

/* ---- ENTRIES ---- */

static void piece_taken(struct task *task);

static void piece_give(struct import_run *run)
{
	struct unpack in = unpack_of(buf_slice(&run->in));
	uint32_t len = unpack_u32(&in);

	run->err =
		replica_import_entries(run->replica, slice_first(in.rest, len));
	if (run->err == ERR_BUSY)
		timer_set(io_loop_timers(run->imports->node->log), &run->busy,
			  IMPORT_BUSY_MS);
	else
		task_post(import_bulk(run), &run->task, piece_taken);
}

static void piece_run(struct task *task)
{
	piece_give(container_of(task, struct import_run, task));
}

static void piece_again(struct timer *timer)
{
	piece_give(container_of(timer, struct import_run, busy));
}

/* Octets of the piece at the front, with its length; 0: not all is here. */
static size_t piece_size(const struct import_run *run)
{
	struct unpack in = unpack_of(buf_slice(&run->in));
	uint32_t len = unpack_u32(&in);

	if (!unpack_ok(&in) || in.rest.len < len)
		return 0;
	return len + sizeof(len);
}

static bool piece_is_too_big(const struct import_run *run)
{
	struct unpack in = unpack_of(buf_slice(&run->in));

	return unpack_u32(&in) > IMPORT_WIRE_PIECE_MAX;
}

/* Is the replica where it wants to be? On the log loop, then back. */
static void asked(struct task *task)
{
	struct import_run *run = container_of(task, struct import_run, task);

	run->working = false;
	if (run->err == ERR_NONE)
		import_run_end(run, ERR_NONE, NULL);
	else if (!run_open(run, true))
		import_run_end(run, ERR_UNAVAILABLE, "not connected");
}

static void ask_run(struct task *task)
{
	struct import_run *run = container_of(task, struct import_run, task);

	run->err =
		replica_import_needs_copy(run->replica) ? ERR_BUSY : ERR_NONE;
	task_post(import_bulk(run), task, asked);
}

static void entries_end(struct import_run *run)
{
	run->working = true;
	task_post(import_log(run), &run->task, ask_run);
}

static void entries_step(struct import_run *run)
{
	if (run->working)
		return;
	if (piece_size(run) > 0) {
		run->working = true;
		task_post(import_log(run), &run->task, piece_run);
	} else if (piece_is_too_big(run)) {
		import_run_end(run, ERR_SYNTAX, "a chunk is too large");
	} else if (run->finished) {
		entries_end(run);
	} else if (run->stream) {
		peer_stream_resume(run->stream);
	}
}

static void piece_taken(struct task *task)
{
	struct import_run *run = container_of(task, struct import_run, task);

	run->working = false;
	buf_drop(&run->in, piece_size(run));
	if (run->err == ERR_STALE)
		entries_end(run); /* it has all, or there is a gap */
	else if (run->err)
		import_run_end(run, run->err, NULL);
	else
		entries_step(run);
}

/* ---- the stream ---- */

static void step(struct import_run *run)
{
	if (run->copies)
		import_copy_step(run);
	else
		entries_step(run);
}

static void paused(struct timer *timer)
{
	struct import_run *run =
		container_of(timer, struct import_run, taker.timer);

	if (run->stream)
		peer_stream_resume(run->stream);
}

/* What is being worked on lies in `in` and stays where it is. */
static size_t stream_octets(struct peer_stream *stream, struct slice octets)
{
	struct import_run *run = peer_stream_owner(stream);
	size_t max = run->copies ? IMPORT_WRITE_MAX
				 : IMPORT_WIRE_PIECE_MAX + sizeof(uint32_t);
	struct bucket *bucket = &run->imports->node->import_bucket;
	size_t room;

	if (run->working)
		return 0;
	room = run->in.len < max ? max - run->in.len : 0;
	octets = slice_first(octets, octets.len < room ? octets.len : room);
	if (bucket_waits(bucket, &run->taker, octets.len))
		return 0;
	bucket_took(&run->taker, octets.len);
	buf_add_slice(&run->in, octets);
	run->part.came_ms = import_now(run);
	step(run);
	return octets.len;
}

static void stream_finished(struct peer_stream *stream)
{
	struct import_run *run = peer_stream_owner(stream);

	run->finished = true;
	step(run);
}

static void stream_closed(struct peer_stream *stream, enum err err,
			  struct slice text)
{
	struct import_run *run = peer_stream_owner(stream);

	run->stream = NULL;
	if (run->finished) /* all has come, work goes on */
		return;
	run->broken = err == ERR_UNAVAILABLE;
	if (err != run->told)
		LOG_INFO("group %u: node %u: %.*s", run->group, run->source,
			 SLICE_FMT(text));
	run->finished = true;
	if (err == ERR_NOTFOUND && !run->copies && !run->working)
		entries_end(run);
	else if (!run->working)
		import_run_end(run, err ? err : ERR_CLOSED, NULL);
}

static const struct peer_stream_ops stream_ops = {
	.octets = stream_octets,
	.finished = stream_finished,
	.closed = stream_closed,
};

static bool run_open(struct import_run *run, bool copies)
{
	const struct import_head head = {
		.group = run->group,
		.copy = copies ? run->part.id : 0,
		.first = copies ? run->part.got : run->want.next,
	};
	struct peer_bulk *bulk = peers_bulk(run->imports->node->peers);
	struct buf octets = { 0 };

	if (run->stream)
		peer_stream_close(run->stream, ERR_CANCELLED, "enough");
	run->copies = copies;
	run->begun = false;
	run->finished = false;
	buf_clear(&run->in);
	import_head_encode(&head, &octets);
	run->stream = peer_stream_open(bulk, run->source,
				       copies ? PEER_STREAM_COPY
					      : PEER_STREAM_ENTRIES,
				       buf_slice(&octets), &stream_ops, run);
	buf_fini(&octets);
	if (!run->stream)
		return false;
	run->broken = false;
	/* Who gives a copy keeps it until the run ends: we may lack the rest.
	 */
	if (!copies)
		peer_stream_finish(run->stream);
	return true;
}

/* ---- WANT ---- */

/* The n-th of the group's other replicas in the record; 0: there is none. */
static uint32_t other_node(const struct node *node, uint32_t group, unsigned n)
{
	struct directory_group *row = mem_zalloc(1, sizeof(*row));
	uint32_t found[DIRECTORY_REPLICAS_MAX];
	struct store_txn *txn;
	unsigned count = 0;

	if (node_read_replica(node_directory(node), &txn)) {
		if (directory_group_find(txn, group, row))
			for (unsigned i = 0; i < row->replica_count; i++)
				if (row->replicas[i].node !=
				    node->identity.node)
					found[count++] = row->replicas[i].node;
		store_end(&txn);
	}
	mem_free(row);
	return count ? found[n % count] : 0;
}

/*
 * The leader first, which has asked; then one after the other. Who has lost his
 * whole copy of the directory, as nothing of it was on the disk yet, knows none
 * of them; but every member has it.
 */
static uint32_t choose(struct import_run *run)
{
	uint32_t leader = (uint32_t)(run->want.from >> 32);
	unsigned tries = run->tries++;
	uint32_t other;

	if (leader && tries % 2 == 0)
		return leader;
	other = other_node(run->imports->node, run->group, tries / 2);
	if (!other && !leader && run->group == 0)
		other = peers_linked(run->imports->node->peers, tries);
	return other ? other : leader;
}

static struct import_run *run_get(struct imports *imports, uint32_t group)
{
	struct import_run *run;

	LIST_FOREACH (&imports->runs, it) {
		run = LIST_ENTRY(it, struct import_run, link);
		if (run->group == group)
			return run;
	}
	run = mem_zalloc(1, sizeof(*run));
	run->imports = imports;
	run->group = group;
	timer_init(&run->busy, piece_again);
	timer_init(&run->taker.timer, paused);
	list_append(&imports->runs, &run->link);
	return run;
}

static void run_begin(struct import_run *run)
{
	bool goes_on = import_part_is_worth_it(run);

	if (!goes_on)
		import_part_forget(run);
	run->source = goes_on ? run->part.source : choose(run);
	if (!run->source || !run_open(run, goes_on))
		import_run_end(run, ERR_UNAVAILABLE, "not connected");
}

struct wanting {
	struct task task;
	struct imports *imports;
	uint32_t group;
	struct replica *replica;
	struct replica_want want;
};

static void want_run(struct task *task)
{
	struct wanting *wanting = container_of(task, struct wanting, task);
	struct imports *imports = wanting->imports;
	struct import_run *run = run_get(imports, wanting->group);

	if (!run->active) {
		run->active = true;
		__atomic_add_fetch(&imports->count, 1, __ATOMIC_SEQ_CST);
		run->replica = wanting->replica;
		run->want = wanting->want;
		run_begin(run);
	}
	mem_free(wanting);
}

static void on_wanted(void *arg, const struct node_event *event)
{
	struct imports *imports = arg;
	struct wanting *wanting = mem_zalloc(1, sizeof(*wanting));

	wanting->imports = imports;
	wanting->group = event->catch_up.group;
	wanting->replica = event->catch_up.replica;
	wanting->want = *event->catch_up.want;
	task_post(io_loop_executor(peers_bulk_loop(imports->node->peers)),
		  &wanting->task, want_run);
}

/* ---- life ---- */

bool imports_are_busy(const struct imports *imports)
{
	return __atomic_load_n(&imports->count, __ATOMIC_SEQ_CST) > 0;
}

struct imports *imports_new(struct node *node)
{
	struct imports *imports = mem_zalloc(1, sizeof(*imports));

	imports->node = node;
	list_init(&imports->runs);
	node_subscribe(&node->events, NODE_EVENT_CATCH_UP_WANTED, on_wanted,
		       imports);
	return imports;
}

void imports_free(struct imports **importsp)
{
	struct imports *imports = *importsp;
	struct list *link;

	*importsp = NULL;
	while ((link = list_take(&imports->runs))) {
		struct import_run *run =
			LIST_ENTRY(link, struct import_run, link);

		buf_fini(&run->in);
		import_part_forget(run);
		mem_free(run);
	}
	mem_free(imports);
}
