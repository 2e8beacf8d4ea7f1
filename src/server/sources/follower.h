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

struct node;
struct source_pass;

extern const struct job_type follower_job;
extern const struct job_type account_checks_job;

/* Takes the result of a pass, also of one that an administrator has run. */
void follower_note_pass(const struct node *node,
			const struct source_pass *pass);

/* Why this node's last pass was incomplete. */
trouble_check_fn follower_check_pass;

struct name_searcher *follower_searcher(const struct node *node);

#endif
