/*
 * The budget of file descriptors (capacity.h).
 *
 * Every use of descriptors that clients can cause has a bound of its own: the
 * reserve is the sum of those bounds. If it is too small all the same, storage
 * waits for a descriptor (io/disk.h) and listeners pause; nothing fails for
 * good.
 */
#include "server/core/conn/capacity.h"

#include <inttypes.h>

#include "base/log.h"
#include "base/mem.h"
#include "base/timer_repeat.h"
#include "cluster/directory/migration/backends.h"
#include "io/process.h"
#include "io/usage.h"
#include "node/bodies/courier_spread.h"
#include "node/core/node_read.h"
#include "node/mesh/peers_distance.h"
#include "node/mesh/peers_loops.h"
#include "server/core/conn/server.h"

#define UPDATE_MS 1000

/* Descriptors. */
#define FILES_FIXED 24      /* stdio, the lock, the body index and segments */
#define FILES_LOG 24        /* log segments in use, and their readers */
#define FILES_ADMIN 24      /* murderctl, and its links to other servers */
#define FILES_PER_LOOP 6    /* epoll, wake-ups, signals */
#define FILES_PER_WORKER 4  /* a file, its directory, and a sandbox */
#define FILES_PER_GROUP 6   /* LMDB's three, `committed`, crash counts */
#define FILES_PER_ADDRESS 2 /* of a listener: IPv4 and IPv6 */
#define FILES_IN_TRANSIT 48 /* clients being admitted, refused or evicted */

#define OTHER_LOOPS 3  /* main, log and bulk */
#define SPARE_GROUPS 4 /* that may come before the next update */

#define READ_FILES_MAX 256
#define UPLOAD_FILES_MAX 1024
#define LMTP_RESERVE_MAX 256
#define MONITOR_FILES_MIN 16
#define MONITOR_FILES_MAX 2048

/* With a limit that is too low for the reserve, the node still serves a few. */
#define CLIENT_FILES_MIN 32

/* A `part`th of `files`, from 1 to `max`. */
static unsigned share(uint64_t files, unsigned part, unsigned max)
{
	if (files / part > max)
		return max;
	return files < part ? 1 : (unsigned)(files / part);
}

/* Each of the HTTP services on the main loop has its own descriptors. */
static unsigned http_files(const struct capacity *capacity,
			   const struct settings_listen *listen)
{
	if (listen->count == 0)
		return 0;
	return capacity->monitor_files + FILES_PER_ADDRESS * listen->count;
}

static uint64_t reserve(const struct capacity *capacity, uint64_t limit)
{
	const struct node *node = capacity->node;
	const struct settings *settings = node->settings;
	unsigned addresses = node->server->address_count;
	unsigned loops = node->server->loop_count;
	unsigned other_loops = OTHER_LOOPS + peers_socket_loops(loops);
	unsigned workers = settings->workers ? settings->workers : loops;
	unsigned groups = atomic_load(&node->group_count) + SPARE_GROUPS;
	unsigned files = FILES_FIXED + FILES_LOG + FILES_ADMIN +
			 FILES_PER_LOOP * (loops + other_loops) +
			 FILES_PER_WORKER * workers + FILES_PER_GROUP * groups +
			 FILES_PER_ADDRESS * addresses + capacity->read_files +
			 capacity->upload_files + FILES_IN_TRANSIT;

	if (settings->cluster.count > 0)
		files += PEERS_STRANGERS_MAX + PEERS_JOINS_MAX +
			 share(limit, 32, 2 * PEERS_MAX);
	return files + http_files(capacity, &settings->monitor) +
	       http_files(capacity, &settings->api) +
	       http_files(capacity, &settings->apis);
}

/* A client of a foreign backend has a second connection, to that backend. */
static unsigned files_per_client(const struct node *node)
{
	struct store_txn *txn;
	bool has_backends;

	if (!node_read_begin(node, 0, &txn))
		return 1;
	has_backends = directory_has_backends(txn);
	store_end(&txn);
	return has_backends ? 2 : 1;
}

static struct admission_limits budget(const struct capacity *capacity,
				      uint64_t limit, unsigned per_client)
{
	const struct settings_limits *wanted =
		&capacity->node->settings->limits;
	uint64_t reserved = reserve(capacity, limit);
	uint64_t files = limit > reserved + CLIENT_FILES_MIN ? limit - reserved
							     : CLIENT_FILES_MIN;
	unsigned lmtp;

	files /= per_client;
	lmtp = share(files, 16, LMTP_RESERVE_MAX);
	return (struct admission_limits){
		.connections = share(files - lmtp, 1, wanted->connections),
		.lmtp = lmtp,
		.per_address = wanted->connections_per_address,
		.per_user = wanted->connections_per_user,
	};
}

/* The rest of the memory is left to copies under way, storage and the cache. */
static void update_memory(struct capacity *capacity)
{
	uint64_t bytes = capacity->node->settings->limits.memory;

	if (capacity->default_memory == 0)
		capacity->default_memory =
			io_usage_allowance().memory_bytes / 3;
	if (bytes == 0)
		bytes = capacity->default_memory;
	memory_shares_set_budget(capacity->memory, bytes ? bytes : UINT64_MAX);
}

static void update_windows(struct capacity *capacity)
{
	const struct node *node = capacity->node;
	size_t spare = memory_shares_spare(capacity->memory);

	if (!node->serving)
		return;
	peers_set_window_budget(node->peers, spare);
	if (node->courier)
		spread_set_budget(node->courier, spare);
}

static void update(struct timer *timer)
{
	struct capacity *capacity = container_of(timer, struct capacity, timer);
	unsigned wanted = capacity->node->settings->limits.connections;
	uint64_t limit = io_process_files();
	struct admission_limits limits =
		budget(capacity, limit, files_per_client(capacity->node));

	update_memory(capacity);
	update_windows(capacity);
	pool_watch_sample(&capacity->pools);
	admission_set_limits(capacity->connections, &limits);
	atomic_store(&capacity->gate.max,
		     limits.connections + limits.lmtp + FILES_IN_TRANSIT);
	/* Each new replica takes a few descriptors: that is not worth a line.
	 */
	if (limits.connections < wanted &&
	    (limits.connections > capacity->allowed + capacity->allowed / 8 ||
	     limits.connections < capacity->allowed - capacity->allowed / 8)) {
		LOG_INFO("the limit of %" PRIu64 " open files allows %u client "
			 "connections (limits.connections is %u); for more, "
			 "raise it with LimitNOFILE or ulimit -Hn",
			 limit, limits.connections, wanted);
		capacity->allowed = limits.connections;
	}
	timer_repeat(io_loop_timers(capacity->node->main), timer, UPDATE_MS);
}

struct capacity *capacity_new(const struct node *node)
{
	const struct settings_limits *wanted = &node->settings->limits;
	struct capacity *capacity = mem_zalloc(1, sizeof(*capacity));
	uint64_t limit = io_process_files();
	struct admission_limits limits;

	capacity->node = node;
	capacity->read_files = share(limit, 32, READ_FILES_MAX);
	capacity->upload_files = share(limit, 64, UPLOAD_FILES_MAX);
	capacity->monitor_files =
		MONITOR_FILES_MIN +
		share(limit, 16, MONITOR_FILES_MAX - MONITOR_FILES_MIN);
	limits = budget(capacity, limit, 1);
	capacity->connections = admission_new(&limits);
	capacity->uploads =
		upload_shares_new(wanted->uploads, wanted->uploads_per_user);
	capacity->memory = memory_shares_new(UINT64_MAX);
	pool_watch_init(&capacity->pools);
	timer_init(&capacity->timer, update);
	return capacity;
}

struct capacity *capacity_of(const struct node *node)
{
	return node->server->capacity;
}

void capacity_start(struct capacity *capacity)
{
	update(&capacity->timer);
}

void capacity_reload(struct capacity *capacity)
{
	const struct settings_limits *wanted =
		&capacity->node->settings->limits;

	capacity->default_memory = 0;
	upload_shares_set_limits(capacity->uploads, wanted->uploads,
				 wanted->uploads_per_user);
	if (timer_is_set(&capacity->timer))
		update(&capacity->timer);
}

void capacity_stop(struct capacity *capacity)
{
	timer_stop(io_loop_timers(capacity->node->main), &capacity->timer);
}

void capacity_free(struct capacity **capacityp)
{
	struct capacity *capacity = *capacityp;

	*capacityp = NULL;
	admission_free(&capacity->connections);
	upload_shares_free(&capacity->uploads);
	memory_shares_free(&capacity->memory);
	mem_free(capacity);
}
