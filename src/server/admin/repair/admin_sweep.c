/*
 * `murderctl sweep`: gives this node's unused disk space back.
 *
 *   SWEEP the bodies -> COMPACT the LMDB files -> the answer
 *
 * The body index comes last, so it is compacted without the dropped bodies. A
 * file that cannot be compacted is a warning: the sweep itself has succeeded.
 */
#include "server/admin/admin_call.h"

#include "node/jobs/compactor.h"
#include "node/jobs/upkeep/upkeep.h"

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
	const struct upkeep_result *sweep = call->state;
	json_t *answer =
		FIELDS("bodies", sweep->bodies, "holds", sweep->holds, "octets",
		       sweep->octets, "compacted_files", result->files,
		       "compacted_bytes", result->bytes);

	add_warning(result, &call->warning);
	admin_shortfall(call, "incomplete", result->failures,
			"some files were not compacted");
	admin_ok(call, answer);
}

static void compact(struct admin_call *call, const struct upkeep_result *sweep)
{
	const struct compactor_client client = { call, progress, compacted };
	const struct compactor_result refused = {
		.failures = 1,
		.failure = call->node->stopping
				   ? "cannot compact: the node is stopping"
				   : "another sweep is still compacting the "
				     "database files",
	};
	struct upkeep_result *kept = admin_new_state(call, sizeof(*kept), NULL);

	*kept = *sweep;
	if (compactor_run(call->node, &client) != ERR_NONE)
		compacted(call, &refused);
}

static void swept(void *arg, const struct upkeep_result *result)
{
	struct admin_call *call = arg;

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
		compact(call, result);
}

void admin_sweep(struct admin_call *call)
{
	enum err err = upkeep_sweep(call->node->upkeep, swept, call);

	if (err == ERR_BUSY)
		admin_fail(call, err, "a sweep is already running");
	else if (err)
		admin_fail(call, err,
			   "cannot sweep while a group is parked; see "
			   "`murderctl status`");
}
