/*
 * Read transactions of this node's replicas, without a read index. Any thread.
 * The steps of a flow use flow_read.
 */
#ifndef NODE_CORE_NODE_READ_H
#define NODE_CORE_NODE_READ_H

#include "node/core/node.h"

/* Of this very replica, even if it is provisional. False also for NULL. */
must_use static inline bool node_read_replica(struct replica *replica,
					      struct store_txn **txn_r)
{
	struct store_env *env = replica ? replica_env(replica) : NULL;

	return env && store_read_begin(env, txn_r) == ERR_NONE;
}

/* Group 0 is the directory. False: the node has no readable replica of it. */
must_use static inline bool node_read_begin(const struct node *node,
					    uint32_t group,
					    struct store_txn **txn_r)
{
	return node_read_replica(node_replica(node, group), txn_r);
}

/* False: storage has failed, so what was found or not found means nothing. */
must_use static inline bool node_read_end(struct store_txn **txnp)
{
	enum err err = store_txn_error(*txnp);

	store_end(txnp);
	return err == ERR_NONE;
}

#endif
