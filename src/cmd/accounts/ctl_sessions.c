/*
 * The results of `murderctl session list` and `kick` as text.
 */
#include <inttypes.h>
#include <stdio.h>

#include "cmd/ctl.h"
#include "cmd/ctl_listing.h"

static void add_age(const json_t *session, struct buf *out)
{
	uint64_t s = ctl_number(session, "seconds");

	buf_printf(out, "%" PRIu64 ":%02" PRIu64 ":%02" PRIu64, s / 3600,
		   s / 60 % 60, s % 60);
}

static const struct ctl_column columns[] = {
	{ "user", 0, TABLE_FIT_ALL, .text = "{user}" },
	{ "node", 0, TABLE_FIT_ALL, .text = "{node}" },
	{ "protocol", -8, .text = "{protocol}" },
	{ "address", 0, TABLE_FIT_ALL, .text = "{ip}" },
	{ "TLS", -3, .text = "{?tls|yes|no}" },
	{ "connected", 9, .format = add_age },
	{ "id", 0, TABLE_FIT_ALL, .text = "{id}" },
	{ "sent", 10, .text = "{size:bytes_out}" },
	{ "client", .text = "{if client}{client}{else}-{end}"
			    "{if by}  by {by}{end}"
			    "{if backend}  relayed to {backend}{end}" },
	{ 0 },
};

static void print_missing(const json_t *result, const char *consequence)
{
	const json_t *node;

	(void)fflush(stdout);
	FIELD_EACH (json_object_get(result, "missing"), node)
		(void)tell("node %s does not answer: %s",
			   ctl_text(node, "node"), consequence);
}

static void print_sessions(const json_t *result, uint64_t count unused_arg)
{
	if (field_flag(result, "truncated"))
		printf("there are more; name a user to see all of theirs\n");
	print_missing(result, "its sessions are not listed");
}

const struct ctl_listing ctl_listing_sessions = {
	.key = "sessions",
	.if_empty = "no sessions",
	.columns = columns,
	.order = "user",
	.tie = "-seconds",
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
