/*
 * `group set`: how many replicas mail groups want, in which zones, and their
 * share of new users.
 *
 * LOOK: do the group and the zones exist? -> SETTING_PUT, for groups that will
 * be made -> GROUP_PUT for one group after the other -> the end
 *
 * A record that somebody else has changed meanwhile is read again. A command
 * that fails midway has changed some groups and not others, and may be
 * repeated. What follows from a new record the managers do.
 */
#include "base/mem.h"
#include "cluster/directory/directory_command.h"
#include "cluster/directory/members/roles.h"
#include "server/admin/admin_call.h"

/* So often a record is read again before it is given up. */
#define CHANGE_TRIES 10

static const struct {
	const char *option;
	const char *setting; /* of groups that will be made */
} fields[] = {
	{ "replicas", PLAN_SETTING_WANTED },
	{ "zones", PLAN_SETTING_ZONES },
	{ "weight", PLAN_SETTING_WEIGHT },
};

struct group_state {
	admin_step *done;
	size_t field;  /* whose setting is next; behind the last: none */
	uint32_t next; /* group that is next, */
	uint32_t last; /* and the last one */
	unsigned tries;
	struct directory_group_put command;
};

static void state_fini(struct admin_call *call)
{
	mem_free(call->state);
}

/* ---- options; false: the call has failed ---- */

bool admin_wanted(struct admin_call *call, uint8_t otherwise, uint8_t *wanted_r)
{
	struct slice text = admin_text_or_none(call, "replicas");

	*wanted_r = otherwise;
	if (!text.data || plan_wanted_of_text(text, wanted_r))
		return true;
	admin_fail(call, ERR_INVALID, "--replicas must be 1, 3, 5 or all");
	return false;
}

static bool take_groups(struct admin_call *call, struct group_state *state)
{
	struct slice text = admin_text_or_none(call, "group");
	uint64_t number;

	state->next = 1;
	if (!text.data || slice_eq(text, SLICE_LIT("all"))) {
		state->last = DIRECTORY_GROUPS_MAX;
	} else if (slice_to_u64(text, DIRECTORY_GROUPS_MAX, &number) &&
		   number > 0) {
		state->field = ARRAY_LEN(fields);
		state->next = (uint32_t)number;
		state->last = (uint32_t)number;
	} else if (!slice_eq(text, SLICE_LIT("new"))) {
		admin_fail(call, ERR_INVALID,
			   "the group must be a mail group number, \"all\" or "
			   "\"new\"");
		return false;
	}
	return true;
}

static bool check_fields(struct admin_call *call)
{
	uint8_t wanted;
	uint32_t weight;

	if (!admin_wanted(call, 0, &wanted) || !admin_weight(call, 0, &weight))
		return false;
	for (size_t i = 0; i < ARRAY_LEN(fields); i++)
		if (admin_text_or_none(call, fields[i].option).data)
			return true;
	admin_fail(call, ERR_INVALID,
		   "nothing to set: give --replicas, --zones or --weight");
	return false;
}

/* ---- GROUP_PUT ---- */

static void put_group(struct admin_call *call);

static void group_put(struct admin_call *call)
{
	struct group_state *state = call->state;

	if (call->flow.err == ERR_STALE && ++state->tries < CHANGE_TRIES) {
		admin_read_index(call, 0, put_group);
	} else if (call->flow.err) {
		admin_fail(call, call->flow.err, "group %u: %s", state->next,
			   err_text(call->flow.err));
	} else {
		state->tries = 0;
		state->next++;
		put_group(call);
	}
}

static bool find_next(struct group_state *state, struct store_txn *txn)
{
	while (state->next <= state->last) {
		if (directory_group_find(txn, state->next,
					 &state->command.group))
			return true;
		state->next++;
	}
	return false;
}

static bool edit(struct admin_call *call, struct directory_group *group)
{
	struct slice zones = admin_text_or_none(call, "zones");

	if (zones.data)
		group->zone = zones;
	return admin_wanted(call, group->wanted, &group->wanted) &&
	       admin_weight(call, group->weight, &group->weight);
}

static void put_group(struct admin_call *call)
{
	struct group_state *state = call->state;
	struct store_txn *txn;
	enum err err = ERR_NONE;
	bool found;
	bool go;

	if (!admin_read(call, 0, &txn))
		return;
	found = find_next(state, txn);
	go = found && edit(call, &state->command.group);
	if (go)
		err = directory_group_put_encode(&state->command,
						 admin_body(call));
	if (found)
		store_end(&txn);
	else if (!admin_read_end(call, &txn))
		return;
	if (go)
		admin_try_propose(call, 0, DIRECTORY_GROUP_PUT, err, group_put);
	else if (!found)
		state->done(call);
}

/* ---- SETTING_PUT ---- */

static void put_settings(struct admin_call *call)
{
	struct group_state *state = call->state;
	struct directory_setting_put command = { .value = SLICE_NONE };
	enum err err;

	while (state->field < ARRAY_LEN(fields) && !command.value.data) {
		command.name = slice_str(fields[state->field].setting);
		command.value =
			admin_text_or_none(call, fields[state->field].option);
		state->field++;
	}
	if (!command.value.data) {
		put_group(call);
		return;
	}
	err = directory_setting_put_encode(&command, admin_body(call));
	admin_propose(call, 0, DIRECTORY_SETTING_PUT, err, "new groups",
		      put_settings);
}

/* ---- LOOK ---- */

static bool has_zone(struct store_txn *txn, struct slice zone)
{
	struct directory_member member;
	struct directory_walk walk;
	bool found = false;

	directory_member_walk(&walk, txn);
	while (!found && directory_member_next(&walk, &member))
		found = member.state != DIRECTORY_MEMBER_REMOVED &&
			slice_eq(member.zone, zone);
	directory_walk_end(&walk);
	return found;
}

static bool has_only_witnesses(struct store_txn *txn, struct slice zones)
{
	struct directory_member member;
	struct directory_walk walk;
	uint8_t roles = 0;

	directory_member_walk(&walk, txn);
	while (directory_member_next(&walk, &member))
		if (member.state != DIRECTORY_MEMBER_REMOVED &&
		    directory_zone_allowed(zones, member.zone))
			roles |= roles_shown(member.roles);
	directory_walk_end(&walk);
	return (roles & DIRECTORY_ROLE_WITNESS) &&
	       !(roles & DIRECTORY_ROLE_BACKEND);
}

/* A slip of the pen would take the replicas away: no node would be allowed. */
static bool check_zones(struct admin_call *call, struct store_txn *txn)
{
	struct slice zones = admin_text_or_none(call, "zones");

	if (!directory_zones_ok(zones)) {
		admin_fail(
			call, ERR_INVALID,
			"--zones needs a list like \"a,b\", of up to %d bytes",
			DIRECTORY_ZONES_MAX);
		return false;
	}
	if (has_only_witnesses(txn, zones)) {
		admin_fail(call, ERR_CANNOT,
			   "zones: no full backend is in \"%.*s\", and a "
			   "witness cannot serve mail",
			   SLICE_FMT(zones));
		return false;
	}
	while (zones.len > 0) {
		struct slice zone = slice_cut(&zones, ',');

		if (has_zone(txn, zone))
			continue;
		admin_fail(call, ERR_NOTFOUND,
			   "zones: no node is in zone \"%.*s\"",
			   SLICE_FMT(zone));
		return false;
	}
	return true;
}

static bool check_group(struct admin_call *call, struct store_txn *txn)
{
	struct group_state *state = call->state;

	if (state->next != state->last ||
	    directory_group_find(txn, state->next, &state->command.group))
		return true;
	admin_fail(call, ERR_NOTFOUND, "there is no mail group %u",
		   state->next);
	return false;
}

static void look(struct admin_call *call)
{
	struct store_txn *txn;
	bool good;

	if (!admin_read(call, 0, &txn))
		return;
	good = check_zones(call, txn) && check_group(call, txn);
	store_end(&txn);
	if (good)
		put_settings(call);
}

void admin_change_groups(struct admin_call *call, admin_step *next)
{
	struct group_state *state = mem_zalloc(1, sizeof(*state));

	state->done = next;
	call->state = state;
	call->fini = state_fini;
	if (check_fields(call) && take_groups(call, state))
		admin_read_index(call, 0, look);
}

static void then_done(struct admin_call *call)
{
	admin_ok(call, NULL);
}

void admin_group_set(struct admin_call *call)
{
	struct slice group;

	if (admin_text(call, "group", &group))
		admin_change_groups(call, then_done);
}
