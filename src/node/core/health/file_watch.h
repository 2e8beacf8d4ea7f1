/*
 * Finds files that a running node has lost and needs for its next start: the
 * log, the replicas' databases, its identity and its key. The body audit does
 * the same for message files. All calls are made on the main loop.
 */
#ifndef NODE_HEALTH_FILE_WATCH_H
#define NODE_HEALTH_FILE_WATCH_H

#include <stdbool.h>
#include <stdint.h>

#include "base/slice.h"

struct file_watch;
struct node;

struct file_watch *file_watch_new(struct node *node);
bool file_watch_is_busy(const struct file_watch *watch);
void file_watch_free(struct file_watch **watchp);

/* Starts a round if one is due. */
void file_watch_poll(struct file_watch *watch);

/* Requests a round that also reads the log's records. Returns its number. */
uint64_t file_watch_request(struct file_watch *watch);
bool file_watch_has_finished(const struct file_watch *watch, uint64_t round);

/* What the last round has found, as a sentence; empty if nothing. */
struct slice file_watch_problem(const struct file_watch *watch);

#endif
