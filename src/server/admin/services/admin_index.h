/*
 * The search index in the result of `status`.
 */
#ifndef SERVER_ADMIN_INDEX_H
#define SERVER_ADMIN_INDEX_H

#include <jansson.h>

struct node;

/* A new object: the result of `index status`. The node must be serving. */
json_t *admin_index_json(const struct node *node);

#endif
