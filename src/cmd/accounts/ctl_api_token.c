/*
 * Results of `api-token create` and `api-token list` as text.
 */
#include <stdio.h>

#include "cmd/ctl.h"
#include "cmd/ctl_listing.h"

void ctl_print_api_token(const json_t *result)
{
	printf("%s\n", ctl_text(result, "token"));
}

static const struct ctl_column api_tokens_columns[] = {
	{ "name", -24, .text = "{name}" },
	{ "access", -10, .text = "{?read_only|read-only|read-write}" },
	{ "created", -16, .text = "{minute:created_ms}" },
	{ "domain", -24, .text = "{domain}", .if_none = "(all)" },
	{ "allow", .text = "{allow}", .if_none = "-" },
	{ 0 },
};

const struct ctl_listing ctl_listing_api_tokens = {
	.key = "tokens",
	.if_empty = "there are no API tokens",
	.columns = api_tokens_columns,
};
