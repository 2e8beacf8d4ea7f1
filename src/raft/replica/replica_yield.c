/*
 * A leader that should not lead gives way (R13, R5).
 *
 * Its disk is full: it could only refuse what the group may well take. Or its
 * disk does not answer: a write or sync that never returns is no error, so the
 * process lives on, its heartbeats go out, and the group waits for an entry
 * that will never be durable. Or its node is a witness.
 *
 * Happy path: a voter that has all entries and neither trouble takes over.
 * Failures: there is none, or it does not come about. A full disk then goes on
 * with what frees space. Who waits for his disk falls silent, if the others are
 * a majority by themselves: they elect somebody, as if it were dead.
 */
#include "raft/replica/replica_impl.h"

#include "base/fault.h"
#include "base/log.h"
#include "raft/replica/replica_witness.h"

/* Between two attempts to hand over, and before it falls silent. */
#define YIELD_MS 1000

/* Whose report is older may be dead. */
#define REPORT_FRESH_MS (4 * REPLICA_REPORT_MS)

/* ---- the disk ---- */

void replica_set_sick(struct replica *replica, bool sick)
{
	replica->yield.sick = sick;
}

static bool is_unfit(const struct replica_yield *yield)
{
	return yield->stalls || yield->sick;
}

static bool is_behind(const struct replica *replica,
		      const struct compat_view *view)
{
	const struct replica_io *io = &replica->io;

	return view->last_stored < view->last_index ||
	       io->gate_durable < io->gate_queued;
}

/*
 * It answers as long as one of the two moves on, or nothing is asked of it. A
 * process that stood still knows nothing yet.
 */
static void watch_disk(struct replica *replica, const struct compat_view *view)
{
	struct replica_yield *yield = &replica->yield;
	uint64_t now = replica_now(replica);
	uint64_t gate = replica->io.gate_durable;
	bool stalls;

	if (!is_behind(replica, view) || yield->stored != view->last_stored ||
	    yield->gate != gate || now - yield->looked_ms > YIELD_MS)
		yield->moved_ms = now;
	yield->looked_ms = now;
	yield->stored = view->last_stored;
	yield->gate = gate;
	stalls = now - yield->moved_ms >= REPLICA_DISK_MS;
	if (!stalls && !yield->sick)
		replica->io.silent_term = 0;
	if (stalls != yield->stalls)
		LOG_ERROR("group %u: the log's disk %s", replica->options.group,
			  stalls ? "is not responding" : "is responding again");
	yield->stalls = stalls;
}

/* ---- who could lead ---- */

struct others {
	unsigned voters; /* without this one */
	unsigned well;   /* of them: they live, and so do their disks */
	unsigned roomy;  /* of those: their disks are not full */
	uint64_t heir;   /* raft id of one that could lead at once; 0: none */
	uint64_t eldest; /* the lowest of these ids */
};

static bool is_well(const struct replica *replica,
		    const struct replica_heard *heard)
{
	const struct replica_report *report = &heard->report;

	return heard->at_ms != 0 &&
	       replica->yield.looked_ms < heard->at_ms + REPORT_FRESH_MS &&
	       !report->parked && !report->importing && !report->stalls;
}

/* False if the other voter would only hand leadership back. */
static bool may_succeed(const struct replica *replica,
			const struct replica_report *other)
{
	if (is_unfit(&replica->yield))
		return true;
	if (replica_is_witness(replica))
		return !other->witness;
	return !other->full && !(other->witness && replica_is_full(replica));
}

static void look_at_voter(struct replica *replica, uint64_t raft_id,
			  uint64_t last, struct others *others)
{
	const struct replica_heard *heard =
		replica_report_heard(replica, raft_id);

	others->voters++;
	if (heard == NULL || !is_well(replica, heard))
		return;
	others->well++;
	others->roomy += !heard->report.full;
	if (replica_io_matched(&replica->io, raft_id) == last &&
	    may_succeed(replica, &heard->report)) {
		if (others->heir == 0 || !heard->report.witness)
			others->heir = raft_id;
		if (others->eldest == 0 || raft_id < others->eldest)
			others->eldest = raft_id;
	}
}

static struct others look_at_others(struct replica *replica,
				    const struct compat_view *view)
{
	const struct raft_configuration *conf = compat_conf(&replica->raft);
	struct others others = { 0 };

	for (unsigned i = 0; i < conf->n; i++)
		if (conf->servers[i].role == RAFT_VOTER &&
		    conf->servers[i].id != replica->options.raft_id)
			look_at_voter(replica, conf->servers[i].id,
				      view->last_index, &others);
	if (others.heir == 0)
		replica_io_keep_level(&replica->io);
	return others;
}

uint64_t replica_heir(struct replica *replica)
{
	struct compat_view view;

	replica_view(replica, &view);
	return look_at_others(replica, &view).heir;
}

bool replica_others_have_room(struct replica *replica)
{
	struct compat_view view;
	struct others others;

	if (!replica_is_live(replica))
		return false;
	replica_view(replica, &view);
	if (view.state != RAFT_LEADER)
		return false;
	others = look_at_others(replica, &view);
	return others.roomy > (others.voters + 1) / 2;
}

bool replica_hand_over(struct replica *replica)
{
	struct compat_view view;
	uint64_t eldest;

	if (!replica_is_live(replica))
		return false;
	replica_view(replica, &view);
	if (view.state != RAFT_LEADER)
		return false;
	eldest = look_at_others(replica, &view).eldest;
	return eldest != 0 && replica_transfer(replica, eldest) == ERR_NONE;
}

/* ---- giving way ---- */

static void fall_silent(struct replica *replica)
{
	PROBE("yield: a leader waits for its disk and falls silent");
	LOG_ERROR("group %u: the log's disk is stalled; pausing heartbeats so "
		  "that another leader is elected",
		  replica->options.group);
	replica->io.silent_term = replica->yield.term;
}

static void give_way(struct replica *replica, const struct compat_view *view)
{
	struct replica_yield *yield = &replica->yield;
	struct others others = look_at_others(replica, view);
	uint64_t now = replica_now(replica);

	if (yield->term != view->term) {
		yield->term = view->term;
		yield->since_ms = now;
		yield->tried_ms = 0;
	}
	/* They are a majority also without this one. */
	if (is_unfit(yield) && now - yield->since_ms >= YIELD_MS &&
	    others.well > (others.voters + 1) / 2 &&
	    replica->io.silent_term != view->term)
		fall_silent(replica);
	if (others.heir == 0 ||
	    (yield->tried_ms != 0 && now - yield->tried_ms < YIELD_MS))
		return;
	yield->tried_ms = now;
	if (replica_transfer(replica, others.heir) != ERR_NONE)
		return;
	if (replica_is_witness(replica))
		LOG_INFO("group %u: transferring leadership to replica %llx: "
			 "this node is a witness",
			 replica->options.group,
			 (unsigned long long)others.heir);
	else
		LOG_WARN("group %u: transferring leadership to replica %llx: "
			 "the local disk %s",
			 replica->options.group,
			 (unsigned long long)others.heir,
			 yield->stalls ? "is not responding"
			 : yield->sick ? "is slow"
				       : "is full");
}

/* A simulator's: leaders may change at any time. */
static void go_for_nothing(struct replica *replica,
			   const struct compat_view *view)
{
	uint64_t heir = look_at_others(replica, view).heir;

	if (heir != 0 && replica_transfer(replica, heir) == ERR_NONE)
		PROBE("yield: leadership moves for nothing");
}

void replica_yield_tick(struct replica *replica)
{
	struct compat_view view;

	if (!replica_is_live(replica))
		return;
	replica_view(replica, &view);
	watch_disk(replica, &view);
	if (view.state == RAFT_LEADER &&
	    (is_unfit(&replica->yield) || replica_is_full(replica) ||
	     replica_is_witness(replica)))
		give_way(replica, &view);
	else
		replica->yield.term = 0;
	if (view.state == RAFT_LEADER && BUGGIFY(give_way))
		go_for_nothing(replica, &view);
}
