/*
 * Results of murderctl about the cluster as text: tokens, joining.
 */
#include <stdio.h>

#include "cmd/ctl.h"
#include "cmd/ctl_listing.h"
#include "cmd/ctl_time.h"

/* The token's "expires" is in seconds. */
static void add_expiry(const json_t *token, struct buf *out)
{
	ctl_time_format(ctl_number(token, "expires") * 1000, out);
}

void ctl_print_token(const json_t *result)
{
	struct buf until = { 0 };

	add_expiry(result, &until);
	printf("Run this on %s, once, until %s:\n\n  murderctl join %s\n",
	       ctl_text(result, "name"), buf_cstr(&until),
	       ctl_text(result, "token"));
	buf_fini(&until);
	if (field_flag(result, "name_taken"))
		ctl_show(result,
			 "\nThe old {name} is still a member. The token "
			 "works only once it has left,\nor after `murderctl "
			 "node remove {name}`.\n");
}

static void add_node(const json_t *token, struct buf *out)
{
	(void)ctl_expand(token, ctl_number(token, "node") ? "{#node}" : "-",
			 out);
}

static const struct ctl_column tokens_columns[] = {
	{ "for", -20, .text = "{name}" },
	{ "until", -19, .format = add_expiry },
	{ "node", -6, .format = add_node },
	{ "roles", .text = "{list:roles|,}" },
	{ 0 },
};

const struct ctl_listing ctl_listing_tokens = {
	.key = "tokens",
	.if_empty = "no tokens",
	.columns = tokens_columns,
};

void ctl_print_joined(const json_t *result)
{
	ctl_show(result, "joined as node {#node} ({name})\n");
}

void ctl_print_may_stop(const json_t *result)
{
	ctl_show(result, "{name} may stop\n");
}

/* Of drain, leave and replace; nothing, if nobody has waited. */
void ctl_print_emptied(const json_t *result)
{
	if (!json_object_get(result, "name"))
		return;
	if (json_is_false(json_object_get(result, "member")))
		printf("%s is no longer a member\n", ctl_text(result, "name"));
	else if (!ctl_number(result, "replicas"))
		ctl_show(result, "{name} is drained: no group depends on it\n");
	else
		ctl_show(
			result,
			"{name} is draining and gets no new replicas. It keeps "
			"{#replicas|replica|replicas} for now:\n{why}.\n"
			"They move when another node has room, such as one "
			"that "
			"joins later.\n");
}
