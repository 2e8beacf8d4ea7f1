/*
 * `murderctl node remove`: a node that never comes back is cut off, if the
 * others have what it had.
 *
 * LOOK, until the node is silent and the others can tell what they lack ->
 * JUDGE each group (cluster/plan/removal.h). If nothing speaks against it:
 * - VACANCY, once, if only the node has some group: has that any mail? -> LOOK
 * - READ, once: the directory's rows here are the newest -> LOOK
 * - HUNT, once, if bodies may be lost (admin_hunt.h) -> COUNT their messages
 *   -> LOOK
 * - then remove.look: -> the answer
 * - or remove: -> refused, unless the caller has agreed to that loss -> CHANGE:
 *   the member's row -> DECLARE the lost bodies -> the answer
 *
 * Failures: before CHANGE nothing was done. After it the node is out, whatever
 * happens; bodies that were not given up then are left to `murderctl recover
 * bodies`.
 */
#include <inttypes.h>
#include <stdio.h>

#include "base/panic.h"
#include "cluster/directory/members/vacant_group.h"
#include "cluster/directory/directory_command.h"
#include "cluster/directory/undo/lost_nodes.h"
#include "cluster/plan/removal.h"
#include "node/core/trust/trust.h"
#include "server/core/json/json_fields.h"
#include "server/admin/repair/admin_loss.h"
#include "node/control/reports.h"
#include "node/core/cluster_clock.h"
#include "node/core/node_read.h"

#define REMOVE_LOOK_MS 100

/* Who says something so long after the question was asked lives. */
#define REMOVE_LIVES_MS REPORTS_MS

/* Who has said nothing for longer may have died with the node. */
#define REMOVE_FRESH_MS (3 * REPORTS_MS)

/* For elections, and for bodies that are on their way. */
#define REMOVE_PATIENCE_MS 10000

struct remove_state {
	struct admin_call *call;
	struct admin_view view;
	struct admin_hunt hunt;
	struct admin_loss loss;
	enum err loss_err;
	json_t *elsewhere; /* groups whose bodies cannot be looked at here */
	uint64_t began_ms;
	uint64_t patient_ms; /* since when something is waited for; 0: not */
	uint32_t node;       /* 0: not looked yet */
	bool only_look;
	bool busy; /* with a step whose end will see `stopped` */
	bool stopped;
	bool has_read;
	bool has_hunted;
	bool knows_vacancy;
	bool vacant[DIRECTORY_GROUPS_MAX + 1]; /* by group */

	/* by group: removal_risk_of's `end`; 0: not known yet */
	uint64_t ends[DIRECTORY_GROUPS_MAX + 1];
};

static void remove_fini(struct admin_call *call)
{
	struct remove_state *state = call->state;

	admin_hunt_fini(&state->hunt);
	admin_loss_fini(&state->loss);
}

/* ---- the answer ---- */

static void answer(struct admin_call *call)
{
	const struct remove_state *state = call->state;
	const struct admin_loss *loss = &state->loss;
	json_t *dissolved = json_array();

	for (size_t group = 0; group < ARRAY_LEN(state->vacant); group++)
		if (state->vacant[group])
			field_append(dissolved, group);
	if (!state->only_look)
		admin_shortfall(call, "incomplete", json_array_size(dissolved),
				"the node is removed, but any outgoing mail in "
				"the groups that only it had is lost");
	admin_ok(call,
		 FIELDS("messages", loss->messages, "octets", loss->octets,
			"mailboxes", loss->mailboxes, "named",
			json_incref(loss->named), "unasked",
			state->hunt.unasked, "elsewhere",
			json_incref(state->elsewhere), "dissolved", dissolved));
}

/* ---- CHANGE ---- */

/* The name may have gone to another node meanwhile. */
static bool to_removed(struct admin_call *call,
		       struct directory_member_set *command)
{
	const struct remove_state *state = call->state;

	if (command->member.node != state->node)
		return admin_fail(
			call, ERR_NOTFOUND,
			"remove: another command has already removed the node");
	command->fields = DIRECTORY_MEMBER_STATE;
	command->member.state = DIRECTORY_MEMBER_REMOVED;
	command->member.successor = 0;
	return true;
}

static void removed(struct admin_call *call)
{
	struct remove_state *state = call->state;

	admin_hunt_declare(
		call, &state->hunt,
		"the node is removed, but not all missing bodies were declared "
		"lost: run `murderctl recover bodies --yes`",
		answer);
}

static void change(struct admin_call *call)
{
	admin_change_member(call, "node remove", to_removed, removed);
}

static void mark_and_change(struct admin_call *call)
{
	const struct remove_state *state = call->state;

	if (state->loss.messages == 0 && state->hunt.unasked == 0 &&
	    json_array_size(state->elsewhere) == 0)
		change(call);
	else
		admin_propose(call, 0, DIRECTORY_SETTING_PUT,
			      lost_node_encode(state->node, LOST_NODE_LOST,
					       admin_body(call)),
			      "node remove", change);
}

/* `agreed` is what the caller was shown, by the names of the answer. */
static bool is_agreed(const struct admin_call *call, const char *what,
		      uint64_t found)
{
	const json_t *agreed = json_object_get(call->args, "agreed");
	json_int_t most = json_integer_value(json_object_get(agreed, what));

	return found <= (most > 0 ? (uint64_t)most : 0);
}

static void judged(struct admin_call *call)
{
	const struct remove_state *state = call->state;

	if (state->only_look) {
		answer(call);
	} else if (is_agreed(call, "messages", state->loss.messages) &&
		   is_agreed(call, "unasked", state->hunt.unasked) &&
		   is_agreed(call, "elsewhere",
			     json_array_size(state->elsewhere))) {
		call->stop = NULL;
		mark_and_change(call);
	} else {
		admin_fail(call, ERR_MISSING_BODY,
			   "remove: more messages may lose their bodies than "
			   "you confirmed: nothing was done");
	}
}

/* ---- LOOK ---- */

static void looked(struct admin_call *call);

static void look(struct admin_call *call)
{
	struct remove_state *state = call->state;

	state->busy = true;
	admin_look(call, &state->view, looked);
}

/* ---- HUNT and COUNT ---- */

static void counted(struct admin_call *call)
{
	struct remove_state *state = call->state;

	if (state->loss_err) {
		admin_fail(call, state->loss_err,
			   "remove: cannot determine what would be lost: %s",
			   err_text(state->loss_err));
		return;
	}
	state->patient_ms = 0;
	look(call);
}

static void count(struct admin_call *call)
{
	struct remove_state *state = call->state;

	state->loss_err =
		admin_loss_count(&state->loss, call->node, &state->hunt);
}

static void hunted(struct admin_call *call)
{
	admin_on_pool(call, count, counted);
}

/* ---- VACANCY ---- */

static void find_vacant(struct admin_call *call)
{
	struct remove_state *state = call->state;
	const struct plan_cluster *cluster = &state->view.cluster;
	struct directory_group record;
	struct store_txn *txn;

	if (!node_read_begin(call->node, 0, &txn))
		return;
	for (unsigned i = 0; i < cluster->group_count; i++) {
		const struct plan_group *group = &cluster->groups[i];

		state->vacant[group->group] =
			removal_risk_of(cluster, group, state->node, 0) ==
				REMOVAL_ALL &&
			directory_group_find(txn, group->group, &record) &&
			group_is_vacant(txn, &record,
					node_expiry_time_ms(call->node));
	}
	store_end(&txn);
}

/* ---- JUDGE ---- */

struct verdict {
	bool hunts;
	const struct plan_group *stops;
	const struct plan_group *unclear;
	unsigned alone; /* groups that nobody else has */
	uint64_t homes; /* in them */
};

static struct slice name_of(const struct remove_state *state, uint32_t node)
{
	return plan_member_find(&state->view.cluster, node)->name;
}

/* Bodies are looked for where a replica knows which ones it lacks. */
static void judge_bodies(struct remove_state *state,
			 const struct plan_group *group,
			 struct verdict *verdict)
{
	uint32_t other = 0;

	for (unsigned i = 0; i < group->replica_count; i++) {
		const struct plan_replica *replica = &group->replicas[i];

		if (replica->node == state->node ||
		    !removal_can_tell(&state->view.cluster, replica,
				      state->ends[group->group]))
			continue;
		if (replica->node == state->call->node->identity.node) {
			verdict->hunts = true;
			return;
		}
		other = replica->node;
	}
	MUST(other); /* or the risk were another */
	field_append(state->elsewhere, FIELDS("group", group->group, "node",
					      name_of(state, other)));
}

static void judge_group(struct remove_state *state,
			const struct plan_group *group, struct verdict *verdict)
{
	uint64_t *end = &state->ends[group->group];

	if (*end == 0)
		*end = group->last_index;
	switch (removal_risk_of(&state->view.cluster, group, state->node,
				*end)) {
	case REMOVAL_NONE:
		break;
	case REMOVAL_UNCLEAR:
		verdict->unclear = group;
		break;
	case REMOVAL_BODIES:
		judge_bodies(state, group, verdict);
		break;
	case REMOVAL_STOPS:
		if (!verdict->stops)
			verdict->stops = group;
		break;
	case REMOVAL_ALL:
		if (state->vacant[group->group] && group->homes == 0)
			break;
		verdict->alone++;
		verdict->homes += group->homes;
		break;
	}
}

static const char *group_text(const struct plan_group *group, char text[32])
{
	if (group->group == 0)
		return "the directory";
	snprintf(text, 32, "group %" PRIu32, group->group);
	return text;
}

static void refuse_stop(struct admin_call *call, const struct plan_group *group)
{
	const struct remove_state *state = call->state;
	struct buf *remedy = admin_buf(call);
	char text[32];

	removal_advise_recovery(&state->view.cluster, group, remedy);
	admin_fail(call, ERR_CANNOT,
		   "remove: without %.*s, %s has no majority: start its "
		   "unreachable nodes with their data; %s",
		   SLICE_FMT(name_of(state, state->node)),
		   group_text(group, text), buf_cstr(remedy));
}

static void refuse(struct admin_call *call, const struct verdict *verdict)
{
	const struct remove_state *state = call->state;
	struct slice name = name_of(state, state->node);
	char text[32];

	if (verdict->stops)
		refuse_stop(call, verdict->stops);
	else if (verdict->alone && verdict->homes == 0)
		admin_fail(
			call, ERR_CANNOT,
			"remove: only %.*s has %u group%s with deleted "
			"mailboxes that are still kept, or with a move or "
			"migration under way: start it again, or see \"A "
			"group has no replica left\" in the operations guide",
			SLICE_FMT(name), verdict->alone,
			verdict->alone == 1 ? "" : "s");
	else if (verdict->alone)
		admin_fail(
			call, ERR_CANNOT,
			"remove: only %.*s has the mail of %u group%s, with "
			"%" PRIu64
			" users and shared folders: start it again, if "
			"necessary with its data directory on another machine; "
			"or see \"A group has no replica left\" in the "
			"operations guide",
			SLICE_FMT(name), verdict->alone,
			verdict->alone == 1 ? "" : "s", verdict->homes);
	else
		admin_fail(call, ERR_UNAVAILABLE,
			   "remove: cannot determine yet what would be lost: "
			   "%s has no leader, or a replica is lagging; try "
			   "again later",
			   group_text(verdict->unclear, text));
}

/* Elections end, and bodies come, within some seconds. */
static bool is_patient(struct remove_state *state)
{
	uint64_t now = admin_now_ms(state->call);

	if (state->patient_ms == 0)
		state->patient_ms = now;
	return now - state->patient_ms < REMOVE_PATIENCE_MS;
}

static void judge(struct admin_call *call)
{
	struct remove_state *state = call->state;
	const struct plan_cluster *cluster = &state->view.cluster;
	struct verdict verdict = { 0 };

	json_array_clear(state->elsewhere);
	for (unsigned i = 0; i < cluster->group_count; i++)
		judge_group(state, &cluster->groups[i], &verdict);
	if (verdict.alone && !state->knows_vacancy) {
		state->knows_vacancy = true;
		state->busy = true;
		admin_on_pool(call, find_vacant, look);
	} else if (!verdict.stops && !verdict.alone &&
		   (verdict.unclear || json_array_size(state->elsewhere)) &&
		   is_patient(state)) {
		admin_after(call, REMOVE_LOOK_MS, look);
	} else if (verdict.stops || verdict.alone || verdict.unclear) {
		refuse(call, &verdict);
	} else if (!state->has_read) {
		state->has_read = true;
		state->busy = true;
		admin_read_index(call, look);
	} else if (verdict.hunts && !state->has_hunted) {
		state->has_hunted = true;
		state->busy = true;
		admin_hunt_begin(call, &state->hunt, state->node, hunted);
	} else {
		judged(call);
	}
}

/* ---- who lives? ---- */

/* One sign of life may have been on its way when it died. */
static bool lives(const struct remove_state *state)
{
	const struct node *node = state->call->node;
	uint64_t age = reports_age_ms(node->reports, state->node);

	return state->node == node->identity.node ||
	       (age != UINT64_MAX && admin_now_ms(state->call) - age >
					     state->began_ms + REMOVE_LIVES_MS);
}

/*
 * The node is silent, and of each other one it is known whether it lives: nodes
 * that die together do not vouch for each other.
 */
static bool is_known(const struct remove_state *state)
{
	const struct plan_cluster *cluster = &state->view.cluster;

	for (unsigned i = 0; i < cluster->member_count; i++) {
		const struct plan_member *member = &cluster->members[i];

		if (member->state != DIRECTORY_MEMBER_REMOVED &&
		    member->silent_ms <= cluster->limits.healthy_ms &&
		    (member->node == state->node ||
		     member->silent_ms > REMOVE_FRESH_MS))
			return false;
	}
	return true;
}

/* Also for who has hung up. */
static void stop(struct admin_call *call)
{
	struct remove_state *state = call->state;

	state->stopped = true;
	if (!state->busy)
		admin_fail(
			call, ERR_UNAVAILABLE,
			"remove: this node is shutting down: nothing was done");
}

static void looked(struct admin_call *call)
{
	struct remove_state *state = call->state;
	const struct plan_cluster *cluster = &state->view.cluster;
	const struct plan_member *member =
		plan_member_find_name(cluster, admin_name(call));

	state->busy = false;
	if (state->stopped || admin_is_gone(call)) {
		stop(call);
	} else if (state->view.err) {
		admin_fail(call, state->view.err,
			   "remove: the directory cannot be read: %s",
			   err_text(state->view.err));
	} else if (!member || (state->node && state->node != member->node)) {
		admin_fail(call, ERR_NOTFOUND,
			   "remove: no member has the name %.*s",
			   SLICE_FMT(admin_name(call)));
	} else {
		state->node = member->node;
		if (lives(state))
			admin_fail(
				call, ERR_INUSE,
				"remove: %.*s is still running: use `murderctl "
				"leave %.*s` to move its mail to other nodes; "
				"to remove it at once, stop it first",
				SLICE_FMT(member->name),
				SLICE_FMT(member->name));
		else if (is_known(state))
			judge(call);
		else
			admin_after(call, REMOVE_LOOK_MS, look);
	}
}

/* ---- the commands ---- */

static void begin(struct admin_call *call, bool only_look)
{
	struct remove_state *state =
		admin_new_state(call, sizeof(*state), remove_fini);

	state->call = call;
	state->only_look = only_look;
	/* A caller that knows the member's id is safe from a namesake. */
	state->node = (uint32_t)field_number(call->args, "node");
	state->began_ms = admin_now_ms(call);
	state->elsewhere = admin_keep(call, json_array());
	admin_loss_init(&state->loss);
	call->stop = stop;
	look(call);
}

void admin_node_remove(struct admin_call *call)
{
	/* The leader cannot tell this from the removal that `recover` makes. */
	if (trust_of(call->node, call->node->identity.node) != TRUST_FULL)
		admin_fail(call, ERR_DENIED, "remove: %s",
			   err_text(ERR_DENIED));
	else
		begin(call, false);
}

void admin_node_remove_look(struct admin_call *call)
{
	begin(call, true);
}
