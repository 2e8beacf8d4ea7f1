/*
 * `murderctl node list`: the members in the result of `status`.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/arena.h"
#include "cmd/ctl_command.h"

enum {
	NAME,
	STATE,
	ROLES,
	ZONE,
	WEIGHT,
	RELEASE,
	ADDRESS,
	COLUMNS
};

struct row {
	const char *cells[COLUMNS];
};

static const char *text_or_dash(const json_t *member, const char *key)
{
	const char *text = json_string_value(json_object_get(member, key));

	return text && *text ? text : "-";
}

static const char *roles_of(const json_t *member, struct arena *arena)
{
	const json_t *roles = json_object_get(member, "roles");
	const char *text = "-";

	for (size_t i = 0; i < json_array_size(roles); i++) {
		const char *role = json_string_value(json_array_get(roles, i));

		if (role)
			text = i == 0 ? role
				      : arena_printf(arena, "%s,%s", text,
						     role);
	}
	return text;
}

static struct row row_of(const json_t *member, struct arena *arena)
{
	bool is_silent = json_is_false(json_object_get(member, "reachable"));

	return (struct row){ {
		[NAME] = text_or_dash(member, "name"),
		[STATE] = arena_printf(arena, "%s%s",
				       text_or_dash(member, "state"),
				       is_silent ? ",unreachable" : ""),
		[ROLES] = roles_of(member, arena),
		[ZONE] = text_or_dash(member, "zone"),
		[WEIGHT] = arena_printf(arena, "%" PRIu64,
					ctl_number(member, "weight")),
		[RELEASE] = text_or_dash(member, "version"),
		[ADDRESS] = text_or_dash(member, "address"),
	} };
}

static void print_members(const json_t *members)
{
	size_t count = 1 + json_array_size(members);
	struct arena arena = { 0 };
	struct row *rows = arena_zalloc(&arena, count, sizeof(*rows));
	size_t widths[COLUMNS] = { 0 };

	rows[0] = (struct row){ { "NAME", "STATE", "ROLES", "ZONE", "WEIGHT",
				  "VERSION", "ADDRESS" } };
	for (size_t i = 1; i < count; i++)
		rows[i] = row_of(json_array_get(members, i - 1), &arena);
	for (size_t i = 0; i < count; i++)
		for (int column = 0; column < COLUMNS; column++)
			if (widths[column] < strlen(rows[i].cells[column]))
				widths[column] = strlen(rows[i].cells[column]);
	for (size_t i = 0; i < count; i++) {
		for (int column = 0; column < ADDRESS; column++)
			printf("%-*s  ", (int)widths[column],
			       rows[i].cells[column]);
		puts(rows[i].cells[ADDRESS]);
	}
	arena_fini(&arena);
}

enum ctl_status ctl_run_node_list(struct ctl *ctl,
				  const struct ctl_invocation *line unused_arg)
{
	json_t *result;
	enum ctl_status status =
		ctl_call(ctl, "status", json_object(), &result);
	json_t *members = json_object_get(result, "members");

	if (status != CTL_DONE)
		return status;
	if (json_array_size(members) == 0) {
		fputs("murderctl: this node knows of no members; see "
		      "`murderctl status`\n",
		      stderr);
		status = CTL_NOT_DONE;
	} else if (ctl->json) {
		json_t *list = json_pack("{s:O}", "members", members);

		ctl_print_json(list);
		json_decref(list);
	} else {
		print_members(members);
	}
	json_decref(result);
	return status;
}
