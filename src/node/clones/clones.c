/*
 * Claims, roll calls and rulings (clones.h).
 *
 * Only an answer to a call that was sent after the claim proves a copy: both
 * processes then existed at the same time. A node that has merely restarted can
 * therefore never be taken for one.
 */
#include "node/clones/clones.h"

#include <stdio.h>

#include "base/fault.h"
#include "base/log.h"
#include "base/mem.h"
#include "node/clones/home.h"
#include "node/clones/search.h"
#include "node/clones/wire.h"
#include "node/control/reports.h"
#include "node/core/admin_string.h"
#include "node/core/node_peers.h"
#include "node/core/node_read.h"
#include "node/flow/job.h"
#include "node/mesh/peers_claims.h"

/* Further claimants stay refused, and try again. */
#define CLAIMS_MAX PEERS_MAX

#define CALL_MS 250      /* between two calls */
#define CALLS_AWAITED 2  /* before a decision, so that all can answer */
#define SIGHTINGS_MAX 16 /* a new one replaces the oldest */
#define SIGHTING_MS (UINT64_C(24) * 60 * 60 * 1000)
#define WRITE_RETRY_MS 60000

struct claim {
	struct peers_claim by; /* of an inquiry, `start` is its search */
	bool inquires;
	uint64_t nonce;
	uint64_t renewed_ms;
	unsigned calls;
	bool answered;       /* the claimant itself has: others admit it */
	uint64_t rival_home; /* of another process that has; 0: none */
	bool is_copy;
};

struct sighting {
	uint32_t node; /* 0: unused */
	char host[IO_ADDR_TEXT_MAX];
	uint64_t at_ms;
	bool is_former; /* the node has since taken a newer home */
};

struct clones {
	struct job job; /* the roll calls */

	struct home home;
	struct home stored; /* the file; a worker's while it is written */

	struct claim claims[CLAIMS_MAX];
	unsigned claim_count;

	/* Homes that have inquired here, and so know how long to wait. */
	uint64_t inquirers[PEERS_MAX];
	unsigned next_inquirer;

	struct sighting sightings[SIGHTINGS_MAX];
};

/* ---- the file ---- */

static enum err write_home(struct flow *flow)
{
	struct home *stored = &flow->node->clones->stored;
	const char *data = flow->node->settings->data;
	enum err err = home_write(data, stored);

	if (err) {
		LOG_WARN("cannot write %s/home: %s", data, err_text(err));
		stored->id = 0;
	}
	return err;
}

static struct flow_next store_home(struct flow *flow)
{
	struct clones *clones = flow->node->clones;

	if (home_eq(&clones->home, &clones->stored))
		return flow_end(flow, ERR_NONE);
	clones->stored = clones->home;
	return flow_on_pool(flow, write_home, 0);
}

static const struct flow_step home_steps[] = {
	{ "write it", store_home, THEN(0) },
};

static const struct flow_table home_table =
	FLOW_TABLE("the file home", home_steps);

const struct job_type home_file_job = {
	.name = "home-file",
	.table = &home_table,
	.retry_ms = WRITE_RETRY_MS,
	.is_basic = true,
	.finishes_run = true,
};

/* ---- rulings ---- */

/* NULL: the list is full. */
static struct peers_ruling *ruling_for(struct peers_rulings *rulings,
				       uint32_t node)
{
	for (unsigned i = 0; i < rulings->count; i++)
		if (rulings->at[i].node == node)
			return &rulings->at[i];
	if (rulings->count == PEERS_MAX)
		return NULL;
	rulings->at[rulings->count] =
		(struct peers_ruling){ .node = node, .home = PEER_HOME_FIRST };
	return &rulings->at[rulings->count++];
}

static void publish(const struct clones *clones)
{
	const struct home *home = &clones->home;
	struct peers_rulings rulings = { .self = home_whereabouts(home) };

	for (size_t i = 0; i < home->member_count; i++)
		rulings.at[rulings.count++] = (struct peers_ruling){
			.node = home->members[i].node,
			.home = home->members[i].home,
		};
	for (unsigned i = 0; i < clones->claim_count; i++) {
		const struct claim *claim = &clones->claims[i];
		struct peers_ruling *ruling =
			claim->is_copy && !claim->inquires
				? ruling_for(&rulings, claim->by.node)
				: NULL;

		if (!ruling)
			continue;
		ruling->copy_location = claim->by.where.location;
		ruling->copy_start = claim->by.start;
		ruling->original_home = claim->rival_home;
	}
	peers_set_rulings(clones->job.node->peers, &rulings);
}

/* ---- sightings ---- */

static void send_call(struct clones *clones, uint32_t to,
		      const struct roll_call *call)
{
	struct buf payload = { 0 };

	roll_call_encode(call, &payload);
	node_peers_tell(clones->job.node, to, TOLD_ROLL_CALL,
			buf_slice(&payload));
	buf_fini(&payload);
}

static void note_sighting(struct clones *clones, const struct roll_call *call)
{
	struct sighting *entry = clones->sightings;

	for (unsigned i = 0; i < SIGHTINGS_MAX; i++) {
		struct sighting *other = &clones->sightings[i];

		if (other->node == call->node &&
		    strcmp(other->host, call->host) == 0) {
			entry = other;
			break;
		}
		if (other->at_ms < entry->at_ms)
			entry = other;
	}
	entry->node = call->node;
	entry->is_former = call->where.home != 0;
	entry->at_ms = job_now_ms(&clones->job);
	(void)snprintf(entry->host, sizeof(entry->host), "%s", call->host);
}

static void report_copy(struct clones *clones, struct claim *claim)
{
	struct roll_call call = {
		.kind = ROLL_CALL_REFUSED,
		.caller = clones->job.node->identity.node,
		.node = claim->by.node,
	};

	claim->is_copy = true;
	if (claim->by.where.home != 0 &&
	    claim->by.where.home < claim->rival_home) {
		call.where = claim->by.where;
		LOG_WARN("node %u: its former data directory was started at %s "
			 "and is refused, because a moved or copied one has "
			 "taken its place",
			 claim->by.node, claim->by.host);
	} else {
		LOG_WARN("node %u: a copy of it was started at %s and is "
			 "refused, because the original is running",
			 claim->by.node, claim->by.host);
	}
	memcpy(call.host, claim->by.host, sizeof(call.host));
	note_sighting(clones, &call);
	send_call(clones, 0, &call);
}

static json_t *name_json(const struct node *node, uint32_t id)
{
	struct directory_member row;
	struct store_txn *txn;
	json_t *name = NULL;

	if (node_read_begin(node, 0, &txn)) {
		if (directory_member_find(txn, id, &row))
			name = admin_string(row.name);
		store_end(&txn);
	}
	return name ? name : json_sprintf("node %u", id);
}

json_t *clones_json(const struct clones *clones)
{
	json_t *list = json_array();

	for (unsigned i = 0; i < SIGHTINGS_MAX; i++) {
		const struct sighting *seen = &clones->sightings[i];
		uint64_t age_ms = job_now_ms(&clones->job) - seen->at_ms;

		if (seen->node == 0 || age_ms >= SIGHTING_MS)
			continue;
		json_array_append_new(
			list, json_pack("{s:I, s:o, s:s, s:I, s:b}", "node",
					(json_int_t)seen->node, "name",
					name_json(clones->job.node, seen->node),
					"host", seen->host, "age_ms",
					(json_int_t)age_ms, "former",
					seen->is_former));
	}
	return list;
}

/* ---- deciding ---- */

static bool has_inquired(const struct clones *clones, uint64_t home)
{
	for (unsigned i = 0; i < PEERS_MAX; i++)
		if (clones->inquirers[i] == home)
			return true;
	return false;
}

/* A node that has just started gives the original the time to link. */
static bool original_is_gone(const struct clones *clones,
			     const struct claim *claim)
{
	const struct node *node = clones->job.node;
	uint64_t silent_ms = reports_age_ms(node->reports, claim->by.node);

	if (silent_ms == UINT64_MAX)
		return claim->by.dialled || !node_peers_are_awaited(node);
	if (has_inquired(clones, claim->by.where.home))
		return silent_ms >= REPORTS_BELIEVED_MS;
	return silent_ms >= TUNED(search_long_ms, SEARCH_LONG_MS);
}

static void admit(struct clones *clones, const struct claim *claim)
{
	const struct peers_claim *by = &claim->by;

	if (by->where.home == 0 ||
	    by->where.home == home_of_member(&clones->home, by->node))
		return;
	LOG_INFO("node %u: its data directory has moved; admitting it from %s",
		 by->node, by->host);
	home_set_member(&clones->home, by->node, by->where.home);
	job_wake(job_find(clones->job.node, &home_file_job));
	publish(clones);
}

/*
 * If members have admitted both processes, this one has missed a move or the
 * others have: all then side with the newer home.
 */
static void decide(struct clones *clones, struct claim *claim)
{
	bool prevails =
		claim->answered && claim->by.where.home > claim->rival_home;

	if (claim->inquires || claim->is_copy || claim->calls < CALLS_AWAITED)
		return;
	if (claim->rival_home != 0 && !prevails) {
		report_copy(clones, claim);
		publish(clones);
	} else if (prevails || original_is_gone(clones, claim)) {
		admit(clones, claim);
	}
}

/* ---- roll calls ---- */

/* The write also shows whether a rebooted machine still has the old link. */
static void call_member(struct clones *clones, const struct claim *claim)
{
	const struct roll_call call = {
		.kind = ROLL_CALL_ASK,
		.caller = clones->job.node->identity.node,
		.node = claim->by.node,
		.nonce = claim->nonce,
	};

	if (!claim->is_copy)
		send_call(clones, 0, &call);
}

static enum err call_all(struct job *job)
{
	struct clones *clones = job->state;
	bool rulings_end = false;
	unsigned kept = 0;

	for (unsigned i = 0; i < clones->claim_count; i++) {
		const struct claim *claim = &clones->claims[i];

		if (job_now_ms(&clones->job) - claim->renewed_ms <
		    PEERS_REFUSAL_MS)
			clones->claims[kept++] = *claim;
		else
			rulings_end |= claim->is_copy;
	}
	clones->claim_count = kept;
	if (rulings_end)
		publish(clones);
	for (unsigned i = 0; i < kept; i++) {
		clones->claims[i].calls++;
		decide(clones, &clones->claims[i]);
		call_member(clones, &clones->claims[i]);
	}
	if (kept > 0)
		job_run_within(job, CALL_MS);
	return ERR_NONE;
}

static void take_answer(struct clones *clones, const struct roll_call *call)
{
	for (unsigned i = 0; i < clones->claim_count; i++) {
		struct claim *claim = &clones->claims[i];

		if (claim->nonce != call->nonce || claim->by.node != call->node)
			continue;
		if (call->where.location == claim->by.where.location)
			claim->answered = true;
		else
			claim->rival_home = call->where.home;
	}
}

/* A relay passes a call on once in each direction. */
void clones_take_roll_call(struct node *node, uint32_t from,
			   struct slice payload)
{
	struct clones *clones = node->clones;
	uint32_t self = node->identity.node;
	struct roll_call call;

	if (!roll_call_decode(payload, &call))
		return;
	switch (call.kind) {
	case ROLL_CALL_ASK:
		if (call.node == self) {
			call.kind = ROLL_CALL_HERE;
			call.where = home_whereabouts(&clones->home);
			send_call(clones, from, &call);
		} else if (from == call.caller) {
			send_call(clones, call.node, &call);
		}
		return;
	case ROLL_CALL_HERE:
		if (call.caller == self)
			take_answer(clones, &call);
		else if (from == call.node)
			send_call(clones, call.caller, &call);
		return;
	case ROLL_CALL_REFUSED:
		note_sighting(clones, &call);
		return;
	}
}

/* ---- claims ---- */

/* NULL: there are too many. */
static struct claim *renew_claim(struct clones *clones,
				 const struct peers_claim *by, bool inquires)
{
	struct claim *claim = clones->claims;

	for (; claim < clones->claims + clones->claim_count; claim++) {
		if (claim->by.node != by->node ||
		    claim->by.start != by->start ||
		    claim->by.where.location != by->where.location ||
		    claim->inquires != inquires)
			continue;
		claim->by.dialled |= by->dialled;
		claim->renewed_ms = job_now_ms(&clones->job);
		return claim;
	}
	if (clones->claim_count == CLAIMS_MAX)
		return NULL;
	clones->claim_count++;
	*claim = (struct claim){
		.by = *by,
		.inquires = inquires,
		.nonce = random_u64(clones->job.node->random),
		.renewed_ms = job_now_ms(&clones->job),
	};
	call_member(clones, claim);
	job_run_within(&clones->job, CALL_MS);
	return claim;
}

/* What a link's loop hands to the main loop. */
struct notice {
	struct task task;
	struct node *node;
	struct peers_claim claim;
	struct peers_asked *asked; /* of an inquiry */
	uint32_t reporter;         /* of the news that this node is a copy */
	uint64_t original_home;
};

static void post(struct notice notice, task_run *run)
{
	struct notice *posted = mem_alloc(sizeof(*posted));

	*posted = notice;
	task_post(io_loop_executor(notice.node->main), &posted->task, run);
}

static void claimed(struct task *task)
{
	struct notice *notice = container_of(task, struct notice, task);

	if (!notice->node->stopping)
		(void)renew_claim(notice->node->clones, &notice->claim, false);
	mem_free(notice);
}

static void on_claim(void *arg, const struct node_event *event)
{
	post((struct notice){ .node = arg, .claim = *event->claim }, claimed);
}

/* ---- inquiries ---- */

/* False: the key is not that member's. */
static bool look_up(const struct notice *notice, uint32_t *start_r)
{
	struct slice key = sha256_slice(&notice->asked->key_hash);
	struct directory_member row;
	struct store_txn *txn;
	bool is_member;

	if (!node_read_begin(notice->node, 0, &txn))
		return false;
	is_member = directory_member_find(txn, notice->claim.node, &row) &&
		    (slice_eq(row.key_hash, key) ||
		     slice_eq(row.next_key_hash, key));
	*start_r = (uint32_t)slots_registered(txn, notice->claim.node);
	return node_read_end(&txn) && is_member;
}

static void answer_inquiry(struct clones *clones, const struct notice *notice,
			   struct inquiry_answer *answer)
{
	const struct node *node = clones->job.node;
	struct claim *claim = renew_claim(clones, &notice->claim, true);
	uint64_t home = notice->claim.where.home;
	struct buf bytes = { 0 };

	answer->silent_ms = reports_age_ms(node->reports, notice->claim.node);
	answer->alive = notice->claim.node == node->identity.node ||
			(claim && claim->rival_home != 0);
	if (answer->alive && claim && !claim->is_copy)
		report_copy(clones, claim);
	if (!has_inquired(clones, home))
		clones->inquirers[clones->next_inquirer++ % PEERS_MAX] = home;
	inquiry_answer_encode(answer, &bytes);
	peers_answer(node->peers, notice->asked, buf_slice(&bytes));
	buf_fini(&bytes);
}

static void inquired(struct task *task)
{
	struct notice *notice = container_of(task, struct notice, task);
	struct node *node = notice->node;
	struct inquiry_answer answer;

	if (node->clones && !node->stopping && look_up(notice, &answer.start))
		answer_inquiry(node->clones, notice, &answer);
	else
		peers_refuse(node->peers, notice->asked,
			     "this node cannot answer the inquiry");
	mem_free(notice);
}

bool clones_take_inquiry(struct node *node, struct peers_asked *asked)
{
	struct notice notice = { .node = node, .asked = asked };
	struct inquiry_question question;

	if (!inquiry_question_decode(asked->ask, &question))
		return false;
	notice.claim.node = question.node;
	notice.claim.start = question.search;
	notice.claim.where = question.where;
	io_addr_host(&asked->addr, notice.claim.host);
	post(notice, inquired);
	return true;
}

/* ---- this node is called a copy ---- */

static bool hears_members(const struct node *node)
{
	struct directory_member row;
	struct directory_walk walk;
	struct store_txn *txn;
	bool hears = false;

	if (!node_read_begin(node, 0, &txn))
		return false;
	directory_member_walk(&walk, txn);
	while (directory_member_next(&walk, &row))
		hears |= row.node != node->identity.node &&
			 reports_age_ms(node->reports, row.node) <
				 REPORTS_BELIEVED_MS;
	directory_walk_end(&walk);
	store_end(&txn);
	return hears;
}

static void log_displaced(const struct notice *notice)
{
	const struct node *node = notice->node;

	if (notice->original_home <= node->clones->home.id)
		LOG_ERROR("%s is a copy of the node %s, which is running "
			  "according to node %u: stopping. %s",
			  node->settings->data, node->identity.name,
			  notice->reporter, SEARCH_ADVICE);
	else
		LOG_ERROR("a moved or copied data directory has taken the "
			  "place of %s while this one was away, according to "
			  "node %u: stopping. Keep %s until `murderctl status` "
			  "on another node shows the right address for %s. If "
			  "that is a test copy, stop it and start this node "
			  "again",
			  node->identity.name, notice->reporter,
			  node->settings->data, node->identity.name);
}

/* A copied cluster would say the same of the original, whose home is older. */
static void called_copy(struct task *task)
{
	struct notice *notice = container_of(task, struct notice, task);
	struct node *node = notice->node;

	if (!node->stopping && !node->displaced &&
	    (notice->original_home <= node->clones->home.id ||
	     !hears_members(node))) {
		log_displaced(notice);
		node->displaced = true;
		node_stop(node);
	}
	mem_free(notice);
}

static void on_called_copy(void *arg, const struct node_event *event)
{
	post((struct notice){ .node = arg,
			      .reporter = event->copy.reporter,
			      .original_home = event->copy.original_home },
	     called_copy);
}

/* ---- the job ---- */

/* It reads the file, and blocks for that. */
static void init(struct job *job)
{
	struct clones *clones = job->state;
	struct node *node = job->node;

	node->clones = clones;
	(void)home_read(node->settings->data, &clones->stored);
	clones->home = clones->stored;
	home_settle(&clones->home, node->settings);
	publish(clones);
	node_subscribe(&node->events, NODE_EVENT_CLAIMED, on_claim, node);
	node_subscribe(&node->events, NODE_EVENT_CALLED_COPY, on_called_copy,
		       node);
}

const struct job_type clones_job = {
	.name = "roll-calls",
	JOB_STATE(struct clones),
	.run = call_all,
	.first_ms = JOB_NEVER,
	.is_basic = true,
	.init = init,
};

uint64_t clones_era(const struct clones *clones)
{
	return clones->home.era;
}
