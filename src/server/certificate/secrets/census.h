/*
 * The directory's leader looks through the secrets after the directory has
 * changed. It has those in clear sealed, and reports those whose key is lost.
 * On the main loop.
 */
#ifndef SERVER_CERTIFICATE_CENSUS_H
#define SERVER_CERTIFICATE_CENSUS_H

#include "node/core/node.h"

/* Each appends a sentence if it applies. */
void census_describe_clear(const struct node *node, struct buf *out);
void census_describe_lost(const struct node *node, struct buf *out);

#endif
