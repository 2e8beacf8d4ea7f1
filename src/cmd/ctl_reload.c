/*
 * The result of `murderctl reload` as text.
 */
#include <stdio.h>

#include "cmd/ctl.h"

static size_t print_names(const json_t *result, const char *key,
			  const char *title)
{
	const json_t *names = json_object_get(result, key);
	size_t count = json_array_size(names);

	for (size_t i = 0; i < count; i++)
		printf("%s%s%s", i == 0 ? title : ", ",
		       json_string_value(json_array_get(names, i)),
		       i + 1 == count ? "\n" : "");
	return count;
}

void ctl_print_reload(const json_t *result)
{
	const json_t *problems = json_object_get(result, "problems");
	size_t changes;

	for (size_t i = 0; i < json_array_size(problems); i++)
		fprintf(stderr, "murderctl: %s\n",
			json_string_value(json_array_get(problems, i)));
	changes = print_names(result, "applied", "applied: ");
	changes += print_names(result, "needs_restart", "needs a restart: ");
	if (json_is_true(json_object_get(result, "refused")))
		fprintf(stderr, "murderctl: no setting was changed\n");
	else if (changes == 0)
		printf("the settings are unchanged\n");
}
