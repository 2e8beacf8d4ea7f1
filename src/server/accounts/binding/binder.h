/*
 * Binds the accounts that nothing else has bound (login_bind.h): those of
 * earlier releases and settings, and those whose source was down or did not
 * have the user yet. It never looks at a bound account's source. On the main
 * loop of each node that has account sources.
 */
#ifndef SERVER_ACCOUNTS_BINDING_BINDER_H
#define SERVER_ACCOUNTS_BINDING_BINDER_H

#include <stdbool.h>

struct binder;
struct node;

struct binder *binder_new(struct node *node);
void binder_stop(struct binder *binder);
bool binder_is_busy(const struct binder *binder);
void binder_free(struct binder **binderp);

#endif
