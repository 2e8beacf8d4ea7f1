/*
 * What administrators see of the cluster's time (admin_clock.h).
 */
#include "server/admin/health/admin_clock.h"

#include <inttypes.h>

#include "base/text/units.h"
#include "cluster/directory/xref.h"
#include "node/core/cluster_clock.h"
#include "node/core/node_read.h"
#include "server/admin/admin_call.h"
#include "server/admin/admin_preview.h"

json_t *admin_clock_json(const struct node *node)
{
	struct cluster_time time;
	int64_t skew_ms = cluster_clock_get(node->clock, &time);

	return json_pack("{s:I, s:I, s:I}", "time_ms", (json_int_t)time.now_ms,
			 "skew_ms",
			 (json_int_t)skew_ms +
				 (json_int_t)(time.now_ms - time.median_ms),
			 "jump_ms", (json_int_t)time.jump_ms);
}

void check_clock_skew(const struct node *node, struct buf *out)
{
	struct cluster_time time;
	int64_t skew_ms = cluster_clock_get(node->clock, &time);

	if (imaxabs(skew_ms) <= TIME_TOLERANCE_MS || time.jump_ms < 0)
		return;
	buf_add_str(out, "the clock is ");
	units_format_duration((uint64_t)imaxabs(skew_ms), out);
	buf_printf(out, " %s the cluster's time (the node does not use it)",
		   skew_ms > 0 ? "ahead of" : "behind");
}

void check_clock_jump(const struct node *node, struct buf *out)
{
	struct cluster_time time;

	(void)cluster_clock_get(node->clock, &time);
	if (!cluster_time_has_jumped(&time))
		return;
	buf_add_str(out, "the clock has jumped ");
	units_format_duration((uint64_t)imaxabs(time.jump_ms), out);
	buf_add_str(out, time.jump_ms < 0 ? " back (mail is dated as before "
					    "the jump, and expiry waits)"
					  : " ahead, or the node was off that "
					    "long (deleted and queued "
					    "mail expires that much later)");
}

/* On a worker. */
static void describe_jump(struct admin_call *call)
{
	struct intent_search search = { .all = true };
	struct directory_intent intent;
	struct cluster_time time;
	struct buf jump = { 0 };

	(void)cluster_clock_get(call->node->clock, &time);
	units_format_duration((uint64_t)imaxabs(time.jump_ms), &jump);
	if (time.jump_ms <= TIME_TOLERANCE_MS) {
		admin_would(call, ADMIN_REVERSIBLE,
			    "accept the time, which has not jumped ahead");
	} else {
		admin_would(call, ADMIN_FINAL,
			    "accept that the clock has jumped %s ahead",
			    buf_cstr(&jump));
		admin_preview_note(call,
				   "the deleted mailboxes listed here are "
				   "then destroyed; expunged, queued and "
				   "expiring mail ages by that time too");
	}
	buf_fini(&jump);
	if (!node_read_begin(call->node, 0, &search.txn))
		return;
	while (intent_search_next(&search, &intent))
		if (directory_intent_keeps(&intent, time.expiry_ms) &&
		    !directory_intent_keeps(&intent, time.now_ms))
			(void)admin_preview_object(call, intent.name, NULL);
	store_end(&search.txn);
}

void admin_clock_accept(struct admin_call *call)
{
	if (admin_is_preview(call))
		admin_on_pool(call, describe_jump, admin_preview_end);
	else if (cluster_clock_accept(call->node->clock))
		admin_ok(call, admin_clock_json(call->node));
	else
		admin_fail(
			call, ERR_CANNOT,
			"cannot accept the time: no majority of the nodes "
			"agrees on it; start all nodes and set their clocks");
}
