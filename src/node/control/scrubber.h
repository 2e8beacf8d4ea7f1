/*
 * Compares the states of the replicas that this node has with those of others,
 * and gives up a copy that most others have not.
 *
 * About once a day and group whoever leads has all replicas hash what they have
 * (scrub.h), a few rows at a time; sooner where somebody has met a damaged
 * row, as this is how it is mended. Each node reports its results and judges
 * its own by those of the others (cluster/plan/sameness.h).
 *
 * On the main loop.
 */
#ifndef SERVER_SCRUBBER_H
#define SERVER_SCRUBBER_H

#include <stdbool.h>

struct node;
struct scrubber;

struct scrubber *scrubber_new(struct node *node);
void scrubber_stop(struct scrubber *scrubber);

/* A command is under way. */
bool scrubber_is_busy(const struct scrubber *scrubber);

/* After the main loop has ended. */
void scrubber_free(struct scrubber **scrubberp);

#endif
