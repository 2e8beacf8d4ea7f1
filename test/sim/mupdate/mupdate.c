/*
 * The feature "mupdate": two backends compete for a few names, on all nodes. A
 * follower knows the names only from UPDATE.
 *
 * The state of a name is its record, and its history (history.h) is the rule.
 * So two backends never both win a name, and an acknowledged record stays. FIND
 * and LIST are reads, and so is the follower's cache after each NOOP. At the
 * end that cache equals LIST, also for the mailboxes of the IMAP clients.
 */
#include "mupdate.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "backend.h"
#include "../fail.h"

#define PORT 3905
#define NAMES 3
#define OPERATIONS_MIN 60
#define OPERATIONS_MAX 240
#define FOLLOWER 0 /* the member */
#define FIND_PERCENT 15
#define LIST_PERCENT 5
#define ROUNDS_MAX 20 /* comparisons that late writes may spoil */
#define TEXT_MAX 48

/* A state is these bits, and above them the number of the write. */
#define SECOND_BACKEND 1u
#define ACTIVE 2u
#define NUMBER_SHIFT 2

static struct team team;
static struct history names[NAMES];
static uint32_t writes;

/* ---- states as records ---- */

static void location_of(uint32_t state, char out[TEXT_MAX])
{
	(void)snprintf(out, TEXT_MAX, "be%" PRIu32 "!p%" PRIu32,
		       state & SECOND_BACKEND, state);
}

static void acl_of(uint32_t state, char out[TEXT_MAX])
{
	(void)snprintf(out, TEXT_MAX, "v%" PRIu32 "\tlrs\t", state);
}

static uint32_t state_of(const struct member *member, const char *name)
{
	const char *record = json_string_value(
		json_object_get(backend_records(member), name));
	const char *partition = record ? strstr(record, "!p") : NULL;
	uint32_t state =
		partition ? (uint32_t)strtoul(partition + 2, NULL, 10) : 0;
	char written[2 * TEXT_MAX];
	char location[TEXT_MAX];
	char acl[TEXT_MAX];

	location_of(state, location);
	acl_of(state, acl);
	(void)snprintf(written, sizeof(written), "%s%s%s", location,
		       state & ACTIVE ? " " : "", state & ACTIVE ? acl : "");
	if (record && strcmp(record, written) != 0)
		fail("mupdate: no backend has written %s %s", name, record);
	return state;
}

/* ---- the effects of writes (docs/design/mupdate.md) ---- */

static bool is_own(const struct call *call, uint32_t state)
{
	return state != 0 && ((state ^ call->value) & SECOND_BACKEND) == 0;
}

static bool reserve(const struct call *call, uint32_t *state)
{
	bool holds = *state == 0 || is_own(call, *state);

	if (!(*state & ACTIVE))
		*state = call->value;
	return holds;
}

static bool activate(const struct call *call, uint32_t *state)
{
	bool holds = !(*state & ACTIVE) || is_own(call, *state);

	*state = call->value;
	return holds;
}

static bool deactivate(const struct call *call, uint32_t *state)
{
	bool holds = is_own(call, *state);

	*state = call->value;
	return holds;
}

static bool drop(const struct call *call, uint32_t *state)
{
	bool holds = is_own(call, *state);

	*state = 0;
	return holds;
}

/* ---- writes ---- */

static void changed(struct member *member)
{
	const char *refusal = backend_refusal();
	struct call *call = member->calls[0];

	call->refused =
		refusal && (strcmp(refusal, "mailbox already exists") == 0 ||
			    strcmp(refusal, err_text(ERR_NOTFOUND)) == 0 ||
			    strcmp(refusal, err_text(ERR_DENIED)) == 0);
	member_end(member,
		   !refusal || call->refused ? OUTCOME_DONE : OUTCOME_NOT_DONE,
		   slice_str(refusal ? refusal : ""));
}

static void change(struct member *member, struct history *name)
{
	static const struct call kinds[] = {
		{ .verb = "RESERVE", .apply = reserve },
		{ .verb = "RESERVE", .apply = reserve },
		{ .verb = "ACTIVATE", .apply = activate, .value = ACTIVE },
		{ .verb = "DEACTIVATE", .apply = deactivate },
		{ .verb = "DELETE", .apply = drop },
		{ .verb = "DELETE", .apply = drop },
	};
	struct call call = kinds[team_draw(&team, 0, ARRAY_LEN(kinds) - 1)];
	char location[TEXT_MAX];
	char acl[TEXT_MAX];

	call.value |= ++writes << NUMBER_SHIFT | backend_of(member);
	location_of(call.value, location);
	acl_of(call.value, acl);
	(void)member_call(member, name, call);
	if (call.apply == drop)
		backend_send(member, changed, "DELETE \"%s\"", name->name);
	else if (call.apply == activate)
		backend_send(member, changed,
			     "ACTIVATE \"%s\" \"%s\" {%zu+}\r\n%s", name->name,
			     location, strlen(acl), acl);
	else
		backend_send(member, changed, "%s \"%s\" \"%s\"", call.verb,
			     name->name, location);
}

/* ---- reads ---- */

static void got_records(struct member *member)
{
	if (backend_refusal()) {
		member_end(member, OUTCOME_NOT_DONE,
			   slice_str(backend_refusal()));
		member_close(member);
		return;
	}
	for (unsigned i = 0; i < member->call_count; i++)
		member->calls[i]->value =
			state_of(member, member->calls[i]->history->name);
	member_end(member, OUTCOME_DONE, SLICE_LIT(""));
}

static void find(struct member *member, struct history *name)
{
	json_object_clear(backend_records(member));
	(void)member_call(member, name, (struct call){ .verb = "FIND" });
	backend_send(member, got_records, "FIND \"%s\"", name->name);
}

static void read_all(struct member *member, const char *command)
{
	for (unsigned i = 0; i < NAMES; i++)
		(void)member_call(member, &names[i],
				  (struct call){ .verb = command });
	backend_send(member, got_records, "%s", command);
}

static void list(struct member *member)
{
	json_object_clear(backend_records(member));
	read_all(member, "LIST");
}

static void follow(struct member *member)
{
	if (member->is_fresh)
		json_object_clear(backend_records(member));
	read_all(member, member->is_fresh ? "UPDATE" : "NOOP");
}

/* ---- the end ---- */

/* A node ends all streams when a group's location changes: the list is new. */
static void catch_up(unsigned node)
{
	if (!member_try(&team.members[FOLLOWER], follow, 0))
		member_must(&team.members[FOLLOWER], follow, node);
}

static const char *record_of(const json_t *records, const char *name)
{
	const char *record = json_string_value(json_object_get(records, name));

	return record ? record : "nothing";
}

static void compare(json_t *records, const struct member *lister)
{
	const json_t *cache = backend_records(&team.members[FOLLOWER]);

	for (void *at = json_object_iter(records); at;
	     at = json_object_iter_next(records, at)) {
		const char *name = json_object_iter_key(at);
		const char *cached = record_of(cache, name);
		const char *real = record_of(backend_records(lister), name);

		if (strcmp(cached, real) != 0)
			fail("mupdate: for %s the follower has %s, but LIST at "
			     "n%u has %s",
			     name, cached, lister->node, real);
	}
}

/* A list counts if the follower has received nothing around it. */
static void judge_node(unsigned node)
{
	struct member *follower = &team.members[FOLLOWER];
	struct member *lister = &team.members[FOLLOWER + 1];

	for (unsigned round = 0; round < ROUNDS_MAX; round++) {
		uint64_t before = backend_record_count(follower);

		member_must(lister, list, node);
		catch_up(node);
		if (before == backend_record_count(follower)) {
			compare(backend_records(follower), lister);
			compare(backend_records(lister), lister);
			return;
		}
	}
	fail("mupdate: names keep changing without a client");
}

/* ---- the feature ---- */

static void choose(struct member *member)
{
	struct history *name = &names[team_pick(&team, NAMES)];

	if (member->number == FOLLOWER)
		follow(member);
	else if (member->to_read)
		find(member, member->to_read);
	else if (team_percent(&team, LIST_PERCENT))
		list(member);
	else if (team_percent(&team, FIND_PERCENT) || !history_has_room(name))
		find(member, name);
	else
		change(member, name);
}

static void configure(struct world *world, struct random *random)
{
	team = (struct team){ .name = "mupdate",
			      .port = PORT,
			      .choose = choose,
			      .input = backend_input };
	team_configure(&team, world, random,
		       offsetof(struct settings, mupdate));
	for (unsigned i = 0; i < NAMES; i++)
		(void)snprintf(names[i].name, HISTORY_NAME_MAX, "user.x%u", i);
}

static void begin(struct world *world unused_arg, uint32_t ms)
{
	team_begin(&team, team_draw(&team, OPERATIONS_MIN, OPERATIONS_MAX), ms);
}

static void stop(struct world *world unused_arg)
{
	team_stop(&team);
}

static bool is_done(struct world *world unused_arg)
{
	return team_is_done(&team);
}

/* The follower keeps its stream, if that has survived the faults. */
static void heal(struct world *world unused_arg)
{
	catch_up(1);
	for (unsigned node = 0; (node = team_next_node(&team, node));)
		member_must(&team.members[FOLLOWER + 1 + node % BACKENDS],
			    choose, node);
}

static void judge(struct world *world unused_arg)
{
	for (unsigned node = 0; (node = team_next_node(&team, node));)
		judge_node(node);
}

const struct sim_feature feature_mupdate = {
	.name = "mupdate",
	.percent = 10,
	.configure = configure,
	.prepare = backends_allow,
	.begin = begin,
	.stop = stop,
	.is_done = is_done,
	.heal = heal,
	.judge = judge,
};
