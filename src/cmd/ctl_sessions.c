/*
 * The results of `murderctl sessions` and `kick` as text.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "cmd/ctl.h"

/* By user, then the oldest first. */
static int order(const void *a, const void *b)
{
	const json_t *first = *(const json_t *const *)a;
	const json_t *second = *(const json_t *const *)b;
	int by_user = strcmp(ctl_text(first, "user"), ctl_text(second, "user"));

	if (by_user != 0)
		return by_user;
	return (ctl_number(first, "seconds") < ctl_number(second, "seconds")) -
	       (ctl_number(first, "seconds") > ctl_number(second, "seconds"));
}

static void print_note(const json_t *row, const char *key, const char *before)
{
	if (*ctl_text(row, key))
		printf("  %s %s", before, ctl_text(row, key));
}

static int width(const json_t *sessions, const char *key, const char *title)
{
	size_t widest = strlen(title);

	for (size_t i = 0; i < json_array_size(sessions); i++) {
		size_t len = strlen(ctl_text(json_array_get(sessions, i), key));

		widest = len > widest ? len : widest;
	}
	return (int)widest;
}

static void print_table(const json_t *sessions)
{
	size_t count = json_array_size(sessions);
	const json_t **rows = mem_zalloc(count, sizeof(const json_t *));
	int user = width(sessions, "user", "user");
	int node = width(sessions, "node", "node");
	int ip = width(sessions, "ip", "address");

	for (size_t i = 0; i < count; i++)
		rows[i] = json_array_get(sessions, i);
	qsort(rows, count, sizeof(const json_t *), order);
	printf("%-*s  %-*s  %-8s  %-*s  %-3s  %9s  %s\n", user, "user", node,
	       "node", "protocol", ip, "address", "TLS", "connected", "id");
	for (size_t i = 0; i < count; i++) {
		const json_t *row = rows[i];
		uint64_t s = ctl_number(row, "seconds");

		printf("%-*s  %-*s  %-8s  %-*s  %-3s  %3" PRIu64 ":%02" PRIu64
		       ":%02" PRIu64 "  %s",
		       user, ctl_text(row, "user"), node, ctl_text(row, "node"),
		       ctl_text(row, "protocol"), ip, ctl_text(row, "ip"),
		       json_is_true(json_object_get(row, "tls")) ? "yes" : "no",
		       s / 3600, s / 60 % 60, s % 60, ctl_text(row, "id"));
		print_note(row, "by", "by");
		print_note(row, "backend", "relayed to");
		printf("\n");
	}
	mem_free(rows);
}

static void print_missing(const json_t *result, const char *consequence)
{
	const json_t *missing = json_object_get(result, "missing");

	(void)fflush(stdout);
	for (size_t i = 0; i < json_array_size(missing); i++) {
		const json_t *node = json_array_get(missing, i);
		bool is_older = strcmp(ctl_text(node, "reason"), "older") == 0;

		fprintf(stderr, "murderctl: node %s %s: %s\n",
			ctl_text(node, "node"),
			is_older ? "runs an older release" : "does not answer",
			consequence);
	}
}

void ctl_print_sessions(const json_t *result)
{
	const json_t *sessions = json_object_get(result, "sessions");

	if (json_array_size(sessions) > 0)
		print_table(sessions);
	else
		printf("no sessions\n");
	if (json_is_true(json_object_get(result, "truncated")))
		printf("there are more; name a user to see all of theirs\n");
	print_missing(result, "its sessions are not listed");
}

void ctl_print_kick(const json_t *result)
{
	ctl_print_count(ctl_number(result, "count"), "session", "sessions");
	printf(" closed\n");
	print_missing(result, "sessions there may still be open");
}
