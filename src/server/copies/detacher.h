/*
 * Finishes `murderctl copy detach` in the running cluster, and gives the
 * directory the era of this node's home (docs/design/copies.md). On the main
 * loop.
 */
#ifndef SERVER_COPIES_DETACHER_H
#define SERVER_COPIES_DETACHER_H

#include <jansson.h>

#include "node/core/node.h"

extern const struct job_type detacher_job;

/* Adds "outbound", and for a copy "copy_of" and perhaps "detaching". */
void detacher_add_status(const struct node *node, json_t *status);

/* A node that has begun an era knows it before the directory does. */
uint64_t detacher_era(const struct node *node, struct store_txn *directory);

/* Adds "era", and for a copy "copy_of", to the result of "backup.info". */
void detacher_add_origin(const struct node *node, struct store_txn *txn,
			 json_t *info);

#endif
