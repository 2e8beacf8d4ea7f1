#include "jmap_cache.h"

#include <stdlib.h>

#include "../fail.h"
#include "base/fault.h"

#define PAGE_PERCENT 30 /* of the requests take only a few changes */
#define PAGE_MAX 8
#define ROUNDS_MAX 20 /* comparisons that late writes may spoil */

static json_t *cache;
static json_t *state; /* NULL: the cache is not filled yet */
static json_t *listed;
static member_step *when_current;

json_t *jmap_cache(void)
{
	return cache;
}

/* `key` is "ids" or "#ids". Takes `ids`. */
static void add_get(const char *id, const char *key, json_t *ids)
{
	jmap_add_call(id, "Email/get",
		      json_pack("{so s[sss]}", key, ids, "properties",
				"mailboxIds", "keywords", "receivedAt"));
}

static void remove_all(json_t *emails, const json_t *ids)
{
	for (size_t i = 0; i < json_array_size(ids); i++)
		json_object_del(emails,
				json_string_value(json_array_get(ids, i)));
}

static void take_get(json_t *emails, const char *id)
{
	const json_t *result = jmap_result_of(id);
	const json_t *list = json_object_get(result, "list");

	for (size_t i = 0; i < json_array_size(list); i++) {
		json_t *email = json_array_get(list, i);

		json_object_set(emails, jmap_string(email, "id"), email);
	}
	remove_all(emails, json_object_get(result, "notFound"));
}

/* ---- following ---- */

static void ask_changes(struct member *member);

/* Only a move to a full group may cost the history of changes. */
static void start_over(struct member *member)
{
	if (!fault_probe_hits("user move: no room for an email index"))
		fail("jmap: n%u cannot calculate the changes since %s",
		     member->node, json_string_value(state));
	json_decref(state);
	state = NULL;
	jmap_cache_follow(member, when_current);
}

static void got_changes(struct member *member)
{
	const json_t *changes = jmap_result_of("changes");

	if (strcmp(jmap_string(changes, "type"), "cannotCalculateChanges") ==
	    0) {
		start_over(member);
		return;
	}
	if (jmap_has_failed(member))
		return;
	remove_all(cache, json_object_get(changes, "destroyed"));
	take_get(cache, "/created");
	take_get(cache, "/updated");
	json_decref(state);
	state = json_incref(json_object_get(changes, "newState"));
	if (json_is_true(json_object_get(changes, "hasMoreChanges")))
		ask_changes(member);
	else
		when_current(member);
}

static void ask_changes(struct member *member)
{
	static const char *const paths[] = { "/created", "/updated" };
	json_t *arguments = json_pack("{sO}", "sinceState", state);

	if (team_percent(member->team, PAGE_PERCENT))
		json_object_set_new(
			arguments, "maxChanges",
			json_integer(team_draw(member->team, 1, PAGE_MAX)));
	jmap_add_call("changes", "Email/changes", arguments);
	for (size_t i = 0; i < ARRAY_LEN(paths); i++)
		add_get(paths[i], "#ids",
			json_pack("{ss ss ss}", "resultOf", "changes", "name",
				  "Email/changes", "path", paths[i]));
	jmap_send_calls(member, got_changes);
}

static void got_first(struct member *member)
{
	if (jmap_has_failed(member))
		return;
	json_decref(cache);
	cache = json_object();
	take_get(cache, "all");
	state = json_incref(json_object_get(jmap_result_of("all"), "state"));
	when_current(member);
}

void jmap_cache_follow(struct member *member, member_step *then)
{
	when_current = then;
	if (state) {
		ask_changes(member);
		return;
	}
	add_get("all", "ids", json_null());
	jmap_send_calls(member, got_first);
}

/* ---- the end ---- */

static void end(struct member *member)
{
	member_end(member, OUTCOME_DONE, slice_str(json_string_value(state)));
}

static void follow(struct member *member)
{
	jmap_cache_follow(member, end);
}

static void got_all(struct member *member)
{
	if (jmap_has_failed(member))
		return;
	json_decref(listed);
	listed = json_object();
	take_get(listed, "all");
	end(member);
}

static void list_all(struct member *member)
{
	add_get("all", "ids", json_null());
	jmap_send_calls(member, got_all);
}

static void compare(json_t *emails, unsigned node)
{
	for (void *at = json_object_iter(emails); at;
	     at = json_object_iter_next(emails, at)) {
		const char *id = json_object_iter_key(at);
		const json_t *cached = json_object_get(cache, id);
		const json_t *real = json_object_get(listed, id);

		if (!json_equal(cached, real))
			fail("jmap: the follower has %s, but n%u has %s",
			     cached ? json_dumps(cached, 0) : "nothing", node,
			     real ? json_dumps(real, 0) : "nothing");
	}
}

/* A listing counts if the state was the same before and after it. */
void jmap_cache_judge(struct member *member, unsigned node)
{
	for (unsigned round = 0; round < ROUNDS_MAX; round++) {
		json_t *before = json_incref(state);
		bool is_same;

		member_must(member, list_all, node);
		member_must(member, follow, 0);
		is_same = json_equal(before, state);
		json_decref(before);
		if (is_same) {
			compare(cache, node);
			compare(listed, node);
			return;
		}
	}
	fail("jmap: the state keeps changing without a client");
}
