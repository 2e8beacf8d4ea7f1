/*
 * Reports of replicas to their leader (replica_report.h).
 *
 * Happy path: a tick finds half a second gone by, something new to say, or a
 * new leader; the report goes to who is believed to lead. There it is kept with
 * its time. A lost report is made good by the next one.
 *
 * The best frontier that a replica has reported counts until it reports 0,
 * which means that it has lost bodies, or may have.
 */
#include "raft/replica/replica_report.h"

#include <string.h>

#include "base/digest.h"
#include "base/fault.h"
#include "base/pack.h"
#include "base/panic.h"
#include "base/threads/mutex.h"
#include "raft/replica/frame.h"
#include "raft/apply/missing.h"
#include "raft/replica/replica_impl.h"
#include "raft/replica/replica_witness.h"

/* ---- codec ---- */

enum report_flag {
	REPORT_PARKED = 1,
	REPORT_IMPORTING = 2,
	REPORT_FULL = 4,
	REPORT_STALLS = 8,
	REPORT_REFUSES_BODIES = 16,
	REPORT_BACKLOGGED = 32, /* as above */
	REPORT_WITNESS = 64,
};

static uint8_t flags_of(const struct replica_report *report)
{
	uint8_t flags = 0;

	if (report->parked)
		flags |= REPORT_PARKED;
	if (report->importing)
		flags |= REPORT_IMPORTING;
	if (report->full)
		flags |= REPORT_FULL;
	if (report->stalls)
		flags |= REPORT_STALLS;
	if (report->refuses_bodies)
		flags |= REPORT_REFUSES_BODIES;
	if (report->backlogged)
		flags |= REPORT_BACKLOGGED;
	if (report->witness)
		flags |= REPORT_WITNESS;
	return flags;
}

void replica_report_encode(const struct replica_report *report, struct buf *out)
{
	frame_begin(out, FRAME_REPORT);
	pack_u32(out, report->start_count);
	pack_u8(out, flags_of(report));
	pack_var(out, report->applied);
	pack_var(out, report->frontier);
	pack_var(out, report->missing);
	pack_var(out, report->import_done);
	pack_var(out, report->import_total);
}

enum err replica_report_decode(struct slice fields,
			       struct replica_report *report_r)
{
	struct unpack in = unpack_of(fields);
	uint8_t flags;

	report_r->start_count = unpack_u32(&in);
	flags = unpack_u8(&in);
	report_r->parked = (flags & REPORT_PARKED) != 0;
	report_r->importing = (flags & REPORT_IMPORTING) != 0;
	report_r->full = (flags & REPORT_FULL) != 0;
	report_r->stalls = (flags & REPORT_STALLS) != 0;
	report_r->refuses_bodies = (flags & REPORT_REFUSES_BODIES) != 0;
	report_r->backlogged = (flags & REPORT_BACKLOGGED) != 0;
	report_r->witness = (flags & REPORT_WITNESS) != 0;
	report_r->applied = unpack_var(&in, UINT64_MAX);
	report_r->frontier = unpack_var(&in, UINT64_MAX);
	report_r->missing = unpack_var(&in, UINT64_MAX);
	report_r->import_done = unpack_var(&in, UINT64_MAX);
	report_r->import_total = unpack_var(&in, UINT64_MAX);
	return unpack_end(&in) ? ERR_NONE : ERR_SYNTAX;
}

static uint32_t hash_of(const struct replica_report *report)
{
	struct buf frame = { 0 };
	uint64_t hash;

	replica_report_encode(report, &frame);
	hash = xxh3(buf_slice(&frame));
	buf_fini(&frame);
	return (uint32_t)hash;
}

static bool is_same(const struct replica_report *a,
		    const struct replica_report *b)
{
	return a->start_count == b->start_count && flags_of(a) == flags_of(b) &&
	       a->applied == b->applied && a->frontier == b->frontier &&
	       a->missing == b->missing && a->import_done == b->import_done &&
	       a->import_total == b->import_total;
}

/* ---- damaged bodies ---- */

void replica_enable_audit(struct replica *replica)
{
	replica->applier.holder = replica->options.raft_id;
}

void replica_set_unverified(struct replica *replica, bool unverified)
{
	atomic_store(&replica->reports.unverified,
		     unverified && !MUTANT("damage_unrecorded"));
}

bool replica_damage_is_queued(struct replica *replica)
{
	return atomic_load(&replica->applier.damage_queued) > 0;
}

bool replica_has_damage(struct replica *replica)
{
	return atomic_load(&replica->applier.missing_lowest) == 0;
}

uint64_t replica_read_check_due(struct replica *replica)
{
	uint64_t check = atomic_load(&replica->reports.read_check);

	return check == atomic_load(&replica->reports.read_checked) ? 0 : check;
}

void replica_read_check_done(struct replica *replica, uint64_t check)
{
	atomic_store(&replica->reports.read_checked, check);
}

static void update_read_check(struct replica *replica)
{
	const struct raft_configuration *conf;
	struct compat_view view;
	unsigned voters = 0;
	bool votes = false;

	if (replica->applier.holder == 0 || !replica->raft_open ||
	    replica->raft_closed)
		return;
	conf = compat_conf(&replica->raft);
	for (unsigned i = 0; i < conf->n; i++) {
		if (conf->servers[i].role != RAFT_VOTER)
			continue;
		voters++;
		votes |= conf->servers[i].id == replica->options.raft_id;
	}
	if (voters != 2 || !votes || replica_is_witness(replica)) {
		atomic_store(&replica->reports.read_check, 0);
	} else if (atomic_load(&replica->reports.read_check) == 0) {
		replica_view(replica, &view);
		atomic_store(&replica->reports.read_check, view.conf_index);
	}
}

/* The audit writes these in the reverse order, and the table before them. */
static uint64_t frontier_limit(struct replica *replica)
{
	bool is_witness = replica_is_witness(replica);
	uint64_t check;

	update_read_check(replica);
	check = replica_read_check_due(replica);
	if (atomic_load(&replica->reports.unverified) || replica->import.renews)
		return 0;
	if (is_witness && replica->options.group != 0)
		return WITNESS_FRONTIER;
	return check ? check - 1 : UINT64_MAX;
}

/* ---- about ourselves ---- */

/*
 * How far the state is. Entries that are no commands never get there; when the
 * applier has done all that raft gave it, they count as applied.
 */
static uint64_t applied_of(struct replica *replica)
{
	const struct applier *applier = &replica->applier;
	struct compat_view view;

	if (!replica->raft_open || replica->raft_closed ||
	    applier->done < applier->handed)
		return applier->done;
	replica_view(replica, &view);
	return view.last_applied > applier->done && !replica->importing
		       ? view.last_applied
		       : applier->done;
}

uint64_t replica_frontier(struct replica *replica)
{
	uint64_t limit = frontier_limit(replica);
	uint64_t frontier =
		missing_frontier(atomic_load(&replica->applier.missing_lowest),
				 applied_of(replica));
	uint64_t durable = atomic_load(&replica->published.checkpoint_index);

	if (frontier > limit)
		frontier = limit;
	/* Entries that a peer has sent are not in this log. */
	if (replica->importing && frontier > durable &&
	    !replica_inline_is_durable(replica))
		return durable;
	return frontier;
}

static void report_make(struct replica *replica,
			struct replica_report *report_r)
{
	*report_r = (struct replica_report){
		.start_count = replica->options.start_count,
		.parked = replica->park_why != NULL,
		.importing = replica->importing,
		.full = replica_is_full(replica),
		.stalls = replica->yield.stalls || replica->yield.sick,
		.refuses_bodies = replica_refuses_bodies(replica),
		.backlogged = replica_renew_is_backlogged(replica),
		.witness = replica_is_witness(replica),
		.applied = applied_of(replica),
		.missing = atomic_load(&replica->applier.missing_count),
	};
	if (!report_r->parked)
		report_r->frontier = replica_frontier(replica);
	replica_import_progress(replica, &report_r->import_done,
				&report_r->import_total);
}

/* ---- what the leader keeps; under `lock` ---- */

struct replica_heard *replica_report_heard(struct replica *replica, uint64_t id)
{
	struct replica_reports *reports = &replica->reports;

	for (unsigned i = 0; i < reports->count; i++)
		if (reports->heard[i].raft_id == id)
			return &reports->heard[i];
	return NULL;
}

/* Who is in the group no more makes room. */
static void heard_forget(struct replica *replica)
{
	struct replica_reports *reports = &replica->reports;
	unsigned kept = 0;

	for (unsigned i = 0; i < reports->count; i++)
		if (compat_server(&replica->raft, reports->heard[i].raft_id))
			reports->heard[kept++] = reports->heard[i];
	reports->count = kept;
}

static struct replica_heard *heard_get(struct replica *replica, uint64_t id)
{
	struct replica_reports *reports = &replica->reports;
	struct replica_heard *heard = replica_report_heard(replica, id);

	if (heard != NULL)
		return heard;
	if (reports->count == COMPAT_SERVERS_MAX)
		heard_forget(replica);
	MUST(reports->count < COMPAT_SERVERS_MAX);
	heard = &reports->heard[reports->count++];
	*heard = (struct replica_heard){ .raft_id = id };
	return heard;
}

static void heard_put(struct replica *replica, uint64_t id,
		      const struct replica_report *report)
{
	struct replica_heard *heard;

	mutex_lock(&replica->lock);
	heard = heard_get(replica, id);
	heard->report = *report;
	heard->hash = hash_of(report);
	heard->at_ms = replica_now(replica);
	if (report->frontier > heard->best || report->witness ||
	    (report->frontier == 0 && !report->parked))
		heard->best = report->frontier;
	mutex_unlock(&replica->lock);
}

void replica_report_receive(struct replica *replica, uint64_t from,
			    struct slice fields)
{
	struct replica_report report;

	if (replica_report_decode(fields, &report) != ERR_NONE)
		return;
	if (!replica->raft_open || replica->raft_closed ||
	    compat_server(&replica->raft, from) == NULL ||
	    from == replica->options.raft_id)
		return;
	heard_put(replica, from, &report);
	replica_member_heard(replica);
}

bool replica_report_renew(struct replica *replica, struct replica_heard *heard,
			  uint32_t hash)
{
	if (heard->hash != hash && !MUTANT("quiet_old_report"))
		return false;
	mutex_lock(&replica->lock);
	heard->at_ms = replica_now(replica);
	mutex_unlock(&replica->lock);
	return true;
}

uint64_t replica_report_best(struct replica *replica, uint64_t id)
{
	const struct replica_heard *heard;

	if (id == replica->options.raft_id)
		return replica_frontier(replica);
	heard = replica_report_heard(replica, id);
	return heard == NULL ? 0 : heard->best;
}

/* ---- sending ---- */

/* The next membership change waits for a replica to reach `conf_index`. */
static bool is_news(const struct replica_report *before,
		    const struct replica_report *now, uint64_t conf_index)
{
	return (before->applied < conf_index && now->applied >= conf_index) ||
	       (before->frontier < conf_index && now->frontier >= conf_index) ||
	       (before->frontier == 0) != (now->frontier == 0) ||
	       before->parked != now->parked ||
	       before->importing != now->importing ||
	       before->full != now->full || before->stalls != now->stalls ||
	       before->refuses_bodies != now->refuses_bodies ||
	       before->witness != now->witness ||
	       before->backlogged != now->backlogged ||
	       (before->missing == 0) != (now->missing == 0);
}

static void send_to(struct replica *replica, uint64_t to,
		    const struct replica_report *report)
{
	struct buf frame = { 0 };

	replica_report_encode(report, &frame);
	outbox_send(&replica->outbox, to, &frame);
	buf_fini(&frame);
}

/* Who is parked has no raft that would know the leader: he tells all. */
static void send_to_all(struct replica *replica,
			const struct replica_report *report)
{
	const struct replica_conf *conf = &replica->conf;

	for (unsigned i = 0; i < conf->count; i++)
		if (conf->servers[i].raft_id != replica->options.raft_id)
			send_to(replica, conf->servers[i].raft_id, report);
}

/* 0: none is known, or it is this replica. */
static uint64_t other_leader(struct replica *replica)
{
	uint64_t leader = replica->state == REPLICA_PARKED
				  ? 0
				  : compat_leader(&replica->raft);

	return leader == replica->options.raft_id ? 0 : leader;
}

static void send_out(struct replica *replica, uint64_t leader,
		     const struct replica_report *report)
{
	if (replica->state == REPLICA_PARKED)
		send_to_all(replica, report);
	else if (leader != 0)
		send_to(replica, leader, report);
}

void replica_report_tick(struct replica *replica)
{
	struct replica_reports *reports = &replica->reports;
	const struct replica_hooks *hooks = &replica->options.hooks;
	uint64_t now = replica_now(replica);
	struct replica_report report;
	uint64_t leader = other_leader(replica);
	bool due;
	bool news;

	replica_witness_tick(replica);
	report_make(replica, &report);
	due = replica_is_quiet(replica)
		      ? !is_same(&reports->last_sent, &report)
		      : now - reports->sent_ms >= REPLICA_REPORT_MS;
	/* A new leader's old report may say that a full disk has room. */
	due |= leader != reports->leader;
	news = !reports->sent || reports->conf_index != replica->conf.index ||
	       is_news(&reports->own, &report, replica->conf.index);
	if (due || news) {
		reports->sent = true;
		reports->last_sent = report;
		reports->sent_hash = hash_of(&report);
		reports->sent_ms = now;
		reports->conf_index = replica->conf.index;
		reports->leader = leader;
		send_out(replica, leader, &report);
	}
	mutex_lock(&replica->lock);
	reports->own = report;
	mutex_unlock(&replica->lock);
	if (news && hooks->news != NULL)
		hooks->news(hooks->arg, replica);
}

/* ---- for everybody ---- */

static void health_of(struct replica *replica, uint64_t id, uint64_t now,
		      struct replica_health *health_r)
{
	const struct replica_heard *heard = replica_report_heard(replica, id);

	*health_r = (struct replica_health){ id, UINT64_MAX, { 0 }, 0, 0 };
	if (id == replica->options.raft_id) {
		health_r->age_ms = 0;
		health_r->report = replica->reports.own;
		health_r->best = replica->reports.own.frontier;
		health_r->matched = atomic_load(&replica->published.last_index);
	} else if (heard != NULL && heard->at_ms != 0) {
		health_r->age_ms = now - heard->at_ms;
		health_r->report = heard->report;
		health_r->best = heard->best;
		health_r->matched = heard->matched;
	}
}

unsigned replica_get_health(struct replica *replica,
			    struct replica_health *list, unsigned max)
{
	const struct replica_conf *conf = &replica->conf;
	uint64_t now = replica_now(replica);
	bool leads = atomic_load(&replica->published.leader);
	unsigned count = 0;

	mutex_lock(&replica->lock);
	for (unsigned i = 0; i < conf->count && count < max; i++) {
		uint64_t id = conf->servers[i].raft_id;

		if (leads || id == replica->options.raft_id)
			health_of(replica, id, now, &list[count++]);
	}
	mutex_unlock(&replica->lock);
	return count;
}
