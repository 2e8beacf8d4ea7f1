/*
 * The bucket's part in a wipe (docs/design/buckets/erasure.md). After a
 * request, each mail group rewrites its objects that have dead records. The old
 * ones are then deleted like any others, after the grace period.
 */
#ifndef SERVER_OBJECTS_WIPED_H
#define SERVER_OBJECTS_WIPED_H

#include "server/objects/object_query.h"

/* A group's last pass that has left no such object. Zeroes: there was none. */
struct wiped_pass {
	uint64_t token;  /* a hash of that of the request */
	uint64_t index;  /* of the directory, when the pass began */
	uint64_t end_ms; /* the cluster's time */
};

/* True: the group owes a pass, which may begin now as `*pass_r`. */
bool wiped_pass_is_due(struct store_txn *directory, uint32_t group,
		       struct wiped_pass *pass_r);

/* For a step: records that it has ended. */
must_use struct flow_next wiped_pass_put(struct flow *flow, uint32_t group,
					 struct wiped_pass pass, unsigned next);

/* The last run of the collector that has deleted all that was due. */
struct wiped_collection {
	uint64_t began_ms; /* 0: there was none */
	bool is_versioned; /* the store keeps what is deleted */
};

struct wiped_collection wiped_collection_get(struct store_txn *directory);
must_use struct flow_next wiped_collection_put(struct flow *flow,
					       struct wiped_collection run,
					       unsigned next);

/* Has the cluster ever written an object? */
bool wiped_has_written(struct store_txn *directory);

/* Does any node have the keys of a bucket? */
bool wiped_has_bucket(struct store_txn *directory);

/* Appends why nothing is rewritten or deleted, if known. On the main loop. */
void wiped_describe_obstacle(const struct node *node,
			     struct store_txn *directory, struct buf *out);

/* Finds out whether all groups have served a request. Zeroed at first. */
struct wiped_check {
	uint64_t index; /* of the request */

	/* When the last old object may be deleted; 0: a group owes its pass. */
	uint64_t due_ms;

	/* private */
	struct group_numbers groups;
	size_t at;
	size_t other;
	bool has_rounds;
	uint64_t last_ms;
	struct object_id after;
	struct object_query page;
	struct object_query found;
};

must_use struct flow_next
wiped_check_run(struct flow *flow, struct wiped_check *check, unsigned next);
void wiped_check_fini(struct wiped_check *check);

#endif
