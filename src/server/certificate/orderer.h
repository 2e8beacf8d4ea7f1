/*
 * Gets and renews the cluster's certificate as tls.acme says, while this node
 * leads the directory. All calls are made on the main loop.
 */
#ifndef SERVER_CERTIFICATE_ORDERER_H
#define SERVER_CERTIFICATE_ORDERER_H

#include "node/core/node.h"

/* Appends a sentence if a certificate is needed, and is not being obtained. */
void acme_describe_trouble(const struct node *node, struct buf *out);

#endif
