/*
 * Session loops add names to a list, and a timer of the main loop proposes it.
 */
#include "server/login/last_logins.h"

#include <pthread.h>

#include "base/mem.h"
#include "base/panic.h"
#include "cluster/directory/people.h"
#include "node/core/cluster_clock.h"
#include "node/core/node.h"
#include "node/flow/flow.h"

#define PROPOSE_MS 1000

struct last_logins {
	struct node *node;
	struct timer timer;
	struct flow flow;
	struct buf batch; /* the names that the flow stores */

	pthread_mutex_t lock;
	struct buf users; /* a list of people.h; names may repeat */
	unsigned count;
};

static void lock(struct last_logins *logins)
{
	/* tidy: allow pthread_mutex_lock: held only to copy a name */
	MUST(pthread_mutex_lock(&logins->lock) == 0);
}

static void unlock(struct last_logins *logins)
{
	MUST(pthread_mutex_unlock(&logins->lock) == 0);
}

void last_logins_note(struct last_logins *logins, struct store_txn *txn,
		      struct slice user, uint64_t now_ms)
{
	struct directory_history history;
	struct directory_user row;

	if (node_feature_level(logins->node) < DIRECTORY_LEVEL_PEOPLE ||
	    !directory_user_find(txn, user, &row))
		return;
	directory_history_get(txn, row.id, &history);
	if (now_ms / 1000 < history.login_s + LAST_LOGIN_STEP_S)
		return;
	lock(logins);
	if (logins->count < PEOPLE_LIST_MAX) {
		people_list_add(&logins->users, user);
		logins->count++;
	}
	unlock(logins);
}

static struct flow_next propose(struct flow *flow)
{
	struct last_logins *logins = flow->owner;
	const struct directory_logins_note command = {
		.at_s = node_time_ms(flow->node) / 1000,
		.users = buf_slice(&logins->batch),
	};
	enum err err =
		directory_logins_note_encode(&command, flow_command(flow));

	return flow_propose(flow, 0, DIRECTORY_LOGINS_NOTE, err, FLOW_DONE);
}

static const struct flow_step steps[] = {
	{ "store their time", propose, THEN_END },
};

static const struct flow_table table = FLOW_TABLE("a batch of logins", steps);

static void drop_batch(struct flow *flow)
{
	buf_fini(&((struct last_logins *)flow->owner)->batch);
}

static void tick(struct timer *timer)
{
	struct last_logins *logins =
		container_of(timer, struct last_logins, timer);

	timer_set(io_loop_timers(logins->node->main), timer, PROPOSE_MS);
	if (flow_is_active(&logins->flow))
		return;
	lock(logins);
	logins->batch = logins->users;
	logins->users = (struct buf){ 0 };
	logins->count = 0;
	unlock(logins);
	if (logins->batch.len > 0 &&
	    !replica_is_leaderless(node_directory(logins->node)))
		flow_start(&logins->flow, &table, drop_batch);
	else
		drop_batch(&logins->flow);
}

struct last_logins *last_logins_new(struct node *node)
{
	struct last_logins *logins = mem_zalloc(1, sizeof(*logins));

	logins->node = node;
	MUST(pthread_mutex_init(&logins->lock, NULL) == 0);
	flow_init(&logins->flow, node, node->main, logins);
	timer_init(&logins->timer, tick);
	timer_set(io_loop_timers(node->main), &logins->timer, PROPOSE_MS);
	return logins;
}

void last_logins_stop(struct last_logins *logins)
{
	timer_stop(io_loop_timers(logins->node->main), &logins->timer);
}

bool last_logins_are_busy(const struct last_logins *logins)
{
	return flow_is_active(&logins->flow);
}

void last_logins_free(struct last_logins **loginsp)
{
	struct last_logins *logins = *loginsp;

	*loginsp = NULL;
	MUST(pthread_mutex_destroy(&logins->lock) == 0);
	buf_fini(&logins->users);
	mem_free(logins);
}
