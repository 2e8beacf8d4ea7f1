/*
 * Judges the result of `status` for a monitoring system (ctl_check.h):
 *
 *   MURDER OK - all is well; any one node may fail | may_fail=1 nodes=3 ...
 */
#include "cmd/cluster/ctl_check.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "cluster/plan/trouble.h"
#include "cmd/ctl.h"
#include "cmd/ctl_printable.h"
#include "io/clock.h"

#define CHECK_ANSWER_MS 8000 /* NRPE gives up after 10 seconds */
#define DAY_MS (24ULL * 3600 * 1000)
#define CERTIFICATE_WARNING_MS (14 * DAY_MS)

enum level {
	LEVEL_OK,
	LEVEL_WARNING,
	LEVEL_CRITICAL,
	LEVEL_UNKNOWN,
};

struct check {
	enum level level;
	struct buf text;
	struct buf figures; /* the performance data */
};

static void note(struct check *check, enum level level, const char *fmt, ...)
	printf_like(3, 4);

static void note(struct check *check, enum level level, const char *fmt, ...)
{
	va_list args;

	if (level > check->level)
		check->level = level;
	if (check->text.len > 0)
		buf_add_str(&check->text, "; ");
	va_start(args, fmt);
	buf_vprintf(&check->text, fmt, args);
	va_end(args);
}

static int finish(struct check *check)
{
	static const char *const words[] = { "OK", "WARNING", "CRITICAL",
					     "UNKNOWN" };

	/* The first would start the figures, and the second end the line. */
	for (size_t i = 0; i < check->text.len; i++)
		if (check->text.data[i] == '|' || check->text.data[i] == '\n')
			check->text.data[i] = ' ';
	printf("MURDER %s - ", words[check->level]);
	ctl_printable_put(buf_slice(&check->text), stdout);
	printf("%s%s\n", check->figures.len ? " |" : "",
	       buf_cstr(&check->figures));
	buf_fini(&check->text);
	buf_fini(&check->figures);
	return (int)check->level;
}

static void judge_health(struct check *check, const json_t *health)
{
	const char *state = ctl_text(health, "state");
	enum level level = LEVEL_OK;

	if (strcmp(state, "stopped") == 0)
		level = LEVEL_CRITICAL;
	else if (strcmp(state, "trouble") == 0)
		level = LEVEL_WARNING;
	note(check, level, "%s", ctl_text(health, "verdict"));
}

/* The verdict has named it: this node's troubles come first. */
static void judge_troubles(struct check *check, const json_t *status)
{
	const json_t *trouble;

	FIELD_EACH (json_object_get(status, "troubles"), trouble)
		if (ctl_number(trouble, "node") == ctl_number(status, "node") &&
		    trouble_kind_of(slice_str(ctl_text(trouble, "kind")))
			    ->is_critical)
			check->level = LEVEL_CRITICAL;
}

/* The verdict names only one trouble, and only its start. */
static void name_checks(struct check *check, const json_t *status)
{
	const json_t *trouble;

	FIELD_EACH (json_object_get(status, "troubles"), trouble) {
		const char *problem = ctl_text(trouble, "problem");

		if (slice_has_prefix(slice_str(ctl_text(trouble, "kind")),
				     SLICE_LIT("check")) &&
		    !strstr(buf_cstr(&check->text), problem))
			note(check, LEVEL_WARNING, "%s: %s",
			     ctl_text(trouble, "name"), problem);
	}
}

static void judge_data(struct check *check, const json_t *status)
{
	const json_t *group;
	uint64_t damaged =
		ctl_number(json_object_get(status, "bodies"), "damaged");
	uint64_t stuck = 0;

	FIELD_EACH (json_object_get(status, "groups"), group) {
		damaged += ctl_number(group, "damaged");
		stuck += ctl_number(group, "claims_long");
	}
	if (damaged)
		note(check, LEVEL_WARNING,
		     "damaged data was found: run `murderctl verify`");
	if (stuck)
		note(check, LEVEL_WARNING, "a MOVE to another group is stuck");
}

static void judge_certificate(struct check *check, const json_t *status)
{
	uint64_t expires_ms = ctl_number(status, "certificate_expires_ms");
	uint64_t now_ms = clock_wall_ms(io_clock());

	if (expires_ms == 0)
		return;
	if (expires_ms <= now_ms)
		note(check, LEVEL_CRITICAL, "a certificate has expired");
	else if (expires_ms - now_ms < CERTIFICATE_WARNING_MS)
		note(check, LEVEL_WARNING,
		     "a certificate expires within %llu days",
		     (expires_ms - now_ms) / DAY_MS + 1);
}

static void add_figures(struct buf *out, const json_t *status)
{
	const json_t *members = json_object_get(status, "members");
	const json_t *disk = json_object_get(status, "disk");
	unsigned unreachable = 0;

	for (size_t i = 0; i < json_array_size(members); i++)
		unreachable += json_is_false(json_object_get(
			json_array_get(members, i), "reachable"));
	buf_printf(out,
		   " may_fail=%" PRIu64
		   " nodes=%zu unreachable=%u clients=%" PRIu64,
		   ctl_number(json_object_get(status, "health"), "may_fail"),
		   json_array_size(members), unreachable,
		   ctl_number(json_object_get(status, "network"), "clients"));
	if (disk)
		buf_printf(out, " disk_free=%" PRIu64 "B",
			   ctl_number(disk, "free"));
}

static void judge(struct check *check, const json_t *status)
{
	if (!json_is_true(json_object_get(status, "initialised"))) {
		note(check, LEVEL_CRITICAL, "this node is not in a cluster");
		return;
	}
	judge_health(check, json_object_get(status, "health"));
	judge_troubles(check, status);
	name_checks(check, status);
	judge_data(check, status);
	judge_certificate(check, status);
	add_figures(&check->figures, status);
}

static void ask(struct check *check, struct admin_client *client)
{
	json_t *answer = NULL;

	if (admin_client_request(client, "status", json_object()) ||
	    !admin_client_is_readable(client, CHECK_ANSWER_MS) ||
	    admin_client_read(client, true, &answer))
		note(check, LEVEL_CRITICAL, "murderd does not answer");
	else if (json_is_true(json_object_get(answer, "ok")))
		judge(check, json_object_get(answer, "result"));
	else
		note(check, LEVEL_UNKNOWN, "%s", ctl_text(answer, "text"));
	json_decref(answer);
}

int ctl_check(const char *socket)
{
	struct check check = { .level = LEVEL_OK };
	struct admin_client client;
	enum err err = admin_client_open(&client, socket);

	if (err == ERR_UNAVAILABLE)
		note(&check, LEVEL_CRITICAL, "no murderd answers at %s",
		     socket);
	else if (err)
		note(&check, LEVEL_UNKNOWN, "cannot connect to %s: %s", socket,
		     err_text(err));
	else
		ask(&check, &client);
	admin_client_close(&client);
	return finish(&check);
}

int ctl_check_unknown(const char *why)
{
	struct check check = { .level = LEVEL_OK };

	note(&check, LEVEL_UNKNOWN, "%s", why);
	return finish(&check);
}
