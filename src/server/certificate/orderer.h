/*
 * Gets and renews the cluster's certificate as tls.acme says, while this node
 * leads the directory. All calls are made on the main loop.
 */
#ifndef SERVER_CERTIFICATE_ORDERER_H
#define SERVER_CERTIFICATE_ORDERER_H

#include "node/core/node.h"

struct acme_orderer;

/* After the certificate's holder. */
struct acme_orderer *acme_orderer_new(struct node *node);
void acme_orderer_stop(struct acme_orderer *orderer);
bool acme_orderer_is_busy(const struct acme_orderer *orderer);
void acme_orderer_free(struct acme_orderer **ordererp);

/* Appends a sentence if a certificate is needed, and is not being obtained. */
void acme_describe_trouble(const struct acme_orderer *orderer, struct buf *out);

#endif
