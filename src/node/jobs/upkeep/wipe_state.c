/*
 * Writes the request for a wipe and this node's report (wipe_state.h).
 */
#include "node/jobs/upkeep/wipe_state.h"

#include <inttypes.h>

#include "cluster/directory/directory.h"
#include "cluster/directory/directory_command.h"
#include "node/core/node.h"

static const struct {
	const char *name;
	const char *remedy;
} reasons[] = {
	[WIPE_COMPLETE] = { "", "it has not wiped its files yet; start it if "
				"it is down, or run `murderctl sweep` there" },
	[WIPE_PURGING] = { "purging", "deleted mailboxes are still being "
				      "purged; see `murderctl status`" },
	[WIPE_NO_SPACE] = { "no_space", "its disk has no room to rewrite the "
					"files; free some space" },
	[WIPE_GROUP] = { "group", "a replica is parked or its group has no "
				  "majority; see `murderctl status`" },
	[WIPE_QUARANTINE] = { "quarantine",
			      "its folder quarantine/ has replicas; those that "
			      "have moved away go after ten minutes; salvage "
			      "what you need from others, and delete them" },
	[WIPE_DAMAGE] = { "damage",
			  "a file cannot be copied or deleted; see "
			  "its log, and run `murderctl verify`; if that "
			  "finds nothing, restart the node" },
	[WIPE_UPLOADS] = { "uploads",
			   "an upload or a user move is unfinished; wait, and "
			   "start any node that is down" },
	[WIPE_INDEX] = { "index", "its search index cannot be updated; see "
				  "`murderctl status`" },
	[WIPE_HISTORY] = { "history",
			   "its history cannot be rewritten; see its log" },
	[WIPE_LOG] = { "log", "old files in wal/ cannot be deleted; end any "
			      "`murderctl log dump`, and see its log" },
};

const char *wipe_reason_name(enum wipe_reason reason)
{
	return reasons[reason].name;
}

const char *wipe_remedy(struct slice reason)
{
	for (size_t i = 0; i < ARRAY_LEN(reasons); i++)
		if (slice_eq(reason, slice_str(reasons[i].name)))
			return reasons[i].remedy;
	return "its wipe has fallen short; see its log";
}

/* Frees `value`. */
static struct flow_next put(struct flow *flow, struct slice name,
			    struct buf *value, unsigned next)
{
	struct directory_setting_put command = { name, buf_slice(value) };
	enum err err =
		directory_setting_put_encode(&command, flow_command(flow));

	buf_fini(value);
	return flow_propose_at(flow, node_directory(flow->node),
			       DIRECTORY_SETTING_PUT, err, next);
}

struct flow_next wipe_request(struct flow *flow, unsigned next)
{
	struct buf token = { 0 };

	buf_printf(&token, "%" PRIu64 "-%016" PRIx64,
		   clock_wall_ms(io_loop_clock(flow->loop)),
		   random_u64(flow->node->random));
	return put(flow, SLICE_LIT(WIPE_SETTING), &token, next);
}

uint64_t wipe_token_time_ms(struct slice token)
{
	uint64_t ms;

	return slice_to_u64(slice_cut(&token, '-'), UINT64_MAX, &ms) ? ms : 0;
}

struct flow_next wipe_report_put(struct flow *flow, struct wipe_report report,
				 unsigned next)
{
	struct buf name = { 0 };
	struct buf value = { 0 };
	struct flow_next result;

	wipe_report_encode(flow->node->identity.node, &report, &name, &value);
	result = put(flow, buf_slice(&name), &value, next);
	buf_fini(&name);
	return result;
}
