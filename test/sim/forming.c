/*
 * The faults and the judge of forming.h.
 */
#include "forming.h"

#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "base/panic.h"
#include "fail.h"
#include "io/disk.h"
#include "judges/judge.h"
#include "machine/disk.h"
#include "machine/net.h"
#include "raft/replica/replica_member.h"
#include "server/core/conn/server.h"

#define LISTED 3u
#define STEP_MS 10
#define LOOK_MS 500
#define FORM_MS 120000 /* a cut connection may take a minute to time out */
#define FAULTS_MAX 12
#define SECRET "0123456789abcdefghijklmnopqrstuvwxyz\r\n"
#define CLUSTER_SIZE sizeof(((struct identity_file *)NULL)->cluster)

static struct {
	bool cut[WORLD_NODES_MAX + 1][WORLD_NODES_MAX + 1];
	unsigned lost_members; /* disks that were lost with a cluster on them */
} forming;

static char *copy_of(const char *text)
{
	return mem_dup(text, strlen(text));
}

/* Odd nodes know their address in the list; even ones only their name. */
static void configure(struct world *world)
{
	struct buf path = { 0 };
	FILE *file;

	buf_printf(&path, "%s/secret", world->dir);
	file = fopen(buf_cstr(&path), "we");
	MUST(file && fputs(SECRET, file) >= 0 && fclose(file) == 0);
	for (unsigned i = 1; i <= world->count; i++) {
		struct settings *settings = &world->nodes[i].settings;
		struct settings_bootstrap *bootstrap = &settings->bootstrap;

		bootstrap->members =
			(struct settings_texts){ { copy_of("n1:2005"),
						   copy_of("n2:2005"),
						   copy_of("n3:2005") },
						 LISTED };
		bootstrap->secret_file = copy_of(buf_cstr(&path));
		bootstrap->finds_address = i % 2 == 0;
		if (bootstrap->finds_address)
			bootstrap->name = copy_of(settings->hostname);
	}
	buf_fini(&path);
}

/* ---- the judge ---- */

/* Empty if the node is blank. */
static void read_cluster(const struct world_node *own,
			 char cluster[CLUSTER_SIZE])
{
	struct identity_file identity = { .node = 0 };
	struct buf why = { 0 };

	cluster[0] = '\0';
	if (own->is_up)
		memcpy(cluster, own->node->identity.cluster, CLUSTER_SIZE);
	else if (!identity_read(io_disk(), own->settings.data, &identity, &why))
		memcpy(cluster, identity.cluster, CLUSTER_SIZE);
	identity_fini(&identity);
	buf_fini(&why);
}

static void expect_one_cluster(const struct world *world)
{
	char first[CLUSTER_SIZE] = "";
	char next[CLUSTER_SIZE];
	unsigned holder = 0;

	for (unsigned i = 1; i <= world->count; i++) {
		if (world->nodes[i].removed)
			fail("n%u was removed, and had not lost its disk", i);
		read_cluster(&world->nodes[i], next);
		if (!next[0])
			continue;
		if (holder && strcmp(first, next) != 0)
			fail("n%u and n%u are in different clusters", holder,
			     i);
		memcpy(first, next, sizeof(first));
		holder = i;
	}
}

static void pass(struct world *world, uint64_t ms)
{
	for (uint64_t done = 0; done < ms; done += STEP_MS) {
		sim_pass(STEP_MS * SIM_MS);
		expect_one_cluster(world);
		if (!world->is_forming)
			judge_step(world);
	}
}

/* Each node is a member once, under its own name. */
static bool has_all_members(struct world *world)
{
	json_t *status;
	size_t members;

	for (unsigned i = 1; i <= world->count; i++) {
		const struct world_node *own = &world->nodes[i];

		if (!own->is_up || !own->node->identity.ready ||
		    own->node->join)
			return false;
		if (strcmp(own->node->identity.name, own->settings.hostname) !=
		    0)
			fail("n%u is called %s", i, own->node->identity.name);
	}
	status = world_status(world, 1);
	members = json_array_size(json_object_get(status, "members"));
	json_decref(status);
	return members == world->count;
}

static void do_nothing(struct task *task unused_arg)
{
}

static bool await_formed(struct world *world)
{
	static struct task wake;
	struct buf why = { 0 };
	bool formed = false;

	for (unsigned ms = 0; ms < FORM_MS && !formed; ms += LOOK_MS) {
		/* The clock of a loop stands still while it has no turn. */
		task_post(io_loop_executor(world->client_loop), &wake,
			  do_nothing);
		pass(world, LOOK_MS);
		buf_clear(&why);
		formed =
			has_all_members(world) && world_is_settled(world, &why);
	}
	for (unsigned i = 1; i <= world->count && !formed; i++) {
		const struct node *node = world->nodes[i].node;

		if (world->nodes[i].is_up && !node->identity.ready)
			trace("n%u: %s", i,
			      buf_cstr(&node->server->bootstrap_wait));
	}
	if (!formed)
		trace("not formed: %s", buf_cstr(&why));
	buf_fini(&why);
	return formed;
}

static bool has_survived(const struct world *world, uint64_t raft_id)
{
	for (unsigned i = 1; i <= world->count; i++)
		if (world->nodes[i].node->identity.node ==
		    proposer_node(raft_id))
			return true;
	return false;
}

static bool lacks_majority(const struct world *world,
			   const struct node_group *group)
{
	struct replica_conf conf;
	unsigned voters = 0;
	unsigned left = 0;

	if (!group->replica)
		return false;
	replica_get_conf(group->replica, &conf);
	for (unsigned i = 0; i < conf.count; i++) {
		if (conf.servers[i].role != REPLICA_VOTER)
			continue;
		voters++;
		left += has_survived(world, conf.servers[i].raft_id);
	}
	return 2 * left <= voters && (voters > 0 || group->number == 0);
}

/*
 * Until a group has three voters, one disk can be its majority. Only that
 * excuses a cluster that does not form, and a blank node must name the remedy.
 */
static bool needs_operator(const struct world *world)
{
	bool is_lost = false;
	bool is_told = false;

	for (unsigned i = 1; i <= world->count; i++) {
		const struct node *node = world->nodes[i].node;
		const char *text = buf_cstr(&node->server->bootstrap_wait);

		for (unsigned k = 0; k < node->group_count; k++)
			is_lost |= lacks_majority(world, node_group(node, k));
		if (node->identity.node != 0)
			continue;
		is_lost |= strstr(text, "remove: only ") != NULL;
		is_told |= strstr(text, "`murderctl recover`") ||
			   strstr(text, "remove: only ") ||
			   strstr(text, "empty its data directory");
	}
	return is_lost && is_told;
}

/* ---- faults ---- */

static void set_cut(unsigned from, unsigned to, bool cut)
{
	if (from == to || forming.cut[from][to] == cut)
		return;
	forming.cut[from][to] = cut;
	net_cut(from, to, cut);
}

static void isolate(const struct world *world, unsigned node, bool cut)
{
	trace("n%u is %s", node, cut ? "cut off" : "connected again");
	for (unsigned i = 1; i <= world->count; i++) {
		set_cut(node, i, cut);
		set_cut(i, node, cut);
	}
}

static void lose_disk(struct world *world, unsigned node)
{
	char cluster[CLUSTER_SIZE];

	trace("n%u loses its disk", node);
	read_cluster(&world->nodes[node], cluster);
	forming.lost_members += cluster[0] != '\0';
	world_kill(world, node, WORLD_KILLED, 0);
	disk_wipe(node);
}

static unsigned draw(unsigned min, unsigned max)
{
	return (unsigned)sim_draw(SIM_FAULT, min, max);
}

/* Mostly within the second that a join takes. */
static void pause_a_little(struct world *world)
{
	pass(world, draw(0, sim_percent(SIM_FAULT, 70) ? 600 : 5000));
}

/* A later node's cluster may be forgotten if two listed disks are lost. */
static void cause_fault(struct world *world, unsigned node)
{
	unsigned kind = draw(0, 9);

	if (kind == 0) {
		isolate(world, node, true);
	} else if (kind == 1) {
		set_cut(node, draw(1, world->count), true);
	} else if (kind <= 3) {
		isolate(world, node, false);
	} else if (kind <= 5) {
		trace("n%u is to crash", node);
		world_kill(world, node, (enum world_end)draw(0, WORLD_TORN),
			   draw(0, 40));
	} else if (kind <= 7) {
		world_start(world, node);
	} else if (world->count == LISTED || forming.lost_members == 0) {
		lose_disk(world, node);
		world_start(world, node);
	}
}

static void heal(struct world *world)
{
	for (unsigned i = 1; i <= world->count; i++) {
		isolate(world, i, false);
		world_start(world, i);
	}
}

/* ---- a run ---- */

/* The `rank`-th of all orders of the nodes. */
static void choose_order(unsigned count, uint64_t rank, unsigned *order)
{
	for (unsigned i = 0; i < count; i++)
		order[i] = i + 1;
	for (unsigned i = 0; i < count; i++) {
		unsigned other = i + (unsigned)(rank % (count - i));
		unsigned first = order[i];

		rank /= count - i;
		order[i] = order[other];
		order[other] = first;
	}
}

unsigned forming_run(struct world *world, uint64_t seed)
{
	unsigned order[WORLD_NODES_MAX];
	unsigned faults = draw(0, FAULTS_MAX);
	unsigned started = 0;

	configure(world);
	choose_order(world->count, seed / 2, order);
	for (unsigned left = faults; left > 0 || started < world->count;) {
		if (started < world->count &&
		    (started == 0 || left == 0 || sim_percent(SIM_FAULT, 60))) {
			trace("n%u starts", order[started]);
			world_start(world, order[started++]);
		} else {
			cause_fault(world, order[draw(0, started - 1)]);
			left--;
		}
		pause_a_little(world);
	}
	heal(world);
	if (await_formed(world))
		return faults;
	if (forming.lost_members == 0 || !needs_operator(world))
		fail("the cluster does not form");
	trace("the majority was lost: all nodes begin again");
	for (unsigned i = 1; i <= world->count; i++)
		lose_disk(world, i);
	heal(world);
	if (!await_formed(world))
		fail("the cluster does not form from empty disks");
	return faults;
}

void forming_lose_disk(struct world *world)
{
	unsigned node = sim_percent(SIM_FAULT, 50) ? 1 : draw(1, world->count);

	pause_a_little(world);
	lose_disk(world, node);
	isolate(world, node, sim_percent(SIM_FAULT, 70));
	world_start(world, node);
	pass(world, draw(0, 20000));
	if (sim_percent(SIM_FAULT, 40)) {
		heal(world);
		trace("n%u is to crash", node);
		world_kill(world, node, WORLD_TORN, draw(1, 40));
		pass(world, draw(0, 10000));
	}
	heal(world);
	if (!await_formed(world))
		fail("n%u does not come back as its own replacement", node);
}

void forming_lose_all_but_one(struct world *world)
{
	unsigned kept = draw(2, LISTED);

	world->is_forming = true;
	for (unsigned i = 1; i <= LISTED; i++)
		if (i != kept)
			lose_disk(world, i);
	heal(world);
	isolate(world, kept, true);
	pass(world, draw(0, 15000));
	heal(world);
	pass(world, 5000);
}
