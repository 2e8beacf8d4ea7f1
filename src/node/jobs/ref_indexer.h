/*
 * Builds the reference index (mailgroup_refs.h) of each large mail group that
 * this node leads. A service of the main loop.
 */
#ifndef NODE_JOBS_REF_INDEXER_H
#define NODE_JOBS_REF_INDEXER_H

#include <stdbool.h>

/* A smaller group is scanned quickly, so it is spared the index's writes. */
#define REF_INDEX_FROM 100000 /* messages */

struct node;
struct ref_indexer;

struct ref_indexer *ref_indexer_new(struct node *node);
void ref_indexer_stop(struct ref_indexer *indexer);
bool ref_indexer_is_busy(const struct ref_indexer *indexer);
void ref_indexer_free(struct ref_indexer **indexerp);

#endif
