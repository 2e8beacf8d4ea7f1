/*
 * The stages of a wipe for the tables, and for what is derived from them: the
 * search index and the sort keys.
 */
#include "server/wipe/wipe_impl.h"

#include "node/jobs/compactor.h"
#include "server/core/conn/server.h"
#include "server/mail/mailbox/mail_service.h"
#include "server/mail/mailbox/sort_file.h"
#include "server/mail/search/search_index.h"
#include "store/tables/env_files.h"

#define COMPACTOR_POLL_MS 500
#define INDEX_POLL_MS 100

/* ---- the tables ---- */

enum {
	COMPACT,
	LIST_REPLACED,
	RELEASE,
	RELEASED
};

static void compacted(void *arg, const struct compactor_result *result)
{
	struct wipe *wipe = arg;

	wipe->totals.files += result->files;
	wipe->totals.file_bytes += result->bytes;
	flow_resume(&wipe->job.flow, result->err);
}

static struct flow_next compact(struct flow *flow)
{
	const struct compactor_client client = { .arg = flow->owner,
						 .done = compacted,
						 .forces = true };

	if (compactor_run(flow->node, &client))
		return job_pause(flow, COMPACTOR_POLL_MS, COMPACT);
	return flow_wait(LIST_REPLACED);
}

static enum err add_replaced(struct flow *flow)
{
	struct wipe *wipe = flow->owner;

	replica_list_replaced(wipe->replica, &wipe->list);
	return ERR_NONE;
}

static struct flow_next list_replaced(struct flow *flow)
{
	struct wipe *wipe = flow->owner;
	enum err err = wipe_find_replica(wipe);

	wipe->place++;
	wipe_begin_wait(wipe);
	if (err)
		return flow_check(flow, err == ERR_END ? ERR_NONE : err,
				  RELEASE);
	return flow_on(flow, io_loop_executor(flow->node->log), add_replaced,
		       LIST_REPLACED);
}

static enum err release_replaced(struct flow *flow)
{
	const struct wipe *wipe = flow->owner;
	struct store_env *const *envs = (const void *)wipe->list.data;
	bool closed = true;

	for (size_t i = 0; i < wipe->list.len / sizeof(struct store_env *); i++)
		closed &= store_env_release(envs[i]);
	return closed ? ERR_NONE : ERR_BUSY;
}

static struct flow_next release(struct flow *flow)
{
	return flow_on_pool(flow, release_replaced, RELEASED);
}

static struct flow_next released(struct flow *flow)
{
	return flow->err == ERR_BUSY ? wipe_wait(flow, RELEASE)
				     : flow_end(flow, flow->err);
}

static const struct flow_step tables_steps[] = {
	[COMPACT] = { "copy the tables", compact, THEN(COMPACT, LIST_REPLACED),
		      WAITS_LONG },
	[LIST_REPLACED] = { "list replaced tables", list_replaced,
			    THEN(LIST_REPLACED, RELEASE) },
	[RELEASE] = { "close them", release, THEN(RELEASED) },
	[RELEASED] = { "wait for their readers", released, THEN(RELEASE),
		       TAKES_ERRORS },
};

const struct flow_table wipe_tables_table = FLOW_TABLE("a wipe", tables_steps);

/* ---- the search index ---- */

enum {
	REQUEST_PASS,
	AWAIT_PASS
};

static struct flow_next request_pass(struct flow *flow)
{
	struct wipe *wipe = flow->owner;

	wipe->position =
		search_index_request(search_index_of(flow->node), false);
	return flow_go(flow, AWAIT_PASS);
}

static enum err sync_index(struct flow *flow)
{
	return search_index_sync(search_index_of(flow->node));
}

/* A pass may take hours, and always ends. */
static struct flow_next await_pass(struct flow *flow)
{
	const struct wipe *wipe = flow->owner;
	enum err err = search_index_outcome(search_index_of(flow->node),
					    wipe->position);

	if (err == ERR_BUSY)
		return job_pause(flow, INDEX_POLL_MS, AWAIT_PASS);
	return err ? flow_end(flow, err)
		   : flow_on_pool(flow, sync_index, FLOW_DONE);
}

static const struct flow_step index_steps[] = {
	[REQUEST_PASS] = { "request a pass", request_pass, THEN(AWAIT_PASS) },
	[AWAIT_PASS] = { "wait for the pass", await_pass, THEN(AWAIT_PASS),
			 WAITS_LONG },
};

const struct flow_table wipe_index_table = FLOW_TABLE("a wipe", index_steps);

/* ---- the sort keys ---- */

enum {
	CLOSE_CACHE,
	OPEN_CACHE
};

static struct sort_cache *cache_of(const struct flow *flow)
{
	const struct mail_service *mail = flow->node->server->mail;

	return mail ? mail->sort_cache : NULL;
}

static enum err remove_keys(struct flow *flow)
{
	return sort_file_remove_all(flow->node);
}

/* A command that has a table could save its keys again. */
static struct flow_next close_cache(struct flow *flow)
{
	if (flow->err)
		return flow_check(flow, flow->err, OPEN_CACHE);
	if (cache_of(flow) && !sort_cache_close(cache_of(flow)))
		return wipe_wait(flow, CLOSE_CACHE);
	return flow_on_pool(flow, remove_keys, OPEN_CACHE);
}

static struct flow_next open_cache(struct flow *flow)
{
	if (cache_of(flow))
		sort_cache_open(cache_of(flow));
	return flow_end(flow, flow->err);
}

static const struct flow_step sort_steps[] = {
	[CLOSE_CACHE] = { "delete the sort keys", close_cache,
			  THEN(CLOSE_CACHE, OPEN_CACHE), TAKES_ERRORS,
			  WAITS_LONG },
	[OPEN_CACHE] = { "use the cache again", open_cache, THEN_END,
			 TAKES_ERRORS },
};

const struct flow_table wipe_sort_table = FLOW_TABLE("a wipe", sort_steps);
