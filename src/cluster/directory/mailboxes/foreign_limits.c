/*
 * Limits of foreign mailboxes, and the feature level that a record needs.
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

bool foreign_is_wide(struct slice name, struct slice acl)
{
	return name.len > NAMES_MAILBOX_MAX || acl.len > ACL_MAX ||
	       slice_find(name, FOREIGN_NAME_SHIFT) < name.len;
}

static bool load_is_wide(struct slice body)
{
	struct directory_foreign_load load;
	struct directory_foreign_row row;

	if (directory_foreign_load_decode(body, &load) != ERR_NONE)
		return false;
	while (directory_foreign_row_next(&load.rows, &row))
		if (foreign_is_wide(row.name, row.acl))
			return true;
	return false;
}

bool foreign_command_is_wide(uint16_t kind, struct slice body)
{
	struct directory_foreign_drop drop;
	struct directory_foreign_put put;

	if (kind == DIRECTORY_FOREIGN_PUT)
		return directory_foreign_put_decode(body, &put) == ERR_NONE &&
		       foreign_is_wide(put.name, put.acl);
	if (kind == DIRECTORY_FOREIGN_DROP)
		return directory_foreign_drop_decode(body, &drop) == ERR_NONE &&
		       foreign_is_wide(drop.name, SLICE_NONE);
	return kind == DIRECTORY_FOREIGN_LOAD && load_is_wide(body);
}
