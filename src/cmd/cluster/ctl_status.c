/*
 * `murderctl status`: the page that the daemon writes of the whole cluster, and
 * below it what concerns the node that was asked.
 */
#include <inttypes.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>

#include "cmd/ctl_command.h"

#define WATCH_S 1 /* between two pages */

/* ---- the text ---- */

static const char outsider[] =
	"murderd {version}: not a member of a cluster yet: "
	"{if has:bootstrap}{bootstrap}"
	"{else}run `murderctl init` or `murderctl join`{end}\n";

static const char cluster[] =
	"{page}\n"
	"{if has:copy_of}THIS IS A TEST COPY of the cluster {copy_of}\n{end}"
	"{if has:detaching}it is still being detached: {detaching}\n{end}"
	"{if outbound=false}outbound connections are off: no mail or event is "
	"sent; see `murderctl outbound enable`\n{end}";

static const char moves[] =
	"{each user_moves}moving {?shared|shared folder|user} {text}\n{end}";

static const char node[] =
	"this node ({name}): murderd {version}, start {#starts}, "
	"{#network.connections|connection|connections}, ";

static const char damage[] =
	"{if bodies.damaged}  "
	"{#bodies.damaged|damaged body was|damaged bodies were} found, last in "
	"{bodies.damaged_last}: run `murderctl verify`\n{end}"
	"{if repair.lacked}  {#repair.lacked|body was|bodies were} missing: "
	"{#repair.mended} repaired, {#repair.failed} currently "
	"unavailable\n{end}"
	"{if scrub.lacked}  {#scrub.lacked|body was|bodies were} damaged: "
	"{#scrub.mended} repaired, {#scrub.failed} currently unavailable\n{end}"
	"{with log_end}  the last batch of the log was {found} at startup: "
	"{place}\n{end}";

/* Nothing, as long as nothing is wrong. */
static const char groups[] =
	"{each groups}"
	"{if parked}  group {#group} is parked on this node: "
	"{parked_why}\n{end}"
	"{if wrong_again}  group {#group}: THIS REPLICA DIFFERS AGAIN after a "
	"rebuild: test this node's memory, or report a bug\n{end}"
	"{if claims_long}  group {#group}: "
	"{#claims_long|MOVE to another group has|MOVEs to other groups have} "
	"been open for more than a minute\n{end}"
	"{if outgoing}  group {#group}: {#outgoing|message waits|messages "
	"wait} "
	"for the SMTP relay: see `murderctl queue list`\n{end}"
	"{if damaged}  group {#group}: damaged rows were found "
	"{#damaged|time|times}, last in {damaged_last}: run `murderctl "
	"verify`\n{end}"
	"{end}";

static const char offsite[] =
	"{with offsite}off-site backup: "
	"{if state=copy}off, as this is a test copy"
	"{elif has:last_ms}the last {duration:at_risk_ms} would be lost now"
	"{else}no complete snapshot of this cluster yet{end}"
	"{if has:node}; runs on {node}{end}\n"
	"{if pruning=denied}  its credentials cannot delete, so run `murderctl "
	"backup prune` elsewhere\n"
	"{elif pruning=fails}  old snapshots could not be pruned: see that "
	"node's log\n{end}"
	"{end}";

/* What the master of a murder was told, by whichever node. */
static const char reconciled[] =
	"{with reconcile}"
	"reconciled with the MUPDATE master at {time:at_ms} by {node}: "
	"{if has:error}{text}"
	"{else}{#names|name|names}" CTL_UNRECONCILED "{end}\n"
	"{end}";

static const char migrations[] =
	"{with migrations}"
	"{if unfinished}{#unfinished|migration is|migrations are} running or "
	"unfinished: see `murderctl migrate list`\n{end}"
	"{each held}  {value} is held for the last pass\n{end}"
	"{if imports}{#imports|folder is|folders are} being imported, or left "
	"unfinished by an import\n{end}"
	"{end}";

static const char accounts[] =
	"{with accounts}"
	"{if gone}{#gone|account has|accounts have} no user in the source: see "
	"`murderctl user list --gone`\n{end}"
	"{if held}{#held|account is|accounts are} held: see `murderctl user "
	"list --held`\n{end}"
	"{end}"
	"{with domain_rename}{from} is being renamed to {to}: `murderctl "
	"domain "
	"rename {from} {to}` shows what is left\n{end}";

static void print_refused_copies(const json_t *copies)
{
	const json_t *copy;

	FIELD_EACH (copies, copy) {
		uint64_t minutes = ctl_number(copy, "age_ms") / 60000;

		ctl_show(copy, "{?former|the former data directory|a copy} of "
			       "{name} was started at {host} ");
		printf("%" PRIu64 " minute%s ago, and was refused\n", minutes,
		       minutes == 1 ? "" : "s");
		ctl_show(copy, "{?former|  a moved or copied one has taken its "
			       "place; if that is a test copy, stop it and "
			       "start the former one again\n}");
	}
}

static void print_bodies(const json_t *bodies)
{
	ctl_show(bodies, "{#bodies|body|bodies} ({size:octets}");
	if (ctl_number(bodies, "raw_bytes") > ctl_number(bodies, "octets"))
		ctl_show(bodies, ", compressed from {size:raw_bytes}");
	ctl_show(bodies, "{if unconverted_bytes}; {size:unconverted_bytes} "
			 "still to convert{end})\n");
}

static void print_status(const json_t *result)
{
	if (json_object_get(result, "bootstrap") ||
	    !field_flag(result, "initialised")) {
		ctl_show(result, outsider);
		return;
	}
	ctl_show(result, cluster);
	print_refused_copies(json_object_get(result, "refused_copies"));
	ctl_show(result, moves);
	ctl_show(result, node);
	print_bodies(json_object_get(result, "bodies"));
	ctl_show(result, damage);
	ctl_show(result, groups);
	ctl_show(result, offsite);
	ctl_show(result, reconciled);
	ctl_show(result, migrations);
	ctl_show(result, accounts);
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
