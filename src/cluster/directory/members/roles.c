/*
 * The rules of roles.h.
 */
#include "cluster/directory/members/roles.h"

#include "base/mem.h"

static const struct {
	const char *name;
	enum directory_role role;
} role_names[] = {
	{ "master", DIRECTORY_ROLE_MASTER },
	{ "frontend", DIRECTORY_ROLE_FRONTEND },
	{ "backend", DIRECTORY_ROLE_BACKEND },
	{ "witness", DIRECTORY_ROLE_WITNESS },
};

const char *roles_name(unsigned role)
{
	for (size_t i = 0; i < ARRAY_LEN(role_names); i++)
		if (role_names[i].role == role)
			return role_names[i].name;
	return "";
}

bool roles_of_text(struct slice text, uint8_t *roles_r)
{
	*roles_r = 0;
	while (text.len) {
		size_t len = slice_find(text, ',');
		struct slice word = slice_trim(slice_first(text, len));
		uint8_t role = 0;

		for (size_t i = 0; i < ARRAY_LEN(role_names); i++)
			if (slice_eq(word, slice_str(role_names[i].name)))
				role = (uint8_t)role_names[i].role;
		if (!role)
			return false;
		*roles_r |= role;
		text = slice_from(text, len < text.len ? len + 1 : len);
	}
	if (*roles_r != DIRECTORY_ROLE_WITNESS)
		return *roles_r != 0 && !(*roles_r & DIRECTORY_ROLE_WITNESS);
	*roles_r = ROLES_WITNESS;
	return true;
}

bool roles_is_witness(struct store_txn *txn, uint32_t node)
{
	struct directory_member member;

	return directory_member_find(txn, node, &member) &&
	       member.roles == ROLES_WITNESS;
}

uint32_t roles_group_place(struct store_txn *txn,
			   const struct directory_group *group)
{
	for (unsigned i = 0; i < group->replica_count; i++)
		if (!roles_is_witness(txn, group->replicas[i].node))
			return group->replicas[i].node;
	return directory_group_place(group);
}

bool roles_are_enforced(struct store_txn *txn)
{
	struct slice value;

	return directory_setting_find(txn, SLICE_LIT(ROLES_SETTING), &value);
}

bool roles_are_strict(struct store_txn *txn)
{
	struct slice value;

	return directory_setting_find(txn, SLICE_LIT(ROLES_SETTING), &value) &&
	       slice_eq(value, SLICE_LIT(ROLES_SETTING_STRICT));
}

struct slice roles_upgrade_reasons(struct store_txn *txn)
{
	struct slice value;

	return directory_setting_find(txn, SLICE_LIT(ROLES_SETTING_REASONS),
				      &value)
		       ? value
		       : SLICE_NONE;
}

bool roles_admit_users(struct store_txn *txn, uint32_t node)
{
	struct directory_member member;

	return !directory_member_find(txn, node, &member) ||
	       (member.roles & DIRECTORY_ROLE_FRONTEND) != 0 ||
	       (member.roles != ROLES_WITNESS && !roles_are_enforced(txn));
}

static bool has_mail_replica(struct store_txn *txn, uint32_t node)
{
	struct directory_group *group = mem_zalloc(1, sizeof(*group));
	struct directory_walk walk;
	bool found = false;

	directory_group_walk(&walk, txn);
	while (!found && directory_group_next(&walk, group))
		for (unsigned i = 0; i < group->replica_count; i++)
			found |= group->group != 0 &&
				 group->replicas[i].node == node;
	directory_walk_end(&walk);
	mem_free(group);
	return found;
}

bool roles_store_mail(struct store_txn *txn, uint32_t node)
{
	struct directory_member member;

	return directory_member_find(txn, node, &member) &&
	       ((member.roles & DIRECTORY_ROLE_BACKEND) != 0 ||
		has_mail_replica(txn, node));
}

bool roles_connect(uint8_t from, uint8_t to, bool share_group)
{
	return (to & DIRECTORY_ROLE_MASTER) != 0 || share_group ||
	       ((from & DIRECTORY_ROLE_FRONTEND) != 0 &&
		(to & DIRECTORY_ROLE_BACKEND) != 0);
}
