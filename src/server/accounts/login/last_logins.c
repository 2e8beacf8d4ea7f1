/*
 * Session loops add names to a list, and a job proposes it.
 */
#include "server/accounts/login/last_logins.h"

#include "base/pack.h"
#include "base/panic.h"
#include "base/slice_set.h"
#include "base/threads/mutex.h"
#include "cluster/directory/accounts/profile.h"
#include "cluster/directory/accounts/people.h"
#include "node/core/cluster_clock.h"
#include "node/core/node_read.h"
#include "node/flow/job.h"
#include "server/accounts/login/login.h"
#include "server/core/conn/server.h"

#define USES_MAX 1000 /* of application passwords in one batch */

struct last_logins {
	struct job job;
	struct buf batch; /* the names that the flow stores */
	struct buf batch_uses;
	struct unpack unsent; /* of those */

	pthread_mutex_t lock;
	struct buf users; /* a list of people.h; names may repeat */
	unsigned count;
	struct buf uses;       /* commands, each with its length */
	struct slice_set used; /* the hashes of their passwords */
};

void last_logins_note(struct last_logins *logins, struct store_txn *txn,
		      struct slice user, uint64_t now_ms)
{
	struct directory_history history;
	struct directory_user row;

	if (!directory_user_find(txn, user, &row))
		return;
	directory_history_get(txn, row.id, &history);
	if (now_ms / 1000 < history.login_s + LAST_LOGIN_STEP_S)
		return;
	mutex_lock(&logins->lock);
	if (logins->count < PEOPLE_LIST_MAX) {
		people_list_add(&logins->users, user);
		logins->count++;
	}
	mutex_unlock(&logins->lock);
	job_wake(&logins->job);
}

void last_logins_note_use(struct last_logins *logins,
			  const struct login_user *user)
{
	const struct directory_profile_edit edit = {
		.owner = { user->name, user->id },
		.action = PROFILE_NOTE_USE,
		.id = user->credential,
		.used_s = node_time_ms(logins->job.node) / 1000,
	};
	struct buf command = { 0 };
	struct credential row;
	struct store_txn *txn;
	bool is_due;

	if (!node_read_begin(logins->job.node, 0, &txn))
		return;
	is_due = credential_find(txn, user->id, edit.id, &row) &&
		 !credential_is_session(&row) &&
		 edit.used_s >= row.used_s + LAST_LOGIN_STEP_S;
	store_end(&txn);
	if (is_due && !directory_profile_edit_encode(&edit, &command)) {
		mutex_lock(&logins->lock);
		if (slice_set_count(&logins->used) < USES_MAX &&
		    slice_set_add(&logins->used, sha256_slice(&row.hash)))
			pack_bytes(&logins->uses, buf_slice(&command));
		mutex_unlock(&logins->lock);
		job_wake(&logins->job);
	}
	buf_fini(&command);
}

enum {
	LOGINS,
	USES
};

static struct flow_next propose(struct flow *flow)
{
	struct last_logins *logins = flow->owner;
	const struct directory_logins_note command = {
		.at_s = node_time_ms(flow->node) / 1000,
		.users = buf_slice(&logins->batch),
	};
	enum err err =
		directory_logins_note_encode(&command, flow_command(flow));

	if (replica_is_leaderless(node_directory(flow->node)))
		return flow_end(flow, ERR_END);
	if (command.users.len == 0)
		return flow_go(flow, USES);
	return flow_propose(flow, 0, DIRECTORY_LOGINS_NOTE, err, USES);
}

static struct flow_next propose_use(struct flow *flow)
{
	struct last_logins *logins = flow->owner;
	bool was_removed = flow->err == ERR_NOTFOUND ||
			   flow->err == ERR_NONEXISTENT_PARENT;

	if (flow->err && !was_removed)
		return flow_end(flow, flow->err);
	if (logins->unsent.rest.len == 0 || logins->job.is_stopped)
		return flow_end(flow, ERR_NONE);
	buf_add_slice(flow_command(flow),
		      unpack_bytes(&logins->unsent, COMMAND_MAX));
	return flow_propose(flow, 0, DIRECTORY_PROFILE_EDIT, ERR_NONE, USES);
}

static const struct flow_step steps[] = {
	[LOGINS] = { "store their time", propose, THEN(USES) },
	[USES] = { "store a password's last use", propose_use, THEN(USES),
		   TAKES_ERRORS },
};

static const struct flow_table table = FLOW_TABLE("a batch of logins", steps);

static void take_batch(struct job *job)
{
	struct last_logins *logins = job->state;

	mutex_lock(&logins->lock);
	logins->batch = logins->users;
	logins->users = (struct buf){ 0 };
	logins->count = 0;
	logins->batch_uses = logins->uses;
	logins->uses = (struct buf){ 0 };
	slice_set_fini(&logins->used);
	mutex_unlock(&logins->lock);
	logins->unsent = unpack_of(buf_slice(&logins->batch_uses));
}

static void drop_batch(struct job *job)
{
	struct last_logins *logins = job->state;

	buf_fini(&logins->batch);
	buf_fini(&logins->batch_uses);
}

static void init(struct job *job)
{
	struct last_logins *logins = job->state;

	/* tidy: allow mutex_init: held only to copy a name */
	mutex_init(&logins->lock);
	job->node->server->last_logins = logins;
}

static void fini(struct job *job)
{
	struct last_logins *logins = job->state;

	mutex_fini(&logins->lock);
	buf_fini(&logins->users);
	buf_fini(&logins->uses);
	slice_set_fini(&logins->used);
}

const struct job_type last_logins_job = {
	.name = "last-logins",
	JOB_STATE(struct last_logins),
	.table = &table,
	.gather_ms = 1000,
	.init = init,
	.begin = take_batch,
	.end = drop_batch,
	.fini = fini,
};
