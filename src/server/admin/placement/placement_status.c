/*
 * Describes the progress of placement (placement_status.h).
 */
#include "server/admin/placement/placement_status.h"

#include "base/text/units.h"
#include "node/core/admin_string.h"
#include "server/core/json/json_fields.h"

static const struct {
	const char *name;
	const char *reason;
} states[] = {
	[PLACEMENT_UNKNOWN] = { "unknown", NULL },
	[PLACEMENT_AT_REST] = { "balanced", NULL },
	[PLACEMENT_MOVING] = { "moving", NULL },
	[PLACEMENT_HELD] = { "held", NULL },
	[PLACEMENT_SETTLING] = { "waiting", "waiting for changes of nodes, "
					    "groups or users to end" },
	[PLACEMENT_BLOCKED] = { "blocked", "waiting for a node or a replica "
					   "that is not healthy" },
	[PLACEMENT_ABANDONED] = { "blocked", "a move was given up; trying "
					     "again within a minute" },
};

void placement_describe(struct placement_switches switches,
			struct placement_progress progress, struct buf *out)
{
	const char *reason = states[progress.state].reason;

	if (switches.paused)
		reason = "paused; `murderctl placement resume` continues";
	else if (progress.moves == 0 && !switches.requested)
		return;
	else if (!switches.automatic && !switches.requested)
		reason =
			"run `murderctl rebalance` or `murderctl placement on`";
	if (progress.state == PLACEMENT_UNKNOWN) {
		buf_add_str(out, reason ? reason
					: "waiting for the directory's leader");
		return;
	}
	buf_printf(out, "%u move%s left (", progress.moves,
		   progress.moves == 1 ? "" : "s");
	units_format_size(progress.bytes, out);
	buf_printf(out, "), %u under way", progress.under_way);
	if (reason)
		buf_printf(out, "; %s", reason);
}

json_t *placement_json(const struct node *node,
		       const struct plan_cluster *cluster,
		       struct placement_switches switches)
{
	struct placement_progress progress = placement_progress(node);
	struct buf text = { 0 };
	json_t *json;

	placement_describe(switches, progress, &text);
	json = FIELDS("state", states[progress.state].name, "automatic",
		      switches.automatic, "paused", switches.paused,
		      "leader_zone", cluster->leader_zone, "moves",
		      progress.moves, "under_way", progress.under_way, "bytes",
		      progress.bytes, "text", buf_cstr(&text));
	buf_fini(&text);
	return json;
}
