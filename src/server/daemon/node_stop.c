/*
 * Stops a node, from the main loop: listeners -> services -> BYE to every
 * connection -> links -> groups -> log -> the main loop ends.
 */
#include "base/log.h"
#include "base/mem.h"
#include "base/panic.h"
#include "io/notify.h"
#include "io/net/stream.h"
#include "node/control/retire.h"
#include "node/core/node_groups.h"
#include "node/core/node_peers.h"
#include "node/core/remotes.h"
#include "raft/replica/requests/proposer.h"
#include "server/admin/admin.h"
#include "server/web/api/api.h"
#include "server/core/conn/loop.h"
#include "server/daemon/bootstrap/bootstrap.h"
#include "server/daemon/daemon_impl.h"
#include "server/daemon/node_serve.h"
#include "server/mail/mailbox/mail_service.h"
#include "server/web/monitor/monitor.h"
#include "server/admin/runtime/reloader.h"

#define DRAIN_MS 20

struct node_stop {
	unsigned loops_left;
	atomic_bool gives_up;
	struct task give_up_task;
	unsigned links_waited_ms;
	struct task joins_task;
	bool links_are_cut; /* the log loop's */
	unsigned waited_ms; /* for copies of mailboxes */
	struct timer drain;
	struct timer log_watch;
	struct task task; /* back to the main loop */
	struct loop_stop {
		struct task task;
		struct server_loop *loop;
		struct node *node;
		bool told;
		bool late; /* no command is waited for any more */
		struct timer patience;
	} loops[SERVER_LOOPS_MAX];
};

/*
 * Who has not hung up by then, after his BYE, is cut: whoever reads has read
 * it. Only a command that is being carried out is worth a longer wait; when
 * that is over its client goes unanswered.
 */
#define STOP_HANGUP_MS 1000
#define STOP_ANSWER_MS 5000

static void drain_admin(struct timer *timer)
{
	struct node_stop *stop = container_of(timer, struct node_stop, drain);
	struct node *node = stop->loops[0].node;

	if (!admin_drain(node->server->admin) ||
	    __atomic_load_n(&node->server->uploads, __ATOMIC_SEQ_CST) > 0 ||
	    mail_service_is_busy(node->server) || services_are_busy(node) ||
	    reloader_is_busy(node->server->reloader) ||
	    seeker_is_busy(daemon_of(node)->seeker) ||
	    !api_drain(node->server->api) ||
	    !monitor_drain(node->server->monitor)) {
		timer_set(io_loop_timers(node->main), timer, DRAIN_MS);
		return;
	}
	timer_stop(io_loop_timers(node->main), &stop->log_watch);
	LOG_INFO("stopped");
	node->stopped = true;
	io_loop_stop(node->main);
}

/* `murderctl stop` has its answer; a little time to read it. */
static void groups_stopped_on_main(struct task *task)
{
	struct node_stop *stop = container_of(task, struct node_stop, task);

	timer_init(&stop->drain, drain_admin);
	timer_set(io_loop_timers(stop->loops[0].node->main), &stop->drain,
		  DRAIN_MS);
}

static void groups_stopped(struct node *node)
{
	task_post(io_loop_executor(node->main), &daemon_of(node)->stop->task,
		  groups_stopped_on_main);
}

static void links_are_cut(struct node *node)
{
	daemon_of(node)->stop->links_are_cut = true;
	if (node->serving)
		node_groups_stop(node, retire_wait, groups_stopped);
	else
		groups_stopped(node);
}

static void remotes_are_stopped(struct node *node)
{
	if (node->peers_started)
		node_peers_stop(node, links_are_cut);
	else
		links_are_cut(node);
}

/*
 * A copy that a reconciliation has hidden for a moment comes back by a command,
 * so the groups go on until then.
 */
static void await_copies(struct timer *timer)
{
	struct node_stop *stop = container_of(timer, struct node_stop, drain);
	struct node *node = stop->loops[0].node;

	if (node->server->hiding > 0 && stop->waited_ms < STOP_ANSWER_MS) {
		stop->waited_ms += DRAIN_MS;
		timer_set(io_loop_timers(node->main), timer, DRAIN_MS);
		return;
	}
	if (node->keeper)
		courier_stop(node->courier);
	if (node->remotes)
		remotes_stop(node->remotes, remotes_are_stopped);
	else
		remotes_are_stopped(node);
}

static void loop_is_empty(struct task *task)
{
	struct loop_stop *one = container_of(task, struct loop_stop, task);
	struct node_stop *stop = daemon_of(one->node)->stop;

	if (--stop->loops_left > 0)
		return;
	timer_init(&stop->drain, await_copies);
	await_copies(&stop->drain);
}

/* The last connection of a loop reports to the main loop. */
static void link_left(struct server_loop *loop)
{
	struct loop_stop *one = loop->stop;

	if (one->told || loop->link_count > 0)
		return;
	one->told = true;
	timer_stop(io_loop_timers(loop->io), &one->patience);
	task_post(io_loop_executor(loop->node->main), &one->task,
		  loop_is_empty);
}

/*
 * On the log loop. Whether a command took effect may be known only when its
 * group has a majority again, and until then its session stays: a node that
 * stops does not wait for that. Its client was cut off before.
 */
static void give_up(struct task *task)
{
	struct node_stop *stop =
		container_of(task, struct node_stop, give_up_task);
	struct node *node = stop->loops[0].node;

	for (unsigned i = 0; i < node->group_count; i++) {
		struct replica *replica = node_group(node, i)->replica;

		if (replica)
			proposer_end(replica_proposer(replica), ERR_CLOSED);
	}
	if (node->remotes)
		remotes_give_up(node->remotes);
	if (node->keeper) /* uploads may wait for links */
		courier_stop(node->courier);
}

static void cut_connections(struct timer *timer)
{
	struct loop_stop *one = container_of(timer, struct loop_stop, patience);

	LIST_FOREACH (&one->loop->links, it) {
		struct server_link *link =
			LIST_ENTRY(it, struct server_link, link);

		if (link->stream && (one->late || !link->is_busy(link)))
			io_stream_abort(link->stream, ERR_UNAVAILABLE);
	}
	if (one->late) {
		struct node_stop *stop = daemon_of(one->node)->stop;

		if (!atomic_exchange(&stop->gives_up, true))
			task_post(io_loop_executor(one->node->log),
				  &stop->give_up_task, give_up);
		return;
	}
	one->late = true;
	timer_set(io_loop_timers(one->loop->io), timer,
		  STOP_ANSWER_MS - STOP_HANGUP_MS);
}

static void stop_loop(struct task *task)
{
	struct loop_stop *one = container_of(task, struct loop_stop, task);
	struct server_loop *loop = one->loop;

	loop->stop = one;
	loop->link_left = link_left;
	timer_init(&one->patience, cut_connections);
	timer_set(io_loop_timers(loop->io), &one->patience, STOP_HANGUP_MS);
	LIST_FOREACH_SAFE (&loop->links, it) {
		struct server_link *link =
			LIST_ENTRY(it, struct server_link, link);

		link->shutdown(link);
	}
	link_left(loop);
}

/*
 * On the log loop. The links end only when each joining node has its answer,
 * which may wait for a command that has no majority.
 */
static void give_up_joins(struct task *task)
{
	struct node_stop *stop =
		container_of(task, struct node_stop, joins_task);
	struct node *node = stop->loops[0].node;

	if (!stop->links_are_cut && node_directory(node))
		proposer_end(replica_proposer(node_directory(node)),
			     ERR_CLOSED);
}

/*
 * Writes that wait for disk space would hold up the stop for ever. None of them
 * is acknowledged, so the node may end without them.
 */
static void watch_log(struct timer *timer)
{
	struct node_stop *stop =
		container_of(timer, struct node_stop, log_watch);
	struct node *node = stop->loops[0].node;

	if (node->wal && wal_is_starved(node->wal) &&
	    (stop->loops_left == 0 || atomic_load(&stop->gives_up))) {
		LOG_INFO("stopped; the disk is full, so the next start will "
			 "replay the log");
		exit_at_once();
	}
	if (stop->loops_left == 0 && node->serving &&
	    node->server->hiding == 0 &&
	    (stop->links_waited_ms += STOP_HANGUP_MS) == STOP_ANSWER_MS)
		task_post(io_loop_executor(node->log), &stop->joins_task,
			  give_up_joins);
	timer_set(io_loop_timers(node->main), timer, STOP_HANGUP_MS);
}

void daemon_stop(struct node *node)
{
	struct node_stop *stop;

	if (node->init || daemon_join_holds_stop(node) || node->recover) {
		node->stop_asked = true;
		return;
	}
	if (node->stopping || node->start_failed)
		return;
	LOG_INFO("stopping");
	io_notify(IO_NOTIFY_STOPPING);
	node->stopping = true;
	stop = mem_zalloc(1, sizeof(*stop));
	daemon_of(node)->stop = stop;
	stop->loops_left = node->server->loop_count;
	timer_init(&stop->log_watch, watch_log);
	timer_set(io_loop_timers(node->main), &stop->log_watch, STOP_HANGUP_MS);
	node_unlisten(node);
	admin_stop(node->server->admin);
	seeker_stop(daemon_of(node)->seeker);
	mail_service_stop(node->server);
	services_stop(node);
	for (unsigned i = 0; i < node->server->loop_count; i++) {
		struct loop_stop *one = &stop->loops[i];

		one->node = node;
		one->loop = node->server->loops[i];
		task_post(node->server->loops[i]->executor, &one->task,
			  stop_loop);
	}
}
