/*
 * Whether the cluster sends anything to other servers. The directory's setting
 * decides. The file `node` keeps the last state, because a node that starts may
 * lead a mail group before its directory is current. On the main loop.
 */
#ifndef SERVER_ADMIN_COPIES_OUTBOUND_H
#define SERVER_ADMIN_COPIES_OUTBOUND_H

#include "node/core/node.h"

struct outbound;

/* Before the services that send. */
struct outbound *outbound_new(struct node *node);
void outbound_stop(struct outbound *outbound);
bool outbound_is_busy(const struct outbound *outbound);
void outbound_free(struct outbound **outboundp);

#endif
