/*
 * `murderctl status`: the page that the daemon writes of the whole cluster, and
 * below it what concerns the node that was asked.
 */
#include <inttypes.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>

#include "base/text/units.h"
#include "cmd/ctl_command.h"

#define WATCH_S 1 /* between two pages */

/* ---- this node ---- */

/* Nothing, as long as nothing is wrong. */
static void print_group(const json_t *group)
{
	if (field_flag(group, "parked"))
		ctl_show(group, "  group {#group} is parked on this node: "
				"{parked_why}\n");
	if (field_flag(group, "wrong_again"))
		ctl_show(group,
			 "  group {#group}: THIS REPLICA DIFFERS AGAIN after "
			 "a rebuild: test this node's memory, or report a "
			 "bug\n");
	if (ctl_number(group, "claims_long"))
		ctl_show(group, "  group {#group}: "
				"{#claims_long|MOVE to another group has|MOVEs "
				"to other groups have} "
				"been open for more than a minute\n");
	if (ctl_number(group, "outgoing"))
		ctl_show(group,
			 "  group {#group}: "
			 "{#outgoing|message waits|messages wait} for the "
			 "SMTP relay: see `murderctl queue list`\n");
	if (ctl_number(group, "damaged"))
		ctl_show(group,
			 "  group {#group}: damaged rows were found "
			 "{#damaged|time|times}, last in {damaged_last}: run "
			 "`murderctl verify`\n");
}

static void print_repair(const json_t *round, const char *what)
{
	if (!ctl_number(round, "lacked"))
		return;
	ctl_show(round, "  {#lacked|body was|bodies were} ");
	fputs(what, stdout);
	ctl_show(round,
		 ": {#mended} repaired, {#failed} currently unavailable\n");
}

static void print_bodies(const json_t *bodies)
{
	ctl_show(bodies, "{#bodies|body|bodies} ({size:octets}");
	if (ctl_number(bodies, "raw_bytes") > ctl_number(bodies, "octets"))
		ctl_show(bodies, ", compressed from {size:raw_bytes}");
	if (ctl_number(bodies, "unconverted_bytes") > 0)
		ctl_show(bodies, "; {size:unconverted_bytes} still to convert");
	printf(")\n");
	if (!ctl_number(bodies, "damaged"))
		return;
	ctl_show(bodies,
		 "  {#damaged|damaged body was|damaged bodies were} found, "
		 "last in {damaged_last}: run `murderctl verify`\n");
}

static void print_log_end(const json_t *end)
{
	if (end)
		ctl_show(end, "  the last batch of the log was {found} at "
			      "startup: {place}\n");
}

static void print_node(const json_t *result)
{
	const json_t *groups = json_object_get(result, "groups");
	const json_t *group;

	ctl_show(result,
		 "this node ({name}): murderd {version}, start {#starts}, ");
	ctl_show(json_object_get(result, "network"),
		 "{#connections|connection|connections}, ");
	print_bodies(json_object_get(result, "bodies"));
	print_repair(json_object_get(result, "repair"), "missing");
	print_repair(json_object_get(result, "scrub"), "damaged");
	print_log_end(json_object_get(result, "log_end"));
	FIELD_EACH (groups, group)
		print_group(group);
}

/* What the master of a murder was told, by whichever node. */
static void print_reconcile(const json_t *last)
{
	static const struct {
		const char *key;
		const char *what;
	} counts[] = {
		{ "quarantined", "quarantined in this cluster" },
		{ "left", "left unresolved" },
		{ "refused", "refused" },
	};

	if (!last)
		return;
	ctl_show(last, "reconciled with the MUPDATE master at {time:at_ms} by "
		       "{node}: ");
	if (json_object_get(last, "error")) {
		printf("%s\n", ctl_text(last, "text"));
		return;
	}
	ctl_print_count(ctl_number(last, "names"), "name", "names");
	for (size_t i = 0; i < ARRAY_LEN(counts); i++)
		if (ctl_number(last, counts[i].key))
			printf(", %" PRIu64 " %s",
			       ctl_number(last, counts[i].key), counts[i].what);
	printf("\n");
}

static void print_migrations(const json_t *migrations)
{
	const json_t *name;

	if (ctl_number(migrations, "unfinished"))
		ctl_show(migrations,
			 "{#unfinished|migration is|migrations are} running "
			 "or unfinished: see `murderctl migrate list`\n");
	FIELD_EACH (json_object_get(migrations, "held"), name)
		printf("  %s is held for the last pass\n",
		       json_string_value(name));
	if (ctl_number(migrations, "imports"))
		ctl_show(migrations,
			 "{#imports|folder is|folders are} being imported, "
			 "or left unfinished by an import\n");
}

static void print_user_moves(const json_t *moves)
{
	const json_t *move;

	FIELD_EACH (moves, move)
		printf("moving %s %s\n",
		       field_flag(move, "shared") ? "shared folder" : "user",
		       ctl_text(move, "text"));
}

static void print_refused_copies(const json_t *copies)
{
	const json_t *copy;

	for (size_t i = 0; (copy = json_array_get(copies, i)); i++) {
		bool is_former = field_flag(copy, "former");

		printf("%s of %s was started at %s ",
		       is_former ? "the former data directory" : "a copy",
		       ctl_text(copy, "name"), ctl_text(copy, "host"));
		ctl_print_count(ctl_number(copy, "age_ms") / 60000, "minute",
				"minutes");
		printf(" ago, and was refused\n");
		if (is_former)
			printf("  a moved or copied one has taken its place; "
			       "if that is a test copy, stop it and start the "
			       "former one again\n");
	}
}

static void print_copy(const json_t *result)
{
	if (json_object_get(result, "copy_of"))
		ctl_show(result,
			 "THIS IS A TEST COPY of the cluster {copy_of}\n");
	if (json_object_get(result, "detaching"))
		ctl_show(result, "it is still being detached: {detaching}\n");
	if (json_is_false(json_object_get(result, "outbound")))
		printf("outbound connections are off: no mail or event is "
		       "sent; see `murderctl outbound enable`\n");
}

static void print_accounts(const json_t *accounts)
{
	if (ctl_number(accounts, "gone"))
		ctl_show(accounts,
			 "{#gone|account has|accounts have} no user in the "
			 "source: see `murderctl user list --gone`\n");
	if (ctl_number(accounts, "held"))
		ctl_show(accounts, "{#held|account is|accounts are} held: see "
				   "`murderctl user list --held`\n");
}

static void print_offsite(const json_t *offsite)
{
	struct buf age = { 0 };

	if (!offsite)
		return;
	units_format_duration(ctl_number(offsite, "at_risk_ms"), &age);
	printf("off-site backup: ");
	if (field_is(offsite, "state", "copy"))
		printf("off, as this is a test copy");
	else if (json_object_get(offsite, "last_ms"))
		printf("the last %s would be lost now", buf_cstr(&age));
	else
		printf("no complete snapshot of this cluster yet");
	if (json_object_get(offsite, "node"))
		ctl_show(offsite, "; runs on {node}");
	printf("\n");
	if (field_is(offsite, "pruning", "denied"))
		printf("  its credentials cannot delete, so run `murderctl "
		       "backup prune` elsewhere\n");
	if (field_is(offsite, "pruning", "fails"))
		printf("  old snapshots could not be pruned: see that node's "
		       "log\n");
	buf_fini(&age);
}

static void print_status(const json_t *result)
{
	if (json_object_get(result, "bootstrap")) {
		ctl_show(result, "murderd {version}: not a member of a cluster "
				 "yet: {bootstrap}\n");
		return;
	}
	if (!field_flag(result, "initialised")) {
		ctl_show(result,
			 "murderd {version}: not a member of a cluster yet: "
			 "run `murderctl init` or `murderctl join`\n");
		return;
	}
	printf("%s\n", ctl_text(result, "page"));
	print_copy(result);
	print_refused_copies(json_object_get(result, "refused_copies"));
	print_user_moves(json_object_get(result, "user_moves"));
	print_node(result);
	print_offsite(json_object_get(result, "offsite"));
	print_reconcile(json_object_get(result, "reconcile"));
	print_migrations(json_object_get(result, "migrations"));
	print_accounts(json_object_get(result, "accounts"));
}

/* ---- the command ---- */

static enum ctl_status ask(struct ctl *ctl, bool clear)
{
	json_t *args = json_object();
	enum ctl_status status;
	json_t *result;

	field_mark(args, "page", !ctl->json);
	status = ctl_call(ctl, "status", args, &result);
	if (clear)
		printf("\033[H\033[J");
	if (status != CTL_DONE)
		return status;
	ctl_print_result(ctl, result, print_status);
	json_decref(result);
	return CTL_DONE;
}

/*
 * Until somebody ends it. The node may be started anew meanwhile: the view of
 * it comes back with it.
 */
static void watch(struct ctl *ctl)
{
	const struct timespec pause = { .tv_sec = WATCH_S };
	bool clear = isatty(STDOUT_FILENO) && !ctl->json;
	enum ctl_status status = CTL_DONE;

	while (!ferror(stdout)) {
		if (status == CTL_DONE || ctl_reconnect(ctl) == ERR_NONE)
			status = ask(ctl, clear);
		else if (!ctl->json)
			printf("no murderd answers at %s\n", ctl->socket);
		if (!clear && !ctl->json)
			printf("\n");
		fflush(stdout);
		/* tidy: allow nanosleep: nothing else happens meanwhile */
		nanosleep(&pause, NULL);
	}
}

enum ctl_status ctl_run_status(struct ctl *ctl,
			       const struct ctl_invocation *line)
{
	if (!line->options[OPT_WATCH])
		return ask(ctl, false);
	watch(ctl);
	return CTL_DONE;
}
