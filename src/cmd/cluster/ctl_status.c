/*
 * `murderctl status`: the page that the daemon writes of the whole cluster, and
 * below it what concerns the node that was asked.
 */
#include <inttypes.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>

#include "cmd/ctl.h"

#define WATCH_S 1 /* between two pages */

/* ---- this node ---- */

/* Nothing, as long as nothing is wrong. */
static void print_group(const json_t *group)
{
	uint64_t name = ctl_number(group, "group");

	if (json_is_true(json_object_get(group, "parked")))
		printf("  group %" PRIu64 " is parked on this node: %s\n", name,
		       ctl_text(group, "parked_why"));
	if (json_is_true(json_object_get(group, "wrong_again")))
		printf("  group %" PRIu64
		       ": THIS REPLICA DIFFERS AGAIN after a rebuild: test "
		       "this node's memory, or report a bug\n",
		       name);
	if (ctl_number(group, "claims_long")) {
		printf("  group %" PRIu64 ": ", name);
		ctl_print_count(ctl_number(group, "claims_long"),
				"MOVE to another group has",
				"MOVEs to other groups have");
		printf(" been open for more than a minute\n");
	}
	if (ctl_number(group, "outgoing")) {
		printf("  group %" PRIu64 ": ", name);
		ctl_print_count(ctl_number(group, "outgoing"), "message waits",
				"messages wait");
		printf(" for the SMTP relay: see `murderctl queue list`\n");
	}
	if (ctl_number(group, "damaged")) {
		printf("  group %" PRIu64 ": damaged rows were found ", name);
		ctl_print_count(ctl_number(group, "damaged"), "time", "times");
		printf(", last in %s: run `murderctl verify`\n",
		       ctl_text(group, "damaged_last"));
	}
}

static void print_repair(const json_t *round, const char *what)
{
	if (!ctl_number(round, "lacked"))
		return;
	printf("  ");
	ctl_print_count(ctl_number(round, "lacked"), "body was", "bodies were");
	printf(" %s: %" PRIu64 " repaired, %" PRIu64 " currently unavailable\n",
	       what, ctl_number(round, "mended"), ctl_number(round, "failed"));
}

static void print_bodies(const json_t *bodies)
{
	uint64_t stored = ctl_number(bodies, "octets");
	uint64_t raw = ctl_number(bodies, "raw_bytes");
	uint64_t unconverted = ctl_number(bodies, "unconverted_bytes");

	ctl_print_count(ctl_number(bodies, "bodies"), "body", "bodies");
	ctl_print_size(" (", stored, "");
	if (raw > stored)
		ctl_print_size(", compressed from ", raw, "");
	if (unconverted > 0)
		ctl_print_size("; ", unconverted, " still to convert");
	printf(")\n");
	if (!ctl_number(bodies, "damaged"))
		return;
	printf("  ");
	ctl_print_count(ctl_number(bodies, "damaged"), "damaged body was",
			"damaged bodies were");
	printf(" found, last in %s: run `murderctl verify`\n",
	       ctl_text(bodies, "damaged_last"));
}

static void print_log_end(const json_t *end)
{
	if (end)
		printf("  the last batch of the log was %s at startup: %s\n",
		       ctl_text(end, "found"), ctl_text(end, "place"));
}

static void print_node(const json_t *result)
{
	const json_t *groups = json_object_get(result, "groups");
	const json_t *group;
	size_t index;

	printf("this node (%s): murderd %s, start %" PRIu64 ", ",
	       ctl_text(result, "name"), ctl_text(result, "version"),
	       ctl_number(result, "starts"));
	ctl_print_count(
		ctl_number(json_object_get(result, "network"), "connections"),
		"connection, ", "connections, ");
	print_bodies(json_object_get(result, "bodies"));
	print_repair(json_object_get(result, "repair"), "missing");
	print_repair(json_object_get(result, "scrub"), "damaged");
	print_log_end(json_object_get(result, "log_end"));
	json_array_foreach(groups, index, group) print_group(group);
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
	time_t at = (time_t)(ctl_number(last, "at_ms") / 1000);
	char when[32] = "";
	struct tm local;

	if (!last)
		return;
	if (localtime_r(&at, &local))
		strftime(when, sizeof(when), "%Y-%m-%d %H:%M:%S", &local);
	printf("reconciled with the MUPDATE master at %s by %s: ", when,
	       ctl_text(last, "node"));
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
	size_t index;

	if (ctl_number(migrations, "unfinished")) {
		ctl_print_count(ctl_number(migrations, "unfinished"),
				"migration is", "migrations are");
		printf(" running or unfinished: see `murderctl migrate "
		       "list`\n");
	}
	json_array_foreach(json_object_get(migrations, "held"), index, name)
		printf("  %s is held for the last pass\n",
		       json_string_value(name));
	if (ctl_number(migrations, "imports")) {
		ctl_print_count(ctl_number(migrations, "imports"), "folder is",
				"folders are");
		printf(" being imported, or left unfinished by an import\n");
	}
}

static void print_user_moves(const json_t *moves)
{
	const json_t *move;
	size_t index;

	json_array_foreach(moves, index, move) printf(
		"moving %s %s\n",
		json_is_true(json_object_get(move, "shared")) ? "shared folder"
							      : "user",
		ctl_text(move, "text"));
}

static void print_refused_copies(const json_t *copies)
{
	const json_t *copy;

	for (size_t i = 0; (copy = json_array_get(copies, i)); i++) {
		bool is_former = json_is_true(json_object_get(copy, "former"));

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
		printf("THIS IS A TEST COPY of the cluster %s\n",
		       ctl_text(result, "copy_of"));
	if (json_object_get(result, "detaching"))
		printf("it is still being detached: %s\n",
		       ctl_text(result, "detaching"));
	if (json_is_false(json_object_get(result, "outbound")))
		printf("outbound connections are off: no mail or event is "
		       "sent; see `murderctl outbound enable`\n");
}

static void print_status(const json_t *result)
{
	if (!json_is_true(json_object_get(result, "initialised"))) {
		printf("murderd %s: not a member of a cluster yet: run "
		       "`murderctl init` or `murderctl join`\n",
		       ctl_text(result, "version"));
		return;
	}
	printf("%s\n", ctl_text(result, "page"));
	print_copy(result);
	print_refused_copies(json_object_get(result, "refused_copies"));
	print_user_moves(json_object_get(result, "user_moves"));
	print_node(result);
	print_reconcile(json_object_get(result, "reconcile"));
	print_migrations(json_object_get(result, "migrations"));
}

/* ---- the command ---- */

static enum ctl_status ask(struct ctl *ctl, bool clear)
{
	json_t *args = json_object();
	enum ctl_status status;
	json_t *result;

	if (!ctl->json)
		json_object_set_new(args, "page", json_true());
	status = ctl_call(ctl, "status", args, &result);
	if (clear)
		printf("\033[H\033[J");
	if (status != CTL_DONE)
		return status;
	if (ctl->json) {
		ctl_print_json(result);
	} else {
		print_status(result);
	}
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

enum ctl_status ctl_status(struct ctl *ctl, bool watches)
{
	if (!watches)
		return ask(ctl, false);
	watch(ctl);
	return CTL_DONE;
}
