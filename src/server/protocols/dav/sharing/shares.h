/*
 * What users share with each other, as the directory has it
 * (docs/design/dav-sharing.md). Private to server/protocols/dav.
 */
#ifndef SERVER_DAV_SHARING_SHARES_H
#define SERVER_DAV_SHARING_SHARES_H

#include "cluster/directory/annotation/annotation.h"
#include "server/protocols/dav/op.h"

/* A private annotation of a collection: the user has left it. */
#define SHARE_LEFT SLICE_LIT("left")

extern const struct dav_op_kind dav_op_delegates, dav_op_leave, dav_op_publish;

/* Whether the entry grants rights to the user by name. */
bool shares_is_by_name(const struct access *access,
		       const struct directory_mailbox *mailbox,
		       const struct acl_entry *entry);

/* The caller has left it, and has not been given it by name since. */
bool shares_is_left(const struct dav_op *op, struct store_txn *txn,
		    const struct directory_mailbox *mailbox);

/*
 * Appends a struct slice for each collection and home set of the request's kind
 * whose ACL may apply to the caller. They borrow from `txn`, and may repeat.
 */
void shares_list(struct dav_op *op, struct store_txn *txn, struct buf *names);

/* Proposes one change of the annotations of `op->found`. */
must_use struct flow_next
shares_annotate(struct dav_op *op, const struct annotation_change *change,
		unsigned next);

#endif
