/*
 * What the watches (watch.h) of a node share. Each session loop has a hub,
 * which passes the directory's events to its watches and keeps the change feeds
 * (feeds.h) of their groups open.
 */
#ifndef SERVER_IMAP_NOTIFY_HUB_H
#define SERVER_IMAP_NOTIFY_HUB_H

#include "server/core/conn/loop.h"

struct notify_service;
struct notify_watch;

/* On the main loop. */
struct notify_service *notify_service_new(struct server *server);
void notify_service_free(struct notify_service **servicep);

/* On the watch's loop. */
void notify_hub_enter(struct notify_watch *watch);
void notify_hub_leave(struct notify_watch *watch);

/* The watch has a new group. */
void notify_hub_add_group(struct notify_watch *watch, uint32_t group);

#endif
