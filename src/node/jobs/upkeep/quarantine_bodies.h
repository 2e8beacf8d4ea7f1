/*
 * The bodies that the sweep keeps for replicas in quarantine (quarantine.h).
 */
#ifndef NODE_QUARANTINE_BODIES_H
#define NODE_QUARANTINE_BODIES_H

#include "cluster/mailgroup/mailgroup.h"

struct node;

/*
 * Calls `keep` for each of them that this node stores. Blocks. After an error
 * they are not known, and nothing may be swept.
 */
must_use enum err quarantine_bodies(struct node *node, mailgroup_body *keep,
				    void *arg);

#endif
