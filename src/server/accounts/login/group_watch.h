/*
 * Keeps the LDAP groups of users with open sessions up to date. It closes the
 * sessions of a user whose groups stay unknown, as a group may deny rights.
 */
#ifndef SERVER_GROUP_WATCH_H
#define SERVER_GROUP_WATCH_H

#include <stdbool.h>

struct group_watch;
struct node;

/* A service of the main loop (services.c). */
struct group_watch *group_watch_new(struct node *node);
void group_watch_stop(struct group_watch *watch);
bool group_watch_is_busy(const struct group_watch *watch);
void group_watch_free(struct group_watch **watchp);

#endif
