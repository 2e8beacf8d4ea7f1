/*
 * The audit of one mail group (group_audit.h).
 *
 * The read index comes first, because an older state has messages whose bodies
 * were rightly swept. After a failure the work is put back and tried again.
 */
#include "node/jobs/upkeep/group_audit.h"

#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/panic.h"
#include "node/bodies/repair.h"
#include "node/flow/flow.h"
#include "node/jobs/upkeep/row_walk.h"
#include "node/jobs/witness.h"
#include "raft/apply/missing.h"
#include "raft/replica/replica_report.h"
#include "raft/replica/replica_witness.h"
#include "store/bodies/cold/body_batch.h"

#define CANDIDATES_MAX 65536 /* of one walk; repair reports the rest again */
#define STEP_ROWS 4096
#define CATCH_UP_MS 1000
#define RETRY_MS 100
#define COMMIT_POLL_MS 5
#define COMMIT_POLLS_MAX 2000 /* then the next group gets its turn */
#define REST_FACTOR 9 /* walks that are not urgent take a tenth of the time */

struct candidate {
	struct sha256 hash; /* first */
	bool is_damage;
	bool referenced;
};

struct audit_walk {
	struct flow flow;
	struct group_audit *audit;
	enum {
		WALK_CATCHING_UP,
		WALK_QUEUED,
		WALK_HAS_TURN
	} state;
	struct audit_work work;
	uint64_t began_ms;
	uint64_t began_index;
	struct row_walk *rows;

	/* This step. */
	bool more;
	bool found_damage;
	struct buf damaged; /* hashes to be recorded */
	enum err err;
	unsigned polls;
};

enum {
	CATCH_UP,
	QUEUE,
	CHECK,
	RECORD,
	AWAIT_COMMIT
};

static uint64_t now_ms(const struct group_audit *audit)
{
	return clock_mono_ms(io_loop_clock(audit->group->node->main));
}

/* ---- candidates ---- */

static size_t candidate_count(const struct audit_work *work)
{
	return work->candidates.len / sizeof(struct candidate);
}

static int by_hash(const void *a, const void *b)
{
	return memcmp(a, b, SHA256_SIZE);
}

static void candidates_sort(struct audit_work *work)
{
	struct candidate *list = (void *)work->candidates.data;
	size_t count = candidate_count(work);
	size_t last = 0;

	if (count == 0)
		return;
	qsort(list, count, sizeof(*list), by_hash);
	for (size_t i = 1; i < count; i++)
		if (by_hash(&list[last], &list[i]) == 0)
			list[last].is_damage |= list[i].is_damage;
		else
			list[++last] = list[i];
	work->candidates.len = (last + 1) * sizeof(*list);
}

static struct candidate *candidate_find(const struct audit_work *work,
					const struct sha256 *hash)
{
	if (work->candidates.len == 0)
		return NULL;
	return bsearch(hash, work->candidates.data, candidate_count(work),
		       sizeof(struct candidate), by_hash);
}

void group_audit_add(struct group_audit *audit, const struct sha256 *hash,
		     enum audit_reason reason)
{
	const struct candidate candidate = {
		.hash = *hash,
		.is_damage = reason != AUDIT_UNREACHABLE,
	};

	audit->next.suspects |= reason == AUDIT_DAMAGED;
	if (candidate_count(&audit->next) < CANDIDATES_MAX)
		buf_add(&audit->next.candidates, &candidate, sizeof(candidate));
	else if (reason == AUDIT_DAMAGED)
		audit->next.all = true;
}

void group_audit_add_all(struct group_audit *audit)
{
	audit->next.all = true;
	audit->next.suspects = true;
}

/* ---- on a worker ---- */

static enum err note_absent(struct audit_walk *walk, const struct sha256 *hash)
{
	const struct candidate *candidate = candidate_find(&walk->work, hash);
	struct store_env *env = replica_env(walk->audit->replica);
	enum missing_state state;
	struct store_txn *txn;
	enum err err = env ? store_read_begin(env, &txn) : ERR_UNAVAILABLE;

	if (err)
		return err;
	state = missing_state_of(txn, hash);
	err = store_txn_error(txn);
	store_end(&txn);
	if (err || state == MISSING_EXEMPT ||
	    (state == MISSING_AWAITED && !(candidate && candidate->is_damage)))
		return err;
	walk->found_damage = true;
	if (state != MISSING_DAMAGED)
		buf_add(&walk->damaged, hash, sizeof(*hash));
	return ERR_NONE;
}

static enum err check_body(struct audit_walk *walk, const struct sha256 *hash)
{
	struct candidate *candidate = candidate_find(&walk->work, hash);
	struct body_store *bodies = walk->flow.node->bodies;
	uint64_t length;
	enum err err;

	if (candidate)
		candidate->referenced = true;
	if (!walk->work.all && !(candidate && candidate->is_damage))
		return ERR_NONE;
	body_index_read_around(bodies, hash);
	err = body_length(bodies, hash, &length);
	return err == ERR_MISSING_BODY ? note_absent(walk, hash) : err;
}

/* What it has found before a failure is recorded too. */
static enum err check_some(struct flow *flow)
{
	struct audit_walk *walk = flow->owner;
	struct walked_rows rows;

	if (!walk->rows) {
		candidates_sort(&walk->work);
		walk->began_index = replica_applied(walk->audit->replica);
		walk->rows = row_walk_new(walk->audit->group);
	}
	buf_clear(&walk->damaged);
	walk->err = row_walk_step(walk->rows, STEP_ROWS, &rows);
	walk->more = rows.more;
	for (size_t i = 0; !walk->err && i < rows.count; i++)
		walk->err = check_body(walk, &rows.at[i].hash);
	return ERR_NONE;
}

/* ---- on the log loop ---- */

static enum err record_findings(struct flow *flow)
{
	struct audit_walk *walk = flow->owner;
	const struct candidate *list = (const void *)walk->work.candidates.data;
	struct replica *replica = walk->audit->replica;

	if (walk->damaged.len > 0)
		replica_bodies_damaged(replica, buf_slice(&walk->damaged));
	/* An entry that has brought a body since has a higher index. */
	if (!walk->err && !walk->more)
		for (size_t i = 0; i < candidate_count(&walk->work); i++)
			if (!list[i].referenced)
				replica_body_unnamed(replica, &list[i].hash,
						     walk->began_index);
	return ERR_NONE;
}

/* ---- the steps ---- */

static struct flow_next catch_up(struct flow *flow)
{
	struct audit_walk *walk = flow->owner;

	walk->audit->turn->active++;
	flow->read_deadline_ms = CATCH_UP_MS;
	return flow_read_index_of(flow, walk->audit->replica, QUEUE);
}

/* take_turn ends this wait. */
static struct flow_next queue(struct flow *flow)
{
	struct audit_walk *walk = flow->owner;

	walk->audit->turn->active--;
	walk->state = WALK_QUEUED;
	group_audit_advance(walk->audit);
	return flow_wait(CHECK);
}

static struct flow_next check(struct flow *flow)
{
	struct audit_walk *walk = flow->owner;

	MUST(walk->state == WALK_HAS_TURN);
	walk->polls = 0;
	return flow_on_pool(flow, check_some, RECORD);
}

static struct flow_next record(struct flow *flow)
{
	return flow_on(flow, io_loop_executor(flow->node->log), record_findings,
		       AWAIT_COMMIT);
}

static struct flow_next await_commit(struct flow *flow)
{
	struct audit_walk *walk = flow->owner;
	struct group_audit *audit = walk->audit;

	audit->found_damage |= walk->found_damage;
	if (audit->turn->stopped || walk->polls++ == COMMIT_POLLS_MAX ||
	    node_group_find(flow->node, audit->group->number) != audit->group)
		walk->err = ERR_UNAVAILABLE;
	if (!walk->err && replica_damage_is_queued(audit->replica))
		return flow_delay(flow, COMMIT_POLL_MS, AWAIT_COMMIT);
	if (walk->damaged.len > 0 ||
	    (walk->found_damage && walk->work.suspects && !walk->more))
		repair_wake(flow->node->repair);
	return flow_check(flow, walk->err, walk->more ? CHECK : FLOW_DONE);
}

static const struct flow_step steps[] = {
	[CATCH_UP] = { "catch up", catch_up, THEN(QUEUE) },
	[QUEUE] = { "wait for the turn", queue, THEN(CHECK), WAITS_LONG },
	[CHECK] = { "look for bodies", check, THEN(RECORD), WAITS_LONG },
	[RECORD] = { "record the damage", record, THEN(AWAIT_COMMIT) },
	[AWAIT_COMMIT] = { "wait until it is stored", await_commit,
			   THEN(AWAIT_COMMIT, CHECK) },
};

static const struct flow_table table = FLOW_TABLE("the body audit", steps);

/* ---- walks ---- */

static void walk_free(struct group_audit *audit)
{
	struct audit_walk *walk = audit->walk;

	audit->walk = NULL;
	row_walk_free(&walk->rows);
	buf_fini(&walk->work.candidates);
	buf_fini(&walk->damaged);
	mem_free(walk);
}

static void walk_ended(struct flow *flow)
{
	struct audit_walk *walk = flow->owner;
	struct group_audit *audit = walk->audit;
	uint64_t now = now_ms(audit);

	if (flow->err)
		audit->retry_at_ms = now + RETRY_MS;
	else
		audit->rested_at_ms =
			now + REST_FACTOR * (now - walk->began_ms);
	if (flow->err && walk->work.suspects)
		group_audit_add_all(audit);
	if (walk->state == WALK_HAS_TURN)
		audit->turn->taken = false;
	audit->turn->active--;
	walk_free(audit);
	audit->turn->ended(audit->turn);
}

static void walk_begin(struct group_audit *audit)
{
	struct node *node = audit->group->node;

	audit->walk = mem_zalloc(1, sizeof(*audit->walk));
	audit->walk->audit = audit;
	flow_init(&audit->walk->flow, node, node->main, audit->walk);
	flow_start(&audit->walk->flow, &table, walk_ended);
}

static void take_turn(struct group_audit *audit)
{
	struct audit_walk *walk = audit->walk;

	audit->turn->taken = true;
	audit->turn->active++;
	walk->state = WALK_HAS_TURN;
	walk->work = audit->next;
	audit->next = (struct audit_work){ 0 };
	walk->began_ms = now_ms(audit);
	flow_resume(&walk->flow, ERR_NONE);
}

static bool is_due(const struct group_audit *audit)
{
	uint64_t now = now_ms(audit);

	if (now < audit->retry_at_ms || !replica_env(audit->replica))
		return false;
	return audit->next.suspects ||
	       (audit->next.candidates.len > 0 && now >= audit->rested_at_ms);
}

/* ---- on a witness ---- */

/*
 * A witness cannot tell a lost body from a released one. A suspicion therefore
 * lasts until the other voters have all that its log had at the time.
 */
static void doubt_instead_of_walking(struct group_audit *audit)
{
	const struct node_group *group = audit->group;
	struct replica_status status;
	uint64_t last;

	replica_get_status(audit->replica, &status);
	last = status.last_index > 0 ? status.last_index : UINT64_MAX;
	if (audit->next.suspects || audit->doubted > last)
		audit->doubted = last;
	buf_fini(&audit->next.candidates);
	audit->next = (struct audit_work){ 0 };
	if (witness_frontier(group->node->witness, group->number) >=
	    audit->doubted)
		audit->doubted = 0;
}

/* Model step B25 (test/model/bodies.c). */
static void follow_role(struct group_audit *audit)
{
	const struct node *node = audit->group->node;
	struct replica *replica = audit->replica;
	enum replica_witness state = replica_get_witness(replica);

	if (node->is_witness) {
		audit->unread |= state != WITNESS_ON;
		/* Its rows of missing bodies are about to go. */
		audit->next.suspects |= replica_has_damage(replica);
		replica_set_witness(replica, WITNESS_ON);
	} else if (state == WITNESS_ON &&
		   !witness_releases(node->witness, audit->group->number)) {
		replica_set_witness(replica, WITNESS_ENDING);
	} else if (state == WITNESS_ENDED) {
		audit->doubted = 0;
		group_audit_add_all(audit);
		replica_set_unverified(replica, true);
		replica_set_witness(replica, WITNESS_OFF);
	}
	if (replica_is_witness(replica)) {
		audit->was_witness = true;
		doubt_instead_of_walking(audit);
	} else if (!group_audit_suspects(audit) &&
		   !replica_has_damage(replica)) {
		audit->was_witness = false;
	}
}

/* ---- for body_audit.c ---- */

void group_audit_advance(struct group_audit *audit)
{
	bool damaged = replica_has_damage(audit->replica);

	if (audit->turn->stopped)
		return;
	follow_role(audit);
	if (damaged && !audit->was_damaged) /* apply records damage too */
		repair_wake(audit->group->node->repair);
	audit->was_damaged = damaged;
	if (!audit->walk && !damaged)
		audit->found_damage = false;
	if (!audit->walk && is_due(audit))
		walk_begin(audit);
	else if (audit->walk && audit->walk->state == WALK_QUEUED &&
		 !audit->turn->taken)
		take_turn(audit);
}

bool group_audit_suspects(const struct group_audit *audit)
{
	return audit->next.suspects || audit->doubted > 0 ||
	       (audit->walk && audit->walk->work.suspects);
}

/* ---- life ---- */

struct group_audit *group_audit_new(struct node_group *group,
				    struct audit_turn *turn)
{
	struct group_audit *audit = mem_zalloc(1, sizeof(*audit));

	audit->group = group;
	audit->replica = atomic_load(&group->replica);
	audit->turn = turn;
	audit->unread = group->reopened;
	return audit;
}

void group_audit_free(struct group_audit *audit)
{
	if (audit->walk)
		walk_free(audit);
	buf_fini(&audit->next.candidates);
	mem_free(audit);
}
