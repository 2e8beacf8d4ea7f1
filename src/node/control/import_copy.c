/*
 * Imports by a copy of a peer's state (import.c): its octets go to the replica,
 * and their hash must be that of the peer.
 *
 * HEAD -> begin (log loop), or go on with what is here (log loop) -> octets
 * (worker) ... -> the hash -> the swap (log loop) -> the run ends
 *
 * Failures: if the link breaks, what is here stays, and its source is asked for
 * the rest; any other end of the run forgets it.
 */
#include "node/control/import_impl.h"

#include <string.h>

#include "base/log.h"

/* ---- what is here ---- */

void import_part_forget(struct import_run *run)
{
	if (run->part.hash)
		sha256_free(&run->part.hash);
	run->part = (struct import_part){ 0 };
}

/*
 * Is it worth waiting for who has the rest? Not longer than it took to get what
 * is here.
 */
bool import_part_is_worth_it(const struct import_run *run)
{
	const struct import_part *part = &run->part;
	uint64_t took_ms = part->came_ms - part->began_ms;

	return part->id != 0 &&
	       import_now(run) - part->came_ms < (took_ms < IMPORT_RETURN_MS
							  ? took_ms
							  : IMPORT_RETURN_MS);
}

/* ---- the steps ---- */

static void copy_worked(struct task *task)
{
	struct import_run *run = container_of(task, struct import_run, task);

	run->working = false;
	if (run->err) {
		import_part_forget(run);
		import_run_end(run, run->err, NULL);
	} else {
		import_copy_step(run);
	}
}

/* From the log loop: begun. */
static void copy_begun(void *arg, enum err err)
{
	struct import_run *run = arg;

	run->err = err;
	run->begun = true;
	task_post(import_bulk(run), &run->task, copy_worked);
}

static void copy_begin(struct task *task)
{
	struct import_run *run = container_of(task, struct import_run, task);

	replica_import_copy_begin(run->replica, run->part.size, copy_begun,
				  run);
}

static void copy_go_on(struct task *task)
{
	struct import_run *run = container_of(task, struct import_run, task);

	copy_begun(run, replica_import_copy_go_on(run->replica, run->part.got)
				? ERR_NONE
				: ERR_STALE);
}

static void copy_write(struct task *task)
{
	struct import_run *run = container_of(task, struct import_run, task);
	struct import_part *part = &run->part;
	uint64_t lacks = part->size - part->got;
	struct slice octets = buf_slice(&run->in);

	if (octets.len > lacks)
		octets = slice_first(octets, (size_t)lacks);
	run->err = replica_import_copy_write(run->replica, octets);
	sha256_add(part->hash, octets);
	part->got += octets.len;
	buf_drop(&run->in, octets.len);
	task_post(import_bulk(run), task, copy_worked);
}

static void copy_ended(struct task *task)
{
	struct import_run *run = container_of(task, struct import_run, task);

	run->working = false;
	import_run_end(run, run->err, NULL);
}

static void copy_swapped(void *arg, enum err err)
{
	struct import_run *run = arg;

	run->err = err;
	task_post(import_bulk(run), &run->task, copy_ended);
}

static void copy_end(struct task *task)
{
	struct import_run *run = container_of(task, struct import_run, task);

	replica_import_copy_end(run->replica, copy_swapped, run);
}

static void copy_work(struct import_run *run, struct executor *where,
		      task_run *work)
{
	run->working = true;
	task_post(where, &run->task, work);
}

/* The rest of what is here, or another copy. */
static void copy_head(struct import_run *run)
{
	struct import_part *part = &run->part;
	struct import_copy_head head;
	enum err err = import_copy_head_decode(
		slice_first(buf_slice(&run->in), IMPORT_COPY_HEAD_SIZE), &head);
	bool same = part->id == head.copy && part->got == head.first &&
		    part->size == head.size;

	buf_drop(&run->in, IMPORT_COPY_HEAD_SIZE);
	if (err || (!same && head.first != 0)) {
		import_run_end(run, ERR_SYNTAX,
			       "the peer sent an unexpected snapshot");
		return;
	}
	if (same) {
		LOG_INFO("group %u: node %u resumes the snapshot transfer at "
			 "%llu of %llu bytes",
			 run->group, run->source, (unsigned long long)part->got,
			 (unsigned long long)part->size);
		copy_work(run, import_log(run), copy_go_on);
		return;
	}
	import_part_forget(run);
	*part = (struct import_part){
		.source = run->source,
		.id = head.copy,
		.size = head.size,
		.hash = sha256_new(),
		.began_ms = import_now(run),
		.came_ms = import_now(run),
	};
	copy_work(run, import_log(run), copy_begin);
}

/* All octets are here, and their hash. */
static void copy_check(struct import_run *run)
{
	struct sha256 hash;
	bool good;

	sha256_finish(&run->part.hash, &hash);
	good = memcmp(hash.octets, run->in.data, SHA256_SIZE) == 0;
	import_part_forget(run);
	if (good)
		copy_work(run, import_log(run), copy_end);
	else
		import_run_end(run, ERR_CORRUPT,
			       "the snapshot has a wrong checksum");
}

void import_copy_step(struct import_run *run)
{
	struct executor *pool = io_pool_executor(run->imports->node->pool);
	bool whole;

	if (run->working)
		return;
	whole = run->part.got == run->part.size;
	if (!run->begun && run->in.len >= IMPORT_COPY_HEAD_SIZE)
		copy_head(run);
	else if (run->begun && !whole && run->in.len > 0)
		copy_work(run, pool, copy_write);
	else if (run->begun && whole && run->in.len >= SHA256_SIZE)
		copy_check(run);
	else if (run->finished)
		import_run_end(run, ERR_END, "the snapshot is incomplete");
	else if (run->stream)
		peer_stream_resume(run->stream);
}
