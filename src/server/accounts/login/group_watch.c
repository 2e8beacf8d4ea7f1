/*
 * The rounds of group_watch.h. A round is on one loop at a time:
 *
 *   COLLECT  on each session loop: the users whose groups are due
 *   READ     on the first: ask LDAP about each, and store what has changed
 *   SETTLE   on each: note the result in all sessions of those users
 */
#include "server/accounts/login/group_watch.h"

#include "base/fault.h"
#include "base/mem.h"
#include "base/slice_set.h"
#include "base/timer_repeat.h"
#include "cluster/directory/accounts/people.h"
#include "node/core/node.h"
#include "server/core/conn/dialog.h"
#include "server/accounts/login/login_groups.h"

#define TICK_MS 1000
#define ROUNDS_PER_REFRESH 20 /* at most, in one ldap.group_refresh */
#define LANES (EXTERNAL_LDAP_CONNECTIONS / 2) /* logins need the others */

struct group_watch {
	struct node *node;
	struct timer timer;
	uint64_t began_ms; /* of the last round */
	bool busy;
	atomic_bool stopped;
};

struct lane {
	struct round *round;
	struct slice user;
	struct login_groups groups;
};

struct round {
	struct group_watch *watch;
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
	return round->watch->node->server->loops[round->loop];
}

/* Runs `again` on the next loop. False: this was the last. */
static bool visit_next_loop(struct round *round, task_run *again)
{
	if (++round->loop == round->watch->node->server->loop_count) {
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

	round->watch->busy = false;
	slice_set_fini(&round->due);
	slice_set_fini(&round->failed);
	slice_set_fini(&round->gone);
	buf_fini(&round->users);
	mem_free(round);
}

static void settle_link(const struct round *round, struct server_link *link)
{
	uint64_t max_ms = round->stale_max_ms;
	uint64_t began_ms = round->watch->began_ms;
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

	if (round->users.len > 0 && !atomic_load(&round->watch->stopped)) {
		LIST_FOREACH_SAFE (&loop_of(round)->links, it)
			settle_link(round,
				    LIST_ENTRY(it, struct server_link, link));
		if (visit_next_loop(round, settle))
			return;
	}
	task_post(io_loop_executor(round->watch->node->main), task, round_end);
}

/* ---- READ ---- */

static void was_read(void *owner);

static void read_next(struct lane *lane)
{
	struct round *round = lane->round;

	if (!atomic_load(&round->watch->stopped) &&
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
	uint64_t refresh_ms =
		round->watch->node->settings->ldap.group_refresh_ms;

	LIST_FOREACH (&loop_of(round)->links, it) {
		const struct client *client =
			&LIST_ENTRY(it, struct server_link, link)->client;

		if (reads_mail(client) &&
		    client->groups_tried_ms + refresh_ms <=
			    round->watch->began_ms &&
		    slice_set_add(&round->due, buf_slice(&client->user)))
			people_list_add(&round->users,
					buf_slice(&client->user));
	}
	if (!visit_next_loop(round, collect))
		task_post(loop_of(round)->executor, task, read_all);
}

/* ---- the service ---- */

static void tick(struct timer *timer)
{
	struct group_watch *watch =
		container_of(timer, struct group_watch, timer);
	const struct settings *settings = watch->node->settings;
	uint64_t now_ms = clock_mono_ms(io_loop_clock(watch->node->main));
	struct round *round;

	timer_repeat(io_loop_timers(watch->node->main), timer, TICK_MS);
	if (watch->busy || !login_settings_have_groups(settings) ||
	    now_ms - watch->began_ms <
		    settings->ldap.group_refresh_ms / ROUNDS_PER_REFRESH)
		return;
	watch->busy = true;
	watch->began_ms = now_ms;
	round = mem_zalloc(1, sizeof(*round));
	round->watch = watch;
	round->stale_max_ms = settings->ldap.group_stale_max_ms;
	task_post(loop_of(round)->executor, &round->task, collect);
}

struct group_watch *group_watch_new(struct node *node)
{
	struct group_watch *watch = mem_zalloc(1, sizeof(*watch));

	watch->node = node;
	timer_init(&watch->timer, tick);
	timer_set(io_loop_timers(node->main), &watch->timer, TICK_MS);
	return watch;
}

void group_watch_stop(struct group_watch *watch)
{
	atomic_store(&watch->stopped, true);
	timer_stop(io_loop_timers(watch->node->main), &watch->timer);
}

bool group_watch_is_busy(const struct group_watch *watch)
{
	return watch->busy;
}

void group_watch_free(struct group_watch **watchp)
{
	mem_free(*watchp);
	*watchp = NULL;
}
