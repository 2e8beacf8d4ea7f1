/*
 * `murderctl sweep`: gives this node's unused disk space back.
 *
 *   SWEEP the bodies -> WIPE, if the node is due -> COMPACT the LMDB files
 *
 * The body index comes last, so it is compacted without the dropped bodies. A
 * file that cannot be compacted is a warning: the sweep itself has succeeded.
 */
#include "server/admin/admin_call.h"

#include "node/jobs/compactor.h"
#include "node/jobs/upkeep/upkeep.h"
#include "node/jobs/upkeep/wipe_state.h"
#include "raft/apply/meta.h"
#include "server/wipe/wipe.h"

#define WIPE_LOOK_MS 50

struct sweep {
	struct upkeep_result result;
	struct wipe_totals before;
	uint64_t index; /* of the directory, before the wipe */
	uint64_t ticket;
	const char *activity; /* as it was shown last */
	bool was_due;
	bool has_wiped;
	struct buf *due; /* the names of other nodes */
};

/* ---- COMPACT ---- */

static void progress(void *arg, const char *file, uint64_t done, uint64_t total)
{
	struct buf text = { 0 };

	buf_printf(&text, "compacting %s", file);
	admin_progress_step(arg, buf_slice(&text), done, total);
	buf_fini(&text);
}

static void add_warning(const struct compactor_result *result, struct buf *out)
{
	if (result->failure)
		buf_add_str(out, result->failure);
	if (result->failures > 1)
		buf_printf(out, " (%u files in all)", result->failures);
}

static void compacted(void *arg, const struct compactor_result *result)
{
	struct admin_call *call = arg;
	const struct sweep *sweep = call->state;
	const struct wipe_totals *before = &sweep->before;
	struct wipe_totals now = wipe_get_totals(call->node);
	json_t *answer = FIELDS(
		"bodies", sweep->result.bodies + now.bodies - before->bodies,
		"holds", sweep->result.holds + now.holds - before->holds,
		"octets",
		sweep->result.octets + now.body_bytes - before->body_bytes,
		"compacted_files", result->files + now.files - before->files,
		"compacted_bytes",
		result->bytes + now.file_bytes - before->file_bytes);

	if (sweep->was_due)
		field_set(answer, "wiped", json_boolean(sweep->has_wiped));
	if (sweep->due->len > 0)
		field_set(answer, "not_wiped", buf_slice(sweep->due));
	add_warning(result, &call->warning);
	admin_shortfall(call, "incomplete", result->failures,
			"some files were not compacted");
	admin_ok(call, answer);
}

static void compact(struct admin_call *call)
{
	const struct compactor_client client = { .arg = call,
						 .progress = progress,
						 .done = compacted };
	const struct compactor_result refused = {
		.failures = 1,
		.failure = call->node->stopping
				   ? "cannot compact: the node is stopping"
				   : "another sweep is still compacting the "
				     "database files",
	};

	if (compactor_run(call->node, &client) != ERR_NONE)
		compacted(call, &refused);
}

/* ---- WIPE ---- */

static enum err read_result(struct flow *flow, struct store_txn *txn)
{
	struct sweep *sweep = admin_state(flow);
	uint32_t node = flow->node->identity.node;
	struct slice reason;

	sweep->has_wiped = wipe_has_served(txn, node, sweep->index, &reason) ||
			   !wipe_is_due(txn, node);
	admin_shortfall(flow->owner, "incomplete", !sweep->has_wiped,
			"this node may still have destroyed mail: %s",
			wipe_remedy(reason));
	wipe_list_due(txn, node, sweep->due);
	return ERR_NONE;
}

static void await_wipe(struct admin_call *call)
{
	struct sweep *sweep = call->state;
	const char *activity = wipe_activity(call->node);

	if (!wipe_has_run(call->node, sweep->ticket) && !admin_is_gone(call)) {
		if (activity && activity != sweep->activity)
			admin_progress_step(call, slice_str(activity), 0, 1);
		sweep->activity = activity;
		admin_after(call, WIPE_LOOK_MS, await_wipe);
	} else if (flow_read(&call->flow, 0, read_result)) {
		admin_fail(call, ERR_UNAVAILABLE,
			   "cannot read the result of the wipe from the "
			   "directory; see `murderctl status`");
	} else {
		compact(call);
	}
}

static enum err read_request(struct flow *flow, struct store_txn *txn)
{
	struct sweep *sweep = admin_state(flow);
	uint32_t node = flow->node->identity.node;
	struct meta meta;

	meta_get(txn, &meta);
	sweep->index = meta.applied_index;
	sweep->was_due = wipe_is_due(txn, node);
	if (!sweep->was_due)
		wipe_list_due(txn, node, sweep->due);
	return ERR_NONE;
}

/* Without a majority, the node goes by the requests that it knows of. */
static void wipe_if_due(struct admin_call *call)
{
	struct sweep *sweep = call->state;

	if (flow_read(&call->flow, 0, read_request) || !sweep->was_due) {
		compact(call);
		return;
	}
	sweep->ticket = wipe_soon(call->node);
	await_wipe(call);
}

/* ---- SWEEP ---- */

static void swept(void *arg, const struct upkeep_result *result)
{
	struct admin_call *call = arg;
	struct sweep *sweep = call->state;

	sweep->result = *result;
	if (result->err == ERR_UNAVAILABLE)
		admin_fail(call, result->err,
			   "cannot sweep: some groups cannot be read, so "
			   "nothing was dropped; see `murderctl status`");
	else if (result->err == ERR_FULL)
		admin_fail(call, result->err,
			   "the sweep has freed %llu bytes, but has no room to "
			   "go on: the disk is full and the node's reserve is "
			   "used up; free a few MiB on that disk",
			   (unsigned long long)result->octets);
	else if (result->err)
		admin_fail(call, result->err, "sweep: %s",
			   err_text(result->err));
	else
		admin_try_read_index(call, 0, wipe_if_due);
}

static void begin_sweep(struct admin_call *call)
{
	enum err err = upkeep_sweep(call->node->upkeep, swept, call);

	if (err == ERR_BUSY && wipe_activity(call->node) &&
	    !admin_is_gone(call))
		admin_after(call, WIPE_LOOK_MS, begin_sweep);
	else if (err == ERR_BUSY)
		admin_fail(call, err, "a sweep is already running");
	else if (err)
		admin_fail(call, err,
			   "cannot sweep while a group is parked; see "
			   "`murderctl status`");
}

void admin_sweep(struct admin_call *call)
{
	struct sweep *sweep = admin_new_state(call, sizeof(*sweep), NULL);

	sweep->before = wipe_get_totals(call->node);
	sweep->due = admin_buf(call);
	begin_sweep(call);
}
