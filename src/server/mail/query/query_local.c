/*
 * A query at this node's replica (query_local.h).
 *
 *   read index -> handler, on a worker -> done
 *                   '- bodies are missing: fetch them -> handler again
 */
#include "server/mail/query/query_local.h"

#include "base/fault.h"
#include "base/mem.h"
#include "node/core/node_read.h"

static struct query *query_of(struct task *task)
{
	return container_of(task, struct query, task);
}

/* ---- bodies ---- */

static struct courier_fetch *fetch_find(const struct query *query,
					const struct sha256 *hash)
{
	for (unsigned i = 0; i < query->fetch_count; i++)
		if (sha256_eq(&query->fetches[i].hash, hash))
			return &query->fetches[i];
	return NULL;
}

bool query_fetch_body(struct query_run *run, const struct sha256 *hash)
{
	struct query *query = run->query;

	if (query->fetch_count == QUERY_FETCHES_MAX || fetch_find(query, hash))
		return false;
	if (!query->fetches)
		query->fetches =
			mem_zalloc(QUERY_FETCHES_MAX, sizeof(*query->fetches));
	query->fetches[query->fetch_count++] = (struct courier_fetch){
		.home = query->home,
		.owner = query,
		.hash = *hash,
		.group = query->group,
		.to_read = true,
		.deadline_ms = query->impatient ? COURIER_FETCH_BRIEF_MS : 0
	};
	return true;
}

void query_note_read_error(struct query_run *run, const struct sha256 *hash,
			   enum err err)
{
	const struct courier_fetch *fetch = fetch_find(run->query, hash);

	if (!courier_can_fetch(fetch ? courier_reread_err(fetch, err) : err))
		run->query->unreadable = true;
}

enum err query_read_body(struct query_run *run, const struct sha256 *hash,
			 uint64_t offset, size_t len, struct buf *out)
{
	const struct courier_fetch *fetch;
	size_t got = 0;
	enum err err;

	if (len == 0)
		return ERR_NONE;
	err = body_read(run->node->bodies, hash, offset, buf_reserve(out, len),
			len, &got);
	if (!err && got != len)
		return ERR_INVALID;
	if (!err)
		out->len += len;
	else
		query_note_read_error(run, hash, err);
	if (!courier_can_fetch(err) || query_fetch_body(run, hash))
		return err;
	fetch = fetch_find(run->query, hash);
	return fetch ? courier_reread_err(fetch, err) : ERR_UNAVAILABLE;
}

/* ---- running the handler ---- */

static void post_work(struct query *query);

static void ended(struct task *task)
{
	struct query *query = query_of(task);

	for (unsigned i = 0; i < query->fetch_count; i++)
		if (query->err == ERR_UNAVAILABLE &&
		    query->fetches[i].store_failed)
			query->err = QUERY_ERR_OBJECTS;
	mem_free(query->fetches);
	query->fetches = NULL;
	query->local_done(query);
}

static void end(struct query *query, enum err err)
{
	query->err = err;
	task_post(query->home, &query->task, ended);
}

static void fetched(struct courier_fetch *fetch)
{
	struct query *query = fetch->owner;

	if (++query->fetches_ended == query->fetch_count)
		post_work(query);
}

static void worked(struct task *task)
{
	struct query *query = query_of(task);

	if (query->fetches_started == query->fetch_count) {
		ended(task);
		return;
	}
	while (query->fetches_started < query->fetch_count)
		courier_fetch(query->node->courier,
			      &query->fetches[query->fetches_started++],
			      fetched);
}

static enum err run_handler(struct query *query)
{
	struct query_run run = { .node = query->node,
				 .group = query->group,
				 .request = buf_slice(&query->request),
				 .answer = &query->answer,
				 .query = query };
	enum err err;

	if (!node_read_begin(query->node, query->group, &run.txn))
		return ERR_UNAVAILABLE;
	buf_clear(&query->answer);
	query->unreadable = false;
	err = query->handler->run(&run);
	/* On the last try, a handler may report the bodies that it lacks. */
	if (store_txn_error(run.txn) ||
	    (query->unreadable && !query->comes_back))
		err = ERR_UNAVAILABLE;
	store_end(&run.txn);
	if (!err && query->answer.len > query->handler->answer_max)
		return ERR_LIMIT;
	return err;
}

static void work(struct task *task)
{
	struct query *query = query_of(task);

	query->err = run_handler(query);
	task_post(query->home, task, worked);
}

static void post_work(struct query *query)
{
	struct io_pool *pool = query->node->pool;

	if (query->user)
		io_pool_post_bulk(pool, query->user, &query->task, work);
	else
		task_post(io_pool_executor(pool), &query->task, work);
}

static void index_read(struct read_index *read)
{
	if (read->err)
		end(read->owner, ERR_UNAVAILABLE);
	else
		post_work(read->owner);
}

void query_local_start(struct query *query, query_done *done)
{
	struct replica *replica = node_replica(query->node, query->group);
	const struct query_handler *handler = query->handler;

	query->local_done = done;
	query->fetch_count = 0;
	query->unreadable = false;
	query->fetches_started = 0;
	query->fetches_ended = 0;
	query->read =
		(struct read_index){ .home = query->home, .owner = query };
	if (query->group == 0 || !replica || !replica_is_whole(replica) ||
	    query->node->is_witness)
		end(query, ERR_UNAVAILABLE);
	else if ((handler->skips_index &&
		  handler->skips_index(buf_slice(&query->request))) ||
		 (handler->kind == QUERY_DAV && MUTANT("dav_reads_stale")))
		post_work(query);
	else
		replica_read_index(replica, &query->read, index_read);
}
