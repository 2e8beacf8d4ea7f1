/*
 * Finds changes that make no progress (docs/design/health.md). On the main
 * loop.
 */
#ifndef SERVER_HEALTH_STALLS_H
#define SERVER_HEALTH_STALLS_H

#include "server/health/trouble_checks.h"

struct directory_move;
struct stalls;
struct store_txn;

struct stalls *stalls_new(struct node *node);
void stalls_stop(struct stalls *stalls);
bool stalls_is_busy(const struct stalls *stalls);
void stalls_free(struct stalls **stallsp);

/* The migration or import with this token has copied something. */
void stalls_note_migrated(struct stalls *stalls, uint64_t token);

/* directory_moves without the intents seen before. On the status thread. */
unsigned stalls_open_moves(struct stalls *stalls, struct store_txn *txn,
			   struct directory_move *moves_r);

trouble_check_fn stalls_check_membership;
trouble_check_fn stalls_check_catch_up;
trouble_check_fn stalls_check_user_move;
trouble_check_fn stalls_check_migration;
trouble_check_fn stalls_check_cleanup;

#endif
