/*
 * Results of murderctl about the cluster as text: tokens, joining.
 */
#include <inttypes.h>
#include <stdio.h>
#include <time.h>

#include "cmd/ctl.h"

#define TIME_MAX 32 /* "2026-11-25 14:03:07" */

/* Local time of a point in seconds. */
static const char *time_text(uint64_t seconds, char out[TIME_MAX])
{
	time_t at = (time_t)seconds;
	struct tm local;

	localtime_r(&at, &local);
	if (strftime(out, TIME_MAX, "%Y-%m-%d %H:%M:%S", &local) == 0)
		out[0] = '\0';
	return out;
}

void ctl_print_token(const json_t *result)
{
	char until[TIME_MAX];

	printf("Run this on %s, once, until %s:\n\n  murderctl join %s\n",
	       ctl_text(result, "name"),
	       time_text(ctl_number(result, "expires"), until),
	       ctl_text(result, "token"));
	if (json_is_true(json_object_get(result, "name_taken")))
		printf("\nThe old %s is still a member. The token works only "
		       "once it has left,\nor after `murderctl node remove "
		       "%s`.\n",
		       ctl_text(result, "name"), ctl_text(result, "name"));
}

static void print_roles(const json_t *roles)
{
	const json_t *role;
	size_t index;

	json_array_foreach(roles, index, role)
		printf("%s%s", index ? "," : "", json_string_value(role));
}

void ctl_print_tokens(const json_t *result)
{
	const json_t *tokens = json_object_get(result, "tokens");
	const json_t *token;
	char until[TIME_MAX];
	size_t index;

	if (!json_array_size(tokens)) {
		printf("no tokens\n");
		return;
	}
	printf("%-20s  %-19s  %-6s  %s\n", "for", "until", "node", "roles");
	json_array_foreach(tokens, index, token)
	{
		uint64_t node = ctl_number(token, "node");

		printf("%-20s  %-19s  ", ctl_text(token, "name"),
		       time_text(ctl_number(token, "expires"), until));
		if (node)
			printf("%-6" PRIu64, node);
		else
			printf("%-6s", "-");
		printf("  ");
		print_roles(json_object_get(token, "roles"));
		printf("\n");
	}
}

void ctl_print_joined(const json_t *result)
{
	printf("joined as node %" PRIu64 " (%s)\n", ctl_number(result, "node"),
	       ctl_text(result, "name"));
}

/* Of drain, leave and replace; nothing, if nobody has waited. */
void ctl_print_emptied(const json_t *result)
{
	uint64_t left = ctl_number(result, "replicas");

	if (!json_object_get(result, "name"))
		return;
	if (json_is_false(json_object_get(result, "member")))
		printf("%s is no longer a member\n", ctl_text(result, "name"));
	else if (!left)
		printf("%s is drained: no group depends on it\n",
		       ctl_text(result, "name"));
	else
		printf("%s is draining and gets no new replicas. It keeps "
		       "%" PRIu64 " replica%s for now:\n%s.\n"
		       "They move when another node has room, such as one that "
		       "joins later.\n",
		       ctl_text(result, "name"), left, left == 1 ? "" : "s",
		       ctl_text(result, "why"));
}
