/*
 * One of three nodes that have nothing but logs: for bench/nodes.
 *
 *     log_node FOLDER                       makes the keys of all three
 *     log_node FOLDER NODE PORT GROUPS      is one of them until it is killed
 *     log_node FOLDER NODE PORT GROUPS RATE SECONDS
 *
 * Each is a process with the threads, the directory and the TLS links of a
 * murderd, and a replica of each group; there are no sessions, no directory and
 * no bodies. Node N listens on 127.0.0.N. It prints
 *
 *     led GROUP TERM      this node leads the group, or does no more
 *     lost GROUP TERM
 *     frames COUNT        that have come in the last second
 *
 * With a RATE whoever leads group 1 first is offered so many commands of
 * COMMAND_OCTETS a second, from another loop, those of a millisecond together
 * and however late the answers come. Then it prints a line of JSON and ends.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/feature/feature.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/pack.h"
#include "base/panic.h"
#include "io/disk.h"
#include "io/net/listener.h"
#include "io/loop.h"
#include "io/pool.h"
#include "io/thread.h"
#include "raft/replica/pace.h"
#include "raft/replica/replica.h"
#include "raft/replica/replica_quiet.h"
#include "raft/replica/turns.h"
#include "raft/wal/wal.h"
#include "node/mesh/peers.h"

#define NODES 3
#define GROUPS_MAX 1024
#define COMMAND_OCTETS 200
#define ROWS 100000 /* are written over again and again */
#define SAMPLES_MAX (16u * 1024 * 1024)
#define SETTLE_MS 1000 /* from the first leader to the first command */
#define TICK_MS 1
#define FRAMES_MS 1000

#define RAFT_ID(node) ((uint64_t)(node) << 32 | 1)

static const char *const names[NODES + 1] = { "", "n1", "n2", "n3" };

static const struct replica_voter voters[NODES] = {
	{ RAFT_ID(1), "n1" },
	{ RAFT_ID(2), "n2" },
	{ RAFT_ID(3), "n3" },
};

struct group {
	uint32_t number; /* from 1 */
	struct replica_fsm fsm;
	struct io_thread *applier;
	struct replica *replica;
};

struct command_sent {
	struct proposal proposal;
	uint64_t at_us;
	struct command_sent *next; /* of those at rest */
};

static struct {
	const char *folder; /* of all three */
	uint32_t number;    /* from 1 */
	uint16_t port;
	struct io_loop *log;
	struct io_thread *writer;
	struct io_pool *pool;
	struct replica_turns turns;
	struct replica_pace pace;
	struct heartbeats heartbeats;
	struct wal *wal;
	struct peers *peers;
	struct io_listener *listener;
	struct group groups[GROUPS_MAX];
	unsigned group_count;
	struct task task;
	struct timer timer;
	uint64_t frames;
} node;

/* On the loop of the clients. */
static struct {
	struct io_loop *loop;
	bool wanted; /* the log loop's */
	struct task task;
	struct timer timer;
	uint64_t rate;
	uint64_t seconds;
	uint64_t began_us;
	uint64_t offered;
	uint64_t failed;
	uint32_t *late_us;
	size_t answered;
	struct command_sent *idle;
} load;

static uint64_t now_us(void)
{
	struct timespec now;

	MUST(clock_gettime(CLOCK_MONOTONIC, &now) == 0);
	return (uint64_t)now.tv_sec * 1000000 + (uint64_t)now.tv_nsec / 1000;
}

/* ---- the machine: a row a command, in order, as messages have them ---- */

static const char *const tables[] = { "rows" };

static void fsm_apply(struct replica_fsm *fsm, struct store_txn *txn,
		      const struct command *command,
		      const struct command_at *at,
		      struct command_result *result_r)
{
	struct unpack in = unpack_of(command->body);
	struct store_key key;

	(void)fsm;
	(void)at;
	(void)result_r;
	store_key_init(&key);
	store_key_u64(&key, unpack_u64(&in));
	store_put(txn, REPLICA_TABLE_COUNT, store_key_slice(&key), 1, in.rest);
}

static bool fsm_frees_space(uint16_t kind)
{
	(void)kind;
	return false;
}

/* ---- the load ---- */

static int compare(const void *a, const void *b)
{
	const uint32_t *x = a;
	const uint32_t *y = b;

	return (*x > *y) - (*x < *y);
}

/* The process ends as it stands: its log would survive that. */
static void load_end(void)
{
	const uint32_t *late = load.late_us;
	size_t n = load.answered;

	MUST(n > 0);
	qsort(load.late_us, n, sizeof(*load.late_us), compare);
	printf("{\"offered_per_s\":%.0f,\"answered_per_s\":%.0f,"
	       "\"failed\":%llu,\"p50_us\":%u,\"p99_us\":%u,\"max_us\":%u}\n",
	       (double)load.offered / (double)load.seconds,
	       (double)n / (double)load.seconds,
	       (unsigned long long)load.failed, late[n / 2], late[n * 99 / 100],
	       late[n - 1]);
	exit(EXIT_SUCCESS);
}

static void command_done(struct proposal *proposal)
{
	struct command_sent *sent = proposal->owner;

	if (proposal->err)
		load.failed++;
	else if (load.answered < SAMPLES_MAX)
		load.late_us[load.answered++] =
			(uint32_t)(now_us() - sent->at_us);
	proposal_fini(proposal);
	sent->next = load.idle;
	load.idle = sent;
}

static void command_offer(void)
{
	static const uint8_t filling[COMMAND_OCTETS - 8];
	struct command_sent *sent = load.idle;
	struct proposal *proposal;

	if (sent)
		load.idle = sent->next;
	else
		sent = mem_zalloc(1, sizeof(*sent));
	proposal = &sent->proposal;
	proposal_init(proposal, io_loop_executor(load.loop), sent);
	proposal->kind = COMMAND_FSM_FIRST;
	pack_u64(&proposal->body, load.offered++ % ROWS);
	buf_add(&proposal->body, filling, sizeof(filling));
	sent->at_us = now_us();
	replica_propose(node.groups[0].replica, proposal, command_done);
}

static void load_tick(struct timer *timer)
{
	uint64_t since_us = now_us() - load.began_us;

	if (since_us >= load.seconds * 1000000)
		load_end();
	while (load.offered < since_us * load.rate / 1000000)
		command_offer();
	timer_set(io_loop_timers(load.loop), timer, TICK_MS);
}

static void load_first_tick(struct timer *timer)
{
	load.began_us = now_us();
	timer_init(timer, load_tick);
	load_tick(timer);
}

static void load_begin(struct task *task)
{
	(void)task;
	timer_init(&load.timer, load_first_tick);
	timer_set(io_loop_timers(load.loop), &load.timer, SETTLE_MS);
}

/* ---- what replicas and links tell ---- */

static void hook_led(void *arg, struct replica *replica, bool leader)
{
	const struct group *group = arg;
	struct replica_status status;

	replica_get_status(replica, &status);
	printf("%s %u %llu\n", leader ? "led" : "lost", group->number,
	       (unsigned long long)status.term);
	if (!leader || group->number != 1 || load.rate == 0 || load.wanted)
		return;
	load.wanted = true;
	task_post(io_loop_executor(load.loop), &load.task, load_begin);
}

static void hook_raise(void *arg, struct replica *replica, uint32_t at_least)
{
	(void)arg;
	(void)replica;
	PANIC("a new group knows start count %u", at_least);
}

static void hook_receive(void *arg, uint32_t group, uint64_t from, uint64_t to,
			 struct slice frame)
{
	(void)arg;
	(void)to;
	node.frames++;
	if (group >= 1 && group <= node.group_count)
		replica_receive(node.groups[group - 1].replica, from, frame);
}

static void send_heartbeat(void *arg unused_arg, uint32_t to,
			   struct slice items)
{
	peers_tell(node.peers, to, items);
}

static void hook_told(void *arg unused_arg, uint32_t from, struct slice items)
{
	struct heartbeat_item item;

	node.frames++;
	while (heartbeat_next(&items, from, node.number, &item) == ERR_NONE)
		if (item.group >= 1 && item.group <= node.group_count)
			replica_quiet_receive(
				node.groups[item.group - 1].replica, &item);
}

static void tell_frames(struct timer *timer)
{
	printf("frames %llu\n", (unsigned long long)node.frames);
	node.frames = 0;
	timer_set(io_loop_timers(node.log), timer, FRAMES_MS);
}

static void accept_link(void *arg, struct io_loop *loop,
			struct io_accepted *accepted)
{
	(void)arg;
	(void)loop;
	peers_accept(node.peers, accepted);
}

/* ---- life ---- */

static void must_work(enum err err, struct buf *why)
{
	if (err)
		PANIC("%s: %s", err_text(err), buf_cstr(why));
	buf_fini(why);
}

/* The folder of a node, and what is below it. */
static struct buf path_of(unsigned number, const char *below)
{
	struct buf path = { 0 };

	buf_printf(&path, "%s/%s%s", node.folder, names[number], below);
	return path;
}

/* As the others know it. Makes its key if there is none. */
static struct peers_member member_of(unsigned number)
{
	struct peers_member row = {
		.node = number,
		.active = true,
		.address_count = 1,
		.key_count = 1,
	};
	struct buf path = path_of(number, "");
	struct buf why = { 0 };
	enum err err = io_disk()->mkdir(io_disk(), buf_cstr(&path));

	MUST(err == ERR_NONE || err == ERR_EXISTS);
	must_work(peers_make_key(buf_cstr(&path), names[number], &why,
				 &row.keys[0]),
		  &why);
	(void)snprintf(row.addresses[0], PEERS_ADDRESS_MAX, "127.0.0.%u:%u",
		       number, node.port);
	buf_fini(&path);
	return row;
}

static void listen_for_peers(void)
{
	struct io_listener_config config = {
		.place = { .port = node.port },
		.fd = -1,
		.accept = accept_link,
	};
	struct io_loop *loops[] = { peers_bulk_loop(node.peers) };
	struct buf why = { 0 };

	(void)snprintf(config.place.host, sizeof(config.place.host),
		       "127.0.0.%u", node.number);
	must_work(io_listener_open(node.log, loops, 1, &config, &why,
				   &node.listener),
		  &why);
}

static void open_links(void)
{
	struct buf path = path_of(node.number, "");
	struct buf why = { 0 };
	struct peers_options options = {
		.data = buf_cstr(&path),
		.name = names[node.number],
		.cluster = "bench",
		.node = node.number,
		.start_count = 1,
		.feature_level = SERVING_FLOOR,
		.software = "Murder log_node",
		.log = node.log,
		.random = random_secure(),
		.hooks = { .receive = hook_receive, .told = hook_told },
	};

	must_work(peers_new(&options, &why, &node.peers), &why);
	buf_fini(&path);
	listen_for_peers();
}

static void open_log(void)
{
	struct buf path = path_of(node.number, "/wal");
	struct buf why = { 0 };
	struct wal_options options = {
		.path = buf_cstr(&path),
		.disk = io_disk(),
		.loop = io_loop_executor(node.log),
		.writer = io_thread_executor(node.writer),
		.pool = io_pool_executor(node.pool),
		.timers = io_loop_timers(node.log),
		.random = random_secure(),
	};

	must_work(wal_open(&options, &node.wal, &why), &why);
	buf_fini(&path);
}

static void set_options(struct group *group, struct replica_options *options)
{
	*options = (struct replica_options){
		.group = group->number,
		.raft_id = RAFT_ID(node.number),
		.address = names[node.number],
		.start_count = 1,
		.boot = random_u64(random_secure()) | 1,
		.bootstrap = true,
		.voters = voters,
		.voter_count = NODES,
		.wal = node.wal,
		.net = peers_net(node.peers),
		.log_loop = io_loop_executor(node.log),
		.applier = io_thread_executor(group->applier),
		.pool = io_pool_executor(node.pool),
		.timers = io_loop_timers(node.log),
		.clock = io_loop_clock(node.log),
		.random = random_secure(),
		.env = {
			.map_size = 1ull << 30,
			.max_readers = 16,
			.disk = io_disk(),
		},
		.fsm = &group->fsm,
		.turns = &node.turns,
		.pace = &node.pace,
		.hooks = {
			.arg = group,
			.raise = hook_raise,
			.led = hook_led,
		},
	};
}

static void open_group(struct group *group, uint32_t number)
{
	struct replica_options options;
	struct buf path;

	group->number = number;
	group->applier = io_thread_new("applier");
	group->fsm = (struct replica_fsm){
		.tables = tables,
		.table_count = 1,
		.apply = fsm_apply,
		.frees_space = fsm_frees_space,
	};
	set_options(group, &options);
	path = path_of(node.number, "");
	buf_printf(&path, "/g%u", number);
	options.env.path = buf_cstr(&path);
	MUST(replica_open(&options, &group->replica) == ERR_NONE);
	buf_fini(&path);
}

static void groups_start(struct task *task)
{
	(void)task;
	for (unsigned i = 0; i < node.group_count; i++)
		replica_start(node.groups[i].replica);
	timer_init(&node.timer, tell_frames);
	timer_set(io_loop_timers(node.log), &node.timer, FRAMES_MS);
}

static void run(void)
{
	struct peers_member members[NODES];

	load.loop = io_loop_new("clients");
	load.late_us = mem_zalloc(SAMPLES_MAX, sizeof(*load.late_us));
	node.log = io_loop_new("log");
	node.writer = io_thread_new("wal-writer");
	node.pool = io_pool_new("worker", 2);
	replica_turns_init(&node.turns);
	replica_pace_init(&node.pace, io_loop_timers(node.log));
	heartbeats_init(&node.heartbeats, io_loop_executor(node.log),
			send_heartbeat, NULL);
	node.pace.heartbeats = &node.heartbeats;
	open_links();
	open_log();
	for (unsigned i = 0; i < node.group_count; i++)
		open_group(&node.groups[i], i + 1);
	task_post(io_loop_executor(node.log), &node.task, groups_start);
	io_loop_start(node.log);
	peers_start(node.peers);
	for (unsigned i = 0; i < NODES; i++)
		members[i] = member_of(i + 1);
	peers_set_members(node.peers, members, NODES);
	io_loop_run(load.loop); /* until it is killed, or load_end */
}

static uint64_t number_at(char **argv, int i, uint64_t min, uint64_t max)
{
	uint64_t number;

	if (!slice_to_u64(slice_str(argv[i]), max, &number) || number < min) {
		fprintf(stderr, "log_node: bad number %s\n", argv[i]);
		exit(EXIT_FAILURE);
	}
	return number;
}

int main(int argc, char **argv)
{
	if (argc != 2 && argc != 5 && argc != 7) {
		fprintf(stderr, "usage: log_node FOLDER [NODE PORT GROUPS "
				"[RATE SECONDS]]\n");
		return EXIT_FAILURE;
	}
	node.folder = argv[1];
	if (argc == 2) {
		for (unsigned i = 1; i <= NODES; i++)
			(void)member_of(i);
		return EXIT_SUCCESS;
	}
	setvbuf(stdout, NULL, _IOLBF, BUFSIZ);
	node.number = (uint32_t)number_at(argv, 2, 1, NODES);
	node.port = (uint16_t)number_at(argv, 3, 1, UINT16_MAX);
	node.group_count = (unsigned)number_at(argv, 4, 1, GROUPS_MAX);
	if (argc == 7) {
		load.rate = number_at(argv, 5, 1, 10000000);
		load.seconds = number_at(argv, 6, 1, 3600);
	}
	run();
	return EXIT_FAILURE;
}
