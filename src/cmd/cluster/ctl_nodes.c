/*
 * `murderctl node list`: the members in the result of `status`.
 */
#include <stdio.h>

#include "cmd/ctl_command.h"

static const struct ctl_column columns[] = {
	{ "NAME", 0, TABLE_FIT_ALL, .text = "{name}" },
	{ "STATE", 0, TABLE_FIT_ALL,
	  .text = "{if state}{state}{else}-{end}"
		  "{if reachable=false},unreachable{end}" },
	{ "ROLES", 0, TABLE_FIT_ALL, "{list:roles|,}", .if_none = "-" },
	{ "ZONE", 0, TABLE_FIT_ALL, "{zone}", .if_none = "-" },
	{ "WEIGHT", 0, TABLE_FIT_ALL, .text = "{#weight}" },
	{ "VERSION", 0, TABLE_FIT_ALL, "{version}", .if_none = "-" },
	{ "ADDRESS", 0, TABLE_FIT_ALL, "{address}", .if_none = "-" },
	{ 0 },
};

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
		(void)tell("this node knows of no members; see `murderctl "
			   "status`");
		status = CTL_NOT_DONE;
	} else if (ctl->json) {
		json_t *list = json_pack("{s:O}", "members", members);

		ctl_print_json(list);
		json_decref(list);
	} else {
		ctl_show_table(result, "members", columns);
	}
	json_decref(result);
	return status;
}
