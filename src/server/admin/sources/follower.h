/*
 * Keeps the accounts in step with their sources (docs/design/reconciling.md):
 * runs the periodic pass, and serves login_follower.h. On the main loop.
 */
#ifndef SERVER_SOURCES_FOLLOWER_H
#define SERVER_SOURCES_FOLLOWER_H

#include "server/health/trouble_checks.h"

/* The pause between passes is the first, plus the second for each name. */
#define FOLLOWER_PAUSE_MS 60000
#define FOLLOWER_PAUSE_EACH_MS 30

#define FOLLOWER_QUEUE_MAX 1024 /* accounts; the next pass finds the others */

struct follower;
struct node;
struct source_pass;

struct follower *follower_new(struct node *node);
void follower_stop(struct follower *follower);
bool follower_is_busy(const struct follower *follower);
void follower_free(struct follower **followerp);

/* Takes the result of a pass, also of one that an administrator has run. */
void follower_note_pass(struct follower *follower,
			const struct source_pass *pass);

/* Why this node's last pass was incomplete. */
trouble_check_fn follower_check_pass;

struct name_searcher *follower_searcher(struct follower *follower);

#endif
