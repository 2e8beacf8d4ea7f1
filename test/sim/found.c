/*
 * A cluster comes about as operators make it: `murderctl init`, and for each
 * other node `token create` and `join`.
 */
#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/mem.h"
#include "machine/disk.h"
#include "fail.h"
#include "judges/judge.h"
#include "machine/net.h"
#include "world.h"

#define ARGS_MAX 512
#define SETTLE_MS 120000
#define FORM_MS 5000 /* from init until a cluster of three has settled */
#define LOOK_MS 200
#define MEND_MS 60000  /* what is damaged */
#define REPLICAS 3u    /* of a group, if there are as many nodes */
#define SILENT_MS 3000 /* reports come twice a second */

static const char *word(const json_t *object, const char *key)
{
	const char *value = json_string_value(json_object_get(object, key));

	return value ? value : "";
}

static int64_t number(const json_t *object, const char *key)
{
	return json_integer_value(json_object_get(object, key));
}

static bool is_true(const json_t *object, const char *key)
{
	return json_is_true(json_object_get(object, key));
}

/* The answer's result; NULL: it was refused. */
static json_t *ask(struct world *world, unsigned node, const char *cmd,
		   const char *args)
{
	char *text = world_ask(world, node, cmd, args);
	json_t *answer = text ? json_loads(text, 0, NULL) : NULL;
	json_t *result = NULL;

	if (is_true(answer, "ok"))
		result = json_incref(json_object_get(answer, "result"));
	else if (text && is_tracing())
		printf("n%u: %s: %s\n", node, cmd, text);
	json_decref(answer);
	mem_free(text);
	return result;
}

static json_t *must_ask(struct world *world, unsigned node, const char *cmd,
			const char *args)
{
	json_t *result = ask(world, node, cmd, args);

	if (!result)
		fail("n%u refuses \"%s\" %s", node, cmd, args);
	return result;
}

/* ---- is all well? ---- */

static bool node_is_heard(const json_t *status, int64_t node)
{
	const json_t *member;
	size_t i;

	json_array_foreach(
		json_object_get(status, "members"), i,
		member) if (number(member, "node") ==
			    node) return json_object_get(member, "heard_ms") &&
		number(member, "heard_ms") < SILENT_MS;
	return false;
}

static const char *fault_of_replica(const json_t *replica)
{
	if (strcmp(word(replica, "is"), word(replica, "wanted")) != 0)
		return word(replica, "wanted");
	if (is_true(replica, "parked"))
		return "parked";
	if (!is_true(replica, "open") || !is_true(replica, "serving"))
		return "not open";
	if (number(replica, "lag") > 0)
		return "behind";
	if (number(replica, "missing_bodies") > 0)
		return "without bodies";
	return NULL;
}

static size_t count_voters(const json_t *replicas)
{
	const json_t *replica;
	size_t count = 0;
	size_t i;

	json_array_foreach(replicas, i, replica)
	{
		count += strcmp(word(replica, "is"), "voter") == 0;
	}
	return count;
}

static bool group_is_settled(const json_t *status, const json_t *group,
			     struct buf *why)
{
	const json_t *replicas = json_object_get(group, "replicas");
	size_t members = json_array_size(json_object_get(status, "members"));
	int64_t leader = number(group, "leader");
	const json_t *replica;
	size_t i;

	if (leader == 0 || !node_is_heard(status, leader)) {
		buf_printf(why, "group %" PRId64 " has no leader; ",
			   number(group, "group"));
		return false;
	}
	/* One that still grows has no voter to spare. */
	if (count_voters(replicas) <
	    (members < REPLICAS ? members : REPLICAS)) {
		buf_printf(why, "group %" PRId64 " has %zu voters; ",
			   number(group, "group"), count_voters(replicas));
		return false;
	}
	json_array_foreach(replicas, i, replica)
	{
		const char *fault = fault_of_replica(replica);

		if (!fault)
			continue;
		buf_printf(why, "group %" PRId64 " on n%" PRId64 ": %s; ",
			   number(group, "group"), number(replica, "node"),
			   fault);
		return false;
	}
	return true;
}

/* A MOVE that was left open shows its message in two mailboxes. */
static bool has_open_claims(const json_t *status)
{
	const json_t *group;
	size_t i;

	json_array_foreach(json_object_get(status, "groups"), i, group)
	{
		if (number(group, "claims") > 0)
			return true;
	}
	return false;
}

/* Who has no link to a leader refuses what only that may take. */
static bool lacks_links(const json_t *status)
{
	const json_t *link;
	size_t i;

	json_array_foreach(json_object_get(status, "links"), i, link)
	{
		if (!is_true(link, "up"))
			return true;
	}
	return false;
}

/* A link may be up and dead, one way only: nobody has noticed yet. */
static bool hears_all(const struct world *world, const json_t *status)
{
	for (unsigned i = 1; i <= world->count; i++)
		if (!world->nodes[i].is_up ||
		    !node_is_heard(status, world->nodes[i].node->identity.node))
			return false;
	return true;
}

static bool node_is_settled(struct world *world, unsigned node, struct buf *why)
{
	json_t *status = ask(world, node, "status", "");
	const char *fault = !status                   ? "gives no status"
			    : has_open_claims(status) ? "has open claims"
			    : lacks_links(status)     ? "lacks links"
			    : !hears_all(world, status)
				    ? "does not hear everybody"
				    : NULL;

	json_decref(status);
	if (fault)
		buf_printf(why, "n%u %s; ", node, fault);
	return !fault;
}

static bool groups_are_settled(struct world *world, struct buf *why)
{
	json_t *status = ask(world, 1, "status", "");
	const json_t *group;
	bool settled = true;
	size_t i;

	if (!status) {
		buf_add_str(why, "n1 gives no status");
		return false;
	}
	json_array_foreach(json_object_get(status, "cluster_groups"), i, group)
		settled &= group_is_settled(status, group, why);
	json_decref(status);
	return settled && i > 0;
}

/* A node may yet end for what its disk did, or carry out old commands. */
static bool disks_are_settled(const struct world *world, struct buf *why)
{
	for (unsigned i = 1; i <= world->count; i++)
		if (disk_was_ill(i, sim_now_us()) || disk_lags(i)) {
			buf_printf(why, "n%u was ill; ", i);
			return false;
		}
	return true;
}

bool world_is_settled(struct world *world, struct buf *why)
{
	if (!disks_are_settled(world, why) || !groups_are_settled(world, why))
		return false;
	for (unsigned i = 1; i <= world->count; i++)
		if (!node_is_settled(world, i, why))
			return false;
	if (net_holds_back()) {
		buf_add_str(why, "a connection has not got over its cut");
		return false;
	}
	return true;
}

void world_settle(struct world *world, uint64_t ms)
{
	uint64_t end_us = sim_now_us() + ms * SIM_MS;
	struct buf why = { 0 };

	while (!world_is_settled(world, &why)) {
		if (sim_now_us() > end_us) {
			judge_tell(world);
			fail("not settled after %" PRIu64 " s: %s", ms / 1000,
			     buf_cstr(&why));
		}
		buf_clear(&why);
		sim_pass(LOOK_MS * SIM_MS);
	}
	buf_fini(&why);
}

json_t *world_status(struct world *world, unsigned number)
{
	return must_ask(world, number, "status", "");
}

bool world_zone_may_fail(struct world *world, unsigned number)
{
	json_t *status = world->zones ? world_status(world, 1) : NULL;
	const json_t *zones =
		json_object_get(json_object_get(status, "health"), "zones");
	bool may_fail = false;

	for (size_t i = 0; i < json_array_size(zones); i++) {
		const json_t *zone = json_array_get(zones, i);

		if (word(zone, "zone")[0] == world->zones[number - 1])
			may_fail = is_true(zone, "may_fail");
	}
	json_decref(status);
	return may_fail;
}

/* The node's replicas; 0 while placement moves any. */
static size_t count_settled(struct world *world, unsigned node)
{
	unsigned leader = world_leader(world, 0);
	json_t *status = world_status(world, node);
	json_t *planner = world_status(world, leader ? leader : node);
	size_t count = json_array_size(json_object_get(status, "groups"));

	if (number(json_object_get(planner, "placement"), "under_way") > 0)
		count = 0;
	json_decref(planner);
	json_decref(status);
	return count;
}

/* What it finds it mends, if others have it. A new replica is not yet whole. */
static bool is_whole(struct world *world, unsigned node, bool is_late)
{
	size_t before = count_settled(world, node);
	json_t *result = must_ask(world, node, "verify", "");
	char *told = json_dumps(result, 0);
	bool whole = number(result, "findings") == 0;

	if (!whole && (is_late || (!world->nodes[node].rotten && before > 0 &&
				   count_settled(world, node) == before)))
		fail("n%u is damaged: %s", node, told);
	free(told);
	json_decref(result);
	return whole;
}

void world_verify(struct world *world)
{
	for (unsigned i = 1; i <= world->count; i++) {
		uint64_t end_us = sim_now_us() + MEND_MS * SIM_MS;

		while (!is_whole(world, i, sim_now_us() > end_us))
			sim_pass(LOOK_MS * SIM_MS);
	}
}

/* ---- the beginning ---- */

static json_t *ask_about(struct world *world, const char *cmd, unsigned node)
{
	struct buf args = { 0 };
	json_t *result;

	world_token_args(world, node, &args);
	result = must_ask(world, 1, cmd, buf_cstr(&args));
	buf_fini(&args);
	return result;
}

static void join(struct world *world, unsigned node)
{
	json_t *token = ask_about(world, "token.create", node);
	char args[ARGS_MAX];

	(void)snprintf(args, sizeof(args), "\"token\":\"%s\"",
		       word(token, "token"));
	json_decref(token);
	json_decref(must_ask(world, node, "join", args));
}

/* All groups exist, and the planner has no step left, not even a transfer. */
static bool is_formed(struct world *world)
{
	json_t *status = must_ask(world, 1, "status", "");
	bool formed = json_array_size(json_object_get(status, "managers")) == 0;

	json_decref(status);
	return formed;
}

void world_found(struct world *world)
{
	uint64_t began_us = sim_now_us();
	uint64_t took_ms;

	json_object_seed(1); /* it would ask the kernel for chance */
	for (unsigned i = 1; i <= world->count; i++) {
		world_start(world, i);
		if (i == 1)
			json_decref(must_ask(world, 1, "init", ""));
		else
			join(world, i);
		if (i == 1 && world->zones)
			json_decref(ask_about(world, "node.set", 1));
	}
	while (!is_formed(world) &&
	       sim_now_us() - began_us < SETTLE_MS * SIM_MS)
		sim_pass(LOOK_MS * SIM_MS);
	world_settle(world, SETTLE_MS);
	took_ms = (sim_now_us() - began_us) / SIM_MS;
	if (took_ms > (world->count == REPLICAS ? FORM_MS : SETTLE_MS))
		fail("a new cluster of %u took %" PRIu64 " ms to settle",
		     world->count, took_ms);
}
