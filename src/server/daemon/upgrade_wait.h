/*
 * A node whose cluster is below SERVING_FLOOR replays and replicates, but
 * serves nobody until the level has risen (docs/design/versions.md). Its job
 * then clears node->awaits_upgrade, and begins to serve.
 */
#ifndef SERVER_DAEMON_UPGRADE_WAIT_H
#define SERVER_DAEMON_UPGRADE_WAIT_H

#include <stdbool.h>

struct node;

/*
 * Must this member wait? After its groups are opened. Tables that are empty or
 * damaged show no level, so the identity remembers that the floor was reached.
 */
bool upgrade_wait_is_needed(const struct node *node);

#endif
