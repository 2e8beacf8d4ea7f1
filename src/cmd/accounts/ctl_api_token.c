/*
 * Results of `api-token create` and `api-token list` as text.
 */
#include <stdio.h>

#include "cmd/ctl.h"
#include "cmd/ctl_time.h"

void ctl_print_api_token(const json_t *result)
{
	printf("%s\n", ctl_text(result, "token"));
}

void ctl_print_api_tokens(const json_t *result)
{
	const json_t *tokens = json_object_get(result, "tokens");

	if (json_array_size(tokens) == 0) {
		printf("there are no API tokens\n");
		return;
	}
	printf("%-24s  %-10s  %-16s  %s\n", "name", "access", "created",
	       "domain");
	for (size_t i = 0; i < json_array_size(tokens); i++) {
		const json_t *token = json_array_get(tokens, i);
		const char *domain =
			json_string_value(json_object_get(token, "domain"));

		printf("%-24s  %-10s  ", ctl_text(token, "name"),
		       json_is_true(json_object_get(token, "read_only"))
			       ? "read-only"
			       : "read-write");
		ctl_time_print_minute(ctl_number(token, "created_ms"));
		printf("  %s\n", domain ? domain : "(all)");
	}
}
