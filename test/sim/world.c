/*
 * A node's life here is what src/cmd/murderd.c makes of it: node_start, the
 * main loop until it is stopped, node_fini.
 */
#include "world.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "base/panic.h"
#include "cluster/directory/directory.h"
#include "io/disk.h"
#include "io/net/network.h"
#include "machine/disk.h"
#include "fail.h"
#include "feature.h"
#include "machine/io_loop.h"
#include "judges/judge.h"
#include "machine/net.h"
#include "server/daemon/daemon.h"
#include "clients/talk.h"

#define ASK_MS 60000 /* an operator's patience */
#define STEP_MS 20   /* between two looks */
#define START_AGAIN_MS 100
#define STOP_MS 30000 /* service managers have patience, but not for ever */

/* ---- settings ---- */

static char *text(const char *fmt, ...) printf_like(1, 2);

static char *text(const char *fmt, ...)
{
	struct buf out = { 0 };
	va_list args;

	va_start(args, fmt);
	buf_vprintf(&out, fmt, args);
	va_end(args);
	(void)buf_cstr(&out);
	return (char *)out.data;
}

static void fill_settings(struct world_node *own)
{
	struct settings *settings = &own->settings;

	settings_init(settings);
	mem_free(settings->hostname);
	settings->hostname = text("n%u", own->number);
	settings->data = text("%s/n%u", own->world->dir, own->number);
	settings->imap.addresses[settings->imap.count++] = text("*:143");
	settings->lmtp.addresses[settings->lmtp.count++] = text("*:24");
	settings->mta_networks.at = mem_alloc(sizeof(struct io_network));
	settings->mta_networks.at[settings->mta_networks.count++] =
		(struct io_network){ IO_ADDR_IPV4, { 10 }, 8 };
	settings->cluster.addresses[settings->cluster.count++] =
		text("*:%u", PEERS_PORT);
	settings->plain_without_tls = true;
	settings->login_delay_ms = 10;
	/* Its regular read indexes could hide a stale read. */
	settings->login_stale_max_ms = 0;
	settings->message_max = 1 << 20;
	settings->session_loops = 1;
	settings->workers = 2;
	settings->mail_groups = own->world->groups;
	settings->map_size = 16 << 20;
	settings->wal_segment = 64 << 10;
	settings->wal_keep = sim_draw(SIM_FAULT, 0, 1 << 20);
	settings->space_min = 1 << 20;
	if (sim_percent(SIM_FAULT, 30))
		settings->import_rate = sim_draw(SIM_FAULT, 100000, 2000000);
	/* Within the minute in which all is mended. */
	settings->scrub_ms = (uint32_t)sim_draw(SIM_FAULT, 10000, 40000);
	settings_complete(settings);
}

/* ---- lives ---- */

/* Its process is dead: so are its connections and files. */
static void bury(struct world_node *own, enum world_end how)
{
	judge_death(own);
	own->is_up = false;
	own->process->dead = true;
	disk_die_at(own->number, 0);
	disk_process_died(own->process);
	net_process_died(own->process, how != WORLD_KILLED);
	if (how != WORLD_KILLED)
		disk_lose_power(own->number, how == WORLD_TORN ? DISK_LOSS_TORN
							       : DISK_LOSS_ALL);
}

static void start_again(struct sim_event *event)
{
	struct world_node *own = container_of(event, struct world_node, start);

	world_start(own->world, own->number);
}

static void died(struct sim_process *process)
{
	struct world_node *own = process->owner;

	trace("n%u has died at a change of its files", own->number);
	bury(own, own->how);
	if (own->wanted)
		sim_set_in(NULL, &own->start, START_AGAIN_MS * SIM_MS,
			   start_again);
}

/* What comes behind io_loop_run. */
static void main_ended(void *arg)
{
	struct world_node *own = arg;

	own->removed = own->node->identity.removed;
	node_fini(own->node);
	io_loop_free(&own->main);
	mem_free(own->node);
	own->node = NULL;
	bury(own, WORLD_KILLED);
	if (own->wanted)
		sim_set_in(NULL, &own->start, START_AGAIN_MS * SIM_MS,
			   start_again);
}

/* Its own word is gone with what has failed. */
static bool was_removed(const struct world_node *own)
{
	struct identity_file identity = { .node = 0 };
	struct buf why = { 0 };
	bool removed = identity_read(io_disk(), own->settings.data, &identity,
				     &why) == ERR_NONE &&
		       identity.removed;

	identity_fini(&identity);
	buf_fini(&why);
	return removed;
}

static void start(void *arg)
{
	struct world_node *own = arg;
	uint64_t began_us = sim_now_us();
	struct buf why = { 0 };
	bool ill;

	own->main = io_loop_new("main");
	own->node = mem_zalloc(1, sizeof(*own->node));
	if (node_start(own->node, &own->settings, own->main, &why)) {
		trace("does not start: %s", buf_cstr(&why));
		ill = disk_was_ill(own->number, began_us);
		own->removed = was_removed(own) || (own->rotten && !ill);
		if (own->removed || ill)
			sim_die();
		fail("n%u does not start: %s", own->number, buf_cstr(&why));
	}
	buf_fini(&why);
	loop_on_end(own->main, main_ended, own);
	io_loop_start(own->main);
	/* All that it has begun goes on when this is over. */
	own->started_us = sim_now_us();
	own->process->paused_us = own->started_us;
	own->has_started = true;
}

/* The linker puts it in the place of own_feature_level. */
uint32_t level_of_process(void) __asm__("__wrap_own_feature_level");

uint32_t level_of_process(void)
{
	MUST(sim_here());
	return sim_here()->level;
}

static struct sim_process *process_new(unsigned host)
{
	struct sim_process *process = mem_zalloc(1, sizeof(*process));

	process->host = host;
	process->boot_us = sim_draw(SIM_NODES, SIM_S, 1000 * (uint64_t)SIM_S);
	return process;
}

void world_start(struct world *world, unsigned number)
{
	struct world_node *own = &world->nodes[number];

	own->wanted = true;
	disk_die_at(number, 0);
	if (own->is_up || own->removed)
		return;
	net_power_on(number);
	own->process = process_new(number);
	own->process->wall_ms = own->wall_ms;
	own->process->level = world->level;
	own->process->owner = own;
	own->process->died = died;
	own->is_up = true;
	own->has_started = false;
	(void)sim_run_in(own->process, start, own);
}

/* SIGTERM, when the process runs. */
static void stop(struct sim_event *event)
{
	node_stop(container_of(event, struct world_node, stop)->node);
}

/* Whatever it waits for, and whoever is there. */
static void check_stop(struct sim_event *event)
{
	struct world_node *own = container_of(event, struct world_node, watch);

	if (own->is_up && own->process == own->stopping)
		fail("n%u does not stop", own->number);
}

void world_stop(struct world *world, unsigned number)
{
	struct world_node *own = &world->nodes[number];

	own->wanted = false;
	if (!own->is_up || own->process == own->stopping)
		return;
	own->stopping = own->process;
	sim_set_in(NULL, &own->watch, STOP_MS * SIM_MS, check_stop);
	sim_set_in(own->process, &own->stop, 0, stop);
}

void world_kill(struct world *world, unsigned number, enum world_end how,
		uint32_t nth)
{
	struct world_node *own = &world->nodes[number];

	own->wanted = false;
	own->how = how;
	if (!own->is_up)
		return;
	if (nth > 0)
		disk_die_at(number, nth);
	else
		bury(own, how);
}

struct world_node *world_member(struct world *world, uint32_t id)
{
	for (unsigned i = 1; i <= world->count; i++) {
		struct world_node *own = &world->nodes[i];

		if (own->is_up && own->node->identity.node == id)
			return own;
	}
	return NULL;
}

unsigned world_leader(const struct world *world, uint32_t number)
{
	unsigned leader = 1;
	uint64_t term = 0;

	for (unsigned i = 1; i <= world->count; i++) {
		const struct world_node *own = &world->nodes[i];
		struct replica *replica =
			own->is_up ? node_replica(own->node, number) : NULL;
		struct replica_status status;

		if (!replica)
			continue;
		replica_get_status(replica, &status);
		if (!status.leader || status.term < term)
			continue;
		leader = i;
		term = status.term;
	}
	return leader;
}

bool world_is_down(struct world *world, void *arg unused_arg)
{
	for (unsigned i = 1; i <= world->count; i++)
		if (world->nodes[i].is_up)
			return false;
	return true;
}

static void clients_begin(void *arg)
{
	struct world *world = arg;

	world->client_loop = io_loop_new("clients");
}

uint32_t world_zone(const struct world *world, unsigned number)
{
	uint32_t nodes = 1u << number;

	for (unsigned i = 1; world->zones && i <= world->count; i++)
		if (world->zones[i - 1] == world->zones[number - 1])
			nodes |= 1u << i;
	return nodes;
}

void world_token_args(const struct world *world, unsigned number,
		      struct buf *out)
{
	buf_printf(out, "\"name\":\"n%u\"", number);
	if (world->zones)
		buf_printf(out, ",\"zone\":\"%c\"", world->zones[number - 1]);
	if (number == world->witness)
		buf_add_str(out, ",\"roles\":\"witness\"");
	if (number > world->count - world->frontends)
		buf_printf(out, ",\"roles\":\"%sfrontend\"",
			   world->are_masters ? "master," : "");
}

void world_begin(struct world *world, const char *dir,
		 const struct world_shape *shape, uint64_t delay_us)
{
	*world = (struct world){
		.dir = dir,
		.count = shape->nodes,
		.groups = shape->groups,
		.witness = shape->witness,
		.frontends = shape->frontends,
		.are_masters = shape->are_masters,
		.zones = shape->zones,
		.level = shape->level ? shape->level : DIRECTORY_FEATURE_LEVEL,
		.delay_us = delay_us,
	};
	net_begin(delay_us);
	for (unsigned i = 1; i <= world->count; i++) {
		world->nodes[i].world = world;
		world->nodes[i].number = i;
		fill_settings(&world->nodes[i]);
		disk_begin(i, world->nodes[i].settings.data);
	}
	world->clients = process_new(0);
	(void)sim_run_in(world->clients, clients_begin, world);
}

/* ---- waiting ---- */

bool world_await(struct world *world, uint64_t ms, world_is *is, void *arg)
{
	uint64_t end_us = sim_now_us() + ms * SIM_MS;

	while (!is(world, arg)) {
		if (sim_now_us() >= end_us)
			return false;
		sim_pass(STEP_MS * SIM_MS);
		if (!world->is_forming)
			judge_step(world);
		features_step(world);
	}
	return true;
}

static bool never(struct world *world unused_arg, void *arg unused_arg)
{
	return false;
}

void world_pass(struct world *world, uint64_t ms)
{
	(void)world_await(world, ms, never, NULL);
}

static bool none_stops(struct world *world, void *arg unused_arg)
{
	for (unsigned i = 1; i <= world->count; i++)
		if (world->nodes[i].is_up &&
		    world->nodes[i].process == world->nodes[i].stopping)
			return false;
	return true;
}

void world_start_all(struct world *world)
{
	(void)world_await(world, STOP_MS, none_stops, NULL);
	for (unsigned i = 1; i <= world->count; i++)
		world_start(world, i);
}

/* ---- the admin socket ---- */

struct ask {
	struct talk talk;
	char *answer;
	bool over;
};

static void answered(struct talk *talk, struct slice line)
{
	struct ask *ask = container_of(talk, struct ask, talk);

	if (slice_has_prefix(line, slice_str("{\"v\":1,\"progress\"")))
		return;
	ask->answer = mem_dup(line.data, line.len);
	ask->over = true;
	talk_end(talk);
}

static void cut(struct talk *talk)
{
	container_of(talk, struct ask, talk)->over = true;
}

static const struct talk_ops ask_ops = { answered, cut };

static bool is_over(struct world *world unused_arg, void *arg)
{
	return ((struct ask *)arg)->over;
}

char *world_ask(struct world *world, unsigned number, const char *cmd,
		const char *args)
{
	struct ask ask = { 0 };

	talk_begin(&ask.talk, world->client_loop,
		   world->nodes[number].settings.admin_socket, &ask_ops);
	talk_say(&ask.talk, "{\"v\":1,\"cmd\":\"%s\",\"args\":{%s}}\n", cmd,
		 args);
	if (!world_await(world, ASK_MS, is_over, &ask))
		fail("n%u does not answer \"%s\"", number, cmd);
	return ask.answer;
}

struct order {
	struct talk talk;
};

static unsigned orders; /* without an answer */

static void order_cut(struct talk *talk)
{
	orders--;
	mem_free(container_of(talk, struct order, talk));
}

static void order_answered(struct talk *talk, struct slice line)
{
	trace("order: %.*s", SLICE_FMT(line));
	talk_end(talk);
	order_cut(talk);
}

static const struct talk_ops order_ops = { order_answered, order_cut };

static void send_order(struct world *world, const char *cmd, unsigned about,
		       bool itself, const char *more_args)
{
	struct order *order;
	unsigned asked = itself ? about : 1;

	while (!itself && asked < world->count &&
	       (!world->nodes[asked].is_up || asked == about))
		asked++;
	orders++;
	world->nodes[about].ordered = true;
	order = mem_zalloc(1, sizeof(*order));
	talk_begin(&order->talk, world->client_loop,
		   world->nodes[asked].settings.admin_socket, &order_ops);
	talk_say(&order->talk,
		 "{\"v\":1,\"cmd\":\"%s\",\"args\":{\"name\":\"n%u\"%s}}\n",
		 cmd, about, more_args);
}

void world_order(struct world *world, const char *cmd, unsigned about,
		 bool itself)
{
	send_order(world, cmd, about, itself, "");
}

void world_order_role(struct world *world, bool full)
{
	send_order(world, "node.set", world->witness, false,
		   full ? ",\"roles\":\"master,backend\""
			: ",\"roles\":\"witness\"");
}

static bool are_obeyed(struct world *world unused_arg, void *arg unused_arg)
{
	return orders == 0;
}

/* As an operator does: again, until a master with a majority replies. */
static void insist(struct world *world, const char *cmd, const char *args)
{
	uint64_t end_us = sim_now_us() + ASK_MS * SIM_MS;
	bool again = true;
	unsigned asked = 1;

	while (again && sim_now_us() < end_us) {
		char *answer = world_ask(world, asked, cmd, args);
		bool denied = answer && strstr(answer, "\"DENIED\"");

		if (denied || (!answer && asked != 1))
			asked = asked % world->count + 1;
		again = !answer || denied || strstr(answer, "\"UNAVAILABLE\"");
		mem_free(answer);
	}
}

/* An order that is late would have the last word. */
void world_restore(struct world *world)
{
	char args[32];

	(void)world_await(world, ASK_MS, are_obeyed, NULL);
	for (unsigned i = 1; i <= world->count; i++) {
		if (!world->nodes[i].ordered)
			continue;
		(void)snprintf(args, sizeof(args), "\"name\":\"n%u\"", i);
		insist(world, "node.undrain", args);
		insist(world, "node.promote", args);
	}
}
