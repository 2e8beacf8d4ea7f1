/*
 * Commands as JSON.
 *
 * Failures: a body that cannot be decoded is told as damaged, and nothing else
 * of it.
 */
#include "cluster/plan/describe.h"

#include "cluster/directory/directory_command.h"
#include "cluster/mailgroup/mailgroup_command.h"

/* Checks that need both tables and the program's feature level. */
#define CHECK_LEVEL(kind, number, level, ...)              \
	_Static_assert((level) <= DIRECTORY_FEATURE_LEVEL, \
		       "raise DIRECTORY_FEATURE_LEVEL for " #kind);
DIRECTORY_COMMAND_LIST(CHECK_LEVEL, CHECK_LEVEL)
MAILGROUP_COMMAND_LIST(CHECK_LEVEL, CHECK_LEVEL)
_Static_assert(MAILGROUP_COMMAND_END <= DIRECTORY_HIGH_FIRST,
	       "the numbers of the two tables do not overlap");

void cluster_describe(const struct command *command, struct buf *out)
{
	const char *directory = directory_command_name(command->kind);
	const char *mailgroup = mailgroup_command_name(command->kind);
	struct buf number = { 0 };
	enum err err = ERR_NONE;

	if (directory) {
		json_text(out, "kind", slice_str(directory));
		err = directory_command_print(command->kind, command->body,
					      out);
	} else if (mailgroup) {
		json_text(out, "kind", slice_str(mailgroup));
		err = mailgroup_command_print(command->kind, command->body,
					      out);
	} else {
		buf_printf(&number, "KIND %u", (unsigned)command->kind);
		json_text(out, "kind", buf_slice(&number));
		buf_fini(&number);
	}
	if (err)
		json_flag(out, "damaged", true);
}
