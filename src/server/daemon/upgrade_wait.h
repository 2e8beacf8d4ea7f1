/*
 * A node whose cluster is below SERVING_FLOOR replays and replicates, but
 * serves nobody until the level has risen (docs/design/versions.md).
 */
#ifndef SERVER_DAEMON_UPGRADE_WAIT_H
#define SERVER_DAEMON_UPGRADE_WAIT_H

#include <stdbool.h>

struct node;
struct upgrade_wait;

/*
 * Must this member wait? After its groups are opened. Tables that are empty or
 * damaged show no level, so the identity remembers that the floor was reached.
 */
bool upgrade_wait_is_needed(const struct node *node);

/* On the main loop. It clears node->awaits_upgrade, and begins to serve. */
struct upgrade_wait *upgrade_wait_new(struct node *node);
void upgrade_wait_stop(struct upgrade_wait *wait);
bool upgrade_wait_is_busy(const struct upgrade_wait *wait);
void upgrade_wait_free(struct upgrade_wait **waitp);

#endif
