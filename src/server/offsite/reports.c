/*
 * The nodes' reports on the continuous backup, and what status makes of them.
 */
#include <stdio.h>

#include "base/mem.h"
#include "base/pack.h"
#include "base/text/printable.h"
#include "base/text/units.h"
#include "cluster/directory/members/roles.h"
#include "node/core/cluster_clock.h"
#include "node/core/node_peers.h"
#include "node/core/node_read.h"
#include "server/core/json/json_fields.h"
#include "server/offsite/offsite_impl.h"

/* A snapshot is late after two periods, but not before this. */
#define LATE_MIN_MS 15000

static const char *const state_names[] = {
	[OFFSITE_COPY] = "copy",         [OFFSITE_BLOCKED] = "blocked",
	[OFFSITE_FAILING] = "failing",   [OFFSITE_STANDBY] = "standby",
	[OFFSITE_STARTING] = "starting", [OFFSITE_RUNNING] = "running",
};

static const char *const pruning_names[] = {
	[OFFSITE_PRUNING_UNTRIED] = "untried",
	[OFFSITE_PRUNING_WORKS] = "works",
	[OFFSITE_PRUNING_DENIED] = "denied",
	[OFFSITE_PRUNING_FAILS] = "fails",
};

/* ---- sending and receiving; a later release may append fields ---- */

void offsite_report_encode(const struct offsite_report *report, struct buf *out)
{
	pack_var(out, report->state);
	pack_var(out, report->pruning);
	pack_var(out, report->failures);
	pack_var(out, report->every_ms);
	pack_var(out, report->last_ms);
	pack_bytes(out, slice_str(report->name));
	pack_bytes(out, slice_str(report->problem));
}

void offsite_send_report(const struct offsite *offsite)
{
	struct buf out = { 0 };

	offsite_report_encode(&offsite->own, &out);
	node_peers_tell_later(offsite->job.node, 0, TOLD_OFFSITE,
			      buf_slice(&out));
	buf_fini(&out);
}

static void unpack_text(struct unpack *in, char *to, size_t size)
{
	struct slice text = unpack_bytes(in, size - 1);

	(void)snprintf(to, size, "%.*s",
		       SLICE_FMT(slice_first(text, printable_span(text))));
}

bool offsite_report_decode(struct slice payload,
			   struct offsite_report *report_r)
{
	struct unpack in = unpack_of(payload);

	report_r->state = (enum offsite_state)unpack_var(&in, OFFSITE_RUNNING);
	report_r->pruning =
		(enum offsite_pruning)unpack_var(&in, OFFSITE_PRUNING_FAILS);
	report_r->failures = (uint32_t)unpack_var(&in, UINT32_MAX);
	report_r->every_ms = unpack_var(&in, UINT32_MAX);
	report_r->last_ms = unpack_var(&in, INT64_MAX);
	unpack_text(&in, report_r->name, sizeof(report_r->name));
	unpack_text(&in, report_r->problem, sizeof(report_r->problem));
	return unpack_ok(&in);
}

/* The node's entry, or else the oldest. */
static struct offsite_report *entry_for(struct offsite *offsite, uint32_t node)
{
	struct offsite_report *oldest;

	if (!offsite->others)
		offsite->others = mem_zalloc(PEERS_MAX, sizeof(*oldest));
	oldest = offsite->others;
	for (size_t i = 0; i < PEERS_MAX; i++) {
		struct offsite_report *entry = &offsite->others[i];

		if (entry->node == node)
			return entry;
		if (entry->received_ms < oldest->received_ms)
			oldest = entry;
	}
	return oldest;
}

bool offsite_is_backend(struct store_txn *directory, uint32_t node)
{
	struct directory_member member;

	return directory_member_find(directory, node, &member) &&
	       (roles_shown(member.roles) & DIRECTORY_ROLE_BACKEND);
}

/* Else a witness could stop the backups unnoticed, by claiming to run them. */
static bool may_report(const struct node *node, uint32_t from)
{
	struct store_txn *txn;
	bool is_backend;

	if (!node_read_begin(node, 0, &txn))
		return false;
	is_backend = offsite_is_backend(txn, from);
	return node_read_end(&txn) && is_backend;
}

void offsite_take_report(struct node *node, uint32_t from, struct slice payload)
{
	struct offsite *offsite = job_state(node, &offsite_job);
	struct offsite_report report = { .node = from };

	report.received_ms = job_now_ms(&offsite->job);
	if (offsite_report_decode(payload, &report) && may_report(node, from))
		*entry_for(offsite, from) = report;
}

/* ---- comparing ---- */

/* Walks the reports that count, its own first. Begin with *at = 0. */
static const struct offsite_report *next_report(const struct offsite *offsite,
						size_t *at)
{
	if (*at == 0 && ++*at && offsite->own.node)
		return &offsite->own;
	while (offsite->others && *at <= PEERS_MAX) {
		const struct offsite_report *report =
			&offsite->others[(*at)++ - 1];

		if (report->node &&
		    job_now_ms(&offsite->job) - report->received_ms <=
			    OFFSITE_BELIEVED_MS)
			return report;
	}
	return NULL;
}

/* Failures count, so that nodes which fail cannot keep the others out. */
static bool is_better(const struct offsite_report *a,
		      const struct offsite_report *b)
{
	if (a->state != b->state)
		return a->state > b->state;
	return a->failures != b->failures ? a->failures < b->failures
					  : a->node < b->node;
}

const struct offsite_report *offsite_best(const struct offsite *offsite)
{
	const struct offsite_report *best = NULL;
	const struct offsite_report *report;

	for (size_t at = 0; (report = next_report(offsite, &at));)
		if (!best || is_better(report, best))
			best = report;
	return best;
}

bool offsite_others_have_snapshot(const struct offsite *offsite)
{
	const struct offsite_report *report;

	for (size_t at = 0; (report = next_report(offsite, &at));)
		if (report != &offsite->own && report->last_ms > 0)
			return true;
	return false;
}

/* ---- status ---- */

struct verdict {
	const struct offsite_report *best;
	const struct offsite_report *failed; /* the best one with a problem */
	uint32_t lowest_node;
	uint64_t last_ms;
	uint64_t age_ms; /* of that snapshot */
	bool is_late;
};

/* False: no backend has the setting. */
static bool judge(const struct offsite *offsite, struct verdict *verdict_r)
{
	struct verdict verdict = { .best = offsite_best(offsite),
				   .lowest_node = UINT32_MAX };
	uint64_t time_ms = node_time_ms(offsite->job.node);
	const struct offsite_report *report;

	if (!verdict.best)
		return false;
	for (size_t at = 0; (report = next_report(offsite, &at));) {
		if (report->problem[0] &&
		    (!verdict.failed || is_better(report, verdict.failed)))
			verdict.failed = report;
		if (report->node < verdict.lowest_node)
			verdict.lowest_node = report->node;
		if (report->last_ms > verdict.last_ms &&
		    report->last_ms <= time_ms + TIME_TOLERANCE_MS)
			verdict.last_ms = report->last_ms;
	}
	if (verdict.last_ms > 0 && time_ms > verdict.last_ms)
		verdict.age_ms = time_ms - verdict.last_ms;
	/* The first snapshot may take days. */
	if (verdict.last_ms == 0)
		verdict.is_late = verdict.failed &&
				  (verdict.best->state != OFFSITE_RUNNING ||
				   verdict.failed == verdict.best);
	else
		verdict.is_late = verdict.age_ms > 2 * verdict.best->every_ms &&
				  verdict.age_ms > LATE_MIN_MS;
	verdict.is_late &= verdict.best->state != OFFSITE_COPY;
	*verdict_r = verdict;
	return true;
}

static void add_reason(const struct verdict *verdict, struct buf *out)
{
	const struct offsite_report *best = verdict->best;

	if (verdict->failed && verdict->failed != best &&
	    best->state == OFFSITE_RUNNING)
		buf_printf(out, "%s is still taking a snapshot; ", best->name);
	if (verdict->failed)
		buf_printf(out, "%s: %s", verdict->failed->name,
			   verdict->failed->problem);
	else if (best->state >= OFFSITE_STARTING)
		buf_printf(out, "%s is still taking a snapshot", best->name);
	else
		buf_printf(out, "%s is about to start", best->name);
}

void offsite_describe_trouble(const struct node *node, struct buf *out)
{
	const struct offsite *offsite = job_state(node, &offsite_job);
	struct verdict verdict;

	if (!offsite->own.node || !judge(offsite, &verdict) ||
	    !verdict.is_late || verdict.lowest_node != offsite->own.node)
		return;
	if (verdict.last_ms == 0) {
		buf_add_str(out, "the off-site backup has no complete snapshot "
				 "of this cluster");
	} else {
		buf_add_str(out, "the off-site backup lacks the last ");
		units_format_duration(verdict.age_ms, out);
	}
	buf_add_str(out, " (");
	add_reason(&verdict, out);
	buf_add_octet(out, ')');
}

void offsite_describe_damage(const struct node *node, struct buf *out)
{
	const struct offsite *offsite = job_state(node, &offsite_job);

	if (offsite->own.node && offsite->damage.len > 0)
		buf_printf(out,
			   "the off-site backup is damaged, so some snapshots "
			   "may not be restorable (%.*s)",
			   SLICE_FMT(buf_slice(&offsite->damage)));
}

void offsite_describe_standby(const struct node *node, struct buf *out)
{
	const struct offsite *offsite = job_state(node, &offsite_job);

	if (offsite->unfit.len > 0)
		buf_printf(out,
			   "this node could not take over the off-site backup "
			   "(%s%.*s)",
			   offsite->is_elsewhere
				   ? "the snapshots go to another backup.url, "
				     "so one of the two is wrong: "
				   : "",
			   SLICE_FMT(buf_slice(&offsite->unfit)));
}

static json_t *nodes_json(const struct offsite *offsite)
{
	const struct offsite_report *report;
	json_t *nodes = json_array();

	for (size_t at = 0; (report = next_report(offsite, &at));) {
		json_t *item = FIELDS("name", slice_str(report->name), "state",
				      state_names[report->state]);

		if (report->problem[0])
			field_set(item, "problem", slice_str(report->problem));
		field_append(nodes, item);
	}
	return nodes;
}

void offsite_add_status(const struct node *node, json_t *status)
{
	const struct offsite *offsite = job_state(node, &offsite_job);
	struct buf reason = { 0 };
	struct verdict verdict;
	json_t *item;

	if (!judge(offsite, &verdict))
		return;
	item = FIELDS("state", state_names[verdict.best->state], "every_ms",
		      verdict.best->every_ms, "late", verdict.is_late,
		      "pruning", pruning_names[verdict.best->pruning], "nodes",
		      nodes_json(offsite));
	if (verdict.best->state >= OFFSITE_STARTING)
		field_set(item, "node", slice_str(verdict.best->name));
	if (verdict.last_ms > 0) {
		field_set(item, "last_ms", verdict.last_ms);
		field_set(item, "at_risk_ms", verdict.age_ms);
	}
	if (verdict.is_late) {
		add_reason(&verdict, &reason);
		field_set(item, "reason", buf_slice(&reason));
		buf_fini(&reason);
	}
	field_set(status, "offsite", item);
	if (verdict.last_ms > field_number(status, "last_backup_ms"))
		field_set(status, "last_backup_ms", verdict.last_ms);
}
