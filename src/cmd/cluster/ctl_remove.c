/*
 * murderctl remove: what would be lost is shown first, and only who agrees to
 * it goes on.
 *
 * What is asked for is the node's name: nobody types it by habit.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "cmd/confirm/ctl_confirm.h"
#include "cmd/ctl.h"

#define NAME_MAX_TYPED 256

static bool is_lossy(const json_t *look)
{
	return ctl_number(look, "messages") || ctl_number(look, "unasked") ||
	       json_array_size(json_object_get(look, "elsewhere"));
}

/* ---- what would be lost ---- */

/* "3 messages (12.0 KiB)" */
static void print_messages(const json_t *of)
{
	ctl_print_count(ctl_number(of, "messages"), "message", "messages");
	ctl_print_size(" (", ctl_number(of, "octets"), ")");
}

static void print_mailboxes(const json_t *look)
{
	const json_t *named = json_object_get(look, "named");
	const json_t *mailbox;
	size_t index;

	json_array_foreach(named, index, mailbox)
	{
		printf("  %-40s  ", ctl_text(mailbox, "name"));
		print_messages(mailbox);
		printf("\n");
	}
	if (ctl_number(look, "mailboxes") > json_array_size(named))
		printf("  and %" PRIu64 " more\n",
		       ctl_number(look, "mailboxes") - json_array_size(named));
}

static void print_loss(const json_t *look, const char *name, bool list)
{
	uint64_t mailboxes = ctl_number(look, "mailboxes");
	const json_t *group;
	size_t index;

	if (ctl_number(look, "messages")) {
		printf("If %s is removed, ", name);
		print_messages(look);
		printf(" in %" PRIu64 " mailbox%s will lose their bodies: no "
		       "other node stores them.\n",
		       mailboxes, mailboxes == 1 ? "" : "es");
	}
	if (list)
		print_mailboxes(look);
	if (ctl_number(look, "unasked"))
		printf("%" PRIu64
		       " more bodies could not be checked: the nodes that may "
		       "store them are unreachable.\n",
		       ctl_number(look, "unasked"));
	json_array_foreach(json_object_get(look, "elsewhere"), index, group)
		printf("Messages in group %" PRIu64
		       " may also lose their bodies: run `murderctl node "
		       "remove --list` on %s to check.\n",
		       ctl_number(group, "group"), ctl_text(group, "node"));
	json_array_foreach(json_object_get(look, "dissolved"), index, group)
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
		fprintf(stderr, "murderctl: remove: nothing was done\n");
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
	const json_t *elsewhere = json_object_get(look, "elsewhere");
	json_t *args =
		json_pack("{s:s, s:{s:I, s:I, s:I}}", "name", name, "agreed",
			  "messages", (json_int_t)ctl_number(look, "messages"),
			  "unasked", (json_int_t)ctl_number(look, "unasked"),
			  "elsewhere", (json_int_t)json_array_size(elsewhere));
	enum ctl_status status;
	json_t *result;

	status = ctl_call(ctl, "remove", args, &result);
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
static enum ctl_status go_on(struct ctl *ctl, const char *name,
			     const struct ctl_remove_options *options, bool yes,
			     const json_t *look)
{
	bool lossy = is_lossy(look);
	bool dissolves =
		json_array_size(json_object_get(look, "dissolved")) > 0;

	if (!lossy &&
	    (options->dry_run || (options->list && !options->lose_bodies))) {
		if (ctl->json)
			ctl_print_json(look);
		else
			printf("Removing %s would lose nothing%s.\n", name,
			       dissolves ? " else" : "");
		return CTL_DONE;
	}
	if (options->dry_run) {
		if (ctl->json)
			ctl_print_json(look);
		else if (!options->lose_bodies)
			print_refusal(name, false);
		return options->lose_bodies ? CTL_DONE : CTL_NOT_DONE;
	}
	if (!lossy && !yes && ctl_is_interactive() &&
	    !ctl_confirm(ctl, "remove %s permanently, which loses no %smail",
			 name, dissolves ? "other " : ""))
		return CTL_NOT_DONE;
	if (!lossy ||
	    (options->lose_bodies && (yes || (!ctl->json && is_meant(name)))))
		return remove_node(ctl, name, look);
	if (ctl->json)
		ctl_print_json(look);
	else
		print_refusal(name, options->lose_bodies);
	return CTL_NOT_DONE;
}

enum ctl_status ctl_remove(struct ctl *ctl, const char *name,
			   const struct ctl_remove_options *options, bool yes)
{
	json_t *args = json_pack("{s:s}", "name", name);
	enum ctl_status status;
	json_t *look;

	if (!args) {
		fprintf(stderr, "murderctl: \"%s\" is not UTF-8\n", name);
		return CTL_USAGE;
	}
	status = ctl_call(ctl, "remove.look", args, &look);
	if (status != CTL_DONE)
		return status;
	if (!ctl->json)
		print_loss(look, name, options->list || options->dry_run);
	status = go_on(ctl, name, options, yes, look);
	json_decref(look);
	return status;
}
