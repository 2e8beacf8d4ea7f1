/*
 * The verdicts on this node's links (link_judge.h), what it reports of them to
 * the other members, and their description for `murderctl status`.
 */
#include <string.h>

#include "base/log.h"
#include "node/control/reports.h"
#include "node/control/topology_impl.h"
#include "node/core/node_peers.h"
#include "node/core/roster.h"

/* ---- verdicts ---- */

static bool peer_agrees(const struct topology *topology,
			const struct neighbour *neighbour)
{
	const struct link_entry *link =
		link_report_find(topology_report_of(topology, neighbour),
				 topology->job.node->identity.node);

	/* An older report may be from a process that has died since. */
	return link && link->state != LINK_WORKS && !neighbour->judge.carries &&
	       neighbour->report_ms >= neighbour->judge.changed_ms;
}

void topology_judge(struct topology *topology, struct neighbour *neighbour)
{
	struct link_judge *judge = &neighbour->judge;
	bool was_blamed = judge->blamed;

	if (!is_direct(neighbour)) {
		*judge = (struct link_judge){ .state = LINK_WORKS };
		return;
	}
	neighbour->facts.peer_runs = neighbour->missing_ms != 0;
	neighbour->facts.peer_agrees = peer_agrees(topology, neighbour);
	neighbour->facts.long_missed =
		is_missed(topology, neighbour) || neighbour->narrow;
	link_judge_update(judge, &neighbour->facts, job_now_ms(&topology->job));
	if (judge->blamed && !was_blamed)
		LOG_WARN(
			"node %u runs, but the link to it fails: it is avoided "
			"until it has carried data for %u s",
			neighbour->wiring.node, judge->hold_ms / 1000);
	else if (was_blamed && !judge->blamed)
		LOG_INFO("node %u: the link works again",
			 neighbour->wiring.node);
}

enum link_state topology_link_state(const struct topology *topology,
				    uint32_t node, uint32_t *via_r)
{
	const struct neighbour *neighbour = neighbour_find(topology, node);

	*via_r = neighbour && is_direct(neighbour) ? neighbour->via : 0;
	return neighbour ? neighbour->judge.state : LINK_DOWN;
}

/* ---- reports ---- */

const struct link_report *topology_report_of(const struct topology *topology,
					     const struct neighbour *neighbour)
{
	bool is_fresh = job_now_ms(&topology->job) - neighbour->report_ms <
			REPORTS_BELIEVED_MS;

	return is_fresh && link_report_is_needed(&neighbour->report)
		       ? &neighbour->report
		       : NULL;
}

void topology_send_report(struct topology *topology, uint32_t unserved)
{
	struct link_report report = { .unserved = unserved };
	struct buf payload = { 0 };
	bool was_needed = link_report_is_needed(&topology->report);
	bool has_changed;

	for (unsigned i = 0; i < topology->count; i++) {
		const struct neighbour *neighbour = &topology->neighbours[i];

		if (is_direct(neighbour))
			report.links[report.count++] =
				(struct link_entry){ neighbour->wiring.node,
						     neighbour->judge.state };
	}
	has_changed = report.unserved != topology->report.unserved ||
		      memcmp(report.links, topology->report.links,
			     sizeof(report.links)) != 0;
	topology->report = report;
	if ((!was_needed && !link_report_is_needed(&report)) ||
	    (!has_changed &&
	     job_now_ms(&topology->job) - topology->reported_ms < ROUND_MS / 2))
		return;
	topology->reported_ms = job_now_ms(&topology->job);
	link_report_encode(&report, &payload);
	node_peers_tell(topology->job.node, 0, TOLD_LINK_REPORT,
			buf_slice(&payload));
	buf_fini(&payload);
}

void topology_take_report(struct node *node, uint32_t from,
			  struct slice payload)
{
	struct topology *topology = node->topology;
	struct neighbour *neighbour = neighbour_find(topology, from);
	struct link_report report;

	if (link_report_decode(payload, &report)) {
		LOG_WARN("node %u: its report on links is malformed", from);
		return;
	}
	if (!neighbour)
		return;
	if (memcmp(report.links, neighbour->report.links,
		   sizeof(report.links)) != 0)
		job_run_within(&topology->job, 0);
	neighbour->report = report;
	neighbour->report_ms = job_now_ms(&topology->job);
}

const struct link_report *topology_copy_report(const struct topology *topology,
					       uint32_t node,
					       struct arena *arena)
{
	const struct neighbour *neighbour = neighbour_find(topology, node);
	const struct link_report *report = NULL;
	struct link_report *copy;

	if (neighbour)
		report = topology_report_of(topology, neighbour);
	else if (node == topology->job.node->identity.node &&
		 link_report_is_needed(&topology->report))
		report = &topology->report;
	if (!report)
		return NULL;
	copy = arena_alloc(arena, sizeof(*copy));
	*copy = *report;
	return copy;
}

/* ---- for people ---- */

static struct slice name_of(const struct topology *topology, uint32_t node)
{
	return plan_member_find(&topology->cluster, node)->name;
}

static bool describe_refusal(const struct topology *topology, struct buf *out)
{
	const struct roster *roster = topology->job.node->roster;

	for (unsigned i = 0; i < topology->count; i++) {
		const struct neighbour *neighbour = &topology->neighbours[i];
		uint32_t peer = neighbour->wiring.node;

		if (neighbour->refused_ms == 0 ||
		    !is_long_ago(topology, neighbour->refused_ms))
			continue;
		roster_describe_refusal(
			roster,
			plan_member_find(&topology->cluster, peer)->name, out);
		return true;
	}
	return false;
}

static void describe_reason(const struct topology *topology,
			    const struct neighbour *neighbour, struct buf *out)
{
	const struct plan_member *member =
		plan_member_find(&topology->cluster, neighbour->wiring.node);

	if (neighbour->judge.state == LINK_RECOVERING)
		buf_printf(out,
			   "it has failed, stalled or lost packets, and counts "
			   "again after %u s without that",
			   neighbour->judge.hold_ms / 1000);
	else if (neighbour->wiring.outbound)
		buf_printf(out, "%.*s: %s", SLICE_FMT(member->address),
			   neighbour->error[0] && !neighbour->facts.up
				   ? neighbour->error
				   : "no answer");
	else
		buf_printf(out, "%.*s does not connect to this node at %s",
			   SLICE_FMT(member->name),
			   topology->job.node->settings->cluster_address);
}

/* The fault that says most about its cause; NULL: none. */
static const struct neighbour *worst_link(const struct topology *topology,
					  unsigned *count_r)
{
	const struct neighbour *worst = NULL;

	*count_r = 0;
	for (unsigned i = 0; i < topology->count; i++) {
		const struct neighbour *neighbour = &topology->neighbours[i];

		if (!link_is_faulty(neighbour->judge.state))
			continue;
		++*count_r;
		if (!worst || neighbour->narrow > worst->narrow ||
		    (worst->linked && !neighbour->linked))
			worst = neighbour;
	}
	return worst;
}

void topology_describe_missing(const struct topology *topology, struct buf *out)
{
	unsigned count;
	const struct neighbour *worst = worst_link(topology, &count);
	const char *before = "no link to";
	const char *after = ", which other nodes reach";

	if (describe_refusal(topology, out) || !worst)
		return;
	if (worst->judge.state == LINK_RECOVERING) {
		before = "an unreliable link to";
		after = "";
	} else if (worst->narrow) {
		before = "large packets are lost on the link to";
		after = "";
	}
	buf_printf(out, "%s %.*s", before,
		   SLICE_FMT(name_of(topology, worst->wiring.node)));
	if (count > 1)
		buf_printf(out, " and %u more", count - 1);
	buf_printf(out, "%s (", after);
	describe_reason(topology, worst, out);
	buf_add_octet(out, ')');
	if (worst->via && neighbour_find(topology, worst->via))
		buf_printf(out, "; its traffic goes through %.*s",
			   SLICE_FMT(name_of(topology, worst->via)));
}
