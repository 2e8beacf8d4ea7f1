/*
 * A job that keeps the LDAP groups of users with open sessions up to date. It
 * closes the sessions of a user whose groups stay unknown, as a group may deny
 * rights. A round is on one loop at a time:
 *
 *   COLLECT  on each session loop: the users whose groups are due
 *   READ     on the first: ask LDAP about each, and store what has changed
 *   SETTLE   on each: note the result in all sessions of those users
 */
#include "base/slice_set.h"
#include "cluster/directory/accounts/people.h"
#include "node/flow/job.h"
#include "server/core/conn/dialog.h"
#include "server/accounts/login/login_groups.h"

#define PAUSE_MIN_MS 1000
#define ROUNDS_PER_REFRESH 20 /* at most, in one ldap.group_refresh */
#define LANES (EXTERNAL_LDAP_CONNECTIONS / 2) /* logins need the others */

struct lane {
	struct round *round;
	struct slice user;
	struct login_groups groups;
};

struct round {
	struct job job;
	struct task task;
	unsigned loop;         /* on which it is */
	uint64_t stale_max_ms; /* 0: no limit */
	struct slice_set due;
	struct buf users;    /* the same as a list (people.h) */
	struct slice unread; /* the rest of that list */
	struct slice_set failed;
	struct slice_set gone;
	struct lane lanes[LANES];
	unsigned reading;
};

static struct server_loop *loop_of(const struct round *round)
{
	return round->job.node->server->loops[round->loop];
}

/* Runs `again` on the next loop. False: this was the last. */
static bool visit_next_loop(struct round *round, task_run *again)
{
	if (++round->loop == round->job.node->server->loop_count) {
		round->loop = 0;
		return false;
	}
	task_post(loop_of(round)->executor, &round->task, again);
	return true;
}

static bool reads_mail(const struct client *client)
{
	return client->user_id && !client->needs_grant && !client->needs_proxy;
}

/* ---- SETTLE ---- */

static void round_end(struct task *task)
{
	struct round *round = container_of(task, struct round, task);

	slice_set_fini(&round->due);
	slice_set_fini(&round->failed);
	slice_set_fini(&round->gone);
	buf_fini(&round->users);
	flow_resume(&round->job.flow, ERR_NONE);
}

static void settle_link(const struct round *round, struct server_link *link)
{
	uint64_t max_ms = round->stale_max_ms;
	uint64_t began_ms = round->job.began_ms;
	struct client *client = &link->client;
	struct slice user = buf_slice(&client->user);
	const char *why = NULL;

	if (!reads_mail(client) || client->groups_read_ms > began_ms ||
	    !slice_set_has(&round->due, user))
		return;
	client->groups_tried_ms = began_ms;
	if (slice_set_has(&round->gone, user))
		why = "the user is no longer in LDAP";
	else if (!slice_set_has(&round->failed, user))
		client->groups_read_ms = began_ms;
	else if (max_ms != 0 && began_ms - client->groups_read_ms >= max_ms)
		why = "the user's LDAP groups cannot be read";
	if (why)
		dialog_end(container_of(link, struct dialog, head), why);
}

static void settle(struct task *task)
{
	struct round *round = container_of(task, struct round, task);

	if (round->users.len > 0 && !round->job.node->stopping) {
		LIST_FOREACH_SAFE (&loop_of(round)->links, it)
			settle_link(round,
				    LIST_ENTRY(it, struct server_link, link));
		if (visit_next_loop(round, settle))
			return;
	}
	task_post(io_loop_executor(round->job.node->main), task, round_end);
}

/* ---- READ ---- */

static void was_read(void *owner);

static void read_next(struct lane *lane)
{
	struct round *round = lane->round;

	if (!round->job.node->stopping &&
	    people_list_next(&round->unread, &lane->user)) {
		lane->groups = (struct login_groups){ .for_sessions = true };
		login_groups_read(&lane->groups, loop_of(round), lane->user,
				  was_read, lane);
	} else if (--round->reading == 0) {
		task_post(loop_of(round)->executor, &round->task, settle);
	}
}

static void was_read(void *owner)
{
	struct lane *lane = owner;

	if (lane->groups.is_gone)
		(void)slice_set_add(&lane->round->gone, lane->user);
	else if (lane->groups.stale)
		(void)slice_set_add(&lane->round->failed, lane->user);
	login_groups_fini(&lane->groups);
	read_next(lane);
}

static void read_all(struct task *task)
{
	struct round *round = container_of(task, struct round, task);

	round->unread = buf_slice(&round->users);
	round->reading = LANES;
	for (unsigned i = 0; i < LANES; i++) {
		round->lanes[i].round = round;
		read_next(&round->lanes[i]);
	}
}

/* ---- COLLECT ---- */

static void collect(struct task *task)
{
	struct round *round = container_of(task, struct round, task);
	uint64_t refresh_ms = round->job.node->settings->ldap.group_refresh_ms;

	LIST_FOREACH (&loop_of(round)->links, it) {
		const struct client *client =
			&LIST_ENTRY(it, struct server_link, link)->client;

		if (reads_mail(client) &&
		    client->groups_tried_ms + refresh_ms <=
			    round->job.began_ms &&
		    slice_set_add(&round->due, buf_slice(&client->user)))
			people_list_add(&round->users,
					buf_slice(&client->user));
	}
	if (!visit_next_loop(round, collect))
		task_post(loop_of(round)->executor, task, read_all);
}

/* ---- the job ---- */

static struct flow_next begin_round(struct flow *flow)
{
	const struct settings *settings = flow->node->settings;
	uint64_t pause_ms =
		settings->ldap.group_refresh_ms / ROUNDS_PER_REFRESH;
	struct round *round = flow->owner;

	job_run_within(&round->job,
		       pause_ms > PAUSE_MIN_MS ? pause_ms : PAUSE_MIN_MS);
	round->loop = 0;
	round->stale_max_ms = settings->ldap.group_stale_max_ms;
	task_post(loop_of(round)->executor, &round->task, collect);
	return flow_wait(FLOW_DONE);
}

static const struct flow_step steps[] = {
	{ "visit the sessions", begin_round, THEN_END, WAITS_LONG },
};

static const struct flow_table table = FLOW_TABLE("LDAP groups", steps);

static bool has_groups(struct job *job)
{
	return login_settings_have_groups(job->node->settings);
}

const struct job_type group_watch_job = {
	.name = "session-groups",
	JOB_STATE(struct round),
	.table = &table,
	.is_wanted = has_groups,
	.wakes = JOB_ON(RELOADED) | JOB_ON(SETTINGS_CHANGED),
};
