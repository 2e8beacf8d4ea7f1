/*
 * What this node accepts from each member while the roles are strict (roles.h).
 * SECURITY.md says what that prevents, and what it does not.
 */
#ifndef NODE_CORE_TRUST_H
#define NODE_CORE_TRUST_H

#include "node/core/node.h"

enum trust {
	TRUST_FULL, /* a master, or any member unless the roles are strict */
	TRUST_BACKEND,
	TRUST_FRONTEND,
	TRUST_WITNESS,
};

/* Reads each member's trust from the directory. A failure raises none. */
void trust_load(struct node *node, struct store_txn *txn);

/* As last loaded. Any thread. */
enum trust trust_of(const struct node *node, uint32_t member);

/* Do the peers refuse this node's work on users and mail? */
static inline bool trust_only_votes(const struct node *node)
{
	return trust_of(node, node->identity.node) == TRUST_WITNESS;
}

/*
 * Must this node hold its own requests to a witness's rights? Not if `recover`
 * has left no other master.
 */
bool trust_restricts_self(const struct node *node, struct store_txn *txn);

/* For an operator whose command the peers may have refused. NULL: none do. */
const char *trust_advice(const struct node *node);

/*
 * On the leader of `group`: may the member `from` propose this? ERR_DENIED, or
 * ERR_UNAVAILABLE if the client should try again.
 */
must_use enum err trust_check_proposal(const struct node *node, uint32_t from,
				       uint32_t group,
				       const struct command *command);

/*
 * The same before this node proposes for a client or an operator: a witness may
 * lead the group, and then no other node checks. Any loop.
 */
must_use enum err trust_check_own(const struct node *node, uint32_t group,
				  uint16_t kind, struct slice body);

/* proposer_propose, if trust_check_own allows it. */
void trust_propose(const struct node *node, uint32_t group,
		   struct proposer *proposer, struct proposal *proposal,
		   proposal_done *done);

#endif
