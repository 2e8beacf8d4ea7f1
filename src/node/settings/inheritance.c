/*
 * Chooses which new folders are private (inheritance.h).
 */
#include "node/settings/inheritance.h"

#include "base/text/letter_case.h"
#include "cluster/directory/directory_command.h"
#include "node/settings/special_use.h"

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

static bool is_usual_name(const struct settings *settings, struct slice folder)
{
	static const char *const usual[] = {
		"Archive", "Archives",   "Deleted Items", "Deleted Messages",
		"Drafts",  "Junk",       "Junk E-mail",   "Junk Email",
		"Sent",    "Sent Items", "Sent Messages", "Spam",
		"Trash",
	};

	for (size_t i = 0; i < ARRAY_LEN(usual); i++)
		if (letter_case_eq(folder, slice_str(usual[i])))
			return true;
	for (size_t i = 0; i < SETTINGS_FOLDERS; i++)
		if (settings->default_folders[i] &&
		    letter_case_eq(folder,
				   slice_str(settings->default_folders[i])))
			return true;
	return false;
}

bool inheritance_admits_deputy(const struct settings *settings,
			       struct store_txn *txn, struct slice name,
			       const char **why_r)
{
	struct slice top = name;
	struct slice above;

	while (names_parent(top, &above) && !names_is_root(above))
		top = above;
	*why_r = is_usual_name(settings, names_leaf(top)) ||
				 special_use_names_branch(settings, top)
			 ? "only the owner can create a folder of this name"
			 : NULL;
	return !*why_r && !directory_has_children(txn, top);
}
