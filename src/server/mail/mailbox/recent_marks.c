/*
 * Session loops note their marks under a lock, and the main loop proposes them
 * (recent_marks.h).
 */
#include "server/mail/mailbox/recent_marks.h"

#include <stdlib.h>

#include "base/compare.h"
#include "base/mem.h"
#include "base/panic.h"
#include "base/threads/mutex.h"
#include "base/uidset.h"
#include "cluster/mailgroup/keywords/mailgroup_recent.h"
#include "node/core/node.h"
#include "node/flow/flow.h"

#define COLLECT_MS 1000
#define PROPOSAL_MS 2000 /* the other groups wait meanwhile */
/* A mark is needed until the log has it. A prime, as ids come in strides. */
#define KNOWN_MAX 8191
#define UNSENT_MAX 65536

struct mark {
	uint32_t group;
	struct mailgroup_told told;
};

struct recent_marks {
	struct node *node;
	struct task wake;
	struct timer pause;
	struct flow flow;
	struct buf batch; /* struct mark, by group */
	size_t sent;      /* of those */

	pthread_mutex_t lock;
	bool is_stopped;
	bool is_awake; /* `wake` is posted, or the flow or the pause runs */
	struct buf unsent;
	struct known {
		struct mailgroup_told told;
		uint64_t batch; /* in which it is sent */
		size_t place;   /* in that */
	} known[KNOWN_MAX];
	uint64_t batches;
};

/* ---- the main loop ---- */

/* A group that fails does not stop the others. */
static struct flow_next propose(struct flow *flow)
{
	struct recent_marks *marks = flow->owner;
	const struct mark *all = (const void *)marks->batch.data;
	size_t count = marks->batch.len / sizeof(*all);
	struct mailgroup_recent command = { 0 };
	struct buf told = { 0 };
	struct replica *replica;
	uint32_t group;
	enum err err;

	if (marks->sent == count || flow->node->stopping)
		return flow_end(flow, ERR_NONE);
	group = all[marks->sent].group;
	for (; marks->sent < count && all[marks->sent].group == group &&
	       command.count < MAILGROUP_ROWS_MAX;
	     command.count++)
		buf_add(&told, &all[marks->sent++].told, sizeof(all->told));
	command.told = (const void *)told.data;
	err = mailgroup_recent_encode(&command, flow_command(flow));
	buf_fini(&told);
	flow->proposal.deadline_ms = PROPOSAL_MS;
	replica = node_replica(flow->node, group);
	if (replica && replica_is_leaderless(replica))
		err = ERR_UNAVAILABLE;
	return flow_propose(flow, group, MAILGROUP_RECENT, err, 0);
}

static const struct flow_step steps[] = {
	{ "tell a group", propose, THEN(0), TAKES_ERRORS, WAITS_LONG },
};

static const struct flow_table table =
	FLOW_TABLE("taken \\Recent flags", steps);

static void proposed(struct flow *flow)
{
	struct recent_marks *marks = flow->owner;

	buf_fini(&marks->batch);
	timer_set(io_loop_timers(flow->loop), &marks->pause,
		  flow->node->stopping ? 0 : COLLECT_MS);
}

static int by_group(const void *left, const void *right)
{
	const struct mark *a = left;
	const struct mark *b = right;

	if (a->group != b->group)
		return compare_u32(&a->group, &b->group);
	return compare_u64(&a->told.mailbox, &b->told.mailbox);
}

static void send_unsent(struct recent_marks *marks)
{
	bool has_work;

	mutex_lock(&marks->lock);
	has_work = marks->unsent.len > 0 && !marks->is_stopped;
	marks->is_awake = has_work;
	if (has_work) {
		marks->batch = marks->unsent;
		marks->unsent = (struct buf){ 0 };
		marks->batches++;
	}
	mutex_unlock(&marks->lock);
	if (!has_work)
		return;
	qsort(marks->batch.data, marks->batch.len / sizeof(struct mark),
	      sizeof(struct mark), by_group);
	marks->sent = 0;
	flow_start(&marks->flow, &table, proposed);
}

static void woken(struct task *task)
{
	send_unsent(container_of(task, struct recent_marks, wake));
}

static void pause_ended(struct timer *timer)
{
	send_unsent(container_of(timer, struct recent_marks, pause));
}

/* ---- sessions ---- */

/* Under the lock. A mailbox has one place in a batch. */
static void note(struct recent_marks *marks, struct known *known,
		 const struct mark *mark)
{
	struct mark *unsent = (void *)marks->unsent.data;
	size_t count = marks->unsent.len / sizeof(*mark);

	if (known->told.mailbox == mark->told.mailbox &&
	    known->batch == marks->batches && known->place < count) {
		unsent[known->place] = *mark;
	} else {
		known->place = count;
		if (count < UNSENT_MAX)
			buf_add(&marks->unsent, mark, sizeof(*mark));
	}
	known->told = mark->told;
	known->batch = marks->batches;
}

uint32_t recent_marks_take(struct recent_marks *marks, uint32_t group,
			   uint64_t mailbox, uint32_t stored,
			   uint32_t takes_below)
{
	const struct mark mark = { group, { mailbox, takes_below } };
	struct known *known = &marks->known[mailbox % KNOWN_MAX];
	uint32_t first = stored;
	bool wakes = false;

	mutex_lock(&marks->lock);
	if (known->told.mailbox == mailbox && known->told.uidnext > first)
		first = known->told.uidnext;
	if (takes_below > first && !marks->is_stopped) {
		note(marks, known, &mark);
		wakes = !marks->is_awake;
		marks->is_awake = true;
	}
	mutex_unlock(&marks->lock);
	if (wakes)
		task_post(io_loop_executor(marks->node->main), &marks->wake,
			  woken);
	return first;
}

void recent_marks_examine(struct recent_marks *marks, uint64_t mailbox,
			  uint32_t stored, struct uidset *uids)
{
	if (stored != 0)
		uidset_add(uids,
			   recent_marks_take(marks, 0, mailbox, stored, 0),
			   UINT32_MAX);
}

/* ---- life ---- */

struct recent_marks *recent_marks_new(struct node *node)
{
	struct recent_marks *marks = mem_zalloc(1, sizeof(*marks));

	marks->node = node;
	/* tidy: allow mutex_init: held only to copy a mark */
	mutex_init(&marks->lock);
	flow_init(&marks->flow, node, node->main, marks);
	timer_init(&marks->pause, pause_ended);
	return marks;
}

void recent_marks_stop(struct recent_marks *marks)
{
	mutex_lock(&marks->lock);
	marks->is_stopped = true;
	mutex_unlock(&marks->lock);
	if (timer_is_set(&marks->pause))
		timer_set(io_loop_timers(marks->node->main), &marks->pause, 0);
}

bool recent_marks_are_busy(struct recent_marks *marks)
{
	bool is_awake;

	mutex_lock(&marks->lock);
	is_awake = marks->is_awake;
	mutex_unlock(&marks->lock);
	return is_awake;
}

void recent_marks_free(struct recent_marks **marksp)
{
	struct recent_marks *marks = *marksp;

	*marksp = NULL;
	mutex_fini(&marks->lock);
	buf_fini(&marks->unsent);
	mem_free(marks);
}
