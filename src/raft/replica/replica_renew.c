/*
 * A damaged state is made anew while its replica takes part in the group
 * (after a damaged page in any group; else with replica_options.renews).
 *
 * Happy path: a transaction of the applier meets damage, and nothing of it
 * happened. From here on nothing is applied and nobody reads. A copy of a
 * peer's state that has all that this one was given, and no damaged row, takes
 * its place (replica_import_copy.c); what came meanwhile is applied to it.
 *
 * Why raft may go on:
 * - What this replica has acknowledged and what its vote rests on is the log,
 *   which is whole. So R3 does not silence it, as it does one that waits for a
 *   marker: if the leader dies now, its vote may be the one that is needed.
 * - What the log has no more is in the damaged state only. So the log is not
 *   cut, neither by a new marker nor by one that waits for a checkpoint, and a
 *   peer that is behind can still be brought up from here.
 * - Who leads or is elected proposes nothing, and hands over as soon as one
 *   that is whole has all entries (replica_import_tick). Until then it sends
 *   them.
 * - A read waits until the copy has its place, then for its index as always.
 *   The copy is no older than anything that was read here before.
 * - A marker of the leader is dropped: it comes again when this is over.
 *
 * A death before the copy is ready leaves the damaged state, and the log finds
 * the damage again; one behind it ends the swap at the next start
 * (store/tables/copy.h). The copy may then be ahead of the log: META says that
 * this is no loss (R10). Who is stopped meanwhile takes no last checkpoint, and
 * its files are not called clean.
 *
 * Failures: the replica is parked, as without `renews`, if nobody else has the
 * state, if damage comes back soon, if the copies are damaged, too, or if more
 * waits to be applied than memory is for. The leader prevents the last where it
 * would cost the majority: it proposes nothing until the copy has arrived.
 *
 * A state may be unfit already when it is opened: damaged, or one that has
 * killed three times (store/tables/deaths.h). Then all of this happens at the
 * start. And it may be whole, but not the one that the others have (scrub.h).
 */
#include "raft/replica/replica_impl.h"

#include "base/fault.h"
#include "base/log.h"
#include "store/tables/flush.h"

/* Damage that keeps coming back this soon is of the disk, or in all copies. */
#define RENEW_AGAIN_MS (10u * 60 * 1000)
#define RENEW_AGAIN_MAX 8

/* Damaged copies: by then each of five voters has been asked. */
#define RENEW_REFUSED_MAX 6

/* Bytes of waiting entries at which it is parked. It warns at half of that. */
#define RENEW_BACKLOG_MAX TUNED(renew_backlog, 2 * REPLICA_LOG_MAX)

/* The leader does not rely on an older report. */
#define RENEW_HEARD_MS 3000

static const char found_by_reader[] = "the state is damaged";

/* The first from place `at` on that may have the state; 0: nobody. */
static uint64_t giver_from(const struct replica *replica, unsigned at)
{
	const struct raft_configuration *conf = compat_conf(&replica->raft);

	for (unsigned i = 0; i < conf->n; i++) {
		const struct raft_server *server =
			&conf->servers[(at + i) % conf->n];

		if (server->id != replica->options.raft_id &&
		    server->role != RAFT_SPARE)
			return server->id;
	}
	return 0;
}

/* The leader has the newest state, but its copy may be damaged, too. */
uint64_t replica_renew_source(struct replica *replica)
{
	unsigned asks = replica->import.renew_asks++;

	if (asks == 0 && replica_follows(replica))
		return replica->leader;
	return giver_from(replica, asks);
}

static bool has_giver(const struct replica *replica)
{
	return replica_is_live(replica) &&
	       replica->options.hooks.want_import != NULL &&
	       replica->import.state == IMPORT_IDLE &&
	       giver_from(replica, 0) != 0;
}

static unsigned recent_renewals(struct replica *replica)
{
	const struct replica_import *import = &replica->import;

	return replica_now(replica) - import->renewed_ms < RENEW_AGAIN_MS
		       ? import->renewals
		       : 0;
}

/* A copy is checked on arrival, so only a damaged page is new damage. */
static bool may_renew(struct replica *replica)
{
	bool is_new =
		replica->env != NULL && store_env_is_damaged(replica->env);

	return (replica->options.renews || is_new) && has_giver(replica) &&
	       recent_renewals(replica) < (is_new ? RENEW_AGAIN_MAX : 1);
}

static void renew_begin(struct replica *replica, const char *why,
			uint64_t index)
{
	struct replica_import *import = &replica->import;
	const struct replica_want want = { .index = index };

	LOG_ERROR("group %u: %s; rebuilding it from another replica",
		  replica->options.group, why);
	import->renewals = recent_renewals(replica) + 1;
	import->renewed_ms = replica_now(replica);
	import->renew_asks = 0;
	import->refused = 0;
	import->may_resume = why == found_by_reader;
	replica_import_begin(replica, &want);
}

static void rest(struct replica *replica)
{
	replica->import.renews = true;
	applier_hold(&replica->applier, true);
}

bool replica_renew(struct replica *replica, const char *why)
{
	struct applier *applier = &replica->applier;

	if (!may_renew(replica))
		return false;
	PROBE("renew: a damaged state is made anew");
	atomic_store(&replica->published.env, NULL);
	atomic_store(&replica->published.settled, false);
	rest(replica);
	applier->err = ERR_NONE;
	renew_begin(replica, why, applier->handed);
	return true;
}

void replica_condemn_step(struct replica *replica)
{
	const char *why = replica->condemned;

	if (why == NULL || replica->applier.busy || !replica_is_live(replica))
		return;
	replica->condemned = NULL;
	if (!replica_renew(replica, why))
		replica_park(replica, why);
}

void replica_condemn(struct replica *replica, const char *why)
{
	if (!replica_is_live(replica) || replica->import.state != IMPORT_IDLE)
		return;
	replica->condemned = why;
	replica_condemn_step(replica);
}

void replica_rebuild(struct replica *replica)
{
	if (!has_giver(replica) || !store_env_is_damaged(replica->env))
		return;
	replica_condemn(replica, found_by_reader);
}

bool replica_is_rebuilding(const struct replica *replica)
{
	return atomic_load(&replica->import.renews);
}

void replica_rebuild_cancel(struct replica *replica)
{
	const struct replica_hooks *hooks = &replica->options.hooks;
	struct replica_import *import = &replica->import;

	if (!replica_is_live(replica) || !import->renews ||
	    !import->may_resume || import->state != IMPORT_ASKED || import->out)
		return;
	LOG_WARN("group %u: no other replica has intact tables; serving the "
		 "intact rows of this one",
		 replica->options.group);
	import->renewals--;
	import->want.index = replica->applier.done; /* the import is over */
	atomic_store(&replica->published.env, replica->env);
	import->renews = false;
	if (hooks->replaced != NULL)
		hooks->replaced(hooks->arg, replica);
	applier_hold(&replica->applier, false);
	replica_import_step(replica);
}

/* The copy is beyond the log's beginning, and beyond what has killed us. */
static uint64_t first_use(const struct replica *replica,
			  const struct wal_state *state)
{
	const uint64_t least[] = {
		replica->applier.handed,
		replica->applying.place,
		replica->draining.place & ~STORE_FLUSH_PLACE,
	};
	uint64_t index = state->marker.index;

	for (unsigned i = 0; i < ARRAY_LEN(least); i++)
		if (least[i] > index)
			index = least[i];
	return index;
}

void replica_renew_at_start(struct replica *replica,
			    const struct wal_state *state)
{
	uint64_t index = first_use(replica, state);

	rest(replica);
	replica_raft_begin(replica); /* knows who else has the state */
	if (replica->park_why != NULL)
		return;
	if (!may_renew(replica)) {
		replica_park(replica, replica->unfit);
		return;
	}
	PROBE("renew: an unfit state is made anew at the start");
	renew_begin(replica, replica->unfit, index);
}

void replica_renew_instead(struct replica *replica)
{
	PROBE("renew: no peer could bring a state up at the start");
	LOG_WARN("group %u: no other replica has sent tables that are new "
		 "enough; voting without them meanwhile",
		 replica->options.group);
	replica->import.at_start = false;
	replica->io.rules.importing = false;
	atomic_store(&replica->published.env, NULL);
	rest(replica);
	replica_raft_begin(replica);
}

bool replica_renew_is_backlogged(const struct replica *replica)
{
	return replica->import.renews && replica->park_why == NULL &&
	       replica->applier.queued_octets > RENEW_BACKLOG_MAX / 2;
}

/* At the leader: could more entries park a voter that the majority needs? */
static bool majority_is_at_risk(struct replica *replica)
{
	const struct raft_configuration *conf = compat_conf(&replica->raft);
	bool backlogged = false;
	unsigned voters = 0;
	unsigned healthy = 0;

	for (unsigned i = 0; i < conf->n; i++) {
		const struct raft_server *server = &conf->servers[i];
		const struct replica_heard *heard =
			replica_report_heard(replica, server->id);

		if (server->role != RAFT_VOTER)
			continue;
		voters++;
		if (server->id == replica->options.raft_id) {
			healthy++;
		} else if (heard != NULL &&
			   replica_now(replica) - heard->at_ms <
				   RENEW_HEARD_MS) {
			backlogged |= heard->report.backlogged;
			healthy += !heard->report.parked &&
				   !heard->report.importing;
		}
	}
	return backlogged && healthy <= voters / 2;
}

static void hold_writes(struct replica *replica)
{
	bool holds = replica_is_live(replica) &&
		     replica_is_raft_leader(replica) &&
		     majority_is_at_risk(replica);

	if (atomic_exchange(&replica->import.holds_writes, holds) && !holds)
		replica_propose_kick(replica);
}

bool replica_holds_writes(const struct replica *replica)
{
	return atomic_load(&replica->import.holds_writes);
}

void replica_renew_tick(struct replica *replica)
{
	hold_writes(replica);
	if (!replica->options.renews && !replica->import.out)
		(void)!replica_renew_ends(replica);
}

bool replica_renew_ends(struct replica *replica)
{
	const struct replica_import *import = &replica->import;

	if (!import->renews || !replica_is_live(replica) ||
	    (import->refused < RENEW_REFUSED_MAX &&
	     replica->applier.queued_octets <= RENEW_BACKLOG_MAX))
		return false;
	replica_park(replica, "the state is damaged and could not be rebuilt "
			      "from another replica");
	return true;
}
