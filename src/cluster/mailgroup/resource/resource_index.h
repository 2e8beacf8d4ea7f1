/*
 * The indexes of resources, for the mail group's own files.
 */
#ifndef CLUSTER_RESOURCE_INDEX_H
#define CLUSTER_RESOURCE_INDEX_H

#include "cluster/mailgroup/mailgroup_apply.h"
#include "cluster/mailgroup/resource/resource.h"
#include "raft/apply/findings.h"

/* The byte after the mailbox id in a key of MAILGROUP_TABLE_RESOURCE. */
enum resource_index {
	RESOURCE_BY_NAME = 'n', /* name -> message */
	RESOURCE_BY_UID = 'u',  /* SHA-256 of the UID -> message */
	RESOURCE_BY_SPAN = 's', /* length class, start, end, message */
	RESOURCE_GONE = 'g',    /* name -> MODSEQ of its last deletion */
};

#define RESOURCE_SPAN_CLASSES 6

/* The spans of a class last less than this many seconds, but for the last. */
static inline uint64_t resource_class_seconds(unsigned span_class)
{
	return (uint64_t)1 << (12 + 4 * span_class);
}

/* Keeps the order of signed times in a key. It is its own inverse. */
static inline uint64_t resource_time_bits(uint64_t time)
{
	return time ^ (uint64_t)1 << 63;
}

struct store_key resource_key(uint64_t mailbox, enum resource_index index,
			      struct slice rest);
struct store_key resource_uid_key(uint64_t mailbox, struct slice uid);

/* The number in a row; 0: there is no such row. */
uint64_t resource_index_get(struct store_txn *txn, const struct store_key *key);

/* The name in a row of MAILGROUP_TABLE_VANISHED; empty for mail. */
struct slice resource_deleted_name(struct store_txn *txn,
				   const struct store_value *value);

/*
 * These two do nothing for mail. Call the first after a message's rows are
 * written, and the second before they are removed.
 */
void resource_index_add(struct mailgroup_apply *a, uint64_t mailbox,
			uint32_t message);
void resource_index_remove(struct mailgroup_apply *a, uint64_t mailbox,
			   uint32_t message);

/*
 * As resource_index_add, where a resource may meet another with its name or its
 * UID. The older one goes into `box->displaced`.
 */
void resource_index_merge(struct mailgroup_box *box, uint32_t message);

/* Call these after writing and before deleting a row of expunged UIDs. */
void resource_deletion_add(struct mailgroup_apply *a, uint64_t mailbox,
			   uint64_t modseq);
void resource_deletion_remove(struct store_txn *txn,
			      const struct store_cursor *vanished);

/* Checks the indexes of one mailbox against its messages. */
void resource_verify(struct store_txn *txn, uint64_t mailbox,
		     struct findings *findings);

#endif
