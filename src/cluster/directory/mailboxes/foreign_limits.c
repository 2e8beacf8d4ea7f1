/*
 * Limits of foreign mailboxes.
 */
#include "cluster/directory/mailboxes/foreign_limits.h"

#include "cluster/directory/directory_command.h"

_Static_assert(FOREIGN_NAME_MAX + 1 <= STORE_KEY_MAX, "a name is a key");
_Static_assert(FOREIGN_ACL_MAX + FOREIGN_NAME_MAX + DIRECTORY_LOCATION_MAX +
			       NAMES_USER_MAX + 64 <=
		       COMMAND_MAX,
	       "the largest record fits into a command, with its lengths");

enum err foreign_name_check(struct slice name)
{
	if (name.len > FOREIGN_NAME_MAX)
		return ERR_LIMIT;
	if (name.len == 0 || slice_find(name, '\0') < name.len)
		return ERR_INVALID;
	return ERR_NONE;
}

enum err foreign_acl_check(struct slice acl)
{
	return acl_check_within(acl, FOREIGN_ACL_MAX);
}
