/*
 * log.skip: all replicas of a group leave out an entry that crashes murderd.
 * It reads no table, so it also works for the directory.
 */
#include <inttypes.h>

#include "io/disk.h"
#include "node/control/reports.h"
#include "node/core/small_file.h"
#include "raft/replica/skip/skip.h"
#include "server/admin/admin_preview.h"

#define POLL_MS 100
#define POLLS_MIN 50  /* until a silent node counts as unreachable */
#define POLLS_MAX 200 /* while a running node does not reply */

struct skipping {
	struct admin_call *call;
	struct replica *replica;
	const struct fatal_entry *fatal;
	uint32_t group;
	struct buf file; /* its name in the data directory */
	struct task task;
	struct skip_poll poll;
	unsigned polls;
};

enum {
	POLL,
	COUNT,
	STORE,
};

static struct slice name_of(const struct skip_poll *poll, unsigned place)
{
	struct slice address = slice_str(poll->conf.servers[place].address);

	return slice_cut(&address, '/');
}

static bool agrees(const struct skip_poll *poll, unsigned place)
{
	return poll->replies[place] == SKIP_STORED ||
	       (poll->replies[place] == SKIP_POSSIBLE && !poll->stores);
}

static bool majority_agrees(const struct skip_poll *poll)
{
	unsigned voters = 0;
	unsigned agreed = 0;

	for (unsigned i = 0; i < poll->conf.count; i++) {
		if (poll->conf.servers[i].role != REPLICA_VOTER)
			continue;
		voters++;
		agreed += agrees(poll, i);
	}
	return agreed > voters / 2;
}

static bool may_be_running(const struct skipping *state, unsigned place)
{
	const struct reports *reports = state->call->node->reports;
	struct report_group report;

	return (!state->poll.stores && state->polls < POLLS_MIN) ||
	       state->poll.replies[place] != SKIP_SILENT ||
	       reports_find(reports, state->group,
			    state->poll.conf.servers[place].raft_id, &report);
}

/* ---- the steps: they poll twice, first to ask and then to store ---- */

static void polled(struct task *task)
{
	flow_resume(&container_of(task, struct skipping, task)->call->flow,
		    ERR_NONE);
}

static void poll_on_log_loop(struct task *task)
{
	struct skipping *state = container_of(task, struct skipping, task);

	replica_skip_poll(state->replica, &state->poll);
	task_post(io_loop_executor(state->call->node->main), task, polled);
}

static struct flow_next poll_replicas(struct flow *flow)
{
	struct skipping *state = admin_state(flow);

	if (flow->node->stopping)
		return flow_end(flow, ERR_CLOSED);
	task_post(io_loop_executor(flow->node->log), &state->task,
		  poll_on_log_loop);
	return flow_wait(COUNT);
}

static enum err save_entry(struct flow *flow)
{
	struct skipping *state = admin_state(flow);

	return small_file_replace(io_disk(), flow->node->settings->data,
				  buf_cstr(&state->file),
				  buf_slice(&state->fatal->bytes));
}

static struct flow_next refuse(struct flow *flow, enum err err,
			       struct slice subject, const char *why)
{
	const struct skipping *state = admin_state(flow);

	if (state->poll.stores)
		admin_outcome_unknown(state->call);
	return admin_refuse(flow, err, "%s: %.*s %s",
			    state->poll.stores
				    ? "only some replicas have stored the skip"
				    : "cannot skip the entry",
			    SLICE_FMT(subject), why);
}

static struct flow_next count_replies(struct flow *flow)
{
	struct skipping *state = admin_state(flow);
	const struct skip_poll *poll = &state->poll;
	struct slice awaited = SLICE_NONE;

	for (unsigned i = 0; i < poll->conf.count; i++) {
		if (poll->replies[i] == SKIP_APPLIED)
			return refuse(flow, ERR_CANNOT, name_of(poll, i),
				      "has applied it; see \"A log entry "
				      "crashes murderd\" in the operations "
				      "guide");
		if (poll->replies[i] == SKIP_TOO_MANY)
			return refuse(flow, ERR_LIMIT, name_of(poll, i),
				      "has skipped too many entries of this "
				      "group; install a fixed release");
		if (!agrees(poll, i) && may_be_running(state, i))
			awaited = name_of(poll, i);
	}
	if (awaited.len > 0 && ++state->polls < POLLS_MAX)
		return flow_delay(flow, POLL_MS, POLL);
	if (awaited.len > 0)
		return refuse(flow, ERR_UNAVAILABLE, awaited,
			      "is running but has not agreed; check its log, "
			      "and run the command again");
	if (!majority_agrees(poll))
		return refuse(flow, ERR_UNAVAILABLE, SLICE_LIT("no majority"),
			      "of the group's voters is reachable; start their "
			      "nodes, and run the command again");
	if (poll->stores || admin_is_preview(state->call))
		return flow_end(flow, ERR_NONE);
	return flow_on_pool(flow, save_entry, STORE);
}

static struct flow_next begin_storing(struct flow *flow)
{
	struct skipping *state = admin_state(flow);

	if (flow->err)
		return admin_refuse(
			flow, flow->err, "cannot save the entry in %s: %s",
			flow->node->settings->data, err_text(flow->err));
	state->poll.stores = true;
	state->polls = 0;
	return flow_go(flow, POLL);
}

static const struct flow_step steps[] = {
	[POLL] = { "poll the replicas", poll_replicas, THEN(COUNT) },
	[COUNT] = { "count the replies", count_replies, THEN(POLL, STORE) },
	[STORE] = { "begin to store the skip", begin_storing, TAKES_ERRORS,
		    THEN(POLL) },
};

/* ---- the call ---- */

static void describe(struct admin_call *call)
{
	const struct skipping *state = call->state;

	admin_would(call, ADMIN_FINAL,
		    "cancel the commands in entry %" PRIu64 " of group %u",
		    state->fatal->id.index, state->group);
	for (unsigned i = 0; i < state->poll.conf.count; i++)
		(void)admin_preview_object(
			call, name_of(&state->poll, i),
			agrees(&state->poll, i)
				? "has not applied it"
				: "is unreachable; if it has applied the "
				  "entry, an acknowledged change is lost");
	admin_preview_end(call);
}

static void report(struct admin_call *call)
{
	struct skipping *state = call->state;
	json_t *unreachable = json_array();
	struct buf *path = admin_buf(call);

	for (unsigned i = 0; i < state->poll.conf.count; i++)
		if (!agrees(&state->poll, i))
			field_append(unreachable, name_of(&state->poll, i));
	buf_printf(path, "%s/%s", call->node->settings->data,
		   buf_cstr(&state->file));
	admin_ok(call,
		 FIELDS("saved", buf_slice(path), "unreachable", unreachable));
}

static void ended(struct admin_call *call)
{
	const struct skipping *state = call->state;

	if (call->flow.err && state->poll.stores)
		admin_outcome_unknown(call);
	if (call->flow.err)
		admin_fail(call, call->flow.err,
			   "murderd is stopping; run the command again");
	else if (admin_is_preview(call))
		describe(call);
	else
		report(call);
}

static void skipping_free(struct admin_call *call)
{
	struct skipping *state = call->state;

	buf_fini(&state->file);
}

/* False: the arguments name no entry that has stopped a replica here. */
static bool find_entry(const struct admin_call *call, struct skipping *state)
{
	uint64_t group;
	uint64_t index;

	if (!slice_to_u64(admin_text_or_none(call, "group"), UINT32_MAX,
			  &group) ||
	    !slice_to_u64(admin_text_or_none(call, "index"), UINT64_MAX,
			  &index))
		return false;
	state->group = (uint32_t)group;
	state->replica = node_replica(call->node, state->group);
	if (state->replica)
		state->fatal = replica_fatal_entry(state->replica);
	return state->fatal && state->fatal->id.index == index;
}

static bool is_skipping_too(const struct admin_call *call,
			    const struct admin_call *other)
{
	return other->fini == call->fini;
}

void admin_log_skip(struct admin_call *call)
{
	struct skipping *state =
		admin_new_state(call, sizeof(*state), skipping_free);

	state->call = call;
	if (call->node->identity.only_votes) {
		admin_fail(call, ERR_DENIED,
			   "log skip: run it on a server that reports the "
			   "entry, not on a witness");
	} else if (!find_entry(call, state)) {
		admin_fail(call, ERR_NOTFOUND,
			   "that entry has not stopped a replica on this node; "
			   "`murderctl status` names the node and the entry");
	} else if (admin_find_call(call, is_skipping_too)) {
		admin_fail(call, ERR_BUSY,
			   "another `log skip` is running; wait for its end");
	} else {
		buf_printf(&state->file, "skipped-%u-%" PRIu64, state->group,
			   state->fatal->id.index);
		state->poll.number = random_u64(call->node->random);
		replica_get_conf(state->replica, &state->poll.conf);
		admin_start(call, steps, ARRAY_LEN(steps), ended);
	}
}
