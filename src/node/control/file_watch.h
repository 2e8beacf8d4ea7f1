/*
 * Finds files that a running node has lost and needs for its next start: the
 * log, the replicas' databases, its identity and its key. The body audit does
 * the same for message files. All calls are made on the main loop.
 */
#ifndef NODE_CONTROL_FILE_WATCH_H
#define NODE_CONTROL_FILE_WATCH_H

#include <stdbool.h>
#include <stdint.h>

#include "base/slice.h"

struct node;

/* Requests a round that also reads the log's records. Returns its number. */
uint64_t file_watch_request(struct node *node);
bool file_watch_has_finished(const struct node *node, uint64_t round);

/* What the last round has found, as a sentence; empty if nothing. */
struct slice file_watch_problem(const struct node *node);

#endif
