/*
 * The trust of each member (trust.h). It is kept in memory, because the log
 * loop needs it for every proposal.
 */
#include "node/core/trust/trust.h"

#include "cluster/directory/members/roles.h"

_Static_assert(NODE_ID_MAX >= DIRECTORY_NODES_MAX, "every member has a place");

static enum trust trust_of_roles(uint8_t roles)
{
	if (roles & DIRECTORY_ROLE_WITNESS)
		return TRUST_WITNESS;
	if (roles & DIRECTORY_ROLE_MASTER)
		return TRUST_FULL;
	return roles & DIRECTORY_ROLE_BACKEND ? TRUST_BACKEND : TRUST_FRONTEND;
}

void trust_load(struct node *node, struct store_txn *txn)
{
	bool is_strict = roles_are_strict(txn);
	struct directory_member member;
	struct directory_walk walk;

	directory_member_walk(&walk, txn);
	while (directory_member_next(&walk, &member) && !store_txn_error(txn) &&
	       member.node <= NODE_ID_MAX)
		node->trust[member.node] =
			(uint8_t)(is_strict ? trust_of_roles(member.roles)
					    : TRUST_FULL);
	directory_walk_end(&walk);
}

enum trust trust_of(const struct node *node, uint32_t member)
{
	return member <= NODE_ID_MAX ? (enum trust)node->trust[member]
				     : TRUST_WITNESS;
}

bool trust_restricts_self(const struct node *node, struct store_txn *txn)
{
	struct directory_member member;
	struct directory_walk walk;
	bool has_master = false;

	if (!roles_are_strict(txn) ||
	    !roles_is_witness(txn, node->identity.node))
		return false;
	directory_member_walk(&walk, txn);
	while (directory_member_next(&walk, &member))
		has_master |= member.state != DIRECTORY_MEMBER_REMOVED &&
			      trust_of_roles(member.roles) == TRUST_FULL;
	directory_walk_end(&walk);
	return has_master;
}

const char *trust_advice(const struct node *node)
{
	switch (trust_of(node, node->identity.node)) {
	case TRUST_WITNESS:
		return "a witness may not administer the cluster or read "
		       "mail: use a master";
	case TRUST_BACKEND:
	case TRUST_FRONTEND:
		return "to change members, tokens or administrators, use a "
		       "master";
	case TRUST_FULL:
		break;
	}
	return NULL;
}
