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

/* ---- options; false: the call has failed ---- */

bool admin_wanted(struct admin_call *call, uint8_t otherwise, uint8_t *wanted_r)
{
	struct slice text = admin_text_or_none(call, "replicas");

	*wanted_r = otherwise;
	if (!text.data || plan_wanted_of_text(text, wanted_r))
		return true;
	return admin_fail(call, ERR_INVALID,
			  "--replicas must be 1, 3, 5 or all");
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
		return admin_fail(
			call, ERR_INVALID,
			"the group must be a mail group number, \"all\" or "
			"\"new\"");
	}
	return true;
}

static bool check_fields(struct admin_call *call)
{
	uint8_t wanted;

	if (!admin_wanted(call, 0, &wanted))
		return false;
	for (size_t i = 0; i < ARRAY_LEN(fields); i++)
		if (admin_given(call, fields[i].option))
			return true;
	return admin_fail(
		call, ERR_INVALID,
		"nothing to set: give --replicas, --zones or --weight");
}

/* ---- GROUP_PUT ---- */

static void put_group(struct admin_call *call);

static void group_put(struct admin_call *call)
{
	struct group_state *state = call->state;

	if (call->flow.err == ERR_STALE && ++state->tries < CHANGE_TRIES) {
		admin_read_directory(call, put_group);
	} else if (call->flow.err) {
		admin_fail(call, call->flow.err, "group %u: %s", state->next,
			   err_text(call->flow.err));
	} else {
		state->tries = 0;
		state->next++;
		admin_read(call, put_group);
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
	group->weight = (uint32_t)admin_number(call, "weight", group->weight);
	return admin_wanted(call, group->wanted, &group->wanted);
}

static void put_group(struct admin_call *call)
{
	struct group_state *state = call->state;

	if (!find_next(state, call->txn))
		state->done(call);
	else if (edit(call, &state->command.group))
		admin_try_propose(call, 0, DIRECTORY_GROUP_PUT,
				  directory_group_put_encode(&state->command,
							     admin_body(call)),
				  group_put);
}

/* ---- SETTING_PUT ---- */

static void put_settings(struct admin_call *call)
{
	struct group_state *state = call->state;

	while (state->field < ARRAY_LEN(fields)) {
		size_t i = state->field++;
		struct slice value = admin_text_or_none(call, fields[i].option);

		if (value.data) {
			admin_put_setting(call, fields[i].setting, value,
					  "new groups", put_settings);
			return;
		}
	}
	admin_read(call, put_group);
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

	if (!directory_zones_ok(zones))
		return admin_fail(
			call, ERR_INVALID,
			"--zones needs a list like \"a,b\", of up to %d bytes",
			DIRECTORY_ZONES_MAX);
	if (has_only_witnesses(txn, zones))
		return admin_fail(
			call, ERR_CANNOT,
			"zones: no full backend is in \"%.*s\", and a "
			"witness cannot serve mail",
			SLICE_FMT(zones));
	while (zones.len > 0) {
		struct slice zone = slice_cut(&zones, ',');

		if (!has_zone(txn, zone))
			return admin_fail(call, ERR_NOTFOUND,
					  "zones: no node is in zone \"%.*s\"",
					  SLICE_FMT(zone));
	}
	return true;
}

static bool check_group(struct admin_call *call, struct store_txn *txn)
{
	struct group_state *state = call->state;

	if (state->next != state->last ||
	    directory_group_find(txn, state->next, &state->command.group))
		return true;
	return admin_fail(call, ERR_NOTFOUND, "there is no mail group %u",
			  state->next);
}

static void look(struct admin_call *call)
{
	if (check_zones(call, call->txn) && check_group(call, call->txn))
		put_settings(call);
}

void admin_change_groups(struct admin_call *call, admin_step *next)
{
	struct group_state *state = admin_new_state(call, sizeof(*state), NULL);

	state->done = next;
	if (check_fields(call) && take_groups(call, state))
		admin_read_directory(call, look);
}

void admin_group_set(struct admin_call *call)
{
	admin_change_groups(call, admin_done);
}
