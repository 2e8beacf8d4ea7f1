/*
 * Starts a node, and frees it after its stop (node_stop.c).
 *
 * node_start: lock -> loops and workers -> identity -> (links and groups, if it
 *     was ever initialised) -> certificates -> admin socket -> listeners ->
 *     services
 */
#include "io/usage.h"
#include "node/core/restart/removed.h"
#include "server/daemon/daemon.h"

#include <string.h>

#include "base/log.h"
#include "base/mem.h"
#include "io/disk.h"
#include "io/lock.h"
#include "node/clones/search.h"
#include "node/core/body_volume.h"
#include "node/core/cluster_clock.h"
#include "node/core/node_groups.h"
#include "node/core/node_peers.h"
#include "node/core/room.h"
#include "node/mesh/peers_loops.h"
#include "node/settings/bootstrap_settings.h"
#include "server/admin/admin.h"
#include "server/web/api/api.h"
#include "server/core/conn/capacity.h"
#include "server/daemon/bootstrap/bootstrap.h"
#include "server/daemon/daemon_impl.h"
#include "server/daemon/node_serve.h"
#include "server/daemon/upgrade_wait.h"
#include "server/mail/mailbox/channel/channel_seat.h"
#include "server/web/monitor/monitor.h"
#include "server/admin/runtime/reloader.h"
#include "server/core/settings/settings_watch.h"
#include "server/mail/sieve/sieve_service.h"
#include "store/bodies/segment_tree.h"

/* LMDB readers besides session loops and workers: appliers, other loops. */
#define OTHER_READERS 16

/* ---- start ---- */

static enum err take_lock(const char *data, int *lock_r, struct buf *why)
{
	struct disk *disk = io_disk();
	enum err err = disk->mkdir(disk, data);
	struct buf path = { 0 };

	if (err && err != ERR_EXISTS) {
		/* The disk has logged the system's reason; `err` lacks it. */
		buf_printf(why,
			   "%s: cannot create the data directory; create it "
			   "for the user that runs murderd, or set `data`",
			   data);
		return err;
	}
	buf_printf(&path, "%s/lock", data);
	err = io_lock_take(buf_cstr(&path), lock_r);
	if (err == ERR_LOCKED)
		buf_printf(why,
			   "%s: another murderd is using this data directory",
			   data);
	else if (err)
		buf_printf(why, "%s: %s", buf_cstr(&path), err_text(err));
	buf_fini(&path);
	return err;
}

enum err node_check_original(const struct settings *settings, struct buf *why)
{
	int lock = -1;
	enum err err = take_lock(settings->data, &lock, why);

	if (err)
		return err;
	err = search_original(settings, why);
	io_lock_release(lock);
	return err;
}

/* One core is left to the log loop and the storage threads. */
static unsigned default_loops(unsigned cores)
{
	return cores > 1 ? cores - 1 : 1;
}

static void make_threads(struct node *node, struct server *server)
{
	const struct settings *settings = node->settings;
	unsigned cores = (unsigned)io_usage_allowance().cpus;
	unsigned workers = settings->workers ? settings->workers : cores;
	unsigned loops = settings->session_loops ? settings->session_loops
						 : default_loops(cores);

	if (workers < 2)
		workers = 2;
	workers++; /* the one that bulk work leaves free (io/pool.h) */
	if (workers > IO_POOL_THREADS_MAX)
		workers = IO_POOL_THREADS_MAX;
	if (loops > SERVER_LOOPS_MAX)
		loops = SERVER_LOOPS_MAX;
	node->log = io_loop_new("log");
	io_loop_share(node->log, IO_SHARE_THREAD);
	if (settings->threads_poll)
		io_loop_allow_spin(node->log, SPIN_LONG);
	node->pool = io_pool_new("worker", workers);
	server->address_count = node_address_count(settings);
	server_init(server, node, loops);
	node->budget = (struct node_budget){
		.readers = loops + IO_POOL_THREADS_MAX + IO_POOL_ASIDE_MAX +
			   IO_POOL_RELIEF_THREADS + OTHER_READERS,
		.read_files = server->capacity->read_files,
		.upload_files = server->capacity->upload_files,
		.read_threads = workers,
	};
}

static void run_threads(struct node *node)
{
	io_loop_start(node->log);
	for (unsigned i = 0; i < node->server->loop_count; i++)
		io_loop_start(node->server->io_loops[i]);
	daemon_of(node)->running = true;
}

enum err daemon_open_links(struct node *node, struct buf *why)
{
	enum err err = node_peers_open(node, why);

	if (err)
		return err;
	peers_add_socket_loops(node->peers,
			       peers_socket_loops(node->server->loop_count));
	channel_seats_begin(node);
	daemon_serve_queries(node);
	return ERR_NONE;
}

static enum err open_groups(struct node *node, struct buf *why)
{
	enum err err;

	if (node->identity.removed) {
		buf_printf(why, "%s: this node was removed from its cluster; ",
			   node->settings->data);
		removed_advise(node, why);
		return ERR_CANNOT;
	}
	err = body_volume_check(node, why);
	if (!err)
		err = daemon_open_links(node, why);
	if (!err)
		err = node_groups_open(node, why);
	if (err)
		return err;
	node->serving = true;
	node->awaits_upgrade = upgrade_wait_is_needed(node);
	return ERR_NONE;
}

static void note_stored(void *arg, const char *name)
{
	static const char *const suffixes[] = { ".mdb", ".wal", ".seg" };
	const char *suffix = strrchr(name, '.');
	bool *found = arg;

	*found |= strcmp(name, SEGMENT_TREE_NAME) == 0;
	for (size_t i = 0; suffix && i < ARRAY_LEN(suffixes); i++)
		*found |= strcmp(suffixes[i], suffix) == 0;
}

/*
 * The file `node` is written first, so data without it means that it was lost.
 * The folders alone prove nothing: they may be mount points.
 */
static enum err check_unused(const struct node *node, struct buf *why)
{
	static const char *const folders[] = { "directory", "wal", "bodies" };
	const char *data = node->settings->data;
	bool found = false;

	for (size_t i = 0; i < ARRAY_LEN(folders); i++) {
		struct buf path = { 0 };

		buf_printf(&path, "%s/%s", data, folders[i]);
		/* `init` and `join` report a folder that is unusable. */
		(void)!io_disk()->list(io_disk(), buf_cstr(&path), note_stored,
				       &found);
		buf_fini(&path);
	}
	if (!found)
		return body_volume_check(node, why);
	buf_printf(
		why,
		"%s/node is missing, but the directory has a node's data. In a "
		"cluster, move the directory aside, `murderctl node remove` "
		"this node at another one, and join again. If it has the only "
		"copy of any mail, first export that with `murderctl salvage`",
		data);
	return ERR_CORRUPT;
}

/*
 * Nobody was let in and no loop runs, but what listens is closed by a turn of
 * its loop, and the log may be making a file.
 */
static void start_failed(struct node *node)
{
	node->start_failed = true; /* the loop may have signals, too */
	node_unlisten(node);
	if (node->server->admin)
		admin_stop(node->server->admin);
	if (node->server->monitor)
		(void)monitor_drain(node->server->monitor);
	if (node->server->api)
		(void)api_drain(node->server->api);
	node_groups_abandon(node);
	io_loop_stop(node->main); /* runs what closes, waits for nothing */
	io_loop_run(node->main);
	node_fini(node);
}

static void reload_monitor(void *arg, const struct node_event *event)
{
	const struct node *node = arg;
	struct buf why = { 0 };
	enum err err = monitor_reload(node->server->monitor, &why);

	if (err == ERR_DENIED)
		reload_explain_denied(&why);
	if (err)
		buf_printf(event->reload.problems,
			   "nginx.secret_file was not reloaded: %s\n",
			   buf_cstr(&why));
	buf_fini(&why);
}

/* The socket needs an inode. XFS also wants free blocks, which it leaves. */
static enum err open_admin(struct node *node, struct buf *why)
{
	unsigned tries = 0;
	enum err err;

	do {
		buf_clear(why);
		err = admin_open(node, why);
		tries++;
	} while (node_make_room(node, err));
	if (tries > 1)
		node_take_back_room(node);
	return err;
}

static void run_member(struct node *node)
{
	if (node->identity.copy_of[0] && bootstrap_is_set(node->settings))
		LOG_WARN("this copy has the setting bootstrap: give it its own "
			 "members and secret, or it will join the original "
			 "cluster if it loses its data directory");
	services_start(node);
	run_threads(node);
	node_peers_start(node);
	node_groups_start(node);
	if (!node->identity.ready)
		node_init_resume(node);
}

static void run_blank(struct node *node)
{
	run_threads(node);
	if (bootstrap_is_set(node->settings))
		daemon_of(node)->seeker = seeker_new(node);
	else
		LOG_INFO("not initialised: run `murderctl init`");
}

enum err node_start(struct node *node, const struct settings *settings,
		    struct io_loop *main_loop, struct buf *why)
{
	struct daemon *daemon;
	enum err err;
	int lock = -1;

	*node = (struct node){
		.settings = settings,
		.random = random_secure(),
		.hooks = &daemon_hooks,
		.main = main_loop,
	};
	err = take_lock(settings->data, &lock, why);
	if (err) {
		node->start_failed = true;
		return err;
	}
	daemon = mem_zalloc(1, sizeof(*daemon));
	daemon->lock = lock;
	make_threads(node, &daemon->server);
	daemon->server.settings_watch = settings_watch_new(node);
	node->clock = cluster_clock_new(node);
	node_protocols_open(node);
	daemon->server.reloader = reloader_new(node);
	node_subscribe(&node->events, NODE_EVENT_RELOADED, reload_monitor,
		       node);
	err = sieve_service_open(node, why);
	if (!err)
		err = identity_read(io_disk(), settings->data, &node->identity,
				    why);
	if (!err)
		err = open_groups(node, why);
	else if (err == ERR_NOTFOUND)
		err = check_unused(node, why);
	if (!err)
		err = node_tls_open(node, why);
	if (!err)
		err = open_admin(node, why);
	if (!err)
		err = monitor_open(node, why);
	if (!err)
		err = api_open(node, why);
	if (!err && node->serving && node->identity.ready)
		err = node->awaits_upgrade ? node_listen_nodes(node, why)
					   : node_listen(node, why);
	if (!err && !node->serving && bootstrap_is_set(settings))
		err = seeker_prepare(node, why);
	if (err) {
		start_failed(node);
		return err;
	}
	if (node->serving)
		run_member(node);
	else
		run_blank(node);
	return ERR_NONE;
}

/* ---- end ---- */

static void join_threads(struct node *node)
{
	if (!daemon_of(node)->running)
		return;
	for (unsigned i = 0; i < node->server->loop_count; i++) {
		io_loop_stop(node->server->io_loops[i]);
		io_loop_join(node->server->io_loops[i]);
	}
	io_loop_stop(node->log);
	io_loop_join(node->log);
}

void node_fini(struct node *node)
{
	struct daemon *daemon = daemon_of(node);
	struct server *server = &daemon->server;

	join_threads(node);
	node_unsubscribe_all(&node->events);
	if (server->admin)
		admin_close(&server->admin);
	if (server->monitor)
		monitor_free(&server->monitor);
	if (server->api)
		api_free(&server->api);
	seeker_free(&daemon->seeker);
	node_peers_free(node);
	node_unlisten_free(node);
	services_free(node);
	io_pool_free(&node->pool);
	node_groups_close(node);
	node_protocols_close(node);
	sieve_service_close(server);
	reloader_free(&server->reloader);
	server_fini(server);
	cluster_clock_free(&node->clock);
	io_loop_free(&node->log);
	io_tls_unref(&server->tls);
	io_tls_unref(&server->mupdate_tls);
	settings_watch_free(&server->settings_watch);
	sealer_fini(&node->sealer);
	identity_fini(&node->identity);
	io_lock_release(daemon->lock);
	mem_free(daemon->stop);
	mem_free(daemon);
}
