/*
 * Troubles for `murderctl status` (admin_troubles.h).
 */
#include "server/admin/health/admin_troubles.h"

#include <stdlib.h>
#include <string.h>

#include "base/compare.h"
#include "server/admin/admin_call.h"
#include "server/core/json/json_fields.h"
#include "server/health/checks.h"
#include "server/health/trouble_checks.h"
#include "server/health/troubles.h"
#include "server/core/conn/server.h"

static void add(json_t *items, uint32_t node, struct slice name,
		struct trouble trouble)
{
	const struct trouble_kind *kind = trouble_kind_of(trouble.kind);

	field_append(items, FIELDS("node", node, "name", name, "kind",
				   trouble.kind, "problem", trouble.problem,
				   "remedy", trouble.remedy, "severity",
				   kind->is_critical ? "critical" : "warning",
				   "holds_upgrade", kind->holds_upgrade, "page",
				   kind->page));
}

static void add_reported(json_t *items, struct troubles *troubles,
			 uint32_t node, struct slice name)
{
	struct trouble_list list;

	troubles_get(troubles, node, &list);
	for (size_t i = 0; i < list.count; i++)
		add(items, node, name, list.items[i]);
}

/* Every node has the directory, so these are not reported to the others. */
static void add_recorded(json_t *items, const struct node *node)
{
	for (size_t i = 0; i < trouble_kind_count; i++) {
		struct buf problem = { 0 };

		if (trouble_finders[i].of_cluster)
			trouble_finders[i].of_cluster(node, &problem);
		trouble_text_clean(&problem);
		if (problem.len > 0)
			add(items, node->identity.node,
			    slice_str(node->identity.name),
			    trouble_of_kind(trouble_kinds[i].name,
					    buf_slice(&problem)));
		buf_fini(&problem);
	}
}

json_t *admin_troubles_json(struct node *node,
			    const struct plan_cluster *cluster)
{
	json_t *items = json_array();

	add_reported(items, node->server->troubles, node->identity.node,
		     slice_str(node->identity.name));
	add_recorded(items, node);
	for (unsigned i = 0; i < cluster->member_count; i++) {
		const struct plan_member *member = &cluster->members[i];

		if (member->node == node->identity.node ||
		    member->state == DIRECTORY_MEMBER_REMOVED)
			continue;
		add_reported(items, node->server->troubles, member->node,
			     member->name);
	}
	return items;
}

static bool is_consequence(const json_t *trouble)
{
	return trouble_kind_of(slice_str(field_string(trouble, "kind")))
		->is_effect;
}

static const json_t *first_cause(const json_t *troubles)
{
	for (size_t i = 0; i < json_array_size(troubles); i++)
		if (!is_consequence(json_array_get(troubles, i)))
			return json_array_get(troubles, i);
	return json_array_get(troubles, 0);
}

bool admin_troubles_summary(const json_t *troubles, struct buf *out)
{
	const json_t *first = first_cause(troubles);
	const char *problem = field_string(first, "problem");
	const char *details = strstr(problem, " (");
	size_t len = details ? (size_t)(details - problem) : strlen(problem);

	buf_printf(out, "%s: %.*s", field_string(first, "name"), (int)len,
		   problem);
	if (json_array_size(troubles) > 1)
		buf_printf(out, " (and %zu more)",
			   json_array_size(troubles) - 1);
	return is_consequence(first);
}

void admin_troubles_print(const json_t *troubles, struct buf *out)
{
	const json_t *trouble;

	FIELD_EACH (troubles, trouble)
		buf_printf(out, "%s: %s\n  remedy: %s\n",
			   field_string(trouble, "name"),
			   field_string(trouble, "problem"),
			   field_string(trouble, "remedy"));
}

/* ---- checks of other programs ---- */

static json_t *values_json(struct slice figures)
{
	json_t *values = json_object();
	struct slice key, number;
	struct buf text = { 0 };

	while (check_figure_next(&figures, &key, &number)) {
		json_t *value;

		buf_set(&text, number);
		value = slice_has(number, '.')
				? json_real(strtod(buf_cstr(&text), NULL))
				: json_integer(
					  strtoll(buf_cstr(&text), NULL, 10));
		buf_set(&text, key);
		field_set(values, buf_cstr(&text), value);
	}
	buf_fini(&text);
	return values;
}

json_t *admin_checks_json(struct node *node, const struct plan_cluster *cluster)
{
	static const char *const states[] = { "ok", "warning", "critical" };
	json_t *items = json_array();

	for (unsigned i = 0; i < cluster->member_count; i++) {
		const struct plan_member *member = &cluster->members[i];
		struct check_list list;

		if (member->node != node->identity.node &&
		    !troubles_are_known(node->server->troubles, member->node))
			continue;
		checks_get(node, member->node, &list);
		for (size_t k = 0; k < list.count; k++) {
			const struct check_result *one = &list.items[k];

			field_append(items,
				     FIELDS("node", member->node, "name",
					    member->name, "check", one->name,
					    "state", states[one->state], "text",
					    one->text, "values",
					    values_json(one->figures)));
		}
	}
	return items;
}

static int width_of(const json_t *checks, const char *key)
{
	size_t width = strlen(key);
	const json_t *check;

	FIELD_EACH (checks, check)
		width = max_u64(width, strlen(field_string(check, key)));
	return (int)width;
}

void admin_checks_print(const json_t *checks, struct buf *out)
{
	int name = width_of(checks, "name"), kind = width_of(checks, "check");
	int state = width_of(checks, "state");
	const json_t *check;

	if (json_array_size(checks) > 0)
		buf_printf(out, "\n%-*s  %-*s  %-*s  RESULT\n", name, "NODE",
			   kind, "CHECK", state, "STATE");
	FIELD_EACH (checks, check)
		buf_printf(out, "%-*s  %-*s  %-*s  %s\n", name,
			   field_string(check, "name"), kind,
			   field_string(check, "check"), state,
			   field_string(check, "state"),
			   field_string(check, "text"));
}

/* ---- notes ---- */

static const struct note {
	unsigned mask; /* of the bits that matter */
	unsigned bits;
	const char *kind;
	const char *fact;
	const char *remedy;
} notes[] = {
	{ NOTE_ROOT, NOTE_ROOT, "root", "runs as root", "set `user`" },
	{ NOTE_FREE_WRITES | NOTE_FREE_CALLS,
	  NOTE_FREE_WRITES | NOTE_FREE_CALLS, "unconfined", "is not confined",
	  "set `confine`, and allow Landlock and seccomp" },
	{ NOTE_FREE_WRITES | NOTE_FREE_CALLS, NOTE_FREE_WRITES, "no_landlock",
	  "may write outside its data", "it needs Landlock of Linux 5.19" },
	{ NOTE_FREE_WRITES | NOTE_FREE_CALLS, NOTE_FREE_CALLS, "no_seccomp",
	  "may make any system call", "it needs seccomp" },
};

static void add_note(json_t *items, const struct note *note,
		     struct troubles *troubles,
		     const struct plan_cluster *cluster)
{
	json_t *names = json_array();
	struct buf text = { 0 };

	buf_printf(&text, "murderd %s on", note->fact);
	for (unsigned i = 0; i < cluster->member_count; i++) {
		const struct plan_member *member = &cluster->members[i];
		struct trouble_list list;

		troubles_get(troubles, member->node, &list);
		if (member->state == DIRECTORY_MEMBER_REMOVED ||
		    (list.notes & note->mask) != note->bits)
			continue;
		buf_printf(&text, "%s %.*s",
			   json_array_size(names) > 0 ? "," : "",
			   SLICE_FMT(member->name));
		field_append(names, member->name);
	}
	buf_printf(&text, ": %s", note->remedy);
	if (json_array_size(names) > 0)
		field_append(items, FIELDS("kind", note->kind, "nodes", names,
					   "text", buf_slice(&text)));
	else
		json_decref(names);
	buf_fini(&text);
}

json_t *admin_notes_json(struct node *node, const struct plan_cluster *cluster)
{
	json_t *items = json_array();

	for (size_t i = 0; i < ARRAY_LEN(notes); i++)
		add_note(items, &notes[i], node->server->troubles, cluster);
	return items;
}
