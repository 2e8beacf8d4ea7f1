/*
 * Expires uploads, finishes email indexes and deletes those that are of no use,
 * in each mail group that this node leads. A service of the main loop.
 */
#ifndef SERVER_EMAILS_UPKEEP_H
#define SERVER_EMAILS_UPKEEP_H

#include <stdbool.h>

struct emails_upkeep;
struct node;

struct emails_upkeep *emails_upkeep_new(struct node *node);
void emails_upkeep_stop(struct emails_upkeep *upkeep);
bool emails_upkeep_is_busy(const struct emails_upkeep *upkeep);
void emails_upkeep_free(struct emails_upkeep **upkeepp);

#endif
