/*
 * What the proposer of an erasure looks up first (erasure.h). Both functions
 * scan a table, so they belong on a worker.
 */
#ifndef CLUSTER_DIRECTORY_UNDO_ERASURE_BEGIN_H
#define CLUSTER_DIRECTORY_UNDO_ERASURE_BEGIN_H

#include "cluster/directory/undo/erasure.h"

struct erasure_subject {
	uint64_t id;
	struct slice name; /* borrowed from the transaction */
	enum {
		ERASURE_OF_USER,
		ERASURE_OF_REMOVED,
		ERASURE_OF_ERASED,
	} kind;
};

/* Appends a struct erasure_subject for each id that has or has had the name. */
void erasure_find_subjects(struct store_txn *txn, struct slice name,
			   struct slice default_domain, struct buf *subjects);

struct erasure_site {
	struct slice cluster;
	struct slice origin; /* from which it was restored; may be empty */
	struct slice default_domain;
};

/* What BEGIN takes. Its slices are in the arena. */
struct erasure erasure_prepare(struct store_txn *txn,
			       const struct erasure_subject *subject,
			       const struct erasure_site *site,
			       struct arena *arena);

/* The refusals of BEGIN for a user who exists. */
must_use enum err erasure_check_user(struct store_txn *txn, uint64_t id,
				     struct slice name);

#endif
