/*
 * The end of what a dead migrator or an interrupted import has left behind.
 *
 * Every node watches the holds of migrations, and proposes the release of one
 * that it has seen for longer than it was asked for. That needs no agreement of
 * clocks. The staged mail of an import that nobody has resumed is purged.
 */
#ifndef NODE_HOLDS_H
#define NODE_HOLDS_H

#include <stdbool.h>

#define HOLDS_IMPORT_KEEP_MS (7ull * 24 * 3600 * 1000)

struct holds;
struct node;

/* A service of the main loop (services.c). */
struct holds *holds_new(struct node *node);
void holds_stop(struct holds *holds);
bool holds_is_busy(const struct holds *holds);
void holds_free(struct holds **holdsp);

#endif
