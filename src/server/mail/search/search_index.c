/*
 * Schedules the jobs of the index's thread, one at a time. A job visits the
 * mailboxes that have changed, or makes a pass over all of them.
 *
 * A node that has never had an index starts no thread and no timer.
 */
#include "server/mail/search/search_index.h"

#include <inttypes.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/log.h"
#include "base/mem.h"
#include "server/mail/search/index_impl.h"

#define TICK_MS TUNED(search_index_tick_ms, 5000)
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

static uint64_t now_ms(const struct search_index *index)
{
	return clock_mono_ms(io_loop_clock(index->node->main));
}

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
	const struct index_job *job = &index->job;

	if (index->pass_end_ms == 0 && !job->err && !job->skipped)
		LOG_INFO("search index: up to date, with %" PRId64
			 " messages in %" PRId64 " bytes",
			 index->totals.messages, index->totals.bytes);
	index->pass_end_ms = now_ms(index) + 1;
	index->skipped = job->skipped;
	if (!job->skipped || now_ms(index) >= index->patience_end_ms)
		index->served = job->ticket;
}

static void job_done(struct task *task)
{
	struct search_index *index =
		container_of(task, struct search_index, task);
	const struct index_job *job = &index->job;
	uint64_t pause_ms = TICK_MS;

	index->busy = false;
	if (job->err || (job->pass && job->complete))
		note_trouble(index, job->err);
	if (job->err || job->skipped)
		index->pass_wanted = true;
	if (job->pass && job->complete)
		pass_completed(index);
	else if (job->pass)
		index->pass_end_ms = 0;
	if (index->stopped)
		return;
	if (index->served < index->requested)
		pause_ms = job->skipped ? AGAIN_MS : 0;
	timer_set(io_loop_timers(index->node->main), &index->timer, pause_ms);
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
	task_post(io_loop_executor(index->node->main), task, job_done);
}

static void start_job(struct search_index *index, struct index_job job)
{
	if (job.erase) {
		index->pass_end_ms = 0;
		index->trouble = ERR_NONE;
	}
	if (!index->thread)
		index->thread = io_thread_new("search-index");
	index->job = job;
	index->busy = true;
	task_post(io_thread_executor(index->thread), &index->task, run_job);
}

static bool is_pass_due(const struct search_index *index)
{
	uint64_t interval_ms = index->pass_wanted ? PASS_SOON_MS : PASS_MS;

	return index->pass_end_ms == 0 || index->served < index->requested ||
	       now_ms(index) >= index->pass_end_ms + interval_ms;
}

static void schedule(struct search_index *index)
{
	struct index_job job = { .ticket = index->requested,
				 .eager = index->served < index->requested };

	if (index->busy || index->stopped)
		return;
	timer_stop(io_loop_timers(index->node->main), &index->timer);
	job.erase = atomic_exchange(&index->erase_wanted, false);
	if (!index_is_enabled(index)) {
		index->served = index->requested;
		if (index->has_files)
			start_job(index, (struct index_job){ .erase = true });
		else if (index->node->settings
				 ->search_index) /* a witness, for now */
			timer_set(io_loop_timers(index->node->main),
				  &index->timer, TICK_MS);
		index->has_files = false;
		return;
	}
	index->has_files = true;
	/* A replica goes only some time after the event that announces it. */
	if (index->group_count != index->node->group_count)
		index->pass_wanted = true;
	index->group_count = index->node->group_count;
	job.pass = job.erase || is_pass_due(index);
	if (job.pass || index->any_changed)
		start_job(index, job);
	else
		timer_set(io_loop_timers(index->node->main), &index->timer,
			  TICK_MS);
}

static void on_tick(struct timer *timer)
{
	schedule(container_of(timer, struct search_index, timer));
}

static void on_reloaded(void *arg, const struct node_event *event)
{
	struct search_index *index = arg;

	if (index->node->settings->search_index ==
	    event->reload.before->search_index)
		return;
	index->erase_wanted = true; /* also ends a job that is running */
	schedule(index);
}

/* ---- the service ---- */

struct search_index *search_index_new(struct node *node)
{
	struct search_index *index = mem_zalloc(1, sizeof(*index));
	struct buf root = { 0 };

	buf_printf(&root, "%s/search", node->settings->data);
	index->node = node;
	index->root = mem_dup(root.data, root.len);
	buf_fini(&root);
	index->has_files = access(index->root, F_OK) == 0;
	timer_init(&index->timer, on_tick);
	node_subscribe(&node->events, NODE_EVENT_MAIL_APPLIED, on_changed,
		       index);
	node_subscribe(&node->events, NODE_EVENT_NAMES_CHANGED, on_changed,
		       index);
	node_subscribe(&node->events, NODE_EVENT_GROUPS_CHANGED,
		       on_groups_changed, index);
	node_subscribe(&node->events, NODE_EVENT_RELOADED, on_reloaded, index);
	/* The delay lets the groups replay their logs first. */
	if (index->has_files || node->settings->search_index)
		timer_set(io_loop_timers(node->main), &index->timer, TICK_MS);
	return index;
}

void search_index_stop(struct search_index *index)
{
	index->stopped = true;
	timer_stop(io_loop_timers(index->node->main), &index->timer);
}

bool search_index_is_busy(const struct search_index *index)
{
	return index->busy;
}

void search_index_free(struct search_index **indexp)
{
	struct search_index *index = *indexp;

	*indexp = NULL;
	search_index_stop(index);
	if (index->thread)
		io_thread_free(&index->thread);
	mem_free(index->root);
	mem_free(index);
}

static enum search_index_state state_of(const struct search_index *index)
{
	if (!index_is_enabled(index))
		return SEARCH_INDEX_OFF;
	if (index->pass_end_ms == 0 || index->served < index->requested ||
	    (index->busy && index->job.pass))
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
	};
}

uint64_t search_index_request(struct search_index *index, bool rebuild)
{
	uint64_t ticket = ++index->requested;

	index->patience_end_ms = now_ms(index) + PATIENCE_MS;
	if (rebuild)
		index->erase_wanted = true;
	schedule(index);
	return ticket;
}

bool search_index_has_served(const struct search_index *index, uint64_t ticket)
{
	return index->served >= ticket;
}
