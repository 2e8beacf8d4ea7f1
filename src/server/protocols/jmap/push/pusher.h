/*
 * The service that sends requests to push subscriptions (docs/design/jmap.md).
 * It does nothing without jmap.push_hosts. These are for the main loop.
 */
#ifndef SERVER_JMAP_PUSH_PUSHER_H
#define SERVER_JMAP_PUSH_PUSHER_H

#include <stdbool.h>

struct node;

struct jmap_pusher *jmap_pusher_new(struct node *node);
void jmap_pusher_stop(struct jmap_pusher *pusher);
bool jmap_pusher_is_busy(const struct jmap_pusher *pusher);
void jmap_pusher_free(struct jmap_pusher **pusherp);

#endif
