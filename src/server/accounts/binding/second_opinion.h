/*
 * A node that is outvoted on its account sources, such as one that reads
 * another replica, binds no account. It sends the others TOLD_ACCOUNT_WANTED
 * instead: a list (people.h) of the user's name and of the id in decimal. A
 * node whose own source shows the same id creates the account. Main loop.
 */
#ifndef SERVER_ACCOUNTS_BINDING_SECOND_OPINION_H
#define SERVER_ACCOUNTS_BINDING_SECOND_OPINION_H

#include "base/slice.h"

struct node;
struct second_opinions;

/* The service. It is freed when it is not busy. */
struct second_opinions *second_opinions_new(struct node *node);
bool second_opinions_are_busy(const struct second_opinions *opinions);
void second_opinions_free(struct second_opinions **opinionsp);

/* Nothing is sent back: the other node watches the directory. */
void second_opinions_take(struct second_opinions *opinions,
			  struct slice payload);

#endif
