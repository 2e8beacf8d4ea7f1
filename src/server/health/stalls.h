/*
 * Finds changes that make no progress (docs/design/health.md). On the main
 * loop.
 */
#ifndef SERVER_HEALTH_STALLS_H
#define SERVER_HEALTH_STALLS_H

#include "server/health/trouble_checks.h"

struct directory_move;
struct store_txn;

extern const struct job_type stalls_job;

/* The migration or import with this token has copied something. */
void stalls_note_migrated(const struct node *node, uint64_t token);

/* directory_moves without the intents seen before. On the status thread. */
unsigned stalls_open_moves(const struct node *node, struct store_txn *txn,
			   struct directory_move *moves_r);

trouble_check_fn stalls_check_membership;
trouble_check_fn stalls_check_catch_up;
trouble_check_fn stalls_check_user_move;
trouble_check_fn stalls_check_migration;
trouble_check_fn stalls_check_cleanup;

#endif
