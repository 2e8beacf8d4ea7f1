/*
 * Chooses which new folders are private (inheritance.h).
 */
#include "node/settings/inheritance.h"

#include "cluster/directory/directory_command.h"

uint8_t inheritance_privacy(const struct settings *settings, struct slice name,
			    enum inheritance_cause cause)
{
	uint8_t top = settings->inherit_from_inbox ? 0 : DIRECTORY_PRIVATE_TOP;

	if (cause == INHERITANCE_SIDE_EFFECT)
		return DIRECTORY_PRIVATE_ALL;
	/*
	 * A private parent would lock the creator out of later siblings. One
	 * that stays missing grants nothing either.
	 */
	if (cause == INHERITANCE_GUEST || !names_is_personal(name))
		return top | DIRECTORY_PRIVATE_SUPERIORS |
		       DIRECTORY_NO_SUPERIORS;
	return top | DIRECTORY_PRIVATE_SUPERIORS;
}

bool inheritance_reaches(const struct settings *settings, struct store_txn *txn,
			 struct slice name, struct slice user)
{
	return names_is_owner(name, user) || settings->inherit_from_inbox ||
	       !directory_is_beside_inbox(txn, name);
}
