/*
 * Compares members, troubles, leaders and the verdict (recent_events.h).
 */
#include "server/web/monitor/recent_events.h"

#include <inttypes.h>
#include <string.h>

#include "base/buf.h"
#include "node/core/admin_string.h"
#include "server/web/monitor/status_json.h"

#define GROUPS_NAMED_MAX 8 /* in one event; the rest is counted */

struct change {
	struct recent_events *events;
	const json_t *before;
	const json_t *after;
	uint64_t wall_ms;
};

#define ADD(change, ...) \
	recent_events_add((change)->events, (change)->wall_ms, __VA_ARGS__)

void recent_events_add(struct recent_events *events, uint64_t wall_ms,
		       enum event_level level, const char *fmt, ...)
{
	static const char *const levels[] = { "info", "good", "warning",
					      "critical" };
	struct buf text = { 0 };
	va_list args;

	va_start(args, fmt);
	buf_vprintf(&text, fmt, args);
	va_end(args);
	if (!events->list)
		events->list = json_array();
	json_array_insert_new(events->list, 0,
			      json_pack("{s:I, s:s, s:o}", "at_ms",
					(json_int_t)wall_ms, "level",
					levels[level], "text",
					admin_string(buf_slice(&text))));
	if (json_array_size(events->list) > RECENT_EVENTS_MAX)
		json_array_remove(events->list, RECENT_EVENTS_MAX);
	buf_fini(&text);
}

void recent_events_fini(struct recent_events *events)
{
	json_decref(events->list);
	events->list = NULL;
}

/*
 * The item whose `key` is that of `like`; NULL if there is none. Members and
 * groups are sorted by their numbers.
 */
static const json_t *find(const json_t *status, const char *list,
			  const char *key, const json_t *like)
{
	uint64_t wanted = field_number(like, key);
	size_t end = json_array_size(json_object_get(status, list));
	size_t first = 0;

	while (first < end) {
		size_t middle = first + (end - first) / 2;
		const json_t *item = status_item(status, list, middle);

		if (field_number(item, key) == wanted)
			return item;
		if (field_number(item, key) < wanted)
			first = middle + 1;
		else
			end = middle;
	}
	return NULL;
}

static bool differs(const json_t *a, const json_t *b, const char *key)
{
	return !json_equal(json_object_get(a, key), json_object_get(b, key));
}

/* ---- members ---- */

static void compare_member(const struct change *change, const json_t *member)
{
	const json_t *old = find(change->before, "members", "node", member);
	const char *name = field_string(member, "name");

	if (!old) {
		ADD(change, EVENT_INFO, "%s joined the cluster", name);
		return;
	}
	if (differs(old, member, "state"))
		ADD(change, EVENT_INFO, "%s is now %s", name,
		    field_string(member, "state"));
	if (differs(old, member, "roles"))
		ADD(change, EVENT_INFO, "The roles of %s were changed", name);
	if (!differs(old, member, "reachable"))
		return;
	if (field_flag(member, "reachable"))
		ADD(change, EVENT_GOOD, "%s is reachable", name);
	else
		ADD(change, EVENT_WARNING, "%s is unreachable", name);
}

static void compare_members(const struct change *change)
{
	const json_t *one;

	for (size_t i = 0; (one = status_item(change->after, "members", i));
	     i++)
		compare_member(change, one);
	for (size_t i = 0; (one = status_item(change->before, "members", i));
	     i++)
		if (!find(change->after, "members", "node", one))
			ADD(change, EVENT_INFO, "%s left the cluster",
			    field_string(one, "name"));
}

/* ---- troubles ---- */

static bool has_trouble(const json_t *status, const json_t *like)
{
	const json_t *one;

	for (size_t i = 0; (one = status_item(status, "troubles", i)); i++)
		if (!differs(one, like, "node") && !differs(one, like, "kind"))
			return true;
	return false;
}

/* The troubles of an unreachable node are unknown, not over. */
static void compare_troubles(const struct change *change)
{
	const json_t *one;

	for (size_t i = 0; (one = status_item(change->after, "troubles", i));
	     i++)
		if (!has_trouble(change->before, one))
			ADD(change, EVENT_WARNING, "%s: %s",
			    field_string(one, "name"),
			    field_string(one, "problem"));
	for (size_t i = 0; (one = status_item(change->before, "troubles", i));
	     i++)
		if (!has_trouble(change->after, one) &&
		    field_flag(find(change->after, "members", "node", one),
			       "reachable"))
			ADD(change, EVENT_GOOD, "%s no longer reports %s",
			    field_string(one, "name"),
			    field_string(one, "kind"));
}

/* ---- leaders ---- */

/*
 * Appends "the directory, groups 1, 4 and 3 more" for the groups whose leader
 * has become `node`, which is 0 for none. False: there are no such groups.
 */
static bool describe_groups(const struct change *change, uint64_t node,
			    struct buf *out)
{
	struct buf numbers = { 0 };
	const json_t *group;
	unsigned count = 0;

	for (size_t i = 0;
	     (group = status_item(change->after, "cluster_groups", i)); i++) {
		uint64_t number = field_number(group, "group");
		const json_t *old;

		if (field_number(group, "leader") != node)
			continue;
		old = find(change->before, "cluster_groups", "group", group);
		if (!old || !differs(old, group, "leader"))
			continue;
		if (number == 0)
			buf_add_str(out, "the directory");
		else if (count++ < GROUPS_NAMED_MAX)
			buf_printf(&numbers, "%s%" PRIu64,
				   count > 1 ? ", " : "", number);
	}
	if (count > 0)
		buf_printf(out, "%sgroup%s %s", out->len ? " and " : "",
			   count > 1 ? "s" : "", buf_cstr(&numbers));
	if (count > GROUPS_NAMED_MAX)
		buf_printf(out, " and %u more", count - GROUPS_NAMED_MAX);
	buf_fini(&numbers);
	return out->len > 0;
}

static void compare_leaders(const struct change *change)
{
	struct buf groups = { 0 };
	const json_t *member;

	if (describe_groups(change, 0, &groups))
		ADD(change, EVENT_WARNING, "No leader for %s",
		    buf_cstr(&groups));
	for (size_t i = 0; (member = status_item(change->after, "members", i));
	     i++) {
		buf_clear(&groups);
		if (describe_groups(change, field_number(member, "node"),
				    &groups))
			ADD(change, EVENT_INFO, "%s now leads %s",
			    field_string(member, "name"), buf_cstr(&groups));
	}
	buf_fini(&groups);
}

/* ---- the verdict ---- */

static void compare_health(const struct change *change)
{
	const char *was = field_string(
		json_object_get(change->before, "health"), "state");
	const char *is =
		field_string(json_object_get(change->after, "health"), "state");

	if (strcmp(was, is) == 0)
		return;
	if (strcmp(is, "stopped") == 0)
		ADD(change, EVENT_CRITICAL, "Not all mail is served");
	else if (strcmp(is, "well") == 0)
		ADD(change, EVENT_GOOD, "All is well");
	else if (strcmp(was, "stopped") == 0)
		ADD(change, EVENT_GOOD, "All mail is served");
}

void recent_events_compare(struct recent_events *events, const json_t *before,
			   const json_t *after, uint64_t wall_ms)
{
	const struct change change = { events, before, after, wall_ms };

	/* They are missing while the directory cannot be read. */
	if (!status_item(before, "members", 0) ||
	    !status_item(after, "members", 0))
		return;
	compare_members(&change);
	compare_troubles(&change);
	compare_leaders(&change);
	compare_health(&change);
}
