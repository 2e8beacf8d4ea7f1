/*
 * The results of `murderctl session list` and `kick` as text.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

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

static void keep_session(void *state unused_arg, const json_t *session)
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
		   field_flag(session, "tls") ? "yes" : "no", s / 3600,
		   s / 60 % 60, s % 60, ctl_text(session, "id"));
	(void)ctl_expand(session,
			 "{if by}  by {by}{end}"
			 "{if backend}  relayed to {backend}{end}",
			 &rest);
	row.rest = arena_slice(&table.texts, buf_slice(&rest));
	buf_add(&table.rows, &row, sizeof(row));
	buf_fini(&rest);
}

static void print_table(size_t count)
{
	struct row *rows = (struct row *)(void *)table.rows.data;
	struct table lines = { 0 };

	qsort(rows, count, sizeof(*rows), order);
	table_add_column(&lines, "user", 0, TABLE_FIT_ALL);
	table_add_column(&lines, "node", 0, TABLE_FIT_ALL);
	table_add_column(&lines, "protocol", -8, 0);
	table_add_column(&lines, "address", 0, TABLE_FIT_ALL);
	table_add_column(&lines, "TLS  connected  id", 0, 0);
	for (size_t i = 0; i < count; i++) {
		buf_add_slice(table_cell(&lines), rows[i].user);
		buf_add_slice(table_cell(&lines), rows[i].node);
		buf_add_slice(table_cell(&lines), rows[i].protocol);
		buf_add_slice(table_cell(&lines), rows[i].ip);
		buf_add_slice(table_cell(&lines), rows[i].rest);
	}
	buf_fini(&table.rows);
	arena_fini(&table.texts);
	ctl_table_print(&lines);
}

static void print_missing(const json_t *result, const char *consequence)
{
	const json_t *node;

	(void)fflush(stdout);
	FIELD_EACH (json_object_get(result, "missing"), node)
		(void)tell("node %s does not answer: %s",
			   ctl_text(node, "node"), consequence);
}

static void print_sessions(const json_t *result, uint64_t count)
{
	if (count > 0)
		print_table((size_t)count);
	if (field_flag(result, "truncated"))
		printf("there are more; name a user to see all of theirs\n");
	print_missing(result, "its sessions are not listed");
}

const struct ctl_listing ctl_listing_sessions = {
	.key = "sessions",
	.if_empty = "no sessions",
	.take = keep_session,
	.end = print_sessions,
};

static void print_kicked(const json_t *result, uint64_t listed unused_arg)
{
	ctl_show(result, "{#count|session|sessions} closed\n");
	print_missing(result, "sessions there may still be open");
}

const struct ctl_listing ctl_listing_kicked = {
	.key = "sessions",
	.end = print_kicked,
};
