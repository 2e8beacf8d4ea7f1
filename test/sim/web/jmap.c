/*
 * The feature "jmap": clients on all nodes create emails, move them between
 * three mailboxes, change their keywords and destroy them, some with ifInState.
 * A follower keeps a cache of the account (jmap_cache.h).
 *
 * The state of an email has a bit for each mailbox and keyword, and its history
 * (history.h) is the rule. So an email is in the mailboxes of its last
 * acknowledged edit, and ifInState fails if the email has changed since that
 * state. Each complete update of the cache counts as a read of all emails.
 */
#include <stdio.h>

#include "base/panic.h"
#include "jmap_cache.h"
#include "web.h"
#include "../clients/client.h"
#include "../fail.h"

#define PORT 8010
#define OPERATIONS_MIN 30
#define OPERATIONS_MAX 100
#define FOLLOWER 0    /* the member */
#define EMAILS_MAX 40 /* the second of its receivedAt names an email */
#define LIVE 3        /* emails that clients edit */
#define TEXT_MAX 80

#define MAILBOXES 3
#define IN_ANY ((1u << MAILBOXES) - 1)
#define BITS (MAILBOXES + 3)
#define ALL ((1u << BITS) - 1)

#define GET_PERCENT 15
#define DESTROY_PERCENT 8 /* of the writes */
#define PATCH_PERCENT 35  /* of the updates change one bit */
#define IN_STATE_PERCENT 60

struct email {
	struct history history;
	const struct call *creation;
	char received[TEXT_MAX];
	json_t *id; /* NULL: no client has seen it yet */
};

static struct team team;
static struct email emails[EMAILS_MAX];
static unsigned email_count;
static struct email *live[LIVE]; /* NULL: the next client creates one */

/* What the bits stand for: the ids of the mailboxes, and keywords. */
static char names[BITS][TEXT_MAX] = { [MAILBOXES] = "$seen", "$flagged", "k" };

static struct email *email_of(const struct call *call)
{
	return container_of(call->history, struct email, history);
}

static void retire(const struct email *email)
{
	for (unsigned i = 0; i < LIVE; i++)
		if (live[i] == email)
			live[i] = NULL;
}

/* ---- states as JSON ---- */

static const char *property_of(unsigned bit)
{
	return bit < MAILBOXES ? "mailboxIds" : "keywords";
}

static json_t *properties_of(uint32_t state)
{
	json_t *object = json_pack("{s{} s{}}", "mailboxIds", "keywords");

	for (unsigned bit = 0; bit < BITS; bit++)
		if (state >> bit & 1)
			json_object_set(
				json_object_get(object, property_of(bit)),
				names[bit], json_true());
	return object;
}

static uint32_t state_of(const json_t *object)
{
	size_t count = json_object_size(json_object_get(object, "mailboxIds")) +
		       json_object_size(json_object_get(object, "keywords"));
	uint32_t state = 0;

	for (unsigned bit = 0; bit < BITS; bit++)
		if (json_object_get(json_object_get(object, property_of(bit)),
				    names[bit])) {
			state |= 1u << bit;
			count--;
		}
	if (count != 0 || (object && !(state & IN_ANY)))
		fail("jmap: no client has written %s", json_dumps(object, 0));
	return state;
}

static uint32_t draw_state(void)
{
	return (team_draw(&team, 0, ALL) & ~IN_ANY) |
	       team_draw(&team, 1, IN_ANY);
}

/* ---- the effects of writes ---- */

static bool create(const struct call *call, uint32_t *state)
{
	*state = call->value;
	return true;
}

/* `expected` is what the email was in the state of ifInState; 0: unknown. */
static bool replace(const struct call *call, uint32_t *state)
{
	return *state != 0 && (!call->expected || *state == call->expected) &&
	       create(call, state);
}

static bool set_bit(const struct call *call, uint32_t *state)
{
	bool exists = *state != 0;

	*state |= call->value;
	return exists;
}

/* An email cannot leave its last mailbox. */
static bool clear_bit(const struct call *call, uint32_t *state)
{
	*state &= ~call->value;
	return (*state & IN_ANY) != 0;
}

/* ---- Email/set ---- */

/* The first value in one of the result's maps; NULL: it is empty. */
static json_t *first_of(const json_t *result, const char *key)
{
	return json_object_iter_value(
		json_object_iter(json_object_get(result, key)));
}

static void got_created(struct member *member)
{
	struct email *email = email_of(member->calls[0]);
	const json_t *created = first_of(jmap_result_of("set"), "created");

	if (!created) {
		web_give_up(member);
		return;
	}
	email->id = json_incref(json_object_get(created, "id"));
	member_end(member, OUTCOME_DONE, SLICE_LIT(""));
}

static void send_create(struct member *member, struct email *email)
{
	const struct call call = { "create", create, .value = draw_state() };
	json_t *object = properties_of(call.value);

	email->creation = member_call(member, &email->history, call);
	json_object_set_new(object, "subject",
			    json_string(email->history.name));
	json_object_set_new(object, "receivedAt", json_string(email->received));
	jmap_add_call("set", "Email/set",
		      json_pack("{s{so}}", "create", "new", object));
	jmap_send_calls(member, got_created);
}

static void got_changed(struct member *member)
{
	const json_t *result = jmap_result_of("set");
	struct call *call = member->calls[0];
	const char *refusal = jmap_string(
		first_of(result, call->value ? "notUpdated" : "notDestroyed"),
		"type");

	call->refused = strcmp(refusal, "notFound") == 0 ||
			strcmp(refusal, "invalidProperties") == 0;
	if (strcmp(refusal, "notFound") == 0)
		retire(email_of(call));
	if (call->refused || first_of(result, "updated") ||
	    json_array_size(json_object_get(result, "destroyed")) > 0)
		member_end(member, OUTCOME_DONE, slice_str(refusal));
	else if (strcmp(jmap_string(result, "type"), "stateMismatch") == 0)
		member_end(member, OUTCOME_NOT_DONE, SLICE_LIT("mismatch"));
	else
		web_give_up(member);
}

static void add_get(const struct email *email)
{
	jmap_add_call("get", "Email/get",
		      json_pack("{s[O] s[sss]}", "ids", email->id, "properties",
				"mailboxIds", "keywords", "subject"));
}

/* NULL: it does not exist, or the call has failed. */
static const json_t *email_got(void)
{
	return json_array_get(json_object_get(jmap_result_of("get"), "list"),
			      0);
}

/* The same request has read the state, so it is seldom outdated already. */
static void got_changed_in_state(struct member *member)
{
	const char *wanted = jmap_string(jmap_result_of("get"), "state");
	const char *old = jmap_string(jmap_result_of("set"), "oldState");

	if (*old && strcmp(old, wanted) != 0)
		fail("jmap: an Email/set for the state %s is made in %s",
		     wanted, old);
	member->calls[0]->expected = state_of(email_got());
	got_changed(member);
}

static json_t *draw_patch(struct call *call)
{
	unsigned bit = team_draw(&team, 0, BITS - 1);
	bool sets = team_draw(&team, 0, 1);
	char path[2 * TEXT_MAX];

	*call = (struct call){ sets ? "set" : "clear",
			       sets ? set_bit : clear_bit, .value = 1u << bit };
	(void)snprintf(path, sizeof(path), "%s/%.*s", property_of(bit),
		       TEXT_MAX, names[bit]);
	return json_pack("{so}", path, sets ? json_true() : json_null());
}

static void send_change(struct member *member, struct email *email,
			bool may_be_conditional)
{
	const char *id = json_string_value(email->id);
	struct call call = { "destroy", replace, .value = 0 };
	member_step *then = got_changed;
	json_t *arguments;

	if (team_percent(&team, DESTROY_PERCENT)) {
		arguments = json_pack("{s[s]}", "destroy", id);
	} else if (team_percent(&team, PATCH_PERCENT)) {
		arguments =
			json_pack("{s{so}}", "update", id, draw_patch(&call));
	} else {
		call.verb = "replace";
		call.value = draw_state();
		arguments = json_pack("{s{so}}", "update", id,
				      properties_of(call.value));
	}
	if (may_be_conditional && call.apply == replace) {
		add_get(email);
		json_object_set_new(arguments, "#ifInState",
				    json_pack("{ss ss ss}", "resultOf", "get",
					      "name", "Email/get", "path",
					      "/state"));
		then = got_changed_in_state;
	}
	(void)member_call(member, &email->history, call);
	jmap_add_call("set", "Email/set", arguments);
	jmap_send_calls(member, then);
}

/* ---- reads ---- */

static void got_email(struct member *member)
{
	const json_t *found = email_got();
	struct call *call = member->calls[0];
	struct email *email = email_of(call);

	if (jmap_has_failed(member))
		return;
	if (found &&
	    strcmp(jmap_string(found, "subject"), email->history.name) != 0)
		fail("jmap: %s has another subject: %s", email->history.name,
		     json_dumps(found, 0));
	call->value = state_of(found);
	if (!found)
		retire(email);
	member_end(member, OUTCOME_DONE, SLICE_LIT(""));
}

static void send_get(struct member *member, struct email *email)
{
	(void)member_call(member, &email->history,
			  (struct call){ .verb = "Email/get" });
	add_get(email);
	jmap_send_calls(member, got_email);
}

/* By its date, because the creation may have had no response. */
static const json_t *find_cached(const struct email *email)
{
	json_t *cache = jmap_cache();
	const json_t *found = NULL;

	for (void *at = json_object_iter(cache); at;
	     at = json_object_iter_next(cache, at)) {
		const json_t *one = json_object_iter_value(at);

		if (strcmp(jmap_string(one, "receivedAt"), email->received) !=
		    0)
			continue;
		if (found)
			fail("jmap: %s was created twice", email->history.name);
		found = one;
	}
	return found;
}

static void followed(struct member *member)
{
	for (unsigned i = 0; i < member->call_count; i++) {
		const json_t *found = find_cached(&emails[i]);

		member->calls[i]->value = state_of(found);
		if (found && !emails[i].id)
			emails[i].id =
				json_incref(json_object_get(found, "id"));
	}
	member_end(member, OUTCOME_DONE, SLICE_LIT(""));
}

static void follow(struct member *member)
{
	for (unsigned i = 0; i < email_count; i++)
		(void)member_call(member, &emails[i].history,
				  (struct call){ .verb = "the cache" });
	jmap_cache_follow(member, followed);
}

/* ---- choosing ---- */

static struct email *new_email(void)
{
	struct email *email = &emails[email_count];

	MUST(email_count < EMAILS_MAX);
	(void)snprintf(email->history.name, HISTORY_NAME_MAX, "j%u",
		       email_count);
	(void)snprintf(email->received, TEXT_MAX, "2020-01-01T00:00:%02uZ",
		       email_count++);
	return email;
}

static void create_one(struct member *member)
{
	send_create(member, new_email());
}

static void change_newest(struct member *member)
{
	send_change(member, &emails[email_count - 1], false);
}

static void choose(struct member *member)
{
	struct email **place = &live[team_pick(&team, LIVE)];
	struct email *email = *place;
	bool has_room = email_count + 1 < EMAILS_MAX; /* one is for `heal` */

	if (member->number == FOLLOWER) {
		follow(member);
	} else if (member->to_read) {
		send_get(member,
			 container_of(member->to_read, struct email, history));
	} else if (email && email->id) {
		if (team_percent(&team, GET_PERCENT) ||
		    !history_has_room(&email->history))
			send_get(member, email);
		else
			send_change(member, email,
				    team_percent(&team, IN_STATE_PERCENT));
	} else if (has_room && (!email || email->creation->is_over)) {
		*place = new_email();
		send_create(member, *place);
	} else {
		member_end(member, OUTCOME_NOT_DONE, SLICE_LIT("no email"));
	}
}

/* ---- the feature ---- */

static void configure(struct world *world, struct random *random)
{
	team = (struct team){ .name = "jmap",
			      .port = PORT,
			      .choose = choose,
			      .input = web_input };
	team_configure(&team, world, random, offsetof(struct settings, jmap));
}

static void got_mailboxes(struct member *member)
{
	const json_t *created =
		json_object_get(jmap_result_of("set"), "created");

	if (json_object_size(created) != MAILBOXES) {
		web_give_up(member);
		return;
	}
	for (unsigned i = 0; i < MAILBOXES; i++)
		(void)snprintf(
			names[i], TEXT_MAX, "%s",
			jmap_string(json_object_get(created, names[i]), "id"));
	member_end(member, OUTCOME_DONE, SLICE_LIT("the mailboxes"));
}

static void create_mailboxes(struct member *member)
{
	json_t *mailboxes = json_object();

	for (unsigned i = 0; i < MAILBOXES; i++) {
		(void)snprintf(names[i], TEXT_MAX, "J%u", i);
		json_object_set_new(mailboxes, names[i],
				    json_pack("{ss}", "name", names[i]));
	}
	jmap_add_call("set", "Mailbox/set",
		      json_pack("{so}", "create", mailboxes));
	jmap_send_calls(member, got_mailboxes);
}

static void prepare(struct world *world unused_arg)
{
	jmap_log_in(team.members, team_draw(&team, 0, CLIENT_USERS - 1));
	member_must(team.members, create_mailboxes, 0);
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

static void heal(struct world *world unused_arg)
{
	member_must(team.members, create_one, 1);
	for (unsigned node = 0; (node = team_next_node(&team, node));) {
		member_must(team.members, change_newest, node);
		member_must(team.members, follow, node);
	}
}

/* The replicas are equal, so one node's list stands for all. */
static void judge(struct world *world)
{
	unsigned node =
		team_next_node(&team, team_draw(&team, 0, world->count - 1));

	jmap_cache_judge(team.members, node ? node : 1);
	member_must(team.members, follow, 0);
}

const struct sim_feature feature_jmap = {
	.name = "jmap",
	.percent = 10,
	.configure = configure,
	.prepare = prepare,
	.begin = begin,
	.stop = stop,
	.is_done = is_done,
	.heal = heal,
	.judge = judge,
};
