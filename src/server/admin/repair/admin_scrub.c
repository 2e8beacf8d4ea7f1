/*
 * `murderctl scrub`: begins a round in one group or in all; their leaders go on
 * with it (scrubber.c), and `status` has the outcome.
 *
 * LOOK: which groups are there -> a command into each, one after the other
 */
#include "raft/apply/scrub.h"
#include "server/admin/admin_call.h"

struct scrub_state {
	struct admin_view view;
	bool all;
	uint64_t group; /* else */
	unsigned next;  /* of the view's groups */
	unsigned begun;
};

static void next_group(struct admin_call *call);

static void answered(struct admin_call *call)
{
	struct scrub_state *state = call->state;

	/* One that is running already is as good. */
	if (call->flow.err && call->flow.err != ERR_STALE) {
		admin_fail(call, call->flow.err, "group %u: %s",
			   state->view.cluster.groups[state->next].group,
			   err_text(call->flow.err));
		return;
	}
	state->begun++;
	state->next++;
	next_group(call);
}

static void begin(struct admin_call *call, uint32_t group)
{
	const struct scrub_command command = { .rows = SCRUB_ROWS };

	scrub_encode(&command, admin_body(call));
	admin_try_propose(call, group, COMMAND_SCRUB, ERR_NONE, answered);
}

static void next_group(struct admin_call *call)
{
	struct scrub_state *state = call->state;
	const struct plan_cluster *cluster = &state->view.cluster;

	while (state->next < cluster->group_count && !state->all &&
	       cluster->groups[state->next].group != state->group)
		state->next++;
	if (state->next < cluster->group_count)
		begin(call, cluster->groups[state->next].group);
	else if (state->begun == 0)
		admin_fail(call, ERR_NOTFOUND, "there is no such group");
	else
		admin_ok(call, FIELDS("groups", state->begun));
}

void admin_scrub(struct admin_call *call)
{
	struct slice group = admin_text_or_none(call, "group");
	struct scrub_state *state;
	uint64_t number = 0;

	if (group.len && !slice_eq(group, SLICE_LIT("directory")) &&
	    !slice_to_u64(group, UINT32_MAX, &number)) {
		admin_fail(call, ERR_INVALID,
			   "the group must be a number or \"directory\"");
		return;
	}
	state = admin_new_state(call, sizeof(*state), NULL);
	state->all = group.len == 0;
	state->group = number;
	admin_look(call, &state->view, next_group);
}
