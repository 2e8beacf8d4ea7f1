/*
 * A closed mail group takes no new users, because one of its replicas nears
 * its size limit. A setting of the directory names that replica.
 */
#ifndef CLUSTER_DIRECTORY_CLOSED_GROUP_H
#define CLUSTER_DIRECTORY_CLOSED_GROUP_H

#include "cluster/directory/directory.h"

/* Followed by the group's number. The value is a raft id; both are decimal. */
#define CLOSED_GROUP_SETTING "closed."

void closed_group_add_setting(uint32_t group, struct buf *out);

/*
 * The raft id of the replica that has closed the group. 0: the group is open,
 * also if that replica has left it.
 */
uint64_t closed_group_by(struct store_txn *txn,
			 const struct directory_group *group);

/*
 * A halted group has parked replicas and no leader. It counts as closed, and
 * takes no users even if no other group does. Its setting has the same form.
 */
void halted_group_add_setting(uint32_t group, struct buf *out);
bool group_is_halted(struct store_txn *txn,
		     const struct directory_group *group);

/* A new group takes no users either, until one of its replicas serves. */
bool group_is_serving(const struct directory_group *group);

enum group_redundancy {
	GROUP_SINGLE,
	GROUP_RECOVERABLE, /* `recover` could continue it on another node */
	GROUP_REPLICATED,  /* it acknowledges only what two nodes have */
};

/* By its record, as apply judges it at the feature level `level`. */
enum group_redundancy group_redundancy_of(const struct directory_group *group,
					  uint32_t level);

/*
 * Would mail be less safe in `target` than in `source`? Not if `target` is
 * meant to have one replica.
 */
bool group_is_less_safe(struct store_txn *txn, uint32_t target,
			uint32_t source);

#endif
