/*
 * murderctl node remove: what would be lost is shown first, and only who agrees
 * to it goes on.
 *
 * What is asked for is the node's name: nobody types it by habit.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "cmd/confirm/ctl_confirm.h"
#include "cmd/ctl_command.h"

#define NAME_MAX_TYPED 256

static bool is_lossy(const json_t *look)
{
	return ctl_number(look, "messages") || ctl_number(look, "unasked") ||
	       field_length(look, "elsewhere");
}

/* ---- what would be lost ---- */

static const struct ctl_column mailbox_columns[] = {
	{ .text = "" },
	{ .width = -40, .text = "{name}" },
	{ .text = "{#messages|message|messages} ({size:octets})" },
	{ 0 },
};

static void print_mailboxes(const json_t *look)
{
	size_t named = field_length(look, "named");

	ctl_show_table(look, "named", mailbox_columns);
	if (ctl_number(look, "mailboxes") > named)
		printf("  and %" PRIu64 " more\n",
		       ctl_number(look, "mailboxes") - named);
}

static void print_loss(const json_t *look, const char *name, bool list)
{
	const json_t *group;

	if (ctl_number(look, "messages")) {
		printf("If %s is removed, ", name);
		ctl_show(look,
			 "{#messages|message|messages} ({size:octets}) in "
			 "{#mailboxes|mailbox|mailboxes} will lose their "
			 "bodies: "
			 "no other node stores them.\n");
	}
	if (list)
		print_mailboxes(look);
	ctl_show(look,
		 "{if unasked}{#unasked} more bodies could not be checked: the "
		 "nodes that may store them are unreachable.\n{end}"
		 "{each elsewhere}Messages in group {#group} may also lose "
		 "their bodies: run `murderctl node remove --list` on {node} "
		 "to check.\n{end}");
	FIELD_EACH (json_object_get(look, "dissolved"), group)
		printf("Only %s has group %" JSON_INTEGER_FORMAT
		       ", which has no mailboxes. Outgoing mail that its "
		       "former "
		       "users have left in its queue is lost with the node.\n",
		       name, json_integer_value(group));
}

/* ---- asking ---- */

static bool is_meant(const char *name)
{
	char line[NAME_MAX_TYPED];

	printf("The messages remain, with a notice that the body is lost. To "
	       "continue, type the node's name: ");
	fflush(stdout);
	if (!fgets(line, sizeof(line), stdin))
		return false;
	line[strcspn(line, "\r\n")] = '\0';
	return strcmp(line, name) == 0;
}

static void print_refusal(const char *name, bool was_asked)
{
	if (was_asked)
		(void)tell("remove: nothing was done");
	else
		fprintf(stderr,
			"murderctl: remove: nothing was done. Start %s again "
			"if its disk is readable.\nTo accept the loss: "
			"murderctl node remove --lose-bodies %s (--list shows "
			"the mailboxes)\n",
			name, name);
}

/* What was shown is all that the daemon may lose. */
static enum ctl_status remove_node(struct ctl *ctl, const char *name,
				   const json_t *look)
{
	json_t *agreed = FIELDS("messages", ctl_number(look, "messages"),
				"unasked", ctl_number(look, "unasked"),
				"elsewhere", field_length(look, "elsewhere"));
	enum ctl_status status;
	json_t *result;

	status = ctl_call(ctl, "node.remove",
			  FIELDS("name", name, "agreed", agreed), &result);
	if (status != CTL_DONE)
		return status;
	if (ctl->json)
		ctl_print_json(result);
	else
		printf("%s is no longer a member; its replicas are being "
		       "rebuilt from the other nodes\n"
		       "(see `murderctl status`)\n",
		       name);
	json_decref(result);
	return status;
}

/* Who only wants the list, or does not agree, has been told all. */
static enum ctl_status go_on(struct ctl *ctl, const struct ctl_invocation *line,
			     const json_t *look)
{
	const char *name = line->args[0];
	bool lose_bodies = line->options[OPT_LOSE_BODIES] != NULL;
	bool dry_run = line->options[OPT_DRY_RUN] != NULL;
	bool yes = line->options[OPT_YES] != NULL;
	bool lossy = is_lossy(look);
	bool dissolves = field_length(look, "dissolved") > 0;

	if (!lossy && (dry_run || (line->options[OPT_LIST] && !lose_bodies))) {
		if (ctl->json)
			ctl_print_json(look);
		else
			printf("Removing %s would lose nothing%s.\n", name,
			       dissolves ? " else" : "");
		return CTL_DONE;
	}
	if (dry_run) {
		if (ctl->json)
			ctl_print_json(look);
		else if (!lose_bodies)
			print_refusal(name, false);
		return lose_bodies ? CTL_DONE : CTL_NOT_DONE;
	}
	if (!lossy && !yes && ctl_is_interactive() &&
	    !ctl_confirm(ctl, "remove %s permanently, which loses no %smail",
			 name, dissolves ? "other " : ""))
		return CTL_NOT_DONE;
	if (!lossy || (lose_bodies && (yes || (!ctl->json && is_meant(name)))))
		return remove_node(ctl, name, look);
	if (ctl->json)
		ctl_print_json(look);
	else
		print_refusal(name, lose_bodies);
	return CTL_NOT_DONE;
}

enum ctl_status ctl_run_remove(struct ctl *ctl,
			       const struct ctl_invocation *line)
{
	const char *name = line->args[0];
	json_t *args = json_pack("{s:s}", "name", name);
	enum ctl_status status;
	json_t *look;

	if (!args)
		return ctl_misuse("\"%s\" is not UTF-8", name);
	status = ctl_call(ctl, "node.remove.look", args, &look);
	if (status != CTL_DONE)
		return status;
	if (!ctl->json)
		print_loss(look, name,
			   line->options[OPT_LIST] ||
				   line->options[OPT_DRY_RUN]);
	status = go_on(ctl, line, look);
	json_decref(look);
	return status;
}
