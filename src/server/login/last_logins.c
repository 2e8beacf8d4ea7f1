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

#define PROPOSE_MS 1000

struct last_logins {
	struct node *node;
	struct timer timer;
	struct proposal proposal;
	bool busy;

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

static void answered(struct proposal *proposal)
{
	((struct last_logins *)proposal->owner)->busy = false;
}

static void propose(struct last_logins *logins, struct slice users)
{
	struct node *node = logins->node;
	const struct directory_logins_note command = {
		.at_s = node_time_ms(node) / 1000,
		.users = users,
	};

	proposal_fini(&logins->proposal);
	proposal_init(&logins->proposal, io_loop_executor(node->main), logins);
	if (directory_logins_note_encode(&command, &logins->proposal.body))
		return;
	logins->busy = true;
	logins->proposal.kind = DIRECTORY_LOGINS_NOTE;
	logins->proposal.version = DIRECTORY_COMMAND_VERSION;
	replica_propose(node_directory(node), &logins->proposal, answered);
}

static void tick(struct timer *timer)
{
	struct last_logins *logins =
		container_of(timer, struct last_logins, timer);
	struct buf users;

	timer_set(io_loop_timers(logins->node->main), timer, PROPOSE_MS);
	if (logins->busy)
		return;
	lock(logins);
	users = logins->users;
	logins->users = (struct buf){ 0 };
	logins->count = 0;
	unlock(logins);
	if (users.len > 0 &&
	    !replica_is_leaderless(node_directory(logins->node)))
		propose(logins, buf_slice(&users));
	buf_fini(&users);
}

struct last_logins *last_logins_new(struct node *node)
{
	struct last_logins *logins = mem_zalloc(1, sizeof(*logins));

	logins->node = node;
	MUST(pthread_mutex_init(&logins->lock, NULL) == 0);
	proposal_init(&logins->proposal, io_loop_executor(node->main), logins);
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
	return logins->busy;
}

void last_logins_free(struct last_logins **loginsp)
{
	struct last_logins *logins = *loginsp;

	*loginsp = NULL;
	MUST(pthread_mutex_destroy(&logins->lock) == 0);
	proposal_fini(&logins->proposal);
	buf_fini(&logins->users);
	mem_free(logins);
}
