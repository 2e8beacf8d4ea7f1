/*
 * The results of `murderctl sessions` and `kick` as text.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/arena.h"
#include "cmd/ctl.h"
#include "cmd/ctl_listing.h"

struct row {
	struct slice user;
	struct slice node;
	struct slice protocol;
	struct slice ip;
	struct slice rest; /* the other columns, formatted */
	uint64_t seconds;
};

/* The rows are sorted, so all are kept: at most SESSIONS_LISTED_MAX. */
static struct { /* tidy: allow globals: murderctl prints one table */
	struct buf rows;
	struct arena texts;
} table;

/* By user, then the oldest first. */
static int order(const void *a, const void *b)
{
	const struct row *first = a;
	const struct row *second = b;
	int by_user = slice_cmp(first->user, second->user);

	if (by_user != 0)
		return by_user;
	return (first->seconds < second->seconds) -
	       (first->seconds > second->seconds);
}

static struct slice keep_text(const json_t *session, const char *key)
{
	return arena_slice(&table.texts, slice_str(ctl_text(session, key)));
}

static void keep_session(const json_t *session)
{
	uint64_t s = ctl_number(session, "seconds");
	struct buf rest = { 0 };
	struct row row = {
		.user = keep_text(session, "user"),
		.node = keep_text(session, "node"),
		.protocol = keep_text(session, "protocol"),
		.ip = keep_text(session, "ip"),
		.seconds = s,
	};

	buf_printf(&rest, "%-3s  %3" PRIu64 ":%02" PRIu64 ":%02" PRIu64 "  %s",
		   json_is_true(json_object_get(session, "tls")) ? "yes" : "no",
		   s / 3600, s / 60 % 60, s % 60, ctl_text(session, "id"));
	if (*ctl_text(session, "by"))
		buf_printf(&rest, "  by %s", ctl_text(session, "by"));
	if (*ctl_text(session, "backend"))
		buf_printf(&rest, "  relayed to %s",
			   ctl_text(session, "backend"));
	row.rest = arena_slice(&table.texts, buf_slice(&rest));
	buf_add(&table.rows, &row, sizeof(row));
	buf_fini(&rest);
}

static void widen(int *width, struct slice text)
{
	if ((int)text.len > *width)
		*width = (int)text.len;
}

static void print_table(size_t count)
{
	struct row *rows = (struct row *)(void *)table.rows.data;
	int user = (int)strlen("user");
	int node = (int)strlen("node");
	int ip = (int)strlen("address");

	qsort(rows, count, sizeof(*rows), order);
	for (size_t i = 0; i < count; i++) {
		widen(&user, rows[i].user);
		widen(&node, rows[i].node);
		widen(&ip, rows[i].ip);
	}
	printf("%-*s  %-*s  %-8s  %-*s  %-3s  %9s  %s\n", user, "user", node,
	       "node", "protocol", ip, "address", "TLS", "connected", "id");
	for (size_t i = 0; i < count; i++)
		printf("%-*.*s  %-*.*s  %-8.*s  %-*.*s  %.*s\n", user,
		       SLICE_FMT(rows[i].user), node, SLICE_FMT(rows[i].node),
		       SLICE_FMT(rows[i].protocol), ip, SLICE_FMT(rows[i].ip),
		       SLICE_FMT(rows[i].rest));
	buf_fini(&table.rows);
	arena_fini(&table.texts);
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

static void print_sessions(const json_t *result, uint64_t count)
{
	if (count > 0)
		print_table((size_t)count);
	if (json_is_true(json_object_get(result, "truncated")))
		printf("there are more; name a user to see all of theirs\n");
	print_missing(result, "its sessions are not listed");
}

const struct ctl_listing ctl_listing_sessions = {
	.key = "sessions",
	.if_empty = "no sessions",
	.item = keep_session,
	.end = print_sessions,
};

static void print_kicked(const json_t *result, uint64_t listed unused_arg)
{
	ctl_print_count(ctl_number(result, "count"), "session", "sessions");
	printf(" closed\n");
	print_missing(result, "sessions there may still be open");
}

const struct ctl_listing ctl_listing_kicked = {
	.key = "sessions",
	.end = print_kicked,
};
