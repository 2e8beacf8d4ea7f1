/*
 * Chooses which new folders are private (inheritance.h).
 */
#include "node/core/inheritance.h"

#include "base/feature/feature.h"
#include "cluster/directory/directory_command.h"
#include "node/core/new_defaults.h"

static bool is_new_cluster(struct store_txn *txn)
{
	return new_defaults_apply(txn, feature_level(FEATURE_PRIVATE_FOLDERS));
}

static bool inherits_from_inbox(const struct settings *settings,
				struct store_txn *txn)
{
	return settings_switch_is_on(settings->inherit_from_inbox,
				     !is_new_cluster(txn));
}

uint8_t inheritance_privacy(const struct settings *settings,
			    struct store_txn *txn, struct slice name,
			    enum inheritance_cause cause)
{
	uint8_t top =
		inherits_from_inbox(settings, txn) ? 0 : DIRECTORY_PRIVATE_TOP;
	struct directory_counters counters;

	directory_counters_get(txn, &counters);
	if (!level_has(counters.feature_level, FEATURE_PRIVATE_FOLDERS) ||
	    (top == 0 && !is_new_cluster(txn)))
		return 0;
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
	return names_is_owner(name, user) ||
	       inherits_from_inbox(settings, txn) ||
	       !directory_is_beside_inbox(txn, name);
}
