/*
 * The job of a witness (witness.h). "Model step" is a step of
 * test/model/bodies.c.
 */
#include "node/jobs/witness.h"

#include "base/fault.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/pack.h"
#include "base/panic.h"
#include "cluster/directory/members/roles.h"
#include "cluster/plan/report.h"
#include "node/core/node_peers.h"
#include "node/flow/job.h"
#include "node/jobs/upkeep/group_audit.h"
#include "raft/replica/replica_member.h"
#include "raft/replica/replica_witness.h"

#define TICK_MS 500
#define REPLY_VALID_MS 3000
#define LAG_MAX_MS 30000 /* a sweep waits so long for the other voters */

/* Until status shows that the witness waits for a full node. */
#define WAITING_MS TUNED(witness_waiting_ms, 10000)

/* Between sweeps while no mail arrives. */
#define LEFTOVER_MS TUNED(witness_leftover_ms, 60000)

/*
 * The pause after a sweep, relative to its duration. Without a maximum, steady
 * mail could make each pause and the next sweep longer than the last.
 */
#define REST_FACTOR 3
#define REST_MAX_MS 10000

#define LASTS_MAX_MS (3650ull * 24 * 3600 * 1000)
#define VOTERS_MAX 8

struct voter {
	uint64_t raft_id;
	uint64_t frontier;
	uint64_t replied_ms;
	bool has_read; /* its bodies, since this node became a witness */
};

struct watched_group {
	struct voter voters[VOTERS_MAX]; /* the others */
	unsigned voter_count;

	/* as of the last tick */
	uint64_t applied;
	uint64_t frontier; /* witness_frontier */

	/* An index that was applied at that time, and is not yet confirmed. */
	uint64_t awaited;
	uint64_t awaited_ms;

	/* of the current or last sweep that released the group */
	bool releasing;
	uint64_t swept;  /* the applied index at its start; 0: it failed */
	uint64_t needed; /* the frontier that it waits for; 0: not yet */
};

struct store_sample {
	uint64_t bytes;
	uint64_t ms;
};

struct witness {
	struct job job;
	uint64_t nonce; /* new each time that the node becomes a witness */
	struct watched_group *groups; /* by number; NULL: never a witness */

	uint64_t sweep_began_ms;
	uint64_t sweep_ended_ms;

	struct store_sample last; /* after a tick or a sweep; ms 0: none yet */

	/* When the store last shrank, or had only what is now confirmed. */
	struct store_sample base;
};

static struct watched_group *watched_at(const struct witness *witness,
					unsigned place)
{
	uint32_t number = node_group(witness->job.node, place)->number;

	MUST(number <= DIRECTORY_GROUPS_MAX);
	return &witness->groups[number];
}

static uint64_t stored_bytes(const struct witness *witness)
{
	struct body_stats stats;

	body_store_get_stats(witness->job.node->bodies, &stats);
	return stats.live_octets + stats.fresh_octets;
}

static void sample_store(struct witness *witness)
{
	struct store_sample now = { stored_bytes(witness),
				    job_now_ms(&witness->job) };

	if (witness->last.ms == 0 || now.bytes < witness->base.bytes)
		witness->base = now;
	witness->last = now;
}

/* ---- the frontiers of the other voters ---- */

static struct voter *voter_find(struct watched_group *group, uint64_t raft_id)
{
	for (unsigned i = 0; i < group->voter_count; i++)
		if (group->voters[i].raft_id == raft_id)
			return &group->voters[i];
	return NULL;
}

void witness_take_frontiers(struct node *node, uint32_t from,
			    struct slice payload)
{
	struct witness *witness = node->witness;
	struct unpack in = unpack_of(payload);
	struct arena arena = { 0 };
	struct report report;

	if (!witness->groups || payload.len < sizeof(witness->nonce) ||
	    unpack_u64(&in) != witness->nonce)
		return;
	if (report_decode(slice_from(payload, sizeof(witness->nonce)), &arena,
			  &report)) {
		LOG_WARN("cannot decode the frontiers of node %u", from);
		report.group_count = 0;
	}
	for (size_t i = 0; i < report.group_count; i++) {
		const struct report_group *row = &report.groups[i];
		struct voter *voter;

		if (row->group > DIRECTORY_GROUPS_MAX ||
		    row->raft_id >> 32 != from)
			continue;
		voter = voter_find(&witness->groups[row->group], row->raft_id);
		if (voter) {
			voter->frontier = row->frontier;
			voter->replied_ms = job_now_ms(&witness->job);
		}
	}
	arena_fini(&arena);
}

/* False: the configuration is not one that bodies may be released under. */
static bool update_voters(struct watched_group *group,
			  const struct node_group *own)
{
	struct watched_group before = *group;
	struct replica_conf conf;
	unsigned voters = 0;

	replica_get_conf(own->replica, &conf);
	group->voter_count = 0;
	for (unsigned i = 0; i < conf.count; i++) {
		uint64_t raft_id = conf.servers[i].raft_id;
		const struct voter *known = voter_find(&before, raft_id);

		voters += conf.servers[i].role == REPLICA_VOTER;
		if (conf.servers[i].role != REPLICA_VOTER ||
		    raft_id == own->raft_id)
			continue;
		if (group->voter_count == VOTERS_MAX)
			return false;
		group->voters[group->voter_count++] =
			known ? *known : (struct voter){ .raft_id = raft_id };
	}
	return conf.committed && group->voter_count > voters / 2;
}

static uint64_t lowest_frontier(const struct watched_group *group, uint64_t now)
{
	uint64_t lowest = UINT64_MAX;

	for (unsigned i = 0; i < group->voter_count; i++) {
		const struct voter *voter = &group->voters[i];

		if (now - voter->replied_ms > REPLY_VALID_MS)
			return 0;
		if (voter->frontier < lowest)
			lowest = voter->frontier;
	}
	return lowest;
}

/*
 * The index is read first, so the configuration is at least as new. True: the
 * index that was awaited is confirmed.
 */
static bool update_group(struct watched_group *group,
			 const struct node_group *own, uint64_t now)
{
	group->applied = replica_applied(own->replica);
	group->frontier = 0;
	if (replica_is_whole(own->replica) && update_voters(group, own))
		group->frontier = MUTANT("witness_forgets")
					  ? UINT64_MAX
					  : lowest_frontier(group, now);
	if (group->awaited_ms > 0 &&
	    (group->frontier == 0 || group->frontier < group->awaited))
		return false;
	group->awaited = group->applied;
	group->awaited_ms = now;
	return true;
}

void witness_on_bodies_read(struct node *node, uint32_t from,
			    struct slice payload)
{
	struct witness *witness = node->witness;
	struct unpack in = unpack_of(payload);
	uint32_t number = unpack_u32(&in);
	uint64_t token = unpack_u64(&in);

	if (!unpack_end(&in) || !witness->groups || token != witness->nonce ||
	    number > DIRECTORY_GROUPS_MAX)
		return;
	for (unsigned i = 0; i < witness->groups[number].voter_count; i++) {
		struct voter *voter = &witness->groups[number].voters[i];

		voter->has_read |= voter->raft_id >> 32 == from;
	}
}

/* Model step B26, with the messages of node/control/last_copy.h. */
static void ask_to_read(struct witness *witness,
			const struct watched_group *group,
			const struct node_group *own)
{
	struct buf request = { 0 };
	bool unread = false;

	if (!own->audit || !own->audit->unread || group->frontier == 0)
		return;
	pack_u32(&request, own->number);
	pack_u64(&request, witness->nonce);
	for (unsigned i = 0; i < group->voter_count; i++) {
		if (group->voters[i].has_read)
			continue;
		unread = true;
		node_peers_tell(witness->job.node,
				(uint32_t)(group->voters[i].raft_id >> 32),
				TOLD_LAST_COPY_ASKED, buf_slice(&request));
	}
	own->audit->unread = unread;
	buf_fini(&request);
}

static unsigned count_waiting(const struct witness *witness)
{
	uint64_t now = job_now_ms(&witness->job);
	unsigned count = 0;

	for (unsigned i = 1; i < witness->job.node->group_count; i++) {
		uint64_t since = watched_at(witness, i)->awaited_ms;

		count += since > 0 && now - since >= WAITING_MS;
	}
	return count;
}

static enum err tick(struct job *job)
{
	struct witness *witness = job->state;
	struct node *node = witness->job.node;
	struct buf request = { 0 };
	bool confirmed = true;

	for (unsigned i = 1; i < node->group_count; i++) {
		confirmed &= update_group(watched_at(witness, i),
					  node_group(node, i),
					  job_now_ms(&witness->job));
		ask_to_read(witness, watched_at(witness, i),
			    node_group(node, i));
	}
	/* Mail since the last sample may be the first of an outage. */
	if (confirmed)
		witness->base = witness->last;
	sample_store(witness);
	pack_u64(&request, witness->nonce);
	node_peers_tell(node, 0, TOLD_FRONTIERS_ASKED, buf_slice(&request));
	buf_fini(&request);
	return ERR_NONE;
}

uint64_t witness_frontier(const struct witness *witness, uint32_t group)
{
	return witness->groups ? witness->groups[group].frontier : 0;
}

/* ---- releasing (model step B23) ---- */

static bool can_release(const struct witness *witness, unsigned place)
{
	const struct node *node = witness->job.node;
	const struct group_audit *audit = node_group(node, place)->audit;

	return node->is_witness && audit && !audit->unread &&
	       replica_get_witness(node_group(node, place)->replica) ==
		       WITNESS_ON &&
	       watched_at(witness, place)->frontier > 0 &&
	       job_now_ms(&witness->job) -
			       watched_at(witness, place)->awaited_ms <
		       LAG_MAX_MS;
}

/* Holds and false positives of the marks can leave bodies in an idle group. */
bool witness_wants_sweep(const struct witness *witness)
{
	uint64_t rested = job_now_ms(&witness->job) - witness->sweep_ended_ms;
	uint64_t took = witness->sweep_ended_ms - witness->sweep_began_ms;

	for (unsigned i = 1; i < witness->job.node->group_count; i++) {
		struct replica *replica =
			node_group(witness->job.node, i)->replica;

		if (!can_release(witness, i) || (stored_bytes(witness) == 0 &&
						 replica_missing(replica) == 0))
			continue;
		if (rested >= LEFTOVER_MS ||
		    watched_at(witness, i)->swept != replica_applied(replica))
			return rested >= REST_FACTOR * took ||
			       rested >= REST_MAX_MS;
	}
	return false;
}

bool witness_release_begin(struct witness *witness)
{
	bool any = false;

	witness->sweep_began_ms = job_now_ms(&witness->job);
	for (unsigned i = 1; i < witness->job.node->group_count; i++) {
		struct watched_group *group;

		if (!can_release(witness, i))
			continue;
		group = watched_at(witness, i);
		group->releasing = true;
		group->swept = group->applied;
		group->needed = 0;
		any = true;
	}
	return any;
}

bool witness_releases(const struct witness *witness, uint32_t group)
{
	return witness->groups && witness->groups[group].releasing;
}

enum witness_verdict witness_release_confirm(struct witness *witness)
{
	const struct node *node = witness->job.node;
	enum witness_verdict verdict = WITNESS_CONFIRMED;

	for (unsigned i = 1; i < node->group_count; i++) {
		struct watched_group *group = watched_at(witness, i);

		if (!group->releasing)
			continue;
		if (!can_release(witness, i))
			return WITNESS_FAILED;
		if (group->needed == 0)
			group->needed =
				replica_applied(node_group(node, i)->replica);
		if (group->applied < group->needed ||
		    group->frontier < group->needed)
			verdict = WITNESS_WAIT;
	}
	return verdict;
}

void witness_release_end(struct witness *witness, bool complete)
{
	witness->sweep_ended_ms = job_now_ms(&witness->job);
	sample_store(witness);
	for (unsigned i = 0; witness->groups && i <= DIRECTORY_GROUPS_MAX;
	     i++) {
		witness->groups[i].releasing = false;
		if (!complete)
			witness->groups[i].swept = 0;
	}
}

/* ---- status ---- */

struct witness_status witness_get_status(const struct witness *witness,
					 uint64_t free_bytes)
{
	struct witness_status status = { .lasts_ms = UINT64_MAX };
	uint64_t reserved = witness->job.node->settings->space_min;
	double lasts_ms;

	if (!witness->job.node->is_witness)
		return status;
	status.waiting_groups = count_waiting(witness);
	status.stored_bytes = stored_bytes(witness);
	if (free_bytes <= reserved ||
	    body_store_is_full(witness->job.node->bodies)) {
		status.lasts_ms = 0;
	} else if (status.waiting_groups > 0 && free_bytes != UINT64_MAX &&
		   status.stored_bytes > witness->base.bytes) {
		lasts_ms =
			(double)(free_bytes - reserved) /
			(double)(status.stored_bytes - witness->base.bytes) *
			(double)(job_now_ms(&witness->job) - witness->base.ms);
		status.lasts_ms = lasts_ms < (double)LASTS_MAX_MS
					  ? (uint64_t)lasts_ms
					  : LASTS_MAX_MS;
	}
	return status;
}

/* ---- the role ---- */

/*
 * Earlier replies are void: their sender may have become a witness since, and
 * released bodies because this node had them.
 */
static void begin(struct witness *witness)
{
	if (!witness->groups)
		witness->groups = mem_zalloc(DIRECTORY_GROUPS_MAX + 1,
					     sizeof(*witness->groups));
	for (unsigned i = 0; i <= DIRECTORY_GROUPS_MAX; i++) {
		witness->groups[i].voter_count = 0;
		witness->groups[i].frontier = 0;
		witness->groups[i].awaited_ms = 0;
	}
	witness->last.ms = 0;
	witness->nonce = random_u64(witness->job.node->random);
	job_run_within(&witness->job, 0);
}

/* The audit converts the replicas of the mail groups (group_audit.c). */
static void on_own_row(void *arg, const struct node_event *event)
{
	struct witness *witness = arg;
	struct node *node = witness->job.node;
	bool is_witness = event->member.row->roles == ROLES_WITNESS;

	if (witness->job.is_stopped || is_witness == node->is_witness)
		return;
	node->is_witness = is_witness;
	replica_set_witness(node_directory(node),
			    is_witness ? WITNESS_ON : WITNESS_OFF);
	if (is_witness) {
		LOG_INFO("this node is a witness: it keeps a message only "
			 "until the other replicas have it");
		begin(witness);
		node_announce(&node->events, NODE_EVENT_REPLICA_LOST);
	} else {
		LOG_INFO("this node is no longer a witness: it fetches all "
			 "messages of its groups");
	}
}

static bool is_wanted(struct job *job)
{
	return job->node->is_witness;
}

static void init(struct job *job)
{
	struct node *node = job->node;

	node->witness = job->state;
	node_subscribe(&node->events, NODE_EVENT_OWN_ROW, on_own_row, job);
	if (node->is_witness)
		begin(job->state);
}

static void fini(struct job *job)
{
	struct witness *witness = job->state;

	mem_free(witness->groups);
}

const struct job_type witness_job = {
	.name = "witness",
	JOB_STATE(struct witness),
	.run = tick,
	.is_wanted = is_wanted,
	.every_ms = TICK_MS,
	.is_basic = true,
	.init = init,
	.fini = fini,
};
