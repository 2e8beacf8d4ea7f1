/*
 * Schedules the jobs of the index's thread, one at a time. A job visits the
 * mailboxes that have changed, or makes a pass over all of them.
 *
 * A node that has never had an index starts no thread.
 */
#include "server/mail/search/search_index.h"

#include <inttypes.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/log.h"
#include "base/mem.h"
#include "server/mail/search/index_impl.h"

#define PASS_MS TUNED(search_index_pass_ms, (uint64_t)3600 * 1000)
#define PASS_SOON_MS TUNED(search_index_soon_ms, (uint64_t)300 * 1000)

/* A requested pass that has skipped something is repeated for so long. */
#define PATIENCE_MS TUNED(search_index_patience_ms, 10000)
#define AGAIN_MS 250

/* Not the lowest priority: the thread briefly takes the locks of storage. */
#define THREAD_NICE 10

#define CHANGED_PROBES 16

/* ---- any thread ---- */

/* Appliers call it, so it takes no lock. An id may be stored twice. */
void index_note_change(struct search_index *index, uint64_t mailbox)
{
	uint64_t start = mailbox * UINT64_C(0x9e3779b97f4a7c15) >> 32;

	for (unsigned i = 0; i < CHANGED_PROBES; i++) {
		_Atomic uint64_t *slot =
			&index->changed[(start + i) % SEARCH_INDEX_CHANGED_MAX];
		uint64_t found = 0;

		if (atomic_compare_exchange_strong(slot, &found, mailbox) ||
		    found == mailbox) {
			index->any_changed = true;
			return;
		}
	}
	index->pass_wanted = true;
}

bool index_discard(struct search_index *index,
		   const struct segment_folder *folder, struct uid_range range,
		   enum err why)
{
	struct buf path = { 0 };

	if (why != ERR_CORRUPT && why != ERR_STALE && why != ERR_VERSION)
		return false;
	if (!segment_remove(folder, range) || why == ERR_VERSION)
		return true;
	index->discarded++;
	index->pass_wanted = true; /* which corrects the totals */
	segment_path(folder, range, &path);
	LOG_WARN("search index: %s %s; it will be rebuilt, and searches are "
		 "not affected",
		 buf_cstr(&path),
		 why == ERR_STALE ? "describes other messages" : "is damaged");
	buf_fini(&path);
	return true;
}

static void on_changed(void *arg, const struct node_event *event)
{
	struct search_index *index = arg;

	if (!index_is_enabled(index))
		return;
	for (size_t i = 0; i < event->mailboxes.count; i++)
		index_note_change(index, event->mailboxes.ids[i]);
}

/* Replicas that come or go bring or take mail without further events. */
static void on_groups_changed(void *arg,
			      const struct node_event *event unused_arg)
{
	struct search_index *index = arg;

	index->pass_wanted = true;
}

/* ---- jobs ---- */

static void note_trouble(struct search_index *index, enum err err)
{
	if (err == ERR_FULL && index->trouble != err)
		LOG_WARN("search index: paused, because less than twice "
			 "store.space_min is free; messages that are not "
			 "indexed are scanned");
	index->trouble = err;
}

static void pass_completed(struct search_index *index)
{
	const struct index_job *job = &index->work;

	if (index->pass_end_ms == 0 && !job->err && !job->skipped)
		LOG_INFO("search index: up to date, with %" PRId64
			 " messages in %" PRId64 " bytes",
			 index->totals.messages, index->totals.bytes);
	index->pass_end_ms = job_now_ms(&index->job) + 1;
	index->skipped = job->skipped;
	if (!job->skipped || job_now_ms(&index->job) >= index->patience_end_ms)
		index->served = job->ticket;
}

static void job_done(struct task *task)
{
	struct search_index *index =
		container_of(task, struct search_index, task);
	const struct index_job *job = &index->work;

	if (job->err || (job->pass && job->complete))
		note_trouble(index, job->err);
	if (job->err || job->skipped)
		index->pass_wanted = true;
	if (job->pass && job->complete)
		pass_completed(index);
	else if (job->pass)
		index->pass_end_ms = 0;
	if (index->served < index->requested)
		job_run_within(&index->job, job->skipped ? AGAIN_MS : 0);
	flow_resume(&index->job.flow,
		    job->err == ERR_CANCELLED ? ERR_NONE : job->err);
}

static void run_job(struct task *task)
{
	struct search_index *index =
		container_of(task, struct search_index, task);
	id_t thread = (id_t)gettid();

	/* Linux keeps a nice value for each thread. */
	if (getpriority(PRIO_PROCESS, thread) < THREAD_NICE)
		(void)setpriority(PRIO_PROCESS, thread, THREAD_NICE);
	index_run_job(index);
	task_post(io_loop_executor(index->job.node->main), task, job_done);
}

static struct flow_next start_job(struct search_index *index,
				  struct index_job job)
{
	if (job.erase) {
		index->pass_end_ms = 0;
		index->trouble = ERR_NONE;
	}
	if (!index->thread)
		index->thread = io_thread_new("search-index");
	index->work = job;
	task_post(io_thread_executor(index->thread), &index->task, run_job);
	return flow_wait(FLOW_DONE);
}

static bool is_pass_due(const struct search_index *index)
{
	uint64_t interval_ms = index->pass_wanted ? PASS_SOON_MS : PASS_MS;

	return index->pass_end_ms == 0 || index->served < index->requested ||
	       job_now_ms(&index->job) >= index->pass_end_ms + interval_ms;
}

static struct flow_next schedule(struct flow *flow)
{
	struct search_index *index = flow->owner;
	struct index_job job = { .ticket = index->requested,
				 .eager = index->served < index->requested };
	bool had_files = index->has_files;

	index->work = (struct index_job){ 0 };
	job.erase = atomic_exchange(&index->erase_wanted, false);
	if (!index_is_enabled(index)) {
		index->served = index->requested;
		index->has_files = false;
		return had_files
			       ? start_job(index,
					   (struct index_job){ .erase = true })
			       : flow_end(flow, ERR_NONE);
	}
	index->has_files = true;
	/* A replica goes only some time after the event that announces it. */
	if (index->group_count != index->job.node->group_count)
		index->pass_wanted = true;
	index->group_count = index->job.node->group_count;
	job.pass = job.erase || is_pass_due(index);
	return job.pass || index->any_changed ? start_job(index, job)
					      : flow_end(flow, ERR_NONE);
}

static const struct flow_step steps[] = {
	{ "update it", schedule, THEN_END, WAITS_LONG },
};

static const struct flow_table table = FLOW_TABLE("the search index", steps);

static void on_reloaded(void *arg, const struct node_event *event)
{
	struct search_index *index = arg;

	if (index->job.node->settings->search_index ==
	    event->reload.before->search_index)
		return;
	index->erase_wanted = true; /* also ends a job that is running */
	job_run_within(&index->job, 0);
}

/* ---- the life cycle ---- */

static void init(struct job *job)
{
	struct search_index *index = job->state;
	struct node *node = job->node;
	struct buf root = { 0 };

	buf_printf(&root, "%s/search", node->settings->data);
	index->root = mem_dup(root.data, root.len);
	buf_fini(&root);
	index->has_files = access(index->root, F_OK) == 0;
	node_subscribe(&node->events, NODE_EVENT_MAIL_APPLIED, on_changed,
		       index);
	node_subscribe(&node->events, NODE_EVENT_NAMES_CHANGED, on_changed,
		       index);
	node_subscribe(&node->events, NODE_EVENT_GROUPS_CHANGED,
		       on_groups_changed, index);
	node_subscribe(&node->events, NODE_EVENT_RELOADED, on_reloaded, index);
}

static bool is_in_use(struct job *job)
{
	const struct search_index *index = job->state;

	return job->node->settings->search_index || index->has_files ||
	       index->served < index->requested;
}

static void fini(struct job *job)
{
	struct search_index *index = job->state;

	if (index->thread)
		io_thread_free(&index->thread);
	mem_free(index->root);
}

/* The first period lets the groups replay their logs. */
const struct job_type search_index_job = {
	.name = "search-index",
	JOB_STATE(struct search_index),
	.table = &table,
	.is_wanted = is_in_use,
	.every_ms = 5000,
	.knob = "search_index_tick_ms",
	.init = init,
	.fini = fini,
};

struct search_index *search_index_of(const struct node *node)
{
	return job_state(node, &search_index_job);
}

static enum search_index_state state_of(const struct search_index *index)
{
	if (!index_is_enabled(index))
		return SEARCH_INDEX_OFF;
	if (index->pass_end_ms == 0 || index->served < index->requested ||
	    (index->job.phase == JOB_RUNNING && index->work.pass))
		return SEARCH_INDEX_UPDATING;
	if (index->trouble == ERR_FULL)
		return SEARCH_INDEX_NO_SPACE;
	if (index->trouble)
		return SEARCH_INDEX_FAILING;
	return index->skipped ? SEARCH_INDEX_UPDATING : SEARCH_INDEX_CURRENT;
}

static uint64_t at_least_0(int64_t value)
{
	return value > 0 ? (uint64_t)value : 0;
}

void search_index_get_status(const struct search_index *index,
			     struct search_index_status *status_r)
{
	uint64_t total = index->pass_total;
	uint64_t done = index->pass_done;

	*status_r = (struct search_index_status){
		.state = state_of(index),
		.skipped = index->skipped,
		.messages = at_least_0(index->totals.messages),
		.bytes = at_least_0(index->totals.bytes),
		.files = at_least_0(index->totals.files),
		.pass_done = done < total ? done : total,
		.pass_total = total,
		.searches = index->searches,
		.ruled_out = index->ruled_out,
		.discarded = index->discarded,
		.unread = index->unread,
	};
}

uint64_t search_index_request(struct search_index *index, bool rebuild)
{
	uint64_t ticket = ++index->requested;

	index->patience_end_ms = job_now_ms(&index->job) + PATIENCE_MS;
	if (rebuild)
		index->erase_wanted = true;
	job_run_within(&index->job, 0);
	return ticket;
}

bool search_index_has_served(const struct search_index *index, uint64_t ticket)
{
	return index->served >= ticket;
}

enum err search_index_outcome(const struct search_index *index, uint64_t ticket)
{
	if (index->served < ticket)
		return ERR_BUSY;
	if (!index_is_enabled(index))
		return index->job.phase == JOB_RUNNING ? ERR_BUSY : ERR_NONE;
	if (index->trouble == ERR_FULL)
		return ERR_FULL;
	return index->trouble || index->skipped ? ERR_IO : ERR_NONE;
}
