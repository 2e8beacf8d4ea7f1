/*
 * `murderctl upgrade hold|finish`, with a daemon of this release or an older
 * one (server/admin/members/old_daemon.h).
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/feature/feature.h"
#include "base/version.h"
#include "cmd/ctl_command.h"
#include "server/admin/members/old_daemon.h"
#include "server/admin/backup/mail_query.h"

/* Why an old daemon with this status cannot do it; NULL if it can. */
static const char *find_refusal(const json_t *node, bool held)
{
	uint32_t level = (uint32_t)ctl_number(node, "feature_level");

	if (!held)
		return "this node runs an older release; upgrade it first; "
		       "nothing was changed";
	if (level == 0)
		return "this node cannot read its cluster's feature level; see "
		       "`murderctl status`";
	if (!level_has(level, FEATURE_RESTORE))
		return "this node's release cannot store a hold; upgrade one "
		       "node of several, and run the command there";
	return NULL;
}

static enum ctl_status call_old_daemon(struct ctl *ctl, const json_t *node,
				       bool held, json_t **result_r)
{
	const char *refusal = find_refusal(node, held);
	uint32_t level = (uint32_t)ctl_number(node, "feature_level");
	enum ctl_status status;

	if (refusal) {
		json_t *failure =
			json_pack("{s:b, s:s, s:s}", "ok", false, "error",
				  err_name(ERR_UNAVAILABLE), "text", refusal);

		ctl_print_failure(ctl, failure);
		json_decref(failure);
		return CTL_NOT_DONE;
	}
	status = ctl_call(ctl, "restore.records", old_daemon_hold_args(),
			  result_r);
	if (status == CTL_DONE)
		json_object_update_new(*result_r, FIELDS("feature_level", level,
							 "upgrade_held", held));
	return status;
}

static void print_result(const json_t *result)
{
	uint64_t level = ctl_number(result, "feature_level");

	if (field_flag(result, "upgrade_held"))
		printf("the feature level is held at %" PRIu64 ": nodes can go "
		       "back to a release of that level, but no further\n",
		       level);
	else
		printf("the feature level is %" PRIu64 " and is not held\n",
		       level);
}

enum ctl_status ctl_run_upgrade(struct ctl *ctl,
				const struct ctl_invocation *line)
{
	const char *name = line->command->name;
	json_t *result = NULL;
	json_t *node;
	enum ctl_status status;

	if (ctl->dry.sends_previews)
		return ctl_run_request(ctl, line);
	status = ctl_call(ctl, "status", json_object(), &node);
	if (status != CTL_DONE)
		return CTL_NOT_DONE;
	if (field_is(node, "version", VERSION_UNNUMBERED))
		status = call_old_daemon(
			ctl, node, strcmp(name, "upgrade.hold") == 0, &result);
	else
		status = ctl_call(ctl, name, json_object(), &result);
	if (result && ctl->json)
		ctl_print_json(result);
	else if (result)
		print_result(result);
	json_decref(result);
	json_decref(node);
	return status;
}
