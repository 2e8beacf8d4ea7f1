/*
 * Patterns of broken links, and what a cluster must do under them (links.h).
 * Sets of nodes are bits, with node 1 in bit 1.
 */
#include "links.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>

#include "base/mem.h"
#include "base/panic.h"
#include "cluster/directory/directory.h"
#include "fail.h"
#include "machine/net.h"
#include "server/web/monitor/readiness.h"
#include "clients/talk.h"

#define PATTERNS 64 /* of the six ways between three nodes */
#define LISTED (4 * PATTERNS)

#define OFFER_MS 10000  /* after the fault, mail is offered, */
#define ACCEPT_MS 15000 /* and must be accepted without a second attempt */
#define STEADY_MS 22000
#define WELL_MS 60000

#define GROUPS_MAX (WORLD_NODES_MAX + 1)
#define LARGE_LINES 600 /* too many to travel in the log */

enum way {
	WAY_WORKS,
	WAY_CUT,
	WAY_NARROW
};

struct pattern {
	enum way ways[WORLD_NODES_MAX + 1][WORLD_NODES_MAX + 1];
	uint32_t dead;
};

struct trial {
	struct world *world;
	struct pattern pattern;
	uint32_t voters[GROUPS_MAX];
	unsigned groups;
	unsigned offers; /* without a reply */
	uint64_t began_us;
};

enum links_shape links_shape_of(uint64_t seed)
{
	if (seed <= LISTED)
		return seed <= LISTED / 2 ? LINKS_THREE : LINKS_PAIR;
	if (seed % 8 < 2)
		return seed % 8 == 0 ? LINKS_THREE : LINKS_PAIR;
	return seed % 8 == 2 ? LINKS_SITES : LINKS_FIVE;
}

static int64_t number(const json_t *object, const char *key)
{
	return json_integer_value(json_object_get(object, key));
}

static bool says(const json_t *object, const char *key, const char *word)
{
	const char *value = json_string_value(json_object_get(object, key));

	return value && strcmp(value, word) == 0;
}

static bool never(struct world *world unused_arg, void *arg unused_arg)
{
	return false;
}

static uint64_t ms_until(const struct trial *trial, uint64_t ms)
{
	uint64_t passed = (sim_now_us() - trial->began_us) / SIM_MS;

	return passed < ms ? ms - passed : 0;
}

/* ---- patterns ---- */

static struct pattern listed_pattern(uint64_t seed)
{
	enum way kind = (seed - 1) / PATTERNS % 2 ? WAY_NARROW : WAY_CUT;
	uint64_t bits = (seed - 1) % PATTERNS;
	struct pattern pattern = { .dead = 0 };

	for (unsigned from = 1; from <= 3; from++) {
		for (unsigned to = 1; to <= 3; to++) {
			if (from == to)
				continue;
			pattern.ways[from][to] = bits & 1 ? kind : WAY_WORKS;
			bits >>= 1;
		}
	}
	return pattern;
}

static struct pattern random_pattern(const struct world *world)
{
	unsigned percent = (unsigned)sim_draw(SIM_FAULT, 10, 60);
	struct pattern pattern = { .dead = 0 };

	for (unsigned a = 1; a <= world->count; a++) {
		for (unsigned b = a + 1; b <= world->count; b++) {
			uint64_t ways = sim_draw(SIM_FAULT, 1, 4);
			enum way kind = sim_percent(SIM_FAULT, 30) ? WAY_NARROW
								   : WAY_CUT;

			if (!sim_percent(SIM_FAULT, percent))
				continue;
			pattern.ways[a][b] = ways != 1 ? kind : WAY_WORKS;
			pattern.ways[b][a] = ways != 2 ? kind : WAY_WORKS;
		}
	}
	if (world->count > 3 && sim_percent(SIM_FAULT, 20))
		pattern.dead = 1u << sim_draw(SIM_FAULT, 1, world->count);
	return pattern;
}

static void impose(struct trial *trial, bool on)
{
	const struct pattern *pattern = &trial->pattern;

	for (unsigned from = 1; from <= trial->world->count; from++) {
		for (unsigned to = 1; to <= trial->world->count; to++) {
			enum way way = pattern->ways[from][to];

			if (way == WAY_CUT)
				net_cut(from, to, on);
			else if (way == WAY_NARROW)
				net_narrow(from, to, on);
			if (on && way != WAY_WORKS)
				trace("links: n%u to n%u is %s", from, to,
				      way == WAY_CUT ? "cut" : "narrow");
		}
		if (!(pattern->dead >> from & 1))
			continue;
		trace("links: n%u %s", from, on ? "dies" : "starts");
		if (on)
			world_kill(trial->world, from, WORLD_KILLED, 0);
		else
			world_start(trial->world, from);
	}
}

/* ---- what the pattern allows ---- */

/* `nodes`, and the living nodes that have a working link to one of them. */
static uint32_t widen(const struct trial *trial, uint32_t nodes, uint32_t dead)
{
	const struct pattern *pattern = &trial->pattern;
	uint32_t wider = nodes;

	for (unsigned a = 1; a <= trial->world->count; a++)
		for (unsigned b = 1; b <= trial->world->count; b++)
			if (nodes >> a & 1 &&
			    pattern->ways[a][b] == WAY_WORKS &&
			    pattern->ways[b][a] == WAY_WORKS)
				wider |= 1u << b;
	return wider & ~dead;
}

static uint32_t reached_by(const struct trial *trial, unsigned node,
			   uint32_t dead)
{
	return widen(trial, widen(trial, 1u << node, dead), dead);
}

/* Does one of the `voters` that are `near` reach a majority of them? */
static bool can_elect(const struct trial *trial, uint32_t voters, uint32_t near,
		      uint32_t dead)
{
	for (unsigned i = 1; i <= trial->world->count; i++) {
		uint32_t votes = voters & reached_by(trial, i, dead);

		if ((voters & near) >> i & 1 &&
		    2 * __builtin_popcount(votes) > __builtin_popcount(voters))
			return true;
	}
	return false;
}

static bool must_be_ready(const struct trial *trial, unsigned node,
			  uint32_t dead)
{
	uint32_t near = reached_by(trial, node, dead);

	if (dead >> node & 1 || node == trial->world->witness ||
	    widen(trial, near, dead) != near)
		return false;
	for (unsigned i = 0; i < trial->groups; i++)
		if (!can_elect(trial, trial->voters[i], near, dead))
			return false;
	return true;
}

static bool survives_any_failure(const struct trial *trial)
{
	for (unsigned lost = 1; lost <= trial->world->count; lost++) {
		uint32_t dead = trial->pattern.dead | 1u << lost;
		bool survives = false;

		for (unsigned i = 1; i <= trial->world->count; i++)
			survives |= must_be_ready(trial, i, dead);
		if (!survives)
			return false;
	}
	return true;
}

/* Its links to living nodes that do not work. */
static int faults_of(const struct trial *trial, unsigned node)
{
	uint32_t dead = trial->pattern.dead;
	uint32_t all = ((1u << trial->world->count) - 1) << 1;

	return __builtin_popcount(all & ~dead &
				  ~widen(trial, 1u << node, dead));
}

static void read_voters(struct trial *trial)
{
	json_t *status = world_status(trial->world, 1);
	const json_t *groups = json_object_get(status, "cluster_groups");

	trial->groups = (unsigned)json_array_size(groups);
	MUST(trial->groups <= GROUPS_MAX);
	for (unsigned i = 0; i < trial->groups; i++) {
		const json_t *replicas =
			json_object_get(json_array_get(groups, i), "replicas");

		for (size_t j = 0; j < json_array_size(replicas); j++) {
			const json_t *replica = json_array_get(replicas, j);

			if (says(replica, "is", "voter"))
				trial->voters[i] |= 1u
						    << number(replica, "node");
		}
	}
	json_decref(status);
}

/* ---- mail ---- */

struct offer {
	struct talk talk;
	struct trial *trial;
	unsigned node;
	unsigned user;
	unsigned lines;
	unsigned replies;
};

/* Replies: the greeting, LHLO, MAIL, RCPT, DATA, the message. */
static void offer_line(struct talk *talk, struct slice line)
{
	struct offer *offer = container_of(talk, struct offer, talk);

	if (line.len > 3 && line.data[3] == '-')
		return;
	if (line.len == 0 || line.data[0] > '3')
		fail("n%u is ready, and refuses mail for p%u: %.*s",
		     offer->node, offer->user, SLICE_FMT(line));
	if (++offer->replies == 1) {
		talk_say(talk,
			 "LHLO sim\r\nMAIL FROM:<sim@example.org>\r\n"
			 "RCPT TO:<p%u>\r\nDATA\r\n",
			 offer->user);
	} else if (offer->replies == 5) {
		talk_say(talk, "Subject: %" PRIu64 " %u %u\r\n\r\n",
			 sim_now_us(), offer->node, offer->user);
		for (unsigned i = 0; i < offer->lines; i++)
			talk_say(talk, "%016" PRIx64 "%016" PRIx64 "\r\n",
				 sim_draw(SIM_CLIENT, 1, UINT64_MAX),
				 sim_draw(SIM_CLIENT, 1, UINT64_MAX));
		talk_say(talk, ".\r\n");
	} else if (offer->replies == 6) {
		talk_end(talk);
		offer->trial->offers--;
		mem_free(offer);
	}
}

static void offer_closed(struct talk *talk)
{
	const struct offer *offer = container_of(talk, struct offer, talk);

	fail("n%u is ready, and drops mail for p%u", offer->node, offer->user);
}

static void offer_mail(struct trial *trial, unsigned node, unsigned user,
		       unsigned lines)
{
	static const struct talk_ops ops = { offer_line, offer_closed };
	struct offer *offer = mem_alloc(sizeof(*offer));
	char place[16];

	*offer = (struct offer){
		.trial = trial, .node = node, .user = user, .lines = lines
	};
	(void)snprintf(place, sizeof(place), "n%u:24", node);
	trial->offers++;
	talk_begin(&offer->talk, trial->world->client_loop, place, &ops);
}

static bool all_are_accepted(struct world *world unused_arg, void *arg)
{
	return ((const struct trial *)arg)->offers == 0;
}

/* ---- the rules ---- */

struct question {
	const struct node *node;
	bool is_ready;
};

static void ask_readiness(void *arg)
{
	struct question *question = arg;

	question->is_ready =
		!readiness_check(question->node, DIRECTORY_ROLE_FRONTEND) &&
		!readiness_is_partial(question->node, DIRECTORY_ROLE_FRONTEND);
}

static uint32_t ready_nodes(const struct world *world)
{
	uint32_t ready = 0;

	for (unsigned i = 1; i <= world->count; i++) {
		struct question question = { .node = world->nodes[i].node };

		if (world->nodes[i].is_up &&
		    sim_run_in(world->nodes[i].process, ask_readiness,
			       &question) &&
		    question.is_ready)
			ready |= 1u << i;
	}
	return ready;
}

static void judge_service(struct trial *trial, uint64_t within_ms)
{
	struct world *world = trial->world;
	uint32_t ready = ready_nodes(world);

	for (unsigned i = 1; i <= world->count; i++) {
		if (!(ready >> i & 1) &&
		    must_be_ready(trial, i, trial->pattern.dead))
			fail("n%u reaches all groups, and is not ready", i);
		for (unsigned user = 1; ready >> i & 1 && user < trial->groups;
		     user++) {
			offer_mail(trial, i, user, LARGE_LINES / 10);
			offer_mail(trial, i, user, LARGE_LINES);
		}
	}
	if (!world_await(world, within_ms, all_are_accepted, trial))
		fail("ready nodes have not accepted %u messages in time",
		     trial->offers);
}

/* Where the leaders are and which nodes are ready, as one number. */
static uint64_t fingerprint(const struct trial *trial)
{
	uint64_t print = ready_nodes(trial->world);

	for (unsigned group = 0; group < trial->groups; group++)
		print = print << 3 | world_leader(trial->world, group);
	return print;
}

static void judge_steadiness(struct trial *trial)
{
	uint64_t print = fingerprint(trial);

	while (ms_until(trial, LINKS_MS) > 0) {
		(void)world_await(trial->world, 100, never, NULL);
		if (fingerprint(trial) != print)
			fail("leaders or readiness still change: %" PRIo64
			     ", then %" PRIo64,
			     print, fingerprint(trial));
	}
}

/* Only for clusters in which the planner hears every node. */
static void judge_leaders(const struct trial *trial)
{
	const struct world *world = trial->world;

	for (unsigned i = 1; i <= world->count; i++)
		if (i != world->witness && !must_be_ready(trial, i, 0))
			return;
	for (unsigned group = 0; group < trial->groups; group++) {
		unsigned leader = world_leader(world, group);

		for (unsigned i = 1; i <= world->count; i++)
			if (trial->voters[group] >> i & 1 &&
			    i != world->witness &&
			    faults_of(trial, i) < faults_of(trial, leader))
				fail("n%u leads group %u, but more links of "
				     "n%u work",
				     leader, group, i);
	}
}

static void judge_status(const struct trial *trial)
{
	struct world *world = trial->world;
	bool is_whole = trial->pattern.dead == 0;

	for (unsigned i = 1; i <= world->count; i++)
		is_whole &= faults_of(trial, i) == 0;
	for (unsigned i = 1; i <= world->count; i++) {
		json_t *status =
			world->nodes[i].is_up ? world_status(world, i) : NULL;
		const json_t *health = json_object_get(status, "health");
		const char *verdict =
			json_string_value(json_object_get(health, "verdict"));

		if (!status)
			continue;
		trace("links: n%u: %s", i, verdict);
		if (is_whole != (says(health, "state", "well") ||
				 says(health, "state", "changing")) ||
		    (number(health, "may_fail") > 0 &&
		     !survives_any_failure(trial)))
			fail("the status of n%u is wrong: %s", i, verdict);
		json_decref(status);
	}
}

static void try_pattern(struct trial *trial)
{
	impose(trial, true);
	trial->began_us = sim_now_us();
	(void)world_await(trial->world, OFFER_MS, never, NULL);
	judge_service(trial, ms_until(trial, ACCEPT_MS));
	(void)world_await(trial->world, ms_until(trial, STEADY_MS), never,
			  NULL);
	judge_steadiness(trial);
	if (!trial->pattern.dead)
		judge_leaders(trial);
	judge_status(trial);
	judge_service(trial, ACCEPT_MS - OFFER_MS);
	impose(trial, false);
}

static void await_well(struct world *world)
{
	for (unsigned waited_ms = 0;; waited_ms += 1000) {
		json_t *status = world_status(world, 1);
		const json_t *health = json_object_get(status, "health");
		bool is_well = says(health, "state", "well") &&
			       number(health, "may_fail") > 0;

		if (!is_well && waited_ms >= WELL_MS)
			fail("all links work, and yet: %s",
			     json_string_value(
				     json_object_get(health, "verdict")));
		json_decref(status);
		if (is_well)
			return;
		(void)world_await(world, 1000, never, NULL);
	}
}

/* ---- a seed ---- */

void links_configure(struct world *world)
{
	/* A node looks after its readiness only if it can be asked. */
	for (unsigned i = 1; i <= world->count; i++) {
		struct settings *settings = &world->nodes[i].settings;

		settings->monitor.addresses[settings->monitor.count++] =
			mem_dup("*:8080", strlen("*:8080"));
	}
}

void links_prepare(struct world *world)
{
	/* The balancer moves leaders too, whenever it likes. */
	mem_free(world_ask(world, 1, "placement.off", ""));
	for (unsigned i = 1; i <= world->count; i++) {
		char args[64];
		char *answer;

		(void)snprintf(args, sizeof(args),
			       "\"name\":\"p%u\",\"password\":\"pass\"", i);
		answer = world_ask(world, 1, "user.add", args);
		if (!answer || !strstr(answer, "\"ok\":true"))
			fail("cannot add p%u: %s", i, answer ? answer : "");
		mem_free(answer);
	}
	await_well(world);
}

void links_try(struct world *world, uint64_t seed)
{
	struct trial trial = { .world = world };

	read_voters(&trial);
	/* The probes of a link have their own beat. */
	(void)world_await(world, sim_draw(SIM_FAULT, 0, 5000), never, NULL);
	trial.pattern =
		seed <= LISTED ? listed_pattern(seed) : random_pattern(world);
	try_pattern(&trial);
	if (seed > LISTED && !trial.pattern.dead &&
	    sim_percent(SIM_FAULT, 30)) {
		trial.pattern = random_pattern(world);
		try_pattern(&trial);
	}
	await_well(world);
}
