/*
 * murderctl recover: shows what is left of the cluster, asks, and has the
 * daemon go on with it.
 *
 * What is asked for is the beginning of the cluster's id, which stands above
 * the question: nobody types it by habit.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "base/buf.h"
#include "cmd/confirm/ctl_confirm.h"
#include "cmd/ctl_command.h"
#include "io/clock.h"

#define ID_DIGITS 8 /* of the cluster's 32, to be typed */
#define LOOK_PAUSE_NS 100000000

/* ---- what is left ---- */

/* Has each node that counts as alive reported in the last `ms`? */
static bool all_reported(const json_t *look, uint64_t ms)
{
	const json_t *group, *replica;

	FIELD_EACH (json_object_get(look, "groups"), group)
		FIELD_EACH (json_object_get(group, "replicas"), replica)
			if (ctl_number(replica, "silent_ms") > ms)
				return false;
	return true;
}

/*
 * A node that has just stopped counts as alive for three seconds. So this waits
 * until each has reported again, or counts as unreachable.
 */
static enum ctl_status take_look(struct ctl *ctl, json_t **look_r)
{
	const struct timespec pause = { .tv_nsec = LOOK_PAUSE_NS };
	uint64_t began_ms = clock_mono_ms(io_clock());

	for (;;) {
		uint64_t waited_ms = clock_mono_ms(io_clock()) - began_ms;
		enum ctl_status status =
			ctl_call(ctl, "recover.look", NULL, look_r);

		if (status != CTL_DONE || all_reported(*look_r, waited_ms))
			return status;
		json_decref(*look_r);
		/* tidy: allow nanosleep: nothing else happens meanwhile */
		nanosleep(&pause, NULL);
	}
}

/* What can be done about a group that stands still. */
static const char advice[] =
	"{if has:goes_back}can be recovered from this node, but GOES BACK to "
	"its older state"
	"{elif state=lost}can be recovered from this node"
	"{elif state=elsewhere}{newest} has a newer replica: run this command "
	"there"
	"{elif state=waits}a majority is reachable and will elect a leader"
	"{elif state=gone}no reachable node has a replica of it; see \"A group "
	"has no replica left\" in the operations guide"
	"{else}the replica on this node is parked, has no tables, or is "
	"catching up from a node that is still reachable{end}\n";

static const char consequences[] =
	"{if possible}\nThese nodes will be removed, and data that only they "
	"store will be lost:{each lost|,} {name}{end}\n"
	"Writes acknowledged after the entries above will be lost; repair one "
	"of these\n"
	"nodes instead if you can. If a removed node returns, keep its data "
	"directory:\n"
	"`murderctl status` then says how to bring its mail back.\n{end}"
	"{if witness}\nThis node is a witness: it has the folders and flags, "
	"but hardly any message\n"
	"bodies. Without a full node, they can only come from a backup.\n{end}";

/* "  group 7    n1 21/2, n2 UNREACHABLE: can be recovered from this node" */
static void print_group(const json_t *group)
{
	char name[24] = "directory";

	if (ctl_number(group, "group"))
		snprintf(name, sizeof(name), "group %" PRIu64,
			 ctl_number(group, "group"));
	printf("  %-10s ", name);
	ctl_show(group, "{each replicas|, }{name} "
			"{if has:last_index}{#last_index}/{#last_term}"
			"{else}{?alive|unusable|UNREACHABLE}{end}{end}"
			"{if !has:replicas}none here{end}: ");
	ctl_show(group, advice);
}

static void print_look(const json_t *look)
{
	const json_t *group;
	unsigned well = 0;

	ctl_show(look,
		 "cluster {cluster}, as this node sees it\n(the replicas of "
		 "each group, with their last log entry/term):\n\n");
	FIELD_EACH (json_object_get(look, "groups"), group) {
		if (field_is(group, "state", "serves"))
			well++;
		else
			print_group(group);
	}
	FIELD_EACH (json_object_get(look, "remote"), group)
		print_group(group);
	if (well)
		printf("  %u groups are healthy\n", well);
	ctl_show(look, consequences);
}

/* ---- asking ---- */

static bool is_meant(const json_t *look)
{
	const char *cluster = ctl_text(look, "cluster");
	char line[ID_DIGITS + 2];

	printf("\nTo continue without them, type the first %d digits of the "
	       "cluster's id: ",
	       ID_DIGITS);
	fflush(stdout);
	return fgets(line, sizeof(line), stdin) &&
	       strcspn(line, "\r\n") == ID_DIGITS &&
	       strncmp(line, cluster, ID_DIGITS) == 0;
}

static json_t *args_of(const json_t *look)
{
	json_t *lost = json_array();
	const json_t *node;

	FIELD_EACH (json_object_get(look, "lost"), node)
		field_append(lost, json_incref(json_object_get(node, "node")));
	return json_pack("{s:o}", "lost", lost);
}

/* Names the groups that are still down. Only another node's work may be left.
 */
static enum ctl_status check_groups(struct ctl *ctl, bool *all_r)
{
	const json_t *group;
	json_t *look;
	enum ctl_status status = take_look(ctl, &look);

	if (json_is_null(json_object_get(look, "remote"))) {
		(void)tell("recover: the directory cannot be read, so the "
			   "groups of other nodes were not checked");
		status = CTL_NOT_DONE;
	}
	*all_r = status == CTL_DONE;
	json_array_extend(json_object_get(look, "groups"),
			  json_object_get(look, "remote"));
	FIELD_EACH (json_object_get(look, "groups"), group) {
		const char *state = ctl_text(group, "state");

		if (strcmp(state, "serves") == 0 || strcmp(state, "waits") == 0)
			continue;
		*all_r = false;
		fprintf(stderr,
			"murderctl: recover: group %" PRIu64 " is still down: ",
			ctl_number(group, "group"));
		ctl_show_on(stderr, group, advice);
		if (strcmp(state, "elsewhere") != 0)
			status = CTL_NOT_DONE;
	}
	json_decref(look);
	return status;
}

static enum ctl_status recover(struct ctl *ctl, const json_t *look)
{
	bool all = false;
	json_t *result;
	enum ctl_status status =
		ctl_call(ctl, "recover", args_of(look), &result);

	json_decref(result);
	if (status == CTL_DONE)
		status = check_groups(ctl, &all);
	if (all && !ctl->json)
		printf("done. Check the cluster with `murderctl status`, add "
		       "nodes with\n"
		       "`murderctl token create`, and look for lost message "
		       "bodies with\n"
		       "`murderctl recover bodies`.\n");
	return status;
}

static enum ctl_status refuse(const char *why)
{
	(void)tell("recover: %s", why);
	return CTL_NOT_DONE;
}

enum ctl_status ctl_run_recover(struct ctl *ctl,
				const struct ctl_invocation *line)
{
	bool dry_run = line->options[OPT_DRY_RUN] != NULL;
	bool yes = line->options[OPT_YES] != NULL;
	json_t *look;
	enum ctl_status status = take_look(ctl, &look);

	if (status != CTL_DONE)
		return status;
	ctl_print_result(ctl, look, print_look);
	if (!field_flag(look, "possible"))
		status = refuse(ctl_text(look, "why"));
	else if (dry_run)
		status = CTL_DONE;
	else if (!yes && (ctl->json || !is_meant(look)))
		status = refuse("nothing was done");
	else
		status = recover(ctl, look);
	json_decref(look);
	return status;
}

/* ---- bodies ---- */

static const char hunted[] =
	"{if waiting}{#waiting} not lost, but waiting for this node's body "
	"store to accept writes: check its disk\n{end}"
	"{if unchecked_groups}{#unchecked_groups} groups could not be checked: "
	"their replicas on this node are damaged or catching up\n{end}"
	"{if missing}{#missing} bodies were missing on this node: {#brought} "
	"fetched from other nodes, {#lost} not found on any node\n"
	"{if unasked}{#unasked} may be on unreachable nodes\n{end}"
	"{if declared}{#declared} were declared lost: `murderctl verify` lists "
	"their messages\n"
	"{elif lost}no replica can become a voter until they are declared "
	"lost: run this command again with --yes\n{end}"
	"{elif !unchecked_groups}no message bodies are missing on this "
	"node\n{end}";

static enum ctl_status hunt(struct ctl *ctl, bool declares, json_t **result_r)
{
	return ctl_call(ctl, "recover.bodies", FIELDS("declare", declares),
			result_r);
}

enum ctl_status ctl_run_recover_bodies(struct ctl *ctl,
				       const struct ctl_invocation *line)
{
	bool dry_run = line->options[OPT_DRY_RUN] != NULL;
	bool yes = line->options[OPT_YES] != NULL;
	json_t *result;
	enum ctl_status status = hunt(ctl, yes && !dry_run, &result);
	uint64_t lost = ctl_number(result, "lost");

	if (lost > 0 && !yes && !dry_run && ctl_is_interactive() &&
	    ctl_confirm(ctl,
			"give up %" PRIu64 " message bod%s that no node has",
			lost, lost == 1 ? "y" : "ies")) {
		json_decref(result);
		ctl_forget_shortfall(ctl);
		status = hunt(ctl, true, &result);
	}
	if (status != CTL_DONE)
		return status;
	ctl_show_result(ctl, result, hunted);
	json_decref(result);
	return status;
}
