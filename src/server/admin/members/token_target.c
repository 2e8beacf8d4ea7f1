/*
 * The member that a token names, and the check of the new name
 * (token_target.h).
 */
#include "server/admin/members/token_target.h"

#include <stdio.h>
#include <string.h>

#include "cluster/directory/members/roles.h"
#include "node/control/reports.h"

#define RUNNING_MS                                                \
	(3 * REPORTS_MS) /* a member that has reported since runs \
			  */

static bool is_running(const struct node *node,
		       const struct directory_member *member)
{
	return member->node == node->identity.node ||
	       reports_age_ms(node->reports, member->node) < RUNNING_MS;
}

static bool connects_here(const struct node *node, struct store_txn *txn,
			  uint8_t roles)
{
	struct directory_member own;

	return !roles_are_enforced(txn) ||
	       !directory_member_find(txn, node->identity.node, &own) ||
	       roles_connect(roles, own.roles, false);
}

/* A master that is changing its key may present either of two. */
static bool can_admit(const struct node *node,
		      const struct directory_member *member)
{
	return member->state == DIRECTORY_MEMBER_ACTIVE &&
	       (member->roles & DIRECTORY_ROLE_MASTER) != 0 &&
	       member->address_count > 0 &&
	       member->key_hash.len == SHA256_SIZE &&
	       member->next_key_hash.len == 0 && is_running(node, member);
}

static void name_master(const struct node *node, struct store_txn *txn,
			struct welcome_token *token)
{
	struct directory_member member;
	struct directory_walk walk;
	bool found = false;

	directory_member_walk(&walk, txn);
	while (!found && directory_member_next(&walk, &member))
		found = can_admit(node, &member);
	if (found) {
		(void)snprintf(token->address, sizeof(token->address), "%.*s",
			       SLICE_FMT(member.addresses[0]));
		memcpy(token->key_hash.octets, member.key_hash.data,
		       SHA256_SIZE);
	}
	directory_walk_end(&walk);
}

bool token_target_find(struct admin_call *call,
		       const struct directory_token *wanted,
		       struct welcome_token *token_r, bool *name_taken_r)
{
	const struct node *node = call->node;
	struct directory_member namesake;
	struct directory_member own;
	bool in_use;

	if (node->settings->bootstrap.members.count == 1 &&
	    node->settings->bootstrap.create)
		return admin_fail(
			call, ERR_CANNOT,
			"token create: bootstrap.members has one node, which "
			"would create a second cluster if it lost its disk: "
			"list the new nodes, or set bootstrap.create = false");
	(void)snprintf(token_r->address, sizeof(token_r->address), "%s",
		       node->settings->cluster_address);
	if (node->settings->bootstrap.finds_address &&
	    directory_member_find(call->txn, node->identity.node, &own) &&
	    own.address_count > 0)
		(void)snprintf(token_r->address, sizeof(token_r->address),
			       "%.*s", SLICE_FMT(own.addresses[0]));
	token_r->key_hash = node->key_hash;
	if (!connects_here(node, call->txn, wanted->roles))
		name_master(node, call->txn, token_r);
	*name_taken_r =
		directory_member_find_name(call->txn, wanted->name, &namesake);
	in_use = *name_taken_r && namesake.state != DIRECTORY_MEMBER_LEAVING &&
		 is_running(node, &namesake);
	return !in_use ||
	       admin_fail(call, ERR_EXISTS,
			  "token create: %.*s is already a member; choose "
			  "another name, or take that node out with `murderctl "
			  "leave` first",
			  SLICE_FMT(wanted->name));
}
