/*
 * The result of `murderctl upgrade hold|finish`.
 */
#include <inttypes.h>
#include <stdio.h>

#include "cmd/ctl_command.h"

void ctl_print_level(const json_t *result)
{
	uint64_t level = ctl_number(result, "feature_level");

	if (field_flag(result, "upgrade_held"))
		printf("the feature level is held at %" PRIu64 ": nodes can go "
		       "back to a release of that level, but no further\n",
		       level);
	else
		printf("the feature level is %" PRIu64 " and is not held\n",
		       level);
}
